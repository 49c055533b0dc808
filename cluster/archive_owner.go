package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The hazards: a restored cluster numbers new lines as the old one did after the backup, so in one archive SQL would
// count both. And an empty mount point takes files that are gone once the real one is back.
//
// So an archive has a marker with its cluster's ID, and nothing is uploaded without it. A cluster writes the marker only
// where no ledger file is another's, and where what it has archived is still there.
//
// A location may also lie inside another, so only files with a segment's name, directly in an account's folder, are ever
// renamed or deleted.
//
// A drill reads any archive, checks each file's hash, and writes nothing.
//
// The marker is written once and then only read. Cloudflare R2 and Google Cloud Storage take one write a second to one
// name, and none to an existing name under a retention lock.

const (
	archiveMarker     = "bursar-archive.txt"
	archiveMarkerText = "This is the ledger archive of a Bursar cluster. It may have the only copy of its files: do not change or delete them."
	// The lines of the marker. Earlier releases take all that follows markerCluster for the ID, so it comes last.
	markerLineage = "\nrestored from: "
	markerCluster = "\ncluster: "
	// archiveProbeEvery is how often the marker is read again, so that an outage is known before a segment is due.
	archiveProbeEvery = 5 * time.Minute
)

// archiveOwner is what a marker says.
type archiveOwner struct {
	cluster string
	lineage schema.Lineage
}

// ledgerFileForm matches a segment, an index or a file of rows, also one that is set aside or partly written.
var ledgerFileForm = regexp.MustCompile(`^([^/]+)/(\.?\d{20}-\d{20}-[0-9a-f]{16}\.[^/]+)$`)

// ledgerFile splits a name in an archive. ok is false of a file that is not the ledger's.
func ledgerFile(name string) (folder, base string, ok bool) {
	m := ledgerFileForm.FindStringSubmatch(name)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}

// hasKeptLines reports whether a file is a segment with lines after those that are dropped, by folder.
func hasKeptLines(name string, dropped map[string]uint64) bool {
	folder, base, _ := ledgerFile(name)
	_, through, ok := segment.Range(base)
	return ok && strings.HasSuffix(base, segment.Suffix) && through > dropped[folder]
}

var errDrill = errors.New("this cluster is a restore drill, which only reads the archive")

// readOnlyArchive is the archive of a drill.
type readOnlyArchive struct{ Archive }

func (readOnlyArchive) Put(context.Context, string, func(io.Writer) error) error { return errDrill }
func (readOnlyArchive) Delete(context.Context, string) error                     { return errDrill }

func (n *Node) clusterID() string {
	settings := n.nodes.Load().settings
	if settings.ClusterID == "" { // the table follows a first snapshot a moment later
		n.machine.View(func(v *fsm.View) { settings, _ = v.Settings() })
	}
	return settings.ClusterID
}

// archiveMark returns what schema.Segment.Archive is for a segment in this node's archive, or "" without an archive.
func (n *Node) archiveMark() string {
	if n.cfg.Sealing.Archive == nil {
		return ""
	}
	return fsm.ArchiveMark(n.cfg.Sealing.Archive.Location(""), n.clusterID())
}

func (n *Node) archived(x *schema.Segment) bool {
	return x.Archive != "" && x.Archive == n.archiveMark()
}

func (a *archiver) probe() error {
	if time.Since(a.probed) < a.n.cfg.Sealing.probeEvery() {
		return nil
	}
	return a.claim()
}

func (s *Sealing) probeEvery() time.Duration { return min(archiveProbeEvery, s.After/4) }

// confirmArchive reads the marker, and reports whether the archive is this cluster's. Marks count for nothing while it is
// known not to be. An outage changes no such knowledge.
func (n *Node) confirmArchive(ctx context.Context) bool {
	owner, marked, err := readArchiveMarker(ctx, n.cfg.Sealing.Archive)
	if err != nil {
		return false
	}
	ours := marked && (owner.cluster == n.clusterID() || n.machine.IsDrill())
	n.segments.foreignArchive.Store(!ours)
	return ours
}

// claim makes sure that the archive is this cluster's.
func (a *archiver) claim() error {
	a.probed = time.Time{}
	owner, marked, err := readArchiveMarker(a.ctx, a.archive)
	switch {
	case err != nil:
		return err
	case a.drill && !marked:
		return fmt.Errorf("%s has no %s. For a drill, give --archive the archive of the backed-up cluster, or leave --archive out", a.archive.Location(""), archiveMarker)
	case a.drill:
	case marked && owner.cluster != a.n.clusterID():
		return fmt.Errorf("%s is the archive of the cluster %.64q, but this cluster is %q. Give --archive a location of its own, or delete %s if the other cluster no longer exists",
			a.archive.Location(""), owner.cluster, a.n.clusterID(), archiveMarker)
	case !marked:
		if err := a.adopt(); err != nil {
			return err
		}
	}
	a.probed = time.Now()
	a.n.segments.foreignArchive.Store(false)
	return nil
}

// adopt writes the marker into an archive that has none.
func (a *archiver) adopt() error {
	if err := a.mayAdopt(); err != nil {
		return err
	}
	return writeArchiveMarker(a.ctx, a.archive, archiveOwner{a.n.clusterID(), readNodes(a.n.machine).settings.Lineage})
}

func writeArchiveMarker(ctx context.Context, a Archive, owner archiveOwner) error {
	text := archiveMarkerText
	if owner.lineage != "" {
		text += markerLineage + string(owner.lineage)
	}
	return writeText(ctx, a, archiveMarker, text+markerCluster+owner.cluster+"\n")
}

func readArchiveMarker(ctx context.Context, a Archive) (owner archiveOwner, marked bool, err error) {
	text, err := readText(ctx, a, archiveMarker)
	if errors.Is(err, fs.ErrNotExist) {
		return owner, false, nil
	}
	head, cluster, _ := strings.Cut(text, markerCluster)
	_, lineage, _ := strings.Cut(head, markerLineage)
	return archiveOwner{strings.TrimSpace(cluster), schema.Lineage(lineage)}, err == nil, err
}

func writeText(ctx context.Context, a Archive, name, text string) error {
	ctx, cancel := context.WithTimeout(ctx, archiveListWait)
	defer cancel()
	return a.Put(ctx, name, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

// readText reads a small file.
func readText(ctx context.Context, a Archive, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, archiveListWait)
	defer cancel()
	r, err := a.Get(ctx, name)
	if err != nil {
		return "", err
	}
	defer r.Close()
	text, err := io.ReadAll(io.LimitReader(r, 4<<10))
	return string(text), err
}

// mayAdopt returns why an archive without a marker cannot be this cluster's, or nil.
func (a *archiver) mayAdopt() error {
	segments, err := a.n.listSegments()
	if err != nil {
		return err
	}
	listed, dropped := map[string]bool{}, map[string]uint64{}
	for i := range segments {
		listed[segments[i].File.Name()] = true
	}
	for _, x := range a.n.ledgers() {
		dropped[segment.Folder(x.Account)] = x.Dropped
	}
	known, foreign, example := 0, 0, ""
	err = a.eachFile(func(name string, _ int64) {
		if listed[name] {
			known++
		} else if hasKeptLines(name, dropped) {
			foreign, example = foreign+1, name
		}
	})
	switch {
	case err != nil:
		return err
	case foreign > 0:
		return fmt.Errorf("%s has %d segments that are not in this cluster's ledger, such as %s. Move away the files that `bursar ledger segments` does not list, or give --archive a location of its own",
			a.archive.Location(""), foreign, example)
	case known == 0 && slices.ContainsFunc(segments, func(s schema.Segment) bool { return a.n.archived(&s) }):
		return fmt.Errorf("%s has none of the files that were archived there. Mount the archive, or give --archive a new location if the archive is lost", a.archive.Location(""))
	}
	return nil
}

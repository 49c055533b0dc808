package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The hazards: a restored cluster numbers new lines as the old one did after the backup, so in one archive SQL would
// count both. And an empty mount point takes files that are gone once the real one is back.
//
// So an archive has a marker with its cluster's ID, and nothing is uploaded without it. A cluster writes the marker only
// where no ledger file is another's, and where what it has archived is still there.
//
// The marker is written once and then only read. Cloudflare R2 and Google Cloud Storage take one write a second to one
// name, and none to an existing name under a retention lock.

const (
	archiveMarker     = "bursar-archive.txt"
	archiveMarkerText = "This is the ledger archive of a Bursar cluster. It may have the only copy of its files: do not change or delete them.\ncluster: "
	// archiveProbeEvery is how often the marker is read again, so that an outage is known before a segment is due.
	archiveProbeEvery = 5 * time.Minute
)

func (n *Node) clusterID() string {
	settings := n.nodes.Load().settings
	if settings.ClusterID == "" { // the table follows a first snapshot a moment later
		n.machine.View(func(v *fsm.View) { settings, _ = v.Settings() })
	}
	return settings.ClusterID
}

// archiveMark returns what fsm.Segment.Archive is for a segment in this node's archive, or "" without an archive.
func (n *Node) archiveMark() string {
	if n.cfg.Sealing.Archive == nil {
		return ""
	}
	return fsm.ArchiveMark(n.cfg.Sealing.Archive.Location(""), n.clusterID())
}

func (n *Node) archived(x *fsm.Segment) bool { return x.Archive != "" && x.Archive == n.archiveMark() }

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
	owner, marked, err := n.archiveOwner(ctx)
	if err != nil {
		return false
	}
	ours := marked && owner == n.clusterID()
	n.segments.foreignArchive.Store(!ours)
	return ours
}

// claim makes sure that the archive is this cluster's.
func (a *archiver) claim() error {
	a.probed = time.Time{}
	owner, marked, err := a.n.archiveOwner(a.ctx)
	switch {
	case err != nil:
		return err
	case marked && owner != a.n.clusterID():
		return fmt.Errorf("%s is the archive of the cluster %.64q, and this is %q: give --archive a location of its own, or delete %s if that cluster no longer exists",
			a.archive.Location(""), owner, a.n.clusterID(), archiveMarker)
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
	return writeArchiveMarker(a.ctx, a.archive, a.n.clusterID())
}

func writeArchiveMarker(ctx context.Context, a Archive, cluster string) error {
	ctx, cancel := context.WithTimeout(ctx, archiveListWait)
	defer cancel()
	return a.Put(ctx, archiveMarker, func(w io.Writer) error {
		_, err := io.WriteString(w, archiveMarkerText+cluster+"\n")
		return err
	})
}

// archiveOwner returns the cluster that the marker names.
func (n *Node) archiveOwner(ctx context.Context) (cluster string, marked bool, err error) {
	return readArchiveMarker(ctx, n.cfg.Sealing.Archive)
}

func readArchiveMarker(ctx context.Context, a Archive) (cluster string, marked bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, archiveListWait)
	defer cancel()
	r, err := a.Get(ctx, archiveMarker)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	} else if err != nil {
		return "", false, err
	}
	defer r.Close()
	text, err := io.ReadAll(io.LimitReader(r, 4<<10))
	_, cluster, _ = strings.Cut(string(text), "\ncluster: ")
	return strings.TrimSpace(cluster), true, err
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
		dropped[segment.Folder(x.Account)+"/"] = x.Dropped
	}
	known, foreign, example := 0, 0, ""
	err = a.eachFile(func(name string, _ int64) {
		folder, base := path.Split(name)
		if _, through, ok := segment.Range(base); listed[name] {
			known++
		} else if ok && strings.HasSuffix(base, segment.Suffix) && through > dropped[folder] {
			foreign, example = foreign+1, name
		}
	})
	switch {
	case err != nil:
		return err
	case foreign > 0:
		return fmt.Errorf("%s has %d segments that are not in this cluster's ledger, such as %s: move those that `bursar ledger segments` does not list elsewhere, or give --archive a location of its own",
			a.archive.Location(""), foreign, example)
	case known == 0 && slices.ContainsFunc(segments, func(s fsm.Segment) bool { return a.n.archived(&s) }):
		return fmt.Errorf("%s has none of the files that were archived there: mount it, or give --archive a new location if it is lost", a.archive.Location(""))
	}
	return nil
}

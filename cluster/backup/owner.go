package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// The hazard: two clusters' jobs can be given one location, and neither can decrypt a backup to see whose it is. So each
// backup has a mark, which is written before the backup has its name:
//
//	bursar-20260301T120000.000Z-k3q7.clu_01JB….owner   its cluster; the file has that cluster's schema.Lineage
//
// The invariant: a job deletes only backups that have its cluster's mark, or that of a cluster which it was told to take over.

// Unmarked stands for the owner of a backup that an earlier release has stored.
const Unmarked = "unmarked"

const (
	ownerSuffix     = ".owner"
	maxLineageBytes = 4 << 10
)

var ownerForm = regexp.MustCompile(`^([^/]+)\.([\w-]+)\` + ownerSuffix + `$`)

func markOf(backup, cluster string) string {
	return strings.TrimSuffix(backup, ".age") + "." + cluster + ownerSuffix
}

// parseMark undoes markOf. ok is false of any other name.
func parseMark(name string) (backup, cluster string, ok bool) {
	m := ownerForm.FindStringSubmatch(name)
	if m == nil {
		return "", "", false
	}
	_, ok = timeOf(m[1] + ".age")
	return m[1] + ".age", m[2], ok
}

func (j *Job) mark(ctx context.Context, backup string, origin *store.BackupOrigin) error {
	name := markOf(backup, origin.Cluster)
	if _, cluster, _ := parseMark(name); cluster == "" || cluster != origin.Cluster {
		return fmt.Errorf("the cluster's ID %.64q cannot be part of a file's name", origin.Cluster)
	}
	return j.Store.Put(ctx, name, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, origin.Lineage)
		return err
	})
}

// owns reports whether the job of a cluster may delete the backups of an owner.
func (j *Job) owns(cluster, owner string) bool {
	return owner == cluster || slices.Contains(j.TakeOver, owner)
}

// claim marks a backup that is under way, and those without a mark that its cluster's audit trail names. It refuses a
// location that only unrelated clusters have used, because a restore could no longer tell which backup is the newest.
func (j *Job) claim(ctx context.Context, backup string, origin *store.BackupOrigin) error {
	all, err := List(ctx, j.Store)
	if err != nil {
		return err
	}
	reported := map[string]bool{}
	for _, location := range origin.Stored {
		reported[path.Base(filepath.ToSlash(location))] = true
	}
	used, stranger := false, ""
	for _, b := range all {
		switch {
		case b.Cluster == origin.Cluster:
			used = true
		case b.Cluster == Unmarked && reported[b.Name]:
			if err := j.mark(ctx, b.Name, origin); err != nil {
				return err
			}
			used = true
		case b.Cluster != Unmarked && !origin.Lineage.Has(b.Cluster) && !j.owns(origin.Cluster, b.Cluster):
			stranger = cmp.Or(stranger, b.Cluster)
		}
	}
	if !used && stranger != "" {
		return fmt.Errorf("%s has the backups of the cluster %s, but this cluster is %s. Give --to a location of its own. "+
			"If the other cluster is permanently gone, and --keep may delete its backups, add --take-over %[2]s instead", j.Store.Location(""), stranger, origin.Cluster)
	}
	return j.mark(ctx, backup, origin)
}

// ownOf returns those backups that the job of a cluster may delete, and logs whose the others are.
func (j *Job) ownOf(cluster string, backups []Backup) (own []Backup) {
	others := map[string]int{}
	for _, b := range backups {
		if j.owns(cluster, b.Cluster) {
			own = append(own, b)
		} else {
			others[b.Cluster]++
		}
	}
	for owner, count := range others {
		j.Log.Warn("backups that are not marked as this cluster's are kept; if their cluster is gone, --take-over lets them expire", "cluster", owner, "backups", count)
	}
	return own
}

// checkSuccession returns why the first of a store's backups may not be the one that is wanted, or nil. It is if the others
// are of its cluster, or from before that cluster's first and of its ancestors.
func checkSuccession(ctx context.Context, s Store, all []Backup) error {
	all = slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return b.Cluster == Unmarked })
	first := slices.IndexFunc(all, func(b Backup) bool { return b.Cluster != all[0].Cluster })
	if first < 0 {
		return nil
	}
	var lineage []byte
	r, err := s.Get(ctx, markOf(all[0].Name, all[0].Cluster))
	if err == nil {
		lineage, err = io.ReadAll(io.LimitReader(r, maxLineageBytes))
		err = errors.Join(err, r.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, b := range all[first:] {
		if schema.Lineage(lineage).Has(b.Cluster) {
			continue
		}
		if b.Cluster == all[0].Cluster { // the two have run side by side
			b = all[first]
		}
		return fmt.Errorf("%s has backups of the clusters %s and %s; name a file from `bursar backups list`", s.Location(""), all[0].Cluster, b.Cluster)
	}
	return nil
}

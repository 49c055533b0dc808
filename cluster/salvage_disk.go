package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/logtail"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/store"
)

// Disk is a stopped node's data directory, as far as it can be read. It is for one goroutine at a time.
type Disk struct {
	Dir     string
	Machine *fsm.Machine // nil if the state cannot be opened
	Cluster string       // its cluster's id; "" if the node never joined one
	Damage  []error      // what could not be read, so far

	log    RaftStores
	legacy []*raft.Log // see legacyStart
	end    logPosition // of the last entry that can be read
}

// HasLog reports whether a directory has the folder of raft's log.
func HasLog(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, raftDir))
	return err == nil
}

// Tolerate notes a failure that is damage, and returns any other.
func (d *Disk) Tolerate(err error) error {
	var damage *store.DamageError
	if !errors.As(store.Damaged(err), &damage) {
		return err
	}
	d.Damage = append(d.Damage, damage.Cause)
	return nil
}

// OpenLog opens what is left of raft's log, and changes nothing. Set Dir and Machine first.
func (d *Disk) OpenLog() error {
	dir := filepath.Join(d.Dir, raftDir)
	bolt, err := readBolt(filepath.Join(dir, boltFile))
	if err != nil {
		bolt = noStores{raft.NewInmemStore()} // the tail may be whole
	}
	whole, tailErr := logtail.OpenReadOnly(vfs.Default, dir, bolt)
	d.log = sealed{whole}
	if err := cmp.Or(d.Tolerate(err), d.Tolerate(tailErr)); err != nil {
		return err
	}
	d.legacy, _, _ = legacyStart(d.log) // an entry that cannot be read counts only where it is needed
	if d.Machine != nil {
		d.Cluster = readNodes(d.Machine).settings.ClusterID
	}
	if d.Cluster == "" { // it may be in raft's log only
		d.Cluster, err = rememberedCluster(vfs.Default, d.Dir)
		if err := d.Tolerate(err); err != nil {
			return err
		}
	}
	if err := d.findEnd(); err != nil {
		return d.Tolerate(err)
	}
	return d.Tolerate(d.checkEnd())
}

// checkEnd returns an error if the log ends before the state, and so may have had later entries too. It also returns
// an error if the state ends before raft's snapshot, because the state has then lost what it had flushed.
func (d *Disk) checkEnd() error {
	snapshots := snapshotStore{fs: vfs.Default, dir: filepath.Join(d.Dir, raftDir, snapshotsDir)}
	snapshot, err := snapshots.readMeta(localMetaFile)
	end := d.end.Index
	if snapshot != nil {
		end = max(end, snapshot.Index)
	}
	if err == nil && snapshot != nil && d.Machine != nil && d.applied() < snapshot.Index {
		return fmt.Errorf("the state holds entries up to %d, but it had reached %d", d.applied(), snapshot.Index)
	}
	if err == nil && end < d.applied() {
		err = fmt.Errorf("the state holds entries up to %d, but raft's log ends at %d", d.applied(), end)
	}
	return err
}

// noStores takes the place of a bbolt file that cannot be opened.
type noStores struct{ *raft.InmemStore }

func (noStores) Close() error { return nil }

func (noStores) Get([]byte) ([]byte, error) { return nil, nil }

// findEnd sets d.end. Its error says why that is not the end of the log.
func (d *Disk) findEnd() error {
	last, err := d.log.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	var l raft.Log
	if err = d.log.GetLog(last, &l); err == nil {
		d.end = logPosition{l.Term, l.Index}
		return nil
	}
	// The last index itself may be damaged, and far too high. So search from the front.
	first, _ := d.log.FirstIndex()
	for i := max(first, d.applied()); !errors.Is(d.log.GetLog(i, &l), raft.ErrLogNotFound) && i < last; i++ {
		if e := d.entry(i); e != nil {
			d.end = logPosition{e.Term, e.Index}
		}
	}
	return err
}

func (d *Disk) applied() (index uint64) {
	if d.Machine != nil {
		index, _ = d.Machine.Applied()
	}
	return index
}

// End returns the last index that the directory has, in its state or only in raft's log.
func (d *Disk) End() uint64 { return max(d.applied(), d.end.Index) }

// entry returns an entry of raft's log, or nil if it is missing or damaged.
func (d *Disk) entry(index uint64) *raft.Log {
	if k := slices.IndexFunc(d.legacy, func(l *raft.Log) bool { return l.Index == index }); k >= 0 {
		return d.legacy[k]
	}
	l := new(raft.Log)
	if d.log.GetLog(index, l) != nil {
		return nil
	}
	return l
}

// entryBefore returns the entry at an index that leads up to next, or nil if no log has it. A log may have a deposed
// leader's entry there. But the entries of a term come from one leader, so two logs agree up to an entry of a term that
// both have reached (Raft thesis, 3.5).
func entryBefore(disks []*Disk, next *raft.Log, index uint64) *raft.Log {
	for _, d := range disks {
		l, later := d.entry(index), d.entry(min(next.Index, d.end.Index))
		if l == nil {
			continue
		}
		agrees := later != nil && later.Term == next.Term
		if agrees || l.Term == next.Term {
			return l
		}
	}
	return nil
}

// Close closes the log and the state.
func (d *Disk) Close() (err error) {
	if d.log != nil {
		err = d.log.Close()
	}
	if d.Machine != nil {
		err = errors.Join(err, d.Machine.Close())
	}
	return err
}

// copyNewestState copies into scratch the newest state that can be read whole, and returns its disk. If there is none, it
// returns nil: a log that was never compacted builds the state again.
func copyNewestState(scratch *fsm.Machine, disks []*Disk, before uint64) (*Disk, error) {
	newestFirst := func(a, b *Disk) int { return cmp.Compare(b.applied(), a.applied()) }
	for _, d := range slices.SortedStableFunc(slices.Values(disks), newestFirst) {
		if d.Machine == nil {
			continue
		}
		err := copyMachine(scratch, d.Machine)
		if err == nil && before != 0 && d.applied() >= before { // nothing undoes an entry
			return nil, fmt.Errorf("--before cannot be used with %s: that node has already applied entry %d, and is at %d. "+
				"Check the index. If only other nodes fail at that entry, replace those nodes", d.Dir, before, d.applied())
		}
		if err == nil {
			return d, nil
		}
		if err := d.Tolerate(err); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

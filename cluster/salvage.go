package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Salvaged is what Salvage has found in the data directories.
type Salvaged struct {
	Cluster string // its cluster's id
	Dir     string // the directory that has the latest entries
	Log     uint64 // last index of raft's log that the backup has
	Index   uint64 // of the backup
	Events  int    // recorded by the nodes and, according to the directories, not settled

	// Unsettled has the events that the backup lacks, as account/ID: it lacks their account, or a lost segment may have them already.
	Unsettled []string

	Dropped       []fsm.EntryInfo // from SalvageOptions.Before on, but for those that have only events, leases or the time
	Unreadable    int             // entries from SalvageOptions.Before on that no directory has
	DroppedEvents []string        // those of SalvageOptions.DropEvents that were found
}

// salvageBatch is how many log entries are applied at once.
const salvageBatch = 512

// Salvage writes a backup of what stopped nodes have on disk. A new cluster can be made from it
// when so many nodes are lost that no node can lead.
//
// The disks are only read. scratch is an empty state machine, in which Salvage builds the backup; it needs
// a source of segments if lines are sealed. To the newest state that can be read, Salvage applies
//
//   - raft's log. Its tail may never have been committed. But what was committed is in the
//     logs of a majority, and so in the most up-to-date log of all nodes.
//   - events, which the nodes had recorded and not seen settled. An event that is in the ledger
//     already counts once all the same.
//   - an entry that records the backup at the present time. Restore counts from it how long
//     reservations of the old nodes may live. So all old nodes must have stopped deciding by now.
func Salvage(disks []*Disk, scratch *fsm.Machine, o SalvageOptions, w io.Writer) (*Salvaged, error) {
	out := &Salvaged{}
	from, err := copyNewestState(scratch, disks, o.Before)
	if err != nil {
		return nil, err
	}
	out.Dir = cmp.Or(from, disks[0]).Dir
	var events []schema.Event
	drop := func(e fsm.Entry) { events = append(events, out.drop(scratch, e)...) }
	if err := out.replay(scratch, disks, cmp.Or(o.Before, math.MaxUint64), drop); err != nil {
		return nil, err
	}
	events = append(events, o.Events...)
	if out.Cluster = readNodes(scratch).settings.ClusterID; out.Cluster == "" {
		return nil, fmt.Errorf("%s holds no cluster's state. Give the data directory of a node that has joined a cluster, or restore a backup", out.Dir)
	}
	if _, err := scratch.NextRecalls(context.Background()); err != nil && !errors.Is(err, segment.ErrLost) { // of the log's events, which the outboxes have too
		return nil, err
	}
	seen := map[string]bool{} // a dropped entry's events are in an outbox, too
	for i := range events {
		name := events[i].Account + "/" + events[i].ID
		if seen[name] {
			continue
		}
		seen[name] = true
		if slices.Contains(o.DropEvents, name) {
			out.DroppedEvents = append(out.DroppedEvents, name)
			continue
		}
		out.Events++
		hasAccount := false
		scratch.View(func(v *fsm.View) { hasAccount = v.Account(events[i].Account) != nil })
		if !hasAccount {
			out.Unsettled = append(out.Unsettled, name)
		} else if err := settleSalvaged(scratch, events[i:i+1]); errors.Is(err, segment.ErrLost) {
			out.Unsettled = append(out.Unsettled, name)
		} else if err != nil {
			return nil, fmt.Errorf("event %q of account %q: %w", events[i].ID, events[i].Account, err)
		}
	}
	if err := applyNext(scratch, "", fsm.Backup{}); err != nil {
		return nil, err
	}
	out.Index, err = scratch.WriteBackup(context.Background(), w)
	return out, err
}

// settleSalvaged settles one event. For an old one it does what a leader and the event's node would: it searches
// the segments, and sends the event again.
func settleSalvaged(m *fsm.Machine, event []schema.Event) error {
	for {
		if err := applyNext(m, "", fsm.Reconcile{Parts: []schema.Part{{Node: event[0].Node, Events: event}}}); err != nil {
			return err
		}
		due, err := m.NextRecalls(context.Background())
		if err != nil || len(due) == 0 {
			return err
		}
		if err := applyNext(m, "", due[0]); err != nil {
			return err
		}
	}
}

// copyMachine copies the state of from into to.
func copyMachine(to, from *fsm.Machine) error {
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		_, err := from.WriteSnapshot(w)
		w.CloseWithError(err)
		written <- err
	}()
	err := to.InstallSnapshot(r)
	r.CloseWithError(errors.New("the copy has ended"))
	if failed := <-written; err == nil {
		err = failed
	}
	return err
}

// replay applies to m the entries after m's index of the most up-to-date log, and passes those from before on to drop.
// The other logs fill that log's gaps.
func (s *Salvaged) replay(m *fsm.Machine, disks []*Disk, before uint64, drop func(fsm.Entry)) error {
	best := disks[0]
	for _, d := range disks {
		if best.end.before(d.end) {
			best = d
		}
	}
	applied, term := m.Applied()
	s.Log = applied
	if best.end.Index <= applied || best.end.Term < term { // the second is a deposed leader's log
		return nil
	}
	s.Log, s.Dir = min(best.end.Index, before-1), best.Dir
	entries := make([]fsm.Entry, 0, salvageBatch)
	next := new(raft.Log) // the first entry of the best log from i on
	for i := applied + 1; i <= best.end.Index; i++ {
		for at := i; next == nil || next.Index < i; at++ {
			if at > best.end.Index {
				return fmt.Errorf("raft's log in %s can no longer be read", best.Dir)
			}
			next = best.entry(at)
		}
		l := next
		if next.Index != i {
			l = entryBefore(disks, next, i)
		}
		switch {
		case l == nil && i == 1:
			return errors.New("no directory has a state that can be read, or a complete log to rebuild it from. Give the directories of more nodes, or restore a backup")
		case l == nil && i < before:
			return fmt.Errorf("entry %d of raft's log is damaged or missing in every directory, so the last good index is %d: give the directories of more nodes, "+
				"or run this again with --before %d, which keeps the events of the later entries that can be read", i, i-1, i)
		case l == nil:
			s.Unreadable++
		case i >= before:
			drop(entryOf(l))
		default:
			entries = append(entries, entryOf(l))
		}
		if len(entries) == salvageBatch || i == s.Log {
			if _, err := m.Apply(entries); err != nil {
				return err
			}
			entries = entries[:0]
		}
	}
	return nil
}

// applyNext applies a command after everything that m has applied, as if name had proposed it now.
func applyNext(m *fsm.Machine, name string, body fsm.Body) error {
	data, err := fsm.Encode(&fsm.Command{
		ID: newCommandID(), At: time.Now().UnixMilli(), Actor: schema.Actor{Type: "node", ID: name, Name: name}, Body: body,
		Version: m.Version(),
	})
	if err != nil {
		return err
	}
	index, term := m.Applied()
	outcomes, err := m.Apply([]fsm.Entry{{Index: index + 1, Term: term, Data: data}})
	if err == nil && outcomes[0].Err != nil {
		err = outcomes[0].Err
	}
	return err
}

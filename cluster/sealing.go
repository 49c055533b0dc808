package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The leader seals each account's lines once the oldest unsealed one is old enough:
//
//  1. It writes a segment, and reads it back.
//  2. Every live node fetches the file. A majority of the voters must have it durably.
//  3. It proposes SealLines.
//  4. It proposes EvictLines until the lines have left the store.
//  5. It uploads the file to the archive, if there is one (archive.go).
//  6. After the ID window, it proposes ForgetEvents.
//
// The invariant: no line leaves the store before a majority has synced a file with the hash in the list.
//
// Every step can be cut short. A file that is never listed is deleted once another segment has its first
// line, and a new leader goes on from what the state says.

// Sealing configures how ledger lines leave the replicated state. A zero field means its default.
type Sealing struct {
	After      time.Duration // age of an account's oldest unsealed line at which its lines are sealed
	IDWindow   time.Duration // how long the IDs of sealed events, and sums by subject, stay in the state
	Archive    Archive       // nil: every node keeps every segment
	RowWindow  time.Duration // how long sums by hour and audit entries stay in the state
	LeastRows  int           // old rows of one series that are worth a file
	PurgeAfter time.Duration // how long a deleted account stays whole; the control plane puts it into each deletion
	CacheBytes int64         // of archived segments that a node keeps on its disk
}

// The defaults of Sealing.
const (
	DefaultSealAfter  = time.Hour
	DefaultIDWindow   = 48 * time.Hour
	DefaultCacheBytes = 4 << 30
)

const (
	// segmentsPerTurn lets other accounts have their turn while one has a long backlog.
	segmentsPerTurn = 16
	// backlogLines are sealed whatever their age, so that the state of a busy account stays small.
	backlogLines  = 4 * ledger.MaxSegmentLines
	replicateWait = time.Minute
	// evictionRest leaves the log to calls between two evictions.
	evictionRest = 10 * time.Millisecond
)

func (s *Sealing) poll() time.Duration { return min(s.After/4, maxSegmentPoll) }

// sealingFailures has the errors of a leader's latest round.
type sealingFailures struct{ sealing, archive error }

// sealer is the sealing of one term.
type sealer struct {
	*leadership
	built    map[string]*schema.Segment // by account: written, and not known to be listed
	archiver archiver
	aging    aging
}

func (l *leadership) watchSealing() {
	s := &sealer{leadership: l, built: map[string]*schema.Segment{}, archiver: newArchiver(l)}
	tick := time.NewTicker(l.n.cfg.Sealing.poll())
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-l.ctx.Done():
			return
		}
		failures := s.round()
		if l.ctx.Err() != nil {
			return
		}
		before := cmp.Or(l.sealing.Swap(&failures), &sealingFailures{})
		if failures.archive != nil && (before.archive == nil || before.archive.Error() != failures.archive.Error()) {
			l.n.log.Error("the ledger's archive cannot be used, so sealing waits; calls are not affected", "error", failures.archive)
		}
		if failures.sealing != nil && before.sealing == nil {
			l.n.log.Warn("some ledger lines are not sealed or not archived", "error", failures.sealing)
		}
	}
}

func (s *sealer) round() (failures sealingFailures) {
	failures.sealing, failures.archive = s.archiver.maintain()
	s.archiver.clearPurged()
	for _, x := range s.n.ledgers() {
		err := s.evict(x.Account)
		for range segmentsPerTurn {
			if failures.archive == nil {
				var lost error
				lost, failures.archive = s.archiver.update(x)
				failures.sealing = cmp.Or(failures.sealing, lost)
			}
			if err != nil || failures.archive != nil {
				break
			}
			var due, late bool
			if due, late, err = s.due(x); !due {
				break
			}
			if x.Sealed, err = s.seal(paceUnless(s.ctx, late), x); err == nil {
				err = s.evict(x.Account)
			}
		}
		failures.sealing = cmp.Or(failures.sealing, err, s.forget(x), s.breakDown(x))
	}
	if failures.archive == nil {
		failures.sealing = cmp.Or(failures.sealing, s.sealRows())
	}
	failures.sealing = cmp.Or(failures.sealing, s.prune())
	return failures
}

// due reports whether an account's next segment is to be sealed, and whether that should have happened already.
func (s *sealer) due(x fsm.LedgerExtent) (due, late bool, err error) {
	if x.Last <= x.Sealed {
		return false, false, nil
	}
	settled, ok, err := s.n.machine.OldestUnsealed(x)
	if !ok || err != nil {
		return false, false, err
	}
	due, late = s.n.cfg.Sealing.due(x.Last-x.Sealed, settled, s.n.cfg.Wall(time.Now()))
	return due, late, nil
}

// due judges so many unsealed lines, of which the oldest was settled at a time. Sealing that keeps up finds them
// within one poll of their age, or within one segment of the backlog.
func (s *Sealing) due(lines uint64, settled, now int64) (due, late bool) {
	age := s.After
	if age >= DefaultSealAfter && lines < ledger.QuietLines { // a shorter setting is for trying it out
		age = max(age, time.Duration(ledger.SegmentSpan(lines))*time.Millisecond)
	}
	due = lines >= backlogLines || fsm.HasAge(settled, now, age.Milliseconds())
	late = lines >= backlogLines+ledger.MaxSegmentLines || fsm.HasAge(settled, now, (age+2*s.poll()).Milliseconds())
	return due, late
}

// seal lists an account's next segment, and returns how far the lines are sealed.
func (s *sealer) seal(build context.Context, x fsm.LedgerExtent) (through uint64, err error) {
	next := s.built[x.Account]
	if next == nil || next.File.From != x.Sealed+1 || !s.n.machine.SegmentFiles().Has(&next.File) {
		if next, err = s.n.machine.BuildSegment(build, x.Account); err != nil {
			return x.Sealed, err
		}
		s.built[x.Account] = next
	}
	if err := s.replicate(&next.File); err != nil {
		return x.Sealed, err
	}
	if err := s.proposeDuty(s.ctx, fsm.SealLines{Segment: *next}); err != nil {
		return x.Sealed, err
	}
	delete(s.built, x.Account)
	s.n.log.Info("ledger lines sealed", "account", x.Account, "from", next.File.From, "through", next.File.Through, "bytes", next.File.Bytes)
	return next.File.Through, nil
}

// paceUnless has sealing give way to checks, which takes it up to three times as long. What is late is sealed at
// full speed: unsealed lines are part of the state that a new node must fetch.
func paceUnless(ctx context.Context, late bool) context.Context {
	if late {
		return ctx
	}
	return pause.Paced(ctx)
}

// replicate has every live node fetch a file, and fails unless a majority of the voters has it.
func (s *sealer) replicate(f *segment.File) error {
	n := s.n
	ctx, cancel := context.WithTimeout(s.ctx, replicateWait)
	defer cancel()
	names := n.members()
	failures := make([]error, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			switch {
			case name == n.cfg.Name:
				failures[i] = n.fetchSegment(ctx, f)
			case n.isDead(name):
				failures[i] = fmt.Errorf("node %s is dead", name)
			default:
				failures[i] = n.rpc.Call(ctx, n.target(name), methodFetchSegment, f, nil)
			}
		})
	}
	calls.Wait()
	voters, copies := n.voters(), 0
	for i, name := range names {
		if failures[i] == nil && slices.Contains(voters, name) {
			copies++
		}
	}
	if copies <= len(voters)/2 {
		return fmt.Errorf("segment %s is on %d of %d voters: %w", f.Name(), copies, len(voters), errors.Join(failures...))
	}
	return nil
}

func (n *Node) voters() (names []string) {
	for _, s := range n.configuration().Servers {
		if s.Suffrage == raft.Voter {
			names = append(names, string(s.ID))
		}
	}
	return names
}

func (s *sealer) evict(account string) error {
	return s.proposeAll(func() (fsm.Body, error) {
		var due *fsm.EvictLines
		if s.n.machine.View(func(v *fsm.View) { due = v.NextEviction(account) }); due == nil {
			return nil, nil
		}
		return *due, nil
	})
}

// proposeAll proposes what next returns until that is nil.
func (s *sealer) proposeAll(next func() (fsm.Body, error)) error {
	for {
		due, err := next()
		if err != nil || due == nil {
			return err
		}
		if err := s.proposeDuty(s.ctx, due); err != nil {
			return err
		}
		select {
		case <-time.After(evictionRest):
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
	}
}

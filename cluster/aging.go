package cluster

import (
	"errors"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Besides lines, the leader moves or deletes everything else that would grow with time: event IDs, sums, audit
// entries and past budgets. Package fsm says what is old.

const (
	defaultRowWindow = 35 * 24 * time.Hour // a month, and the days in which its bill is checked
	defaultLeastRows = 4096
	dayWindows       = 12 // sums by day stay so many times as long as those by hour
	rowFilesPerTurn  = 64
	rowLooksInWindow = 48 // how often the leader looks for old rows in the shorter of the two windows
)

// aging is how far a leader has got.
type aging struct {
	looked     time.Time     // for old rows
	series     []fsm.OldRows // that are left of that look
	built      *fsm.SealRows // of the first of them: written, and not proposed yet
	assignment uint64        // the next to prune
}

// sealRows seals old sums and audit entries.
func (s *sealer) sealRows() error {
	a, c := &s.aging, &s.n.cfg.Sealing
	if len(a.series) == 0 && time.Since(a.looked) >= min(c.IDWindow, c.RowWindow)/rowLooksInWindow {
		now, window := s.n.cfg.Wall(time.Now()), c.RowWindow.Milliseconds()
		a.looked, a.series = time.Now(), s.n.machine.OldRows(fsm.RowAges{
			Audit: now - window, Hours: now - window, Days: now - dayWindows*window, Subjects: now - c.IDWindow.Milliseconds(),
		})
	}
	for files := 0; len(a.series) > 0 && files < rowFilesPerTurn; {
		if a.built == nil {
			built, err := s.n.machine.BuildRows(s.ctx, a.series[0], c.LeastRows)
			if built == nil || err != nil {
				if a.series = a.series[1:]; err != nil {
					return err
				}
				continue
			}
			a.built = built
		}
		if err := s.replicate(&a.built.Rows.File); err != nil {
			if !s.n.machine.SegmentFiles().Has(&a.built.Rows.File) {
				a.built = nil
			}
			return err
		}
		err := s.proposeDuty(s.ctx, *a.built)
		if a.built, files = nil, files+1; errors.Is(err, schema.ErrConflict) { // a late event has changed a sum
			a.series = a.series[1:]
		} else if err != nil {
			return err
		}
	}
	return nil
}

// prune deletes the past budgets of the next assignments, and rows that have expired.
func (s *sealer) prune() error {
	due, next, err := s.n.machine.NextPrune(s.aging.assignment)
	if s.aging.assignment = next; due == nil {
		return err
	}
	return s.proposeDuty(s.ctx, *due)
}

// forgetsPerTurn lets sealing have its turn while a long history's IDs are removed.
const forgetsPerTurn = 1024

func (s *sealer) forget(x fsm.LedgerExtent) error {
	now, entries := s.n.cfg.Wall(time.Now()), 0
	return s.proposeAll(func() (fsm.Body, error) {
		if entries++; x.Sealed == 0 || x.Account == segment.Rows || entries > forgetsPerTurn {
			return nil, nil
		}
		due, err := s.n.machine.NextForget(s.ctx, x.Account, now, s.n.cfg.Sealing.IDWindow.Milliseconds())
		if due == nil {
			return nil, err
		}
		return *due, nil
	})
}

// breakDownFor lets sealing have its turn while a long history is summed.
const breakDownFor = 5 * time.Second

// breakDown adds lines of earlier releases to the sums by provider, by spender and of doubts.
func (s *sealer) breakDown(x fsm.LedgerExtent) error {
	until := time.Now().Add(breakDownFor)
	err := s.proposeAll(func() (fsm.Body, error) {
		if time.Now().After(until) {
			return nil, nil
		}
		due, err := s.n.machine.NextBreakDown(pause.Paced(s.ctx), x.Account)
		if due == nil {
			return nil, err
		}
		return *due, nil
	})
	if errors.Is(err, schema.ErrConflict) { // an earlier leader's piece has come first
		return nil
	}
	return err
}

// recallPoll is shorter than the time after which a node sends an event again.
const recallPoll = 200 * time.Millisecond

// watchRecalls searches the segments for old events that wait to be settled.
func (l *leadership) watchRecalls() {
	l.n.machine.DropRecalls()
	for failing := false; pause.ForTick(l.ctx, recallPoll); {
		due, err := l.n.machine.NextRecalls(l.ctx)
		for _, c := range due {
			err = errors.Join(err, l.proposeDuty(l.ctx, c))
		}
		if err != nil && !failing && l.ctx.Err() == nil {
			l.n.log.Warn("old events wait in their nodes' outboxes until they can be looked up", "error", err)
		}
		failing = err != nil || failing && len(due) == 0
	}
}

package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file counts service, and writes the rows of the periods that have waited. credit/plan_close.go says why they wait.

// Times in milliseconds.
const (
	restoreHold = 48 * schema.HourMS

	CloseBeat     = 2_000         // between two ClosePeriods, while a period waits
	maxServiceGap = 3 * CloseBeat // a longer silence was an outage
)

const maxClosingRead = 20_000 // customers that one search for due periods reads

const actionClusterResumePeriods = "cluster.resume_periods"

// finishPeriods writes the rows of those waiting periods of a budget that are due.
func (t *txn) finishPeriods(r *assignmentRecord, b *cachedBudget, isDue func(*credit.ClosingPeriod) bool) {
	if b.Credits.FindClosing(isDue) == nil {
		return
	}
	x := t.beginCredits(r, b)
	x.FinishPeriods(isDue)
	x.ForgetLeftovers(t.s.now)
	t.keepCredits(r, b, x)
}

func (s *state) noteClosing(num uint64, c *credit.Credits) {
	if len(c.Closing) > 0 || c.Checkpoint != nil {
		s.closing[num] = struct{}{}
	} else {
		delete(s.closing, num)
	}
}

// served returns the reading, in milliseconds, of a clock that runs only while ClosePeriods keep coming.
func (s *state) served(now int64) int64 {
	if s.settings == nil {
		return 0
	}
	gap := now - s.settings.ServedUntil
	if gap < 0 || gap > maxServiceGap {
		return s.settings.ServedMS
	}
	return s.settings.ServedMS + gap
}

// noteProgress changes settings that decide no call, so unlike putSettings it has no node compile its plans again.
func (t *txn) noteProgress(change func(*schema.Settings)) {
	next := *t.s.settings
	change(&next)
	if next != *t.s.settings {
		t.s.settings = &next
		t.put(schema.KeySettings, &next)
	}
}

// ClosePeriods counts the cluster's service, and writes the rows of some budgets that are due. It may be repeated.
type ClosePeriods struct {
	Assignments []uint64 `msgpack:"a,omitempty"` // at most MaxRenewed

	OnlyReplays bool  `msgpack:"r,omitempty"` // their journals, which go on
	SeriesSince int64 `msgpack:"s,omitempty"` // with OnlyReplays: the old cluster's Settings.SeriesSince, if after the backup
}

func (ClosePeriods) kind() kind { return kindClosePeriods }

func (t *txn) applyClosePeriods(c ClosePeriods) *schema.Error {
	if len(c.Assignments) > MaxRenewed {
		return schema.Invalid("assignments", "The list has %d budgets. Send at most %d at a time.", len(c.Assignments),
			MaxRenewed)
	}
	if c.OnlyReplays {
		if s := t.s.settings; s.BackupAt < c.SeriesSince && c.SeriesSince < s.SeriesSince {
			t.noteProgress(func(s *schema.Settings) { s.SeriesSince = c.SeriesSince })
		}
		t.eachReplayable(c.Assignments, t.replayJournal)
		return nil
	}
	if from := t.s.settings.UnlistedFrom; from != "" {
		t.listOlderPeriods([]byte(from))
	}
	if t.s.holdsPeriods(t.s.now) {
		return nil
	}
	served := t.s.served(t.s.now)
	t.noteProgress(func(s *schema.Settings) { s.ServedMS, s.ServedUntil = served, t.s.now })
	t.eachReplayable(c.Assignments, func(r *assignmentRecord, b *cachedBudget) (steps int) {
		steps = t.endJournal(r, b)
		t.finishPeriods(r, b, func(p *credit.ClosingPeriod) bool { return p.IsDue(served) })
		return steps
	})
	return nil
}

// eachReplayable calls replay for budgets with credits, until it has read as many steps as one entry may.
func (t *txn) eachReplayable(assignments []uint64, replay func(*assignmentRecord, *cachedBudget) (steps int)) {
	replayed := 0
	for _, num := range assignments {
		if replayed >= maxReplayed { // the others are still due at the next beat
			return
		}
		if r := t.s.records.get(num); r.credits() != nil && !t.s.accounts[r.account()].purging {
			replayed += replay(r, t.materialized(r, 0))
		}
	}
}

// PeriodsToClose returns the next ClosePeriods, or nil if none is needed. With more, another should follow at once.
func (v *View) PeriodsToClose(now int64) (next Body, more bool) {
	isListing := v.s.settings != nil && v.s.settings.UnlistedFrom != ""
	isWaiting := len(v.s.closing) > 0 && !v.s.holdsPeriods(now)
	if !isListing && !isWaiting {
		return nil, false
	}
	var due []uint64
	served, read := v.s.served(now), 0
	for num := range v.s.closing { // each search begins at a random place
		if c := v.s.records.get(num).credits(); c != nil && c.AwaitsClose(served) {
			due = append(due, num)
		}
		read++
		if len(due) == MaxRenewed || read == maxClosingRead {
			break
		}
	}
	slices.Sort(due)
	return ClosePeriods{Assignments: due}, isListing || len(due) == MaxRenewed
}

// holdPeriods follows a restore. A cluster without credits has nothing to hold, and so nothing to resume.
func (t *txn) holdPeriods() {
	t.noteProgress(func(s *schema.Settings) {
		s.BackupAt = t.clockBefore
		s.RestoredAt = t.s.now
	})
	for r := range t.s.records.all() {
		if r.credits() != nil {
			t.noteProgress(func(s *schema.Settings) { s.PeriodsHeldUntil = t.s.now + restoreHold })
			return
		}
	}
}

func (s *state) holdsPeriods(now int64) bool {
	return s.settings != nil && now < s.settings.PeriodsHeldUntil
}

// PeriodsHeldUntil returns when a restore's hold on periods ends by itself, or 0 if there is none at a time.
func (v *View) PeriodsHeldUntil(now int64) int64 {
	if !v.s.holdsPeriods(now) {
		return 0
	}
	return v.s.settings.PeriodsHeldUntil
}

// ResumePeriods ends a restore's hold on periods. It may be repeated.
type ResumePeriods struct{}

func (ResumePeriods) kind() kind { return kindResumePeriods }

func (t *txn) applyResumePeriods(ResumePeriods) *schema.Error {
	if t.s.holdsPeriods(t.s.now) {
		t.noteProgress(func(s *schema.Settings) { s.PeriodsHeldUntil = 0 })
		t.audit(actionClusterResumePeriods, "", t.s.settings.ClusterID, nil, nil)
	}
	return nil
}

package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// NoteRefusal says that a budget has refused a call. Usage usually stops just short of a hard limit, so this is
// how people hear that it stops calls.
type NoteRefusal struct {
	Budget lease.BudgetKey `msgpack:"b"`
	Limit  int64           `msgpack:"l"` // that refused the call

	// Early says that much of the limit was left. Only replay.ExhaustionRepeats reads it.
	Early bool `msgpack:"e,omitempty"`

	// Needed and Spent are those of a lease.Shortfall. Both are 0 if the budget had nothing left.
	Needed int64 `msgpack:"n,omitempty"`
	Spent  int64 `msgpack:"s,omitempty"`
}

// Needs returns the cluster version that the command needs.
func (c NoteRefusal) Needs() schema.Version {
	if c.shortfall() != (lease.Shortfall{}) {
		return schema.Version14
	}
	return 0
}

func (c NoteRefusal) shortfall() lease.Shortfall {
	return lease.Shortfall{Needed: c.Needed, Spent: c.Spent}
}

// nearMark sets the mark of a refusal near a limit apart from that of an early one. No limit has this bit.
const nearMark = 1 << 62

// mark returns what AlertState.Limits has once the refusal is reported under replay.ExhaustionRepeats. With something left
// it is negative, as no limit is.
func (c NoteRefusal) mark(b *lease.Budget, version schema.Version) int64 {
	switch {
	case c.Early:
		return ^c.Limit
	case b.Used < b.Limit && !version.Old(replay.NearRefusalsCountAsExhaustion):
		return ^(c.Limit | nearMark)
	}
	return c.Limit
}

// wasReported reports whether people have heard that the budget stops calls.
func (c NoteRefusal) wasReported(r *assignmentRecord, b *lease.Budget, version schema.Version) bool {
	if isReportedExhausted(b) {
		return true
	}
	if b.Alerts == nil || r.terms.RestOf != 0 {
		return false
	}
	near := NoteRefusal{Limit: c.Limit}
	hasMark := func(x NoteRefusal) bool { return slices.Contains(b.Alerts.Limits, x.mark(b, version)) }
	return slices.Contains(b.Alerts.Limits, b.Limit) || hasMark(near) || hasMark(c)
}

func (NoteRefusal) kind() kind { return kindNoteRefusal }

func (t *txn) applyNoteRefusal(c NoteRefusal) *schema.Error {
	if c.Budget.Start > saturate.Add(t.s.now, schema.MaxFuture.Milliseconds()) {
		return nil
	}
	b := t.leasedBudget(c.Budget)
	if b == nil || b.Open || b.Limit != c.Limit {
		return nil
	}
	if b.IsNewShortfall(c.shortfall()) {
		b.SetShortfall(c.shortfall())
		t.touch(&b.Budget)
	}
	r := t.s.records.get(c.Budget.Assignment)
	if r.terms.RestOf != 0 {
		if t.old(replay.ExhaustionRepeats) || b.end <= t.s.now {
			return nil
		}
		if !t.s.setsAside(r, &b.Budget) {
			r = t.s.records.get(r.terms.RestOf)
			b = t.materialized(r, c.Budget.Start)
		}
	}
	if c.wasReported(r, &b.Budget, t.s.version()) || t.s.isObserved(r, schema.Forever) || t.s.isWithheld(&b.Budget) {
		return nil
	}
	t.tellExhausted(r, b, c.mark(&b.Budget, t.s.version()), false)
	t.touch(&b.Budget)
	return nil
}

// RefusalIsNews reports whether c would raise an alert, or change the budget's shortfall.
func (v *View) RefusalIsNews(c NoteRefusal) bool {
	a := v.AssignmentByNum(c.Budget.Assignment)
	if a == nil {
		return false
	}
	if a.RestOf != 0 && v.Old(replay.ExhaustionRepeats) {
		return false
	}
	b := v.Budget(a, c.Budget.Start)
	if b.Limit == c.Limit && b.IsNewShortfall(c.shortfall()) {
		return true
	}
	if tn := v.s.accounts[a.Account]; tn.entities[a.Entity] != nil && tn.isChildKey(tn.entities[a.Entity]) {
		return false
	}
	r := v.s.records.get(a.Num)
	if a.RestOf != 0 && !v.s.setsAside(r, &b) {
		r = v.s.records.get(a.RestOf)
		b = v.Budget(v.s.assignment(r), c.Budget.Start)
	}
	return !c.wasReported(r, &b, v.Version()) && !v.s.isWithheld(&b)
}

// isWithheld reports whether a paused plan keeps all of a balance's credits back. Such a balance is not used up.
func (s *state) isWithheld(b *lease.Budget) bool {
	if b.Credits == nil || !b.Credits.IsPaused() || s.old(replay.PausedPlansAreUsedUp) {
		return false
	}
	isPack := func(g credit.CreditGrant) bool { return !credit.IsPlanGrantID(g.ID) }
	return !slices.ContainsFunc(b.Credits.Grants, isPack)
}

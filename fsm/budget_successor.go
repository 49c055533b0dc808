package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a budget that moves to another billing day is replaced by one with a new number. Lines, running calls and events
// on their way still name the old one. So a refund would free nothing, a running call would be free, and new calls could
// take the room that it has reserved.
//
// Invariant: whatever names a replaced period counts in its successor. The successor begins with the usage, the raises and
// the rows of its predecessor. It gives out nothing until each node has made rows of what it holds on leases (rule N14).

// maxPredecessors bounds the periods that one successor stands for. Each move within a period adds one.
const maxPredecessors = 16

func (s *state) addSuccession(x *schema.Succession) {
	s.successions[x.To.Assignment] = x
	for _, key := range x.From {
		s.successors[key] = x.To
	}
}

// forgetSuccession deletes what createSuccessor has noted of an assignment.
func (t *txn) forgetSuccession(r *assignmentRecord) {
	x := t.s.successions[r.num]
	if x == nil {
		return
	}
	for _, key := range x.From {
		if t.s.successors[key] == x.To { // otherwise its own successor stands for the key by now
			delete(t.s.successors, key)
		}
	}
	delete(t.s.successions, r.num)
	t.del(schema.SuccessionKey(r.num))
	t.del(schema.ResumedUsageKey(r.account(), r.num))
}

// successor returns the budget in which a period counts. That is the period itself, unless it was replaced.
func (s *state) successor(key lease.BudgetKey) lease.BudgetKey {
	if to, isReplaced := s.successors[key]; isReplaced {
		return to
	}
	return key
}

// Successor returns the budget in which a period counts. That is the period itself, unless it was replaced.
func (v *View) Successor(key lease.BudgetKey) lease.BudgetKey { return v.s.successor(key) }

// Predecessors returns the periods that an assignment has replaced, oldest first. The caller must not change them.
func (v *View) Predecessors(num uint64) []lease.BudgetKey {
	if x := v.s.successions[num]; x != nil {
		return x.From
	}
	return nil
}

// inheritance is what a budget's successor begins with. The zero value begins empty.
type inheritance struct {
	used, held int64
	raises     []schema.Raise
	from       []lease.BudgetKey
	stays      bool // the budget is not deleted, and keeps its calls
	uncounted  bool // the budget lacks its earlier usage, so its successor has to count
}

// inheritanceOf returns what a budget leaves to one of another cadence, if the day has changed at a time.
func (t *txn) inheritanceOf(r *assignmentRecord, to schema.Cadence, at int64) inheritance {
	oldStart, _ := t.s.period(r.terms.Cadence, t.s.now)
	newStart, _ := t.s.period(to, t.s.now)
	beginsWithMove := newStart > oldStart && newStart >= at-freshPeriodMS
	if beginsWithMove || t.old(replay.NewCadencesForgetUsage) {
		return inheritance{}
	}
	key := lease.BudgetKey{Assignment: r.num, Start: oldStart}
	from := []lease.BudgetKey{key}
	if earlier := t.s.successions[r.num]; earlier != nil && earlier.To == key {
		from = slices.Concat(earlier.From, from)
	}
	b, _ := t.s.peek(key)
	return inheritance{
		used: max(0, b.Used), held: b.Held, raises: r.raises(), from: from[max(0, len(from)-maxPredecessors):],
		uncounted: r.terms.Count.IsUnfinished(),
	}
}

// createSuccessor stores a budget that begins with an inheritance.
func (t *txn) createSuccessor(tn *accountState, a *schema.Assignment, of inheritance) {
	a.Backfill = a.Backfill || of.uncounted
	t.createAssignment(tn, a, of.used)
	if len(of.from) == 0 {
		return
	}
	r := t.s.records.get(a.Num)
	if len(of.raises) > 0 && !a.Unlimited {
		t.changeRaises(r, of.raises, t.s.now)
		for _, g := range of.raises {
			t.s.raiseEnds.expect(r, g)
		}
	}
	start, _ := t.s.period(a.Cadence, t.s.now)
	b := t.materialized(r, start)
	x, last := &schema.Succession{To: b.Key}, of.from[len(of.from)-1]
	hasOtherSuccessor := t.s.successor(last) != last
	if !of.stays && !hasOtherSuccessor {
		x.From = of.from
	}
	t.s.addSuccession(x)
	t.put(schema.SuccessionKey(a.Num), x)
	t.put(schema.ResumedUsageKey(a.Account, a.Num), &schema.ResumedUsage{Start: start, Used: b.Used})
	if len(x.From) == 0 {
		return
	}
	if b.Leased {
		b.Leases = nil
		b.AwaitHolds(uint32(t.index), t.roster)
	}
	if of.held > 0 {
		t.moveRows(last, b)
	}
	t.touchCached(b)
}

// moveRows has the rows hold of a successor what they have held of its predecessor.
func (t *txn) moveRows(from lease.BudgetKey, to *cachedBudget) {
	var ids []string
	for id, row := range t.s.reservations {
		if row.Of(from) > 0 {
			ids = append(ids, id)
		}
	}
	sorting.Strings(ids)
	for _, id := range ids {
		row := new(*t.s.reservations[id])
		amount := row.Of(from)
		row.Holds = slices.DeleteFunc(slices.Clone(row.Holds), func(h schema.Keep) bool { return h.Budget == from })
		t.take(row.Node, row, holdIncrease{budget: to, more: amount, own: amount})
		t.putRow(row, true)
	}
}

// onSuccessors returns a Hold whose amounts of replaced periods are added to those of their successors.
func (s *state) onSuccessors(h *schema.Hold) *schema.Hold {
	isReplaced := func(a schema.HoldAmount) bool { return s.successor(a.Budget) != a.Budget }
	if !slices.ContainsFunc(h.Amounts, isReplaced) {
		return h
	}
	moved := *h
	moved.Amounts = nil
	for _, a := range h.Amounts {
		key := s.successor(a.Budget)
		i, found := slices.BinarySearchFunc(moved.Amounts, key,
			func(o schema.HoldAmount, k lease.BudgetKey) int { return o.Budget.Compare(k) })
		if !found {
			moved.Amounts = slices.Insert(moved.Amounts, i, schema.HoldAmount{Budget: key})
		}
		sum := &moved.Amounts[i]
		sum.Total, sum.Own = saturate.Add(sum.Total, a.Total), saturate.Add(sum.Own, a.Own)
	}
	return &moved
}

// passToSuccessors counts what an event has charged to replaced periods as charged to their successors.
func (e *correctedEvent) passToSuccessors(s *state) {
	for _, key := range slices.Clone(e.charged) {
		to := s.successor(key)
		if to == key {
			continue
		}
		e.charged = slices.DeleteFunc(e.charged, func(k lease.BudgetKey) bool { return k == key || k == to })
		e.charged = append(e.charged, to)
		e.amounts[to] += e.amounts[key]
	}
}

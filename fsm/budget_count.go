package fsm

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A new budget with Backfill begins with what the usage report shows for its entity, subject, scope, models and period.
//
// The hazard: no entry may read a month of ledger lines. So a proposer adds up the usage (ledger/usage_count.go), and the
// entry adds only the lines that have come since. An entry that lacks the sum makes the budget with BackfillDue. Its spender is
// then behind, and INV5 keeps its calls from being decided until an ApplyDefaults brings the sum.
//
// Only usage within the entity's present customer counts, or that customer could work out what another has spent.

// backfillFor returns the sum that a spender's new budget needs, without its amount.
func (s *state) backfillFor(tn *accountState, sp schema.Spender, b *schema.Assignment) schema.BackfillSum {
	sum := schema.BackfillSum{
		Entity: sp.Entity, Subject: sp.Subject, Capability: b.Capability, Models: b.Models, Scope: b.Scope,
	}
	sum.Start, sum.End = s.period(b.Cadence, s.now)
	if customer := (&View{s: s}).CustomerOf(tn.ID, sp.Entity); customer != nil && customer.ID != sp.Entity {
		sum.Within = customer.ID
	}
	sum.Calls = s.callsCountedBy(tn, sp, b.Default)
	return sum
}

// callsCountedBy returns the calls that a spender's new budget counts. from is the ID of its default, or "".
func (s *state) callsCountedBy(tn *accountState, sp schema.Spender, from string) schema.TagCalls {
	d := tn.defaults.byID[from]
	switch {
	case !s.hasCustomersApart(tn) || !isInheritable(sp.SubjectName()):
		return schema.AllCalls
	case d != nil && d.Under != sp.Entity:
		return schema.CallsWithinCustomer
	case d != nil || s.isMember(tn, sp):
		return schema.CallsOutsideCustomers
	}
	return schema.AllCalls
}

// backfillOf returns the sum that a stored budget counts, without its amount.
func (s *state) backfillOf(r *assignmentRecord) schema.BackfillSum {
	terms := r.terms
	sum := schema.BackfillSum{Entity: r.of.ID, Capability: terms.Capability, Models: terms.Models, Scope: terms.Scope}
	sum.Within = terms.BackfillWithin
	sum.Start, sum.End = s.period(terms.Cadence, r.created)
	if r.value != nil {
		sum.Subject = r.value.subject
		sum.Calls = s.callsCountedBy(s.accounts[r.account()], sum.Spender(), terms.Default)
	}
	return sum
}

// BackfillsUnasked reports whether a budget counts its period so far, if its write does not say.
func (v *View) BackfillsUnasked(a *schema.Assignment) bool {
	return v.s.accounts[a.Account] != nil && a.Cadence.Every != schema.EveryNever
}

// backfillsGiven reports whether a budget that a key or a policy gives counts its period so far.
func (s *state) backfillsGiven(a *schema.Assignment) bool {
	return a.Cadence.Every != schema.EveryNever && !s.old(replay.BudgetsStartAtZero)
}

// takeBackfills keeps the sums that a command carries, with the lines that its proposer has not seen. h may be nil.
func (t *txn) takeBackfills(tn *accountState, h *schema.SealedLines) *schema.Error {
	if h == nil {
		return nil
	}
	if h.Through < tn.mark.Evicted {
		return staleHistory(tn)
	}
	sums := slices.Clone(h.Used)
	all, names := sumsBySpender(sums), t.names(tn)
	isAmong := func(e *schema.Event, sum *schema.BackfillSum) bool { return t.s.isAmongCalls(tn, e, sum) }
	var packed schema.LineDecoder
	_ = t.Scan(schema.LedgerKey(tn.ID, h.Through+1), schema.LedgerKey(tn.ID, ledger.AllLines), false,
		func(_, value []byte) (bool, error) { // an error fails the whole Apply call
			line, err := packed.Decode(value)
			if err != nil {
				return false, err
			}
			if t.old(replay.BudgetsStartAtZero) {
				all.AddToEachInChain(&line.Event)
			} else {
				all.Add(names, line.Event, isAmong)
			}
			return true, nil
		})
	t.backfills = map[schema.BackfillKey]schema.BackfillSum{}
	for _, sum := range sums {
		t.backfills[sum.Key()] = sum
	}
	return nil
}

func sumsBySpender(sums []schema.BackfillSum) ledger.SpenderSums {
	all := ledger.SpenderSums{}
	for i := range sums {
		sp := sums[i].Spender().Folded()
		all[sp] = append(all[sp], &sums[i])
	}
	return all
}

// beginCount sets the state of the count of a budget that is about to be made, and returns the usage that it has found.
func (t *txn) beginCount(tn *accountState, a *schema.Assignment) (used int64) {
	wanted := t.s.backfillFor(tn, a.Spender(), a)
	sum, isSummed := t.backfills[wanted.Key()]
	a.BackfillWithin = wanted.Within
	switch {
	case sum.Unfinished:
		a.Count = schema.BackfillRunning
	case isSummed, tn.ledgerSeq == 0, t.isNewKey(tn, a.Entity):
		a.Count = schema.BackfillDone
		a.CountsFrom = sum.From
		return sum.Amount
	default:
		a.Count = schema.BackfillDue
	}
	return 0
}

// isNewKey reports whether this entry has made a key, which no call can have named.
func (t *txn) isNewKey(tn *accountState, entity string) bool {
	_, isByModule := t.cmd.Body.(ModuleCommand)
	holder := tn.entities[entity]
	return isByModule && holder.Type == schema.TypeKey && holder.CreatedAt == t.s.now
}

// finishCounts gives a spender's budgets the earlier usage that this entry has for them.
func (t *txn) finishCounts(tn *accountState, sp schema.Spender) {
	for r := range tn.records(sp) {
		if !r.terms.Count.IsUnfinished() {
			continue
		}
		wanted := t.s.backfillOf(r)
		sum, isSummed := t.backfills[wanted.Key()]
		if !isSummed {
			continue
		}
		a := t.s.assignment(r)
		a.Count = schema.BackfillRunning
		if !sum.Unfinished {
			a.Count = schema.BackfillDone
			a.CountsFrom = sum.From
			t.raiseUsedTo(tn, r, &sum)
		}
		t.storeAssignment(a)
	}
}

// raiseUsedTo makes a budget count a sum, which includes the lines that have charged the budget meanwhile.
func (t *txn) raiseUsedTo(tn *accountState, r *assignmentRecord, sum *schema.BackfillSum) {
	if sum.Amount == 0 || r.credits() != nil { // no grant has paid for earlier calls
		return
	}
	b := t.materialized(r, sum.Start)
	ofLines := b.Used - b.Forfeited
	if !sum.HasBookings() {
		ofLines -= b.Booked
	}
	missing := saturate.Sub(sum.Amount, ofLines)
	if missing <= 0 {
		b.Unrelieved = max(b.Unrelieved, -sum.Amount)
		t.touch(&b.Budget)
		return
	}
	t.charge(tn, b.Key, missing)
	b.peak = max(b.peak, b.Used) // its thresholds were passed before they were set
	var began schema.ResumedUsage
	_, _ = t.Get(schema.ResumedUsageKey(tn.ID, r.num), &began) // a read that fails, fails the entry
	t.put(schema.ResumedUsageKey(tn.ID, r.num), &schema.ResumedUsage{
		Start: sum.Start, Used: saturate.Add(began.Used, missing),
	})
}

// noteCount keeps what the state knows of counts, after an assignment was stored or loaded.
func (s *state) noteCount(tn *accountState, r *assignmentRecord) {
	if r.terms.Count == schema.BackfillNone {
		return
	}
	tn.unawareUntil = max(tn.unawareUntil, r.unawareUntil())
	if r.terms.Count.IsUnfinished() {
		s.uncounted[r.num] = struct{}{}
	} else {
		delete(s.uncounted, r.num)
	}
}

// awaitsCount reports whether one of a spender's budgets has BackfillDue.
func (tn *accountState) awaitsCount(sp schema.Spender) bool {
	for r := range tn.records(sp) {
		if r.terms.Count == schema.BackfillDue {
			return true
		}
	}
	return false
}

// eachCounting visits the budgets with a count to which an event adds an amount. The event must have names.
func (s *state) eachCounting(tn *accountState, e *schema.Event, visit func(r *assignmentRecord, c lease.Charge)) {
	s.eachCountingAmong(tn, e, func(*assignmentRecord) bool { return true }, visit)
}

// eachCountingAmong is eachCounting for the budgets that pass a test, which comes before the dearer ones.
func (s *state) eachCountingAmong(
	tn *accountState, e *schema.Event, passes func(*assignmentRecord) bool, visit func(r *assignmentRecord, c lease.Charge),
) {
	e.EachSpender(len(tn.pools) > 0, func(sp schema.Spender) {
		sp.Subject = (&View{s: s}).SpelledSubject(tn.ID, sp.Subject)
		for r := range tn.records(sp) {
			if r.terms.Count == schema.BackfillNone || !passes(r) {
				continue
			}
			if !s.old(replay.CustomersShareTags) && s.leavesOut(tn, e, r) {
				continue
			}
			sum := s.backfillOf(r)
			if amount := sum.AmountOf(e); amount != 0 {
				visit(r, lease.Charge{Budget: lease.BudgetKey{Assignment: r.num, Start: sum.Start}, Amount: amount})
			}
		}
	})
}

// hasCounted reports whether a budget's count has included a line that eachCounting has matched with it. A count that is
// unfinished will find the line's corrections by itself.
func (r *assignmentRecord) hasCounted(l *schema.Line) bool {
	return r.terms.Count == schema.BackfillDone && r.created >= l.Settled
}

// unawareMS is how long after a budget was made a node may accept an event without knowing the budget.
const unawareMS = schema.MinuteMS

// unawareUntil returns the latest time at which an event that lacks its charge to a budget may have been received.
func (r *assignmentRecord) unawareUntil() int64 {
	switch {
	case r.terms.Mode == schema.Allocated: // a later event leaves it out on purpose, if it is guaranteed to others
		return r.created
	case r.value != nil && strings.HasPrefix(r.value.subject, schema.SubjectProvider+":"): // a running call lacks the tag
		return r.created + schema.HourMS
	}
	return r.created + unawareMS
}

// missedCharges returns an event's charges to budgets that were made while it was on its way. No count finds such an event.
func (s *state) missedCharges(tn *accountState, e *schema.Event) (missed []lease.Charge) {
	if e.ReceivedAt > tn.unawareUntil {
		return nil
	}
	mayBeMissed := func(r *assignmentRecord) bool {
		isCharge := func(o lease.Charge) bool { return s.successor(o.Budget).Assignment == r.num }
		return e.ReceivedAt <= r.unawareUntil() && !slices.ContainsFunc(e.Charges, isCharge)
	}
	s.eachCountingAmong(tn, e, mayBeMissed, func(_ *assignmentRecord, c lease.Charge) { missed = append(missed, c) })
	return missed
}

package fsm

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A new budget with Backfill begins with what the usage report shows for its entity, subject, scope, models and period.
//
// The hazard: no entry may read a month of ledger lines. So a proposer adds up the usage (budget_count_read.go), and the
// entry adds only the lines that have come since. An entry that lacks the sum makes the budget with BackfillDue. Its spender is
// then behind, and INV5 keeps its calls from being decided until an ApplyDefaults brings the sum.
//
// Only usage within the entity's present customer counts, or that customer could work out what another has spent.

// BackfillState says how far a budget has counted the usage from before it was made.
type BackfillState int

// The states of a count, in their order.
const (
	// BackfillNone is the state of a budget that starts at zero, or that was made before cluster version 13.
	BackfillNone BackfillState = iota
	// BackfillDue makes the budget's calls wait for the sum.
	BackfillDue
	// BackfillRunning says that the sum takes longer than a call may wait. The budget limits new usage, and the leader goes on.
	BackfillRunning
	// BackfillDone says that the budget has its earlier usage.
	BackfillDone
)

// IsUnfinished reports whether a budget still lacks its earlier usage.
func (c BackfillState) IsUnfinished() bool { return c == BackfillDue || c == BackfillRunning }

// BackfillSum is what a budget's calls have used of a capability in [Start, End), in the lines up to History.Through.
type BackfillSum struct {
	Entity     string   `msgpack:"e"`
	Capability string   `msgpack:"c"`
	Start      int64    `msgpack:"s"`
	End        int64    `msgpack:"n"`
	Amount     int64    `msgpack:"a"`
	Within     string   `msgpack:"w,omitempty"` // only lines that also have this entity count
	Subject    string   `msgpack:"u,omitempty"`
	Models     Models   `msgpack:"m,omitempty"`
	Scope      []string `msgpack:"p,omitempty"`

	// From is the time from which Amount is complete, if lines before that were needed and are gone.
	From int64 `msgpack:"f,omitempty"`
	// Unfinished says that the proposer has run out of time. Amount then means nothing.
	Unfinished bool `msgpack:"x,omitempty"`
}

// sumKey identifies a BackfillSum.
type sumKey struct {
	Spender
	capability, within, models, scope string
	start, end                        int64
}

func (s *BackfillSum) spender() Spender { return Spender{s.Entity, s.Subject} }

func (s *BackfillSum) key() sumKey {
	return sumKey{s.spender(), s.Capability, s.Within, s.Models.key(), strings.Join(s.Scope, "\x00"), s.Start, s.End}
}

// amountOf returns what an event of the sum's spender adds. A call with parts counts under the model of each part.
func (s *BackfillSum) amountOf(e *Event) (amount int64) {
	isOfCustomer := s.Within == "" || slices.Contains(e.Chain, s.Within)
	isOutOfScope := slices.ContainsFunc(s.Scope, func(id string) bool { return !slices.Contains(e.Chain, id) })
	if !isOfCustomer || isOutOfScope || e.At < s.Start || e.At >= s.End {
		return 0
	}
	if len(s.Models) == 0 {
		return s.amountIn(e.Usage)
	}
	e.EachShare(0, func(share *Event, _ int64) {
		if s.Models.Has(share.Model) {
			amount = saturate.Add(amount, s.amountIn(share.Usage))
		}
	})
	return amount
}

// hasBookings reports whether the sum includes vendors' bills. A provider's budget counts only calls.
func (s *BackfillSum) hasBookings() bool {
	return HoldsAMonth(s.Start, s.End) && s.spender().SubjectName() != SubjectProvider
}

func (s *BackfillSum) amountIn(usage []Quantity) int64 {
	if !s.hasBookings() {
		return AmountInPeriod(usage, s.Capability, 0, 0)
	}
	return AmountInPeriod(usage, s.Capability, s.Start, s.End)
}

// eachSpender visits those whose budgets may count an event, which must have names in place of pseudonyms.
func (e *Event) eachSpender(withSubjects bool, visit func(Spender)) {
	var subjects []string
	if withSubjects {
		subjects = e.countedSubjects()
	}
	for i, id := range e.Chain {
		if slices.Index(e.Chain, id) < i {
			continue
		}
		visit(Spender{Entity: id})
		for _, subject := range subjects {
			visit(Spender{id, subject})
		}
	}
}

// countedSubjects returns each Spender.Subject of an event. A call has its provider's tag only while providers have budgets.
func (e *Event) countedSubjects() (all []string) {
	for pair := range e.Subjects.Pairs() {
		all = append(all, NormalSubject(string(pair)))
	}
	if e.Member != "" {
		all = append(all, NormalSubject(SubjectMember+":"+e.Member))
	}
	if provider := e.Metadata[MetadataProvider]; provider != "" && e.Subjects.Get(SubjectProvider) == nil {
		all = append(all, SubjectProvider+":"+provider)
	}
	return all
}

// backfillFor returns the sum that a spender's new budget needs, without its amount.
func (s *state) backfillFor(tn *accountState, sp Spender, b *Assignment) BackfillSum {
	sum := BackfillSum{Entity: sp.Entity, Subject: sp.Subject, Capability: b.Capability, Models: b.Models, Scope: b.Scope}
	sum.Start, sum.End = s.period(b.Cadence, s.now)
	if customer := (&View{s: s}).CustomerOf(tn.ID, sp.Entity); customer != nil && customer.ID != sp.Entity {
		sum.Within = customer.ID
	}
	return sum
}

// backfillOf returns the sum that a stored budget counts, without its amount.
func (s *state) backfillOf(r *assignmentRecord) BackfillSum {
	terms := r.terms
	sum := BackfillSum{Entity: r.of.ID, Capability: terms.Capability, Models: terms.Models, Scope: terms.Scope}
	sum.Within = terms.BackfillWithin
	sum.Start, sum.End = s.period(terms.Cadence, r.created)
	if r.value != nil {
		sum.Subject = r.value.subject
	}
	return sum
}

// BackfillsUnasked reports whether a budget counts its period so far, if its write does not say.
func (v *View) BackfillsUnasked(a *Assignment) bool {
	return v.s.accounts[a.Account] != nil && a.Cadence.Every != EveryNever
}

// backfillsGiven reports whether a budget that a key or a policy gives counts its period so far.
func (s *state) backfillsGiven(a *Assignment) bool {
	return a.Cadence.Every != EveryNever && !s.old(replay.BudgetsStartAtZero)
}

// takeBackfills keeps the sums that a command carries, with the lines that its proposer has not seen. h may be nil.
func (t *txn) takeBackfills(tn *accountState, h *SealedLines) *Error {
	if h == nil {
		return nil
	}
	if h.Through < tn.mark.Evicted {
		return staleHistory(tn)
	}
	sums := slices.Clone(h.Used)
	all, names := sumsBySpender(sums), t.names(tn)
	var packed packedLine
	_ = t.scan(ledgerKey(tn.ID, h.Through+1), ledgerKey(tn.ID, allLines), false, func(_, value []byte) (bool, error) { // an error fails the whole Apply call
		line, err := packed.decode(value)
		if err != nil {
			return false, err
		}
		if t.old(replay.BudgetsStartAtZero) {
			all.addToEachInChain(&line.Event)
		} else {
			all.add(names, line.Event)
		}
		return true, nil
	})
	t.backfills = map[sumKey]BackfillSum{}
	for _, sum := range sums {
		t.backfills[sum.key()] = sum
	}
	return nil
}

// spenderSums has the sums that are being added up, by Spender.folded.
type spenderSums map[Spender][]*BackfillSum

// folded returns a spender in the form that all spellings of its subject share.
func (sp Spender) folded() Spender { return Spender{sp.Entity, FoldedSubject(sp.Subject)} }

func sumsBySpender(sums []BackfillSum) spenderSums {
	all := spenderSums{}
	for i := range sums {
		sp := sums[i].spender().folded()
		all[sp] = append(all[sp], &sums[i])
	}
	return all
}

// add adds the event of a stored line.
func (all spenderSums) add(names *Names, e Event) {
	names.Reveal(&e)
	e.eachSpender(true, func(sp Spender) {
		for _, sum := range all[sp.folded()] {
			sum.Amount = saturate.Add(sum.Amount, sum.amountOf(&e))
		}
	})
}

// beginCount sets the state of the count of a budget that is about to be made, and returns the usage that it has found.
func (t *txn) beginCount(tn *accountState, a *Assignment) (used int64) {
	wanted := t.s.backfillFor(tn, a.Spender(), a)
	sum, isSummed := t.backfills[wanted.key()]
	a.BackfillWithin = wanted.Within
	switch {
	case sum.Unfinished:
		a.Count = BackfillRunning
	case isSummed, tn.ledgerSeq == 0, t.isNewKey(tn, a.Entity):
		a.Count = BackfillDone
		a.CountsFrom = sum.From
		return sum.Amount
	default:
		a.Count = BackfillDue
	}
	return 0
}

// keepCountOf gives the new terms of a budget what its old terms say about its count.
func (a *Assignment) keepCountOf(old *Assignment) {
	a.Backfill = old.Backfill
	a.BackfillWithin = old.BackfillWithin
	a.Count = old.Count
	a.CountsFrom = old.CountsFrom
}

// isNewKey reports whether this entry has made a key, which no call can have named.
func (t *txn) isNewKey(tn *accountState, entity string) bool {
	_, isByModule := t.cmd.Body.(ModuleCommand)
	holder := tn.entities[entity]
	return isByModule && holder.Type == TypeKey && holder.CreatedAt == t.s.now
}

// finishCounts gives a spender's budgets the earlier usage that this entry has for them.
func (t *txn) finishCounts(tn *accountState, sp Spender) {
	for r := range tn.records(sp) {
		if !r.terms.Count.IsUnfinished() {
			continue
		}
		wanted := t.s.backfillOf(r)
		sum, isSummed := t.backfills[wanted.key()]
		if !isSummed {
			continue
		}
		a := t.s.assignment(r)
		a.Count = BackfillRunning
		if !sum.Unfinished {
			a.Count = BackfillDone
			a.CountsFrom = sum.From
			t.raiseUsedTo(tn, r, &sum)
		}
		t.storeAssignment(a)
	}
}

// raiseUsedTo makes a budget count a sum, which includes the lines that have charged the budget meanwhile.
func (t *txn) raiseUsedTo(tn *accountState, r *assignmentRecord, sum *BackfillSum) {
	if sum.Amount == 0 || r.credits() != nil { // no grant has paid for earlier calls
		return
	}
	b := t.materialized(r, sum.Start)
	ofLines := b.Used - b.Forfeited
	if !sum.hasBookings() {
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
	var began resumedUsage
	_, _ = t.get(resumedUsageKey(tn.ID, r.num), &began) // a read that fails, fails the entry
	t.put(resumedUsageKey(tn.ID, r.num), &resumedUsage{Start: sum.Start, Used: saturate.Add(began.Used, missing)})
}

// noteCount keeps what the state knows of counts, after an assignment was stored or loaded.
func (s *state) noteCount(tn *accountState, r *assignmentRecord) {
	if r.terms.Count == BackfillNone {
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
func (tn *accountState) awaitsCount(sp Spender) bool {
	for r := range tn.records(sp) {
		if r.terms.Count == BackfillDue {
			return true
		}
	}
	return false
}

// eachCounting visits the budgets with a count to which an event adds an amount. The event must have names.
func (s *state) eachCounting(tn *accountState, e *Event, visit func(r *assignmentRecord, c Charge)) {
	e.eachSpender(len(tn.pools) > 0, func(sp Spender) {
		sp.Subject = (&View{s: s}).SpelledSubject(tn.ID, sp.Subject)
		for r := range tn.records(sp) {
			if r.terms.Count == BackfillNone {
				continue
			}
			sum := s.backfillOf(r)
			if amount := sum.amountOf(e); amount != 0 {
				visit(r, Charge{Budget: BudgetKey{Assignment: r.num, Start: sum.Start}, Amount: amount})
			}
		}
	})
}

// hasCounted reports whether a budget's count has included a line that eachCounting has matched with it. A count that is
// unfinished will find the line's corrections by itself.
func (r *assignmentRecord) hasCounted(l *Line) bool {
	return r.terms.Count == BackfillDone && r.created >= l.Settled
}

// unawareMS is how long after a budget was made a node may accept an event without knowing the budget.
const unawareMS = minuteMS

// unawareUntil returns the latest time at which an event that lacks its charge to a budget may have been received.
func (r *assignmentRecord) unawareUntil() int64 {
	switch {
	case r.terms.Mode == Allocated: // a later event leaves it out on purpose, if it is guaranteed to others
		return r.created
	case r.value != nil && strings.HasPrefix(r.value.subject, SubjectProvider+":"): // a running call lacks the tag
		return r.created + hourMS
	}
	return r.created + unawareMS
}

// missedCharges returns an event's charges to budgets that were made while it was on its way. No count finds such an event.
func (s *state) missedCharges(tn *accountState, e *Event) (missed []Charge) {
	if e.ReceivedAt > tn.unawareUntil {
		return nil
	}
	s.eachCounting(tn, e, func(r *assignmentRecord, c Charge) {
		isCharged := slices.ContainsFunc(e.Charges, func(o Charge) bool { return s.successor(o.Budget).Assignment == r.num })
		if !isCharged && e.ReceivedAt <= r.unawareUntil() {
			missed = append(missed, c)
		}
	})
	return missed
}

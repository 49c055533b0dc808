package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A budget is observed if the nearest Switch at or above its entity says so, or if an observing plan gives it. An
// operator's cap never is. Nodes let every call pass an observed budget (enforcer/check_observe.go).
//
// The hazard: what such calls use beyond a limit must cost the customer nothing later. So an observed budget
//
//   - that never resets is charged only down to a balance of zero, and a refund returns only what was charged;
//   - that resets counts all usage, but carries none of the excess into its next period;
//   - raises no alerts.
//
// With a balance of 100, an event of 150 charges 100, and its line gets the tag would_refuse.

// checkSwitch refuses a change of an entity's switch that nobody, or not this author, may make.
func (p *entityPut) checkSwitch(e *schema.Entity) *schema.Error {
	stored := cmp.Or(p.tn.entities[e.ID], &treeNode{}).Observe
	switch {
	case stored.After(e.Observe) == stored:
		return nil
	case e.Observe > schema.SwitchClear:
		return schema.Invalid("observe", "The observe setting has the invalid value %d. Set it to true or false.",
			e.Observe)
	case p.t.isByView():
		return forbidden("Only your vendor can decide whether limits are enforced. Ask your vendor.")
	case p.t.isKey(e.Type):
		return schema.Conflict("%s is an API key, and a single key cannot be put in observe mode. To record usage without enforcing limits, set observe mode on the team or customer that the key belongs to.", message.Entity(e.ID))
	}
	return nil
}

// turnSwitch gives the next form of an entity its switch. old is nil for a new entity.
func (p *entityPut) turnSwitch(next *schema.Entity, old *treeNode, command schema.Switch) {
	if old != nil {
		next.Observe = old.Observe
		next.SwitchedAt = old.SwitchedAt
		next.WasObserved = old.WasObserved
	}
	if position := next.Observe.After(command); position != next.Observe {
		next.Observe = position
		next.SwitchedAt = p.t.s.now
		next.WasObserved = p.t.s.observesAt(p.tn, old, schema.Forever)
	}
}

// observesAt reports whether an entity's limits are observed, or were for a call that began at the given time.
func (s *state) observesAt(tn *accountState, entity *treeNode, calledAt int64) bool {
	if !tn.hasSwitch {
		return false
	}
	for ; entity != nil; entity = tn.entities[entity.Parent] {
		beganBeforeSwitch := calledAt < entity.SwitchedAt && entity.SwitchedAt <= s.now // the log's time may have been reset
		if entity.WasObserved && beganBeforeSwitch {
			return true
		}
		if entity.Observe != schema.SwitchUnset {
			return entity.Observe == schema.SwitchObserve
		}
	}
	return false
}

// observingPolicy returns the policy that gives a budget or its credits, if that policy observes a call that began at a
// time. Otherwise it returns "".
func (s *state) observingPolicy(r *assignmentRecord, calledAt int64) string {
	if r.terms.RestOf != 0 {
		r = cmp.Or(s.records.get(r.terms.RestOf), r)
	}
	policy := r.terms.Policy
	if plan := r.credits().PlanOrNil(); plan != nil && !s.old(replay.ObservingPlansRefuse) {
		policy = plan.Bound
	}
	if policy == "" || s.policySource() == nil {
		return ""
	}
	until := s.policySource().ObservesUntil(r.account(), policy)
	beganBeforeSwitch := calledAt < until && until <= s.now
	if until != schema.Forever && !beganBeforeSwitch {
		return ""
	}
	return policy
}

// isOfObservingPlan reports whether a plan that observes gives a budget or its credits.
func (s *state) isOfObservingPlan(r *assignmentRecord, calledAt int64) bool {
	policy := s.observingPolicy(r, calledAt)
	return policy != "" && !s.old(replay.ObservingPlansRefuse) && s.policySource().Allowance(r.account(), policy) != nil
}

// isObserved reports whether a budget is observed for a call that began at a time. Forever asks about the present.
func (s *state) isObserved(r *assignmentRecord, calledAt int64) bool {
	if r.terms.OfOperator {
		return false
	}
	return s.isUnderSwitch(s.accounts[r.account()], r, calledAt) || s.isOfObservingPlan(r, calledAt)
}

// isUnderSwitch reports whether an entity's switch observes a budget for a call that began at a time.
func (s *state) isUnderSwitch(tn *accountState, r *assignmentRecord, calledAt int64) bool {
	return tn.hasSwitch && !r.terms.OfOperator && s.observesAt(tn, s.placeOfLimit(tn, r), calledAt)
}

// isObservedOrTagged reports whether observeCharge has work to do: a switch, a plan or another policy observes the
// budget for a call that began at a time.
func (s *state) isObservedOrTagged(tn *accountState, r *assignmentRecord, calledAt int64) bool {
	return s.isUnderSwitch(tn, r, calledAt) || s.observingPolicy(r, calledAt) != ""
}

// callTime returns when the call of a charge began, as far as the log knows.
func callTime(event *schema.Event, charge *lease.Charge) int64 {
	return cmp.Or(charge.Admitted, event.At)
}

// Observes reports whether the nearest switch at or above an entity observes.
func (v *View) Observes(account, entity string) bool {
	tn := v.s.accounts[account]
	return tn != nil && v.s.observesAt(tn, tn.entities[entity], schema.Forever)
}

// IsObserved reports whether a budget, which need not be stored yet, lets every call pass.
func (v *View) IsObserved(a *schema.Assignment) bool {
	if r := v.s.records.get(a.Num); r != nil {
		return v.s.isObserved(r, schema.Forever)
	}
	return v.Observes(a.Account, a.Entity)
}

// PolicyObserves reports whether the assignment with a number would refuse calls if its policy or plan did not observe.
func (v *View) PolicyObserves(num uint64) bool {
	r := v.s.records.get(num)
	return r != nil && v.s.observingPolicy(r, schema.Forever) != "" && v.s.isMeantHard(r)
}

// isMeantHard reports whether a budget is a hard limit, or is stored as soft only because its policy observes.
func (s *state) isMeantHard(r *assignmentRecord) bool {
	if r.leased() || r.terms.Policy == "" {
		return r.leased()
	}
	return slices.ContainsFunc(s.policySource().Budgets(r.account(), r.terms.Policy), func(b schema.Assignment) bool {
		countsSameCalls := b.Capability == r.terms.Capability && slices.Equal(b.Models, r.terms.Models)
		isAlike := countsSameCalls && b.Cadence.Every == r.terms.Cadence.Every
		return isAlike && b.Enforcement != schema.Soft && !b.Unlimited
	})
}

// observeCharge lowers an event's charge to what an observed budget takes. It returns the budget's entity if the budget
// would have refused the amount, and otherwise "".
func (t *txn) observeCharge(event *schema.Event, charge *lease.Charge) (wouldRefuse string) {
	r := t.s.records.get(charge.Budget.Assignment)
	if r == nil || charge.Amount <= 0 || t.old(replay.ObservingPlansRefuse) {
		return ""
	}
	calledAt := callTime(event, charge)
	if !t.s.isObservedOrTagged(t.s.accounts[r.account()], r, calledAt) {
		return ""
	}
	isObserved := t.s.isObserved(r, calledAt)
	b := t.budgetOfAccount(event.Account, r, charge.Budget)
	if b == nil {
		return ""
	}
	if b.WouldRefuse(charge.Amount, calledAt) && t.s.isMeantHard(r) {
		wouldRefuse = r.of.ID
	}
	if isObserved {
		charge.Amount = t.waiveExcess(r, b, charge.Amount, calledAt)
	}
	return wouldRefuse
}

// budgetOfAccount is budget for a key that a node or a line has named. It returns nil if the account has no such budget.
func (t *txn) budgetOfAccount(account string, r *assignmentRecord, key lease.BudgetKey) *cachedBudget {
	if r.account() != account {
		return nil
	}
	return t.budget(r, key)
}

// waiveExcess sees to it that an amount which is about to be charged to an observed budget leaves no debt. It returns what
// to charge.
func (t *txn) waiveExcess(r *assignmentRecord, b *cachedBudget, amount, calledAt int64) (charged int64) {
	switch {
	case b.Unlimited:
		return amount
	case r.terms.Cadence.Every != schema.EveryNever:
		b.ExcuseExcess(amount)
		return amount
	case r.terms.RestOf != 0:
		return 0 // chargeRests charges it what its pool takes
	}
	payable, isLate := b.Payable(calledAt)
	charged = min(amount, payable)
	overage := min(amount, b.LeftIfEnforced()) - charged
	if overage > 0 && !isLate && b.Credits.PermittedOverage() > 0 {
		t.noteReported(r, b, func(c *credit.Credits) { c.WaiveOverage(overage) })
	}
	return charged
}

// observeCorrection returns how much of a correction's difference a budget is charged or gets back.
func (t *txn) observeCorrection(x *correction, key lease.BudgetKey, difference int64) int64 {
	r, event := t.s.records.get(key.Assignment), &x.event.line.Event
	if r == nil || t.old(replay.ObservingPlansRefuse) {
		return difference
	}
	if difference > 0 && t.s.isObserved(r, event.At) {
		if b := t.budgetOfAccount(event.Account, r, key); b != nil {
			return t.waiveExcess(r, b, difference, event.At)
		}
	}
	wasCharged := slices.ContainsFunc(event.Charges, func(c lease.Charge) bool { return c.Budget == key })
	if difference > 0 || !wasCharged || r.terms.Cadence.Every != schema.EveryNever {
		return difference
	}
	// What the event was not charged goes first.
	usage := x.event.usage[r.terms.Capability]
	for _, q := range x.delta {
		if q.Capability == r.terms.Capability && len(r.terms.Models) == 0 {
			return max(difference, min(0, saturate.Add(usage, q.Amount)-x.event.amounts[key]))
		}
	}
	return difference
}

// tagWouldRefuse gives a line's event the entity whose limit would have refused it, or "", in place of a sender's value.
func (t *txn) tagWouldRefuse(event *schema.Event, entity string) {
	hasSendersValue := event.Subjects.Pair(schema.SubjectWouldRefuse) != nil && !t.old(replay.ObservingPlansRefuse)
	if entity == "" && !hasSendersValue {
		return
	}
	tag := []byte(schema.SubjectWouldRefuse + ":" + entity + "\n")
	var before, after schema.Subjects
	for pair := range event.Subjects.Pairs() {
		name := schema.Spender{Subject: schema.StringView(pair)}.SubjectName()
		switch {
		case name < schema.SubjectWouldRefuse:
			before = append(append(before, pair...), '\n')
		case name > schema.SubjectWouldRefuse:
			after = append(append(after, pair...), '\n')
		}
	}
	if entity == "" {
		tag = nil
	}
	event.Subjects = slices.Concat(before, tag, after)
}

// chooseSpent adds what an end of observing would stop: the spenders below the switched entities with a budget that is used up.
func (c *SandboxCopy) chooseSpent() {
	n := 0
	add := func(sp schema.Spender) {
		for r := range c.tn.records(sp) {
			start, _ := c.s.period(r.terms.Cadence, c.s.now)
			b, isStored := c.s.peek(lease.BudgetKey{Assignment: r.num, Start: start})
			if !isStored {
				b.Limit = r.limit
			}
			isSpent := r.leased() && b.Left() <= 0
			hasRest := c.tn.rests[r.num] != nil
			mayRefuse := isSpent || hasRest
			if mayRefuse && !c.Full(n) {
				c.Entity(sp.Entity)
				c.value(sp)
				n++
			}
		}
	}
	for _, top := range c.Switched {
		c.tn.walk(top, func(e *schema.Entity, _ int) bool {
			add(schema.Spender{Entity: e.ID})
			for _, name := range c.tn.poolNames[e.ID] {
				for subject := range c.tn.pools[schema.PoolKey{Entity: e.ID, Name: name}] {
					add(schema.Spender{Entity: e.ID, Subject: subject})
				}
			}
			return !c.Full(n)
		})
	}
}

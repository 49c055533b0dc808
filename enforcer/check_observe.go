package enforcer

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A limit is observed if the nearest switch at or above its entity says so, or if an observing policy gives it; see
// fsm/entity_observe.go. An observed hard budget leaves the call's targets as soon as it is matched. So it takes part in
// no lease, wait, fallback, approval or output limit. The call's event charges it as usual.
//
// Once the call is allowed, the first limit that would have refused it becomes Decision.WouldRefuse. Running calls hold
// nothing of an observed budget, so that verdict ignores them.

// mayObserve reports whether a level has a switch or a policy that observes.
func (at *compiled) mayObserve() bool { return at.guard != nil && at.guard.mayObserve }

// observesAt reports whether the nearest switch at or above an entity of the path observes.
func (sc *scratch) observesAt(entity string) bool {
	if !sc.mayObserve {
		return false
	}
	isReached := false
	for _, at := range sc.path {
		isReached = isReached || at.id == entity
		if !isReached {
			continue
		}
		if at.guard != nil && at.guard.observe != schema.SwitchUnset {
			return at.guard.observe == schema.SwitchObserve
		}
		if at.up == nil {
			break
		}
	}
	return false
}

// observesBudget reports whether a budget lets the call pass, whatever it has left.
func (sc *scratch) observesBudget(t *target) bool {
	if !sc.mayObserve || t.item.terms.OfOperator {
		return false
	}
	return t.item.observed || sc.observesAt(cmp.Or(t.inheritedFrom(), t.level.id))
}

// inheritedFrom returns the entity of the default above a customer that the target's budget follows, or "". The limit is
// that entity's, so it holds while the customer observes.
func (t *target) inheritedFrom() string {
	for i := 0; t.level.tag != nil && i < len(t.level.items); i++ {
		if t.item == &t.level.items[i] {
			return t.level.tag.budgets[i].InheritedFrom
		}
	}
	return ""
}

// setObservedAside moves the observed budgets from sc.targets to sc.observed. A soft limit stays, and warns as usual.
// A call that is matched again for its output limit is still judged by its estimate.
func (sc *scratch) setObservedAside() {
	isFirstMatch := len(sc.observed) == 0
	enforced := sc.targets[:0]
	for _, t := range sc.targets {
		mayRefuse := t.item.refuses() || t.item.observed
		switch {
		case !mayRefuse || !sc.observesBudget(&t):
			enforced = append(enforced, t)
		case isFirstMatch:
			sc.observed = append(sc.observed, t)
		}
	}
	sc.targets = enforced
}

// judgeObserved notes the observed budget that would have refused an allowed call, as scratch.worst would choose it.
func (e *Enforcer) judgeObserved(c *Call, d *Decision, sc *scratch) {
	now := e.now()
	var decisive *target
	var worst verdict
	var why proof
	for i := range sc.observed {
		t := &sc.observed[i]
		t.slot = e.slotAt(&t.item.meter, t.item.terms, now)
		if t.slot == nil {
			continue
		}
		if v, p := e.judgeObservedBudget(t, now); v > worst {
			decisive, worst, why = t, v, p
		}
		if c.Explain {
			d.Chain = append(d.Chain, t.observedRow(e))
		}
	}
	if decisive == nil {
		return
	}
	refusal := new(Decision)
	e.deny(c, refusal, sc, decisive, why, worst, now)
	if sc.wouldRefuse == nil {
		sc.wouldRefuse = refusal
	}
	deniedBy := refusal.Denied.denied(refusal.Requested)
	e.observed(c, sc, Refusal{Code: refusal.Code, Policy: refusal.Policy, BoundTo: refusal.BoundTo, DeniedBy: deniedBy})
}

// judgeObservedBudget returns fits, refused or tooLarge. It asks no other node.
func (e *Enforcer) judgeObservedBudget(t *target, now int64) (verdict, proof) {
	t.slot.mu.Lock()
	b := *t.slot.Budget()
	// inFlight is what this node's events are about to charge, and what calls from before the switch hold.
	inFlight := max(0, saturate.Sub(b.Left(), t.slot.Remaining()))
	t.slot.mu.Unlock()
	if b.Credits.DueBy(now) {
		b = b.WithCreditsAt(e.m.ZoneRules(), now)
	}
	left := max(0, saturate.Sub(b.LeftIfEnforced(), inFlight))
	if t.unknown && left == 0 {
		t.amount = max(t.amount, 1)
	}
	p := proof{limit: b.Limit, used: saturate.Add(b.Used, b.Credits.WaivedOverage()), room: left, credits: b.Credits}
	switch {
	case t.slot.Kind() == room.Unlimited, b.Open, t.amount <= left:
		return fits, p
	case t.amount > b.Limit && b.Credits == nil:
		return tooLarge, p
	}
	return refused, p
}

// observedRow shows an observed budget as soft, which is how it acts on the call.
func (t *target) observedRow(e *Enforcer) Row {
	r := t.row(e)
	t.showPlanPeriod(e, &r)
	r.Assignment = new(*r.Assignment)
	r.Assignment.Enforcement = schema.Soft
	r.Allowed = true
	return r
}

// observed keeps and counts what a limit or a policy would have refused.
func (e *Enforcer) observed(c *Call, sc *scratch, why Refusal) {
	if sc.wouldRefuse == nil {
		sc.wouldRefuse = &Decision{Code: why.Code, Policy: why.Policy, BoundTo: why.BoundTo, Detail: why.Detail}
	}
	if c.asked {
		return
	}
	if c.shared {
		c.deferred = append(c.deferred, why)
		return
	}
	e.keepObserved(c, sc, why)
}

func (e *Enforcer) keepObserved(c *Call, sc *scratch, why Refusal) {
	e.observations.add(why.Code)
	stored := e.refusal(c, sc, why.Code)
	x := &stored.Refusal
	x.Policy = why.Policy
	x.BoundTo = why.BoundTo
	x.Detail = why.Detail
	x.DeniedBy = why.DeniedBy
	x.Observed = true
	e.keepRefusal(string(c.Account), stored)
}

// countsUnit reports whether an enforced or an observed budget of the call has a capability.
func (sc *scratch) countsUnit(unit uint32) bool {
	hasUnit := func(t target) bool { return t.item.unit == unit }
	return slices.ContainsFunc(sc.targets, hasUnit) || slices.ContainsFunc(sc.observed, hasUnit)
}

// observations counts what would have been refused, by the refusal's code.
type observations struct {
	mu     sync.Mutex
	byCode map[Code]uint64
}

func (o *observations) add(code Code) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byCode == nil {
		o.byCode = map[Code]uint64{}
	}
	o.byCode[code]++
}

// Observed returns how often this node would have refused a check since its start, by code.
func (e *Enforcer) Observed() map[Code]uint64 {
	counts := map[Code]uint64{CodeBudgetExhausted: 0} // so that the metric exists from the start
	e.observations.mu.Lock()
	defer e.observations.mu.Unlock()
	maps.Copy(counts, e.observations.byCode)
	return counts
}

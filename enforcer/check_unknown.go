package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: a check that does not say what its call will cost asks for 0, which fits even an overdrawn budget.
//
// So an unknown amount needs something left in each hard budget that would count it. While the node's replica shows
// something left, the check asks for nothing: it reserves nothing there, and needs no lease and no other node. Otherwise it
// asks for the smallest unit, and is refused with the usual proof. Nothing here allocates.

// unknownPart is a model of a check, or a check without a model, whose amounts are not all known.
type unknownPart struct {
	candidate int // as Call.candidate numbers them
	cost      bool
	tokens    bool
	requests  bool
}

// statedUsage says what kind of amounts a part gives.
type statedUsage uint8

const (
	statesZero       statedUsage = iota // all its amounts are 0
	statesOther                         // only metrics that no price depends on, such as requests
	statesTokenTotal                    // tokens, but not how many are input and output
	statesPriceable                     // an amount that can have a price
	statesCost                          // usd
)

func statedBy(usage []Usage) (stated statedUsage) {
	usesSomething := false
	var total, priceable int64
	for _, u := range usage {
		usesSomething = usesSomething || u.Amount > 0
		switch {
		case string(u.Capability) == schema.CapUSD:
			return statesCost
		case string(u.Capability) == schema.CapTokens && u.Amount > 0:
			total = u.Amount
		case string(u.Capability) == schema.CapTokens, price.UsageOf(u.Capability) != 0:
			stated = statesPriceable
			priceable = saturate.Add(priceable, u.Amount)
		}
	}
	if !usesSomething {
		return statesZero
	}
	if total > priceable { // a program may send every field, with 0 for what it does not know
		return statesTokenTotal
	}
	return max(stated, statesOther)
}

// hasTokensWithoutCost reports whether some usage has tokens, and does not say what they cost.
func hasTokensWithoutCost(usage []Usage) bool {
	if _, given := usdOf(usage); given {
		return false
	}
	return slices.ContainsFunc(usage, func(u Usage) bool {
		switch string(u.Capability) {
		case schema.CapTokens, schema.CapInputTokens, schema.CapOutputTokens:
			return u.Amount > 0
		}
		return false
	})
}

// findUnknown notes the parts of a check whose amounts are unknown. Errors: ErrUnavailable, *RequestError.
func (e *Enforcer) findUnknown(c *Call, d *Decision, sc *scratch, now int64) error {
	if sc.omitsRequests(c) {
		sc.unknown = append(sc.unknown, unknownPart{requests: true})
	}
	if sc.priced && c.others() == 0 && sc.amountOf(unitUSD) > 0 {
		return nil // the usual check
	}
	if len(c.Model) == 0 && c.others() == 0 && !c.noUsage && sc.amountOf(unitTokens) == 0 {
		return nil // without a model or tokens, it uses what it states
	}
	for n := 0; n <= c.others(); n++ {
		unknown, err := e.unknownOf(c, sc, n, d.AllowUnpriced, now)
		if err != nil {
			return err
		}
		if unknown.cost && sc.priced {
			sc.priced, d.UsageUnpriced = false, true
		}
		if unknown.cost || unknown.tokens {
			sc.unknown = append(sc.unknown, unknown)
		}
	}
	return nil
}

// omitsRequests reports whether a check is for a call of a model, and does not say how many requests that is. Its event
// may still count one, as the clients' do when they read a provider's response. Tokens without a model may be any work.
func (sc *scratch) omitsRequests(c *Call) bool {
	if len(c.Model) == 0 || c.Repeated || sc.find(unitRequests) >= 0 {
		return false
	}
	return sc.amountOf(unitUSD) > 0 || sc.amountOf(unitTokens) > 0
}

// unknownOf says what is unknown of one candidate of a check.
func (e *Enforcer) unknownOf(c *Call, sc *scratch, n int, allowUnpriced bool, now int64) (unknownPart, error) {
	p, unknown := c.candidate(n), unknownPart{candidate: n}
	statesNothing := c.noUsage && len(c.Parts) == 0
	unknown.tokens = statesNothing && len(c.Tool) == 0
	if len(p.Model) == 0 {
		unknown.cost = statesNothing || hasTokensWithoutCost(p.Usage)
		return unknown, nil
	}
	stated := statedBy(p.Usage)
	partsHaveTheUsage := stated == statesOther && len(c.Parts) > 0
	if stated == statesZero || stated == statesCost || partsHaveTheUsage {
		return unknown, nil
	}
	prices, err := e.pricesAt(now)
	if err != nil {
		return unknown, err
	}
	cost, err := e.candidateCost(sc, prices.book, n, &p)
	switch {
	case err != nil:
		return unknown, errCost()
	case cost.Free, cost.Nano > 0:
	case cost.Model == "", !cost.Complete: // a policy may have put calls without a price outside the budgets
		unknown.cost = !allowUnpriced
	default:
		unknown.cost = stated != statesPriceable
	}
	if unknown.cost && stated != statesPriceable {
		unknown.tokens = len(c.Tool) == 0
	}
	return unknown, nil
}

// countsUnknown reports whether a budget is hard, and would count an amount that the check does not know.
// Errors: ErrUnavailable.
func (sc *scratch) countsUnknown(e *Enforcer, it *planItem) (bool, error) {
	if !it.refuses() && !it.observed {
		return false, nil
	}
	countsTokens := it.unit == unitTokens || it.unit == unitInput || it.unit == unitOutput
	for _, unknown := range sc.unknown {
		lacksAmount := unknown.cost && sc.followsCost(e, it.unit)
		if countsTokens {
			lacksAmount = unknown.tokens
		}
		if it.unit == unitRequests {
			lacksAmount = unknown.requests
		}
		if !lacksAmount {
			continue
		}
		p := sc.call.candidate(unknown.candidate)
		if _, given := givenOf(p.Usage, it.terms.Capability); given {
			continue
		}
		if !it.listed {
			return true, nil
		}
		prices, err := e.pricesAt(e.now())
		if err != nil {
			return false, err
		}
		if len(p.Model) > 0 && sc.listsPart(prices.book, it.terms.Models, &p) {
			return true, nil
		}
	}
	return false, nil
}

// requireSomethingLeft asks for the smallest unit of each budget that counts an unknown amount and may have nothing left.
func (sc *scratch) requireSomethingLeft(now int64) {
	if len(sc.unknown) == 0 {
		return
	}
	for i := range sc.targets {
		t := &sc.targets[i]
		if !t.unknown {
			continue
		}
		if t.slot.Remaining() <= 0 || t.slot.CreditsExpired(now) {
			t.amount = max(t.amount, 1)
		}
	}
}

// markTokensWithoutCost makes a matched event uncertain if it has tokens, neither a model nor a cost, and a hard budget
// would have counted their cost. An event that is resolved again may have got its reservation's model since.
func (sc *scratch) markTokensWithoutCost(e *Enforcer, ev *schema.Event) {
	lacksCost := ev.Model == "" && sc.amountOf(unitTokens) > 0 && sc.find(unitUSD) < 0
	isUncounted := false
	if lacksCost && sc.mayMeetCostBudget() {
		// A budget for some models does not count a call without one, so no price book is needed.
		_, isUncounted = e.costBudget(sc, nil, &CallPart{}, e.now())
	}
	ev.SetUncertainFor(schema.DoubtNoModel, isUncounted)
}

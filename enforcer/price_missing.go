package enforcer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a model without a price uses nothing of a budget in dollars, so a misspelled name passes any limit.
// So under a hard budget that follows cost, such a call is refused. Where a policy allows it, the decision warns.

// judgeUnpriced adds that warning or refusal to the decision on a call that lacks some price. It reports whether the
// call is refused. Errors: ErrUnavailable.
func (e *Enforcer) judgeUnpriced(c *Call, d *Decision, sc *scratch, now int64) (refused bool, err error) {
	prices, err := e.pricesAt(now)
	if err != nil {
		return false, err
	}
	for n := 0; n <= c.others(); n++ {
		p := c.candidate(n)
		if _, stated := usdOf(p.Usage); stated || len(p.Model) == 0 || !slices.ContainsFunc(p.Usage, func(u Usage) bool { return u.Amount > 0 }) {
			continue
		}
		cost, err := e.candidateCost(sc, prices.book, n, &p)
		// A further part of the call's own model may be a tool's fee, which has a policy setting of its own.
		further := n > 0 && string(p.Model) == string(c.Model)
		pricesUsage := cost.Complete || cost.Nano > 0
		counted := cost.Model != "" && !cost.NoTier && !cost.NoSpeed && pricesUsage
		hasOwnPrice := counted && !cost.Guessed
		if err != nil || further || hasOwnPrice {
			continue
		}
		t, ok := e.costBudget(sc, prices.book, &p, now)
		if !ok {
			continue
		}
		if sc.observesBudget(&t) {
			if !counted && !d.AllowUnpriced {
				e.observed(c, sc, Refusal{Code: CodeModelUnpriced, Detail: asSentences(whyUnpriced(c, d, &p, cost, counted))})
			}
			continue
		}
		if e.refuseUnpriced(c, d, sc, &p, cost, counted) {
			return true, nil
		}
		if counted { // at its stand-in's price
			continue
		}
		row := t.row(e)
		// Another provider may have no budget, so a gateway decides about a provider's.
		isLeftToGateway := len(c.Provider) > 0 && row.Assignment.Spender().SubjectName() == schema.SubjectProvider
		if !d.AllowUnpriced && !isLeftToGateway {
			d.Code, d.Detail = CodeModelUnpriced, asSentences(whyUnpriced(c, d, &p, cost, counted))
			return true, nil
		}
		row.Unpriced = true
		d.Warnings = append(d.Warnings, row)
		break
	}
	return false, nil
}

// mayMeetCostBudget reports whether costBudget can find anything, without a look at each budget.
func (sc *scratch) mayMeetCostBudget() bool {
	costs := func(at *compiled) bool { return at.costs }
	return slices.ContainsFunc(sc.values, costs) || slices.ContainsFunc(sc.path, costs)
}

// costBudget returns the nearest hard budget in dollars, or in a capability derived from cost, that applies to a part.
// It returns an observed budget only if there is no other.
func (e *Enforcer) costBudget(sc *scratch, book *price.Book, p *CallPart, now int64) (t target, ok bool) {
	for _, levels := range [...][]*compiled{sc.values, sc.path} {
		for _, at := range levels {
			for i := range at.items {
				it := &at.items[i]
				terms := it.terms
				if !it.refuses() || !sc.followsCost(e, it.unit) {
					continue
				}
				if at.tag != nil && sc.leavesOut(e, at, i) {
					continue
				}
				needsNoPrice := it.listed || sc.find(it.unit) >= 0 // it is for some models, or the call states its amount
				if len(p.Model) == 0 && needsNoPrice {
					continue
				}
				listed := !it.listed || sc.listsPart(book, terms.Models, p)
				if !listed || it.scoped && !sc.inChain(terms.Scope) {
					continue
				}
				if slot := e.slotAt(&it.meter, terms, now); slot != nil {
					t, ok = target{item: it, level: at, slot: slot}, true
				}
				if ok && !sc.observesBudget(&t) {
					return t, true
				}
			}
		}
	}
	return t, ok
}

// refuseUnpriced lets the first policy that refuses calls without a price decide, unless another allows them.
// counted says that the call has a stand-in's price.
func (e *Enforcer) refuseUnpriced(c *Call, d *Decision, sc *scratch, p *CallPart, cost price.Cost, counted bool) bool {
	if d.AllowUnpriced {
		return false
	}
	for _, b := range sc.bound {
		refuses := b.rules.Strict || b.rules.RefuseUnpriced
		if counted { // a stand-in's price is a guess, which only a strict limit cannot rest on
			refuses = b.rules.Strict
		}
		if !refuses {
			continue
		}
		why := whyUnpriced(c, d, p, cost, counted)
		if !b.rules.Observe {
			d.Code, d.Policy, d.BoundTo, d.Detail = CodeModelUnpriced, b.rules.ID, b.to, why
			return true
		}
		e.observed(c, sc, Refusal{Code: CodeModelUnpriced, Policy: b.rules.ID, BoundTo: b.to, Detail: why})
	}
	return false
}

// asSentences makes a text of whyUnpriced stand alone. Clients show it as it is when no policy has refused the call.
func asSentences(why string) string {
	return strings.ToUpper(why[:1]) + why[1:] + "."
}

// whyUnpriced explains that refusal, with its remedies. Clients put a policy's detail between a colon and a full stop,
// so the text has no capital at its start and no stop at its end.
func whyUnpriced(c *Call, d *Decision, p *CallPart, cost price.Cost, counted bool) string {
	why := fmt.Sprintf("the model %q has no price%s, so a hard budget cannot count the call. "+
		"Use another model, or ask an operator to add its price", p.Model, missingPrice(p, cost))
	if !counted && !d.Strict {
		why += ". An owner can allow unpriced models in a policy"
	}
	switch {
	case counted && cost.MakersPrice:
		why += ". A strict policy needs the cloud's own price, and does not fall back to the model vendor's"
	case counted:
		why += ". A strict policy does not use the provider's fallback prices"
	case cost.Model == "" && len(c.Provider) > 0:
		why += ". With fallback prices turned on, Bursar prices a hosted provider's new model like the most similar model that has a price, if there is any"
	}
	return why
}

// missingPrice says what has no price, if the model itself has one.
func missingPrice(p *CallPart, cost price.Cost) string {
	switch {
	case cost.Model == "":
		return ""
	case cost.NoTier:
		return fmt.Sprintf(" at the service tier %q", p.Tier)
	case cost.NoSpeed:
		return fmt.Sprintf(" at the speed %q", p.Conditions.Speed)
	case cost.Guessed:
		return ""
	}
	return " for " + cost.NoUsage.String()
}

// noteStrict adds to a decision all that a strict policy implies. No other policy loosens it.
func (sc *scratch) noteStrict(d *Decision) {
	for _, b := range sc.bound {
		if b.rules.Strict && !b.rules.Observe {
			d.Strict, d.FullHold, d.RefuseUnpricedTools, d.AllowUnpriced = true, true, true, false
			return
		}
	}
}

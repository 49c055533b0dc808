package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A budget for some models counts only what a call uses of them. A check holds what the most expensive of
// the listed models that may serve it would use, and the listed parts on top. It allocates nothing.

// share returns what the call or the event charges a budget for some models. listed is false if it has
// none of them. Errors: ErrUnavailable, *RequestError.
func (sc *scratch) share(e *Enforcer, it *planItem) (amount int64, listed bool, err error) {
	var at int64
	if sc.event != nil {
		at = sc.event.At
	} else {
		at = sc.call.periodsAt(e.now())
	}
	prices, err := e.pricesAt(at)
	if err != nil {
		return 0, false, err
	}
	models := it.terms.Models
	if sc.event != nil {
		amount = sc.event.Share(it.terms.Capability, func(model string, c *schema.Conditions) bool {
			lists := func(name string) bool { return sc.lists(prices.book, models, []byte(name)) }
			return lists(model) || lists(c.Served) || slices.ContainsFunc(c.PriceAs, lists)
		})
		followsEstimate := sc.event.HasEstimate() && e.derivedBy(it.unit) != nil
		if sc.lapsed != nil && !followsEstimate { // any of its models may have served, so none gets its room back
			var held int64
			held, _, err = sc.shareOfCall(e, prices.book, it, sc.lapsed)
			amount = max(amount, held)
		}
		return amount, amount > 0, err
	}
	return sc.shareOfCall(e, prices.book, it, sc.call)
}

// shareOfCall returns the most that a call can take of a budget for some models.
func (sc *scratch) shareOfCall(e *Enforcer, book *price.Book, it *planItem, c *Call) (amount int64, listed bool, err error) {
	models := it.terms.Models
	for n := 0; n <= c.others(); n++ {
		p := c.candidate(n)
		if !sc.listsPart(book, models, &p) {
			continue
		}
		uses, ok, err := e.partUses(book, &p, it, c)
		if err != nil {
			return 0, false, err
		}
		if listed = listed || ok; n > len(c.Alternatives) {
			amount = saturate.Add(amount, uses)
		} else {
			amount = max(amount, uses)
		}
	}
	return min(amount, schema.MaxAmount), listed, nil
}

// listsPart reports whether a part's model is listed, or a name that prices it.
func (sc *scratch) listsPart(book *price.Book, models schema.Models, p *CallPart) bool {
	lists := func(name []byte) bool { return sc.lists(book, models, name) }
	return lists(p.Model) || slices.ContainsFunc(p.Conditions.PriceAs, lists)
}

// lists reports whether a model is listed under any of the names that policies know it by.
func (sc *scratch) lists(book *price.Book, models schema.Models, name []byte) bool {
	if models.Has(view(name)) {
		return true
	}
	if _, ok := modelname.Tool(view(name)); ok || modelname.IsStandIn(name) {
		return false
	}
	var names policy.Facts
	policy.NameModel(&sc.listNamer, &names, book, name, nil)
	return names.AnyName(models.Has)
}

// partUses returns how much of a budget's capability a part uses. ok is false if it names none of it.
// c is the part's call.
func (e *Enforcer) partUses(book *price.Book, p *CallPart, it *planItem, c *Call) (amount int64, ok bool, err error) {
	if of := e.derivedBy(it.unit); of != nil {
		return e.partDerives(book, p, of.AdmittedAt(c.periodsAt(0)), c.featureRates(of))
	}
	for i := range p.Usage {
		switch u := &p.Usage[i]; {
		case string(u.Capability) == it.terms.Capability:
			return u.Amount, true, nil
		case it.unit == unitTokens && (string(u.Capability) == schema.CapInputTokens || string(u.Capability) == schema.CapOutputTokens):
			amount, ok = saturate.Add(amount, u.Amount), true
		}
	}
	if it.unit != unitUSD {
		return amount, ok, nil
	}
	cost, err := e.partCost(book, p)
	if err != nil {
		return 0, false, errCost()
	}
	return cost.Nano, cost.Model != "", nil
}

package enforcer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
)

// inheritModel gives an event what it leaves out of the model and the price of its call. With parts, that goes for
// each of them.
func (e *Enforcer) inheritModel(ev *fsm.Event, c *Call) {
	var billing fsm.Billing // a copy, because copies of the event share theirs
	if ev.Billing != nil {
		billing = *ev.Billing
	}
	if len(billing.Parts) == 0 {
		whole := fsm.CallPart{Model: ev.Model, Tier: ev.Tier, Conditions: billing.Conditions}
		if !e.inheritPart(&whole, true, ev, c) {
			return
		}
		ev.Unprice()
		ev.Model, ev.Tier, billing.Conditions = whole.Model, whole.Tier, whole.Conditions
		if ev.Billing != nil || !noConditions(&whole.Conditions) {
			ev.Billing = &billing
		}
		return
	}
	unpriced := *ev
	unpriced.Unprice()
	billing = *unpriced.Billing
	billing.Parts = slices.Clone(billing.Parts)
	changed := false
	for i := range billing.Parts {
		p := &billing.Parts[i]
		changed = e.inheritPart(p, i == 0 && p.Model == ev.Model, ev, c) || changed
	}
	if changed {
		ev.Usage, ev.Pricing, ev.Billing, ev.Model = unpriced.Usage, nil, &billing, cmp.Or(ev.Model, string(c.Model))
	}
}

func noConditions(c *fsm.Conditions) bool {
	return len(c.PriceAs) == 0 && c.Served+c.Speed+c.Region+c.Size+c.Quality == "" && c.Factor == price.Decimal{}
}

// inheritPart reports whether it has changed p. A part without a model gets the call's, with all conditions that it
// lacks. One that names a model of the call gets only the names and the factor of its price: a provider may serve
// another tier or speed than was asked for. One that names a model without a price, such as a new snapshot, is priced
// and counted as the reserved model whose name begins its own, and its line is marked approximate. If there is none, the
// call's own usage falls back on the call's model.
func (e *Enforcer) inheritPart(p *fsm.CallPart, isOwn bool, ev *fsm.Event, c *Call) bool {
	has := &p.Conditions
	if p.Model == "" {
		own := c.own().Stored()
		from := &own.Conditions
		p.Model, p.Tier = own.Model, cmp.Or(p.Tier, own.Tier)
		has.Speed, has.Region = cmp.Or(has.Speed, from.Speed), cmp.Or(has.Region, from.Region)
		has.Size, has.Quality = cmp.Or(has.Size, from.Size), cmp.Or(has.Quality, from.Quality)
		inheritPrice(has, from)
		return true
	}
	reserved, found := c.reservedAs(p.Model)
	same := string(reserved.Model) == p.Model
	// Nothing says which of a batch's models a result is of, unless its name does.
	if same && reserved.Conditions.empty() || !found && (!isOwn || strings.HasSuffix(ev.Reservation, partSuffix)) {
		return false
	}
	from := reserved.Stored()
	changed := same && inheritPrice(has, &from.Conditions)
	missing := slices.DeleteFunc(slices.Concat(from.Conditions.PriceAs, []string{from.Model}), func(name string) bool {
		return name == p.Model || slices.Contains(has.PriceAs, name)
	})
	if len(missing) == 0 || !same && slices.Contains(has.PriceAs, from.Model) || e.hasPrice(p, ev.At) {
		return changed
	}
	has.PriceAs = slices.Concat(has.PriceAs, []string{price.Approximate}, missing)
	has.Factor = cmp.Or(has.Factor, from.Conditions.Factor)
	return true
}

// reservedAs returns the model of a call that has a name, or else the one with the longest name that begins it, as
// large does large-0613. If there is neither, it returns the call's own.
func (c *Call) reservedAs(model string) (best CallPart, found bool) {
	best = c.own()
	for n := 0; n <= c.others(); n++ {
		p := c.candidate(n)
		rest, begins := strings.CutPrefix(model, view(p.Model))
		if begins && len(p.Model) > 0 && (rest == "" || rest[0] == '-' || rest[0] == '@') && (!found || len(p.Model) > len(best.Model)) {
			best, found = p, true
		}
	}
	return best, found
}

// inheritPrice reports whether it has changed has.
func inheritPrice(has, from *fsm.Conditions) (changed bool) {
	if len(has.PriceAs) == 0 && len(from.PriceAs) > 0 {
		has.PriceAs, changed = from.PriceAs, true
	}
	if none := (price.Decimal{}); has.Factor == none && from.Factor != none {
		has.Factor, changed = from.Factor, true
	}
	return changed
}

// hasPrice reports whether one of a part's names has a price at a time. If the prices cannot be read, neither can the
// event be resolved.
func (e *Enforcer) hasPrice(p *fsm.CallPart, at int64) bool {
	prices, err := e.pricesAt(at)
	if err != nil {
		return true
	}
	call := price.Call[string]{Model: p.Model, PriceAs: p.Conditions.PriceAs}
	if served := p.Conditions.Served; served != "" {
		call.PriceAs = append(slices.Clip(call.PriceAs), served)
	}
	cost, _ := price.Of(prices.book, &call, price.Quantities{}, nil) // nothing is too large
	return cost.Model != ""
}

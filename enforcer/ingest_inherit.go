package enforcer

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: an event frees what its reservation holds. If it then charged other budgets, because it leaves out
// a subject, comes after the period's end or finds its entity moved, the same room could be spent twice.
//
// So the reservation decides. Its event charges the reservation's periods, chain, subjects and member, and
// inherits what it leaves out. What the event adds is charged, too, and marked. The event's hash stays that of
// what was sent, and resolving an event twice gives the same result.

// MetadataUnreserved is the name under which a line's metadata lists what its event has added to the
// reservation, if a budget was charged for that: entity, subject, member or model.
const MetadataUnreserved = "bursar.unreserved"

// partSuffix follows a reservation's id in an event that is one of several, such as a batch's results. The
// reservation decides what the event charges, and stays live: nothing else reads the name as an id.
const partSuffix = "/part"

// namedReservation returns the reservation that decides what an event charges, whether or not the event ends it.
func namedReservation(ev *schema.Event) (hold.ID, bool) {
	return hold.ParseID([]byte(strings.TrimSuffix(ev.Reservation, partSuffix)))
}

// reservedLevels says which levels of an event are those of its reservation.
type reservedLevels struct {
	count   [2]int // of scratch.values and of scratch.path, from their beginnings
	chains  int    // of scratch.named
	foreign int    // of scratch.foreignNames
	newest  uint64 // see chain
	added   bool   // the event has further levels, which may repeat these
}

// reservedCall reads the call whose reservation an event names, and returns when it was admitted. ok is false if
// this node knows of none: the reservation has ended, or is on another node's leases.
func (e *Enforcer) reservedCall(ev *schema.Event, c *Call) (at int64, ok bool) {
	id, ok := namedReservation(ev)
	if !ok {
		return 0, false
	}
	var kept caller
	var lapsed bool
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil && r.account == ev.Account {
			kept, lapsed = slices.Clone(r.caller), r.lapsed
		}
	})
	if len(kept) == 0 {
		if row := e.row(id); row != nil && row.Account == ev.Account {
			kept, lapsed = caller(row.Caller), row.Lapsed
		}
	}
	if len(kept) == 0 {
		return 0, false
	}
	at = kept.read(c)
	c.lapsed = lapsed
	return at, true
}

// inherit gives an event what it leaves out of the call that was admitted at a time.
func (e *Enforcer) inherit(ev *schema.Event, c *Call, at int64) {
	if ev.Untimed() && ev.At != at {
		ev.Unprice()
		ev.SetTime(at, true)
	}
	if ev.Key == "" {
		ev.Key = string(c.key)
	}
	if ev.Member == "" {
		ev.Member = string(c.Member)
	}
	for name, value := range c.Subjects.All() {
		if ev.Subjects.Pair(view(name)) == nil {
			ev.Subjects, _ = slices.Clip(ev.Subjects).With(name, value) // refused only if the event has its fill
		}
	}
	if len(c.Model) > 0 {
		e.inheritModel(ev, c)
	}
}

// addReserved adds the levels of the call that an event settles.
func (sc *scratch) addReserved(e *Enforcer, cat *catalog, ap *accountPlans, c *Call) {
	sc.addChain(e, cat, ap, c.chain)
	sc.recallForeign(c)
	sc.addSpenders(e, ap, c.Subjects, sc.member(c.Member), e.now())
	sc.reserved = reservedLevels{count: [2]int{len(sc.values), len(sc.path)}, newest: c.chain.newest()}
	sc.reserved.chains = len(sc.named)
	sc.reserved.foreign = len(sc.foreignNames)
}

// additions returns what an event names beyond the call that it settles.
func (sc *scratch) additions(ev *schema.Event, c *Call) (kinds []string) {
	if len(sc.path) > sc.reserved.count[1] || len(sc.foreignNames) > sc.reserved.foreign {
		kinds = append(kinds, "entity")
	}
	if !slices.Equal(ev.Subjects, c.Subjects) {
		kinds = append(kinds, "subject")
	}
	if !strings.EqualFold(ev.Member, string(c.Member)) {
		kinds = append(kinds, "member")
	}
	return kinds
}

// markUnreserved notes on an event that it charges budgets because of what it has added to its call.
func (sc *scratch) markUnreserved(ev *schema.Event, c *Call, kinds []string) {
	if !slices.ContainsFunc(sc.targets, func(t target) bool { return t.amount > 0 && !t.reserved }) {
		kinds = nil
	}
	if slices.ContainsFunc(sc.targets, func(t target) bool { return t.amount > 0 && t.item.listed }) && !c.names(ev.Model) {
		kinds = append(kinds, "model")
	}
	if mark := strings.Join(kinds, ","); mark != "" && mark != ev.Metadata[MetadataUnreserved] {
		metadata := map[string]string{}
		maps.Copy(metadata, ev.Metadata)
		metadata[MetadataUnreserved], ev.Metadata = mark, metadata
	}
}

// names reports whether a model is the call's own, or one of its alternatives or parts.
func (c *Call) names(model string) bool {
	for n := 0; n <= c.others(); n++ {
		if string(c.candidate(n).Model) == model {
			return true
		}
	}
	return false
}

// inheritModel gives an event what it leaves out of the model and the price of its call. With parts, that goes for
// each of them.
func (e *Enforcer) inheritModel(ev *schema.Event, c *Call) {
	var billing schema.Billing // a copy, because copies of the event share theirs
	if ev.Billing != nil {
		billing = *ev.Billing
	}
	if len(billing.Parts) == 0 {
		whole := schema.CallPart{Model: ev.Model, Tier: ev.Tier, Conditions: billing.Conditions}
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

func noConditions(c *schema.Conditions) bool {
	return len(c.PriceAs) == 0 && c.Served+c.Speed+c.Region+c.Size+c.Quality == "" && c.Factor == price.Decimal{}
}

// inheritPart reports whether it has changed p. A part without a model gets the call's, with all conditions that it
// lacks. One that names a model of the call gets only the names and the factor of its price: a provider may serve
// another tier or speed than was asked for. One that names a model without a price, such as a new snapshot, is priced
// and counted as the reserved model whose name begins its own, and its line is marked approximate. If there is none, the
// call's own usage falls back on the call's model.
func (e *Enforcer) inheritPart(p *schema.CallPart, isOwn bool, ev *schema.Event, c *Call) bool {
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
func inheritPrice(has, from *schema.Conditions) (changed bool) {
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
func (e *Enforcer) hasPrice(p *schema.CallPart, at int64) bool {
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

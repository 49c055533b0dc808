package oracle

import (
	"slices"
	"strings"
)

// A key spends only its own. No call lowers a balance outside the reach of a prepaid key, and without AnyNames none charges
// anything outside its key's own part of the tree. The ledger is judged by chargedNames, so such a charge is a wrong one.

// isOwn reports whether a named entity is above a caller's key, or below the key's entity. A caller without a key may name all.
func (s Setup) isOwn(caller, named string) bool {
	if s.isKey(caller) && s.isKey(named) {
		return slices.Contains(s.Chain(caller), named) || slices.Contains(s.Chain(named), caller)
	}
	if _, exists := s.Entities[named]; !exists {
		return s.Loosens(caller, Root) // it stands directly below the root
	}
	return slices.Contains(s.Chain(caller), named) || s.Loosens(caller, named)
}

// keepsToOwn reports whether keys charge nothing outside their own part.
func (s Setup) keepsToOwn() bool { return s.OwnNames || !s.AnyNames }

// blocks reports whether a policy refuses the call for what it names.
func (v version) blocks(c *Call) bool {
	return v.OwnNames && slices.ContainsFunc(c.Entities[1:], func(named string) bool { return !v.isOwn(c.Entities[0], named) })
}

// CustomerOf returns the highest entity at or above one, and below the root, that has had credits; or "".
func (s Setup) CustomerOf(entity string) (customer string) {
	for _, above := range s.Chain(entity) {
		if above != Root && slices.ContainsFunc(s.Prepaid, func(b Budget) bool { return b.Entity == above && b.Subject == "" }) {
			customer = above
		}
	}
	return customer
}

// chargedNames returns those of a call's entities whose budgets count it. Each credit is charged to one customer of a
// type: the key's, or else the first that is named, or else that of the first name.
func (v version) chargedNames(c *Call) (charged []string) {
	names := v.permittedNames(c)
	rank := func(name string) int {
		isCallersKey := name == c.Entities[0] && v.isKey(name)
		if isCallersKey || v.CustomerOf(name) == name {
			return 0
		}
		return 1
	}
	byPrecedence := slices.SortedStableFunc(slices.Values(names), func(a, b string) int { return rank(a) - rank(b) })
	payers := map[string]string{} // by type
	for _, name := range byPrecedence {
		customer := v.CustomerOf(name)
		if kind := v.Entities[customer].Type; payers[kind] == "" {
			payers[kind] = customer
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		customer := v.CustomerOf(name)
		return customer != "" && customer != payers[v.Entities[customer].Type]
	})
}

// mayBeStrangerAt reports whether a budget is the limit of a name in a call that may have been foreign. Which default gives
// such a limit has a test of its own.
func (j *judge) mayBeStrangerAt(c *Call, b Budget) bool {
	name, isStrangers := strings.CutPrefix(b.Subject, "unknown_entity:")
	isForeign := func(v version) bool { return !slices.Contains(v.chargedNames(c), name) }
	return isStrangers && slices.Contains(c.Entities, name) && j.sometimes(c.chainSpan(), isForeign)
}

// mayMeetDefaultAsStranger reports whether a refusal is by such a limit.
func (j *judge) mayMeetDefaultAsStranger(r Refusal) bool {
	return r.By != nil && j.mayBeStrangerAt(r.Call, *r.By)
}

// checkStrangers compares what a line charges to the limits of foreign names with its amounts.
func (j *judge) checkStrangers(c *Call, l Line) {
	for b, got := range l.Charges {
		if !j.mayBeStrangerAt(c, b) {
			continue
		}
		if amount := l.Amounts[b.Metric]; got.Amount != amount {
			j.report(WrongCharge, "%s used %d of %v and is charged %d", l.Bill, amount, b, got.Amount)
		}
		j.add(budgetPeriod{b, b.period(got.PeriodStart)}, c, charge{got.Amount, got.Amount})
	}
}

// permittedNames returns those of a call's entities that its key may charge.
func (v version) permittedNames(c *Call) []string {
	if c.ByOwner {
		return c.Entities[:1]
	}
	caller := c.Entities[0]
	return slices.DeleteFunc(slices.Clone(c.Entities), func(named string) bool {
		_, exists := v.Entities[named]
		prepaidApart := slices.ContainsFunc(v.Prepaid, func(b Budget) bool {
			return v.has(b) && b.Subject == "" && slices.Contains(v.Chain(caller), b.Entity) && !slices.Contains(v.Chain(named), b.Entity)
		})
		return !v.isOwn(caller, named) && (v.keepsToOwn() || exists && prepaidApart)
	})
}

// spares reports whether a call leaves out a budget: without AnyNames, a member's own key draws on no end user's credits.
func (v version) spares(c *Call, b Budget) bool {
	awaitsGrant := v.has(b) && v.budgets[b].Limit == 0
	isPrepaid := awaitsGrant || slices.Contains(v.Prepaid, b)
	if c.Booked { // the other periods are shorter than its day
		return c.Exempt || b.Metric != "usd" || b.Every != "never" || isPrepaid
	}
	return v.keepsToOwn() && c.ByOwner && strings.HasPrefix(b.Subject, "end_user:") && b.Every == "never" && isPrepaid
}

// MayBlock reports whether a policy may have refused a call for what it names, at some instant of a span.
func (a *Account) MayBlock(c *Call, s Span) bool {
	return a.sometimes(s, func(v version) bool { return v.blocks(c) })
}

// checkNames reports a call that was granted although a policy refuses what it names.
func (j *judge) checkNames() {
	for _, c := range j.Calls {
		if len(c.Grants) > 0 && j.always(c.Admitted, func(v version) bool { return v.blocks(c) }) {
			j.report(Overreach, "%s was granted at %v, and names %v", c.Name, c.Admitted.To, c.Entities)
		}
	}
}

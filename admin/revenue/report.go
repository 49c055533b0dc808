package revenue

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The groupings of grants. Any other is one of calls.
const (
	ByCustomer = "customer"
	ByPlan     = "plan"
	ByGrant    = "grant"
)

// OfGrants reports whether a grouping has all columns. One of calls has only earnings, cost and margin.
func OfGrants(by string) bool { return by == ByCustomer || by == ByPlan || by == ByGrant }

// Customer is one customer's month. Money is in millionths of the invoice currency.
type Customer struct {
	ID       string
	Grants   []Grant
	Cost     int64
	Features map[string]Use // only for a grouping of calls
}

// HasPlan reports whether any of the customer's credits are a plan's.
func (c *Customer) HasPlan() bool {
	return slices.ContainsFunc(c.Grants, func(g Grant) bool { return g.Plan != "" })
}

// Grant is a grant's month.
type Grant struct {
	ledger.GrantStatement
	Capability string
	Assignment string // the budget that has the grant
}

// Use is what some calls have taken.
type Use struct{ Credits, NanoUSD int64 }

// Key names a row. Only a grant's has a Customer.
type Key struct{ Customer, ID string }

// Row is the sum of a group.
type Row struct {
	Key
	ledger.GrantStatement
	Cost       int64
	Assignment string // only of a grant's row: the budget that has the grant

	capability             string
	isMixed                bool // of several capabilities, whose credits do not add up
	usedFree, usedUnpriced int64
	usedOpen               int64 // as overage that is not sold yet
	hasPriced, hasUnpriced bool
}

func rowOf(g *Grant) *Row {
	r := &Row{GrantStatement: g.GrantStatement, capability: g.Capability, hasUnpriced: g.Pricing == credit.GrantUnpriced}
	r.hasPriced = !r.hasUnpriced || g.OpeningMoney != 0 || g.Money != credit.Revenue{}
	if isOnlyDebt(g) {
		r.hasUnpriced = false
	}
	if g.Grant == credit.OpenOverageGrant && g.Pricing == credit.GrantPaid {
		r.usedOpen = g.Credits.Used
	}
	switch g.Pricing {
	case credit.GrantFree:
		r.usedFree = g.Credits.Used
	case credit.GrantUnpriced:
		r.usedUnpriced = g.Credits.Used
	}
	return r
}

// isOnlyDebt reports whether a statement has nothing but what debits have taken beyond all grants. Nobody has bought or
// used those credits, so they lack no price.
func isOnlyDebt(g *Grant) bool {
	c := g.Credits
	hasOnlyDebits := c.Granted == 0 && c.Used == 0 && c.Expired == 0 && c.Voided == 0
	return g.Grant == "" && g.OpeningCredits <= 0 && hasOnlyDebits
}

func (r *Row) add(o *Row) {
	r.Credits.Add(o.Credits)
	r.Money.Add(o.Money)
	r.OpeningCredits, r.OpeningMoney = r.OpeningCredits+o.OpeningCredits, saturate.Add(r.OpeningMoney, o.OpeningMoney)
	r.OpenOverage, r.usedOpen = saturate.Add(r.OpenOverage, o.OpenOverage), r.usedOpen+o.usedOpen
	r.Cost = saturate.Add(r.Cost, o.Cost)
	r.usedFree, r.usedUnpriced = r.usedFree+o.usedFree, r.usedUnpriced+o.usedUnpriced
	r.hasPriced, r.hasUnpriced = r.hasPriced || o.hasPriced, r.hasUnpriced || o.hasUnpriced
	r.capability = cmp.Or(r.capability, o.capability)
	r.isMixed = r.isMixed || o.isMixed || r.capability != cmp.Or(o.capability, r.capability)
}

func (r *Row) isUnknown() bool { return r.hasUnpriced && !r.hasPriced }

// margin is 0 if it is unknown, which ranks such a row between losses and profits.
func (r *Row) margin() int64 {
	if r.isUnknown() {
		return 0
	}
	return r.Money.Earned - r.Cost
}

// totalMargin also has the money that no sold credit's use has earned. A feature has none, so there it is the margin.
func (r *Row) totalMargin() int64 {
	return saturate.Add(r.margin(), saturate.Add(r.Money.Lapsed, r.OpenOverage))
}

// revenue is the total margin before the cost is subtracted.
func (r *Row) revenue() int64 {
	return saturate.Add(r.Money.Earned, saturate.Add(r.Money.Lapsed, r.OpenOverage))
}

// split divides an amount by some weights, without a remainder. If none is above 0, the first gets all.
func split[T any](amount int64, among []T, weight func(T) int64) []int64 {
	var left int64
	for _, x := range among {
		left = saturate.Add(left, max(0, weight(x)))
	}
	parts := make([]int64, len(among))
	for i, x := range among {
		own := min(left, max(0, weight(x)))
		parts[i] = saturate.Share(amount, own, left)
		amount, left = amount-parts[i], left-own
	}
	parts[0] += amount
	return parts
}

// Group returns the rows of a grouping, those that lose most first, and their total.
func Group(customers []*Customer, by string) (rows []*Row, total *Row) {
	total = &Row{}
	index := map[Key]*Row{}
	add := func(key Key, part *Row) {
		row := index[key]
		if row == nil {
			row = &Row{Key: key, Assignment: part.Assignment}
			index[key], rows = row, append(rows, row)
		}
		row.add(part)
		total.add(part)
	}
	for _, c := range customers {
		if OfGrants(by) {
			c.eachGrant(by, add)
		} else {
			c.eachFeature(add)
		}
	}
	sorting.By(rows, func(a, b *Row) int {
		return cmp.Or(cmp.Compare(a.totalMargin(), b.totalMargin()), cmp.Compare(a.Customer, b.Customer), cmp.Compare(a.ID, b.ID))
	})
	return rows, total
}

// eachGrant gives each grant the share of the customer's cost that it has of the credits used.
func (c *Customer) eachGrant(by string, add func(Key, *Row)) {
	grants := c.Grants
	if len(grants) == 0 && c.Cost == 0 {
		return
	}
	if len(grants) == 0 { // its calls took no credits
		grants = make([]Grant, 1)
		grants[0].Pricing = credit.GrantFree
	}
	if by == ByPlan {
		grants = withUpgradesSettled(grants)
	}
	for i, cost := range split(c.Cost, grants, func(g Grant) int64 { return g.Credits.Used }) {
		part := rowOf(&grants[i])
		part.Cost = cost
		switch by {
		case ByPlan:
			add(Key{ID: part.Plan}, part)
		case ByGrant:
			part.Assignment = grants[i].Assignment
			add(Key{Customer: c.ID, ID: part.Grant}, part)
		default:
			add(Key{ID: c.ID}, part)
		}
	}
}

// eachFeature gives each feature the share of the customer's earnings that it has of the credits used. What no call of
// the month has used, such as a plan's opening usage, belongs to no feature.
func (c *Customer) eachFeature(add func(Key, *Row)) {
	var all Row
	c.eachGrant(ByCustomer, func(_ Key, part *Row) { all.add(part) })
	all.usedUnpriced += all.usedOpen // a feature earns overage only once that is sold
	uses := map[string]Use{}
	maps.Copy(uses, c.Features)
	withoutCall := all.Credits.Used
	for _, use := range uses {
		withoutCall -= use.Credits
	}
	uses[""] = Use{Credits: uses[""].Credits + max(0, withoutCall), NanoUSD: uses[""].NanoUSD}

	names := sorting.Keys(uses)
	credits := func(name string) int64 { return uses[name].Credits }
	earned := split(all.Money.Earned, names, credits)
	free, unpriced := split(all.usedFree, names, credits), split(all.usedUnpriced, names, credits)
	cost := split(c.Cost, names, func(name string) int64 { return uses[name].NanoUSD })
	for i, name := range names {
		if uses[name] == (Use{}) && earned[i] == 0 && cost[i] == 0 {
			continue
		}
		part := Row{Cost: cost[i], capability: all.capability, isMixed: all.isMixed, usedFree: free[i], usedUnpriced: unpriced[i]}
		part.Money.Earned, part.Credits.Used = earned[i], credits(name)
		part.hasUnpriced = unpriced[i] != 0
		part.hasPriced = earned[i] != 0 || all.usedUnpriced != all.Credits.Used
		add(Key{ID: name}, &part)
	}
}

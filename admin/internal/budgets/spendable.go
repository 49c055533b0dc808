package budgets

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// What an entity can spend of a metric is the largest amount that a check allows, if it names only that entity and that
// metric. With a limit of 500 for a user, and 50 left of the customer's plan, the user can spend 50.
//
// The hazard: the budgets above a customer are the vendor's, and so are those of a metric that a view hides. An embedded
// view or a backend token could read their remainder off this amount. So such a budget is concealed: it counts only once
// it is spent, as 0, and is never named.

// spendersPerLock bounds how long applying waits for a reader of limits.
const spendersPerLock = 64

// spenderLimits has what stands between one spender and a call.
type spenderLimits struct {
	isStopped bool // its account is frozen, or it is archived or a key that does not work
	gates     []gate
}

// gate is a hard budget that every call of a spender has to fit, if the call uses its metric.
type gate struct {
	client.LimitingBudget
	balance     int // index in limitReader.budgets
	pool        int // the same, but for a rest that of its pool
	isConcealed bool
}

// budgetIdentity tells budgets apart, including those that are still to be made.
type budgetIdentity struct {
	num uint64
	due string
}

// limitReader reads what some spenders of one account can spend. Budgets that they share are read once.
type limitReader struct {
	account  string
	now      int64
	spenders []spenderLimits
	budgets  []budgetRow
	indexOf  map[budgetIdentity]int
	balances []client.Balance // of budgets
	derived  []*schema.Capability
}

func newLimitReader(account string) *limitReader {
	return &limitReader{account: account, now: api.Now(), indexOf: map[budgetIdentity]int{}}
}

// readLimits reads the hard budgets of spenders, with what the nodes have reserved of them. It may fail with
// api.ErrNotAllSaid; see retryReserved.
func (h *Handlers) readLimits(ctx context.Context, account string, spenders []schema.Spender) (r *limitReader, err error) {
	r = newLimitReader(account)
	var known api.Nodes
	for some := range slices.Chunk(spenders, spendersPerLock) {
		h.Machine().View(func(v *fsm.View) {
			known, r.derived = api.NodesOf(v), v.Computed()
			for _, sp := range some {
				r.spenders = append(r.spenders, r.limitsOf(ctx, v, sp))
			}
		})
	}
	r.balances, err = h.balances(ctx, r.budgets, known)
	return r, err
}

func (r *limitReader) limitsOf(ctx context.Context, v *fsm.View, sp schema.Spender) spenderLimits {
	isGone := v.Entity(r.account, sp.Entity) == nil
	return spenderLimits{
		isStopped: isGone || enforcer.StopOf(v, r.account, sp.Entity, r.now).Code != "",
		gates:     r.gatesOf(ctx, v, api.HeldBySpender(v, r.account, sp)),
	}
}

// gatesOf returns those of some budgets that can refuse any call.
func (r *limitReader) gatesOf(ctx context.Context, v *fsm.View, budgets []api.HeldBudget) (gates []gate) {
	who := api.Caller(ctx)
	for _, held := range budgets {
		if !held.Leased() || len(held.Models) > 0 || v.IsObserved(held.Assignment) {
			continue
		}
		g := gate{
			Entity: held.Entity, Name: held.HolderName(), Capability: held.Capability,
			isConcealed: api.IsAboveFence(v, who, r.account, held.Entity) || who.Screen().HidesBudget(held.Assignment),
		}
		if mayRead(ctx, v, r.account, "assignment:read", held.Entity) {
			g.Assignment, g.Subject = held.ID, held.Subject
		}
		g.balance = r.add(v, held.Assignment)
		g.pool = g.balance
		gates = append(gates, g)
		if rest := held.Rest(); rest != nil {
			g.balance = r.add(v, rest)
			g.Unallocated = true
			gates = append(gates, g)
		}
	}
	return gates
}

// add returns the index of a budget's present period in r.budgets.
func (r *limitReader) add(v *fsm.View, a *schema.Assignment) int {
	id := budgetIdentity{num: a.Num}
	if a.Num == 0 {
		id.due = a.Policy + " " + api.HeldBudget{Assignment: a}.DueID()
	}
	i, isKnown := r.indexOf[id]
	if !isKnown {
		i = len(r.budgets)
		start, end := v.Period(a.Cadence, r.now)
		r.indexOf[id] = i
		r.budgets = append(r.budgets, budgetRow{*a, cloneBudget(v.UpcomingBudget(a, start)), start, end})
	}
	return i
}

// spending returns what the spender with an index can spend of a metric. Of budgets with equally little, it names the nearest.
func (r *limitReader) spending(spender int, capability string) (s client.Spending) {
	limits := &r.spenders[spender]
	if limits.isStopped {
		return client.Spending{Spendable: new(int64), Stopped: true}
	}
	isStopped := false
	for i := range limits.gates {
		g := &limits.gates[i]
		balance := &r.balances[g.balance]
		most, applies := r.mostOf(capability, g.Capability, *balance.Available)
		if applies && balance.Refusing {
			isStopped = true
		}
		isNoTighter := s.Spendable != nil && *s.Spendable <= most
		switch {
		case !applies, isNoTighter:
		case !g.isConcealed:
			g.ResetsAt = r.resetOf(g)
			s = client.Spending{Spendable: &most, LimitedBy: &g.LimitingBudget}
		case most == 0:
			s = client.Spending{Spendable: &most}
		}
	}
	s.Stopped = isStopped
	return s
}

// resetOf returns when a budget resets or its credits renew; nil: never.
func (r *limitReader) resetOf(g *gate) *time.Time {
	if renewal := r.balances[g.pool].NextRenewal; renewal != nil {
		return &renewal.At
	}
	return r.balances[g.balance].ResetsAt
}

// mostOf returns the largest amount of the metric named that takes no more than left of the metric counted. applies is
// false if a check of the first does not use the second.
func (r *limitReader) mostOf(named, counted string, left int64) (most int64, applies bool) {
	isPartOfTokens := named == schema.CapInputTokens || named == schema.CapOutputTokens
	addsToTokens := isPartOfTokens && counted == schema.CapTokens
	if named == counted || addsToTokens {
		return left, true
	}
	i := slices.IndexFunc(r.derived, func(c *schema.Capability) bool { return c.ID == counted })
	if i < 0 {
		return 0, false
	}
	c := r.derived[i]
	var priceOf func(amount int64, decimals uint8) int64
	switch feature, _ := c.Features.Now().Find(named); {
	case feature.Rate > 0:
		priceOf = feature.Of
	case named == schema.CapUSD && c.FromCost != nil:
		priceOf = c.FromCost.Rate.Of
	default:
		return 0, false
	}
	isTooMuch := func(amount int) bool { return priceOf(int64(amount)+1, c.Decimals) > left }
	return int64(sort.Search(int(schema.MaxAmount), isTooMuch)), true
}

// all returns what the spender with an index can spend of each metric that a budget limits.
func (r *limitReader) all(spender int) (all []client.MetricSpending) {
	metrics := map[string]bool{}
	for _, g := range r.spenders[spender].gates {
		metrics[g.Capability] = true
	}
	for _, capability := range sorting.Keys(metrics) {
		if s := r.spending(spender, capability); s.Spendable != nil {
			all = append(all, client.MetricSpending{Capability: capability, Spending: s})
		}
	}
	return all
}

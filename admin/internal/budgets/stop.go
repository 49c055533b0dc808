package budgets

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A stop says why the calls of a spender are refused now. The enforcer judges the account, the entities and the key.
// After that comes a hard budget that is refusing calls, if every call of a model needs some of it. Last come the budgets
// of all providers, which stop only the gateway's calls. Package keys adds the stop by an IP list.
//
// Reservations do not count: they end by themselves, and asking the nodes for them would let a node that is down fail
// every list of keys.

// isRefusing reports whether a hard budget is refusing calls: it has nothing left, or too little for its latest call. Every
// status of a budget comes from here.
func isRefusing(b *lease.Budget) bool { return b.Left() <= 0 || b.IsShort() }

// StopOf returns why the calls of an entity or a key are refused, or nil.
func StopOf(ctx context.Context, a *api.API, v *fsm.View, account, entity string) *client.Stop {
	return StopAt(ctx, a, v, account, entity, api.HeldBySpender(v, account, schema.Spender{Entity: entity}))
}

// stopSeen is StopOf as far as the caller may read an entity and its budgets.
func stopSeen(ctx context.Context, a *api.API, v *fsm.View, account, entity string) *client.Stop {
	switch {
	case mayRead(ctx, v, account, "assignment:read", entity):
		return StopOf(ctx, a, v, account, entity)
	case mayRead(ctx, v, account, "entity:read", entity):
		return stopByStatus(ctx, v, account, entity)
	}
	return nil
}

// StopAt is StopOf for calls that meet some budgets.
func StopAt(ctx context.Context, a *api.API, v *fsm.View, account, entity string, held []api.HeldBudget) *client.Stop {
	if v.Entity(account, entity) == nil {
		return nil
	}
	if stop := stopByStatus(ctx, v, account, entity); stop != nil {
		return stop
	}
	if stop := usedUp(ctx, v, account, held); stop != nil {
		return stop
	}
	return stopByProviders(ctx, a, v, account)
}

// stopByStatus returns the stop that holds whatever the budgets have left, or nil.
func stopByStatus(ctx context.Context, v *fsm.View, account, entity string) *client.Stop {
	if v.Entity(account, entity) == nil {
		return nil
	}
	refusal := enforcer.StopOf(v, account, entity, api.Now())
	stop := &client.Stop{Code: client.Code(refusal.Code)}
	switch {
	case refusal.Code == "":
		return nil
	case refusal.Code == enforcer.CodeAccountFrozen:
		stop.Reason = "The account is frozen."
	case refusal.Code == enforcer.CodeEntityArchived:
		archived := highestArchived(ctx, v, account, entity)
		stop.Entity = archived.ID
		stop.Reason = cmp.Or(archived.Name, archived.ID) + " is archived."
	case refusal.Detail != "":
		stop.Reason = strings.ToUpper(refusal.Detail[:1]) + strings.TrimSuffix(refusal.Detail[1:], ".") + "."
	default:
		stop.Reason = "This key is " + strings.TrimPrefix(string(refusal.Code), "key_") + "."
	}
	return stop
}

// highestArchived returns the entity that has to be restored first. An embedded view learns of none above its own.
func highestArchived(ctx context.Context, v *fsm.View, account, entity string) *schema.Entity {
	var top string
	if who := api.Caller(ctx); who.IsView() {
		top = who.In(account).Within
	}
	highest := v.Entity(account, entity)
	for e := highest; e != nil; e = v.Entity(account, e.Parent) {
		if e.Archived {
			highest = e
		}
		if e.ID == top {
			break
		}
	}
	return highest
}

// StopOfProvider returns why an account's calls skip a provider, or nil.
func StopOfProvider(ctx context.Context, v *fsm.View, account, id string) *client.Stop {
	at := schema.Spender{Entity: account, Subject: schema.SubjectProvider + ":" + id}
	held := slices.DeleteFunc(api.HeldBySpender(v, account, at), func(b api.HeldBudget) bool { return b.Subject == "" })
	return usedUp(ctx, v, account, held)
}

// stopByProviders returns a stop if an account's calls skip every provider. It ends when the first of them is back.
func stopByProviders(ctx context.Context, a *api.API, v *fsm.View, account string) (first *client.Stop) {
	skips := func(id string) bool {
		stop := StopOfProvider(ctx, v, account, id)
		if stop != nil && (first == nil || outlasts(first, stop)) {
			first = stop
		}
		return stop != nil
	}
	for _, p := range api.ProvidersOf(v, account) {
		if p.Kind != gateway.KindDemo && !skips(p.ID) {
			return nil
		}
	}
	stored := api.Routable(v, account, nil)
	local := a.LocalProviders(stored, nil)
	all := slices.Concat(stored, local)
	for _, p := range stored {
		isServingDemo := p.Kind == gateway.KindDemo && !p.IsIdleAmong(all)
		if isServingDemo && !skips(p.ID) {
			return nil
		}
	}
	isReal := func(p gateway.Provider) bool { return p.Kind != gateway.KindDemo }
	hasReal := slices.ContainsFunc(all, isReal)
	for _, p := range local {
		takesOver := isReal(p) || !hasReal // the built-in demo never answers for a real provider
		if takesOver && !skips(p.ID) {
			return nil
		}
	}
	if first == nil {
		return nil
	}
	first.GatewayOnly = true
	if isDisclosed := first.Entity != ""; isDisclosed {
		first.Reason = "The budgets of all providers are used up."
	}
	return first
}

// usedUp returns the stop by one of some budgets, or nil. Of several that are used up, it names the last to reset.
func usedUp(ctx context.Context, v *fsm.View, account string, held []api.HeldBudget) (stop *client.Stop) {
	r := newLimitReader(account)
	gates := r.gatesOf(ctx, v, held)
	for i := range r.budgets {
		r.balances = append(r.balances, balanceOf(&r.budgets[i], 0, api.Nodes{}, v.ZoneRules()))
	}
	for i := range gates {
		g := &gates[i]
		if !r.balances[g.balance].Refusing || !isUsedByEveryCall(v.Capability(g.Capability)) {
			continue
		}
		if found := r.stopBy(g); stop == nil || outlasts(found, stop) {
			stop = found
		}
	}
	return stop
}

// isUsedByEveryCall reports whether every call of a model uses a metric. Any other metric stops only the calls that use it.
func isUsedByEveryCall(c *schema.Capability) bool {
	switch c.ID {
	case schema.CapUSD, schema.CapRequests, schema.CapTokens, schema.CapInputTokens, schema.CapOutputTokens:
		return true
	}
	return c.FromCost != nil
}

func (r *limitReader) stopBy(g *gate) *client.Stop {
	stop := &client.Stop{Code: client.Code(enforcer.CodeBudgetExhausted)}
	if g.isConcealed {
		stop.Reason = "A spending limit of this service has been reached."
		return stop
	}
	stop.Entity = g.Entity
	stop.Until = r.resetOf(g)
	stop.Unallocated = g.Unallocated
	stop.Short = *r.balances[g.balance].Available > 0
	hasCredits := r.balances[g.balance].CreditRemaining != nil
	switch {
	case g.Unallocated:
		stop.Reason = ReasonOf("The part of the budget of "+g.Name+" that is not set aside for others", stop)
	case hasCredits && stop.Short:
		stop.Reason = g.Name + " has too few credits left for the latest call."
	case hasCredits:
		stop.Reason = g.Name + " has no credits left."
	default:
		stop.Reason = ReasonOf("The budget of "+g.Name, stop)
	}
	return stop
}

// ReasonOf words a stop by a budget. The sentence begins with the budget's description.
func ReasonOf(budget string, stop *client.Stop) string {
	if stop.Short {
		return budget + " has too little left for the latest call."
	}
	return budget + " is used up."
}

// outlasts reports whether one stop ends after another.
func outlasts(a, b *client.Stop) bool {
	if b.Until == nil {
		return false
	}
	return a.Until == nil || a.Until.After(*b.Until)
}

package api

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// An embedded view counts only what was charged within its customer, wherever its entities have been before. The guard gives
// each of its requests a report.Fence, which package report obeys. A handler that reads history in another way asks here.

// TopOfView returns the highest entity whose amounts the caller may learn, or "" for a caller who is no embedded view.
// A user's own view includes the customer, because the user spends the customer's credits.
func TopOfView(v *fsm.View, who Identity, account string) string {
	if !who.IsView() {
		return ""
	}
	within := who.In(account).Within
	if customer := v.CustomerOf(account, within); customer != nil {
		return customer.ID
	}
	return within
}

// IsAboveFence reports whether an entity's budgets are the vendor's own to the caller. For an embedded view, that is any
// entity outside its customer. For a backend token, it is any entity outside all customers.
func IsAboveFence(v *fsm.View, who Identity, account, entity string) bool {
	if who.IsBackend() {
		return !people.IsInCustomer(v, account, entity)
	}
	return !v.Within(account, entity, TopOfView(v, who, account))
}

// fenced returns the context of a request with the caller's fence, if the caller has one.
func (a *API) fenced(ctx context.Context, who Identity) context.Context {
	if !who.IsView() {
		return ctx
	}
	account, top := who.Bound(), ""
	a.machine.View(func(v *fsm.View) { top = TopOfView(v, who, account) })
	if top == "" || top == account {
		return ctx
	}
	return report.WithFence(ctx, a.machine, a.moves, &a.early, account, top)
}

// Moves returns the index of the cluster's moves of entities.
func (a *API) Moves() *fsm.MoveIndex {
	if a.origin != nil {
		return a.origin.moves
	}
	return a.moves
}

// Arrivals returns the entities that a move has brought to an embedded view's customer. Other callers have none.
// Call it outside any view.
func Arrivals(ctx context.Context) (report.Arrivals, error) { return report.FenceOf(ctx).Arrivals(ctx) }

// IsOfFormerCustomer reports whether an id is that of a budget request from before its entity arrived.
func IsOfFormerCustomer(v *fsm.View, arrivals report.Arrivals, account, id string) bool {
	x := request.Of(v).Request(account, id)
	return x != nil && arrivals.Predates(x.Entity, x.CreatedAt)
}

// VisibleFrom returns the time, at or after from, since which an embedded view may read all that an entity has used. For other
// callers it is from. Call it outside any view.
func VisibleFrom(ctx context.Context, entity string, from int64) (int64, error) {
	arrivals, err := report.FenceOf(ctx).ArrivalsFor(ctx, report.EntityRange{Entity: entity, From: from})
	if arrivals.Predates(entity, from) {
		return arrivals[entity], err
	}
	return from, err
}

// ListLines is fsm.Machine.ListLedger without the lines that the caller's fence hides.
func (a *API) ListLines(ctx context.Context, account string, f ledger.Filter, after uint64, limit int) ([]schema.Line, uint64, error) {
	lines, next, err := a.machine.ListLedger(ctx, account, f, after, limit)
	fence := report.FenceOf(ctx)
	return slices.DeleteFunc(lines, func(l schema.Line) bool { return fence.Hides(&l.Event) }), next, err
}

// ListLinesByTime is fsm.Machine.ListLedgerByTime without the lines that the caller's fence hides.
func (a *API) ListLinesByTime(
	ctx context.Context, account string, f ledger.Filter, after *ledger.TimeKey, limit int,
) ([]schema.Line, *ledger.TimeKey, error) {
	lines, next, err := a.machine.ListLedgerByTime(ctx, account, f, after, limit)
	fence := report.FenceOf(ctx)
	return slices.DeleteFunc(lines, func(l schema.Line) bool { return fence.Hides(&l.Event) }), next, err
}

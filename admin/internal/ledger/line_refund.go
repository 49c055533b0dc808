package ledger

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) refundRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/refunds", ID: "refund-event", Tag: "ledger",
		Summary: "Give an event's credits and features back; the provider's cost stays in the ledger, and the same request again changes nothing",
		Reach:   api.OfAccount, Needs: people.CreditGrant, Or: []people.Permission{people.LedgerCorrect}, At: api.InHandler}, h.refund)
}

type refundInput struct {
	Account string `path:"account"`
	Body    client.Refund
}

func (h *Handlers) refund(ctx context.Context, in *refundInput) (*api.Response[client.Refund], error) {
	x := client.Refund{EventID: in.Body.EventID, EventSeq: in.Body.EventSeq, Reason: in.Body.Reason}
	event, err := h.refundable(ctx, in.Account, &x)
	if err != nil {
		return nil, err
	}
	c := fsm.Correction{ID: fsm.RefundPrefix + ulid.Make().String(), Event: x.EventID, Kind: schema.KindAdjust, Reason: x.Reason}
	c.Seq = event.Line.Seq // the line that was judged
	for _, q := range slices.Concat(event.Credits, event.Features) {
		if q.Amount > 0 {
			c.Usage = append(c.Usage, schema.Quantity{Capability: q.Capability})
		}
	}
	sorting.By(c.Usage, func(a, b schema.Quantity) int { return cmp.Compare(a.Capability, b.Capability) })
	x.Repeated = len(c.Usage) == 0
	switch {
	case !x.Repeated:
		if err := h.Propose(ctx, fsm.Correct{Account: in.Account, Items: []fsm.Correction{c}}); err != nil {
			return nil, withoutPrefix(err, "items[0].")
		}
		before := event
		if event, err = h.Machine().Refundable(in.Account, c.Event, c.Seq); err != nil {
			return nil, err
		}
		x.Lapsed = event.LapsedSince(before)
	case len(event.Refunded) > 0:
	case event.Void:
		return nil, api.Conflict("The call %q has been voided, so its credits were already returned.", api.Shown(x.EventID))
	default:
		const noCredits = "The call %q used no credits that can be refunded. If it was paid from a balance in dollars or tokens, " +
			"grant that amount instead, because a refund would erase the call's cost."
		return nil, api.Conflict(noCredits, api.Shown(x.EventID))
	}
	x.EventSeq, x.Refunded = c.Seq, map[string]int64{}
	for _, q := range event.Refunded {
		x.Refunded[q.Capability] = q.Amount
	}
	return &api.Response[client.Refund]{Index: h.Applied(), Body: x}, nil
}

// refundable reads an event that the caller may refund. That needs the permission for every budget that gets room back, or
// a project's admin could reset the project's own limit.
func (h *Handlers) refundable(ctx context.Context, account string, x *client.Refund) (*fsm.Refundable, error) {
	if api.Caller(ctx).IsView() {
		return nil, api.Forbidden("You cannot refund credits here. Ask your vendor for a refund.")
	}
	event, err := h.Machine().Refundable(account, x.EventID, x.EventSeq)
	if h.Allow(ctx, account, people.LedgerCorrect, account) == nil {
		return event, err
	}
	if err != nil && !errors.Is(err, schema.ErrNotFound) {
		return nil, err
	}
	mayGrant := func(entity string) bool { return h.Allow(ctx, account, people.CreditGrant, entity) == nil }
	if err != nil || !slices.ContainsFunc(event.Line.Event.Chain, mayGrant) {
		return nil, api.NotFound("The call %q was not found, or you do not have permission to refund it. Check the call's ID. If the ID is correct, ask an owner to make the refund.", api.Shown(x.EventID))
	}
	if api.Caller(ctx).IsBackend() { // a customer's call also counts in the vendor's budgets above it
		return event, nil
	}
	if err := h.Allow(ctx, account, people.CreditGrant, event.Budgets...); err != nil {
		return nil, err
	}
	if h.Allow(ctx, account, "assignment:write", event.Budgets...) == nil { // they could raise these budgets anyway
		return event, nil
	}
	return event, h.checkNotOwnCall(ctx, account, event.Line.Event)
}

// checkNotOwnCall refuses a call that was made in the caller's name, or with their key or entity.
func (h *Handlers) checkNotOwnCall(ctx context.Context, account string, e schema.Event) error {
	names := h.Machine().Names(account)
	names.Reveal(&e)
	caller := api.Caller(ctx).By(account).ID
	var isInTheirName, isOnTheirEntity bool
	h.Machine().View(func(v *fsm.View) {
		spender := people.Of(v).MemberByAnyAddress(account, e.Member)
		isInTheirName = spender != nil && spender.ID == caller
		isCharged := func(own *schema.Entity) bool { return slices.Contains(e.Chain, own.ID) }
		isOnTheirEntity = slices.ContainsFunc(fsm.MemberEntities(v, account, caller), isCharged)
	})
	if isInTheirName || isOnTheirEntity {
		return api.Forbidden("The call %q is your own, so you cannot refund it. Ask an owner to do it.", api.Shown(e.ID))
	}
	return names.Err()
}

package portal

import (
	"cmp"
	"context"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
)

type approveRequestInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Approval
}

func (h *Handlers) approveRequest(ctx context.Context, in *approveRequestInput) (*api.Response[client.Request], error) {
	d := request.Decide{To: request.Approved, Raise: budgets.RaiseIDPrefix + ulid.Make().String(), Amount: in.Body.Amount}
	if in.Body.Until != nil {
		d.Until = api.ExpiryOf(*in.Body.Until)
	}
	return h.decideRequest(ctx, in.Account, in.ID, d)
}

type denyRequestInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Denied
}

func (h *Handlers) denyRequest(ctx context.Context, in *denyRequestInput) (*api.Response[client.Request], error) {
	return h.decideRequest(ctx, in.Account, in.ID, request.Decide{To: request.Denied, Answer: in.Body.Reason})
}

func (h *Handlers) withdrawRequest(ctx context.Context, in *requestInput) (*api.Response[client.Request], error) {
	return h.decideRequest(ctx, in.Account, in.ID, request.Decide{To: request.Withdrawn})
}

// decideRequest ends a pending request. An approver decides it, or its requester withdraws it.
func (h *Handlers) decideRequest(ctx context.Context, account, id string, d request.Decide) (*api.Response[client.Request], error) {
	var x *request.Request
	if _, err := h.View(func(v *fsm.View) error {
		x = request.Of(v).Request(account, id)
		return api.MustHaveAccount(v, account)
	}); err != nil {
		return nil, err
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	if x != nil && arrivals.Predates(x.Entity, x.CreatedAt) {
		x = nil // it is the former customer's
	}
	who := api.Caller(ctx)
	switch {
	case x != nil && x.AskedBy(who.Actor().ID) && who.Is(who.Actor().ID): // the command says what he may do with his own
		who.MarkJudged()
	case x == nil || who.Key() != nil || d.To == request.Withdrawn && who.Token() == nil:
		return nil, api.NotFound("There is no request %q.", id)
	default:
		var lead, isSetAbove bool
		h.Machine().View(func(v *fsm.View) {
			isSetAbove = request.IsSetAbove(v, who.In(account), v.AssignmentByNum(x.Number))
			if authority := request.AuthorityOf(v, who.In(account), x); authority.UpTo > 0 {
				d, err = limitToLead(v, x, d, authority.UpTo)
				lead = true
				who.MarkJudged()
			}
		})
		mayAsView := who.IsView() && h.Allow(ctx, account, people.RequestApprove, x.Assignment) == nil
		if !lead && !mayAsView {
			err = h.Allow(ctx, account, people.RequestApprove, x.Entity)
		}
		if err == nil && !lead && isSetAbove {
			err = api.Forbidden("You cannot approve this request, because the limit comes from a default budget or plan that you do not manage. Ask an owner to review the request.")
		}
	}
	if err != nil {
		return nil, err
	}
	d.Account, d.ID, d.By = account, id, who.Actor().ID
	if err := h.Propose(ctx, request.Body(request.Command{Decide: &d})); err != nil {
		return nil, err
	}
	return h.readRequest(ctx, account, id)
}

// limitToLead returns what a member's lead approves: d, if the default's approval limit covers it. The raise ends with
// the period. An approval is applied only at the limit at which it was requested, so two cannot share what is left.
func limitToLead(v *fsm.View, x *request.Request, d request.Decide, upTo int64) (request.Decide, error) {
	if d.To != request.Approved {
		return d, nil
	}
	if amount := cmp.Or(d.Amount, x.Amount); amount > upTo {
		return d, api.Forbidden("You cannot approve %[2]s, because you can add at most %[1]s more to this budget in this period. Approve a smaller amount, or ask an owner to review the request.", v.Amount(x.Capability, upTo), v.Amount(x.Capability, amount))
	}
	d.Until = endOfLeadsRaise(v, x, cmp.Or(d.Until, x.Until))
	return d, nil
}

// endOfLeadsRaise returns when a raise ends that a lead approves until some time. The request's budget must exist.
func endOfLeadsRaise(v *fsm.View, x *request.Request, until int64) int64 {
	_, resets := v.Period(v.AssignmentByNum(x.Number).Cadence, api.Now())
	return min(until, resets)
}

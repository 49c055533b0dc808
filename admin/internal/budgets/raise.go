package budgets

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) raiseRoutes() {
	const path = "/v1/accounts/{account}/assignments/{id}/raises"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path, ID: "create-raise", Tag: "budgets",
		Summary: "Raise a limit temporarily; it takes effect on every node when the call returns. With request:approve, a lead gives within the approval limit, and lowers the limits of their team's members. To sell credits, use a credit grant",
		Reach:   api.OfAccount, Needs: "assignment:write", Or: []people.Permission{people.RequestApprove}, At: api.InHandler}, h.createRaise)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-raises", Tag: "budgets",
		Summary: "List a budget's active raises, oldest first", Reach: api.OfAccount, Needs: "assignment:read", At: api.InHandler}, h.listRaises)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{raise}", ID: "end-raise", Tag: "budgets",
		Summary: "End a raise early, which lowers the limit; a lead may end what a lead has given or cut",
		Reach:   api.OfAccount, Needs: "assignment:write", Or: []people.Permission{people.RequestApprove}, At: api.InHandler}, h.endRaise)
}

// RaiseIDPrefix is the start of every raise's id that the caller has not chosen.
const RaiseIDPrefix = "rse_"

type createRaiseInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Raise
}

func (h *Handlers) createRaise(ctx context.Context, in *createRaiseInput) (*api.Response[client.Raise], error) {
	asLead, err := h.judgeRaise(ctx, in)
	if err != nil {
		return nil, err
	}
	assignment, err := h.Assignment(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	until, err := RaiseEnd(h.Machine().ZoneRules(), &assignment, in.Body.Until)
	if err != nil {
		return nil, err
	}
	raise := schema.Raise{ID: RaiseIDPrefix + ulid.Make().String(), Amount: in.Body.Amount, Until: until, Reason: in.Body.Reason}
	command := fsm.RaiseLimit{Account: in.Account, Assignment: in.ID}
	if id := in.Body.ID; id != "" && !strings.HasPrefix(id, RaiseIDPrefix) { // a response that is sent back makes another raise
		raise.ID, command.Once, command.UntilReset = id, true, in.Body.Until == nil
	}
	raise.Unasked, command.ByLead = asLead, asLead
	if asLead && raise.Amount > 0 {
		_, end := h.Machine().ZoneRules().Period(assignment.Cadence, api.Now())
		raise.Until = min(raise.Until, end)
	}
	command.Raise = raise
	if err := h.Propose(ctx, command); err != nil {
		return nil, err
	}
	index := h.Applied()
	if made, ok, err := h.Machine().RaiseReceipt(in.Account, in.ID, raise.ID); err != nil {
		return nil, err
	} else if ok { // it may have ended since
		raise.Until, raise.CreatedAt = made.Until, made.CreatedAt
	}
	if assignment, err = h.Assignment(ctx, in.Account, in.ID); err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(assignment.Raises, func(g schema.Raise) bool { return g.ID == raise.ID }); i >= 0 {
		raise = assignment.Raises[i]
	}
	out := wireRaise(&raise)
	if raise.Amount > 0 {
		h.Machine().View(func(v *fsm.View) {
			out.Warning = strings.Join(overruledWarnings(ctx, newBudgetIndex(v, assignment.Account), &assignment, v.LimitOf(&assignment)), "")
		})
	}
	return &api.Response[client.Raise]{Index: index, Body: out}, nil
}

// RaiseEnd returns when a raise of an assignment ends: at the given time, or when the present period
// does.
func RaiseEnd(zones period.Rules, x *schema.Assignment, until *time.Time) (int64, error) {
	if until != nil {
		return until.UnixMilli(), nil
	}
	_, end := zones.Period(x.Cadence, api.Now())
	if end == schema.Forever {
		return 0, api.InvalidField("until", "This budget never resets, so the raise needs an end date.")
	}
	return end, nil
}

func (h *Handlers) listRaises(ctx context.Context, in *assignmentInput) (*api.Response[client.List[client.Raise]], error) {
	refused := h.Allow(ctx, in.Account, people.Read("assignment"), in.ID)
	if refused != nil && !h.leadMay(ctx, in.Account, in.ID, request.MayChange) {
		return nil, refused
	}
	index := h.Applied()
	x, err := h.Assignment(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	var page client.List[client.Raise]
	h.Machine().View(func(v *fsm.View) {
		page = api.ListOf(x.Raises, "", func(g *schema.Raise) client.Raise {
			if arrivals.Predates(x.Entity, g.CreatedAt) || api.IsOfFormerCustomer(v, arrivals, in.Account, g.Request) {
				return wireRaise(&schema.Raise{ID: g.ID, Amount: g.Amount, Until: g.Until}) // enough to explain the limit
			}
			return wireRaise(g)
		})
	})
	for i := range page.Items {
		page.Items[i].MayUndo = h.leadMay(ctx, in.Account, in.ID, undoes(page.Items[i].ID))
	}
	return &api.Response[client.List[client.Raise]]{Index: index, Body: page}, nil
}

type raiseInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Raise   string `path:"raise"`
}

func (h *Handlers) endRaise(ctx context.Context, in *raiseInput) (*api.Done, error) {
	refused := h.Allow(ctx, in.Account, people.Write("assignment"), in.ID)
	if refused != nil && !h.leadMay(ctx, in.Account, in.ID, undoes(in.Raise)) {
		return nil, refused
	}
	if err := h.Propose(ctx, fsm.EndRaise{Account: in.Account, Assignment: in.ID, Raise: in.Raise}); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

// Assignment returns an assignment, or a problem that says what is missing.
func (h *Handlers) Assignment(ctx context.Context, account, id string) (schema.Assignment, error) {
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, account) }); err != nil {
		return schema.Assignment{}, err
	}
	x, err := h.Machine().Assignment(account, id)
	isHidden := false
	if err == nil {
		isHidden, err = h.IsOfFormerCustomer(ctx, &x)
	}
	if isHidden || errors.Is(err, schema.ErrNotFound) {
		err = api.NotFound("There is no budget with the ID %q.", id)
	}
	return x, err
}

func wireRaise(g *schema.Raise) client.Raise {
	return client.Raise{ID: g.ID, Amount: g.Amount, Until: api.MomentOrNull(g.Until), Reason: g.Reason, Request: g.Request, CreatedAt: api.MomentOrNull(g.CreatedAt)}
}

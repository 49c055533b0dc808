package portal

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) requestRoutes() {
	const path, one = "/v1/accounts/{account}/requests", "/v1/accounts/{account}/requests/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path, ID: "create-request", Tag: "budgets",
		Summary: "Request a temporary raise of a budget; an API key authenticates with its own secret", Reach: api.OfAccount, Needs: people.Write("request"), At: api.InHandler, Keys: true}, h.createRequest)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-requests", Tag: "budgets",
		Summary: "List the requests that the caller made or can approve, oldest first", Reach: api.OfAccount, Needs: people.Read("request"), Own: people.Write("request"), At: api.InHandler, Keys: true}, h.listRequests)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one + "/spend", ID: "get-request-spend", Tag: "budgets",
		Summary: "What the holder of a request's budget has spent today and this month, by model; for those who may decide it, or read that ledger", Reach: api.OfAccount, Needs: people.Read("request"), At: api.InHandler}, h.getRequestSpend)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/approve", ID: "approve-request", Tag: "budgets",
		Summary: "Approve a request, optionally with another amount or end; it takes effect when the call returns", Reach: api.OfAccount, Needs: people.RequestApprove, At: api.InHandler}, h.approveRequest)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/deny", ID: "deny-request", Tag: "budgets",
		Summary: "Deny a request", Reach: api.OfAccount, Needs: people.RequestApprove, At: api.InHandler}, h.denyRequest)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/withdraw", ID: "withdraw-request", Tag: "budgets",
		Summary: "Withdraw your own request", Reach: api.OfAccount, Needs: people.Write("request"), At: api.InHandler, Keys: true}, h.withdrawRequest)
}

type createRequestInput struct {
	Account string `path:"account"`
	Body    client.Request
}

func (h *Handlers) createRequest(ctx context.Context, in *createRequestInput) (*api.Response[client.Request], error) {
	// Each child could have a pending request of its own, so one key could fill the account's list.
	if key := api.Caller(ctx).Key(); key != nil && key.Parent != "" {
		return nil, api.Forbidden("You are using a child key, which cannot request more budget. Send the request with the top-level API key that the child key belongs to.")
	}
	budget, err := h.askedFor(ctx, in.Account, &in.Body)
	if err != nil {
		return nil, err
	}
	amount := in.Body.Amount
	if of := in.Body.Refusal; amount == 0 && of != nil {
		amount = of.Used + of.Reserved + of.Requested - of.Limit // what was missing
	}
	until, err := budgets.RaiseEnd(h.Machine().ZoneRules(), budget, in.Body.Until)
	if err != nil {
		return nil, err
	}
	who := api.Caller(ctx)
	x := request.Request{
		ID: request.IDPrefix + ulid.Make().String(), Account: in.Account, Assignment: budget.ID, Number: budget.Num,
		Amount: amount, Until: until, Reason: in.Body.Reason, By: who.Actor().ID, ByType: who.Actor().Type,
	}
	if who.Key() != nil {
		x.KeyOwner = who.Key().Member
	}
	if who.IsView() {
		x.View = who.Actor().Name
	}
	if err := h.withdrawFormer(ctx, budget); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, request.Body(request.Command{Make: &x})); err != nil {
		return nil, err
	}
	return h.readRequest(ctx, in.Account, x.ID)
}

// withdrawFormer withdraws the request for a budget that a former customer's view has left pending. The views of one token
// ask under its id, so that request would bar a new one, and the present view cannot see it.
func (h *Handlers) withdrawFormer(ctx context.Context, budget *schema.Assignment) error {
	arrivals, err := api.Arrivals(ctx)
	if _, hasArrived := arrivals[budget.Entity]; !hasArrived {
		return err
	}
	by, now := api.Caller(ctx).Actor().ID, api.Now()
	former, _ := request.List(h.Machine(), budget.Account, "", 1, false, func(_ *fsm.View, x *request.Request) bool {
		bars := x.Number == budget.Num && x.By == by && x.StatusAt(now) == request.Pending
		return bars && arrivals.Predates(x.Entity, x.CreatedAt)
	})
	if len(former) == 0 {
		return nil
	}
	withdrawal := request.Decide{Account: budget.Account, ID: former[0].ID, By: by, To: request.Withdrawn}
	return h.Propose(ctx, request.Body(request.Command{Decide: &withdrawal}))
}

// askedFor returns the budget that a request is about, if the caller may ask for more of it. He may if
// it is where he may ask, or above that: what stops him usually lies above.
func (h *Handlers) askedFor(ctx context.Context, account string, x *client.Request) (*schema.Assignment, error) {
	id := x.Assignment
	if of := x.Refusal; of != nil {
		if id != "" {
			return nil, api.InvalidField("refusal", "Send either \"assignment\" or \"refusal\", but not both.")
		}
		if id = of.Assignment; id == "" {
			h.Machine().View(func(v *fsm.View) {
				if found := server.RefusedBy(v, account, &of.Denial); found != nil {
					id = found.ID
				}
			})
		}
	}
	if id == "" {
		return nil, api.InvalidField("assignment", "The request does not say which budget to raise. Send the budget's ID in the field \"assignment\". Alternatively, send the \"denied_by\" value of a refused call in the field \"refusal\".")
	}
	if strings.HasPrefix(id, api.DuePrefix) {
		var err error
		if id, err = h.dueBudget(ctx, account, id); err != nil {
			return nil, err
		}
	}
	who := api.Caller(ctx)
	found, err := h.budgets.Assignment(ctx, account, id)
	if err == nil && who.Token() == nil {
		h.Machine().View(func(v *fsm.View) {
			rights := who.In(account)
			if anothersBudget(v, &who, &found) {
				err = api.NotFound("There is no budget with the ID %q.", id)
			} else if who.Key() != nil {
				if !v.Within(account, who.Key().ID, found.Entity) {
					err = api.NotFound("There is no budget with the ID %q.", id)
				}
			} else if !people.Of(v).Meets(v, rights, people.Write("request"), found.Entity) {
				err = api.NotFound("There is no budget with the ID %q.", id)
			}
		})
	}
	if err != nil {
		return nil, err
	}
	who.MarkJudged()
	return &found, nil
}

type listRequestsInput struct {
	Account  string `path:"account"`
	State    string `query:"state" enum:"pending,approved,denied,withdrawn,expired" doc:"only those in this state"`
	Unsolved bool   `query:"unsolved" doc:"only pending requests that can still be approved; a page may then be short"`
	Order    string `query:"order" enum:"asc,desc" default:"asc" doc:"desc: newest first"`
	Limit    int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After    string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listRequests(ctx context.Context, in *listRequestsInput) (*api.Response[client.List[client.Request]], error) {
	who, at := api.Caller(ctx), api.Now()
	var overtaken map[string]bool
	index, err := h.View(func(v *fsm.View) error {
		overtaken = request.Of(v).Overtaken(v, in.Account, at)
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	own := func(x *request.Request) bool { return x.AskedBy(who.Actor().ID) && who.Is(who.Actor().ID) }
	keep := func(x *request.Request) bool {
		state := x.StatusAt(at)
		if overtaken[x.ID] {
			state = request.Expired
		}
		return (in.State == "" || string(state) == in.State) && (who.Key() == nil || own(x))
	}
	if err := fsm.CheckCursor(in.After); err != nil && in.Order != "desc" {
		return nil, err
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	var may func(entity string) bool
	var judge sync.Once // the list is read in one view
	items, next := request.List(h.Machine(), in.Account, in.After, in.Limit, in.Order == "desc", func(v *fsm.View, x *request.Request) bool {
		if arrivals.Predates(x.Entity, x.CreatedAt) {
			return false
		}
		if !keep(x) || own(x) {
			return keep(x)
		}
		judge.Do(func() { may = api.Sees(ctx, v, in.Account, people.Read("request")) })
		if may == nil || may(x.Entity) || x.DecidedBy == who.Actor().ID {
			return true
		}
		return x.StatusAt(at) == request.Pending && request.AuthorityOf(v, who.In(in.Account), x).Decides()
	})
	if in.Unsolved {
		items = slices.DeleteFunc(items, func(x request.Request) bool {
			return h.attention.IsSolved(ctx, in.Account, attention.Request{Request: &x})
		})
	}
	out := &api.Response[client.List[client.Request]]{Index: index}
	h.Machine().View(func(v *fsm.View) { out.Body = api.ListOf(items, next, wireFor(ctx, v, in.Account, arrivals)) })
	for i := range out.Body.Items {
		h.nameAsker(in.Account, &out.Body.Items[i])
	}
	return out, nil
}

type requestInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

func (h *Handlers) readRequest(ctx context.Context, account, id string) (*api.Response[client.Request], error) {
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	var out api.Response[client.Request]
	out.Index, err = h.View(func(v *fsm.View) error {
		x := request.Of(v).Request(account, id)
		if x == nil {
			return api.GoneAgain("request", id)
		}
		out.Body = wireFor(ctx, v, account, arrivals)(x)
		return nil
	})
	h.nameAsker(account, &out.Body)
	return &out, err
}

// nameAsker names who has asked in an embedded view. Call it outside any view of the state.
func (h *Handlers) nameAsker(account string, x *client.Request) {
	if x.By != nil && x.By.Type == fsm.ActorEmbed {
		x.ByName = cmp.Or(api.AskerInView(h.Machine(), account, x.ID), x.ByName)
	}
}

func wireRequest(x *request.Request) client.Request {
	var granted *client.Granted
	if x.Granted != 0 {
		granted = &client.Granted{Amount: x.Granted, Until: api.Moment(x.GrantedUntil)}
	}
	return client.Request{
		ID: x.ID, Assignment: x.Assignment, Amount: x.Amount, Until: api.MomentOrNull(x.Until), Reason: x.Reason, Entity: x.Entity,
		Capability: x.Capability, Limit: x.Limit, State: string(x.StatusAt(api.Now())), By: &client.Actor{Type: x.ByType, ID: x.By},
		DecidedBy: x.DecidedBy, DecidedAt: api.MomentOrNull(x.DecidedAt), Answer: x.Answer, Raise: x.Raise, CreatedAt: api.MomentOrNull(x.CreatedAt),
		ByCall: x.ByCall, Call: (*client.RefusedCall)(x.Call), Granted: granted,
	}
}

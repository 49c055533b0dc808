package admin

import (
	"context"
	"net/http"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
)

func (a *api) requestRoutes() {
	const path, one = "/v1/accounts/{account}/requests", "/v1/accounts/{account}/requests/{id}"
	handle(a, route{method: http.MethodPost, path: path, id: "create-request", tag: "budgets",
		summary: "Request a temporary raise of a budget; an API key authenticates with its own secret", reach: ofAccount, needs: people.Write("request"), at: inHandler, keys: true}, a.createRequest)
	handle(a, route{method: http.MethodGet, path: path, id: "list-requests", tag: "budgets",
		summary: "List the requests that the caller made or can approve, oldest first", reach: ofAccount, needs: people.Read("request"), own: people.Write("request"), at: inHandler, keys: true}, a.listRequests)
	handle(a, route{method: http.MethodGet, path: one + "/spend", id: "get-request-spend", tag: "budgets",
		summary: "What the holder of a request's budget has spent today and this month, by model; for those who may decide it, or read that ledger", reach: ofAccount, needs: people.Read("request"), at: inHandler}, a.getRequestSpend)
	handle(a, route{method: http.MethodPost, path: one + "/approve", id: "approve-request", tag: "budgets",
		summary: "Approve a request, optionally with another amount or end; it takes effect when the call returns", reach: ofAccount, needs: people.RequestApprove, at: inHandler}, a.approveRequest)
	handle(a, route{method: http.MethodPost, path: one + "/deny", id: "deny-request", tag: "budgets",
		summary: "Deny a request", reach: ofAccount, needs: people.RequestApprove, at: inHandler}, a.denyRequest)
	handle(a, route{method: http.MethodPost, path: one + "/withdraw", id: "withdraw-request", tag: "budgets",
		summary: "Withdraw your own request", reach: ofAccount, needs: people.Write("request"), at: inHandler, keys: true}, a.withdrawRequest)
}

type createRequestInput struct {
	Account string `path:"account"`
	Body    client.Request
}

func (a *api) createRequest(ctx context.Context, in *createRequestInput) (*answer[client.Request], error) {
	// Each child could have a pending request of its own, so one key could fill the account's list.
	if key := whoAsks(ctx).key; key != nil && key.Parent != "" {
		return nil, forbidden("a child key cannot request more; send the request with its top-level parent key")
	}
	budget, err := a.askedFor(ctx, in.Account, &in.Body)
	if err != nil {
		return nil, err
	}
	amount := in.Body.Amount
	if of := in.Body.Refusal; amount == 0 && of != nil {
		amount = of.Used + of.Reserved + of.Requested - of.Limit // what was missing
	}
	until, err := endOf(budget, in.Body.Until)
	if err != nil {
		return nil, err
	}
	who := whoAsks(ctx)
	x := request.Request{
		ID: request.IDPrefix + ulid.Make().String(), Account: in.Account, Assignment: budget.ID, Number: budget.Num,
		Amount: amount, Until: until, Reason: in.Body.Reason, By: who.actor.ID, ByType: who.actor.Type,
	}
	if who.key != nil {
		x.KeyOwner = who.key.Member
	}
	if err := a.propose(ctx, request.Body(request.Command{Make: &x})); err != nil {
		return nil, err
	}
	return a.readRequest(ctx, in.Account, x.ID)
}

// askedFor returns the budget that a request is about, if the caller may ask for more of it. He may if
// it is where he may ask, or above that: what stops him usually lies above.
func (a *api) askedFor(ctx context.Context, account string, x *client.Request) (*fsm.Assignment, error) {
	id := x.Assignment
	if of := x.Refusal; of != nil {
		if id != "" {
			return nil, invalidField("refusal", "or assignment: name one of the two, and not both")
		}
		if id = of.Assignment; id == "" {
			a.machine.View(func(v *fsm.View) {
				if found := server.RefusedBy(v, account, &of.Denial); found != nil {
					id = found.ID
				}
			})
		}
	}
	if id == "" {
		return nil, invalidField("assignment", "is required: the id of the budget (asg_…); or send refusal, the denied_by of a refused call")
	}
	if strings.HasPrefix(id, duePrefix) {
		var err error
		if id, err = a.dueBudget(ctx, account, id); err != nil {
			return nil, err
		}
	}
	who := whoAsks(ctx)
	found, err := a.assignment(account, id)
	if err == nil && who.token == nil {
		a.machine.View(func(v *fsm.View) {
			rights := who.in(account)
			if anothersBudget(v, &who, &found) {
				err = notFound("no budget %q in account %q", id, account)
			} else if who.key != nil {
				if !v.Within(account, who.key.ID, found.Entity) {
					err = notFound("no budget %q in account %q", id, account)
				}
			} else if !people.Of(v).Meets(v, rights, people.Write("request"), found.Entity) {
				err = notFound("no budget %q in account %q", id, account)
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
	Account string `path:"account"`
	State   string `query:"state" enum:"pending,approved,denied,withdrawn,expired" doc:"only those in this state"`
	Order   string `query:"order" enum:"asc,desc" default:"asc" doc:"desc: newest first"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listRequests(ctx context.Context, in *listRequestsInput) (*answer[client.List[client.Request]], error) {
	who, at := whoAsks(ctx), now()
	var overtaken map[string]bool
	index, err := a.view(func(v *fsm.View) error {
		overtaken = request.Of(v).Overtaken(v, in.Account, at)
		return mustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	own := func(x *request.Request) bool { return x.AskedBy(who.actor.ID) && who.is(who.actor.ID) }
	keep := func(x *request.Request) bool {
		state := x.StatusAt(at)
		if overtaken[x.ID] {
			state = request.Expired
		}
		return (in.State == "" || string(state) == in.State) && (who.key == nil || own(x))
	}
	list := func(after string, limit int) ([]request.Request, string, error) {
		if in.Order == "desc" {
			items, next := request.ListNewest(a.machine, in.Account, after, limit, keep)
			return items, next, nil
		}
		return request.List(a.machine, in.Account, after, limit, keep)
	}
	var items []request.Request
	var next string
	if who.key != nil {
		items, next, err = list(in.After, in.Limit)
	} else {
		items, next, err = listPart(ctx, a, in.Account, people.Read("request"), in.After, in.Limit,
			func(v *fsm.View, x *request.Request, may func(string) bool) bool {
				return own(x) || may(x.Entity) || x.DecidedBy == who.actor.ID || x.StatusAt(at) == request.Pending && request.AuthorityOf(v, who.in(in.Account), x).Decides()
			}, list)
	}
	if err != nil {
		return nil, err
	}
	out := &answer[client.List[client.Request]]{Index: index}
	a.machine.View(func(v *fsm.View) { out.Body = listOf(items, next, newReviewer(ctx, v, in.Account).wire) })
	return out, nil
}

type requestInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

func (a *api) readRequest(ctx context.Context, account, id string) (*answer[client.Request], error) {
	var out answer[client.Request]
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		x := request.Of(v).Request(account, id)
		if x == nil {
			return goneAgain("request", id)
		}
		out.Body = newReviewer(ctx, v, account).wire(x)
		return nil
	})
	return &out, err
}

func wireRequest(x *request.Request) client.Request {
	return client.Request{
		ID: x.ID, Assignment: x.Assignment, Amount: x.Amount, Until: momentOrNull(x.Until), Reason: x.Reason, Entity: x.Entity,
		Capability: x.Capability, Limit: x.Limit, State: string(x.StatusAt(now())), By: &client.Actor{Type: x.ByType, ID: x.By},
		DecidedBy: x.DecidedBy, DecidedAt: momentOrNull(x.DecidedAt), Answer: x.Answer, Raise: x.Raise, CreatedAt: momentOrNull(x.CreatedAt),
		ByCall: x.ByCall, Call: (*client.RefusedCall)(x.Call),
	}
}

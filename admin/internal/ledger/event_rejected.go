package ledger

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// rejectedWait is how long the nodes have to answer.
const rejectedWait = time.Second

func (h *Handlers) rejectedRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/rejected", ID: "list-rejected", Tag: "ledger",
		Summary: "List the account's latest rejected events from every live node; nodes keep a few in memory", Reach: api.OfAccount, Needs: "ledger:read"},
		func(ctx context.Context, in *listRejectedInput) (*api.Response[client.RejectedEvents], error) {
			if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
				return nil, err
			}
			return h.listRejected(ctx, in.Account, in.Code, in.Limit, in.Unsolved), nil
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/rejected", ID: "list-rejected-without-account", Tag: "ledger",
		Summary: "List the latest rejected events that name an unknown account, from every live node", Reach: api.OfAll},
		func(ctx context.Context, in *listUnclaimedInput) (*api.Response[client.RejectedEvents], error) {
			return h.listRejected(ctx, "", in.Code, in.Limit, false), nil
		})
}

type listRejectedInput struct {
	Account  string `path:"account"`
	Code     string `query:"code" doc:"only those that were rejected by this code"`
	Limit    int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	Unsolved bool   `query:"unsolved" doc:"only the last day's events that have not been accepted since"`
}

type listUnclaimedInput struct {
	Code  string `query:"code" doc:"only those that were rejected by this code"`
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

// listRejected merges the answers of the nodes. only selects a code; "": all.
func (h *Handlers) listRejected(ctx context.Context, account, only string, limit int, onlyUnsolved bool) *api.Response[client.RejectedEvents] {
	var names api.Nodes
	index, _ := h.View(func(v *fsm.View) error {
		names = api.NodesOf(v)
		return nil
	})
	asking, cancel := context.WithTimeout(ctx, rejectedWait)
	defer cancel()
	out := client.RejectedEvents{Items: []client.RejectedEvent{}, Codes: map[string]int64{}, Nodes: []client.RejectingNode{}}
	for _, n := range h.rejected(asking, account) {
		if onlyUnsolved {
			n.RejectedReply = h.unsolvedRejections(ctx, account, n.RejectedReply)
		}
		node := client.RejectingNode{Node: names.Name(n.Node)}
		if !n.Silent {
			since := api.Moment(n.Since)
			node.Since = &since
		}
		out.Nodes = append(out.Nodes, node)
		for code, count := range n.Codes {
			if only == "" || only == code {
				out.Codes[code] += count
			}
		}
		for i := range n.Events {
			if x := &n.Events[i]; only == "" || only == x.Code {
				out.Items = append(out.Items, wireRejected(x, node.Node))
			}
		}
	}
	sorting.StablyBy(out.Items, func(x, y client.RejectedEvent) int {
		return cmp.Or(y.At.Compare(x.At), cmp.Compare(x.Node, y.Node))
	})
	out.Items = out.Items[:min(len(out.Items), limit)]
	return &api.Response[client.RejectedEvents]{Index: index, Body: out}
}

// unsolvedRejections takes the solved events out of a node's reply. A node counts more events than it keeps, and those
// older events count only as long as none of the kept ones is solved.
func (h *Handlers) unsolvedRejections(ctx context.Context, account string, all enforcer.RejectedReply) enforcer.RejectedReply {
	unsolved := enforcer.RejectedReply{Since: all.Since, Codes: map[string]int64{}}
	for _, x := range all.Events {
		if !h.attention.IsSolved(ctx, account, attention.Rejection{Rejected: &x}) {
			unsolved.Events = append(unsolved.Events, x)
			unsolved.Codes[x.Code]++
		}
	}
	if len(unsolved.Events) == len(all.Events) {
		return all
	}
	return unsolved
}

func wireRejected(x *enforcer.Rejected, node string) client.RejectedEvent {
	return client.RejectedEvent{At: api.Moment(x.At), Node: node, Account: x.Account, EventID: x.ID, Code: x.Code, Detail: x.Detail, Token: x.Token}
}

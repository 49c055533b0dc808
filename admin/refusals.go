package admin

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (a *api) refusalRoutes() {
	handle(a, route{method: http.MethodGet, path: "/v1/accounts/{account}/refusals", id: "list-refusals", tag: "policies",
		summary: "The latest refused checks of all live nodes, newest first; nodes keep a few hundred per account, in memory", reach: ofAccount, needs: "ledger:read", at: "query.entity,key", parts: true, own: people.KeyOwn}, a.listRefusals)
}

type listRefusalsInput struct {
	Account string `path:"account"`
	Entity  string `query:"entity" doc:"an entity that the call named, or that refused it"`
	Key     string `query:"key" doc:"id of a key"`
	Code    string `query:"code" doc:"such as budget_exhausted"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

func (a *api) listRefusals(ctx context.Context, in *listRefusalsInput) (*answer[client.List[client.RefusedCheck]], error) {
	var names members
	index, err := a.view(func(v *fsm.View) error {
		names = membersOf(v)
		return mustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	all := a.refusalsSeen(ctx, enforcer.RefusalsRequest{Account: in.Account, Entity: in.Entity, Key: in.Key, Code: enforcer.Code(in.Code), Limit: in.Limit})
	page := listOf(all, "", func(x *enforcer.NodeRefusal) client.RefusedCheck { return wireRefusal(x, names.Name(x.Node)) })
	return &answer[client.List[client.RefusedCheck]]{Index: index, Body: page}, nil
}

// refusalsSeen lists the refusals that the caller may read: of calls by his part of the account, and by his
// own keys.
func (a *api) refusalsSeen(ctx context.Context, q enforcer.RefusalsRequest) []enforcer.NodeRefusal {
	limit, whole := q.Limit, false
	a.machine.View(func(v *fsm.View) { whole = sees(ctx, v, q.Account, "ledger:read") == nil })
	if !whole {
		q.Limit = pageMax // of which some may be his
	}
	all, _ := a.refusals(ctx, q)
	if whole {
		return all
	}
	a.machine.View(func(v *fsm.View) {
		who, see := whoAsks(ctx), sees(ctx, v, q.Account, "ledger:read")
		all = slices.DeleteFunc(all, func(x enforcer.NodeRefusal) bool {
			key := access.Of(v).Key(q.Account, x.Key)
			return see != nil && (key == nil || !who.is(key.Member)) && !slices.ContainsFunc(append([]string{x.Key}, x.Entities...), see)
		})
	})
	return all[:min(len(all), limit)]
}

func wireRefusal(x *enforcer.NodeRefusal, node string) client.RefusedCheck {
	out := client.RefusedCheck{
		At: moment(x.At), Node: node, Code: string(x.Code), Key: orNull(x.Key), Entities: orNone(x.Entities), Model: orNull(x.Model),
		Requested: map[string]int64{}, Policy: orNull(x.Policy), BoundTo: orNull(x.BoundTo), Detail: orNull(x.Detail), Observed: x.Observed,
	}
	for _, q := range x.Requested {
		out.Requested[q.Capability] = q.Amount
	}
	if d := x.DeniedBy; d != nil {
		out.DeniedBy = &client.RefusedBudget{Assignment: d.Assignment.ConfiguredID(), Denial: client.Denial{
			Entity: d.Assignment.Entity, Type: d.EntityType, Capability: d.Assignment.Capability, Scope: orNone(d.Assignment.Scope),
			Models: d.Assignment.Models, Subject: d.Assignment.Subject, Default: d.Assignment.Default, Unallocated: d.Assignment.RestOf != 0,
			Cadence: wireCadence(d.Assignment.Cadence), Limit: d.Limit, Raised: d.Raised, Used: d.Used, Reserved: d.Reserved, Requested: d.Requested,
			ResetsAt: endOrNull(d.ResetsAt), CreditBalance: wireCreditBalance(d.Credits),
		}}
	}
	return out
}

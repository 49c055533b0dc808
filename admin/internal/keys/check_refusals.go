package keys

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) refusalRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/refusals", ID: "list-refusals", Tag: "policies",
		Summary: "The latest refused checks, and calls that failed at their provider, of all live nodes, newest first; each node keeps its own for 14 days", Reach: api.OfAccount, Needs: "ledger:read", At: "query.entity,key", Parts: true, Own: people.KeyOwn}, h.listRefusals)
}

type listRefusalsInput struct {
	Account   string    `path:"account"`
	Entity    string    `query:"entity" doc:"calls of this entity and of all below it, and calls that it refused"`
	Key       string    `query:"key" doc:"id of a key"`
	Code      string    `query:"code" doc:"such as budget_exhausted"`
	RequestID string    `query:"request_id" doc:"the request_id of a check, or the Bursar-Request-Id of a gateway's call that was refused or failed at its provider"`
	Member    string    `query:"member" address:"member" doc:"only calls of this member"`
	Subject   string    `query:"subject" address:"subject" doc:"only calls with this subject, such as end_user:u-17"`
	PerCaller int       `query:"per_caller" minimum:"0" maximum:"1000" doc:"at most so many of one key or entity from each node, so that one cannot fill the list; 0: no bound"`
	To        time.Time `query:"to" doc:"only refusals before this time"`
	Unsolved  bool      `query:"unsolved" doc:"leave out the refusals whose cause is gone, and all but the 200 latest causes; a page may then be short"`
	Limit     int       `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After     string    `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listRefusals(ctx context.Context, in *listRefusalsInput) (*api.Response[client.List[client.RefusedCheck]], error) {
	var names api.Nodes
	index, err := h.View(func(v *fsm.View) error {
		names = api.NodesOf(v)
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	if api.Caller(ctx).Screen().HidesSubject(in.Subject) {
		return nil, api.InvalidField("subject", "This embedded view cannot filter by that tag. Leave the filter out.")
	}
	from, err := in.cursor()
	if err != nil {
		return nil, err
	}
	all := h.refusalsNear(ctx, enforcer.RefusalsRequest{
		Account: in.Account, Entity: in.Entity, Key: in.Key, Member: in.Member, Subject: in.Subject,
		Code: enforcer.Code(in.Code), Request: in.RequestID, PerCaller: in.PerCaller,
		Before: from.before, Limit: from.listed + in.Limit + 1,
	})
	all, next := from.page(all, in.Limit)
	if in.Unsolved {
		all = h.attention.UnsolvedRefusals(ctx, in.Account, all)
	}
	all = h.refusalsSeen(ctx, in.Account, all)
	var page client.List[client.RefusedCheck]
	h.Machine().View(func(v *fsm.View) {
		page = api.ListOf(all, next, func(x *enforcer.NodeRefusal) client.RefusedCheck {
			return WireRefusal(ctx, v, x, names.Name(x.Node))
		})
	})
	return &api.Response[client.List[client.RefusedCheck]]{Index: index, Body: page}, nil
}

// refusalsNear asks the nodes only for the caller's part of the account and own keys, so that no others fill the page.
func (h *Handlers) refusalsNear(ctx context.Context, q enforcer.RefusalsRequest) []enforcer.NodeRefusal {
	seesAll := false
	h.Machine().View(func(v *fsm.View) {
		seesAll = api.Sees(ctx, v, q.Account, "ledger:read") == nil || api.Caller(ctx).IsBackend() // its customers are too many to name
		if seesAll {
			return
		}
		rights := api.Caller(ctx).In(q.Account)
		q.Within = slices.Concat(people.Of(v).Places(v, rights, "ledger:read"), access.Of(v).OwnedIDs(q.Account, rights.ID))
	})
	if !seesAll && len(q.Within) == 0 {
		return nil
	}
	all, _ := h.refusals(ctx, q)
	return all
}

// refusalsSeen keeps the refusals that the caller may read: of calls that their part of the account would have paid, and
// of their own keys.
func (h *Handlers) refusalsSeen(ctx context.Context, account string, all []enforcer.NodeRefusal) []enforcer.NodeRefusal {
	seesAll := false
	h.Machine().View(func(v *fsm.View) { seesAll = api.Sees(ctx, v, account, "ledger:read") == nil })
	if seesAll {
		return all
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil // as of a node that does not answer
	}
	h.Machine().View(func(v *fsm.View) {
		who, see := api.Caller(ctx), api.Sees(ctx, v, account, "ledger:read")
		all = slices.DeleteFunc(all, func(x enforcer.NodeRefusal) bool {
			wasElsewhere := func(entity string) bool { return arrivals.Predates(entity, x.At) }
			if wasElsewhere(x.Key) || slices.ContainsFunc(x.Entities, wasElsewhere) {
				return true
			}
			key := access.Of(v).Key(account, x.Key)
			isOwnKey := key != nil && who.Is(key.Member)
			if see == nil || isOwnKey {
				return false
			}
			isSeen := func(entity string) bool {
				e := v.Entity(account, entity)
				wasOnlyAName := e != nil && x.At < e.CreatedAt                    // the call may have been another customer's
				wasCharged := len(x.Path) == 0 || slices.Contains(x.Path, entity) // and not a name outside the call's customer
				return see(entity) && wasCharged && !(wasOnlyAName && who.IsView())
			}
			return !isSeen(x.Key) && !slices.ContainsFunc(x.Entities, isSeen)
		})
		for i := 0; i < len(all) && see != nil; i++ {
			hideForeignCause(v, account, &all[i].Refusal, see)
		}
	})
	return all
}

// hideForeignCause takes a budget or a policy out of a refusal if the reader would learn of it only because a call has
// named its entity, or if it is above the reader's customer. Anything else above a key, or above an entity that the reader
// sees, limits the reader's own part.
func hideForeignCause(v *fsm.View, account string, x *enforcer.Refusal, see func(entity string) bool) {
	isUnseen := func(named string) bool { return !see(named) }
	if x.Code == enforcer.CodeEntityArchived && slices.ContainsFunc(x.Entities, isUnseen) {
		x.Detail = ""
	}
	holder := x.BoundTo
	if x.DeniedBy != nil {
		holder = x.DeniedBy.Assignment.Entity
	}
	if holder == "" || see(holder) {
		return
	}
	isAboveCustomer := func(entity string) bool { return see(entity) && enforcer.IsAboveCustomer(v, account, entity, holder) }
	if isAboveCustomer(x.Key) || slices.ContainsFunc(x.Entities, isAboveCustomer) {
		if x.DeniedBy != nil {
			x.Detail = serviceLimitReached
		}
		x.DeniedBy, x.Policy, x.BoundTo = nil, "", ""
		return
	}
	if holder == account {
		return
	}
	isAboveKey := x.Key != "" && v.Within(account, x.Key, holder)
	isAboveSeen := slices.ContainsFunc(x.Entities, func(named string) bool { return see(named) && v.Within(account, named, holder) })
	if !isAboveKey && !isAboveSeen {
		x.DeniedBy, x.Policy, x.BoundTo = nil, "", ""
		x.Detail = "The call also named another team or customer, whose budget or policy refused it."
	}
}

// What a refusal says in place of a budget that its reader may not see.
const (
	serviceLimitReached = "A spending limit of this service has been reached."
	limitAboveApplies   = "A limit above applies."
)

// withoutHidden returns a refusal without what its reader's screen hides, and without a member's budget that they may not read.
func withoutHidden(ctx context.Context, v *fsm.View, x enforcer.NodeRefusal) *enforcer.NodeRefusal {
	screen := api.Caller(ctx).Screen()
	x.Detail = screen.Detail(v, client.Code(x.Code), x.Detail)
	if screen.HidesCosts() {
		x.Provider = ""
	}
	if x.DeniedBy == nil {
		return &x
	}
	a := &x.DeniedBy.Assignment
	isOfMember := a.Spender().SubjectName() == schema.SubjectMember
	switch {
	case screen.HidesBudget(a):
		x.DeniedBy, x.Policy, x.BoundTo = nil, "", ""
		x.Detail = serviceLimitReached
	case isOfMember && !api.SightOf(ctx, v, a.Account).Budget(a):
		x.DeniedBy, x.Policy, x.BoundTo = nil, "", ""
		x.Detail = limitAboveApplies
	}
	return &x
}

// WireRefusal converts a check that a node has refused.
func WireRefusal(ctx context.Context, v *fsm.View, x *enforcer.NodeRefusal, node string) client.RefusedCheck {
	x = withoutHidden(ctx, v, *x)
	out := client.RefusedCheck{
		At: api.Moment(x.At), Node: node, Code: string(x.Code), Key: api.OrNull(x.Key), Entities: api.OrNone(x.Entities), Model: api.OrNull(x.Model),
		Requested: map[string]int64{}, Policy: api.OrNull(x.Policy), BoundTo: api.OrNull(x.BoundTo), Detail: api.OrNull(x.Detail), Observed: x.Observed,
		RequestID: x.Request, Provider: x.Provider, Member: x.Member,
	}
	for name, value := range x.Subjects.All() {
		if api.Caller(ctx).Screen().HidesSubject(string(name)) {
			continue
		}
		if out.Subjects == nil {
			out.Subjects = client.Subjects{}
		}
		out.Subjects[string(name)] = string(value)
	}
	for _, q := range x.Requested {
		out.Requested[q.Capability] = q.Amount
	}
	if d := x.DeniedBy; d != nil {
		out.DeniedBy = &client.RefusedBudget{
			Assignment: d.Assignment.ConfiguredID(),
			Entity:     d.Assignment.Entity, Type: d.EntityType, Capability: d.Assignment.Capability, Scope: api.OrNone(d.Assignment.Scope),
			Models: d.Assignment.Models, Subject: d.Assignment.Subject, Default: d.Assignment.Default, Unallocated: d.Assignment.RestOf != 0,
			Cadence: wire.Cadence(d.Assignment.Cadence), Limit: d.Limit, Raised: d.Raised, Used: d.Used, Reserved: d.Reserved, Requested: d.Requested,
			HasBookings: d.HasBookings,
			ResetsAt:    endOrNull(d.ResetsAt), CreditBalance: wire.CreditBalance(d.Credits),
			OverdraftParts: wire.OverdraftParts(d.Credits),
		}
	}
	out.Message = refusalMessage(v, &x.Refusal, out.DeniedBy)
	out.Group = refusalGroup(&x.Refusal)
	return out
}

// refusalGroup returns what the refusals of one caller for one cause have in common. The refusal must have only what its
// reader may see.
func refusalGroup(x *enforcer.Refusal) string {
	caller := cmp.Or(x.Key, strings.Join(x.Entities, ","), x.Detail) // a refused token may have neither a key nor an entity
	cause := x.Policy
	isToldByDetail := strings.HasPrefix(string(x.Code), "guardrail_") || x.Provider != ""
	switch {
	case x.DeniedBy != nil:
		cause = x.DeniedBy.Assignment.ConfiguredID()
	case cause == "" && isToldByDetail:
		cause = x.Detail
	}
	parts := []string{caller, string(x.Code), cause}
	if x.Provider != "" {
		parts = append(parts, x.Provider)
	}
	if x.Observed {
		parts = append(parts, "observed")
	}
	return strings.Join(parts, " ")
}

// refusalMessage words a refusal as its decision did, without the advice that only the caller needs.
func refusalMessage(v *fsm.View, x *enforcer.Refusal, budget *client.RefusedBudget) string {
	why := client.CheckResponse{Code: client.Code(x.Code), Policy: x.Policy, Detail: x.Detail, Derived: map[string]int{}}
	if budget == nil {
		if message := client.RefusalMessage(&why); strings.Contains(message, x.Detail) {
			return message
		}
		return x.Detail // a gateway's own sentence
	}
	why.DeniedBy = new(budget.Denial)
	why.DeniedBy.Own = x.DeniedBy.Own
	if e := v.Entity(x.DeniedBy.Assignment.Account, budget.Entity); e != nil {
		why.DeniedBy.Name = e.Name
	}
	if c := v.Capability(budget.Capability); c != nil {
		why.DeniedBy.Decimals = int(c.Decimals)
	}
	if x.DeniedBy.HasDerived {
		for _, c := range v.Derived() {
			why.Derived[c.ID] = int(c.Decimals)
		}
		why.OtherCredits = len(why.Derived) == 0
	}
	return client.RefusalMessage(&why)
}

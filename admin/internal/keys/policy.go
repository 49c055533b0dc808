package keys

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) policyRoutes() {
	const path, one = "/v1/accounts/{account}/policies", "/v1/accounts/{account}/policies/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-policies", Tag: "policies",
		Summary: "List an account's policies by id", Reach: api.OfAccount, Needs: "policy:read", At: api.Anywhere}, h.listPolicies)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/effective", ID: "effective-policies", Tag: "policies",
		Summary: "Get the effective policy of a key or an entity: each policy's rules, in evaluation order", Reach: api.OfAccount, Needs: "policy:read", At: "query.entity,key"}, h.effective)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: one, ID: "put-policy", Tag: "policies",
		Summary: "Create a policy or replace one; its bindings stay", Reach: api.OfAccount, Needs: "policy:write", At: api.InHandler}, h.putPolicy)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one, ID: "get-policy", Tag: "policies",
		Summary: "Get a policy", Reach: api.OfAccount, Needs: "policy:read", At: api.InHandler}, h.getPolicy)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: one, ID: "delete-policy", Tag: "policies",
		Summary: "Delete a policy with its bindings and the budgets that it created", Reach: api.OfAccount, Needs: "policy:write", At: api.InHandler}, h.deletePolicy)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: one + "/bindings", ID: "put-policy-bindings", Tag: "policies", BeginsEmpty: true,
		Summary: "Replace a policy's bindings to keys and entities in one write; bindings that the caller cannot read are kept", Reach: api.OfAccount, Needs: "policy:write", At: api.InHandler}, h.putBindings)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one + "/bindings", ID: "get-policy-bindings", Tag: "policies",
		Summary: "List a policy's bindings", Reach: api.OfAccount, Needs: "policy:read", At: api.InHandler}, h.getBindings)
}

type listPoliciesInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listPolicies(ctx context.Context, in *listPoliciesInput) (*api.Response[client.List[client.Policy]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	who := api.Caller(ctx)
	items, next, err := api.ListPart(ctx, h.API, in.Account, "policy:read", in.After, in.Limit, func(v *fsm.View, p *access.Policy, _ func(string) bool) bool {
		return policyMet(v, who.In(in.Account), p)
	}, func(after string, limit int) ([]access.Policy, string, error) {
		return access.ListPolicies(h.Machine(), in.Account, after, limit)
	})
	if err != nil {
		return nil, err
	}
	var page client.List[client.Policy]
	h.Machine().View(func(v *fsm.View) {
		sight := api.SightOf(ctx, v, in.Account)
		page = api.ListOf(items, next, func(p *access.Policy) client.Policy { return wirePolicy(sight.Policy(p)) })
	})
	for i := range page.Items {
		page.Items[i].ReadOnly = h.isReadOnly(ctx, in.Account, page.Items[i].ID)
	}
	h.Machine().View(func(v *fsm.View) {
		for i, p := range page.Items {
			page.Items[i].Unbound = !p.Default && !access.Of(v).IsBound(in.Account, p.ID)
		}
	})
	return &api.Response[client.List[client.Policy]]{Index: index, Body: page}, nil
}

type policyInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

func (h *Handlers) getPolicy(ctx context.Context, in *policyInput) (*api.Response[client.Policy], error) {
	out, err := h.readPolicy(in.Account, in.ID)
	if who := api.Caller(ctx); who.Token() == nil {
		h.Machine().View(func(v *fsm.View) {
			p := access.Of(v).Policy(in.Account, in.ID)
			if p == nil && api.Sees(ctx, v, in.Account, "policy:read") == nil { // they can list all, and an edit must know that it is new
				return
			}
			if p == nil || !policyMet(v, who.In(in.Account), p) {
				err = api.MayNotUsePolicy("policy:read", in.ID)
				return
			}
			out.Body = wirePolicy(api.SightOf(ctx, v, in.Account).Policy(p))
		})
	}
	return out, err
}

type putPolicyInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Policy
}

func (h *Handlers) putPolicy(ctx context.Context, in *putPolicyInput) (*api.Response[client.Policy], error) {
	if in.ID == "effective" {
		return nil, api.InvalidField("id", "The ID %q is reserved. Choose another ID.", in.ID)
	}
	stored, missing := h.readPolicy(in.Account, in.ID) // a new policy has nothing to keep
	api.Exists(ctx, missing == nil)
	if err := api.KeepOmitted(ctx, &in.Body, stored.Body); err != nil {
		return nil, err
	}
	if s := api.Caller(ctx).Screen(); s != nil {
		s.KeepHidden(&in.Body, &stored.Body)
	}
	p, err := domainPolicy(in.Account, in.ID, &in.Body)
	if err != nil {
		return nil, err
	}
	if err := h.allowPolicy(ctx, in.Account, in.ID, concernsAccount(p)); err != nil {
		return nil, err
	}
	if err := h.allowAllowance(ctx, p); err != nil {
		return nil, err
	}
	var before *access.Policy
	h.Machine().View(func(v *fsm.View) {
		before, p.Home = access.Of(v).Default(in.Account), policyHome(ctx, v, in.Account)
		access.Of(v).DropZones(p)
		old := cmp.Or(access.Of(v).Policy(in.Account, in.ID), new(access.Policy))
		budgets.Align(v, in.Account, p.Budgets, in.Body.Budgets, fsm.Pointers(old.Budgets))
	})
	if err := h.Propose(ctx, access.Body(access.PutPolicy{Policy: *p, Seed: api.NewKeySeed()})); err != nil {
		return nil, err
	}
	h.showDeferred(ctx, in.Account, in.ID)
	out, err := h.readPolicy(in.Account, in.ID)
	if err == nil {
		book, err := h.BookAt(0)
		if err != nil {
			return nil, err
		}
		h.Machine().View(func(v *fsm.View) {
			p = api.SightOf(ctx, v, in.Account).Policy(p)
		})
		out.Body.Providers = wirePolicy(p).Providers
		out.Body.Warnings = policy.Advise(p, book)
		if p.Allowance != nil && stored.Body.Allowance == nil { // so none of its bindings is a plan's
			var bound []string
			h.Machine().View(func(v *fsm.View) { bound = access.Of(v).Bindings(in.Account, in.ID) })
			out.Body.Warnings = append(out.Body.Warnings, h.bindingWarnings(ctx, in.Account, []string{in.ID}, bound)...)
		}
		if p.Default {
			out.Body.Warnings = append(out.Body.Warnings, h.bindingWarnings(ctx, in.Account, []string{in.ID}, []string{in.Account})...)
		}
		if p.Default && before != nil && before.ID != p.ID {
			out.Body.Warnings = append(out.Body.Warnings, policy.ReplacesDefault(before.ID))
		}
	}
	return out, err
}

func (h *Handlers) deletePolicy(ctx context.Context, in *policyInput) (*api.Done, error) {
	if err := h.allowPolicy(ctx, in.Account, in.ID, false); err != nil {
		return nil, err
	}
	deletion := access.DeletePolicy{Account: in.Account, ID: in.ID}
	if err := h.proposeUnbinding(ctx, in.Account, in.ID, nil, access.Body(deletion)); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) readPolicy(account, id string) (*api.Response[client.Policy], error) {
	var out api.Response[client.Policy]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		p := access.Of(v).Policy(account, id)
		if p == nil {
			return api.NotFound("There is no policy %q.", id)
		}
		out.Body = wirePolicy(p)
		return nil
	})
	return &out, err
}

type putBindingsInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Bindings
}

func (h *Handlers) putBindings(ctx context.Context, in *putBindingsInput) (*api.Response[client.Bindings], error) {
	who := api.Caller(ctx)
	var changed []bindingChange
	var keptAsPlan string
	h.Machine().View(func(v *fsm.View) {
		before := access.Of(v).Bindings(in.Account, in.ID)
		// A caller sends back the bindings that they can read. The others stay.
		if p, may := access.Of(v).Policy(in.Account, in.ID), api.Sees(ctx, v, in.Account, "policy:read"); p != nil && may != nil && policyMet(v, who.In(in.Account), p) {
			in.Body.Entities = append(in.Body.Entities, slices.DeleteFunc(slices.Clone(before), may)...)
		}
		after := slices.Concat(in.Body.Keys, in.Body.Entities)
		was, stays := api.SetOf(before), api.SetOf(after)
		for _, id := range slices.Concat(before, after) {
			if !stays[id] && access.IsPlanOf(v, in.Account, in.ID, id) {
				keptAsPlan = id
			}
			if was[id] != stays[id] || id == "" {
				changed = append(changed, bindingChange{policy: in.ID, entity: id})
			}
		}
	})
	if err := h.allowBindings(ctx, in.Account, changed); err != nil {
		return nil, err
	}
	borrowed, err := h.borrowed(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	bind := access.BindPolicy{
		Account: in.Account, ID: in.ID, Keys: in.Body.Keys, Entities: in.Body.Entities,
		Borrowed: borrowed, Author: h.author(ctx, in.Account), Seed: api.NewKeySeed(),
	}
	err = h.proposeUnbinding(ctx, in.Account, in.ID, slices.Concat(bind.Keys, bind.Entities), access.Body(bind))
	if err != nil {
		return nil, err
	}
	h.showDeferred(ctx, in.Account, in.ID)
	out, err := h.readBindings(ctx, &policyInput{Account: in.Account, ID: in.ID})
	if err != nil {
		return nil, err
	}
	out.Body.Warnings = h.bindingWarnings(ctx, in.Account, []string{in.ID}, slices.Concat(out.Body.Keys, out.Body.Entities))
	if keptAsPlan != "" {
		const format = "The plan still applies to its customers, such as %s. To remove it from one, change that customer's plan."
		out.Body.Warnings = append(out.Body.Warnings, h.Words(ctx, in.Account, message.New(format, message.Entity(keptAsPlan))))
	}
	return out, nil
}

func (h *Handlers) getBindings(ctx context.Context, in *policyInput) (*api.Response[client.Bindings], error) {
	if _, err := h.getPolicy(ctx, in); err != nil {
		return nil, err
	}
	return h.readBindings(ctx, in)
}

// readBindings returns those of a policy's bindings that the caller may read. They are not paged, because an edit writes back
// what it has read.
func (h *Handlers) readBindings(ctx context.Context, in *policyInput) (*api.Response[client.Bindings], error) {
	out := api.Response[client.Bindings]{Body: client.Bindings{Keys: []string{}, Entities: []string{}}}
	part := h.PartSeen(ctx, in.Account, "policy:read")
	var ids []string
	out.Index, _ = h.View(func(v *fsm.View) error {
		ids = slices.Collect(access.Of(v).BindingsNear(v, in.Account, in.ID, part))
		if may := api.Sees(ctx, v, in.Account, "policy:read"); may != nil {
			ids = slices.DeleteFunc(ids, func(id string) bool { return !may(id) })
		}
		return nil
	})
	sorting.Strings(ids)
	who := api.Caller(ctx)
	for some := range slices.Chunk(ids, api.PageMax) { // entries wait for a view
		h.Machine().View(func(v *fsm.View) {
			for _, id := range some {
				if who.Token() == nil && isLocked(v, who.In(in.Account), bindingChange{policy: in.ID, entity: id}) {
					out.Body.Locked = append(out.Body.Locked, id)
				}
				if access.IsPlanOf(v, in.Account, in.ID, id) {
					out.Body.Customers = append(out.Body.Customers, id)
				}
				if access.Of(v).Key(in.Account, id) != nil {
					out.Body.Keys = append(out.Body.Keys, id)
				} else {
					out.Body.Entities = append(out.Body.Entities, id)
				}
			}
		})
	}
	return &out, nil
}

const observe = "observe"

func wirePolicy(p *access.Policy) client.Policy {
	x := client.Policy{
		ID: p.ID, Name: p.Name, Mode: "enforce", Default: p.Default, AllowUnpriced: p.AllowUnpriced, RefuseUnpriced: p.RefuseUnpriced, RefuseUnpricedTools: p.RefuseUnpricedTools, ForbidChildKeys: p.ForbidChildKeys,
		Models:     client.ModelLists{Allow: api.OrNone(p.Models.Allow), Block: api.OrNone(p.Models.Block)},
		IPs:        client.IPLists{Allow: api.OrNone(p.IPs.Allow), Block: api.OrNone(p.IPs.Block)},
		Members:    client.MemberLists{Allow: api.OrNone(p.Members.Allow), Deny: api.OrNone(p.Members.Block)},
		RateLimits: []client.RateLimit{}, Budgets: []client.Budget{}, ConfineObjects: p.ConfineObjects, WaitForApprovalMS: p.WaitForApproval, WaitOwnKeysOnly: p.WaitOwnKeysOnly,
		CreatedAt: api.MomentOrNull(p.CreatedAt), UpdatedAt: api.MomentOrNull(p.UpdatedAt), Guardrails: p.Guardrails, Strict: p.Strict,
		ModelsExcept: p.ModelsExcept, Allowance: wireAllowance(p.Allowance),
	}
	if p.MaxKeyDays > 0 {
		x.MaxKeyDays = new(p.MaxKeyDays)
	}
	if p.ForbidPremiumTiers {
		x.ForbidPremiumTiers = new(true)
	}
	if p.Providers != nil {
		x.Providers = &client.ProviderLists{Allow: api.OrNone(p.Providers.Allow), Block: api.OrNone(p.Providers.Block)}
	}
	if p.Tools != nil {
		x.Tools = &client.ToolLists{Allow: api.OrNone(p.Tools.Allow), Block: api.OrNone(p.Tools.Block)}
	}
	if p.Observe {
		x.Mode = observe
	}
	if p.OwnNames {
		x.NamedEntities = client.NamedEntitiesOwn
	}
	if p.AnyNames {
		x.NamedEntities = client.NamedEntitiesAny
	}
	if p.ShareObjects {
		x.ShareObjects = new(true)
	}
	if p.FullHold {
		x.Holds = client.HoldsFull
	}
	if p.Concurrent > 0 {
		x.Concurrent = &p.Concurrent
	}
	for _, f := range p.Fallbacks {
		x.Fallbacks = append(x.Fallbacks, client.Fallback(f))
	}
	for i := range p.RateLimits {
		x.RateLimits = append(x.RateLimits, wireRateLimit(&p.RateLimits[i]))
	}
	for i := range p.Budgets {
		x.Budgets = append(x.Budgets, budgets.WireBudget(&p.Budgets[i]))
	}
	return x
}

func wireRateLimit(l *access.RateLimit) client.RateLimit {
	return client.RateLimit{Capability: l.Capability, Limit: l.Limit, Every: string(l.Every), Burst: l.Burst, Per: string(l.Per)}
}

// domainPolicy converts a policy for the state machine. It finds errors in names and addresses,
// with their fields.
func domainPolicy(account, id string, x *client.Policy) (*access.Policy, error) {
	p := &access.Policy{
		ID: id, Account: account, Name: x.Name, Observe: x.Mode == observe, Default: x.Default, FullHold: x.Holds == client.HoldsFull,
		AllowUnpriced: x.AllowUnpriced, RefuseUnpriced: x.RefuseUnpriced, RefuseUnpricedTools: x.RefuseUnpricedTools, ForbidChildKeys: x.ForbidChildKeys,
		Models: access.Lists{Allow: x.Models.Allow, Block: x.Models.Block}, IPs: access.Lists{Allow: x.IPs.Allow, Block: x.IPs.Block},
		Members: access.Lists{Allow: x.Members.Allow, Block: x.Members.Deny}, Budgets: budgets.DomainBudgets(x.Budgets), ConfineObjects: x.ConfineObjects,
		WaitForApproval: x.WaitForApprovalMS, WaitOwnKeysOnly: x.WaitOwnKeysOnly, Guardrails: x.Guardrails, Strict: x.Strict, OwnNames: x.NamedEntities == client.NamedEntitiesOwn,
		ModelsExcept: x.ModelsExcept, ForbidPremiumTiers: x.ForbidPremiumTiers != nil && *x.ForbidPremiumTiers,
		AnyNames: x.NamedEntities == client.NamedEntitiesAny, ShareObjects: isOn(x.ShareObjects),
	}
	if x.MaxKeyDays != nil {
		p.MaxKeyDays = *x.MaxKeyDays
	}
	if l := x.Providers; l != nil && len(l.Allow)+len(l.Block) > 0 {
		p.Providers = &access.Lists{Allow: l.Allow, Block: l.Block}
	}
	if t := x.Tools; t != nil && len(t.Allow)+len(t.Block) > 0 {
		p.Tools = &access.Lists{Allow: t.Allow, Block: t.Block}
	}
	var err error
	if p.Allowance, err = domainAllowance(x.Allowance); err != nil {
		return nil, err
	}
	if x.Concurrent != nil {
		p.Concurrent = *x.Concurrent
	}
	for _, f := range x.Fallbacks {
		p.Fallbacks = append(p.Fallbacks, access.Fallback(f))
	}
	for _, l := range x.RateLimits {
		if l.Burst == 0 {
			l.Burst = l.Limit
		}
		p.RateLimits = append(p.RateLimits, access.RateLimit{Capability: l.Capability, Limit: l.Limit, Every: access.Every(l.Every), Burst: l.Burst, Per: access.Per(l.Per)})
	}
	var wrong []client.FieldError
	for _, l := range []struct {
		field string
		items []string
	}{
		{"models.allow", x.Models.Allow}, {"models.block", x.Models.Block}, {"members.allow", x.Members.Allow}, {"members.deny", x.Members.Deny},
		{"tools.allow", p.ToolLists().Allow}, {"tools.block", p.ToolLists().Block},
		{"providers.allow", p.ProviderLists().Allow}, {"providers.block", p.ProviderLists().Block},
	} {
		if at, fault := policy.CheckNames(l.items); fault != "" {
			wrong = append(wrong, client.FieldError{Field: itemField(l.field, at), Message: fault})
		}
	}
	for _, l := range []struct {
		field string
		items []string
	}{{"ips.allow", x.IPs.Allow}, {"ips.block", x.IPs.Block}} {
		at := slices.IndexFunc(l.items, func(text string) bool { _, err := policy.ParseRange(text); return err != nil })
		if at >= 0 {
			_, err := policy.ParseRange(l.items[at])
			wrong = append(wrong, client.FieldError{Field: itemField(l.field, at), Message: err.Error()})
		}
	}
	wrong = slices.Concat(wrong, ledgerNames("tools.allow", p.ToolLists().Allow), ledgerNames("tools.block", p.ToolLists().Block))
	if len(wrong) > 0 {
		return nil, api.InvalidFields(wrong)
	}
	return p, nil
}

// ledgerNames finds the tools that a list names as the ledger does. Such an item would match no call.
func ledgerNames(field string, items []string) (wrong []client.FieldError) {
	for i, item := range items {
		if tool, ok := modelname.Tool(item); ok && !strings.HasPrefix(tool, "method:") { // a server may be called mcp
			return append(wrong, client.FieldError{Field: itemField(field, i), Message: fmt.Sprintf("A policy names tools without \"mcp/\". Write %.80q instead of %.80q.", tool, item)})
		}
	}
	return nil
}

// itemField returns the name of a list's item, or of the list itself for −1.
func itemField(list string, at int) string {
	if at < 0 {
		return list
	}
	return fmt.Sprintf("%s[%d]", list, at)
}

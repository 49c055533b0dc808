package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (a *api) defaultRoutes() {
	const path = "/v1/accounts/{account}/defaults"
	handle(a, route{method: http.MethodGet, path: path, id: "list-defaults", tag: "budgets",
		summary: "List an account's default budgets, by id", reach: ofAccount, needs: "assignment:read", at: anywhere, parts: true}, a.listDefaults)
	handle(a, route{method: http.MethodPut, path: path + "/{id}", id: "put-default", tag: "budgets",
		summary: "Give each entity of a type, or each value of a subject, its own budgets", reach: ofAccount, needs: "assignment:write", at: inHandler}, a.putDefault)
	handle(a, route{method: http.MethodGet, path: path + "/{id}", id: "get-default", tag: "budgets",
		summary: "Get a default", reach: ofAccount, needs: "assignment:read", at: inHandler}, a.getDefault)
	handle(a, route{method: http.MethodDelete, path: path + "/{id}", id: "delete-default", tag: "budgets",
		summary: "Delete a default and the budgets that it created; exceptions and ledger lines are kept", reach: ofAccount, needs: "assignment:write", at: inHandler}, a.deleteDefault)
	handle(a, route{method: http.MethodGet, path: path + "/{id}/subjects", id: "list-subject-values", tag: "budgets",
		summary: "List the values of a default's subject with their balances, ascending", reach: ofAccount, needs: "assignment:read", at: inHandler}, a.listValues)
	handle(a, route{method: http.MethodDelete, path: path + "/{id}/subjects", id: "forget-subject-value", tag: "budgets",
		summary: "Forget a value with its budgets and exceptions; its next call starts with full budgets", reach: ofAccount, needs: "assignment:write", at: inHandler}, a.forgetValue)
}

type listDefaultsInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listDefaults(ctx context.Context, in *listDefaultsInput) (*answer[client.List[client.Default]], error) {
	out := answer[client.List[client.Default]]{Body: client.List[client.Default]{Items: []client.Default{}}}
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		may := sees(ctx, v, in.Account, "assignment:read")
		for _, d := range v.Defaults(in.Account) {
			switch {
			case d.ID <= in.After || may != nil && !may(d.Under):
			case len(out.Body.Items) == in.Limit:
				out.Body.Next = orNull(out.Body.Items[in.Limit-1].ID)
			default:
				out.Body.Items = append(out.Body.Items, wireDefault(v, d))
			}
		}
		return mustHaveAccount(v, in.Account)
	})
	return &out, err
}

type putDefaultInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Default
}

func (a *api) putDefault(ctx context.Context, in *putDefaultInput) (*answer[client.Default], error) {
	x := &in.Body
	d := fsm.Default{
		Account: in.Account, ID: in.ID, Under: cmp.Or(x.Under, in.Account), Type: x.Type, Subject: x.Subject,
		Budgets: domainBudgets(x.Budgets), Max: x.Max, IdleDays: x.IdleDays,
	}
	for _, capability := range slices.Sorted(maps.Keys(x.ApprovalLimits)) {
		d.ApprovalLimits = append(d.ApprovalLimits, fsm.Quantity{Capability: capability, Amount: x.ApprovalLimits[capability]})
	}
	var old *fsm.Default
	a.machine.View(func(v *fsm.View) { old = cmp.Or(v.Default(in.Account, in.ID), &d) })
	if err := cmp.Or(a.allowDefault(ctx, &d, "assignment:write"), a.allowDefault(ctx, old, "assignment:write")); err != nil {
		return nil, err
	}
	if err := a.propose(ctx, fsm.PutDefault{Default: d}); err != nil {
		return nil, err
	}
	a.tidy(ctx, in.Account)
	var out answer[client.Default]
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		stored := v.Default(in.Account, in.ID)
		if stored == nil {
			return goneAgain("default", in.ID)
		}
		out.Body = wireDefault(v, stored)
		return nil
	})
	return &out, err
}

// tidyWait is how long a write of a default waits until lists show it. Calls follow it at once.
const tidyWait = 3 * time.Second

// tidy gives spenders what a change of the defaults means for them. The leader does what is left.
func (a *api) tidy(ctx context.Context, account string) {
	ctx, cancel := context.WithTimeout(ctx, tidyWait)
	defer cancel()
	_ = a.machine.Tidy(account, now(), func(b fsm.Body) error { return a.propose(ctx, b) })
}

type defaultInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

// allowDefault refuses the caller unless they have a permission for the budgets that a default gives. Those
// of a type are below its entity; those of a subject's values are the entity's own.
func (a *api) allowDefault(ctx context.Context, d *fsm.Default, needs people.Permission) error {
	// A default's budgets are no allocations, and it may have some that the view does not show.
	if whoAsks(ctx).actor.Type == fsm.ActorEmbed && !needs.Reads() {
		return forbidden("an embedded view cannot change defaults; give each entity a budget of its own")
	}
	if d.Type != "" {
		return a.allowBelow(ctx, d.Account, needs, d.Under)
	}
	return a.allow(ctx, d.Account, needs, d.Under)
}

// defaultFor returns a default if the caller has a permission for it.
func (a *api) defaultFor(ctx context.Context, account, id string, needs people.Permission) (d *fsm.Default, err error) {
	_, err = a.view(func(v *fsm.View) error {
		d = v.Default(account, id)
		return mustHaveAccount(v, account)
	})
	if err := cmp.Or(a.allowDefault(ctx, cmp.Or(d, &fsm.Default{Account: account, Under: account}), needs), err); err != nil {
		return nil, err
	}
	if d == nil {
		return nil, notFound("no default %q in account %q", shown(id), account)
	}
	return d, nil
}

func (a *api) getDefault(ctx context.Context, in *defaultInput) (*answer[client.Default], error) {
	d, err := a.defaultFor(ctx, in.Account, in.ID, "assignment:read")
	if err != nil {
		return nil, err
	}
	var out answer[client.Default]
	a.machine.View(func(v *fsm.View) { out.Index, out.Body = v.Index(), wireDefault(v, d) })
	return &out, nil
}

func (a *api) deleteDefault(ctx context.Context, in *defaultInput) (*done, error) {
	if _, err := a.defaultFor(ctx, in.Account, in.ID, "assignment:write"); err != nil {
		return nil, err
	}
	if err := a.propose(ctx, fsm.DeleteDefault{Account: in.Account, ID: in.ID}); err != nil {
		return nil, err
	}
	a.tidy(ctx, in.Account)
	return &done{Index: a.applied()}, nil
}

// valueOf returns the spender that a value of a default's subject is.
func valueOf(d *fsm.Default, value string) (fsm.Spender, error) {
	if d.Subject == "" {
		return fsm.Spender{}, invalidField("id", "is a default for entities of type %q, which has no subject; their budgets are in the tree", d.Type)
	}
	return fsm.Spender{Entity: d.Under, Subject: fsm.NormalSubject(d.Subject + ":" + value)}, nil
}

type listValuesInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Prefix  string `query:"prefix" maxLength:"256" doc:"only values that begin with this"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listValues(ctx context.Context, in *listValuesInput) (*answer[client.List[client.SubjectValue]], error) {
	d, err := a.defaultFor(ctx, in.Account, in.ID, "assignment:read")
	if err != nil {
		return nil, err
	}
	like, err := valueOf(d, in.Prefix)
	if err != nil {
		return nil, err
	}
	spenders, next, err := a.machine.ListValues(in.Account, like, in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	items, place := make([]client.SubjectValue, len(spenders)), map[string]int{}
	var budgets []fsm.Assignment
	a.machine.View(func(v *fsm.View) {
		for i, sp := range spenders {
			place[sp.Subject] = i
			items[i] = client.SubjectValue{
				Value: strings.TrimPrefix(sp.Subject, d.Subject+":"), Subject: sp.Subject,
				LastSeen: moment(v.Value(in.Account, sp).SeenAt), Balances: []client.Balance{},
			}
			for _, x := range v.BudgetsOf(in.Account, sp) {
				budgets = append(budgets, *x)
			}
		}
	})
	index, balances, err := a.balancesOf(ctx, budgets)
	for _, b := range balances {
		item := &items[place[b.Subject]]
		item.Balances = append(item.Balances, b)
	}
	return &answer[client.List[client.SubjectValue]]{Index: index, Body: client.List[client.SubjectValue]{Items: items, Next: orNull(next)}}, err
}

type forgetValueInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Value   string `query:"value" required:"true" maxLength:"256"`
}

func (a *api) forgetValue(ctx context.Context, in *forgetValueInput) (*done, error) {
	d, err := a.defaultFor(ctx, in.Account, in.ID, "assignment:write")
	if err != nil {
		return nil, err
	}
	sp, err := valueOf(d, in.Value)
	if err != nil {
		return nil, err
	}
	known := false
	a.machine.View(func(v *fsm.View) { known = v.Value(in.Account, sp).Known })
	if !known {
		return nil, notFound("default %q has no value %q", d.ID, shown(in.Value))
	}
	if err := a.propose(ctx, fsm.ForgetValues{Account: in.Account, Spenders: []fsm.Spender{sp}, Force: true}); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

func wireDefault(v *fsm.View, d *fsm.Default) client.Default {
	x := client.Default{
		ID: d.ID, Under: d.Under, Type: d.Type, Subject: d.Subject, Max: d.Max, IdleDays: d.IdleDays,
		CreatedAt: momentOrNull(d.CreatedAt), UpdatedAt: momentOrNull(d.UpdatedAt),
	}
	for i := range d.Budgets {
		x.Budgets = append(x.Budgets, wireBudget(&d.Budgets[i]))
	}
	if len(d.ApprovalLimits) > 0 {
		x.ApprovalLimits = amountsOf(d.ApprovalLimits)
	}
	if d.Subject != "" {
		values := v.Value(d.Account, fsm.Spender{Entity: d.Under, Subject: d.Subject + ":"}).Values
		x.Values = &values
	}
	return x
}

package budgets

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) defaultRoutes() {
	const path = "/v1/accounts/{account}/defaults"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-defaults", Tag: "budgets",
		Summary: "List an account's default budgets, by id", Reach: api.OfAccount, Needs: "assignment:read", At: api.Anywhere, Parts: true}, h.listDefaults)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path + "/{id}", ID: "put-default", Tag: "budgets",
		Summary: "Give each entity of a type, or each value of a subject, its own budgets", Reach: api.OfAccount, Needs: "assignment:write", At: api.InHandler}, h.putDefault)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{id}", ID: "get-default", Tag: "budgets",
		Summary: "Get a default", Reach: api.OfAccount, Needs: "assignment:read", At: api.InHandler}, h.getDefault)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{id}", ID: "delete-default", Tag: "budgets",
		Summary: "Delete a default and the budgets that it created; exceptions and ledger lines are kept", Reach: api.OfAccount, Needs: "assignment:write", At: api.InHandler}, h.deleteDefault)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{id}/subjects", ID: "list-subject-values", Tag: "budgets",
		Summary: "List the values of a default's subject with their balances, ascending", Reach: api.OfAccount, Needs: "assignment:read", At: api.InHandler}, h.listValues)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{id}/subjects", ID: "forget-subject-value", Tag: "budgets",
		Summary: "Forget a value with its budgets and exceptions; its next call starts with full budgets", Reach: api.OfAccount, Needs: "assignment:write", At: api.InHandler}, h.forgetValue)
}

type listDefaultsInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`

	Inherited bool `query:"inherited" doc:"also list the defaults for members that are set above the caller's part of the account, and so limit its members"`
}

// limitsMembersOfCaller reports whether a default gives budgets to the members of a part that the caller manages.
func limitsMembersOfCaller(ctx context.Context, v *fsm.View, d *schema.Default) bool {
	r := api.Caller(ctx).In(d.Account)
	return d.Subject == schema.SubjectMember && r != nil && r.Within == "" && people.Of(v).Meets(v, r, "assignment:read", d.Under)
}

func (h *Handlers) listDefaults(ctx context.Context, in *listDefaultsInput) (*api.Response[client.List[client.Default]], error) {
	out := api.Response[client.List[client.Default]]{Body: client.List[client.Default]{Items: []client.Default{}}}
	var part fsm.Subtrees
	if api.Caller(ctx).IsView() {
		part = h.PartSeen(ctx, in.Account, "assignment:read")
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	out.Index, err = h.View(func(v *fsm.View) error {
		may := api.Sees(ctx, v, in.Account, "assignment:read")
		for _, d := range v.DefaultsNear(in.Account, part) {
			switch {
			case d.ID <= in.After:
			case may != nil && !may(d.Under) && !(in.Inherited && limitsMembersOfCaller(ctx, v, d)):
			case len(out.Body.Items) == in.Limit:
				out.Body.Next = api.OrNull(out.Body.Items[in.Limit-1].ID)
			default:
				x := wireDefault(v, d, arrivals)
				if may != nil {
					x.TeamLimits = teamLimitsSeen(ctx, v, in.Account, x.TeamLimits)
				}
				out.Body.Items = append(out.Body.Items, x)
			}
		}
		return api.MustHaveAccount(v, in.Account)
	})
	return &out, err
}

type putDefaultInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Default
}

const keptForCustomer = "Customers can still change this default and exceed it in their embedded views, because the request did not turn that off. " +
	`To turn it off, set "customer_managed" to false.`

const backfillsOnlyNew = "Budgets that this default has already created keep their present usage. " +
	"To have them count the whole period, delete the default and create it again."

func (h *Handlers) putDefault(ctx context.Context, in *putDefaultInput) (*api.Response[client.Default], error) {
	x := &in.Body
	asksForCustomer := x.CustomerManaged || api.Caller(ctx).IsView()
	listsTeams := len(x.TeamLimits) > 0
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	var old *schema.Default
	_, err = h.View(func(v *fsm.View) error {
		if old = v.Default(in.Account, in.ID); old == nil {
			return nil
		}
		stored := wireDefault(v, old, arrivals)
		// Customers choose ids too. A vendor's default that takes such an id elsewhere must not become theirs to change.
		staysInPlace := cmp.Or(x.Under, in.Account) == old.Under
		hasVendorsFields := listsTeams || len(x.ApprovalLimits) > 0
		stored.CustomerManaged = old.CustomerManaged && staysInPlace && !hasVendorsFields
		if err := api.KeepOmitted(ctx, x, stored); err != nil {
			return err
		}
		return api.DropMoved(v, in.Account, x, stored)
	})
	if err != nil {
		return nil, err
	}
	api.Exists(ctx, old != nil)
	d := schema.Default{
		Account: in.Account, ID: in.ID, Under: cmp.Or(x.Under, in.Account), Type: x.Type, Subject: x.Subject,
		Budgets: DomainBudgets(x.Budgets), Max: x.Max, IdleDays: x.IdleDays, CustomerManaged: x.CustomerManaged,
	}
	if who := api.Caller(ctx); who.IsView() {
		d.Under, d.CustomerManaged = cmp.Or(x.Under, who.In(in.Account).Within), true
	}
	for _, capability := range sorting.Keys(x.ApprovalLimits) {
		d.ApprovalLimits = append(d.ApprovalLimits, schema.Quantity{Capability: capability, Amount: x.ApprovalLimits[capability]})
	}
	if err := cmp.Or(h.allowDefault(ctx, &d, "assignment:write"), h.allowDefault(ctx, cmp.Or(old, &d), "assignment:write")); err != nil {
		return nil, err
	}
	switch {
	case x.Backfill != nil:
		d.Backfill = *x.Backfill
	case old != nil:
		d.Backfill = old.Backfill
	default:
		d.Backfill = true
	}
	h.Machine().View(func(v *fsm.View) {
		v.DropDefaultZones(&d)
		own := fsm.Pointers(cmp.Or(old, new(schema.Default)).Budgets)
		Align(v, in.Account, d.Budgets, x.Budgets, own, v.DefaultBudgetsFor(in.Account, d.Under, d.Type, d.Subject))
		inForce := slices.Concat(own, v.DefaultBudgetsAbove(in.Account, d.Under, d.Type))
		for i := range d.Budgets {
			FollowBillingPeriod(ctx, v, schema.EntityID{Account: in.Account, ID: d.Under}, &d.Budgets[i], x.Budgets[i].Cadence, inForce)
		}
	})
	d.TeamLimits = domainTeamLimits(x.TeamLimits, d.Budgets)
	if !listsTeams { // those that were left out go with their budget, and must not fail its write
		h.Machine().View(func(v *fsm.View) {
			d.TeamLimits = slices.DeleteFunc(d.TeamLimits, func(l schema.TeamLimit) bool {
				isBelow := l.Entity != d.Under && v.Within(d.Account, l.Entity, d.Under)
				return l.Budget < 0 || !isBelow || d.Subject != schema.SubjectMember
			})
		})
	}
	if err := h.changeDefaults(ctx, in.Account, fsm.PutDefault{Default: d}, d.Under, cmp.Or(old, &d).Under); err != nil {
		return nil, err
	}
	switch {
	case !d.Backfill:
	case d.Subject != "":
		h.backfillValues(ctx, in.Account, in.ID)
	case api.Caller(ctx).IsView(): // changeDefaults has seen to the others
		h.BackfillDefaults(ctx, in.Account, h.Machine().Subtree(in.Account, d.Under))
	}
	var out api.Response[client.Default]
	out.Index, err = h.View(func(v *fsm.View) error {
		stored := v.Default(in.Account, in.ID)
		if stored == nil {
			return api.GoneAgain("default", in.ID)
		}
		out.Body = wireDefault(v, stored, arrivals)
		if stored.CustomerManaged && !asksForCustomer {
			out.Body.Warnings = []string{keptForCustomer}
		}
		if old != nil && !old.Backfill && stored.Backfill {
			out.Body.Warnings = append(out.Body.Warnings, backfillsOnlyNew)
		}
		if !h.IsSandbox() { // a preview has its own words for these
			out.Body.Warnings = append(out.Body.Warnings, overruledDefaultWarnings(ctx, v, stored)...)
		}
		return nil
	})
	return &out, err
}

// changeDefaults commits a command, and tidies up below some entities. What an embedded view writes follows in its entry.
func (h *Handlers) changeDefaults(ctx context.Context, account string, command fsm.Body, tops ...string) error {
	err := h.Propose(ctx, command)
	if err == nil && !api.Caller(ctx).IsView() {
		h.TidyDefaults(ctx, account, tops...)
	}
	return err
}

// tidyWait is how long a write of a default waits until lists show it. Calls follow it at once.
const tidyWait = 3 * time.Second

// TidyDefaults gives the spenders at and below some entities what a change of the defaults means for them. The leader does
// what is left.
func (h *Handlers) TidyDefaults(ctx context.Context, account string, tops ...string) {
	ctx, cancel := context.WithTimeout(ctx, tidyWait)
	defer cancel()
	_ = h.Machine().TidyAndBackfill(ctx, account, tops, api.Now(), func(b fsm.Body) error { return h.Propose(ctx, b) })
}

// BackfillDefaults makes those budgets of some entities that begin with their period's usage, so that lists show them.
func (h *Handlers) BackfillDefaults(ctx context.Context, account string, entities []string) {
	c := fsm.ApplyDefaults{Account: account}
	for _, id := range entities {
		c.Spenders = append(c.Spenders, schema.Spender{Entity: id})
	}
	h.Backfill(ctx, c)
}

// backfillValues gives a default's budgets to the values that have used the most in this period, so that lists and the
// preview show whom the default stops. The others get theirs with their next call.
func (h *Handlers) backfillValues(ctx context.Context, account, id string) {
	var d *schema.Default
	h.Machine().View(func(v *fsm.View) { d = v.Default(account, id) })
	if d == nil {
		return
	}
	search, cancel := context.WithTimeout(ctx, api.CountWait/2)
	defer cancel()
	h.Backfill(ctx, fsm.ApplyDefaults{Account: account, Spenders: h.Machine().BusiestValues(search, d), Called: true})
}

type defaultInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

// allowDefault refuses the caller unless they have a permission for the budgets that a default gives. Those
// of a type are below its entity; those of a subject's values are the entity's own.
func (h *Handlers) allowDefault(ctx context.Context, d *schema.Default, needs people.Permission) error {
	if api.Caller(ctx).IsView() {
		return h.allowDefaultInView(ctx, d, needs)
	}
	if d.Type != "" {
		return h.AllowBelow(ctx, d.Account, needs, d.Under)
	}
	return h.Allow(ctx, d.Account, needs, d.Under)
}

// allowDefaultInView is allowDefault for an embedded view. The state machine holds it to the vendor's defaults.
func (h *Handlers) allowDefaultInView(ctx context.Context, d *schema.Default, needs people.Permission) error {
	hasHidden := slices.ContainsFunc(d.Budgets, func(b schema.Assignment) bool { return api.Caller(ctx).Screen().Hides(b.Capability) })
	switch {
	case h.AllowBelow(ctx, d.Account, needs, d.Under) != nil: // its error may name another customer
		return api.Forbidden("You do not have access to that default budget. If you are creating a new one, use a different ID, and choose a team or customer that you have access to.")
	case needs.Reads():
		return nil
	case !d.CustomerManaged || hasHidden:
		return api.Forbidden("Your vendor set this default budget, so you cannot change it here. You can add a stricter default of your own.")
	}
	return nil
}

// defaultFor returns a default if the caller has a permission for it.
func (h *Handlers) defaultFor(ctx context.Context, account, id string, needs people.Permission) (d *schema.Default, err error) {
	_, err = h.View(func(v *fsm.View) error {
		d = v.Default(account, id)
		return api.MustHaveAccount(v, account)
	})
	if err := cmp.Or(h.allowDefault(ctx, cmp.Or(d, &schema.Default{Account: account, Under: account}), needs), err); err != nil {
		return nil, err
	}
	if d == nil {
		return nil, api.NotFound("There is no default budget %q.", api.Shown(id))
	}
	return d, nil
}

func (h *Handlers) getDefault(ctx context.Context, in *defaultInput) (*api.Response[client.Default], error) {
	d, err := h.defaultFor(ctx, in.Account, in.ID, "assignment:read")
	if err != nil {
		return nil, err
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	var out api.Response[client.Default]
	h.Machine().View(func(v *fsm.View) { out.Index, out.Body = v.Index(), wireDefault(v, d, arrivals) })
	return &out, nil
}

func (h *Handlers) deleteDefault(ctx context.Context, in *defaultInput) (*api.Done, error) {
	old, err := h.defaultFor(ctx, in.Account, in.ID, "assignment:write")
	if err != nil {
		return nil, err
	}
	if err := h.changeDefaults(ctx, in.Account, fsm.DeleteDefault{Account: in.Account, ID: in.ID}, old.Under); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

// wireDefault leaves out the count of values at an entity that has arrived, because it includes a former customer's.
func wireDefault(v *fsm.View, d *schema.Default, arrivals report.Arrivals) client.Default {
	x := client.Default{
		ID: d.ID, Under: d.Under, Type: d.Type, Subject: d.Subject, Max: d.Max, IdleDays: d.IdleDays,
		CreatedAt: api.MomentOrNull(d.CreatedAt), UpdatedAt: api.MomentOrNull(d.UpdatedAt), TeamLimits: wireTeamLimits(d),
		CustomerManaged: d.CustomerManaged,
	}
	if d.Backfill {
		x.Backfill = new(true)
	}
	for i := range d.Budgets {
		x.Budgets = append(x.Budgets, WireBudget(&d.Budgets[i]))
	}
	if len(d.ApprovalLimits) > 0 {
		x.ApprovalLimits = api.AmountsOf(d.ApprovalLimits)
	}
	if _, hasArrived := arrivals[d.Under]; d.Subject != "" && !hasArrived {
		values := 0
		for _, place := range listedPlaces(v, d) {
			values += v.Value(d.Account, schema.Spender{Entity: place, Subject: d.Subject + ":"}).Values
		}
		x.Values = &values
	}
	return x
}

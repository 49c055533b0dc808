package keys

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/message"
)

func (h *Handlers) customerPlanRoutes() {
	const path = "/v1/accounts/{account}/entities/{id}/plan"
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-entity-plan", Tag: "policies",
		Summary: "Put a customer on a plan, or change, pause or cancel it; the body is the wanted result, and safe to repeat",
		Reach:   api.OfAccount, Needs: "assignment:write", At: "path.id"}, h.putEntityPlan)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: "/v1/accounts/{account}/entity-plans", ID: "put-entity-plans", Tag: "policies",
		Summary: "Set the plans of up to 1,000 customers, all or none",
		Reach:   api.OfAccount, Needs: "assignment:write", At: "body.plans.entity"}, h.putEntityPlans)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-entity-plan", Tag: "policies",
		Summary: "Get a customer's plan, balance, period and next change",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "path.id"}, h.getEntityPlan)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/periods", ID: "list-plan-periods", Tag: "policies",
		Summary: "List a customer's closed periods, newest first, with what was used, rolled over, expired and is overage",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "path.id"}, h.listPlanPeriods)
	h.planBookRoutes(path)
}

type putEntityPlanInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.EntityPlan
}

func (h *Handlers) putEntityPlan(ctx context.Context, in *putEntityPlanInput) (*api.Response[client.EntityPlan], error) {
	if in.Body.Entity != "" && in.Body.Entity != in.ID {
		return nil, api.InvalidField("entity", "The body names the customer %q, but the path has %q. Leave the customer out of the body.", api.Shown(in.Body.Entity), api.Shown(in.ID))
	}
	if _, err := h.readPlan(in.Account, in.ID); err != nil {
		return nil, err
	}
	in.Body.Entity = in.ID
	plans, err := h.writePlans(ctx, in.Account, "", []client.EntityPlan{in.Body})
	if err != nil {
		return nil, err
	}
	return &api.Response[client.EntityPlan]{Index: h.Applied(), Body: plans[0]}, nil
}

type putEntityPlansInput struct {
	Account string `path:"account"`
	Body    client.EntityPlans
}

func (h *Handlers) putEntityPlans(ctx context.Context, in *putEntityPlansInput) (*api.Response[client.EntityPlans], error) {
	plans, err := h.writePlans(ctx, in.Account, "plans", in.Body.Plans)
	return &api.Response[client.EntityPlans]{Index: h.Applied(), Body: client.EntityPlans{Plans: plans}}, err
}

// writePlans writes plans in one entry, and returns them as they are then. list is as in fsm.PutPlans.
func (h *Handlers) writePlans(ctx context.Context, account, list string, given []client.EntityPlan) (stored []client.EntityPlan, err error) {
	put := fsm.PutPlans{Account: account, List: list, Items: make([]fsm.PlanPut, len(given))}
	for i := range given {
		field := ""
		if list != "" {
			field = fmt.Sprintf("%s[%d]", list, i)
		}
		if put.Items[i], err = domainPlan(field, &given[i]); err != nil {
			return nil, err
		}
	}
	if err := h.allowPlans(ctx, &put); err != nil {
		return nil, err
	}
	ofFirstPlan := make([][]string, len(given))
	before := make([]client.EntityPlan, len(given))
	h.Machine().View(func(v *fsm.View) {
		for i := range given {
			ofFirstPlan[i] = firstPlanWarnings(ctx, v, account, &given[i])
			before[i] = wirePlan(v, account, given[i].Entity)
			var replaced any
			if before[i].Status != "none" {
				replaced = before[i]
			}
			api.Replaces(ctx, given[i].Entity, replaced)
		}
	})
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	for i := range given {
		x, err := h.readPlan(account, given[i].Entity)
		if err != nil {
			return nil, err
		}
		x.Ignored = given[i].AsOf != nil && x.AsOf != nil && put.Items[i].AsOf < x.AsOf.UnixMilli()
		if x.Ignored {
			x.Warnings = []string{"Nothing was changed, because the plan was already set by a write with a later \"as_of\" time."}
		} else {
			h.Machine().View(func(v *fsm.View) {
				x.Warnings = append(ofFirstPlan[i], planWarnings(ctx, v, account, &given[i], &x)...)
				x.Warnings = append(x.Warnings, periodWarnings(ctx, v, account, &before[i], &x)...)
			})
		}
		x.Warnings = append(x.Warnings, h.repeatWarnings(ctx, account, &put.Items[i], x.Ignored)...)
		stored = append(stored, x)
	}
	h.warnOfEarlierUsage(ctx, account, before, stored)
	return stored, nil
}

// allowAllowance judges a write of a policy: whoever edits its allowance gives credits to all of its customers.
func (h *Handlers) allowAllowance(ctx context.Context, next *access.Policy) error {
	if api.Caller(ctx).Token() != nil {
		return nil
	}
	isVendors := next.Allowance != nil || next.Default // a new default policy displaces the vendor's
	if api.Caller(ctx).IsView() && isVendors {
		return api.Forbidden("You cannot set a plan's credits or the account's default policy from an embedded view. Make this change from your backend.")
	}
	var customers []string
	h.Machine().View(func(v *fsm.View) {
		if old := access.Of(v).Allowance(next.Account, next.ID); old != nil && !old.Equal(next.Allowance) {
			for id := range v.Subscribers(next.Account, next.ID) {
				customers = append(customers, id)
			}
		}
	})
	if h.Allow(ctx, next.Account, "assignment:write", customers...) != nil {
		return api.Forbidden("To change the credits included in the plan %s, you need permission to change budgets for every customer on that plan. Ask an owner to make the change.", message.Policy(next.ID))
	}
	return nil
}

func (h *Handlers) getEntityPlan(_ context.Context, in *entityPoliciesInput) (*api.Response[client.EntityPlan], error) {
	index := h.Applied()
	x, err := h.readPlan(in.Account, in.ID)
	return &api.Response[client.EntityPlan]{Index: index, Body: x}, err
}

func (h *Handlers) readPlan(account, entity string) (x client.EntityPlan, err error) {
	_, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		if v.Entity(account, entity) == nil {
			return api.NoEntity(account, entity)
		}
		x = wirePlan(v, account, entity)
		return nil
	})
	if err != nil {
		return x, err
	}
	if p := x.Period; p != nil && (p.Overage > 0 || p.Price != "") {
		settings, err := h.Machine().InvoiceSettings(account)
		if err != nil {
			return x, err
		}
		x.Currency = cmp.Or(settings.Currency, "USD")
	}
	asOf, err := h.Machine().PlanAsOf(account, entity)
	x.AsOf = api.MomentOrNull(asOf)
	return x, err
}

type listPlanPeriodsInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listPlanPeriods(ctx context.Context, in *listPlanPeriodsInput) (*api.Response[client.List[client.PlanPeriod]], error) {
	index := h.Applied()
	after, err := api.SeqAfter(in.After)
	if err != nil {
		return nil, err
	}
	if _, err := h.readPlan(in.Account, in.ID); err != nil {
		return nil, err
	}
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	rows, next, err := h.Machine().ListClosedPeriods(in.Account, in.ID, after, in.Limit)
	page := api.ListOf(rows, api.SeqCursor(next), wirePeriod)
	page.Items = slices.DeleteFunc(page.Items, func(p client.PlanPeriod) bool { return arrivals.Predates(in.ID, p.Start.UnixMilli()) })
	return &api.Response[client.List[client.PlanPeriod]]{Index: index, Body: page}, err
}

package budgets

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// accountsPerLock bounds how long applying waits for a list of accounts.
const accountsPerLock = 512

func (h *Handlers) summaryRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/account-summaries", ID: "list-account-summaries", Tag: "accounts",
		Summary: "List the caller's accounts with spend, balance and utilization, searched and sorted", Reach: api.OfAny, Needs: api.AnyMember}, h.listAccountSummaries)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/entity-summaries", ID: "list-entity-summaries", Tag: "entities",
		Summary: "List entities, such as customers, with spend, balance and utilization, searched and sorted; archived entities are omitted",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "query.subtree"}, h.listEntitySummaries)
}

type accountSummariesInput struct {
	Search     string `query:"search" maxLength:"128" doc:"part of an id or a name, in any case"`
	Capability string `query:"capability" default:"usd" doc:"of the amounts"`
	SortBy     string `query:"sort_by" enum:"id,name,spend,balance,utilization" default:"id" doc:"rows without the amount come last; ties go by id"`
	Order      string `query:"order" enum:"asc,desc" default:"asc"`
	Limit      int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After      string `query:"after" doc:"the next cursor of the previous page"`
}

type entitySummariesInput struct {
	Account    string `path:"account"`
	EntityType string `query:"entity_type" doc:"entities of this type, at any depth; default: those directly below subtree, without keys"`
	Subtree    string `query:"subtree" doc:"only this entity and its descendants; default: the account"`
	Period     string `query:"period" enum:"current,previous" doc:"spend is of this billing period of each entity, or of this calendar month for one without. Balances are always the present ones"`
	Plan       string `query:"plan" maxLength:"128" doc:"only customers on this plan. For a policy without an allowance: the entities to which it is bound"`
	Search     string `query:"search" maxLength:"128" doc:"part of an id, a name or a metadata value, in any case"`
	Capability string `query:"capability" default:"usd" doc:"of the amounts"`
	SortBy     string `query:"sort_by" enum:"id,name,spend,balance,utilization" default:"id" doc:"rows without the amount come last; ties go by id"`
	Order      string `query:"order" enum:"asc,desc" default:"asc"`
	Limit      int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After      string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listAccountSummaries(ctx context.Context, in *accountSummariesInput) (*api.Response[client.List[client.Summary]], error) {
	page, err := h.newSummaryPage(ctx, in, "")
	if err != nil {
		return nil, err
	}
	return h.answerSummaries(ctx, page, func() { h.offerAccounts(ctx, in.Search, page) })
}

func (h *Handlers) offerAccounts(ctx context.Context, search string, page *summaryPage) {
	for ids := range slices.Chunk(h.AccountsSeen(ctx, search), accountsPerLock) {
		h.Machine().View(func(v *fsm.View) {
			for _, id := range ids {
				if root := v.Entity(id, id); root != nil {
					page.offer(v, root, v.Account(id).Name, api.Sees(ctx, v, id, "assignment:read") != nil)
				}
			}
		})
	}
}

func (h *Handlers) listEntitySummaries(ctx context.Context, in *entitySummariesInput) (*api.Response[client.List[client.Summary]], error) {
	if err := api.Caller(ctx).Screen().AllowUsage(); err != nil && in.Period == api.PeriodPrevious {
		return nil, err
	}
	root := in.Subtree
	if root == "" {
		root = in.Account
	}
	var readsMetadata, isByBinding bool
	if _, err := h.View(func(v *fsm.View) error {
		switch {
		case v.Account(in.Account) == nil:
			return api.NoAccount(in.Account)
		case v.Entity(in.Account, root) == nil:
			return api.NoEntity(in.Account, root)
		case in.EntityType != "" && v.EntityType(in.EntityType) == nil:
			return api.InvalidField("entity_type", "There is no entity type %q.", api.Shown(in.EntityType))
		}
		readsMetadata = mayRead(ctx, v, in.Account, "entity:read", root)
		if in.Plan == "" || !mayRead(ctx, v, in.Account, "policy:read", root) {
			return nil
		}
		policy := access.Of(v).Policy(in.Account, in.Plan)
		if policy == nil && mayRead(ctx, v, in.Account, "policy:read", in.Account) {
			return api.InvalidField("plan", "There is no plan or policy %q.", api.Shown(in.Plan))
		}
		isByBinding = policy != nil && policy.Allowance == nil
		return nil
	}); err != nil {
		return nil, err
	}
	page, err := h.newSummaryPage(ctx, &accountSummariesInput{Capability: in.Capability, SortBy: in.SortBy, Order: in.Order, Limit: in.Limit, After: in.After}, in.Period)
	if err != nil {
		return nil, err
	}
	if page.fenced, err = h.fencedBudgetsIn(ctx, in.Account, in.Subtree); err != nil {
		return nil, err
	}
	page.subtree = in.Subtree
	named := api.NameMatcher(in.Search)
	q := fsm.EntityQuery{Account: in.Account, Part: fsm.PartAt(in.Subtree), Type: in.EntityType}
	q.Text = strings.ToLower(strings.TrimSpace(in.Search))
	screen := api.Caller(ctx).Screen()
	if in.Plan != "" && !isByBinding {
		q.Plan = func(p *credit.CustomerPlan) bool { return presentPlan(p, screen) == in.Plan }
	}
	if page.SortBy == "balance" || page.SortBy == "utilization" {
		q.Sketcher = &page.sketcher
	}
	page.isWalkedInOrder = page.SortBy == sortByID && !page.Descending
	if page.isWalkedInOrder && page.after != nil {
		q.After = page.after.ID
	}
	offer := func(v *fsm.View, e *schema.Entity) bool {
		isChild := e.Parent == root && e.Type != schema.TypeKey
		isSelected := in.EntityType != "" || isChild
		isFound := readsMetadata || named(e.ID, e.Name)
		isBound := !isByBinding || slices.Contains(access.Of(v).BoundPolicies(in.Account, e.ID), in.Plan)
		if isSelected && !e.Archived && isFound && isBound {
			page.offer(v, e, e.Name, false)
		}
		return !page.isWalkedInOrder || !page.first.Full()
	}
	return h.answerSummaries(ctx, page, func() { h.Machine().EachEntity(q, offer) })
}

// answerSummaries completes the rows of a page.
func (h *Handlers) answerSummaries(
	ctx context.Context, page *summaryPage, offer func(),
) (*api.Response[client.List[client.Summary]], error) {
	winners, next, err := page.take(ctx, h.API, offer)
	if err != nil {
		return nil, err
	}
	var rows []builtSummary
	h.Machine().View(func(v *fsm.View) { rows = page.build(ctx, v, winners) })
	var budgets []budgetRow
	for _, r := range rows {
		if r.Row != nil {
			budgets = append(budgets, budgetRow{r.Row.Assignment, r.Row.Budget, r.Row.Start, r.Row.End})
		}
	}
	var balances []client.Balance
	if err := retryReserved(ctx, func() (err error) {
		var known api.Nodes
		h.Machine().View(func(v *fsm.View) { known = api.NodesOf(v) })
		balances, err = h.balances(ctx, budgets, known)
		return err
	}); err != nil {
		return nil, err
	}
	items := make([]client.Summary, len(rows))
	h.Machine().View(func(v *fsm.View) {
		for i, r := range rows {
			x := &items[i]
			*x = client.Summary{ID: r.Entity.ID, Name: r.Entity.Name, Type: r.Entity.Type, Capability: page.Capability, Policies: []string{}}
			if account := v.Account(r.Account); account != nil {
				x.Frozen = account.Frozen
			}
			if !r.hidden {
				x.Spend = new(r.at.Spend)
				customer := v.PlanOf(r.Account, x.ID)
				if x.Plan = presentPlan(customer, api.Caller(ctx).Screen()); x.Plan != "" {
					x.PlanStatus = customer.Status()
					if plan := access.Of(v).Policy(r.Account, x.Plan); plan != nil {
						x.PlanName = plan.Name
					}
				}
			}
			if page.Period != "" {
				x.Period = api.WirePeriod(v, r.Account, *r.period)
			}
			if r.Row != nil {
				used, limit := r.at.utilization()
				x.Balance, x.Utilization = new(r.at.balance()), new(float64(used)/float64(limit))
				x.Budget, balances = &balances[0], balances[1:]
			}
			if mayRead(ctx, v, r.Account, "entity:read", x.ID) {
				x.Metadata = r.Entity.Metadata
			}
			if mayRead(ctx, v, r.Account, "policy:read", x.ID) {
				x.Policies = access.Of(v).BoundPolicies(r.Account, r.Entity.ID)
			}
		}
	})
	return &api.Response[client.List[client.Summary]]{Index: page.index, Body: client.List[client.Summary]{Items: items, Next: api.OrNull(next)}}, nil
}

func mayRead(ctx context.Context, v *fsm.View, account string, needs people.Permission, entity string) bool {
	may := api.Sees(ctx, v, account, needs)
	return may == nil || may(entity)
}

// presentPlan returns the id of a customer's plan, or "". A cancelled plan counts until its period ends.
func presentPlan(p *credit.CustomerPlan, screen *api.Screen) string {
	switch {
	case p == nil || screen.Hides(p.Choice.Terms.Capability):
		return ""
	case p.Choice.Plan == "" && p.Period.Open:
		return p.Period.Plan
	}
	return p.Choice.Plan
}

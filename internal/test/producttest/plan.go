package producttest

import (
	"fmt"
	"maps"
	"net/http"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// planPeriod is that of the budgets of plans, and of no others. So a plan's budget needs no name of its own: to the
// oracle, a move between plans is a change of terms, which keeps the usage and leaves no moment without a limit.
const planPeriod = "2m"

// changePlan moves an entity to a new plan with one budget. With edit, it changes the entity's plan instead.
func (t *tenant) changePlan(s step) {
	b, terms := oracle.Budget{Entity: s.args[0], Metric: s.args[1], Every: planPeriod}, termsOf(s.args[2], s)
	if !t.exists(b.Entity) {
		return
	}
	terms.Backfill = true
	budget := budgetBody(b, terms)
	budget["cadence"] = client.ParseCadence(planPeriod)
	plan, policies := object{"budgets": []object{budget}}, "/entities/"+t.id(b.Entity)+"/policies"
	apply := func(setup oracle.Setup) {
		maps.DeleteFunc(setup.Written, func(old oracle.Budget, _ oracle.Terms) bool { return old.Entity == b.Entity && old.Every == planPeriod })
		setup.Written[b] = terms
	}
	var bound client.EntityPolicies
	t.insist(http.MethodGet, t.path(policies), nil, &bound)
	if isOwnAdmin := t.actor.reach == oracle.Reach(b.Entity); isOwnAdmin && len(bound.Policies) == 0 {
		return // they would add a restriction of their own, which they may lift
	}
	if s.has("edit") && len(bound.Policies) > 0 {
		t.change(http.MethodPut, "/policies/"+bound.Policies[0], plan, apply)
		return
	}
	id := fmt.Sprint("plan-", len(list[struct{}](t, "/policies")))
	t.insist(http.MethodPut, t.path("/policies/"+id), plan, nil)
	t.change(http.MethodPut, policies, object{"policies": []string{id}}, apply)
}

// addPlan adds a change of plan. Mostly the metric stays, so that the budget does.
func (g *generator) addPlan() {
	metric, limit := g.limit()
	s := newStep("plan", pick(g, "web", "web", "kim", "k1"), metric, limit)
	sometimes(25, "edit", "")(g, s)
	sometimes(15, "soft", "")(g, s)
	sometimes(20, "as", "project_admin")(g, s)
	g.add(s)
}

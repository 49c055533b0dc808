package keys

import (
	"context"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// FirstPlan is the plan that a sign-up gives to a customer who has never had one.
type FirstPlan struct {
	// Put and Borrowed belong in the sign-up's command.
	Put      fsm.PlanPut
	Borrowed []string

	account  string
	given    client.EntityPlan
	warnings []string // about what the customer had before
}

// PrepareFirstPlan refuses a plan that the caller may not hand out. The customer need not exist yet, and the caller must
// judge the right to set its budgets.
func (h *Handlers) PrepareFirstPlan(ctx context.Context, customer *schema.Entity, given client.EntityPlan) (*FirstPlan, error) {
	given.Entity = customer.ID
	item, err := domainPlan("", &given)
	if err != nil {
		return nil, err
	}
	put := fsm.PutPlans{Account: customer.Account, Items: []fsm.PlanPut{item}}
	if put.Borrowed, err = h.borrowedPlans(ctx, &put); err != nil {
		return nil, err
	}
	first := &FirstPlan{Put: item, Borrowed: put.Borrowed, account: put.Account, given: given}
	author := h.author(ctx, put.Account)
	h.Machine().View(func(v *fsm.View) {
		chain := append([]string{customer.ID}, access.Chain(v, put.Account, customer.Parent)...)
		change := planChange{v: v, put: &put, item: &item, author: author, chain: chain}
		first.Put.Authors = change.authors()
		if v.Entity(put.Account, customer.ID) != nil {
			first.warnings = firstPlanWarnings(ctx, v, put.Account, &given)
		}
	})
	return first, nil
}

// WarningsOfFirstPlan returns the warnings that a PUT of the plan would have had. Call it after the write.
func (h *Handlers) WarningsOfFirstPlan(ctx context.Context, first *FirstPlan) ([]string, error) {
	x, err := h.readPlan(first.account, first.given.Entity)
	if err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) {
		x.Warnings = append(first.warnings, planWarnings(ctx, v, first.account, &first.given, &x)...)
	})
	x.Warnings = append(x.Warnings, h.repeatWarnings(ctx, first.account, &first.Put, false)...)
	stored := []client.EntityPlan{x}
	h.warnOfEarlierUsage(ctx, first.account, []client.EntityPlan{{Status: "none"}}, stored)
	return stored[0].Warnings, nil
}

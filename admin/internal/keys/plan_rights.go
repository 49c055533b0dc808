package keys

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/internal/message"
)

// A plan's restrictions are left only from as high up as they were set, or in exchange for another plan from above.
// That also holds for a pending plan, which has no binding yet. The successor in an exchange counts as set from the same
// height, or two steps would do what one may not.

// allowPlans judges the bindings that some plans make and remove, now or later. It gives the command its borrowed plans
// and its authors.
func (h *Handlers) allowPlans(ctx context.Context, put *fsm.PutPlans) (err error) {
	if api.Caller(ctx).Actor().Type == fsm.ActorEmbed {
		return api.Forbidden("An embedded view cannot set a plan, because a plan grants credits. Set it from your backend.")
	}
	if put.Borrowed, err = h.borrowedPlans(ctx, put); err != nil {
		return err
	}
	author := h.author(ctx, put.Account)
	var changes []bindingChange
	for i := range put.Items {
		item := &put.Items[i]
		h.Machine().View(func(v *fsm.View) {
			c := newPlanChange(v, put, item, author)
			changes = append(changes, c.removals()...)
			err = c.allowPending()
			item.Authors = c.authors()
		})
		if err != nil {
			return err
		}
	}
	if api.Caller(ctx).IsBackend() { // it speaks for the vendor, so it ends any customer's plan
		return nil
	}
	return h.allowBindings(ctx, put.Account, changes)
}

// borrowedPlans returns the plans of a command that the caller may bind but not change.
func (h *Handlers) borrowedPlans(ctx context.Context, put *fsm.PutPlans) (borrowed []string, _ error) {
	if api.Caller(ctx).IsBackend() { // its bindings count as the account's
		return nil, nil
	}
	isJudged := map[string]bool{"": true}
	for _, item := range put.Items {
		for _, id := range plansOf(&item.Request) {
			if isJudged[id] {
				continue
			}
			isJudged[id] = true
			its, err := h.borrowed(ctx, put.Account, id)
			if err != nil {
				return nil, err
			}
			borrowed = append(borrowed, its...)
		}
	}
	return borrowed, nil
}

// plansOf returns the present plan and then any pending one. A cancellation is "".
func plansOf(r *plan.Request) []string {
	if r.Then == nil {
		return []string{r.Choice.Plan}
	}
	return []string{r.Choice.Plan, r.Then.Choice.Plan}
}

// planChange is a write of one customer's plans. It is valid within its view. A rank is an index in chain, or -1.
type planChange struct {
	v      *fsm.View
	put    *fsm.PutPlans
	item   *fsm.PlanPut
	author *access.Author
	stored credit.CustomerPlan // zero: the customer has had none
	chain  []string
}

func newPlanChange(v *fsm.View, put *fsm.PutPlans, item *fsm.PlanPut, author *access.Author) *planChange {
	c := &planChange{v: v, put: put, item: item, author: author, chain: access.Chain(v, put.Account, item.Entity)}
	if stored := v.PlanOf(put.Account, item.Entity); stored != nil {
		c.stored = *stored
	}
	return c
}

func (c *planChange) policy(id string) *access.Policy {
	return access.Of(c.v).Policy(c.put.Account, id)
}

// isFromAbove reports whether a plan is fit for an exchange. One that only observes would restrict nothing.
func (c *planChange) isFromAbove(id string) bool {
	p := c.policy(id)
	return p != nil && !p.Observe && slices.Contains(c.put.Borrowed, id)
}

// restricts reports whether a plan has more than amounts and rates.
func (c *planChange) restricts(id string) bool {
	p := c.policy(id)
	return p != nil && !p.OnlyLimits(c.v.Version())
}

// storedRank returns from where one of the stored plans was set. It may also have been bound by hand.
func (c *planChange) storedRank(id string) int {
	binding, _ := access.Of(c.v).Binding(c.put.Account, id, c.item.Entity)
	return max(slices.Index(c.chain, c.stored.Authors.SetAt(id)), slices.Index(c.chain, binding.SetAt))
}

// ownRank returns from where the caller sets a plan.
func (c *planChange) ownRank(id string) int {
	p := c.policy(id)
	if p == nil {
		return -1
	}
	return slices.Index(c.chain, c.author.SetAt(p, c.chain))
}

// removals returns the ends of the present plan's binding, one for each plan that takes its place.
func (c *planChange) removals() (all []bindingChange) {
	present := c.stored.Choice.Plan
	for _, id := range plansOf(&c.item.Request) {
		if present != "" && present != id {
			all = append(all, bindingChange{policy: present, entity: c.item.Entity, swapped: c.isFromAbove(id)})
		}
	}
	return all
}

// allowPending refuses a write that drops or puts off the restrictions of a pending plan from above.
func (c *planChange) allowPending() error {
	then := c.stored.Then
	if then == nil || !c.restricts(then.Choice.Plan) {
		return nil
	}
	pending := then.Choice.Plan
	rank := c.storedRank(pending)
	if rank <= c.ownRank(pending) {
		return nil
	}
	successors := plansOf(&c.item.Request)
	if next := c.item.Request.Then; next != nil && next.At <= then.At { // the first plan ends in time
		successors = successors[1:]
	}
	for _, id := range successors {
		if id != pending && !c.isFromAbove(id) {
			const format = "%s is scheduled to move to the plan %s, and an admin at a higher level scheduled that change. Keep the scheduled change, or ask an admin who can change policies in %s."
			return api.Forbidden(format, message.Entity(c.item.Entity), message.Policy(pending), message.Entity(c.chain[rank]))
		}
	}
	return nil
}

// authors returns from where each of the new plans counts as set.
func (c *planChange) authors() (all credit.PlanAuthors) {
	for _, id := range slices.Compact(plansOf(&c.item.Request)) {
		rank := c.ownRank(id)
		for _, held := range plansOf(&c.stored.Request) {
			isExchange := c.restricts(held) && c.isFromAbove(id)
			if held == id || isExchange {
				rank = max(rank, c.storedRank(held))
			}
		}
		if rank >= 0 {
			all = append(all, credit.PlanAuthor{Plan: id, SetAt: c.chain[rank]})
		}
	}
	return all
}

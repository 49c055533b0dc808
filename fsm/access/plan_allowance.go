package access

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A policy's allowance reaches a customer only through fsm.PutPlans, which also binds the policy. That binding is the
// plan's: no other command removes it, and the policy keeps an allowance while it has such customers.

// Allowance implements fsm.PolicySource.
func (s *State) Allowance(account, policy string) *plan.Allowance {
	if p := s.Policy(account, policy); p != nil {
		return p.Allowance
	}
	return nil
}

// HasPricedPlan reports whether any plan of an account has a price above 0, for a seat or for overage.
func (s *State) HasPricedPlan(account string) bool {
	if s == nil {
		return false
	}
	for id, p := range s.policies {
		if id.Account != account || p.Allowance == nil {
			continue
		}
		if p.Allowance.Price.Millionths > 0 || p.Allowance.OveragePrice.Millionths > 0 {
			return true
		}
	}
	return false
}

// ObservesUntil implements fsm.PolicySource.
func (s *State) ObservesUntil(account, policy string) int64 {
	switch p := s.Policy(account, policy); {
	case p == nil:
		return 0
	case p.Observe:
		return schema.Forever
	default:
		return p.ObservedUntil
	}
}

// Budgets implements fsm.PolicySource.
func (s *State) Budgets(account, policy string) []schema.Assignment {
	if p := s.Policy(account, policy); p != nil {
		return p.Budgets
	}
	return nil
}

// Swap implements fsm.PolicySource. It cannot be refused, so a plan may be one policy more than MaxBound.
func (s *State) Swap(v fsm.ModuleView, entity schema.EntityID, from string, to *credit.CustomerPlan) (swap fsm.Plan) {
	author := &Author{Policies: []string{to.Authors.SetAt(to.Bound)}}
	b := binder{s: s, v: v, borrowed: to.Borrowed, author: author, spread: spread{s: s, v: v, plan: &swap}}
	if _, isBound := s.Binding(entity.Account, from, entity.ID); isBound {
		b.unbind(s.Policy(entity.Account, from), entity.ID)
	}
	if p := s.Policy(entity.Account, to.Bound); p != nil && b.bind(p, entity.ID) {
		b.spread.set(p, entity.ID)
	}
	b.spread.keepUsage()
	swap.Do = b.do
	return swap
}

// IsPlanOf reports whether a policy is bound to an entity as its plan.
func IsPlanOf(v fsm.ModuleView, account, policy, entity string) bool {
	customer := v.PlanOf(account, entity)
	return customer != nil && customer.Bound == policy
}

func checkAllowance(f *schema.Faults, a *plan.Allowance, v fsm.ModuleView) {
	if a == nil {
		return
	}
	if v.Capability(a.Capability) == nil {
		f.Add("allowance.capability", "There is no metric %q. Choose an existing metric, or create it first.", a.Capability)
	}
	if a.Amount < 0 {
		f.Add("allowance.amount", "The allowance cannot be negative. Enter 0 or more.")
	}
	if a.RollOver < 0 {
		f.Add("allowance.roll_over", "The rollover cannot be negative. Enter 0 or more.")
	}
	f.Cadence("allowance.cadence", a.Cadence)
	switch {
	case a.Cadence.Every == schema.EveryNever:
		f.Add("allowance.cadence", "An allowance must renew. Choose a period such as monthly, or give credits instead.")
	case a.Cadence.Anchored:
		f.Add("allowance.cadence.anchor", "A plan cannot have a fixed renewal date, because it renews on each customer's own billing day. Remove the date from the plan.")
	case f.Err() == nil && fsm.MostSeats(&plan.Choice{Terms: *a}) == 0:
		f.Add("allowance", "The allowance, its rollover or its price is too large. Enter a smaller amount.")
	}
}

// checkSubscribers refuses an allowance that some of a plan's customers cannot have. next is nil if it is removed.
func checkSubscribers(v fsm.ModuleView, old *Policy, next *plan.Allowance) *schema.Error {
	if old == nil || old.Allowance == nil || old.Allowance.Equal(next) {
		return nil
	}
	keepsMetric := next != nil && next.Capability == old.Allowance.Capability
	losesPrice := old.Allowance.LosesOveragePrice(next) && !v.Old(replay.OverageOutlivesItsPrice)
	for customer, choice := range v.Subscribers(old.Account, old.ID) {
		if !keepsMetric {
			return conflict("The plan %s has current or upcoming customers, so you cannot remove its allowance of %s. "+
				"Move those customers to another plan first.", message.Policy(old.ID), message.Metric(old.Allowance.Capability))
		}
		if losesPrice && v.PlanOf(old.Account, customer).PermitsOverageOn(old.ID) {
			return conflict("You cannot remove the overage price from the plan %s while its customers are allowed overage. Set their overage limits to 0 first. To make overage free instead, set the price to 0.", message.Policy(old.ID))
		}
		choice.Terms = *next
		if choice.Quantity > fsm.MostSeats(&choice) {
			return conflict("The allowance or price is too large for the number of seats that one customer has on the plan %s. Enter a smaller amount, or create a separate plan with the new amount.", message.Policy(old.ID))
		}
	}
	return nil
}

// dateAllowance notes when a policy's allowance was last edited, and reports whether customers have other terms now.
func dateAllowance(old, next *Policy, now int64) (isEdited bool) {
	switch {
	case next.Allowance == nil:
		return false
	case old != nil && old.Allowance.Equal(next.Allowance):
		next.Allowance = old.Allowance
		return false
	}
	next.Allowance.EditedAt = now
	return old != nil && old.Allowance != nil
}

// LosesOveragePrice reports whether a customer's overage has a price, and would have none on another plan.
func LosesOveragePrice(v fsm.ModuleView, account, customer, to string) bool {
	present, next := v.PlanOf(account, customer), Of(v).Allowance(account, to)
	if present == nil || next == nil || next.OveragePrice.Known {
		return false
	}
	if hasCancelled := present.Choice.Plan == ""; hasCancelled {
		return present.Period.OveragePrice.Known
	}
	return Of(v).Allowance(account, present.Choice.Plan).LosesOveragePrice(next)
}

// observedUntil returns the ObservedUntil of a policy that replaces old, which may be nil.
func observedUntil(v fsm.ModuleView, old, next *Policy) int64 {
	switch {
	case old == nil || v.Old(replay.ObservingPlansRefuse):
		return 0
	case old.Observe && !next.Observe && old.Allowance != nil:
		return v.Now()
	}
	return old.ObservedUntil
}

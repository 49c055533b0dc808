package enforcer

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// The hazard: a retried check leaves two reservations with one event on expiry, and nobody knows which is the call's.
// If the first to expire took the id, the other would free room that the call has spent.
//
// So the line under that id has the most of each amount, and of each budget, that any of them held.

// mergeLapse deals with an event on expiry whose id is taken. If it cannot yet, it leaves the item without an outcome.
func (e *Enforcer) mergeLapse(ctx context.Context, it *IngestItem) {
	undecided := e.ship.has(it.Event)
	if held, err := e.standingEvent(it.Event); err != nil {
		undecided = true
	} else if held != nil && !hasAllOf(held, it.Event) {
		_, err := e.replaceLine(ctx, held, mostOf(it.Event, held))
		undecided = err != nil
	}
	if undecided {
		it.Code, it.Outcome = "", 0
	}
}

// hasAllOf reports whether a has at least each amount and each charge of b.
func hasAllOf(a, b *fsm.Event) bool {
	for _, q := range b.Usage {
		if q.Amount > 0 && !slices.ContainsFunc(a.Usage, func(o fsm.Quantity) bool { return o.Capability == q.Capability && o.Amount >= q.Amount }) {
			return false
		}
	}
	for _, c := range b.Charges {
		if at := chargeOf(a, c.Budget); at < 0 || a.Charges[at].Amount < c.Amount {
			return false
		}
	}
	return true
}

// chargeOf returns the index of an event's charge to a budget, or −1.
func chargeOf(ev *fsm.Event, budget fsm.BudgetKey) int {
	return slices.IndexFunc(ev.Charges, func(c fsm.Charge) bool { return c.Budget == budget })
}

// mostOf returns a, with each amount and charge that is larger in b.
func mostOf(a, b *fsm.Event) fsm.Event {
	most := *a
	if hasAllOf(a, b) {
		return most
	}
	most.Usage, most.Charges = slices.Clone(a.Usage), slices.Clone(a.Charges)
	most.Pricing, most.Billing = nil, nil // no price gives this cost
	for _, q := range b.Usage {
		most.Usage = addQuantity(most.Usage, q.Capability, q.Amount)
	}
	for _, c := range b.Charges {
		if at := chargeOf(a, c.Budget); at >= 0 {
			most.Charges[at].Amount = max(most.Charges[at].Amount, c.Amount)
		} else if len(most.Charges) < fsm.MaxCallAssignments {
			most.Charges = append(most.Charges, c)
		}
	}
	return most
}

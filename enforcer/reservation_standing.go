package enforcer

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A standing reservation is kept in case a call begins, as for the next response of a voice session. It may be renewed for hours.
//
// The hazard: whoever is refused because of reservations cannot tell whether to wait. A running call soon leaves most of its
// amount, and a standing one never does. So the refusal of a standing check says how much of the budget stands. It counts rows
// alone, as its proof does (rule N2), so it asks no other node. A standing reservation holds like any other.

func isStanding(row *schema.Reservation) bool { return hasFlag(row.Caller, callerStanding) }

// heldOn returns what some of the rows hold of a budget.
func (e *Enforcer) heldOn(b lease.BudgetKey, counts func(*schema.Reservation) bool) (sum int64) {
	e.m.View(func(v *fsm.View) {
		for row, amount := range v.ReservationsOn(b) {
			if counts(row) {
				sum += amount
			}
		}
	})
	return sum
}

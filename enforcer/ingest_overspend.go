package enforcer

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Why an event has passed a limit, besides the causes that a gateway names.
const (
	OverspentUnreserved = "unreserved"
	OverspentSilentNode = "silent_node"
	OverspentOtherwise  = "other" // a lowered limit, another call's overrun, or a caller that does not say
)

// OverspendCause returns why an event may have passed a limit. A gateway says so in the metadata; see client.Overrun.
// wasSilent says that the leases of the event's node were freed before the log had the event.
func OverspendCause(e *schema.Event, wasSilent bool) string {
	switch cause, _, _ := strings.Cut(e.Metadata["bursar.overrun"], " "); {
	case wasSilent && e.Reservation != "":
		return OverspentSilentNode
	case cause == "input", cause == "output", cause == "tools", cause == "price":
		return cause
	case e.Reservation == "":
		return OverspentUnreserved
	}
	return OverspentOtherwise
}

// Overspent names a sum of what was charged beyond hard limits.
type Overspent struct{ Capability, Cause string }

// maxOverspentBudgets bounds the sums that wait for their capability. Further ones are not counted.
const maxOverspentBudgets = 10_000

// overspend adds up what this node's events were charged beyond hard limits. The log's observer cannot read the state,
// so a budget's capability is looked up when the sums are read.
type overspend struct {
	mu     sync.Mutex
	recent map[overspentBudget]int64
	sums   map[Overspent]float64
}

type overspentBudget struct {
	assignment uint64
	cause      string
}

// beyondLimits returns how much of each charge of a batch was beyond a hard limit; usually nil.
func beyondLimits(c *fsm.Changes) (beyond map[*lease.Charge]int64) {
	var over map[lease.BudgetKey]int64
	for i := range c.Budgets {
		if b := &c.Budgets[i]; b.Leased && !b.Open && b.Used > b.Limit {
			if over == nil {
				over, beyond = map[lease.BudgetKey]int64{}, map[*lease.Charge]int64{}
			}
			over[b.Key] = b.Used - b.Limit
		}
	}
	if over == nil {
		return nil
	}
	for _, ev := range slices.Backward(c.Events) {
		for i := range ev.Charges {
			l := &ev.Charges[i]
			if amount := min(l.Amount, over[l.Budget]); amount > 0 {
				beyond[l], over[l.Budget] = amount, over[l.Budget]-amount
			}
		}
	}
	return beyond
}

func (o *overspend) add(cause string, charges []lease.Charge, beyond map[*lease.Charge]int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.recent == nil {
		o.recent = map[overspentBudget]int64{}
	}
	for i := range charges {
		key, amount := overspentBudget{charges[i].Budget.Assignment, cause}, beyond[&charges[i]]
		if _, known := o.recent[key]; amount > 0 && (known || len(o.recent) < maxOverspentBudgets) {
			o.recent[key] = min(o.recent[key]+amount, schema.MaxAmount)
		}
	}
}

// Overspent returns what the events that this node has accepted since its start were charged beyond hard limits.
func (e *Enforcer) Overspent() map[Overspent]float64 {
	o := &e.overspend
	o.mu.Lock()
	recent := o.recent
	o.recent = nil
	o.mu.Unlock()

	sums := map[Overspent]float64{}
	e.m.View(func(v *fsm.View) { // not under mu: the observer takes that while it has the state
		for key, amount := range recent {
			if a := v.AssignmentByNum(key.assignment); a != nil && !v.IsObserved(a) {
				sums[Overspent{a.Capability, key.cause}] += float64(amount)
			}
		}
	})
	o.mu.Lock()
	defer o.mu.Unlock()
	for key, amount := range o.sums {
		sums[key] += amount
	}
	o.sums = sums
	return maps.Clone(sums)
}

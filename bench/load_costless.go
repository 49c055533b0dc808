package bench

import (
	"context"
	"fmt"

	"github.com/bursar-dev/bursar/client"
)

// The hazard: a check without a cost is allowed as "ok" by a budget of dollars or credits that has anything left. It reserves
// nothing there and needs no lease, so it is faster than a real call.
//
// Its decision lists no remaining amount. Neither does that of an unlimited or an observed budget, so each such caller is
// asked about once more after the run.

// countCostless adds the checks that have met only budgets whose amount they do not give to the ungoverned calls.
func (r *loadRun) countCostless(ctx context.Context, rep *LoadReport) error {
	for caller := range r.withoutRemaining {
		calls := r.withoutRemaining[caller].Load()
		if calls == 0 {
			continue
		}
		check := r.checkToExplain(caller)
		decision, err := r.Data.Check(ctx, check)
		if err != nil {
			return fmt.Errorf("could not find out whether a budget has counted the checks: %w", err)
		}
		if meetsOnlyUnknownCosts(check, decision) {
			rep.Ungoverned += calls
		}
	}
	return nil
}

// checkToExplain returns a caller's check in a form that lists its budgets and uses up nothing.
func (r *loadRun) checkToExplain(caller int) (c client.CheckRequest) {
	if len(r.Checks) > 0 {
		c = r.Checks[caller]
	} else {
		c.Account = r.Account
		c.Entities = []string{r.Callers[caller]}
		c.Usage = client.Usage{"requests": 1, "tokens": loadCallTokens}
	}
	c.ReserveTTLMS = 0
	c.Explain = true
	c.Quiet = true
	c.Repeated = true
	return c
}

// meetsOnlyUnknownCosts reports whether all budgets of a check count a cost that the check neither gives nor has a price for.
func meetsOnlyUnknownCosts(check client.CheckRequest, d *client.CheckResponse) bool {
	_, givesDollars := check.Usage["usd"]
	if d.Priced || givesDollars {
		return false
	}
	for _, budget := range d.Chain {
		_, isDerived := d.Derived[budget.Capability]
		_, isGiven := check.Usage[budget.Capability]
		countsCost := isDerived || budget.Capability == "usd"
		if isGiven || !countsCost {
			return false
		}
	}
	return len(d.Chain) > 0
}

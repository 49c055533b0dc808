package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// habit is what the callers of an everyday workload do. They take turns, so each one's calls are spread over the run.
//
// These workloads show which share of checks a node decides alone:
//
//	bursar bench load --nodes 3 --round-trip 40ms --workload developers --rate 30 --duration 20s --warm-up 0s
type habit struct {
	least, most int64         // that a call reserves; it is charged 65 to 100 % of that
	calls       int           // of one caller; 0: one each pause
	pause       time.Duration // between two calls of a caller who has been at every node before the run
	daily       int64         // each caller's budget, or
	credits     int64         // each caller's credit grant, or
	perMinute   int64         // each caller's rate limit of requests
}

const cent = 10_000_000 // of the capability usd

// habits are the everyday workloads, by name.
var habits = map[string]*habit{
	"developers":   {least: 5 * cent, most: 100 * cent, calls: 43, daily: 2_000 * cent}, // on average, a call or two are left
	"prepaid":      {least: 2 * cent, most: 10 * cent, calls: 3, credits: 1_000 * cent},
	"rate-limited": {least: 5 * cent, most: 5 * cent, pause: 20 * time.Second, perMinute: 60},
}

// draw returns what a call reserves and what it is charged.
func (h *habit) draw(rng *rand.Rand) (reserved, charged int64) {
	reserved = h.least + rng.Int64N(h.most-h.least+1)
	return reserved, reserved * (65 + rng.Int64N(36)) / 100
}

// everydayCallers returns how many callers the run's calls take.
func (l *Load) everydayCallers() int {
	h := l.Workload.habit
	if h.calls == 0 {
		return l.Rate * int(h.pause.Seconds())
	}
	return (l.openCalls() + h.calls - 1) / h.calls
}

func (l *Load) validateEveryday() error {
	switch {
	case !l.Workload.Everyday():
	case l.usesOwnSetup():
		return fmt.Errorf("--workload %s makes its own callers: leave out --entity and --checks", l.Workload)
	case l.Skew == SkewZipf || l.Skew == SkewHot:
		return fmt.Errorf("--workload %s has its callers take turns: leave out --skew", l.Workload)
	case l.Rate == 0:
		return fmt.Errorf("--workload %s has no closed loop: give a --rate", l.Workload)
	case l.everydayCallers() > maxCallers:
		return fmt.Errorf("--workload %s would need %d callers, and %d is the most: lower --rate or --duration", l.Workload, l.everydayCallers(), maxCallers)
	}
	return nil
}

// makeEverydayAccount makes a new account whose callers have the limits of the habit, and returns them.
func (l *Load) makeEverydayAccount(ctx context.Context) (callers []string, err error) {
	h := l.Workload.habit
	l.Ladder = Ladder{Entities: l.everydayCallers(), Depth: minDepth}
	s := setup{account: l.Account, types: []client.EntityType{{ID: typeCaller, Name: typeCaller}}, entities: l.Ladder.entities(l.Account), progress: l.Setup}
	for _, e := range s.entities {
		callers = append(callers, e.ID)
		budget := client.Assignment{Entity: e.ID, Capability: "usd", Limit: &h.daily, Enforcement: "hard", Cadence: client.Cadence{Every: "day"}}
		if h.credits > 0 {
			budget.Cadence.Every = "never"
		}
		if h.perMinute == 0 {
			s.budgets = append(s.budgets, budget)
		}
	}
	err = s.createAccount(ctx, l.Admin)
	if err == nil && h.credits > 0 {
		err = l.grantCredits(ctx, h.credits)
	}
	if err == nil && h.perMinute > 0 {
		_, err = l.Admin.PutPolicy(ctx, l.Account, client.Policy{
			ID: "each", Default: true, RateLimits: []client.RateLimit{{Capability: "requests", Every: "minute", Limit: h.perMinute, Per: "member"}},
		})
	}
	if err != nil {
		return nil, fmt.Errorf("making the account: %w", err)
	}
	return callers, nil
}

// grantWorkers is how many credit grants are made at once.
const grantWorkers = 32

// grantCredits gives every budget of the account a grant.
func (l *Load) grantCredits(ctx context.Context, amount int64) error {
	var budgets []string
	for a, err := range l.Admin.Assignments(ctx, l.Account, client.AssignmentFilter{}) {
		if err != nil {
			return err
		}
		budgets = append(budgets, a.ID)
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	_, _ = openLoop(ctx, len(budgets), grantWorkers, pace, func(int) time.Duration { return 0 }, func(_, i int, _ time.Time) {
		if _, err := l.Admin.PutCreditGrant(ctx, l.Account, budgets[i], client.CreditGrant{ID: "pack", Amount: amount}); err != nil {
			fail(err)
		}
	})
	return context.Cause(ctx)
}

// visitNodes has each caller make one call at every node, one pause before its first call of the run.
func (r *loadRun) visitNodes(ctx context.Context) error {
	h, nodes := r.Workload.habit, len(r.Endpoints)
	if h == nil || h.pause == 0 {
		return nil
	}
	var failed atomic.Int64
	n := len(r.sender.callers) * nodes
	_, err := openLoop(ctx, n, r.InFlight, pace, func(i int) time.Duration { return h.pause / time.Duration(n) * time.Duration(i) }, func(w, i int, _ time.Time) {
		c := &r.workers[w].call
		c.caller = i / nodes
		if r.sender.checkDollars(c, h.least, false); r.sender.send(c, KindCheck, i).failed() {
			failed.Add(1)
		}
	})
	if failed.Load() == int64(n) {
		err = errors.Join(err, errors.New("no node has decided a call"))
	}
	return err
}

package enforcer

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/access"
)

// decideLimited takes what a call costs from its rate limits, all or none, and then lets the
// budgets decide. A call that the budgets refuse has cost nothing.
func (e *Enforcer) decideLimited(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time) error {
	if len(sc.claims)+len(sc.watched) == 0 {
		return e.decide(ctx, c, d, sc, ap, at)
	}
	refused, wait, err := e.rates.take(ctx, sc.claims, at, at.Add(e.wait(c)))
	if err != nil {
		return err
	}
	if refused >= 0 {
		e.limited(d, &sc.claims[refused], sc.claimed[refused], wait)
		return nil
	}
	e.observeLimits(ctx, c, sc, at)
	if sc.outdated(e, ap) { // it may have waited for the leader's word
		rate.Return(sc.claims)
		return errOutdated
	}
	if err := e.decide(ctx, c, d, sc, ap, at); err != nil || !d.Allowed || c.asked {
		rate.Return(sc.claims)
		return err
	}
	rate.Spend(sc.claims)
	return nil
}

// limitPatience is how long a call waits for the leader's word on a rate limit that cannot change
// whether the call is refused.
const limitPatience = 50 * time.Millisecond

// limitedBefore asks the rate limits of the policies before the one whose lists refuse a call, so that
// the answer names the first policy that refuses. d has the refusal by the lists, which stands if the
// leader does not answer.
func (e *Enforcer) limitedBefore(ctx context.Context, c *Call, d *Decision, sc *scratch, by int, at time.Time) error {
	sc.bound = sc.bound[:by]
	if err := e.countLimits(c, sc); err != nil || len(sc.claims) == 0 {
		return err
	}
	refused, wait, err := e.rates.take(ctx, sc.claims, at, at.Add(limitPatience))
	switch {
	case err != nil:
	case refused >= 0:
		e.limited(d, &sc.claims[refused], sc.claimed[refused], wait)
	default:
		rate.Return(sc.claims)
	}
	return nil
}

// observeLimits tries the rate limits of policies that only observe. They have buckets of their own,
// which nothing else is refused by. What has room there is taken, so that the next call finds less. A
// call waits for limitPatience at most, and what nobody knows by then is not counted.
func (e *Enforcer) observeLimits(ctx context.Context, c *Call, sc *scratch, at time.Time) {
	for i := range sc.watched {
		if len(sc.claims) == maxCallLimits {
			return
		}
		claim, by := sc.watched[i:i+1], sc.watchedBy[i]
		switch refused, _, err := e.rates.take(ctx, claim, at, at.Add(limitPatience)); {
		case err != nil:
		case refused >= 0:
			e.observed(c, sc, Refusal{Code: CodeRateLimited, Policy: by.bound.rules.ID, BoundTo: by.bound.to, Detail: by.limiter.reached(&claim[0])})
		default:
			sc.claims, sc.claimed = append(sc.claims, claim[0]), append(sc.claimed, by)
		}
	}
}

// limited fills the answer to a call that a rate limit has no room for.
func (e *Enforcer) limited(d *Decision, c *rate.Claim, by claimed, wait int64) {
	p, l := by.bound.rules, by.limiter
	d.Code, d.RetryAfter, d.Policy, d.BoundTo, d.Detail = CodeRateLimited, wait, p.ID, by.bound.to, l.reached(c)
	if l.rule == nil {
		d.RetryAfter, d.ConcurrencyLimited = concurrentRetry, true
	}
}

// reached says in words why the limit has no room for a claim.
func (l *limiter) reached(c *rate.Claim) string {
	switch {
	case l.rule == nil:
		return fmt.Sprintf("the concurrency limit of %d calls is reached", l.limit.Burst)
	case c.Amount > l.limit.Burst:
		return fmt.Sprintf("%d %s exceed the rate limit's burst of %d", c.Amount, l.rule.Capability, l.limit.Burst)
	}
	return fmt.Sprintf("the limit of %d %s %s is reached", l.rule.Limit, l.rule.Capability, everyWords[l.rule.Every])
}

// concurrentRetry is how many milliseconds a caller should wait for other calls to end. Nobody knows
// when they do.
const concurrentRetry = 1_000

var everyWords = map[access.Every]string{"second": "a second", "minute": "a minute", "hour": "an hour", "day": "a day"}

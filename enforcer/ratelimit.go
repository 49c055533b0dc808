package enforcer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/amount"
)

// limiter is one rate limit of a bound policy, or the policy's cap on concurrent calls.
type limiter struct {
	rule    *access.RateLimit // nil: this is the cap
	unit    uint32            // number of the limited capability
	per     access.Per
	key     rate.Key // of the binding's bucket; the keys of buckets for one key or member are made from it
	limit   rate.Limit
	shared  atomic.Pointer[rate.Pool] // the pool of the binding's bucket
	request bool                      // it limits requests, which a check counts at once
}

// permits stands for a capability in the keys of buckets for concurrent calls.
const permits = "permits"

func (e *Enforcer) limitersOf(p *access.Policy, to string, per access.Per) []limiter {
	if len(p.RateLimits) == 0 && p.Concurrent == 0 {
		return nil
	}
	all, binding := make([]limiter, len(p.RateLimits), len(p.RateLimits)+1), rate.KeyOf(p.Account, p.ID, to)
	if p.Observe { // what it counts is nothing that the policy takes once it is enforced
		binding = rate.KeyOf(p.Account, p.ID, to, "observed")
	}
	for i := range p.RateLimits {
		r, l := &p.RateLimits[i], &all[i]
		l.rule, l.unit, l.per, l.request = r, e.units.number(r.Capability), per, r.Capability == schema.CapRequests
		if r.Per != "" {
			l.per = r.Per
		}
		l.limit = rate.Limit{Amount: r.Limit, Every: access.Periods[r.Every], Burst: r.Burst, Version: p.Version}
		l.key = binding.For([]byte(r.Capability + " " + string(r.Every) + " " + string(l.per)))
	}
	if p.Concurrent > 0 {
		all = append(all, limiter{per: per, key: binding.For([]byte(permits)), limit: rate.Limit{Burst: p.Concurrent, Version: p.Version}})
	}
	return all
}

// pool returns the node's pool of the bucket for this call. The path begins with the key, if the
// call has one. It returns nil if too many pools are in use.
func (l *limiter) pool(e *Enforcer, b *bound, sc *scratch, member string) *rate.Pool {
	subject := ""
	switch l.per {
	case access.PerMember:
		subject = member
	case access.PerKey:
		if first := sc.path[0]; first.isChild() { // else each child would begin a new limit
			subject = first.key().Top
		} else if first.provisioned { // else each name that a caller makes up would begin a new limit
			subject = first.id
		}
	}
	if !b.rules.Observe && sc.observesAt(b.to) { // a bucket of its own leaves no debt to the enforced one
		sc.subject = append(append(sc.subject[:0], subject...), "\x00observed"...)
		return e.rates.node.PoolFor(l.key, sc.subject, l.limit)
	}
	if subject != "" && subject != b.to {
		sc.subject = append(sc.subject[:0], subject...)
		return e.rates.node.PoolFor(l.key, sc.subject, l.limit)
	}
	p := l.shared.Load()
	if p == nil || p.Gone() {
		p = e.rates.node.Pool(l.key, l.limit)
		l.shared.Store(p)
	}
	return p
}

// countLimits collects what the rate limits of the call's policies cost it. Those that are only
// observed go to sc.watched.
func (e *Enforcer) countLimits(c *Call, sc *scratch, isStrict bool) error {
	// A released reservation has given its tokens back, so a repeated one claims tokens again. But a strict call's worst
	// case is no estimate of them.
	isStrictWorstCase := isStrict && len(c.Estimate) > 0
	claimsTokensAgain := c.ReserveTTL > 0 && !isStrictWorstCase
	for _, b := range sc.bound {
		claims, by := &sc.claims, &sc.claimed
		isObserved := b.rules.Observe || sc.observesAt(b.to)
		if isObserved {
			claims, by = &sc.watched, &sc.watchedBy
		}
		for i := range b.limits {
			l := &b.limits[i]
			claim := rate.Claim{Final: l.request}
			switch {
			case l.rule == nil && c.ReserveTTL == 0:
				continue // a check that reserves nothing has no end, so it does not count as a running call
			case l.rule == nil:
				claim.Amount, claim.Life = 1, c.ReserveTTL
			case c.Repeated && (l.request || !claimsTokensAgain):
				continue // its event still counts what it uses
			case l.request:
				claim.Amount = 1
				if u := sc.find(l.unit); u >= 0 && !sc.usage[u].unstated {
					claim.Amount = sc.usage[u].amount
				}
			case c.ReserveTTL > 0:
				if u := sc.find(l.unit); u >= 0 {
					claim.Amount = min(sc.usage[u].amount, l.limit.Burst)
				}
			}
			if len(*claims) == maxCallLimits {
				if isObserved {
					break
				}
				return tooManyLimits()
			}
			if l.per == access.PerMember && len(c.Member) > 0 && sc.facts.Member == "" {
				sc.text = policy.FoldInto(sc.text[:0], c.Member)
				sc.facts.Member = view(sc.text)
			}
			if claim.Pool = l.pool(e, b, sc, sc.facts.Member); claim.Pool == nil {
				if isObserved {
					break
				}
				return ErrOverloaded
			}
			*claims, *by = append(*claims, claim), append(*by, claimed{b, l})
		}
	}
	return nil
}

// claimed says which limiter a claim belongs to.
type claimed struct {
	bound   *bound
	limiter *limiter
}

// limitsUsed is what a recorded event costs of rate limits, beyond the requests that its check counted. Without a
// live reservation, one that is older than a limit's period costs nothing of that limit.
func (e *Enforcer) limitsUsed(ev *schema.Event) (used []rate.Claim) {
	sc := getScratch()
	defer putScratch(sc)
	cat := e.catalog.Load()
	ap := e.account(cat, []byte(ev.Account))
	if ap == nil {
		return nil
	}
	if key := ev.Key; key != "" {
		if len(ev.Chain) > 0 {
			key = ev.Chain[0] // the top key: a child has no policies, and may be gone
		}
		sc.addEntity(e, cat, ap, []byte(key))
	}
	_ = sc.addNamed(e, cat, ap, ev, nil) // a store that fails leaves only a rate limit uncounted
	sc.policies()
	sc.mayObserve = slices.ContainsFunc(sc.path, (*compiled).mayObserve)
	age := e.now() - ev.At
	for _, b := range sc.bound {
		for i := range b.limits {
			l := &b.limits[i]
			if l.rule == nil || l.request {
				continue
			}
			if isOld := age > l.limit.Every; isOld && !e.maySettleLive(ev) {
				continue
			}
			for _, q := range ev.Usage {
				if q.Capability != l.rule.Capability || q.Amount == 0 {
					continue
				}
				if pool := l.pool(e, b, sc, policy.Fold(cmp.Or(view(sc.owner()), ev.Member))); pool != nil {
					used = append(used, rate.Claim{Pool: pool, Amount: q.Amount})
				}
			}
		}
	}
	return used
}

// decideLimited takes what a call costs from its rate limits, all or none, and then lets the
// budgets decide. A call that the budgets refuse has cost nothing.
func (e *Enforcer) decideLimited(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time) error {
	if len(sc.claims)+len(sc.watched) == 0 {
		return e.decide(ctx, c, d, sc, ap, at)
	}
	c.lastReport = e.rates.node.Asked()
	if len(sc.watched) > 0 {
		e.rates.askAlong(c, sc.watched, at)
		defer e.rates.node.Withdraw(sc.watched)
	}
	refused, wait, err := e.rates.take(ctx, c, sc.claims, at, at.Add(e.wait(c)))
	if err != nil {
		for i := range sc.claims { // a grant may be on its way, and the caller's retry may need it elsewhere
			e.rates.handBack(sc.claims[i].Pool)
		}
		return err
	}
	if refused >= 0 {
		e.limited(d, &sc.claims[refused], sc.claimed[refused], wait)
		if c.needed != neededNobody { // otherwise nothing was drawn for it
			e.handBackClaims(ctx, c, sc.claims, at)
		}
		return nil
	}
	if err := e.observeLimits(ctx, c, sc, at); err != nil {
		rate.Return(sc.claims)
		e.handBackClaims(ctx, c, sc.claims, at)
		return err
	}
	if sc.outdated(e, ap) { // it may have waited for the leader's word
		rate.Return(sc.claims)
		return errOutdated
	}
	err = e.decide(ctx, c, d, sc, ap, at)
	if err == nil && d.Allowed && !c.asked {
		rate.Spend(sc.claims)
		return nil
	}
	rate.Return(sc.claims)
	passesProbe := c.probe && d.Allowed
	if takesThemAgain := passesProbe || err == errOutdated; !takesThemAgain {
		e.handBackClaims(ctx, c, sc.claims, at)
	}
	return err
}

// handBackClaims gives the leader what this node has drawn for a call that is not made, within the time that the call may wait.
// A shared check does not wait until the leader has it.
func (e *Enforcer) handBackClaims(ctx context.Context, c *Call, claims []rate.Claim, at time.Time) {
	var report uint64
	for i := range claims {
		report = max(report, e.rates.handBack(claims[i].Pool))
	}
	if report == 0 || c.shared {
		return
	}
	c.needs(neededAnswer)
	ctx, cancel := context.WithDeadline(ctx, at.Add(e.tripWait(c)))
	defer cancel()
	e.rates.awaitReport(ctx, report)
}

// limitPatience is how long a call waits for the leader's word on a rate limit that cannot change
// whether the call is refused.
const limitPatience = 50 * time.Millisecond

// patienceFor adds the distance to limitPatience, as far as the caller waits.
func (e *Enforcer) patienceFor(c *Call) time.Duration {
	return min(afar(e.peers, limitPatience), max(limitPatience, e.wait(c)))
}

// limitedBefore asks the rate limits of the policies before the one whose lists refuse a call, so that
// the answer names the first policy that refuses. d has the refusal by the lists, which stands if the
// leader does not answer.
func (e *Enforcer) limitedBefore(ctx context.Context, c *Call, d *Decision, sc *scratch, by int, at time.Time) error {
	sc.bound = sc.bound[:by]
	if err := e.countLimits(c, sc, d.Strict); err != nil || len(sc.claims) == 0 {
		return err
	}
	c.lastReport = e.rates.node.Asked()
	refused, wait, err := e.rates.take(ctx, c, sc.claims, at, at.Add(e.patienceFor(c)))
	switch {
	case err == ErrWouldWait:
		return err
	case err != nil:
		return nil
	case refused >= 0:
		e.limited(d, &sc.claims[refused], sc.claimed[refused], wait)
	default:
		rate.Return(sc.claims)
	}
	e.handBackClaims(ctx, c, sc.claims, at)
	return nil
}

// observeLimits tries the rate limits that are only observed. They have buckets of their own,
// which nothing else is refused by. What has room there is taken, so that the next call finds less. A
// call waits for patienceFor at most, and what nobody knows by then is not counted. The only error is ErrWouldWait.
func (e *Enforcer) observeLimits(ctx context.Context, c *Call, sc *scratch, at time.Time) error {
	for i := range sc.watched {
		if len(sc.claims) == maxCallLimits {
			return nil
		}
		claim, by := sc.watched[i:i+1], sc.watchedBy[i]
		refused, _, err := e.rates.take(ctx, c, claim, at, at.Add(e.patienceFor(c)))
		e.rates.node.Withdraw(claim)
		switch {
		case err == ErrWouldWait:
			return err
		case err != nil:
		case refused >= 0:
			detail := by.limiter.reached(e, &claim[0])
			e.observed(c, sc, Refusal{Code: CodeRateLimited, Policy: by.bound.rules.ID, BoundTo: by.bound.to, Detail: detail})
		default:
			sc.claims, sc.claimed = append(sc.claims, claim[0]), append(sc.claimed, by)
		}
	}
	return nil
}

// limited fills the answer to a call that a rate limit has no room for.
func (e *Enforcer) limited(d *Decision, c *rate.Claim, by claimed, wait int64) {
	p, l := by.bound.rules, by.limiter
	d.Code = CodeRateLimited
	d.RetryAfter = wait
	d.Policy = p.ID
	d.BoundTo = by.bound.to
	d.Detail = l.reached(e, c)
	d.EstimateLimited = l.rule != nil && !l.request
	if l.rule == nil {
		d.RetryAfter, d.ConcurrencyLimited = concurrentRetry, true
	}
}

// reached says in words why the limit has no room for a claim.
func (l *limiter) reached(e *Enforcer, c *rate.Claim) string {
	if l.rule == nil {
		return fmt.Sprintf("the concurrency limit of %d calls is reached", l.limit.Burst)
	}
	if c.Amount > l.limit.Burst { // only requests can: an estimate takes the burst at most
		return fmt.Sprintf("the call needs %d %s, which is more than the %d that the rate limit allows at once", c.Amount, l.rule.Capability, l.limit.Burst)
	}
	decimals := 0
	if !l.request {
		decimals = int(e.decimals([]byte(l.rule.Capability)))
	}
	limit := amount.Words(l.rule.Capability, l.rule.Limit, decimals) + " " + everyWords[l.rule.Every]
	if l.limit.Burst < l.rule.Limit { // calls are refused before the limit's own amount has come
		burst, _, _ := strings.Cut(amount.Words(l.rule.Capability, l.limit.Burst, decimals), " ") // the limit has named the unit
		return fmt.Sprintf("the limit of %s, with at most %s at once, is reached", limit, burst)
	}
	return fmt.Sprintf("the limit of %s is reached", limit)
}

// concurrentRetry is how many milliseconds a caller should wait for other calls to end. Nobody knows
// when they do.
const concurrentRetry = 1_000

var everyWords = map[access.Every]string{"second": "a second", "minute": "a minute", "hour": "an hour", "day": "a day"}

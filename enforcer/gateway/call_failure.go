package gateway

import (
	"cmp"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// The hazard: the first provider asks for a retry, and a further one can never serve the call. A client that gets the last
// error gives up, where it would have been served without that provider.
//
// Invariant: every attempt ends once. The kept one ends in settle, or with the response to the client.

// failureRank orders failures by how likely a client is to retry them with success.
type failureRank int

const (
	rankFinal         failureRank = iota
	rankLasting                   // no client waits until it is cured
	rankDisputed                  // a substitute blames the request, which says more than a failure that no retry cures
	rankRetriedBySome             // only some clients retry it
	rankRetryable
	rankRetryableAtFirstChoice // what the client would have got without further providers
)

// longestRetryAfter is what OpenAI's SDK waits for: MAX_RETRY_AFTER_DELAY in openai-python.
const longestRetryAfter = 2 * time.Minute

// isDisputed reports whether a substitute has refused the request for no known reason, so that another provider may take it.
func (a *providerAttempt) isDisputed(at route) bool {
	return at.isSubstitute && a.Result == attempt.Rejected && a.isUnexplained() && a.Status != http.StatusUnavailableForLegalReasons
}

func (a *providerAttempt) rank(at route) failureRank {
	isRetried := a.response == nil || a.Status == http.StatusTooManyRequests || a.Status >= http.StatusInternalServerError
	switch {
	case a.isDisputed(at) && !at.mayBeIssuer:
		return rankDisputed
	case a.Result != attempt.Failed:
		return rankFinal
	case a.failedEarly():
		return rankRetriedBySome
	case !isRetried, a.response != nil && isFinal(a.response):
		return rankFinal
	case a.reading != nil && a.reading.Cause == vendorerror.OutOfCredit, a.RetryAfter > longestRetryAfter:
		return rankLasting
	case at.isFirstChoice:
		return rankRetryableAtFirstChoice
	}
	return rankRetryable
}

// keptFailure is the failed attempt of a call that its client gets if no provider serves it.
type keptFailure struct {
	attempt *providerAttempt // nil: every failure was final
	request *provider.Request
	rank    failureRank

	ofSearch  bool // its provider was only asked whether it is the issuer
	wasPaused bool // its provider had failed before
	yields    bool // the last attempt says more
}

// offer keeps an attempt if it ranks above those before.
func (k *keptFailure) offer(g *Gateway, c *call, a *providerAttempt, at route, rank failureRank) {
	if rank <= k.rank {
		return
	}
	k.drop(g)
	*k = keptFailure{attempt: a, request: at.request, rank: rank, ofSearch: at.mayBeIssuer}
	k.wasPaused = g.health.Paused(c.who.Account, c.retryKey, at.target())
}

// passOver ends an attempt that another follows, unless its response is kept.
func (k *keptFailure) passOver(g *Gateway, a *providerAttempt) {
	if a == k.attempt && a.response != nil {
		g.judge(a)
	} else {
		g.failOver(a)
	}
}

func (k *keptFailure) drop(g *Gateway) {
	if k.attempt != nil && k.attempt.response != nil {
		g.failOver(k.attempt)
	}
}

// replaces reports whether the client is better off with the kept failure than with how its call has ended.
func (k *keptFailure) replaces(last *providerAttempt, err error) bool {
	retryMayCost := k.attempt.charged && !k.attempt.watchdog.hasLeftForSpare() // a client would have timed out there, and retried
	switch {
	case k.yields:
		return false
	case err != nil:
		return true
	case last.charged, last.isRecorded(): // it is served, or has a ledger line
		return false
	case last.reading == nil:
		return last.Result == attempt.Failed
	case last.reading.MayStillRun(): // other providers are untried, and every client retries a timeout
		return k.rank == rankRetryableAtFirstChoice
	case k.rank <= rankDisputed, retryMayCost: // a retry is futile or costs money, so an error that blames the request stands
		return last.Result == attempt.Failed || last.Lacks
	case last.reading.Cause == vendorerror.RequestFault: // in a long outage, an agent must learn that its context is full
		return !k.wasPaused
	}
	return last.reading.Cause != vendorerror.Blocked
}

var errBrokenError = &badProviderError{message: "A provider has failed, and its error response was incomplete. Retry the request."}

// settle returns what the client gets, as tryModel does. Without an error, last is still open.
func (k *keptFailure) settle(g *Gateway, c *call, last *providerAttempt, err error) (*providerAttempt, error) {
	kept := k.attempt
	isLast := kept == last && err == nil
	if kept == nil || isLast {
		return last, err
	}
	if c.givenUp() != nil || !k.replaces(last, err) {
		k.drop(g)
		return last, err
	}
	if err == nil {
		g.failOver(last)
	}
	if kept.response == nil || !kept.readBody() {
		k.drop(g)
		g.reportFailure(kept)
		return kept, cmp.Or[error](kept.refusal, errBrokenError)
	}
	c.request = k.request
	return c.resumeWith(kept), nil
}

// resumeWith makes an earlier attempt the one that ends the call. One that was charged since has taken the first reservation
// and record with it.
func (c *call) resumeWith(a *providerAttempt) *providerAttempt {
	c.governed = cmp.Or(c.governed, a.governed)
	a.governed = c.governed
	a.record = c.record
	return a
}

// readBody takes the body of an error into memory, and reports whether it has come whole.
func (a *providerAttempt) readBody() bool {
	if a.failedEarly() { // it is in memory
		return true
	}
	body, err := bufferBody(a.response, maxTranslatedError)
	return err == nil && len(body) < maxTranslatedError
}

// readRateLimit tells a 429 for lack of credit from a rate limit, and notes when that ends.
func (a *providerAttempt) readRateLimit(resp *http.Response) {
	if vendorerror.LacksCredit(peekUpTo(resp, maxErrorHead)) {
		a.reading.Cause = vendorerror.OutOfCredit
	} else if wait, isNamed := attempt.RetryAfter(resp.Header); isNamed {
		a.RetryAfter = max(wait, time.Millisecond)
	}
}

package enforcer

import "errors"

// The hazard: unrelated callers share one request, whose checks are decided in series. A check that waited for the
// leader would delay all the others.
//
// So a shared check ends where it would begin to wait, and its caller sends it again alone. Invariant: a shared check
// that ends with an error has reserved nothing, holds nothing of a rate limit, and is in no metric or list of refusals.

// ErrWouldWait ends a shared check that this node cannot decide from its own memory.
var ErrWouldWait = errors.New("the check would have to wait")

// Share notes that a check has come in a list of independent checks. Unlike AmongMany, it leaves the check's meaning as it is.
func (c *Call) Share(list *CheckList) {
	c.shared = true
	c.list = list
}

// IsShared reports whether the check must not wait.
func (c *Call) IsShared() bool { return c.shared }

// isFinal reports whether a verdict decides a call without the word of another node.
func isFinal(v verdict, p proof, via route) bool {
	isRefusal := v == refused || v == tooLarge
	reservesNothing := v == fits && via == viaNothing
	needsNoLease := isRefusal || reservesNothing
	return needsNoLease && !p.needsCatchUp
}

// keepDeferred keeps what observed limits would have refused of a shared check, now that the check is decided.
func (e *Enforcer) keepDeferred(c *Call, sc *scratch) {
	for _, why := range c.deferred {
		e.keepObserved(c, sc, why)
	}
}

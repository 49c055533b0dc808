package client

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// A 503's reason says why a node could not decide.

// lacksLeader reports whether a node could not decide because it hears no leader.
func lacksLeader(err error) bool { return hasReason(err, "no_leader") }

// lacksLease reports whether a node with a leader could not get what is left of a budget.
// That is one budget's trouble: the node has not failed, and the cluster is not away.
func lacksLease(err error) bool { return wasSlow(err) || isInDoubt(err) }

// isInDoubt reports whether the rest of a budget is leased to a node that is down. Every other node says the same.
func isInDoubt(err error) bool {
	return hasReason(err, "lease_unreachable")
}

// wasSlow reports whether a node has waited in vain for the others, which may only be busy.
func wasSlow(err error) bool { return hasReason(err, "timeout") }

// askedOneSilentNode reports whether a request has ended at a node that did not answer, without a try at another. That
// happens once retries are used up, as in an election, and says nothing about the other nodes.
func askedOneSilentNode(err error) bool {
	unavailable, ok := errors.AsType[*UnavailableError](err)
	_, answered := errors.AsType[*Problem](err)
	return ok && unavailable.Tries == 1 && !answered
}

func hasReason(err error, reason string) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Reason == reason
}

// isPassing reports whether a request has failed for an election or a slow leader, which are soon over.
func isPassing(err error) bool { return lacksLeader(err) || wasSlow(err) || askedOneSilentNode(err) }

// maxNodeWait is the most that wait_ms can say.
const maxNodeWait = 10 * time.Second

// outlast repeats a request through an election or a slow leader, until a time. try gets how long the node may take; 0: as
// usual. Another node may answer sooner than a slow one, so a try is given longer only if there is no other node, or if the
// last was too short for the leader.
func (c *Client) outlast(ctx context.Context, until time.Time, try func(nodeWait time.Duration) error) (err error) {
	for patient := c.caller.local != nil; ; patient = c.caller.local != nil || wasSlow(err) {
		var nodeWait time.Duration
		if left := time.Until(until); patient && left > time.Second {
			nodeWait = min(left, maxNodeWait)
		}
		err = try(nodeWait)
		if !isPassing(err) || !time.Now().Before(until) || !sleep(ctx, spread(2*holdPoll)) {
			return err
		}
	}
}

// allowFor gives a request's tries the time that the node may take.
func (r *request) allowFor(nodeWait time.Duration) *request {
	if nodeWait > defaultTryTimeout-waitSlack {
		r.tryTimeout = max(r.tryTimeout, nodeWait+waitSlack)
		r.timeout = max(r.timeout, r.tryTimeout+waitSlack)
	}
	return r
}

// waitUntil returns when ClusterWait is over for a request that begins now.
func (c *Client) waitUntil() time.Time { return time.Now().Add(c.opts.ClusterWait) }

// whyUndecided words the reason of a 503 for the end of a sentence. It names no node and no address, because callers see it.
func whyUndecided(err error) string {
	p, answered := errors.AsType[*Problem](err)
	switch {
	case lacksLeader(err):
		return ", because its cluster has no leader"
	case wasSlow(err):
		return ", because its cluster is slow to commit"
	case isInDoubt(err):
		return ", because the remaining budget is held by a node that is down"
	case !answered:
		return ", because no node responds"
	case p.Reason == "stale":
		return ", because its node has lost contact with the cluster"
	case p.Status == http.StatusTooManyRequests:
		return ", because its node is overloaded"
	}
	return ", because its node is not ready"
}

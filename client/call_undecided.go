package client

import (
	"errors"
	"strings"
)

// A 503's reason says why a node could not decide. Nodes of 0.4.0 send none, so there its words decide.

// lacksLeader reports whether a node could not decide because it hears no leader.
func lacksLeader(err error) bool { return nodeSays(err, "no_leader", "this node has had no leader") }

// lacksLease reports whether a node with a leader could not get what is left of a budget.
func lacksLease(err error) bool {
	return wasSlow(err) || nodeSays(err, "lease_unreachable", "is with a node that is down")
}

// wasSlow reports whether a node has waited in vain for the others, which may only be busy.
func wasSlow(err error) bool { return nodeSays(err, "timeout", "did not decide within wait_ms") }

// askedOneSilentNode reports whether a request has ended at a node that did not answer, without a try at another. That
// happens once retries are used up, as in an election, and says nothing about the other nodes.
func askedOneSilentNode(err error) bool {
	unavailable, ok := errors.AsType[*UnavailableError](err)
	_, answered := errors.AsType[*Problem](err)
	return ok && unavailable.Tries == 1 && !answered
}

func nodeSays(err error, reason, words string) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && (p.Reason == reason || p.Reason == "" && strings.Contains(p.Detail, words))
}

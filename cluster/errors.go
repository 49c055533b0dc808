package cluster

import "github.com/bursar-dev/bursar/cluster/peer"

// Errors of a Node. enforcer.ErrUnknownOutcome marks a proposal that may or may not take effect.
var (
	ErrNotLeader = peer.ErrNotLeader
	ErrStopped   = peer.ErrStopped
	ErrRemoved   = peer.ErrRemoved
)

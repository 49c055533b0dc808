package spec

// refusesRequests reports whether a node grants, grows and extends nothing.
func (c *config) refusesRequests(nd *node) bool {
	return nd.down || nd.stale && c.keeps(staleGrantsNothing)
}

// silenceSteps cut a node off, free its leases, and let it return at any point: before the leader's decision, between
// that and the entry, or after the entry. A stale node's old messages still arrive, and its replica may still advance.
func (x *steps) silenceSteps(n int) {
	nd := &x.from.node[n]
	if x.silence && !x.from.silenced {
		t := x.may("node %d is cut off and becomes stale", n)
		t.silenced = true
		t.node[n].stale = true
	}
	if nd.freeing {
		x.freeLeases(x.must("the log frees the leases of node %d", n), n)
	}
	if !nd.stale {
		return
	}
	if !nd.freeing && x.hasWaited(n) {
		x.may("the leader decides to free the leases of node %d", n).node[n].freeing = true
	}
	if !nd.freeing || !x.keeps(freeingFencesNode) {
		t := x.may("the leader answers node %d, which catches up", n)
		t.node[n].stale = false
		x.apply(t, n)
	}
	if !x.keeps(deposedLeaderIsMute) {
		x.may("a deposed leader answers node %d", n).node[n].stale = false
	}
}

// hasWaited reports whether a stale node's local reservations have expired, and its callers have stopped waiting.
func (x *steps) hasWaited(n int) bool {
	for i, p := range x.calls {
		if p.origin == n && x.from.call[i].waits != nothing {
			return false
		}
	}
	return x.pastWatermark(n) || !x.keeps(freeingWaits)
}

// freeLeases applies the entry. The limit may be exceeded by the events that only the node has, up to its lease.
func (c *config) freeLeases(s *state, n int) {
	nd := &s.node[n]
	for l := range levels {
		var drawn int8
		for i, p := range c.calls {
			if p.origin == n && l < p.levels {
				drawn += s.call[i].drawn
			}
		}
		s.unknown[l] += min(drawn, nd.lease[l])
	}
	nd.lease = amounts{}
	nd.freeing = false
}

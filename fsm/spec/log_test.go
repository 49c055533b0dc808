package spec

// This file is the replicated half. An entry is committed and applied at the leader in one step.

// rows returns what the log holds of a level.
func (c *config) rows(s *state, l int) (sum int8) {
	for i, p := range c.calls {
		if l < p.levels {
			sum += s.call[i].row.total
		}
	}
	return sum
}

// free returns what is in no lease and no row. An event that draws on no lease can make it negative.
func (c *config) free(s *state, l int) int8 {
	return c.limit[l] - s.used[l] - c.rows(s, l) - s.node[0].lease[l] - s.node[1].lease[l]
}

// inDoubt returns the leases of dead nodes.
func (s *state) inDoubt(l int) (sum int8) {
	for n := range s.node {
		if s.node[n].dead {
			sum += s.node[n].lease[l]
		}
	}
	return sum
}

// shrink takes an amount off the lease, down to zero.
func (n *node) shrink(l int, amount int8) { n.lease[l] = max(0, n.lease[l]-amount) }

// leaseEntries are the entries that change a node's lease or standing.
func (x *steps) leaseEntries(n int) {
	c, nd := x.config, &x.from.node[n]
	for l := range levels {
		free := c.free(x.from, l)
		switch {
		case nd.down || nd.stale || free < 1 && c.keeps(grantFromFree):
		case !x.from.tight[l]:
			t := &x.may("the log grants node %d one more of level %d", n, l).node[n]
			t.lease[l]++
			t.count(l, 1)
			if !c.reduced() { // a node that knows of a grant can do all that one can that does not
				x.may("the log grants node %d one more of level %d, and the answer is lost", n, l).node[n].lease[l]++
			}
		case free >= 2:
			x.may("an ask of node %d ends the tight state of level %d", n, l).tight[l] = false
		}
		if nd.giving[l] > 0 {
			t := &x.step(!nd.down, "the log applies a give-back of node %d on level %d", n, l).node[n]
			t.shrink(l, 1)
			t.giving[l]--
			if !c.keeps(giveBackOnce) {
				t.stray[l] = 1
			}
		}
		if nd.stray[l] > 0 {
			t := &x.may("the log applies an old give-back of node %d on level %d", n, l).node[n]
			t.shrink(l, 1)
			t.stray[l]--
		}
	}
	if c.refusals && nd.down && !nd.dead {
		x.must("the log declares node %d dead", n).node[n].dead = true
	}
}

// callEntries are the entries that concern one call.
func (x *steps) callEntries(i int) {
	k, up := &x.from.call[i], !x.origin(i).down
	for total := range most {
		for until := range last {
			for own, bits := 0, k.holds[total][until]; bits != 0; own, bits = own+1, bits>>1 {
				if bits&1 == 0 {
					continue
				}
				// The origin repeats a Hold while a caller waits for it, or until it has moved the call.
				h := term{int8(total + 1), int8(until + 1)}
				repeated := up && (k.waits != nothing && h == k.wanted() || own == total+1 && k.local > 0)
				t := x.step(repeated, "the log applies Hold{call %d, total %d, until %d, own %d}", i, total+1, until+1, own)
				x.hold(t, i, h, int8(own))
			}
		}
	}
	if k.ending {
		t := &x.step(up, "the log applies End{call %d}", i).call[i]
		t.row, t.claim, t.ended = term{}, 0, t.ended || x.keeps(endLeavesMarker)
	}
	if k.atStandIn {
		x.settle(x.must("the log applies the event of call %d from a stand-in", i), i, 0)
	}
	if k.atOrigin && up {
		x.settle(x.must("the log applies the event of call %d from its origin", i), i, k.drawn)
	} else if k.atOrigin {
		x.settle(x.may("the log applies the event of call %d from its origin's last boot", i), i, k.drawn)
	}
}

// hold applies a Hold: it reserves, grows, extends or moves.
func (c *config) hold(s *state, i int, h term, own int8) {
	k, p := &s.call[i], c.calls[i]
	if k.ended && c.keeps(markerVoidsHold) {
		return
	}
	if k.row.total > 0 && c.keeps(ownOnce) || !c.keeps(ownLeavesLease) {
		own = 0
	}
	more, short := h.total-k.row.total, false
	for l := range p.levels {
		// What the sender holds already is never short, however little is free.
		lacks := more > own && more-min(own, s.node[p.origin].lease[l]) > c.free(s, l)
		if lacks && (l == 0 || c.keeps(holdOnAllLevels)) {
			short, s.tight[l] = true, c.refusals && c.keeps(shortMakesTight)
		}
	}
	if short {
		return
	}
	for l := range p.levels {
		s.node[p.origin].shrink(l, own)
	}
	if c.keeps(totalOnlyRises) {
		h.total = max(h.total, k.row.total)
	}
	if c.keeps(expiryOnlyRises) {
		h.until = max(h.until, k.row.until)
	}
	k.row = h
}

// settle applies an event. The ledger takes an id once, so the other copy is void from here on.
func (c *config) settle(s *state, i int, drawn int8) {
	k, p := &s.call[i], c.calls[i]
	if k.row.total > 0 && c.keeps(rowOrLease) {
		drawn = 0
	}
	for l := range p.levels {
		s.used[l] += k.cost
		s.node[p.origin].shrink(l, drawn)
		if k.stage != reported {
			s.late[l] += k.cost
		}
	}
	if c.keeps(eventDeletesRow) {
		k.row = term{}
	}
	for l := range p.levels {
		s.tight[l] = s.tight[l] || c.refusals && c.free(s, l) < 0
	}
	k.ended, k.claim, k.cost, k.atStandIn, k.atOrigin, k.drawn = true, 0, 0, false, false, 0
	k.finish()
}

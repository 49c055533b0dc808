package spec

// This file is the node's half. A node decides by its own fields and those of its calls. It reads
// the replicated state only in apply, and in a refusal after it has caught up.

// unheld returns what a node could give back.
func (c *config) unheld(s *state, n, l int) int8 {
	room := s.node[n].book[l]
	for i, p := range c.calls {
		if p.origin == n && l < p.levels {
			room -= s.call[i].held()
		}
	}
	return room
}

// avail returns what a node could grant.
func (c *config) avail(s *state, n, l int) int8 {
	if nd := &s.node[n]; c.refusesRequests(nd) || nd.frozen && c.keeps(frozenGrantsNothing) {
		return 0
	}
	return c.unheld(s, n, l) - s.node[n].excess[l]
}

// apply brings a replica to the end of the log. A replica that is left alone falls behind without
// bound.
func (c *config) apply(s *state, n int) {
	c.receive(s, n)
	c.applyBatch(s, n)
}

// receive hands a node the log as it is now, as entries or as a snapshot.
func (c *config) receive(s *state, n int) {
	nd := &s.node[n]
	nd.received, nd.batch.tight = true, s.tight
	for l := range levels {
		nd.batch.book[l] = nd.lease[l] - nd.giving[l]
		if c.keeps(holdBackExcess) {
			nd.batch.excess[l] = max(0, -c.free(s, l))
		}
		if c.refusesAtOnce() {
			nd.batch.left[l] = c.provenLeft(s, n, l)
		}
	}
	for i, p := range c.calls {
		if k := &s.call[i]; p.origin == n {
			k.batchSeen, k.batchEnded = k.row.until, k.ended
		}
	}
}

// applyBatch applies what a node has received. Nothing else frees a local hold.
func (c *config) applyBatch(s *state, n int) {
	nd := &s.node[n]
	nd.replica, nd.batch, nd.received = nd.batch, replica{}, false
	for i, p := range c.calls {
		k := &s.call[i]
		if p.origin != n {
			continue
		}
		if k.seen = k.batchSeen; k.seen > 0 {
			k.local = 0
		}
		if k.batchEnded {
			k.known, k.local, k.until = false, 0, 0
			k.sent, k.ending, k.settling, k.pending = false, false, false, 0
		}
		k.batchSeen, k.batchEnded = 0, false
	}
}

// refusesAtOnce reports whether the search has refusals by a replica that has not caught up. Such
// a refusal changes no state, and the same one is made at the end of the log, because used never
// falls. So a reduced search spares itself the old values of used.
func (c *config) refusesAtOnce() bool { return c.refusals && !c.reduced() }

// provenLeft returns a bound on the room that stays true however old the replica gets.
func (c *config) provenLeft(s *state, n, l int) int8 {
	left := c.limit[l] - s.used[l]
	if !c.keeps(catchUpForRows) {
		left -= c.rows(s, l)
	}
	if !c.keeps(catchUpForDead) {
		left -= s.inDoubt(l)
	}
	if !c.keeps(liveLeasesAreRoom) {
		left -= s.node[1-n].lease[l]
	}
	return left
}

// nodeSteps are what a node does apart from any one call.
func (x *steps) nodeSteps(n int) {
	nd := &x.from.node[n]
	if nd.down {
		x.boot(x.may("node %d boots", n), n)
		return
	}
	t := x.must("node %d applies the log", n)
	x.apply(t, n)
	x.caughtUp[n] = *t == *x.from
	if nd.received {
		x.applyBatch(x.may("node %d applies the entries that it has received", n), n)
	} else if x.batches && !x.caughtUp[n] {
		x.receive(x.may("node %d receives the log so far", n), n)
	}
	for l := range levels {
		if x.unheld(x.from, n, l) > 0 && (!nd.frozen || !x.keeps(frozenGivesNothing)) {
			t := &x.step(nd.tight[l] && x.keeps(tightGivesBack), "node %d gives back 1 of level %d", n, l).node[n]
			t.giving[l]++
			if x.keeps(subtractThenSend) {
				t.count(l, -1)
			}
		}
	}
	if nd.frozen && x.pastWatermark(n) && (x.caughtUp[n] || !x.keeps(thawCatchesUp)) {
		x.must("the watermark of node %d passes", n).node[n].frozen = false
	}
	if x.from.crashes < x.crashes {
		x.crash(x.may("the process of node %d crashes", n), n)
		if x.machine {
			x.crashMachine(n)
		}
	}
}

func (x *steps) pastWatermark(n int) bool {
	for i, p := range x.calls {
		if k := &x.from.call[i]; p.origin == n && k.clock < k.mark {
			return false
		}
	}
	return true
}

// crash takes a node's memory and fails the requests that wait. Its messages stay under way.
func (c *config) crash(s *state, n int) {
	s.crashes++
	nd := &s.node[n]
	for i, p := range c.calls {
		if k := &s.call[i]; p.origin == n {
			k.sent, k.settling, k.pending, k.batchSeen, k.batchEnded = false, false, 0, 0, false
			c.stopWaiting(k)
			if !c.keeps(journalFirst) {
				k.known, k.local, k.until = false, 0, 0
			}
		}
	}
	if !c.keeps(bootBarrier) { // it goes on with the replica that it has
		for l := range levels {
			nd.book[l] += nd.giving[l]
		}
		nd.stray, nd.giving = nd.giving, amounts{}
		return
	}
	*nd = node{lease: nd.lease, giving: nd.giving, stray: nd.stray, frozen: nd.frozen, down: true}
}

// What a crash of the machine takes of one reservation's records.
const (
	lostGrowth = 1 << iota
	lostExtension
	lostAll
	losses
)

// crashMachine crashes a node and its journal's tail. Each reservation loses its records
// independently, which covers every tail.
func (x *steps) crashMachine(n int) {
	for code := range losses * losses {
		lost, possible := [calls]int{code % losses, code / losses}, true
		for i, loss := range lost {
			k := &x.from.call[i]
			mine := i < len(x.calls) && x.calls[i].origin == n && k.known
			possible = possible && (loss == 0 || mine && loss <= lostAll &&
				(loss&lostGrowth == 0 || k.local == most) && (loss&lostExtension == 0 || k.until == last))
		}
		if !possible {
			continue
		}
		t := x.may("the machine of node %d crashes; the calls lose %d and %d (1: growth, 2: extension, 4: all)", n, lost[0], lost[1])
		x.crash(t, n)
		t.node[n].forgot, t.node[n].frozen = true, true
		for i, loss := range lost {
			k := &t.call[i]
			if loss&lostGrowth != 0 {
				k.local--
			}
			if loss&lostExtension != 0 {
				k.until--
			}
			if loss == lostAll {
				k.known, k.local, k.until = false, 0, 0
			}
		}
	}
}

// boot commits a node's new boot and applies the log up to it. Until then the node does nothing,
// so one step stands for both.
func (c *config) boot(s *state, n int) {
	nd := &s.node[n]
	if !c.keeps(bootFencesGiveBacks) {
		nd.stray = nd.giving
	}
	for i, p := range c.calls {
		k := &s.call[i]
		if p.origin != n {
			continue
		}
		if c.keeps(bootFencesHolds) {
			k.holds, k.ending = [most][last]uint8{}, false
		}
		c.resume(nd, k)
	}
	nd.down, nd.dead, nd.forgot, nd.giving = false, false, false, amounts{}
	c.apply(s, n)
}

// resume rebuilds what a node knows of a call from journal, outbox and replica.
func (c *config) resume(nd *node, k *call) {
	if k.known && nd.frozen {
		k.until = max(k.until, k.mark)
	}
	if k.known && c.keeps(restoreRowExpiry) {
		k.until = max(k.until, k.row.until)
	}
	if !k.known && k.row.total > 0 && nd.forgot && c.keeps(adoptForgottenRows) {
		k.known, k.until = true, k.row.until
	}
	k.settling = k.known && k.atOrigin && c.keeps(restoredEventClaims)
	if c.keeps(restoredEventCounts) {
		k.pending = k.drawn
	}
}

// originSteps are what a running origin does for a call by itself.
func (x *steps) originSteps(i int) {
	k, nd := &x.from.call[i], x.origin(i)
	if k.known && k.local > 0 && !k.settling && !k.ending && (!nd.frozen || !x.keeps(frozenMovesNothing)) {
		tight := nd.tight[0] || x.calls[i].levels > 1 && nd.tight[1]
		if tight || !x.refusals {
			t := &x.step(tight && x.keeps(tightMoves), "the origin moves call %d", i).call[i]
			t.send(term{k.local, k.until})
			if !x.keeps(moveFreesWhenApplied) {
				t.local = 0
			}
		}
	}
	if k.waits != nothing {
		x.answer(i)
	}
	if k.ending {
		return
	}
	if k.known && k.clock >= k.until && (!k.settling || !x.keeps(eventStopsExpiry)) && x.keeps(expirySendsEnd) {
		t := &x.must("the origin sends End for call %d, which is released or expired", i).call[i]
		t.ending = true
		if !x.keeps(endFreesWhenApplied) {
			t.local = 0
		}
	}
	awaited := k.waits == reserve && x.keeps(awaitedRowsStay)
	if !k.known && !awaited && k.seen > 0 && x.keeps(endUnknownRows) {
		x.must("the origin sends End for the unknown row of call %d", i).call[i].ending = true
	}
}

// send puts a Hold under way.
func (k *call) send(h term) {
	k.holds[h.total-1][h.until-1] |= 1 << k.local
	k.sent = true
}

// answer ends a request that waits for the log.
func (x *steps) answer(i int) {
	k, p := &x.from.call[i], x.calls[i]
	want := k.wanted()
	over := k.known && k.ending && x.keeps(noGrantAfterEnd)
	if k.row.covers(want) && !over {
		t := &x.must("call %d is granted by the log", i).call[i]
		t.stage, t.waits, t.told, t.known, t.until = working, nothing, want, true, max(k.until, want.until)
	}
	if k.ended || over {
		x.stopWaiting(&x.must("call %d is told that its reservation is over", i).call[i])
	}
	if !x.refusals || k.waits == extend || k.ended || !x.caughtUp[p.origin] {
		return
	}
	for l := range p.levels {
		room := x.limit[l] - x.from.used[l] - x.rows(x.from, l)
		if x.keeps(deadLeasesAreNoRoom) {
			room -= x.from.inDoubt(l)
		}
		need := want.total - k.row.total
		if !x.keeps(ownRowIsRoom) {
			need = want.total - k.told.total
		}
		// A node must refuse if the increase does not fit. It may count its local hold as needed, too.
		if room < need && need > 0 {
			t := x.step(room < need-k.local, "call %d is refused on level %d", i, l)
			x.stopWaiting(&t.call[i])
			x.judge(i, want.total)
		}
	}
}

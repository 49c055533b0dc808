package spec

// callerSteps are what a caller and its clock do, with what a node does at once in reply.
func (x *steps) callerSteps(i int) {
	k, p := &x.from.call[i], x.calls[i]
	up := !x.refusesRequests(x.origin(i))
	if k.stage != idle && k.clock < last {
		t := &x.may("the time of call %d reaches %d", i, int(k.clock+1)).call[i]
		t.clock++
		if t.clock >= t.told.until && t.waits != extend || t.clock == last {
			x.stopWaiting(t)
			t.finish()
		}
	}
	if k.waits != nothing {
		x.stopWaiting(&x.may("call %d gets no decision in time", i).call[i])
		return
	}
	if k.stage == idle && up {
		x.request(i, reserve, "call %d reserves locally", "call %d reserves through the log")
	}
	if k.stage == working && up && k.known && !k.ending {
		if p.grows && k.told.total < most {
			x.request(i, grow, "call %d grows locally", "call %d grows through the log")
		}
		if p.extends && k.told.until < last {
			x.request(i, extend, "call %d is extended locally", "call %d is extended through the log")
		}
	}
	if k.stage == working {
		t := &x.may("call %d is released", i).call[i]
		t.finish()
		if !x.keeps(releaseWaitsForEnd) {
			t.claim = 0
		}
	}
	if k.stage == working || k.stage == reported {
		x.report(i)
	}
}

// request decides a request locally, or sends it to the log. The log is always allowed: that covers
// long reservations, and every policy of when to prefer it.
func (x *steps) request(i int, r request, locally, logged string) {
	k, p, nd := x.from.call[i], x.calls[i], x.origin(i)
	k.waits = r
	want := k.wanted()
	more := want.total - k.told.total
	if nd.frozen && k.local > 0 && x.keeps(frozenKeepsTerms) {
		return // the journal may have lost a part of this reservation
	}
	sticks := growsByHold
	if r == extend {
		sticks = extendsByHold
	}
	fits := k.seen == 0 && (!k.sent || !x.keeps(sticks)) && (more > 0 || !nd.frozen)
	for l := range p.levels {
		if more > 0 && x.avail(x.from, p.origin, l) < more && (l == 0 || x.keeps(grantOnAllLevels)) {
			fits = false
		}
		if x.refusesAtOnce() && nd.left[l] < more {
			x.may("call %d is refused at once on level %d", i, l)
			x.judge(i, want.total)
		}
	}
	k.claim = max(k.claim, want.total)
	if fits {
		t := &x.may(locally, i).call[i]
		t.stage, t.told, t.claim = working, want, k.claim
		t.known, t.local, t.until = true, k.local+more, want.until
		if (x.machine || x.silence) && (r != extend || x.keeps(watermarkCoversExtensions)) {
			t.mark = want.until
		}
	}
	if r == extend && nd.frozen && k.local > 0 {
		want.total = k.local // the origin goes by its table
	}
	k.send(want)
	x.may(logged, i).call[i] = k
}

// stopWaiting ends a request without a grant. Its Hold may still arrive.
func (c *config) stopWaiting(k *call) {
	if k.waits == nothing {
		return
	}
	if c.strict {
		k.claim = k.told.total
	}
	k.waits = nothing
	if k.stage == idle || k.clock >= k.told.until {
		k.finish()
	}
}

// report hands the call's event to its origin or to a stand-in. A caller may try both.
func (x *steps) report(i int) {
	k, nd := &x.from.call[i], x.origin(i)
	for cost := int8(1); cost <= k.told.total; cost++ {
		if k.stage == reported && cost != k.cost {
			continue
		}
		if x.standIn && !k.atStandIn {
			t := &x.may("call %d reports %d to a stand-in", i, int(cost)).call[i]
			t.stage, t.cost, t.atStandIn = reported, cost, true
		}
		if nd.down || k.atOrigin {
			continue
		}
		t := &x.may("call %d reports %d to its origin", i, int(cost)).call[i]
		t.stage, t.cost, t.atOrigin = reported, cost, true
		if k.known && !k.ending {
			t.settling, t.drawn = true, min(cost, k.local)
			if !nd.frozen || k.local == 0 {
				t.clock = last // the origin knows all that the call holds, so the event is never late
			}
		}
	}
}

package spec

// violation is a broken invariant.
type violation string

const (
	overspend    violation = "overspend"
	falseRefusal violation = "false refusal"
	leak         violation = "leaked room"
	stuck        violation = "a call waits for ever"
	restless     violation = "the system never comes to rest"
	unfinished   violation = "too many states"
)

// promised returns what the caller may spend, or has spent and reported in time.
func (k *call) promised() int8 {
	switch {
	case k.stage == reported:
		return k.cost
	case k.stage == working && k.clock < k.told.until:
		return k.told.total
	}
	return 0
}

// overspent checks the sharp sum: what is spent, what is promised, what the log could grant and
// what every node could grant do not exceed the limit together. So room that is freed wrongly is
// seen at once, although no call takes it.
func (c *config) overspent(s *state) bool {
	for l, limit := range c.limit {
		sum := s.used[l] - s.late[l] + max(0, c.free(s, l))
		for i, p := range c.calls {
			if l < p.levels {
				sum += s.call[i].promised()
			}
		}
		for n := range s.node {
			sum += max(0, c.avail(s, n, l))
		}
		if sum > limit+s.unknown[l] {
			return true
		}
	}
	return false
}

// judge marks the latest step, a refusal of call i, as false unless some level is too small for
// total beside its usage, the claims of other callers and the leases of dead nodes.
func (x *steps) judge(i int, total int8) {
	s := x.from
	if s.call[i].ended {
		return // it could not have been granted
	}
	for l := range x.calls[i].levels {
		room := x.limit[l] - s.used[l] - s.inDoubt(l)
		for j, p := range x.calls {
			if j != i && l < p.levels {
				room -= s.call[j].claim
			}
		}
		if room < total {
			return
		}
	}
	x.list[len(x.list)-1].breaks = falseRefusal
}

// atRest checks a state in which no node and no message has anything left to do. Every request has
// been decided, and all room that no working caller claims is free or on a lease, unheld. A frozen
// node excuses both until its watermark, and one that is down excuses the second.
func (c *config) atRest(s *state) violation {
	if s.node[0].frozen || s.node[1].frozen {
		return ""
	}
	for i := range c.calls {
		if c.refusals && s.call[i].waits != nothing {
			return stuck
		}
	}
	if s.node[0].down || s.node[1].down {
		return ""
	}
	for l, limit := range c.limit {
		sum := s.used[l] + c.free(s, l) + c.unheld(s, 0, l) + c.unheld(s, 1, l)
		for i, p := range c.calls {
			if k := &s.call[i]; l < p.levels && k.stage != done {
				sum += k.claim
			}
		}
		if sum < limit {
			return leak
		}
	}
	return ""
}

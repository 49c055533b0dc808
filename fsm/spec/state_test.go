package spec

// The fixed bounds. A reservation holds 1 at first and may grow to 2. It lasts until time 1 and
// may be extended to time 2.
const (
	nodes  = 2
	calls  = 2
	levels = 2
	most   = 2 // the largest hold
	last   = 2 // the latest expiry
)

// amounts has one amount for each level.
type amounts [levels]int8

// config bounds one search.
type config struct {
	limit amounts // a level with limit 0 does not exist
	calls []plan

	standIn  bool // another node may take an event
	refusals bool // nodes refuse, budgets become tight, and a node that is down is declared dead
	batches  bool // a replica may apply a part of what it lacks
	crashes  int8 // of either node
	machine  bool // a crash may be that of the machine
	silence  bool // one node may be cut off, lose its leases, and return

	maxStates int // the search fails beyond so many; 0: defaultMaxStates

	omit   rule
	strict bool // a Hold that its caller has stopped waiting for justifies no refusal
	plain  bool // no reductions
}

// plan is what one caller may do.
type plan struct {
	origin  int
	levels  int // it charges the first so many
	grows   bool
	extends bool
}

// keeps reports whether the search follows a rule.
func (c *config) keeps(r rule) bool { return c.omit != r }

// state is the whole system. A part of the replicated state that concerns one node or one call is
// stored with it, so that to rename nodes or calls is to swap two fields. All fields are bytes,
// because states are hashed and compared as memory.
type state struct {
	node [nodes]node
	call [calls]call
	common
}

// common is the part of a state that belongs to no node and no call.
type common struct {
	used    amounts      // replicated
	tight   [levels]bool // replicated
	late    amounts      // the part of used that was applied after its reservation had expired
	crashes int8

	silenced bool    // a node has been cut off
	unknown  amounts // what only that node knew to be spent of its leases when they were freed
}

// node is one node.
type node struct {
	lease amounts // replicated
	dead  bool    // replicated

	replica
	batch    replica // what the replica will be when it has applied the entries that it has received
	received bool    // there is such a batch

	giving amounts // give-backs under way
	stray  amounts // give-backs of an earlier boot that nothing fences
	down   bool
	forgot bool // its machine has crashed since its last boot
	frozen bool // its machine has crashed, and the watermark has not passed

	stale   bool // no leader has answered it within the staleness bound
	freeing bool // the leader has proposed to free its leases
}

// replica is what a node derives from its copy of the replicated state.
type replica struct {
	book   amounts // its lease, with grants it was told of and without what it has given back
	excess amounts // by how much the budget is overcommitted
	left   amounts // the most that a refusal without catching up may count on
	tight  [levels]bool
}

// count changes the node's lease in its own books, ahead of the replica.
func (n *node) count(l int, by int8) {
	n.book[l] += by
	if n.received {
		n.batch.book[l] += by
	}
}

// stage is how far a caller is.
type stage int8

const (
	idle     stage = iota // has no reservation yet
	working               // has one
	reported              // has handed over its event, in time
	done                  // relies on nothing
)

// request is what a caller waits for.
type request int8

const (
	nothing request = iota
	reserve
	grow
	extend
)

// term is an amount with an expiry. The zero term is no reservation.
type term struct{ total, until int8 }

func (t term) covers(u term) bool { return t.total >= u.total && t.until >= u.until }

// call is one call, as each party knows it.
type call struct {
	// The caller.
	stage stage
	waits request
	told  term
	claim int8 // the most that it was told or has asked the log for, until the log ends the call
	clock int8 // each call has its own, so every order of expiries occurs

	// The origin's table, which the journal restores.
	known bool
	local int8 // held on the origin's lease
	until int8
	mark  int8 // this call's share of the watermark: the latest expiry that was granted locally

	// The origin's memory.
	sent     bool // a Hold has left in this boot
	settling bool // an event has claimed the reservation
	pending  int8 // what an event of an earlier boot draws on the lease
	seen     int8 // the row's expiry in the replica; 0: no row

	// The origin's batch.
	batchSeen  int8
	batchEnded bool

	// Under way. A message stays here once it is sent, so it may arrive never, late or often.
	holds  [most][last]uint8 // by total and expiry, a bit for each value of own
	ending bool              // an End

	// The event. Outboxes are synced, so no crash takes it.
	cost      int8
	atStandIn bool
	atOrigin  bool
	drawn     int8 // what the origin's copy draws on its lease

	// Replicated.
	row   term
	ended bool // the marker
}

// wanted returns what the caller would be told if its request succeeded.
func (c *call) wanted() term {
	switch c.waits {
	case reserve:
		return term{1, 1}
	case grow:
		return term{most, c.told.until}
	case extend:
		return term{c.told.total, last}
	}
	return c.told
}

// held returns what the call takes of its origin's lease, as the origin counts it.
func (c *call) held() int8 {
	return max(c.local, c.pending)
}

// finish ends the caller's part. Nobody relies on the call's time from here on, so all of it
// passes at once. That allows whatever an earlier time allows.
func (c *call) finish() { c.stage, c.waits, c.told, c.clock, c.mark = done, nothing, term{}, last, 0 }

// first returns the state in which each node is born with 1 of every budget.
func (c *config) first() state {
	var s state
	for l, limit := range c.limit {
		for n := range s.node {
			s.node[n].lease[l] = min(1, limit/nodes)
		}
	}
	for n := range s.node {
		c.apply(&s, n)
	}
	return s
}

// reduced reports whether the search merges states. The reasons why that is sound assume all rules.
func (c *config) reduced() bool { return !c.plain && c.omit == "" }

// reduce clears what no step and no invariant can read any more.
func (c *config) reduce(s *state) {
	for i := range c.calls {
		k := &s.call[i]
		if k.stage >= reported { // it will not grow or be extended
			k.sent, k.told.total = false, k.cost
		}
		if k.clock == last {
			k.forgetTime()
		}
		for total := range k.row.total { // a Hold that the row covers does nothing
			clear(k.holds[total][:k.row.until])
		}
		if !k.ended {
			continue
		}
		k.holds = [most][last]uint8{}
		if k.stage == done && k.cost == 0 && k.batchSeen == 0 { // all that remains is for the replica to show the marker
			*k = call{stage: done, clock: last, ended: true, local: k.held(), batchEnded: k.batchEnded}
		}
	}
}

// forgetTime makes all expiries of a call the same, once all have passed.
func (c *call) forgetTime() {
	c.told.until, c.mark = 0, 0
	c.until, c.row.until, c.seen, c.batchSeen = min(1, c.until), min(1, c.row.until), min(1, c.seen), min(1, c.batchSeen)
	for total, h := range c.holds {
		c.holds[total] = [last]uint8{h[0] | h[1]}
	}
}

// symmetric reports whether the two calls can be exchanged, together with their origins.
func (c *config) symmetric() bool {
	if len(c.calls) != calls {
		return false
	}
	a, b := c.calls[0], c.calls[1]
	a.origin = b.origin
	return a == b
}

// mirror exchanges the calls, and their origins.
func (c *config) mirror(s state) state {
	s.call[0], s.call[1] = s.call[1], s.call[0]
	if c.calls[0].origin != c.calls[1].origin {
		s.node[0], s.node[1] = s.node[1], s.node[0]
	}
	return s
}

package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Scenario is what a seed decides about a run before it begins.
type Scenario struct {
	Nodes    int
	Clients  int
	Duration time.Duration // of the chaos

	RedLimit, AliceLimit, BlueLimit int64
	LargestCall                     int64
	Unreserved                      bool          // some callers do not reserve
	Careful                         bool          // callers also do what careful ones do; see careful.go
	Growing                         bool          // holds grow; see grow.go
	Crowd                           bool          // hundreds of callers share budgets of ten
	Pace                            time.Duration // between a caller's calls, at most
	Faults                          []fault
	FaultEvery                      time.Duration // between two of them, at most
	Admin                           []adminAct
	CarryMax                        int64         // of blue
	Raised                          string        // entity whose limit is raised now and then; empty: none
	Default                         string        // what gives alice her limit; see defaults.go
	Late                            string        // entity whose limit is written in mid-run; empty: none
	OnExpiry                        int64         // percent of the checks that name an event; see lapse.go
	Edge                            time.Duration // after the start, a minute ends
	ClockError                      time.Duration // how far a machine's clock is from true time, at most
	SealAfter                       time.Duration // 0: nothing is sealed; see sealing.go
	Archive                         bool
	RoundTrip                       time.Duration // between any two nodes, on top of all other delays
	Departure                       departure     // empty: none; see replace.go
	Silence                         silence       // empty: none; see silence.go
	Neighbours                      []neighbour   // see neighbours.go

	SnapshotThreshold, TrailingLogs                           uint64
	SnapshotInterval, ChecksumEvery, DiskStall, CommitTimeout time.Duration
}

// The tree of the account, and who moves in it:
//
//	acme           soft, without end: what is metered and never refused
//	├─ erin        no budget: a policy with a rate limit and a cap on concurrent calls
//	├─ red         hard, without end
//	│  ├─ alice    hard, without end
//	│  └─ bob
//	└─ blue        hard, every minute
//	   ├─ carol    moves between red and blue
//	   └─ dave     is archived and brought back
const account = "acme"

var (
	teams   = []string{"red", "blue"}
	limited = []string{"red", "alice", "blue"} // have a hard limit
)

// moves reports whether an entity is moved between teams.
func (w *World) moves(entity string) bool { return entity == "carol" }

// mayGovern returns the entities whose hard limits may apply to calls of an entity.
func (w *World) mayGovern(entity string) []string {
	switch entity {
	case "alice":
		return []string{"alice", "red"}
	case "bob":
		return []string{"red"}
	case "carol":
		return teams
	}
	return []string{"blue"}
}

// budgetAt returns the budget of an entity's hard limit at a time.
func (w *World) budgetAt(entity string, at time.Time) budgetID {
	id := budgetID{entity: entity}
	if entity == "blue" {
		id.start = at.Truncate(time.Minute).Unix()
	}
	return id
}

// draw decides a scenario.
func draw(seed uint64) Scenario {
	d := newDice(seed, streamScenario)
	c := Scenario{
		Nodes:         3,
		Clients:       int(d.between(2, 4)),
		Duration:      d.wait(2*time.Second, 5*time.Second),
		Unreserved:    d.chance(20),
		Pace:          pick(d, 40*time.Millisecond, 120*time.Millisecond, 300*time.Millisecond),
		FaultEvery:    pick(d, 600*time.Millisecond, 1500*time.Millisecond, 3*time.Second),
		Edge:          d.wait(3*time.Second, 25*time.Second),
		ChecksumEvery: 3 * time.Second,
		DiskStall:     time.Hour, // see harmDisk
		CommitTimeout: pick(d, 50*time.Millisecond, 150*time.Millisecond),
	}
	c.RedLimit = pick(d, int64(8), 40, 150, 600, 2500)
	c.AliceLimit = max(3, c.RedLimit*d.between(30, 120)/100)
	c.BlueLimit = pick(d, int64(8), 60, 400)
	c.LargestCall = pick(d, int64(1), 3, max(1, c.RedLimit/10))
	if d.chance(8) {
		c.Nodes = 5
	}
	if d.chance(40) {
		c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 16, 8, 300*time.Millisecond
	}
	for range d.between(1, 4) {
		c.Faults = append(c.Faults, pick(d, allFaults...))
	}
	for range d.between(0, 3) {
		c.Admin = append(c.Admin, pick(d, allAdminActs...))
	}
	if d.chance(4) {
		c.Faults, c.Duration = append(c.Faults, longPartition), 16*time.Second
	}
	if d.chance(50) {
		// Two clocks differ by less than the margin of a draw's life, however they jump.
		c.ClockError = pick(d, 300*time.Millisecond, 1*time.Second, 2*time.Second)
		if c.ClockError <= time.Second && d.chance(50) {
			c.Faults = append(c.Faults, clockJump)
		}
	}
	if seed >= moreFrom {
		c.more(newDice(seed, streamMore))
	}
	if seed >= raisesFrom {
		c.raises(newDice(seed, streamRaises))
		c.Growing = true
	}
	if seed >= defaultsFrom {
		c.defaults(newDice(seed, streamDefaults))
	}
	if seed >= lapsesFrom {
		later := newDice(seed, streamLater)
		c.OnExpiry = pick(later, int64(0), 50, 100)
		c.late(later)
		c.long(later)
	}
	if seed >= sealingFrom {
		c.seals(newDice(seed, streamSealing))
	}
	if far := newDice(seed, streamFar); seed >= farFrom && far.chance(25) {
		c.RoundTrip = pick(far, 40*time.Millisecond, 70*time.Millisecond, enforcer.MaxRoundTrip)
	}
	if seed >= replaceFrom {
		c.departs(newDice(seed, streamDepartures))
	}
	if silenceFrom <= seed && seed < silenceTo {
		c.fallsSilent(seed)
	}
	if seed >= neighboursFrom {
		c.meets(newDice(seed, streamNeighbours))
	}
	return c
}

// farFrom is the first seed whose nodes may be far apart.
const farFrom = 6_000_000_000

// limitAtFirst returns the first limit that is written for an entity.
func (c *Scenario) limitAtFirst(entity string) int64 {
	return map[string]int64{"red": c.RedLimit, "alice": c.AliceLimit, "blue": c.BlueLimit}[entity]
}

// moreFrom is the first seed whose scenario has what more adds. Those below it stay what they were
// when they showed what they are kept for.
const moreFrom = 1_000_000_000

// more adds what production has besides: busy machines, careful callers, and crowds of callers who
// want what is left of a small budget.
func (c *Scenario) more(d *dice) {
	if d.chance(25) {
		c.Faults = append(c.Faults, busyCPU)
	}
	c.Careful = d.chance(50)
	if c.Crowd = d.chance(3); c.Crowd {
		c.Clients = int(d.between(100, 300))
		c.RedLimit, c.AliceLimit, c.BlueLimit, c.LargestCall = 10, 10, 10, 1
		c.Pace, c.Duration = 300*time.Millisecond, 2*time.Second
	}
}

func (c Scenario) String() string {
	return fmt.Sprintf("%d nodes, %d clients, %v, limits red %d alice %d blue %d, calls up to %d, unreserved %v, careful %v, growing %v, pace %v, faults %v every %v, admin %v, edge %v, clocks within %v, snapshots every %d, commit timeout %v, carried up to %d, raised %q, default %q, late %q, on_expiry %d%%, sealing after %v, archive %v, round trip %v, departure %q, silence %q, neighbours %q",
		c.Nodes, c.Clients, c.Duration, c.RedLimit, c.AliceLimit, c.BlueLimit, c.LargestCall, c.Unreserved, c.Careful, c.Growing, c.Pace, c.Faults, c.FaultEvery, c.Admin, c.Edge, c.ClockError, c.SnapshotThreshold, c.CommitTimeout, c.CarryMax, c.Raised, c.Default, c.Late, c.OnExpiry, c.SealAfter, c.Archive, c.RoundTrip, c.Departure, c.Silence, c.Neighbours)
}

func assignment(entity string, limit int64, every schema.Every, e schema.Enforcement) fsm.AssignmentPut {
	return fsm.AssignmentPut{Assignment: schema.Assignment{
		ID: "asg_" + entity, Entity: entity, Capability: schema.CapRequests, Limit: limit,
		Cadence: schema.Cadence{Every: every, Timezone: "UTC"}, Enforcement: e, Mode: schema.Cap, Thresholds: thresholds,
	}}
}

// budgetOf is the assignment of an entity's hard limit.
func (w *World) budgetOf(entity string, limit int64) fsm.AssignmentPut {
	put := assignment(entity, limit, cadenceOf(entity), schema.Hard)
	if entity == "blue" {
		put.Assignment.CarryMax = w.c.CarryMax
	}
	return put
}

func cadenceOf(entity string) schema.Every {
	if entity == "blue" {
		return schema.EveryMinute
	}
	return schema.EveryNever
}

// tree returns the commands that build the tree.
func (w *World) tree() []fsm.Body {
	all := []fsm.Body{
		fsm.PutAccount{ID: account},
		fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "team"}, {ID: "user"}, {ID: aliceType}}},
		fsm.PutEntities{Account: account, Items: []schema.Entity{
			{ID: "red", Type: "team"}, {ID: "blue", Type: "team"}, {ID: "erin", Type: "user"},
			{ID: "alice", Type: aliceType, Parent: "red"}, {ID: "bob", Type: "user", Parent: "red"},
			{ID: "carol", Type: "user", Parent: "blue"}, {ID: "dave", Type: "user", Parent: "blue"},
		}},
		fsm.PutAssignments{Account: account, Items: []fsm.AssignmentPut{assignment(account, 10, schema.EveryNever, schema.Soft)}},
		fsm.PutToken{Token: token(rootToken)},
	}
	for _, entity := range limited {
		if entity != w.c.Late {
			all = append(all, w.limitOf(entity, w.c.limitAtFirst(entity)))
		}
	}
	if w.c.SealAfter != 0 {
		all = append(all, fsm.PutAccount{ID: bulkAccount})
	}
	return slices.Concat(all, erinsPolicy(), idleTree())
}

// rows calls f for every assignment with its present budget.
func rows(v *fsm.View, f func(entity string, b lease.Budget)) {
	for _, entity := range []string{account, "red", "alice", "blue"} {
		for _, a := range assignmentsOf(v, entity) {
			start, _ := period.Newest().Period(a.Cadence, time.Now().UnixMilli())
			f(entity, v.Budget(a, start))
		}
	}
}

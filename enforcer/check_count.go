package enforcer

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// An admission counts once, by the slowest thing that it needed. A gateway's admission has several steps: it may try
// several checks, which share the id of their event on expiry, and grow its reservation before it sends the call.
//
// A counter cannot fall, and no step says that it is the last. So such an admission is counted only when the counters are
// read or its place is needed. Invariant: each admission that the table has had is counted exactly once, under its set's lock.

// needed is the most that an admission has needed of other nodes.
type needed uint8

const (
	neededNobody needed = iota
	neededAnswer        // it has waited: in a queue, for the log, or for the leader's word on a rate limit
	neededEntry         // it has asked the log for its reservation
)

func (c *Call) needs(n needed) { c.needed = max(c.needed, n) }

const (
	// admissionGap is how soon after an admission's last step a growth belongs to it. A later one is that of a running stream.
	admissionGap  = 100 * time.Millisecond
	admissionSets = 512
	admissionWays = 8
)

// recentAdmission is an admission that may have further steps.
type recentAdmission struct {
	name      uint64 // a hash of its account and its event's id
	lastStep  int64  // when that ended, Unix milliseconds
	needed    needed
	reserved  bool // its last check has made a reservation
	growing   bool
	uncounted bool
}

// recentAdmissions keeps the latest admissions that have a name.
type recentAdmissions [admissionSets]admissionSet

type admissionSet struct {
	mu   sync.Mutex
	ways [admissionWays]recentAdmission
}

var admissionSeed = maphash.MakeSeed()

// lock returns the locked set of a call, and the call's name in it.
func (t *recentAdmissions) lock(account, event []byte) (set *admissionSet, name uint64) {
	name = 31*maphash.Bytes(admissionSeed, account) + maphash.Bytes(admissionSeed, event)
	set = &t[name%admissionSets]
	set.mu.Lock()
	return set, name
}

// find returns the admission with a name, or else the oldest.
func (s *admissionSet) find(name uint64) (a *recentAdmission, found bool) {
	oldest := &s.ways[0]
	for i := range s.ways {
		a := &s.ways[i]
		if a.name == name {
			return a, true
		}
		if a.lastStep < oldest.lastStep {
			oldest = a
		}
	}
	return oldest, false
}

// admitsNothing reports whether a check only asks about a key, a model or a tool, as gateways do beside a call's own check.
func (c *Call) admitsNothing() bool {
	if c.ReserveTTL != 0 || slices.ContainsFunc(c.Usage, func(u Usage) bool { return u.Amount != 0 }) {
		return false
	}
	_, saysNoRequest := givenOf(c.Usage, schema.CapRequests)
	return saysNoRequest
}

// countCheck counts a check that has ended, or adds it to its admission.
func (e *Enforcer) countCheck(c *Call, d *Decision) {
	if c.admitsNothing() {
		return
	}
	if len(c.OnExpiry) == 0 {
		e.count(c.needed)
		return
	}
	e.counters.Steps.Add(1)
	set, name := e.recent.lock(c.Account, c.OnExpiry)
	defer set.mu.Unlock()
	a, found := set.find(name)
	if !found {
		e.countOnce(a)
		*a = recentAdmission{name: name, uncounted: true}
	}
	if a.reserved { // it replaces its reservation, whose release has taken an entry
		a.needed = neededEntry
	}
	a.needed = max(a.needed, c.needed)
	a.reserved = d.ReservationN > 0
	a.lastStep = e.now()
}

// noteGrowthBegins keeps an admission from being counted until noteGrowthEnds, if the growth is one of its steps.
func (e *Enforcer) noteGrowthBegins(account, event []byte) {
	set, name := e.recent.lock(account, event)
	defer set.mu.Unlock()
	if a, found := set.find(name); found {
		a.growing = e.now()-a.lastStep <= admissionGap.Milliseconds()
	}
}

func (e *Enforcer) noteGrowthEnds(account, event []byte, n needed) {
	set, name := e.recent.lock(account, event)
	defer set.mu.Unlock()
	if a, found := set.find(name); found && a.growing {
		a.needed = max(a.needed, n)
		a.growing = false
		a.lastStep = e.now()
	}
}

// Admissions returns Counters.Local, Waited and Drawn, with the admissions that were not counted yet.
func (e *Enforcer) Admissions() (local, waited, drawn uint64) {
	for i := range e.recent {
		set := &e.recent[i]
		set.mu.Lock()
		for j := range set.ways {
			if a := &set.ways[j]; !a.growing {
				e.countOnce(a)
			}
		}
		set.mu.Unlock()
	}
	return e.counters.Local.Load(), e.counters.Waited.Load(), e.counters.Drawn.Load()
}

func (e *Enforcer) countOnce(a *recentAdmission) {
	if a.uncounted {
		a.uncounted = false
		e.count(a.needed)
	}
}

func (e *Enforcer) count(n needed) {
	switch n {
	case neededEntry:
		e.counters.Drawn.Add(1)
	case neededAnswer:
		e.counters.Waited.Add(1)
	default:
		e.counters.Local.Add(1)
	}
}

package rate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// world is a cluster in virtual time: hosts with a node's half each, one of them with the leader's,
// and a network that delays and loses. A step is a millisecond.
type world struct {
	t      testing.TB
	rnd    *rand.Rand
	now    int64
	hosts  []*host
	leader *Leader
	on     int // the leader's host; −1: there is none
	term   uint64
	loss   float64 // of messages in either direction
	mute   int     // a host whose messages do not arrive; 0: none
	mail   []letter
	sent   int

	limits   []Limit
	admitted map[int][]int64 // by limit: when
	live     map[int]int     // by limit of permits: calls that run now, also those that a dead host has admitted
	peak     map[int]int
	results  map[string]int
}

type host struct {
	num     lease.NodeNum
	node    *Node
	alive   bool
	cut     bool // reaches nobody
	askedAt int64
	asking  bool
	again   bool
	calls   []*call
	pools   map[int]*Pool
	process uint64
	held    []hold // in the journal: it survives a crash
}

// hold is a permit of a reservation.
type hold struct {
	limit   int
	ends    int64 // when its call is over
	expires int64
}

type call struct {
	limits []int
	claims []Claim
	asked  uint64
	until  int64
	holds  int64
	done   func(result string)
}

type letter struct {
	at     int64
	to     int // host
	report *Report
	answer *Answer
	from   int
	term   uint64
}

const (
	oneWay   = 1
	callWait = 50
	lostWait = 250
)

func newWorld(t testing.TB, seed uint64, nodes int, limits ...Limit) *world {
	w := &world{
		t: t, rnd: rand.New(rand.NewPCG(seed, 1)), now: 1_000, on: -1, limits: limits,
		admitted: map[int][]int64{}, live: map[int]int{}, peak: map[int]int{}, results: map[string]int{},
	}
	for i := range nodes {
		w.hosts = append(w.hosts, &host{num: lease.NodeNum(i + 1)})
		w.start(i)
	}
	w.elect(0)
	return w
}

func (w *world) start(i int) {
	h := w.hosts[i]
	h.process++
	h.node, h.alive, h.asking, h.again, h.pools, h.calls = NewNode(h.num, h.process), true, false, true, map[int]*Pool{}, nil
	for _, x := range h.held {
		h.pools[x.limit] = h.node.Restore(key(x.limit), 1, x.expires-w.now)
	}
}

func key(limit int) Key { return KeyOf(fmt.Sprint(limit)) }

func (w *world) elect(i int) {
	w.term++
	w.leader, w.on = NewLeader(w.term, w.now), i
}

func (w *world) crash(i int) {
	w.hosts[i].alive = false
	if w.on == i {
		w.on, w.leader = -1, nil
	}
}

func (w *world) live0() (all []lease.NodeNum) {
	for _, h := range w.hosts {
		if h.alive && !h.cut {
			all = append(all, h.num)
		}
	}
	return all
}

func (w *world) pool(i, limit int) *Pool {
	h := w.hosts[i]
	h.pools[limit] = h.node.Pool(key(limit), w.limits[limit])
	return h.pools[limit]
}

// call has a host decide a call that takes one of each limit, and hold permits for so long.
func (w *world) call(i int, holds int64, done func(string), limits ...int) {
	h := w.hosts[i]
	if !h.alive {
		w.end(&call{done: done}, "unreachable")
		return
	}
	c := &call{limits: limits, asked: h.node.Asked(), until: w.now + callWait, holds: holds, done: done}
	for _, l := range limits {
		claim := Claim{Pool: w.pool(i, l), Amount: 1, Final: !w.limits[l].Permits()}
		if w.limits[l].Permits() {
			claim.Life = holds
		}
		c.claims = append(c.claims, claim)
	}
	if !w.try(h, c) {
		h.calls = append(h.calls, c)
	}
}

// try reports whether the call is decided.
func (w *world) try(h *host, c *call) bool {
	verdict, _, _ := h.node.Decide(c.claims, c.asked, w.now)
	if verdict == Taken {
		Spend(c.claims)
		for _, l := range c.limits {
			w.admitted[l] = append(w.admitted[l], w.now)
			if w.limits[l].Permits() {
				w.live[l]++
				w.peak[l] = max(w.peak[l], w.live[l])
				h.held = append(h.held, hold{limit: l, ends: w.now + 1 + w.rnd.Int64N(c.holds), expires: w.now + c.holds})
			}
		}
		w.end(c, "ok")
		return true
	}
	if verdict == Refused {
		w.end(c, "refused")
		return true
	}
	if w.now >= c.until {
		h.node.Withdraw(c.claims)
		w.end(c, "unavailable")
		return true
	}
	h.again = true
	return false
}

func (w *world) end(c *call, result string) {
	w.results[result]++
	if c.done != nil {
		c.done(result)
	}
}

func (w *world) post(l letter) {
	w.sent++
	from, to := w.hosts[l.from], w.hosts[l.to]
	if l.from != l.to && (w.mute > 0 && w.mute == l.from || from.cut || to.cut || w.rnd.Float64() < w.loss) {
		return
	}
	l.at = w.now
	if l.from != l.to {
		l.at += oneWay + int64(w.rnd.IntN(2))
	}
	w.mail = append(w.mail, l)
}

func (w *world) step() {
	w.now++
	mail := w.mail
	w.mail = nil
	for _, l := range mail {
		if l.at > w.now {
			w.mail = append(w.mail, l)
		} else if h := w.hosts[l.to]; h.alive {
			w.deliver(h, l)
		}
	}
	for i, h := range w.hosts {
		w.endCalls(i)
		if !h.alive {
			continue
		}
		if h.asking && w.now-h.askedAt > lostWait {
			h.node.Lost()
			h.asking = false
		}
		tick := w.now%Tick == int64(i)*17
		if tick || h.again {
			h.again = false
			if r := h.node.Report(w.now, len(w.hosts), tick); r != nil {
				h.asking, h.askedAt = true, w.now
				if w.on >= 0 {
					w.post(letter{from: i, to: w.on, report: clone(r), term: w.term})
				}
			}
		}
		h.calls = slices.DeleteFunc(h.calls, func(c *call) bool { return w.now >= c.until && w.try(h, c) })
	}
}

// endCalls gives back the permits of calls that are over. On a dead host nobody does.
func (w *world) endCalls(i int) {
	h := w.hosts[i]
	h.held = slices.DeleteFunc(h.held, func(x hold) bool {
		if w.now < x.ends {
			return false
		}
		w.live[x.limit]--
		if h.alive {
			p := w.pool(i, x.limit)
			Return([]Claim{{Pool: p, Amount: 1}})
			if h.node.HandBack(p) != 0 {
				h.again = true
			}
		}
		return true
	})
}

func clone(r *Report) *Report {
	c := *r
	c.Items = slices.Clone(r.Items)
	return &c
}

func (w *world) deliver(h *host, l letter) {
	if l.report != nil {
		if w.on == l.to && w.term == l.term {
			a := w.leader.Answer(w.now, w.live0(), l.report)
			if l.from != l.to || len(a.Copies) == 0 || w.witness(a.Copies) {
				w.post(letter{from: l.to, to: l.from, answer: a})
			}
		}
		return
	}
	if l.answer.Seq == h.node.Asked() {
		h.asking = false
	}
	h.again = h.node.Answered(w.now, l.answer) || h.again
	h.calls = slices.DeleteFunc(h.calls, func(c *call) bool { return w.try(h, c) })
}

// witness has another host keep copies before the leader's own gets its answer.
func (w *world) witness(copies []Copy) bool {
	for i, h := range w.hosts {
		if i != w.on && h.alive && !h.cut && w.rnd.Float64() >= w.loss && h.node.Keep(w.now, copies) {
			return true
		}
	}
	return len(w.live0()) == 1
}

func (w *world) run(ms int64, each func()) {
	for end := w.now + ms; w.now < end; {
		w.step()
		if each != nil {
			each()
		}
	}
}

// mostIn returns the most that was admitted in any window.
func (w *world) mostIn(limit int, window int64) int {
	most, from := 0, 0
	times := w.admitted[limit]
	for i, t := range times {
		for times[from] <= t-window {
			from++
		}
		most = max(most, i-from+1)
	}
	return most
}

// bound checks the promise: in any window, at most limit + burst.
func (w *world) bound(limit int) {
	w.t.Helper()
	l := w.limits[limit]
	if most := w.mostIn(limit, l.Every); int64(most) > l.Amount+l.Burst {
		w.t.Errorf("%d admitted within %d ms, the limit is %d and the burst %d", most, l.Every, l.Amount, l.Burst)
	}
}

func (w *world) between(limit int, from, to int64) (n int) {
	for _, t := range w.admitted[limit] {
		if t >= from && t < to {
			n++
		}
	}
	return n
}

func perMinute(n int64) Limit {
	return Limit{Amount: n, Every: 60_000, Burst: n, Version: 1}
}

func TestOneNodeAloneGetsTheWholeBurst(t *testing.T) {
	for _, n := range []int64{60, 1_000, 6_000} {
		w := newWorld(t, 1, 3, perMinute(n))
		w.run(200, nil)
		for i := range w.hosts { // all of them have used it before
			w.call(i, 0, nil, 0)
		}
		w.run(61_000, nil)
		from := w.now
		w.run(1_000, func() {
			for range 1 + n/500 {
				w.call(1, 0, nil, 0)
			}
		})
		got := w.between(0, from, w.now)
		t.Logf("burst %d: %d at once, %v", n, got, w.results)
		if int64(got)*100 < n*95 {
			t.Errorf("a burst of %d on one node: %d admitted", n, got)
		}
		w.bound(0)
	}
}

// Demand above the limit, from wherever it comes, gets the limit: 95 of 100 at least, and never more than limit + burst.
func TestDemandGetsTheLimitWhereverItComesFrom(t *testing.T) {
	everyMS := func(n int64) Limit { return Limit{Amount: n, Every: 1_000, Burst: n, Version: 1} }
	small := perMinute(600)
	small.Burst = 10
	tight := everyMS(1_000)
	tight.Burst = 50
	for _, tc := range []struct {
		name  string
		limit Limit
		loss  float64
	}{
		{"60 a minute", perMinute(60), 0},
		{"6000 a minute", perMinute(6_000), 0},
		{"50 a second", everyMS(50), 0},
		{"2000 a second", everyMS(2_000), 0},
		{"600 a minute, burst 10", small, 0},
		{"1000 a second, burst 50", tight, 0},
		{"60 a minute, one message in ten lost", perMinute(60), 0.1},
	} {
		for _, where := range []string{"one", "spread", "shift"} {
			t.Run(tc.name+", "+where, func(t *testing.T) {
				w := newWorld(t, 7, 3, tc.limit)
				w.loss = tc.loss
				perMS := float64(tc.limit.Amount) / float64(tc.limit.Every)
				due, at := 0.0, 0
				load := func() {
					for due += 3 * perMS; due >= 1; due-- {
						switch where {
						case "spread":
							at = (at + 1) % 3
						case "shift":
							at = int(w.now/5_000) % 3
						}
						w.call(at, 0, nil, 0)
					}
				}
				w.run(2*tc.limit.Burst*tc.limit.Every/tc.limit.Amount+2_000, load) // the burst is used up
				from, sent := w.now, w.sent
				const span = 30_000
				w.run(span, load)
				got, due100 := w.between(0, from, w.now), perMS*span
				t.Logf("%.1f %% of the limit, %.0f messages a second, %v", 100*float64(got)/due100, float64(w.sent-sent)/(span/1000), w.results)
				if float64(got) < 0.95*due100 {
					t.Errorf("%d admitted of %.0f", got, due100)
				}
				w.bound(0)
			})
		}
	}
}

func TestLeaderKilledInBetween(t *testing.T) {
	for _, n := range []int64{60, 6_000} {
		for at := range 3 {
			w := newWorld(t, 3, 3, perMinute(n))
			due := 0.0
			load := func() {
				for due += 3 * float64(n) / 60_000; due >= 1; due-- {
					w.call(at, 0, nil, 0)
				}
			}
			w.run(70_000, load)
			from := w.now
			w.run(10_000, load)
			w.crash(0)
			if at == 0 {
				at = 2
			}
			w.run(1_500, load)
			w.elect(1)
			w.run(48_500, load)
			got := w.between(0, from, w.now)
			t.Logf("%d a minute at node %d: %d admitted in a minute, %v", n, at+1, got, w.results)
			if int64(got)*100 < 95*n {
				t.Errorf("%d a minute at node %d: %d admitted", n, at+1, got)
			}
			w.bound(0)
		}
	}
}

func TestPermitsComeBackWhateverHappens(t *testing.T) {
	w := newWorld(t, 5, 3, Limit{Burst: 8, Version: 1})
	w.run(300, nil)
	for round := range 30 {
		w.peak[0] = 0
		w.run(3_000, func() { w.call(w.rnd.IntN(3), 1_000, nil, 0) })
		if w.peak[0] != 8 {
			t.Fatalf("round %d: at most %d calls at once, the limit is 8", round, w.peak[0])
		}
		switch round % 6 {
		case 1: // the leader's memory is lost, no process is
			w.on, w.leader = -1, nil
			w.run(1_000, nil)
			w.elect(round % 3)
		case 3: // a process is
			i := (w.on + 1) % 3
			w.crash(i)
			w.run(int64(w.rnd.IntN(500)), nil)
			w.start(i)
		case 5:
			i := (w.on + 1) % 3
			w.crash(i)
			w.run(aloneAfter+1_500, nil)
			w.start(i)
		}
	}
	w.run(2_000, nil)
	was := w.results["ok"]
	for range 9 {
		w.call(1, 1_000, nil, 0)
	}
	if w.run(8, nil); w.results["ok"]-was != 8 {
		t.Errorf("in the end %d of 8 permits are there", w.results["ok"]-was)
	}
	t.Log(w.results, w.sent)
}

// The call that asked has given up, so nothing but the loss itself makes its node report again.
func TestAPermitWhoseAnswerWasLostComesBack(t *testing.T) {
	w := newWorld(t, 5, 3, Limit{Burst: 1, Version: 1})
	w.run(300, nil)
	asker, other := (w.on+1)%3, (w.on+2)%3
	w.call(asker, 500, nil, 0)
	w.run(callWait+1, func() { w.mail = slices.DeleteFunc(w.mail, func(l letter) bool { return l.to == asker }) })
	w.run(2_000, nil)
	w.call(other, 500, nil, 0)
	if w.run(10, nil); w.results["unavailable"] != 1 || w.results["ok"] != 1 {
		t.Errorf("%v; want the first call undecided and the second admitted", w.results)
	}
}

// The node is alone for less time than it takes to make a token, so it has nothing to report afterwards.
func TestANodeThatWasAloneAsksTheLeaderAgain(t *testing.T) {
	w := newWorld(t, 5, 3, perMinute(10))
	w.run(300, nil)
	node := (w.on + 1) % 3
	w.call(node, 0, nil, 0)
	w.run(1_000, nil)
	w.hosts[node].cut = true
	w.run(aloneAfter+500, nil)
	w.hosts[node].cut = false
	w.run(2_000, nil)
	w.call(node, 0, nil, 0)
	if w.run(50, nil); w.results["ok"] != 2 {
		t.Errorf("two calls of ten a minute: %v", w.results)
	}
}

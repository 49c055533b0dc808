package rate

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// Times of the protocol, in milliseconds.
const (
	// Tick is how often a node looks at its pools and reports changes.
	Tick = 100
	// idleReport is how often a node without changes reports, so that a new leader hears of it.
	idleReport = 200
	// aloneAfter is how long a node uses its pools after the latest report that a leader has
	// answered (R4).
	aloneAfter = 3_000
	// aloneLasts is how long a node may use tokens that it has made itself before it looks again.
	aloneLasts = 500
	// forgetAfter is how long an unused pool is kept at least.
	forgetAfter = 10_000
	// keepTokens is how long one keeps its tokens at most; see idleLife.
	keepTokens = 300_000
)

const (
	// MaxPools bounds the buckets that one node uses, some 300 bytes each.
	MaxPools = 1 << 18
	// MaxOwn bounds the buckets of one tenant that a node knows. Names that come after them share
	// that of their binding, so that a tenant whose calls name ever new members leaves room for the
	// others, however many policies it has.
	MaxOwn = 1 << 16
	// fewPools is how many pools a node may have and still keep idle ones for long. Each tick looks at all.
	fewPools = MaxOwn / 4
	// maxItems bounds one report. The rest goes with the next.
	maxItems = 4_096
	places   = 1 << 14 // of the table, a power of two
)

// Node is a node's half: its pools, what to ask the leader for, and what to give back. Take and the
// methods of Pool may run at the same time as everything else.
type Node struct {
	num     lease.NodeNum
	process uint64

	trust   atomic.Int64  // the pools may be used until this time (R4)
	permits atomic.Int64  // and those of permits until this one
	asked   atomic.Uint64 // the number of the last report
	told    atomic.Uint64 // see Told
	table   [places]atomic.Pointer[Pool]

	mu      sync.Mutex // guards everything below, and writes to the table
	pools   []*Pool    // all of them
	urgent  []*Pool
	nodes   int64
	term    uint64
	telling bool  // the leader of this term does not know all pools yet
	heardAt int64 // when a leader has last answered; at first, the time of the first report
	alone   bool
	unheard bool  // the last report was lost
	madeAt  int64 // while alone: up to when the pools are refilled
	from    int   // index in pools at which the next report begins
	flight  flight

	copies    map[Key]copied
	buckets   map[[8]byte]int // number of buckets by tenant, of which the node has a pool or a copy
	offers    []Key           // copies that the leader of this term does not have yet
	droppedAt int64
}

// flight is the report on its way.
type flight struct {
	on      bool
	at      int64
	whole   bool
	partial bool // it leaves out something that was handed back
	pools   []*Pool
	items   []Item
	copies  []Copy
}

// NewNode makes the half of one process. process distinguishes it from earlier ones of the same
// node.
func NewNode(num lease.NodeNum, process uint64) *Node {
	return &Node{num: num, process: process, nodes: 1, telling: true, copies: make(map[Key]copied), buckets: make(map[[8]byte]int)}
}

// Pool returns the node's pool of a bucket, and makes it if there is none. If limit is newer than
// the one that the pool knows, the pool takes it over. It returns nil if the node uses MaxPools
// already.
func (n *Node) Pool(key Key, limit Limit) *Pool { return n.pool(key, limit, false) }

// PoolFor returns the pool of a subject's own bucket at a place. If the tenant has MaxOwn buckets
// already, a new subject gets the pool of the place.
func (n *Node) PoolFor(place Key, subject []byte, limit Limit) *Pool {
	if p := n.pool(place.For(subject), limit, true); p != nil {
		return p
	}
	return n.Pool(place, limit)
}

func (n *Node) pool(key Key, limit Limit, own bool) *Pool {
	if p := n.find(key); p != nil && p.limit.Load().Version >= limit.Version {
		return p
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.poolLocked(key, limit, own)
}

func (n *Node) poolLocked(key Key, limit Limit, own bool) *Pool {
	p, newer := n.find(key), limit // a copy, because what is stored is allocated
	if p == nil {
		if _, known := n.copies[key]; own && !known && n.buckets[key.tenant()] >= MaxOwn {
			return nil
		}
		if p = n.add(key, limit.Permits()); p == nil {
			return nil
		}
		p.limit.Store(&newer)
	}
	if p.limit.Load().Version < limit.Version {
		n.adopt(p, limit)
	}
	return p
}

// count counts a bucket of a tenant. Call it with 1 before the node has a pool or a copy more, and
// with −1 after it has one less. mu is held.
func (n *Node) count(key Key, by int) {
	if _, copied := n.copies[key]; copied || n.find(key) != nil {
		return // it is counted already, or has to stay counted
	}
	t := key.tenant()
	if n.buckets[t] += by; n.buckets[t] == 0 {
		delete(n.buckets, t)
	}
}

func (n *Node) place(key Key) *atomic.Pointer[Pool] {
	return &n.table[binary.LittleEndian.Uint64(key[8:])%places]
}

func (n *Node) find(key Key) *Pool {
	for p := n.place(key).Load(); p != nil; p = p.next.Load() {
		if p.key == key && !p.Gone() {
			return p
		}
	}
	return nil
}

// add makes a pool without a limit. mu is held.
func (n *Node) add(key Key, permits bool) *Pool {
	if len(n.pools) == MaxPools {
		return nil
	}
	n.count(key, 1)
	p := &Pool{key: key, permits: permits, first: true, index: len(n.pools)}
	n.pools = append(n.pools, p)
	first := n.place(key)
	p.next.Store(first.Load())
	first.Store(p)
	return p
}

// remove takes a forgotten pool out of the table. A reader that is at it still finds those that
// follow. mu is held.
func (n *Node) remove(p *Pool) {
	at := n.place(p.key)
	for at.Load() != p {
		at = &at.Load().next
	}
	at.Store(p.next.Load())
	last := len(n.pools) - 1
	n.pools[p.index], n.pools[last].index = n.pools[last], p.index
	n.pools[last] = nil
	n.pools = n.pools[:last]
	n.count(p.key, -1)
}

// Restore makes a pool for a permit whose reservation was read back after a crash. The next call
// brings its limit. Call Restore before the first report.
func (n *Node) Restore(key Key, amount, life int64) *Pool {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.find(key)
	if p == nil {
		if p = n.add(key, true); p == nil {
			return nil
		}
		p.limit.Store(&Limit{})
	}
	p.got += amount // and taken
	p.longer.Store(max(p.longer.Load(), life))
	return p
}

// Take takes all claims or none. It returns −1, or the index of the first claim without room on
// this node. Decide then tells whether the cluster has room. asked is the result of Asked
// when the call arrived.
func (n *Node) Take(claims []Claim, asked uint64, now int64) int {
	for i := range claims {
		c := &claims[i]
		until := &n.trust
		if c.Pool.permits {
			until = &n.permits
		}
		if now >= until.Load() || !c.Pool.take(c, asked, now) {
			Return(claims[:i])
			return i
		}
	}
	return -1
}

// Asked returns the number of the latest report. A call reads it when it arrives.
func (n *Node) Asked() uint64 { return n.asked.Load() }

// Alone reports whether the node refills its pools by itself, because no leader answers.
func (n *Node) Alone() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.alone
}

// Lengthen makes the next report say that a pool's permits may be held for life milliseconds.
func (n *Node) Lengthen(p *Pool, life int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lengthen(p, life)
}

func (n *Node) lengthen(p *Pool, life int64) {
	p.longer.Store(max(p.longer.Load(), life))
	n.attend(p)
}

// attend makes the next report look at a pool, even between two ticks. mu is held.
func (n *Node) attend(p *Pool) {
	if !p.urgent {
		p.urgent = true
		n.urgent = append(n.urgent, p)
	}
}

// Scarce reports whether half of the bucket may be gone, so that another node may soon need what this one has.
func (p *Pool) Scarce() bool {
	w := p.word.Load()
	return w == nil || w.level <= p.Limit().Burst/2
}

// Report returns the next report. It returns nil if there is nothing to report, or if a report is
// still on its way. With tick it looks at all pools, otherwise only at those that calls wait for.
// nodes is the number of nodes in the cluster.
func (n *Node) Report(now int64, nodes int, tick bool) *Report {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.nodes = int64(max(1, nodes))
	if n.heardAt == 0 {
		n.heardAt = now
	}
	if tick {
		n.goOnAlone(now)
		n.dropCopies(now)
	}
	if n.flight.on {
		return nil
	}
	f := &n.flight
	f.pools, f.items, f.whole = f.pools[:0], f.items[:0], true
	f.partial = false
	if tick || n.telling {
		n.lookAtAll(now, tick)
	} else {
		n.lookAtUrgent(now)
	}
	if len(f.items) == 0 && !n.telling && now-f.at < idleReport {
		return nil
	}
	f.copies = n.offer(now)
	f.on, f.at, f.whole = true, now, f.whole && len(n.offers) == 0
	return &Report{Node: n.num, Process: n.process, Term: n.term, Seq: n.asked.Add(1), Whole: f.whole, Items: f.items, Copies: f.copies}
}

// lookAtAll goes through all pools, beginning where the last report had to stop. mu is held.
func (n *Node) lookAtAll(now int64, tick bool) {
	for range len(n.pools) {
		if n.from >= len(n.pools) {
			n.from = 0
		}
		p := n.pools[n.from]
		if !n.tell(p, now, tick) {
			n.flight.whole = false
			return
		}
		if !p.Gone() { // otherwise another pool has moved to its place
			n.from++
		}
	}
	for _, p := range n.urgent {
		p.urgent = false
	}
	n.urgent = n.urgent[:0]
}

func (n *Node) lookAtUrgent(now int64) {
	for i, p := range n.urgent {
		if !n.tell(p, now, false) {
			n.urgent = n.urgent[:copy(n.urgent, n.urgent[i:])]
			return
		}
		p.urgent = false
	}
	n.urgent = n.urgent[:0]
}

// tell adds a pool to the report if there is news about it. It returns false if the report is full.
func (n *Node) tell(p *Pool, now int64, tick bool) bool {
	if p.Gone() {
		return true
	}
	if tick && p.forget(now) {
		n.remove(p)
		return true
	}
	if len(n.flight.items) == maxItems {
		n.flight.partial = true
		return false
	}
	it := p.look(now, tick, n.nodes, n.idleLife(p), n.alone)
	if !p.news(&it) {
		return true
	}
	// A leader takes the first totals that it sees for its starting point. So a refund waits until it has seen some (R6).
	mayLackAccount := p.first || n.unheard
	if mayLackAccount && it.Unused > p.refundsSent {
		it.Unused = p.refundsSent
		n.flight.partial = true
	}
	p.awaited = false
	p.expected.Store(it.Need)
	n.flight.items, n.flight.pools = append(n.flight.items, it), append(n.flight.pools, p)
	return true
}

// Answered takes in the leader's answer. It ignores an answer to an earlier report. again says that
// there is more to report at once.
func (n *Node) Answered(now int64, a *Answer) (again bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f := &n.flight
	if !f.on || a.Seq != n.asked.Load() {
		return false
	}
	f.on = false
	if a.Term < n.term {
		return false // an earlier leader, which does not know yet that it no longer leads
	}
	n.heardAt = now
	n.unheard = false
	if n.alone {
		n.alone = false
		n.each((*Pool).repay)
	}
	if a.Term > n.term {
		n.term, n.telling = a.Term, true
		n.each(func(p *Pool) { p.first = true })
		n.offers = slices.Collect(maps.Keys(n.copies))
		return true
	}
	if n.telling = n.telling && !f.whole; !n.telling {
		n.keep(now, a.Copies)
	}
	if !n.telling {
		n.trust.Store(f.at + aloneAfter)
		n.permits.Store(f.at + aloneAfter)
	}
	for i := range min(len(a.Items), len(f.pools)) {
		p, g := f.pools[i], a.Items[i]
		if f.partial && p.unused.Load() > f.items[i].Unused { // the level lacks a refund, so it may refuse no call
			g.Known = false
			n.attend(p)
		}
		p.granted(&g, &f.items[i], a.Seq, now)
	}
	if !n.telling && !f.partial {
		n.told.Store(a.Seq)
	}
	return n.telling || len(n.urgent) > 0
}

// LastReportLost reports whether no answer has come since the last call of Lost.
func (n *Node) LastReportLost() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unheard
}

// Lost says that the last report will not be answered. The next one repeats it, because the leader
// may have granted tokens that nobody has now.
func (n *Node) Lost() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unheard = true
	for i, p := range n.flight.pools {
		p.refundsSent = n.flight.items[i].Unused // the leader may have counted them, so its successor must not
		p.unsure = true
		n.attend(p)
	}
	for i := range n.flight.copies {
		n.offers = append(n.offers, n.flight.copies[i].Key)
	}
	n.flight.on, n.flight.copies = false, nil
}

func (n *Node) each(f func(*Pool)) {
	for _, p := range n.pools {
		f(p)
	}
}

// goOnAlone refills the pools at the node's share if no leader has answered for aloneAfter. mu is
// held.
func (n *Node) goOnAlone(now int64) {
	if now-n.heardAt < aloneAfter {
		return
	}
	begins := !n.alone
	if begins {
		n.alone, n.madeAt = true, now
	}
	n.each(func(p *Pool) { p.refillAlone(now-n.madeAt, n.nodes, begins) })
	n.madeAt = now
	n.trust.Store(now + aloneLasts)
}

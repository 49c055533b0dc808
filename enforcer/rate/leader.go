package rate

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
)

const (
	// openAfter is how long a new leader waits for the nodes' first reports before it hands out
	// tokens (R5), in milliseconds.
	openAfter = 400
	// lapseAfter is when a silent node's tokens count as used. The node has stopped using them
	// before (R4).
	lapseAfter = aloneAfter + 200
	// sweepEvery is how often a leader looks for things to forget.
	sweepEvery = 1_000
	// claimLasts is how long a node counts as one of those that share the rest of a bucket, after
	// it has asked for tokens.
	claimLasts = 500
	// MaxBuckets bounds the buckets of a leader, which take some 300 bytes each.
	MaxBuckets = 1 << 19
)

// Leader is the leader's half: one bucket a limit, for one term. It is not safe for concurrent use.
type Leader struct {
	term     uint64
	began    int64 // of the term
	opened   bool  // tokens may be handed out (R5)
	far      int64 // see SetRoundTrip
	swept    int64
	stamp    uint64 // of the last copy
	lastNews int64  // when a node that has not reported everything yet last reported something
	known    map[lease.NodeNum]*reporter
	buckets  map[Key]*bucket
	stops    []Stop
	misses   bool // see SetMissesReports
}

// reporter is a node as its reports show it.
type reporter struct {
	process uint64
	seq     uint64
	heard   int64
	whole   bool // the node has reported everything that it has

	bit      uint64 // the node's bit in bucket.due
	due      []Key  // buckets of which the node needs a new copy
	copiedAt int64  // when there were none last
}

// NewLeader begins a term.
func NewLeader(term uint64, now int64) *Leader {
	return &Leader{
		term: term, began: now, swept: now,
		known: make(map[lease.NodeNum]*reporter), buckets: make(map[Key]*bucket),
	}
}

// SetRoundTrip says how many milliseconds away the farthest node is. A node's first whole report follows the one
// that tells it the term, and each may wait for a majority, so the leader waits four round trips longer (R5).
func (l *Leader) SetRoundTrip(ms int64) { l.far = 4 * ms }

// Answer takes in a report and returns the answer. live has the nodes that are not known to be
// dead.
func (l *Leader) Answer(now int64, live []lease.NodeNum, r *Report) *Answer {
	a := &Answer{Term: l.term, Seq: r.Seq}
	if r.Term != l.term {
		return a
	}
	m := l.reporter(r.Node, r.Process)
	if r.Seq <= m.seq {
		return a // a later report has arrived before it, and the node does not wait for this answer
	}
	m.seq, m.heard = r.Seq, now
	if !m.whole {
		l.lastNews = now
	}
	if now-l.swept >= sweepEvery {
		l.sweep(now)
	}
	for i := range r.Copies {
		l.learn(now, &r.Copies[i])
	}
	a.Items = make([]Grant, len(r.Items))
	for i := range r.Items {
		l.take(now, m, r.Node, &r.Items[i])
	}
	if r.Whole && !m.whole {
		m.whole = true
		l.endProcesses(r.Node, m.process)
	}
	all := l.allKnown(live)
	if !l.opened && (all || now-max(l.began, l.lastNews) >= openAfter+l.far || now-l.began >= aloneAfter) {
		l.open(now)
	}
	for i := range r.Items {
		var granted bool
		if a.Items[i], granted = l.grant(now, r.Node, &r.Items[i], all); granted {
			a.Copies = append(a.Copies, l.copy(r.Items[i].Key, l.buckets[r.Items[i].Key]))
		}
	}
	a.Copies = append(a.Copies, l.copiesDue(now, m)...)
	return a
}

// reporter returns what is known of a node's process. A process that is new to the leader gets a
// copy of every bucket.
func (l *Leader) reporter(node lease.NodeNum, process uint64) *reporter {
	m := l.known[node]
	if m != nil && m.process == process {
		return m
	}
	bit := uint64(1)
	if m != nil {
		bit = m.bit
	} else {
		bit <<= len(l.known) % 64
	}
	m = &reporter{process: process, bit: bit, due: slices.Collect(maps.Keys(l.buckets))}
	for _, b := range l.buckets {
		b.due |= bit
	}
	l.known[node] = m
	return m
}

// open begins to hand out tokens. The leader will not learn more about what is out.
func (l *Leader) open(now int64) {
	l.opened = true
	for _, b := range l.buckets {
		b.trim()
		b.refill(now)
	}
}

// allKnown reports whether every live node has reported everything that it has.
func (l *Leader) allKnown(live []lease.NodeNum) bool {
	for _, num := range live {
		if m := l.known[num]; m == nil || !m.whole {
			return false
		}
	}
	return true
}

// sweep counts the tokens of silent nodes as used, and forgets buckets that equal a new one.
func (l *Leader) sweep(now int64) {
	l.swept = now
	for key, b := range l.buckets {
		b.refill(now)
		b.lapse(func(a *account) bool {
			if a.out == 0 { // a new account would take a refund for its starting point (R6)
				return now-a.askedAt > claimLasts && !b.awaitsRefunds()
			}
			silence := now - l.began
			if m := l.known[a.node]; m != nil {
				silence = now - m.heard
			}
			return silence >= lapseAfter+a.life
		})
		if l.opened {
			b.trim()
		}
		if len(b.accounts) == 0 && (b.limit.Permits() || b.level == b.limit.Burst) {
			delete(l.buckets, key)
		}
	}
}

// endProcesses drops the accounts of a node's earlier processes, once the node has reported what is
// left of them.
func (l *Leader) endProcesses(node lease.NodeNum, process uint64) {
	for _, b := range l.buckets {
		b.lapse(func(a *account) bool { return a.node == node && a.process != process })
	}
}

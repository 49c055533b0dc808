package rate

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// bucket is one limit in the leader's memory.
type bucket struct {
	limit    Limit
	level    int64 // what the leader can hand out; for permits it is computed
	part     uint64
	at       int64 // up to when the bucket is refilled
	out      int64 // the sum of the accounts
	accounts []account

	began     int64  // when this leader first heard of the bucket
	first     int64  // its level then
	copyTerm  uint64 // term of the copy that gave the level; 0: there was no copy, and the bucket was full
	copyStamp uint64
	due       uint64 // nodes that have to get a copy, one bit each
}

// account is what one node has of a bucket: got − used − back.
type account struct {
	node            lease.NodeNum
	process         uint64
	got, used, back int64
	unused          int64
	out             int64
	askedAt         int64
	returned        bool  // its latest report has put tokens back
	life            int64 // permits: life of the longest reservation that may hold one
}

// left returns what can be handed out.
func (b *bucket) left() int64 {
	if b.limit.Permits() {
		return b.limit.Burst - b.out
	}
	return max(b.level, -b.limit.Amount) // more is owed only until nodes have reported on a cut (R9)
}

// awaitsRefunds reports whether the bucket lacks tokens that an estimate may have taken.
func (b *bucket) awaitsRefunds() bool {
	return !b.limit.Permits() && b.level+b.out < b.limit.Burst
}

// refill adds the tokens that have come back, up to a full bucket (R2).
func (b *bucket) refill(now int64) {
	if now <= b.at {
		return
	}
	made, part := b.limit.made(now-b.at, b.part)
	b.at, b.part = now, part
	b.add(made)
}

// add adds tokens, as far as there is room for them beside those that are out.
func (b *bucket) add(tokens int64) {
	if room := max(0, b.limit.Burst-b.out-b.level); tokens > room {
		tokens, b.part = room, 0
	}
	b.level += tokens
}

// edit takes over a newer limit, and keeps what was used: Burst − level − out (R9).
func (b *bucket) edit(l *Limit) {
	if l.Version <= b.limit.Version {
		return
	}
	growth := l.Burst - b.limit.Burst
	b.level += growth
	b.first += growth
	b.limit, b.part = *l, 0
}

// trim removes the surplus tokens that there are when a node reports late that it has some (R2). It also bounds the debt
// of a limit that was cut below what was used (R9).
func (b *bucket) trim() {
	b.level = min(b.level, max(0, b.limit.Burst-b.out))
	b.level = max(b.level, -b.limit.Amount-b.out)
}

func (b *bucket) account(node lease.NodeNum) *account {
	for i := range b.accounts {
		if b.accounts[i].node == node {
			return &b.accounts[i]
		}
	}
	return nil
}

// lapse ends the accounts for which over returns true. What is left of them counts as used.
func (b *bucket) lapse(over func(*account) bool) {
	b.accounts = slices.DeleteFunc(b.accounts, func(a account) bool {
		if !over(&a) {
			return false
		}
		b.out -= a.out
		return true
	})
}

// bucket returns the bucket of a key. A new one is full, unless a node has a copy of it. It returns
// nil if the leader has MaxBuckets already.
func (l *Leader) bucket(now int64, key Key, limit *Limit) *bucket {
	b := l.buckets[key]
	if b == nil && len(l.buckets) < MaxBuckets {
		b = &bucket{limit: *limit, at: now, began: now, level: limit.Burst, first: limit.Burst}
		l.buckets[key] = b
	}
	return b
}

// take takes in one item of a node's report.
func (l *Leader) take(now int64, m *reporter, node lease.NodeNum, it *Item) {
	b := l.bucket(now, it.Key, &it.Limit)
	if b == nil {
		return
	}
	b.edit(&it.Limit)
	if l.opened {
		b.refill(now)
		defer b.trim()
	}
	l.changed(it.Key, b)
	a := b.account(node)
	if a == nil {
		b.accounts = append(b.accounts, account{node: node, process: m.process})
		a = &b.accounts[len(b.accounts)-1]
		a.open(b, it)
	} else if a.process != m.process || it.First {
		was := a.out
		same := a.process == m.process
		a.process = m.process
		a.open(b, it)
		if lost := was - a.out; same && lost > 0 {
			b.add(lost) // granted in an answer that was lost, and that the node will ignore if it comes
		}
	} else {
		back := it.Back - a.back + it.Unused - a.unused
		gone := it.Used - a.used + it.Back - a.back
		a.used, a.back, a.unused = it.Used, it.Back, it.Unused
		a.move(b, -gone)
		b.add(back)
		a.returned = back > 0 && !b.limit.Permits()
	}
	if a.out < 0 && !b.limit.Permits() { // the pool is in debt, and the bucket pays
		b.level = max(b.level+a.out, -b.limit.Amount)
		a.got -= a.out
		a.move(b, -a.out)
	}
	a.life = max(a.life, it.Life)
}

// open begins an account with what the node says it has.
func (a *account) open(b *bucket, it *Item) {
	a.got, a.used, a.back, a.unused = it.Got, it.Used, it.Back, it.Unused
	a.move(b, it.Got-it.Used-it.Back-a.out)
}

func (a *account) move(b *bucket, n int64) {
	a.out += n
	b.out += n
}

// grant answers an item. First it grants what calls wait for, and then a share of the rest if the
// node would like more.
func (l *Leader) grant(now int64, node lease.NodeNum, it *Item, all bool) (g Grant, granted bool) {
	b := l.buckets[it.Key]
	if b == nil {
		return Grant{Got: it.Got}, false
	}
	a := b.account(node)
	if it.Need+it.Ahead > 0 {
		a.askedAt = now
	}
	// What lost answers have granted comes with this one. It is not granted again, and still needs its copy (R8).
	unseen := max(0, a.out-max(0, it.Got-it.Used-it.Back))
	granted = unseen > 0 || a.returned // without a copy, the next leader would count returned tokens as used
	known := l.opened && (all || !b.limit.Permits())
	freed, inDoubt := l.freedByStops(it.Key, b)
	if left := b.left() + freed; known && left > 0 {
		need := max(0, it.Need-unseen)
		n := min(left, need)
		n += min((left-n)/b.claimants(now), max(0, it.Need+it.Ahead-unseen)-need)
		a.got += n
		a.move(b, n)
		if !b.limit.Permits() {
			b.level -= n
		}
		granted = granted || n > 0
	}
	level := b.left() + freed
	isCertain := level > 0 || !inDoubt
	g = Grant{Got: a.got, Level: level, Known: known && isCertain, Life: a.life}
	if b.limit.Amount > 0 {
		g.Part = int64(b.part / uint64(b.limit.Amount))
	}
	return g, granted
}

// claimants returns how many nodes have asked for tokens lately.
func (b *bucket) claimants(now int64) int64 {
	n := int64(0)
	for i := range b.accounts {
		if now-b.accounts[i].askedAt <= claimLasts {
			n++
		}
	}
	return max(1, n)
}

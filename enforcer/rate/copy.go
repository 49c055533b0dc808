//lint:file-ignore U1000 msgpack reads the fields called _msgpack

package rate

import "github.com/bursar-dev/bursar/fsm/lease"

// A leader's memory ends with its process. Without it, the next leader could exceed a limit, or
// refuse calls of a daily one for a day. So the nodes keep copies of all buckets that are not full,
// and tell the next leader.
//
// Before a bucket gets emptier, another process knows it (R8). The answer that grants tokens
// contains a copy. The answer to the leader's own node waits until another node has the copy
// (Node.Keep). All other nodes get one within copyEvery.

// Copy is a bucket as a leader has seen it.
type Copy struct {
	_msgpack struct{} `msgpack:",as_array"`

	Key   Key
	Limit Limit
	Level int64
	Term  uint64 // of the leader
	Stamp uint64 // rises with each copy that the leader makes
	Age   int64  // set when a node passes the copy on: milliseconds since it received it
	Out   []Held `msgpack:",omitempty"` // of permits, in case their nodes cannot be asked
}

// Held is what a node has of a bucket of permits.
type Held struct {
	_msgpack struct{} `msgpack:",as_array"`

	Node lease.NodeNum
	Out  int64
	Life int64
}

const (
	// copyEvery is how late the nodes not concerned may get a copy of a changed bucket, in
	// milliseconds.
	copyEvery = 1_000
	// maxCopies bounds the copies in one message.
	maxCopies = 2_048
	// dropCopiesEvery is how often a node looks for copies of buckets that are full again.
	dropCopiesEvery = 10_000
)

func (c *Copy) newer(term, stamp uint64) bool {
	return c.Term > term || c.Term == term && c.Stamp > stamp
}

// levelAfter returns the bucket's level ms milliseconds later, if nothing is taken from it.
func (c *Copy) levelAfter(ms int64) int64 {
	limit := c.Limit
	limit.Burst -= min(0, c.Level) // a bucket in debt takes more than its size
	made, _ := limit.made(ms, 0)
	return min(c.Limit.Burst, c.Level+made)
}

// copied is a copy that a node keeps.
type copied struct {
	Copy
	at int64 // when it came
}

// Keep stores copies of buckets. It refuses them if their leader does not know everything that this
// node knows, because they would replace what the leader still has to be told.
func (n *Node) Keep(now int64, copies []Copy) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.telling || len(copies) > 0 && copies[0].Term != n.term {
		return false
	}
	n.keep(now, copies)
	return true
}

func (n *Node) keep(now int64, copies []Copy) {
	for _, c := range copies {
		old, ok := n.copies[c.Key]
		if ok && !c.newer(old.Term, old.Stamp) || !ok && len(n.copies) == MaxBuckets {
			continue
		}
		if !ok {
			n.count(c.Key, 1)
		}
		n.copies[c.Key] = copied{c, now}
		if p := n.find(c.Key); p != nil && !p.permits { // an idle pool hears of its bucket in no other way
			p.low = c.Level <= c.Limit.Burst/idleShare
			if p.Limit().Version < c.Limit.Version {
				n.adopt(p, c.Limit)
			}
		}
	}
}

// PoolOfCopy returns the pool of a bucket whose limit the caller does not know. It is nil if the node has no copy, as of a full bucket.
func (n *Node) PoolOfCopy(key Key) *Pool {
	n.mu.Lock()
	defer n.mu.Unlock()
	c, known := n.copies[key]
	if !known {
		return nil
	}
	return n.poolLocked(key, c.Limit, false)
}

// dropCopies forgets copies that equal a new bucket. mu is held.
func (n *Node) dropCopies(now int64) {
	if now-n.droppedAt < dropCopiesEvery {
		return
	}
	n.droppedAt = now
	for key, c := range n.copies {
		over := c.levelAfter(now-c.at) == c.Limit.Burst
		if c.Limit.Permits() {
			over = true
			for _, h := range c.Out {
				over = over && now-c.at > h.Life+lapseAfter
			}
		}
		if over {
			delete(n.copies, key)
			n.count(key, -1)
		}
	}
}

// offer moves copies into a report to a leader that does not have them. mu is held.
func (n *Node) offer(now int64) (copies []Copy) {
	for len(n.offers) > 0 && len(copies) < maxCopies {
		last := len(n.offers) - 1
		if c, ok := n.copies[n.offers[last]]; ok {
			c.Age = now - c.at
			copies = append(copies, c.Copy)
		}
		n.offers = n.offers[:last]
	}
	return copies
}

// copy returns a copy of the bucket as it is now.
func (l *Leader) copy(key Key, b *bucket) Copy {
	l.stamp++
	c := Copy{Key: key, Limit: b.limit, Level: b.level, Term: l.term, Stamp: l.stamp}
	if b.limit.Permits() {
		for i := range b.accounts {
			if a := &b.accounts[i]; a.out > 0 {
				c.Out = append(c.Out, Held{Node: a.node, Out: a.out, Life: a.life})
			}
		}
	}
	return c
}

// changed makes sure that every node gets a copy soon.
func (l *Leader) changed(key Key, b *bucket) {
	for _, m := range l.known {
		if b.due&m.bit == 0 {
			b.due |= m.bit
			m.due = append(m.due, key)
		}
	}
}

// copiesDue returns the copies that a node has to get now.
func (l *Leader) copiesDue(now int64, m *reporter) (copies []Copy) {
	if !l.opened || !m.whole || now-m.copiedAt < copyEvery {
		return nil
	}
	n := min(len(m.due), maxCopies)
	for _, key := range m.due[:n] {
		if b := l.buckets[key]; b != nil {
			b.due &^= m.bit
			copies = append(copies, l.copy(key, b))
		}
	}
	if m.due = m.due[n:]; len(m.due) == 0 {
		m.due, m.copiedAt = nil, now
	}
	return copies
}

// learn takes in a copy that a node has kept from an earlier leader. After this leader has opened,
// a copy can only make a bucket emptier.
func (l *Leader) learn(now int64, c *Copy) {
	b := l.bucket(now, c.Key, &c.Limit)
	if b == nil || c.Term >= l.term || !c.newer(b.copyTerm, b.copyStamp) {
		return
	}
	b.copyTerm, b.copyStamp = c.Term, c.Stamp
	b.edit(&c.Limit)
	if c.Limit.Permits() {
		b.lapse(func(a *account) bool { return a.process == 0 })
		for _, h := range c.Out {
			if b.account(h.Node) == nil && (l.known[h.Node] == nil || !l.known[h.Node].whole) {
				b.accounts = append(b.accounts, account{node: h.Node, out: h.Out, life: h.Life})
				b.out += h.Out
			}
		}
		return
	}
	first := c.levelAfter(c.Age - (now - b.began))
	first += b.limit.Burst - c.Limit.Burst // the copy may be from before an edit (R9)
	if !l.opened || first < b.first {
		b.level += first - b.first
		b.first = first
	}
}

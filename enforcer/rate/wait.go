package rate

// A call that its node's pools cannot admit waits for the leader.
//
// The hazard: what a node has drawn and no call needs is missing on the other nodes, which then refuse a caller who is
// within the limit. So a waiting call takes its claims and stops wanting them in one step under Node.mu, and each report
// leaves a pool with exactly what its calls wait for and its share (R11).

// Verdict is what a node can say of a call.
type Verdict uint8

const (
	// Undecided means that the next report asks for the call. Call Decide again after each answer, or Withdraw.
	Undecided Verdict = iota
	// Taken means that the call has all its claims.
	Taken
	// Refused means that a limit has no room in the whole cluster. The call has none of its claims.
	Refused
)

// Decide is Take for a call that can wait: one report asks for all its claims. With Refused, by is the index of the first
// claim without room, and wait is as in Pool.Refused.
func (n *Node) Decide(claims []Claim, asked uint64, now int64) (v Verdict, by int, wait int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Withdraw(claims)
	n.replaceGone(claims)
	lacking := n.Take(claims, asked, now)
	if lacking < 0 {
		return Taken, -1, 0
	}
	// Until the leader has spoken of the first limit that lacks room here, a later one is not known to be the first that refuses.
	last := lacking
	if claims[lacking].Pool.word.Load().isAfter(asked) {
		last = len(claims) - 1
	}
	for i := lacking; i <= last; i++ {
		if wait, refused := claims[i].Pool.Refused(&claims[i], asked, now); refused {
			return Refused, i, wait
		}
	}
	n.wantAll(claims, now)
	return Undecided, -1, 0
}

// wantAll makes the next report ask for a call. A call that will probably be refused only asks for the buckets' levels,
// or a caller who keeps trying would keep drawing what others need. mu is held.
func (n *Node) wantAll(claims []Claim, now int64) {
	doubted := -1
	for i := range claims {
		if claims[i].Pool.probablyRefuses(&claims[i], now) {
			doubted = i
		}
	}
	for i := range claims {
		c := &claims[i]
		drawsNothingIfRefused := i == doubted && c.Amount == 1
		if doubted < 0 || drawsNothingIfRefused {
			n.want(c, c.Amount)
		} else {
			n.want(c, 0)
		}
	}
}

// replaceGone gives claims new pools for those that were forgotten. mu is held.
func (n *Node) replaceGone(claims []Claim) {
	for i := range claims {
		c := &claims[i]
		if !c.Pool.Gone() {
			continue
		}
		if p := n.poolLocked(c.Pool.key, *c.Pool.Limit(), false); p != nil {
			c.Pool = p
		}
	}
}

// Want makes the next report ask for a claim. Call Unwant when the call no longer waits.
func (n *Node) Want(c *Claim) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.want(c, c.Amount)
}

func (n *Node) want(c *Claim, amount int64) {
	p := c.Pool
	c.waits = true
	c.wants = amount
	p.wanted.Add(amount)
	p.waits.Add(1)
	p.largeCalls = c.Amount > p.Limit().share(n.nodes)
	n.lengthen(p, c.Life)
}

// Unwant ends Want. It does nothing if the claim is not wanted.
func (n *Node) Unwant(c *Claim) {
	if c.waits {
		c.Pool.wanted.Add(-c.wants)
		c.Pool.waits.Add(-1)
		c.waits = false
	}
}

// Withdraw ends the wait of a call.
func (n *Node) Withdraw(claims []Claim) {
	for i := range claims {
		n.Unwant(&claims[i])
	}
}

// HandBack follows a refund, a returned permit or a refusal. If the pool now has more than it may keep, it returns the
// number of the report that will tell the leader, and otherwise 0. Send that report at once, and answer the caller when
// Told has reached it (R11).
func (n *Node) HandBack(p *Pool) (report uint64) {
	kept, refund := p.kept.Load(), p.unused.Load()-p.refunded.Load()
	unwanted := max(0, p.expected.Load()-p.wanted.Load()) // on its way for a call that no longer waits
	hasSurplus := unwanted+p.free.Load() > kept
	if p.Scarce() {
		kept = 0 // another node may lack just this refund
	}
	// A report may have taken the surplus a moment ago. It sets returning first, so that is read last.
	if !hasSurplus && refund <= kept && !p.returning.Load() {
		return 0
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.await(p)
}

// await makes the next report mention a pool, and returns its number. mu is held.
func (n *Node) await(p *Pool) (report uint64) {
	p.awaited = true
	n.attend(p)
	return n.asked.Load() + 1
}

// Told returns the number of the latest report after which the leader had all that was handed back before it.
func (n *Node) Told() uint64 { return n.told.Load() }

// Retake counts returned permits as taken again, even if the limit has no room: their reservation has not ended after all.
// It returns the number of the report that will tell the leader.
func (n *Node) Retake(p *Pool, amount int64) (report uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p.back -= amount // the leader takes reports only in their order, so this total may fall
	return n.await(p)
}

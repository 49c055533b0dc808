package rate

// What a node keeps, asks for and gives back. Node.mu is held for all of it.

// idleShare bounds what the other nodes keep of a bucket that they do not use now. It is less than
// a 20th of the bucket, so one node alone still gets 95 of 100.
const idleShare = 20

// share returns how much of a bucket a node may keep for its next call.
func (l *Limit) share(nodes int64) int64 { return l.Burst / (idleShare * nodes) }

// idleLife returns how long a pool keeps its share without being used. Tokens stay for a caller who comes back now
// and then, unless another node may need them, or other names may need the pool's place. That holds for requests alone:
// one large call elsewhere could need the last of any other tokens, and would be refused.
func (n *Node) idleLife(p *Pool) int64 {
	if !p.counts.Load() || p.low || len(n.pools) > fewPools {
		return forgetAfter
	}
	return keepTokens
}

// adopt gives a pool a newer limit. What it has kept of a larger burst goes back at once, or the bucket would have
// no room to refill (R2).
func (n *Node) adopt(p *Pool, newer Limit) {
	if old := p.limit.Swap(&newer); newer.Burst < old.Burst && !p.permits && !n.alone {
		p.giveBack(newer.share(n.nodes))
	}
}

// keep returns how much a pool should have beyond what calls wait for.
func (p *Pool) keep(l *Limit, pace, now, nodes, idleLife int64) int64 {
	if now-p.movedAt > idleLife {
		return 0
	}
	if l.Permits() {
		if p.Scarce() {
			return 0
		}
		return l.share(nodes)
	}
	// A pace above the limit's cannot last, and would draw the whole bucket to one node.
	refill, _ := l.made(2*Tick, 0)
	ahead := min(2*pace, refill)
	if p.low || p.largeCalls { // another node may need the share, or it would admit no call here
		return ahead
	}
	return max(ahead, l.share(nodes))
}

// look gives back idle tokens and returns what to report of the pool.
func (p *Pool) look(now int64, tick bool, nodes, idleLife int64, alone bool) Item {
	l, used, wanted, waits := p.limit.Load(), p.used.Load(), p.wanted.Load(), p.waits.Load() > 0
	if tick {
		p.pace, p.last, p.seen = min(p.last, used-p.seen), used-p.seen, used
	}
	pace := p.pace
	if used != p.seen || p.last > 0 || waits || p.ties.Load() > 0 || p.movedAt == 0 {
		p.movedAt = now
	}
	keep := p.keep(l, pace, now, nodes, idleLife)
	p.kept.Store(keep)
	if !alone {
		p.giveBack(keep + wanted)
	}
	p.freeThen, p.wantedThen = p.free.Load(), wanted
	free := max(0, p.freeThen)
	it := Item{
		Key: p.key, Limit: *l, First: p.first, Got: p.got, Used: used, Back: p.back, Unused: p.unused.Load(),
		Need: max(0, wanted-free), Life: p.longer.Load(),
	}
	if p.last > 0 || wanted > 0 {
		it.Ahead = max(0, keep-max(0, free-wanted))
	}
	return it
}

// news reports whether the leader has to know about the pool.
func (p *Pool) news(it *Item) bool {
	if p.unsure || p.awaited || it.Ahead > 0 || p.waits.Load() > 0 {
		return true
	}
	if p.first {
		return it.Got != it.Used+it.Back || it.Unused > 0
	}
	t := &p.told
	return it.Used != t.Used || it.Back != t.Back || it.Unused != t.Unused || it.Life > t.Life || it.Limit.Version != t.Limit.Version
}

// giveBack gives back what is free beyond keep.
func (p *Pool) giveBack(keep int64) {
	for {
		free := p.free.Load()
		if free <= keep {
			return
		}
		p.returning.Store(true)
		if p.free.CompareAndSwap(free, keep) {
			p.back += free - keep
			if w := p.word.Load(); w != nil { // tokens on their way to the bucket are not missing there
				moved := *w
				moved.level += free - keep
				p.word.Store(&moved)
			}
			return
		}
	}
}

// granted takes in the answer to an item. Its total includes what an earlier answer granted that
// was lost (R3).
func (p *Pool) granted(g *Grant, told *Item, seq uint64, now int64) {
	more := max(0, g.Got-p.got)
	p.got += more
	p.free.Add(more)
	p.expected.Store(0)
	p.refundsSent = told.Unused
	p.refunded.Store(told.Unused)
	p.returning.Store(p.back > told.Back)
	p.told, p.first, p.unsure = *told, false, false
	p.life.Store(g.Life)
	if g.Known {
		free := p.freeThen + more
		p.word.Store(&word{level: g.Level, room: free + g.Level, short: free < p.wantedThen, seq: seq, at: now, since: now - g.Part})
	}
	fewPermits := p.permits && p.Scarce()
	if p.low || fewPermits { // the next look will keep no share
		p.kept.Store(0)
	}
}

// forget closes an idle pool, once the leader knows that it is empty (R6).
func (p *Pool) forget(now int64) bool {
	return now-p.movedAt > forgetAfter && !p.unsure && p.ties.Load() == 0 && p.waits.Load() == 0 &&
		p.got == p.told.Used+p.told.Back && p.unused.Load() == p.told.Unused && p.used.Load() == p.told.Used &&
		p.free.CompareAndSwap(0, gone)
}

// refillAlone gives back what the pool has from a leader, because the leader will soon count it as
// used (R4). Then it refills the pool at the node's share of the limit.
func (p *Pool) refillAlone(ms, nodes int64, begins bool) {
	l := p.limit.Load()
	if begins || l.Permits() {
		p.giveBack(0)
	}
	if l.Permits() {
		return
	}
	if begins {
		p.lentPart = 0
	}
	share := *l
	share.Every, share.Burst = l.Every*nodes, l.Burst/nodes
	made, left := share.made(ms, p.lentPart)
	made = min(made, max(0, share.Burst-max(0, p.free.Load())))
	p.lentPart = left
	p.got += made
	p.lent += made
	p.free.Add(made)
	p.word.Store(nil) // a share that is used up says nothing of the bucket, so it refuses no call
}

// repay ends the time in which the node was alone, and charges what it has made.
func (p *Pool) repay() {
	if p.lent == 0 {
		return
	}
	p.free.Add(-p.lent)
	p.used.Add(p.lent)
	p.seen += p.lent
	p.lent = 0
}

package fsm

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A pool's first allocation turns its guarantee on. A pool that has allocations has either Guarantee or NoGuarantee, and
// keeps that until a write names the other.

// unsetPools returns the pools that have allocations of some meters and no setting, with the setting that each is to
// get. A pool is not guaranteed if one of its allocations is soft, or declines that for it.
func (p proposedTree) unsetPools(meters map[schema.Meter]bool) map[uint64]bool {
	reached := p.reach(meters)
	placements, isPool := p.placements(reached), map[uint64]bool{}
	for _, x := range placements {
		isPool[x.pool.Num] = true
	}
	guarantees := map[uint64]bool{}
	for num, x := range placements {
		if x.pool.HasGuaranteeSetting() {
			continue
		}
		declines := p.put[num] != nil && x.allocation.NoGuarantee && !isPool[num] && !reached.hasUnlisted(num)
		if soFar, isKnown := guarantees[x.pool.Num]; soFar || !isKnown {
			guarantees[x.pool.Num] = x.allocation.Leased() && !declines
		}
	}
	return guarantees
}

// dividePools adds to a write's changes what follows for the pools that get their first allocations.
func (p *assignmentPut) dividePools() {
	if p.t.old(replay.PoolsAreNotGuaranteed) {
		return
	}
	would, meters := p.proposedTree(), map[schema.Meter]bool{}
	edit := func(num uint64) *schema.Assignment {
		if would.put[num] == nil {
			old := p.t.s.assignment(p.t.s.records.get(num))
			would.put[num] = new(*old)
			p.changes = append(p.changes, assignmentChange{old: old, next: would.put[num]})
		}
		return would.put[num]
	}
	for _, ch := range p.changes {
		wasAllocation := ch.old != nil && ch.old.Mode == schema.Allocated
		if ch.next.Mode == schema.Allocated && !wasAllocation {
			if balance := would.undividedBalance(ch.next); balance != nil {
				edit(balance.num).SharesCredits = true
			}
		}
		if would.mayReachUnsetPool(ch) {
			meters[ch.next.Meter()] = true
		}
	}
	guarantees := would.unsetPools(meters)
	for _, num := range slices.Sorted(maps.Keys(guarantees)) {
		edit(num).SetGuarantee(guarantees[num])
	}
}

// mayReachUnsetPool reports whether a change may give a pool its first allocation. Most do not.
func (p proposedTree) mayReachUnsetPool(ch assignmentChange) bool {
	a := ch.next
	if a.Mode == schema.Allocated {
		if pool := p.carvedFrom(a); pool != nil && !pool.HasGuaranteeSetting() {
			return true
		}
	}
	isNewPlace := ch.old == nil || ch.old.Default != ""
	if isNewPlace && a.Subject == "" && len(p.tn.carved[a.Meter()]) > 0 {
		for range p.tn.entities[a.Entity].children.from("") {
			return true // it may come between allocations and their pool
		}
	}
	return false
}

// guaranteeNewPools follows a change of the tree, or a deletion, that may have given pools their first allocations
// from at or below an entity.
func (t *txn) guaranteeNewPools(tn *accountState, entity string) {
	if len(tn.carved) == 0 || t.syncsTree || t.old(replay.PoolsAreNotGuaranteed) {
		return
	}
	meters := map[schema.Meter]bool{}
	for _, r := range tn.allocatedBelow(entity) {
		if pool := tn.poolOf(r); pool != nil && !t.s.assignment(pool).HasGuaranteeSetting() {
			meters[r.terms.meter()] = true
		}
	}
	guarantees := proposedTree{s: t.s, tn: tn, below: entity}.unsetPools(meters)
	for _, num := range slices.Sorted(maps.Keys(guarantees)) {
		old := t.s.assignment(t.s.records.get(num))
		next := *old
		next.SharesCredits = t.s.isPrepaid(old)
		next.SetGuarantee(guarantees[num])
		t.changeAssignment(tn, old, &next)
	}
}

// markUnguaranteedPools has the stored pools that have allocations and no guarantee stay without one.
func (t *txn) markUnguaranteedPools() {
	for _, account := range sorting.Keys(t.s.accounts) {
		tn, meters := t.s.accounts[account], map[schema.Meter]bool{}
		if tn.purging {
			continue
		}
		for m := range tn.carved {
			meters[m] = true
		}
		for _, num := range slices.Sorted(maps.Keys(proposedTree{s: t.s, tn: tn, below: account}.unsetPools(meters))) {
			r := t.s.records.get(num)
			t.s.sprout(r)
			pool := t.s.assignment(r)
			pool.NoGuarantee = true
			t.storeAssignment(pool)
		}
	}
}

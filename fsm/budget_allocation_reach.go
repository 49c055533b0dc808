package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A command is checked against the allocations that it can give other terms or another pool. Their pools have further
// allocations, which stay as they are and count by their sum. Other pools are not read.

// affectedAllocations is what the check of a command reads of the allocations of some meters.
type affectedAllocations struct {
	meters map[schema.Meter]bool
	// listed has the stored allocations that are read one by one, by number.
	listed map[uint64]*schema.Assignment
	// unlisted has, by pool, the sum of the limits of its other allocations, if it has any. They have no raises.
	unlisted map[uint64]int64
}

// reach returns what the command can reach of the allocations of some meters.
func (p proposedTree) reach(meters map[schema.Meter]bool) affectedAllocations {
	x := affectedAllocations{meters: meters, listed: map[uint64]*schema.Assignment{}, unlisted: map[uint64]int64{}}
	if p.s.old(replay.AllPoolsAreChecked) || p.s.checksAllPools {
		for m := range meters {
			maps.Copy(x.listed, p.tn.carved[m])
		}
		return x
	}
	hasAllocations := false
	for m := range meters {
		hasAllocations = hasAllocations || len(p.tn.carved[m]) > 0
	}
	if !hasAllocations {
		return x
	}
	for _, r := range p.disturbed() {
		x.list(p.tn, r)
	}
	pools := p.poolsIn(x)
	for _, pool := range pools {
		for _, d := range p.tn.divisions[pool.Num] {
			irregular := maps.Keys(d.raised)
			if !pool.HasGuaranteeSetting() { // each of them has a say in it
				irregular = maps.Keys(d.limits)
			}
			for r := range irregular {
				x.list(p.tn, r)
			}
		}
	}
	x.sumUnlisted(p, pools)
	return x
}

func (x affectedAllocations) list(tn *accountState, r *assignmentRecord) {
	if m := r.terms.meter(); r.terms.Mode == schema.Allocated && x.meters[m] {
		x.listed[r.num] = tn.carved[m][r.num]
	}
}

// disturbed returns the stored assignments that the command writes, or may give another pool. Some may come twice.
func (p proposedTree) disturbed() (all []*assignmentRecord) {
	tops := map[string]bool{p.below: true}
	for id := range p.parents {
		tops[id] = true
	}
	for num, next := range p.put {
		r := p.s.records.get(num)
		switch {
		case r == nil:
			tops[next.Entity] = tops[next.Entity] || next.Subject == ""
		case r.value == nil:
			all = append(all, r)
			tops[r.of.ID] = tops[r.of.ID] || p.changesPool(r.terms, next)
		}
	}
	for top, isDisturbed := range tops {
		if isDisturbed && p.tn.entities[top] != nil {
			all = append(all, p.tn.allocatedBelow(top)...)
		}
	}
	for _, entities := range []map[string]bool{p.restored, p.archived} {
		for id := range entities {
			all = slices.AppendSeq(all, p.tn.entities[id].records())
		}
	}
	return all
}

// changesPool reports whether the allocations below a budget depend on more of its write than the limit. next is nil for
// a deletion.
func (p proposedTree) changesPool(old *Terms, next *schema.Assignment) bool {
	if next == nil || old.Default != "" || p.touchesBalance(next) {
		return true
	}
	return old.Unlimited != next.Unlimited || old.Guarantee != next.Guarantee || old.SharesCredits != next.SharesCredits
}

// poolsIn returns the budgets that the command writes and the pools of the listed allocations, by number.
func (p proposedTree) poolsIn(x affectedAllocations) map[uint64]*schema.Assignment {
	pools := map[uint64]*schema.Assignment{}
	for num, a := range p.put {
		if a != nil && x.meters[a.Meter()] {
			pools[num] = a
		}
	}
	for _, placed := range p.placements(x) {
		pools[placed.pool.Num] = placed.pool
	}
	return pools
}

func (x affectedAllocations) sumUnlisted(p proposedTree, pools map[uint64]*schema.Assignment) {
	listedIn := map[*division][]int64{}
	for num, a := range x.listed {
		d := p.tn.filedIn[p.s.records.get(num)]
		listedIn[d] = append(listedIn[d], a.Limit)
	}
	for num, pool := range pools {
		d := p.tn.division(num, pool.Cadence)
		if d == nil || len(listedIn[d]) == len(d.limits) {
			continue
		}
		sum := d.total
		for _, limit := range listedIn[d] {
			sum.add(-1, limit)
		}
		x.unlisted[num] = sum.value()
	}
}

func (x affectedAllocations) hasUnlisted(pool uint64) bool {
	_, found := x.unlisted[pool]
	return found
}

// allocated returns the listed and the new allocations on entities that are not archived, by number.
func (p proposedTree) allocated(x affectedAllocations) []*schema.Assignment {
	var out []*schema.Assignment
	keep := func(a *schema.Assignment) {
		staysArchived := p.tn.entities[a.Entity].Archived && !p.restored[a.Entity]
		if !staysArchived && !p.archived[a.Entity] {
			out = append(out, a)
		}
	}
	for num, a := range x.listed {
		if _, ok := p.put[num]; !ok {
			keep(a)
		}
	}
	for _, a := range p.put {
		if a != nil && a.Mode == schema.Allocated && x.meters[a.Meter()] {
			keep(a)
		}
	}
	slices.SortFunc(out, func(a, b *schema.Assignment) int { return cmp.Compare(a.Num, b.Num) })
	return out
}

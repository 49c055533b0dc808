package fsm

import (
	"math"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// To check what a meter's parents have given out means looking at all its allocated assignments.
// Loading thousands of them would take time that grows with the square. So the sums of a check that
// found no conflict are kept. A later write that changes neither the tree nor what is carved from
// what is checked against the sums of the parents that it touches. If the sums cannot decide, or
// there seems to be a conflict, the write is checked in full. So the answer is always the same.

// given is what the parents of a meter have given out, without children on archived entities.
type given struct {
	sums  map[uint64]int64 // limits of a parent's allocated children, summed, by the parent's number; never more than its limit
	above map[string]bool  // entities with such a child below them; it has every entity above one of these, too
}

func newGiven() *given { return &given{map[uint64]int64{}, map[string]bool{}} }

// carve notes that an entity has an allocated assignment. Most of the entities above it are known
// already, so this costs the same in any tree.
func (g *given) carve(t *tenant, entity string) {
	for id := t.entities[entity].Parent; id != "" && !g.above[id]; id = t.entities[id].Parent {
		g.above[id] = true
	}
}

// forgetGiven drops the sums. Every command that changes what is carved from what calls it: a move,
// an archive, a deletion.
func (t *tenant) forgetGiven() { clear(t.given) }

// keepGiven keeps the sums of meters as they are after the command.
func (t *tenant) keepGiven(all map[meter]*given) {
	for m, g := range all {
		if len(g.sums) == 0 {
			delete(t.given, m)
		} else {
			t.given[m] = g
		}
	}
}

// givenChange is the effect of changed assignments on the sums of a meter.
type givenChange struct {
	sums   map[uint64]int64
	carved []string // entities of assignments that are new
}

// keepChanges makes the changes.
func (t *tenant) keepChanges(all map[meter]*givenChange) {
	for m, by := range all {
		g := t.given[m]
		for parent, n := range by.sums {
			if g.sums[parent] += n; g.sums[parent] == 0 {
				delete(g.sums, parent)
			}
		}
		for _, entity := range by.carved {
			g.carve(t, entity)
		}
	}
}

// fits reports whether the kept sums prove that the changes fit, and returns their effect on the
// sums. ok is false if the sums cannot tell.
func (p prospect) fits(changes []assignmentChange) (_ map[meter]*givenChange, ok bool) {
	all := map[meter]*givenChange{}
	limits := map[uint64]*Assignment{} // of the parents to look at
	for i := range changes {
		old, next := changes[i].old, changes[i].next
		m := next.meter()
		if p.touchesBalance(next) {
			return nil, false // allocations of other periods count too
		}
		if len(p.tn.carved[m]) == 0 && next.Mode != Allocated {
			continue // it has no children, unless they are in the same command, and those look at their parent
		}
		kept := p.tn.given[m]
		if kept == nil || len(next.Raises) > 0 || next.Guarantee || !kept.keepsPlaces(old, next) {
			return nil, false
		}
		if old != nil {
			limits[next.Num] = next
		}
		if next.Mode != Allocated || p.tn.entities[next.Entity].Archived {
			continue
		}
		parent := p.carvedFrom(next)
		if parent == nil || parent.Unlimited || len(parent.Raises) > 0 || parent.Guarantee && next.Enforcement == Soft {
			return nil, false
		}
		if p.s.records.get(parent.Num).credits() != nil {
			return nil, false
		}
		c := all[m]
		if c == nil {
			c = &givenChange{sums: map[uint64]int64{}}
			all[m] = c
		}
		more := saturate.Add(c.sums[parent.Num], next.Limit)
		if more == math.MaxInt64 {
			return nil, false // beyond any limit
		}
		if old != nil {
			more -= old.Limit
		} else {
			c.carved = append(c.carved, next.Entity)
		}
		c.sums[parent.Num] = more
		limits[parent.Num] = parent
	}
	for num, parent := range limits {
		m := parent.meter()
		more := int64(0)
		if c := all[m]; c != nil {
			more = c.sums[num]
		}
		if saturate.Add(p.tn.given[m].sums[num], more) > parent.Limit {
			return nil, false
		}
	}
	return all, true
}

// keepsPlaces reports whether everything else surely stays carved from what it is carved from now.
// A new assignment may come between those below its entity and their present parent.
func (g *given) keepsPlaces(old, next *Assignment) bool {
	if old != nil {
		return old.Default == "" && old.Mode == next.Mode && old.Unlimited == next.Unlimited
	}
	return !g.above[next.Entity]
}

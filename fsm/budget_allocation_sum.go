package fsm

import (
	"maps"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/invariants"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A pool may have an allocation for each of many customers, and a write of one must not read the others. So each
// allocation is filed under its pool, with running sums. None of this is stored.
//
// Invariant: an allocation is filed under accountState.poolOf, and a sum equals what adding up its allocations would give.

// division has the allocations of a pool that have one cadence. Only a balance has several divisions.
type division struct {
	pool    uint64
	cadence schema.Cadence
	// limits has each allocation, with the limit that it adds to total.
	limits map[*assignmentRecord]int64
	total  wideSum
	// raised has the allocations with raises.
	raised map[*assignmentRecord]bool

	// mu guards the rest, because views bring it up to date too.
	mu sync.Mutex
	// periods has the periods that have been asked for, by their starts.
	periods map[int64]*dividedPeriod
	// stale has the allocations that have changed since periods counted them.
	stale map[*assignmentRecord]bool
}

// maxDividedPeriods bounds division.periods. Only the last, the present and the next period are in use.
const maxDividedPeriods = 4

// wideSum is a sum of amounts from which one can be taken again, even if the sum is beyond an int64.
type wideSum struct{ high, low int64 }

const wideSumBase = 1 << 32

// add adds an amount if sign is 1, and takes it away if sign is −1.
func (w *wideSum) add(sign, amount int64) {
	w.high += sign * (amount / wideSumBase)
	w.low += sign * (amount % wideSumBase)
}

func (w wideSum) value() int64 { return saturate.Add(saturate.Mul(w.high, wideSumBase), w.low) }

// allocatedPart is how an allocation stands in a period.
type allocatedPart struct {
	limit, used int64
	// unraised is what it would have left without raises.
	unraised int64
}

func (s *state) partOf(r *assignmentRecord, start int64) allocatedPart {
	b, isStored := s.peek(lease.BudgetKey{Assignment: r.num, Start: start})
	if !isStored {
		b.Limit = lease.Ceiling(r.limit, schema.RaisedIn(r.raises(), start), 0)
	}
	return allocatedPart{limit: b.Limit, used: b.Used, unraised: max(0, lease.Ceiling(r.limit, 0, b.Carried)-b.Used)}
}

// allocatedSums is how some allocations stand in a period.
type allocatedSums struct {
	// given is the sum of their limits, which is kept plus covered.
	given wideSum
	// kept is what they have left, and covered is what they have used within their limits.
	kept, covered wideSum
	// unraised is what they would have left without raises.
	unraised wideSum
}

func (sums *allocatedSums) add(sign int64, part allocatedPart) {
	sums.given.add(sign, part.limit)
	sums.kept.add(sign, max(0, part.limit-part.used))
	sums.covered.add(sign, min(part.used, part.limit))
	sums.unraised.add(sign, part.unraised)
}

// dividedPeriod is one period of a division.
type dividedPeriod struct {
	allocatedSums
	parts map[*assignmentRecord]allocatedPart
}

func (p *dividedPeriod) remove(r *assignmentRecord) {
	p.add(-1, p.parts[r])
	delete(p.parts, r)
}

func (p *dividedPeriod) count(r *assignmentRecord, part allocatedPart) {
	p.remove(r)
	p.add(1, part)
	p.parts[r] = part
}

// sumsIn returns how the allocations stand in a recent period. d may be nil. An entry calls noteTouchedAllocations first.
func (d *division) sumsIn(s *state, start int64) allocatedSums {
	if d == nil {
		return allocatedSums{}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for r := range d.stale {
		for from, p := range d.periods {
			p.count(r, s.partOf(r, from))
		}
	}
	d.stale = nil
	if d.periods[start] == nil {
		if d.periods == nil || len(d.periods) == maxDividedPeriods {
			d.periods = map[int64]*dividedPeriod{}
		}
		d.periods[start] = d.countPeriod(s, start)
	}
	sums := d.periods[start].allocatedSums
	if invariants.Enabled {
		invariants.Check(sums == d.countPeriod(s, start).allocatedSums, "the sums of pool %d are out of date", d.pool)
	}
	return sums
}

func (d *division) countPeriod(s *state, start int64) *dividedPeriod {
	p := &dividedPeriod{parts: make(map[*assignmentRecord]allocatedPart, len(d.limits))}
	for r := range d.limits {
		p.count(r, s.partOf(r, start))
	}
	return p
}

func (d *division) markStale(r *assignmentRecord) {
	if len(d.periods) == 0 {
		return
	}
	if d.stale == nil {
		d.stale = map[*assignmentRecord]bool{}
	}
	d.stale[r] = true
}

// noteTouchedAllocations has the sums follow the budgets that the entry has changed so far.
func (t *txn) noteTouchedAllocations() {
	for _, c := range t.touched {
		r := t.s.records.get(c.assignment())
		if r == nil || r.terms.Mode != schema.Allocated {
			continue
		}
		if d := t.s.accounts[r.account()].filedIn[r]; d != nil {
			d.markStale(r)
		}
	}
}

// division returns the allocations of a pool that have a cadence, or nil.
func (tn *accountState) division(pool uint64, c schema.Cadence) *division {
	for _, d := range tn.divisions[pool] {
		if d.cadence == c {
			return d
		}
	}
	return nil
}

// file puts an assignment under its pool, if it has one.
func (tn *accountState) file(r *assignmentRecord) {
	tn.unfile(r)
	pool := tn.poolOf(r)
	if pool == nil {
		return
	}
	d := tn.division(pool.num, r.terms.Cadence)
	if d == nil {
		d = &division{
			pool: pool.num, cadence: r.terms.Cadence, limits: map[*assignmentRecord]int64{},
			raised: map[*assignmentRecord]bool{},
		}
		tn.divisions[pool.num] = append(tn.divisions[pool.num], d)
	}
	tn.filedIn[r] = d
	d.limits[r] = r.limit
	d.total.add(1, r.limit)
	if len(r.raises()) > 0 {
		d.raised[r] = true
	}
	d.markStale(r)
}

func (tn *accountState) unfile(r *assignmentRecord) {
	d := tn.filedIn[r]
	if d == nil {
		return
	}
	d.total.add(-1, d.limits[r])
	for _, p := range d.periods {
		p.remove(r)
	}
	delete(d.limits, r)
	delete(d.raised, r)
	delete(d.stale, r)
	delete(tn.filedIn, r)
	if len(d.limits) > 0 {
		return
	}
	tn.divisions[d.pool] = slices.DeleteFunc(tn.divisions[d.pool], func(o *division) bool { return o == d })
	if len(tn.divisions[d.pool]) == 0 {
		delete(tn.divisions, d.pool)
	}
}

func (tn *accountState) fileAll(records []*assignmentRecord) {
	for _, r := range records {
		tn.file(r)
	}
}

// allocationsOf returns the allocations of a pool, in no order.
func (tn *accountState) allocationsOf(pool *assignmentRecord) (all []*assignmentRecord) {
	for _, d := range tn.divisions[pool.num] {
		all = slices.AppendSeq(all, maps.Keys(d.limits))
	}
	return all
}

// fileStored follows the write of an entity's assignment. was are its former terms, or nil.
func (tn *accountState) fileStored(r *assignmentRecord, was *Terms) {
	if len(tn.carved) == 0 && len(tn.filedIn) == 0 {
		return
	}
	tn.file(r)
	if was != nil && was.takesSameAllocations(r.terms) {
		return
	}
	tn.fileAll(tn.allocationsOf(r))
	hasPossibleParts := r.terms.Default == "" && len(tn.carved[r.terms.meter()]) > 0
	if hasPossibleParts || r.terms.SharesCredits {
		tn.fileAll(tn.allocatedBelow(r.of.ID))
	}
}

func (t *Terms) takesSameAllocations(o *Terms) bool {
	return t.Cadence == o.Cadence && t.CountsSameCalls(o) && t.Default == o.Default && t.SharesCredits == o.SharesCredits
}

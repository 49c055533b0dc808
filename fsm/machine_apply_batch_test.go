package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// stored returns what the store holds, by key.
func (r *rig) stored() map[string]string {
	r.t.Helper()
	return dump(r.t, r.m)
}

// mixedLog is a log that two releases have written: packed entries and older ones, in turns, that
// charge, draw, ask, give back, correct, and end with an assignment that is deleted and periods that end.
func mixedLog(t *testing.T) []Entry {
	r := newRig(t)
	random := rand.New(rand.NewPCG(1, 2))
	keys := benchKeys(r, 5)
	doomed := r.assign(1000, per(schema.EveryDay))
	for i := range 300 {
		part := schema.Part{Node: lease.NodeNum(1 + i%3), Boot: 1}
		for j := range random.IntN(4) {
			e := r.event(fmt.Sprint("evt-", i, "-", j/2), lease.BudgetKey{}, 1, 1, part.Node)
			e.Charges = nil
			for _, every := range benchBudgets[:5] {
				start, _ := period.Newest().Period(schema.Cadence{Every: every, Timezone: "UTC"}, r.now)
				k := keys[slices.Index(benchBudgets, every)]
				e.Charges = append(e.Charges, lease.Charge{
					Budget: lease.BudgetKey{Assignment: k.Assignment, Start: start}, Amount: 1 + random.Int64N(9), Drawn: 1, On: part.Node,
				})
			}
			if i < 200 {
				e.Charges = append(e.Charges, lease.Charge{Budget: r.period(doomed), Amount: 1})
			}
			part.Events = append(part.Events, e)
		}
		part.Asks = []schema.Ask{{Budget: keys[i%len(keys)], NeedMin: 1, Want: random.Int64N(1000)}}
		r.apply(Reconcile{Parts: []schema.Part{part}})
		if i == 200 {
			r.must(DeleteAssignment{Account: "acme", ID: doomed.ID})
		}
		r.now += random.Int64N(2 * schema.HourMS / 10)
	}
	return r.log
}

// What entries leave in the store, and the checksum, do not depend on how they were batched, nor on restarts between.
func TestStoreIsTheSameHoweverEntriesAreBatched(t *testing.T) {
	notShort(t)
	log := mixedLog(t)
	var want map[string]string
	var wantSum uint64
	for _, size := range []int{1, 7, len(log)} {
		for _, restart := range []bool{false, true} {
			r := emptyRig(t, vfs.NewMem())
			for entries := range slices.Chunk(log, size) {
				if _, err := r.m.Apply(entries); err != nil {
					t.Fatal(err)
				}
				if restart {
					r.reopen()
				}
			}
			got := r.stored()
			_, sum := r.m.Checksum()
			if want == nil {
				want, wantSum = got, sum
			}
			if diff := cmp.Diff(want, got); diff != "" || sum != wantSum {
				t.Fatalf("by %d, restarts %v: checksum %x, want %x\n%s", size, restart, sum, wantSum, diff)
			}
		}
	}
}

// An observer's copy of a budget stays as it was told.
func TestBudgetsThatWereToldStay(t *testing.T) {
	r := newRig(t)
	k := r.period(r.assign(1000))
	r.must(settle(1, r.event("e1", k, 10, 10, 1)))
	told := r.last().Budgets[0]
	var viewed lease.Budget
	r.m.View(func(v *View) { viewed = v.Budget(v.AssignmentByNum(k.Assignment), k.Start) })
	before := leases(told)
	r.must(settle(1, r.event("e2", k, 10, 10, 1)))
	if leases(told) != before || leases(viewed) != before {
		t.Errorf("told %s, viewed %s; it was %s", leases(told), leases(viewed), before)
	}
}

// An event costs few allocations, however many budgets it charges: see bench/README.md.
func TestApplyingAnEventAllocatesLittle(t *testing.T) {
	notShort(t) // the race detector allocates, too
	const events, perEvent = 300, 4
	r := newRig(t)
	keys := benchKeys(r, 8)
	next := 0
	entry := func() Entry {
		next += events
		return r.entry("", busy(r, keys, next, events))
	}
	apply := func(e Entry) {
		if _, err := r.m.Apply([]Entry{e}); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		apply(entry())
	}
	var entries []Entry
	for range 6 {
		entries = append(entries, entry())
	}
	n := testing.AllocsPerRun(len(entries)-1, func() {
		apply(entries[0])
		entries = entries[1:]
	})
	if n > events*perEvent {
		t.Errorf("%.0f allocations for %d events, want at most %d each", n, events, perEvent)
	}
}

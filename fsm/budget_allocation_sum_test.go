package fsm

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// given returns how much an entity's only budget has allocated.
func (d *desk) given(entity string) (given int64) {
	a := d.assignment(entity)
	d.m.View(func(v *View) { _, given = v.Unallocated(&a, d.now) })
	return given
}

// What is written by the thousand is checked against sums: each of these writes is refused or taken as the whole account's allocations say.
func TestAllocationsAreCheckedAgainstSums(t *testing.T) {
	d := newAcme(t)
	items := []schema.Entity{}
	for i := range 20 {
		items = append(items, ok2(fmt.Sprintf("c%02d", i), "project", "o"))
	}
	d.must(put(items...))
	d.must(assign("o", "tokens", 150))
	summed := func(want int64) {
		t.Helper()
		if got := d.given("o"); got != want {
			t.Errorf("%d are kept as given, want %d", got, want)
		}
	}
	for i := range 10 {
		d.must(assign(fmt.Sprintf("c%02d", i), "tokens", 10, allocated))
		summed(int64(10 * (i + 1)))
	}
	wantNumbers(t, d.refuse(schema.CodeConflict, assign("c10", "tokens", 51, allocated)), numbers(150, 100, 51, 50))
	summed(100)
	d.must(assign("c00", "tokens", 60, allocated))
	summed(150)
	wantNumbers(t, d.refuse(schema.CodeConflict, assign("o", "tokens", 149)), numbers(150, 150, 149, 0))
	d.must(assign("c00", "tokens", 0, allocated))
	summed(90)
	d.must(assign("o", "tokens", 90))
	wantNumbers(t, d.refuse(schema.CodeConflict, assign("c11", "tokens", 1, allocated)), numbers(90, 90, 1, 0))

	huge := PutAssignments{Account: "acme"}
	for i := 10; i < 20; i++ { // their sum is beyond an int64
		huge.Items = append(huge.Items, assign(fmt.Sprintf("c%02d", i), "tokens", schema.MaxAmount, allocated).Items...)
	}
	d.refuse(schema.CodeConflict, huge)
	d.must(archive("c01"))
	d.must(assign("c11", "tokens", 10, allocated))
	wantNumbers(t, d.refuse(schema.CodeConflict, unarchive("c01")), numbers(90, 90, 10, 0))
}

// A budget that comes between has given out, from then on, what is carved below it.
func TestABudgetBetweenTakesOverWhatIsCarvedBelowIt(t *testing.T) {
	d := newAcme(t)
	d.must(put(ok2("bob", "user", "b")))
	d.must(assign("o", "tokens", 100))
	d.must(assign("alice", "tokens", 60, allocated))
	given := d.given
	wantNumbers(t, d.refuse(schema.CodeConflict, assign("a", "tokens", 59)), numbers(59, 60, 0, -1))
	d.must(assign("a", "tokens", 70))
	d.must(assign("b", "tokens", 5)) // nothing is carved below that
	if o, a := given("o"), given("a"); o != 0 || a != 60 {
		t.Errorf("o has given %d, a %d; want 0 and 60", o, a)
	}
	d.must(assign("bob", "tokens", 5, allocated))
	if b := given("b"); b != 5 {
		t.Errorf("b has given %d, want 5", b)
	}
	wantNumbers(t, d.refuse(schema.CodeConflict, assign("b", "tokens", 4)), numbers(5, 5, 4, 0))
}

// BenchmarkPutAllocated is writes of a thousand allocated assignments to an account that has 10,000 already.
func BenchmarkPutAllocated(b *testing.B) {
	r := newRig(b)
	var parents []schema.Entity
	for i := range schema.MaxBulk {
		parents = append(parents, schema.Entity{ID: fmt.Sprintf("e%d", i), Type: "user"})
	}
	r.must(PutEntities{Account: "acme", Items: parents})
	r.must(PutAssignments{
		Account: "acme", Items: []AssignmentPut{{Assignment: schema.Assignment{
			ID: "root", Entity: "acme", Capability: schema.CapUSD, Limit: schema.MaxAmount, Cadence: schema.Cadence{Every: schema.EveryMonth},
		}}},
	})
	n := 0
	write := func() {
		children, put := PutEntities{Account: "acme"}, PutAssignments{Account: "acme"}
		for i := range schema.MaxBulk {
			n++
			id := fmt.Sprintf("c%d", n)
			children.Items = append(children.Items, schema.Entity{ID: id, Type: "user", Parent: parents[i].ID})
			put.Items = append(put.Items, AssignmentPut{Assignment: schema.Assignment{
				ID: "a" + id, Entity: id, Capability: schema.CapUSD, Limit: 1, Mode: schema.Allocated, Cadence: schema.Cadence{Every: schema.EveryMonth},
			}})
		}
		r.must(children)
		r.must(put)
		r.log, r.seen = nil, nil
	}
	for range 10 {
		write()
	}
	for b.Loop() {
		write()
	}
}

package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// filtering is a rig that knows which events it has applied.
type filtering struct {
	*rig
	t      *testing.T
	budget lease.BudgetKey
	ids    int
}

func newFiltering(t *testing.T) *filtering {
	r := newRig(t)
	return &filtering{rig: r, t: t, budget: r.period(r.assign(1 << 50))}
}

// send applies the events with these numbers. Those from f.ids on must be next in order.
func (f *filtering) send(numbers ...int) {
	f.t.Helper()
	var events []schema.Event
	for _, n := range numbers {
		events = append(events, f.event(fmt.Sprint("e", n), f.budget, 1, 0, 1))
		if _, _, known, err := f.m.Event("acme", fmt.Sprint("e", n)); known != (n < f.ids) || err != nil {
			f.t.Fatalf("event %d after %d: known is %v, %v", n, f.ids, known, err)
		}
	}
	f.must(settle(1, events...))
	for i, n := range numbers {
		want := schema.Duplicate
		if n == f.ids {
			want, f.ids = schema.Settled, n+1
		}
		if got := f.last().Events[i].Outcome; got != want {
			f.t.Fatalf("event %d: %v, want %v", n, got, want)
		}
	}
	f.log, f.seen = nil, nil
}

func (f *filtering) sendNew(count int) {
	var numbers []int
	for n := range count {
		numbers = append(numbers, f.ids+n)
	}
	f.send(numbers...)
}

func (f *filtering) with(do func(*idFilter)) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	do(&f.m.writeBuffer.filter)
}

func (f *filtering) awaitPass() {
	for passing := true; passing; time.Sleep(time.Millisecond) {
		f.with(func(filter *idFilter) { passing = filter.passing })
	}
}

// hasAll requires a whole filter that has every id, and hardly any other.
func (f *filtering) hasAll() {
	f.t.Helper()
	f.awaitPass()
	f.with(func(filter *idFilter) {
		wrong := 0
		for n := range f.ids {
			if filter.lacks(schema.EventKey("acme", fmt.Sprint("e", n))) {
				f.t.Fatalf("the filter lacks event %d of %d", n, f.ids)
			}
			if !filter.lacks(schema.EventKey("acme", fmt.Sprint("other", n))) {
				wrong++
			}
		}
		if wrong > f.ids/100 {
			f.t.Fatalf("the filter has %d of %d ids that it was not given", wrong, f.ids)
		}
	})
}

func TestTheFilterHasEveryIDWheneverItWasMade(t *testing.T) {
	f := newFiltering(t)
	for f.ids < filterAfter { // more than a chunk, and the last ones are only in the write buffer
		mustCommit(t, f.m)
		f.sendNew(500)
	}
	f.hasAll()
	f.sendNew(10)
	f.hasAll()

	// Events between the beginning of a pass and its end, which the pass does not find in the store.
	if _, err := f.m.fillFilter(f.m.writeBuffer); err != nil {
		t.Fatal(err)
	}
	f.sendNew(10)
	f.with(func(filter *idFilter) { filter.whole = filter.next })
	f.hasAll()
}

func TestNoEventCountsTwiceWhileFiltersComeAndGo(t *testing.T) {
	f, rng := newFiltering(t), rand.New(rand.NewPCG(1, 1))
	for range 600 {
		f.sendNew(1 + rng.IntN(20))
		f.send(rng.IntN(f.ids), f.ids-1, f.ids)
		switch n := rng.IntN(100); {
		case n < 30:
			f.with(func(filter *idFilter) { filter.due = 0 })
		case n < 45:
			mustCommit(t, f.m)
		case n < 50:
			f.awaitPass()
		case n < 52:
			f.reopen()
		}
	}
}

func TestAPassThatFailsLeavesNoFilter(t *testing.T) {
	f := newFiltering(t)
	f.sendNew(10)
	mustCommit(t, f.m)
	f.m.mu.Lock()
	old := f.m.writeBuffer
	old.filter.due = 0
	f.m.renewFilter()
	f.m.writeBuffer = newWriteBuffer(f.m.store, f.m.s) // as a snapshot does
	f.m.mu.Unlock()
	for passing := true; passing; time.Sleep(time.Millisecond) {
		f.with(func(*idFilter) { passing = old.filter.passing })
	}
	if old.filter.whole != nil || old.filter.due != filterRetry {
		t.Errorf("a filter of %d words, and the next pass after %d events", len(old.filter.whole), old.filter.due)
	}
	f.send(3)
}

func mustCommit(t *testing.T, m *Machine) {
	t.Helper()
	if err := m.Commit(); err != nil {
		t.Fatal(err)
	}
}

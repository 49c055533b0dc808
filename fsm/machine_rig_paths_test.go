package fsm

import (
	"bytes"
	"maps"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// follower knows budgets from Changes alone, as an enforcer does.
type follower struct {
	t     testing.TB
	m     *Machine
	known map[lease.BudgetKey]lease.Budget
	// hasCharges is set once an event has charged a budget.
	hasCharges bool
}

// Applied implements Observer. It fails the test if a record in Spent leaves the follower with a wrong budget.
func (f *follower) Applied(c *Changes) {
	if c.Full || f.known == nil {
		f.known = map[lease.BudgetKey]lease.Budget{}
	}
	for _, event := range c.Events {
		f.hasCharges = f.hasCharges || len(event.Charges) > 0
	}
	for _, budget := range c.Budgets {
		f.known[budget.Key] = budget
	}
	for _, spent := range c.Spent {
		var stored lease.Budget
		f.m.View(func(v *View) { stored, _ = v.s.peek(spent.Key) })
		budget, isKnown := f.known[spent.Key]
		if !isKnown {
			// The machine has loaded the budget from its store.
			budget = stored
		}
		// Tests read earlier Changes, which share the leases.
		budget.Leases = nil
		budget.Follow(&spent)
		f.known[spent.Key] = budget
		if !sameBudget(budget, stored) {
			f.t.Errorf("after entry %d a follower knows\n%+v\nbut the state has\n%+v", c.Index, budget, stored)
		}
	}
}

func sameBudget(a, b lease.Budget) bool {
	if !bytes.Equal(schema.AppendBudget(nil, &a), schema.AppendBudget(nil, &b)) {
		return false
	}
	if a.Credits == b.Credits {
		return true
	}
	aCredits, aErr := schema.EncodeValue(a.Credits)
	bCredits, bErr := schema.EncodeValue(b.Credits)
	return aErr == nil && bErr == nil && bytes.Equal(aCredits, bCredits)
}

// agrees reports whether two followers have the same checksum and know the same budgets.
func (f *follower) agrees(other *follower) bool {
	return f.m.s.sum == other.m.s.sum && maps.EqualFunc(f.known, other.known, sameBudget)
}

// newReplica returns the follower of an empty machine, which the caller must close.
func (r *rig) newReplica(t testing.TB, longPath bool) *follower {
	f := &follower{t: t}
	var err error
	f.m, err = Open("state", Options{
		FS: vfs.NewMem(), Logger: quiet(), Observer: f, Modules: r.modules, SmallStore: true, LongPath: longPath,
	})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// comparePaths fails the test unless the rig's log has the same effect with and without spends.
func (r *rig) comparePaths(t testing.TB) {
	_, isBenchmark := t.(*testing.B)
	hasWholeLog := len(r.log) > 0 && r.log[0].Index == 1
	if isBenchmark || !hasWholeLog || !r.follower.hasCharges || t.Failed() {
		return
	}
	long := r.newReplica(t, true)
	defer long.m.Close()
	if _, err := long.m.Apply(r.log); err == nil && long.agrees(&r.follower) {
		return
	}
	// The test may have restarted its machine, or changed it outside the log. Two new machines decide.
	r.comparePathsByEntry(t)
}

// comparePathsByEntry applies the rig's log on both paths, and names the first entry at which they differ.
func (r *rig) comparePathsByEntry(t testing.TB) {
	short, long := r.newReplica(t, false), r.newReplica(t, true)
	defer short.m.Close()
	defer long.m.Close()
	for _, entry := range r.log {
		_, shortErr := short.m.Apply([]Entry{entry})
		_, longErr := long.m.Apply([]Entry{entry})
		if shortErr != nil && longErr != nil {
			return // the test has proposed an entry that stops a node
		}
		if short.m.s.sum != long.m.s.sum {
			t.Errorf("entry %d gives the checksum %x with spends, and %x without", entry.Index, short.m.s.sum, long.m.s.sum)
			return
		}
	}
	if !short.agrees(long) {
		t.Errorf("with spends a follower knows\n%+v\nand without\n%+v", short.known, long.known)
	}
}

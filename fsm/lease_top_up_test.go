package fsm

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/seeded"
)

// topUpAll does what the leader's duty does, and returns the number of entries.
func (r *rig) topUpAll() (entries int) {
	for next := uint64(1); next != 0; {
		var plan TopUpLeases
		r.m.View(func(v *View) { plan, next = v.PlanTopUp(next, r.now) })
		if len(plan.Assignments) > 0 {
			r.must(plan)
			entries++
		}
	}
	return entries
}

func (r *rig) restartNode(n lease.NodeNum) {
	boot := r.m.s.node(n).Boot
	r.must(DrainNode{Node: n, Boot: boot})
	r.must(BootNode{Node: n, Boot: boot + 1})
}

func TestAfterRestartsAndReplacementsEveryBudgetHasItsSlices(t *testing.T) {
	seeded.Small(t)
	rapid.Check(t, func(dice *rapid.T) {
		r := newRig(t)
		defer r.m.Close()
		var all []*schema.Assignment
		for _, every := range []schema.Every{schema.EveryMinute, schema.EveryHour, schema.EveryDay, schema.EveryMonth, schema.EveryYear, schema.EveryNever} {
			all = append(all, r.assign(rapid.Int64Range(10, 5_000).Draw(dice, "limit"), per(every)))
		}
		for range rapid.IntRange(1, 4).Draw(dice, "changes") {
			r.now += rapid.SampledFrom([]int64{1, 55_000, schema.HourMS - 5_000, 40 * schema.DayMS}).Draw(dice, "pause")
			n := r.m.s.node(rapid.SampledFrom(r.m.s.roster(0).Live).Draw(dice, "node"))
			if rapid.Bool().Draw(dice, "restarts") {
				r.restartNode(n.Num)
				continue
			}
			r.must(DeadNode{Node: n.Num})
			r.must(RemoveNode{Name: n.Name, ReplacedBy: n.Name})
			r.must(AdmitNode{Name: n.Name})
			r.must(BootNode{Node: r.m.s.nodeNamed(n.Name).Num, Boot: 1})
			r.now = r.m.s.settings.FreesAt(r.m.s.node(n.Num))
			r.must(FreeLeases{n.Num})
		}
		live := r.m.s.roster(0).Live
		r.topUpAll()
		for _, a := range all {
			slice := min(a.Limit/10, schema.SliceUnits)
			if a.Cadence.Every == schema.EveryMinute {
				slice = max(slice, a.Limit/15)
			}
			want := fmt.Sprintf("%[2]d:%[1]d %[3]d:%[1]d %[4]d:%[1]d", slice, live[0], live[1], live[2])
			if got := leases(r.budget(r.period(a))); got != want {
				dice.Fatalf("%d a %s: leases %s, want %s", a.Limit, a.Cadence.Every, got, want)
			}
		}
		if entries := r.topUpAll(); entries > 0 {
			dice.Fatalf("a second look has written %d entries", entries)
		}
	})
}

func TestATopUpGivesOnlyFreeRoomToNodesThatCanGiveItBack(t *testing.T) {
	r := newRig(t)
	k := r.period(r.assign(1000))
	r.must(DrainNode{Node: 1, Boot: 1, Early: true})
	r.must(AdmitNode{Name: "joining"})
	r.restartNode(2)
	r.topUpAll()
	r.expect(k, "one leaves, and one has not booted", 0, "2:100 3:100", 0, 0)
	r.restartNode(2)
	r.must(ask(3, schema.Ask{Budget: k, NeedMin: 870, NeedSum: 870}))
	r.topUpAll()
	r.expect(k, "30 are free", 0, "2:30 3:970", 0, 0)
}

func TestATopUpLeavesTheCarryOverOpen(t *testing.T) {
	r := newRig(t)
	a := r.assign(1000, per(schema.EveryDay), func(a *schema.Assignment) { a.CarryMax = 1000 })
	yesterday := r.period(a)
	r.now += schema.DayMS
	r.restartNode(1)
	r.topUpAll()
	r.reopen()
	r.use(yesterday, "late", 300)
	r.use(r.period(a), "first", 1)
	if b := r.budget(r.period(a)); b.Carried != 700 || b.LeaseOf(1) < 99 {
		t.Errorf("carried %d, want 700; leases %s", b.Carried, leases(b))
	}
}

func TestTopUpsComeInBatchesAndLeaveUnusedBudgetsWithoutMemory(t *testing.T) {
	r := newRig(t)
	entities, budgets := PutEntities{Account: "acme"}, PutAssignments{Account: "acme"}
	for i := range 2*maxToppedUp + 1 {
		id := fmt.Sprint("u", i)
		a := schema.Assignment{
			ID: "asg_" + id, Entity: id, Capability: schema.CapRequests, Cadence: *monthly, Limit: 1000, Enforcement: schema.Hard, Mode: schema.Cap,
		}
		entities.Items = append(entities.Items, schema.Entity{ID: id, Type: "user"})
		budgets.Items = append(budgets.Items, AssignmentPut{Assignment: a})
	}
	r.must(entities)
	r.must(budgets)
	r.restartNode(2)
	if entries := r.topUpAll(); entries != 3 {
		t.Errorf("%d entries, want 3", entries)
	}
	for record := range r.m.s.records.all() {
		if record.seed == nil || len(record.seed.nodes) != 3 {
			t.Fatalf("assignment %d has the seed %+v", record.num, record.seed)
		}
	}
	r.must(TopUpLeases{[]uint64{0, 1 << 60}})
	r.refused(schema.CodeInvalid, TopUpLeases{make([]uint64, maxToppedUp+1)})
}

func TestARenewalGivesEveryNodeASlice(t *testing.T) {
	for version, want := range map[schema.Version]string{schema.Version8: "", schema.Version9: each(100)} {
		w := newRigAt(t, version).wallet(0)
		w.grant(credit.CreditTerms{ID: "allowance", Amount: 1000, Renews: monthly})
		for range 20 {
			w.pay(50)
		}
		for n := range lease.NodeNum(3) {
			w.must(release(n+1, schema.Release{Seq: 1, Budget: w.key(), Amount: 100}))
		}
		w.now += 31 * schema.DayMS
		w.must(Tick{})
		if got := leases(w.budget(w.key())); got != want {
			t.Errorf("at version %d: leases %q, want %q", version, got, want)
		}
	}
}

package fsm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// spend records an event of alice, charged to the budgets of the assignments.
func (d *desk) spend(id string, at int64, usage []schema.Quantity, charged ...schema.Assignment) {
	d.t.Helper()
	e := schema.Event{
		Account: "acme", ID: id, Entities: []string{"alice"}, Chain: []string{"alice", "a", "p", "o", "acme"},
		Usage: usage, At: at, ReceivedAt: d.now, Node: 1,
	}
	copy(e.Hash[:], id)
	for _, a := range charged {
		for _, q := range usage {
			if q.Capability == a.Capability {
				start, _ := period.Newest().Period(a.Cadence, at)
				e.Charges = append(e.Charges, lease.Charge{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: q.Amount})
			}
		}
	}
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
}

func correct(items ...Correction) Correct { return Correct{Account: "acme", Items: items} }

func (d *desk) lines() (all []schema.Line) {
	d.t.Helper()
	all, _, err := d.m.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, ledger.MaxPage)
	if err != nil {
		d.t.Fatalf("ledger: %v", err)
	}
	return all
}

func TestACorrectionIsALineOfItsOwnAndBalancesFollow(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(assign("a", schema.CapTokens, 1000))
	a := d.assignment("a")
	d.spend("e1", d.now, []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapTokens, Amount: 1500}}, a)
	if b := d.budget("a"); b.Used != 1500 || !b.Tight() {
		t.Fatalf("%+v", b)
	}
	before := d.lines()
	d.must(correct(Correction{
		ID: "c1", Event: "e1", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 400}}, Reason: "counted twice",
	}))
	if b := d.budget("a"); b.Used != 400 {
		t.Errorf("after the adjustment %d are used, want 400", b.Used)
	}
	d.must(correct(Correction{ID: "c2", Event: "e1", Kind: schema.KindVoid}))
	if b := d.budget("a"); b.Used != 0 {
		t.Errorf("after voiding %d are used, want 0", b.Used)
	}
	after := d.lines()
	if diff := cmp.Diff(before, after[:len(before)]); diff != "" {
		t.Errorf("the event's line was changed:\n%s", diff)
	}
	var got []string
	for _, l := range after {
		got = append(got, fmt.Sprint(l.Seq, l.Kind, l.Corrects, l.Correction, l.Event.Usage, l.Event.Charges))
	}
	key := lease.BudgetKey{Assignment: a.Num, Start: before[0].Event.Charges[0].Budget.Start}
	want := []string{
		fmt.Sprint(uint64(1), schema.KindUsage, uint64(0), "", []schema.Quantity{
			{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapTokens, Amount: 1500},
		}, []lease.Charge{{Budget: key, Amount: 1500}}),
		fmt.Sprint(uint64(2), schema.KindAdjust, uint64(1), "c1", []schema.Quantity{{Capability: schema.CapTokens, Amount: -1100}},
			[]lease.Charge{{Budget: key, Amount: -1100}}),
		fmt.Sprint(uint64(3), schema.KindVoid, uint64(1), "c2", []schema.Quantity{
			{Capability: schema.CapRequests, Amount: -1}, {Capability: schema.CapTokens, Amount: -400},
		}, []lease.Charge{{Budget: key, Amount: -400}}),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
	rows, _, err := d.m.storedUsage(ledger.UsageQuery{Bucket: schema.BucketMonth, To: d.now + 1})
	if err != nil || len(rows) != 1 || rows[0].Events != 0 ||
		!slices.Equal(rows[0].Usage, []schema.Quantity{{Capability: schema.CapRequests, Amount: 0}, {Capability: schema.CapTokens, Amount: 0}}) {
		t.Errorf("usage: %+v, %v", rows, err)
	}
	trail := d.trail(AuditFilter{Action: "ledger."})
	if len(trail) != 2 || trail[0].Action != "ledger.void" || string(trail[1].From) != `{"usage":{"requests":1,"tokens":1500}}` || string(trail[1].To) != `{"usage":{"requests":1,"tokens":400}}` {
		t.Errorf("trail: %+v", trail)
	}
}

func TestACorrectionTakesEffectOnce(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(assign("a", schema.CapTokens, 1000))
	d.spend("e1", d.now, []schema.Quantity{{Capability: schema.CapTokens, Amount: 10}}, d.assignment("a"))
	d.spend("e2", d.now, []schema.Quantity{{Capability: schema.CapTokens, Amount: 10}}, d.assignment("a"))
	c := correct(Correction{ID: "c1", Event: "e1", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 25}}})
	d.must(c)
	d.idle(c)
	d.refuse(schema.CodeConflict, correct(Correction{ID: "c1", Event: "e1", Kind: schema.KindVoid}))
	d.refuse(schema.CodeConflict, correct(Correction{
		ID: "c1", Event: "e2", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 25}},
	}))
	// All or none: the second is wrong.
	d.refuse(schema.CodeNotFound, correct(Correction{ID: "c2", Event: "e2", Kind: schema.KindVoid}, Correction{ID: "c3", Event: "e3", Kind: schema.KindVoid}))
	d.must(correct(Correction{ID: "c4", Event: "e1", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 25}}})) // what it counts as anyway
	if n := len(d.lines()); n != 3 {
		t.Errorf("%d lines, want two events and one correction", n)
	}
	d.must(correct(Correction{ID: "c5", Event: "e1", Kind: schema.KindVoid}))
	d.refuse(schema.CodeConflict, correct(Correction{ID: "c6", Event: "e1", Kind: schema.KindVoid}))
	if b := d.budget("a"); b.Used != 10 {
		t.Errorf("%d used, want the 10 of e2", b.Used)
	}
}

func TestBadCorrectionsAreRefusedByName(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.spend("e1", d.now, []schema.Quantity{{Capability: schema.CapTokens, Amount: 10}})
	good := Correction{ID: "c", Event: "e1", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 1}}}
	for field, edit := range map[string]func(c *Correction){
		"items[0].id":           func(c *Correction) { c.ID = "" },
		"items[0].kind":         func(c *Correction) { c.Kind = "undo" },
		"items[0].usage":        func(c *Correction) { c.Usage = nil },
		"items[0].usage.tokens": func(c *Correction) { c.Usage = []schema.Quantity{{Capability: schema.CapTokens, Amount: -1}} },
		"items[0].usage.bogus":  func(c *Correction) { c.Usage = []schema.Quantity{{Capability: "bogus", Amount: 1}} },
		"items[0].reason":       func(c *Correction) { c.Reason = "a\x00b" },
	} {
		c := good
		edit(&c)
		if err := d.refuse(schema.CodeInvalid, correct(c)); !slices.Equal(fieldsOf(err), []string{field}) {
			t.Errorf("%s: %v", field, err)
		}
	}
	void := Correction{ID: "c", Event: "e1", Kind: schema.KindVoid, Usage: good.Usage}
	if err := d.refuse(schema.CodeInvalid, correct(void)); !slices.Equal(fieldsOf(err), []string{"items[0].usage"}) {
		t.Error(err)
	}
	other := good
	other.ID = "d"
	if err := d.refuse(schema.CodeInvalid, correct(good, other)); !slices.Equal(fieldsOf(err), []string{"items[1].event_id"}) {
		t.Error(err)
	}
	d.refuse(schema.CodeNotFound, Correct{Account: "nobody", Items: []Correction{good}})
}

// usd was not known when the event came. Now it is: the budgets that were there
// then are charged, those made later are not, but one that was backfilled is.
func TestACorrectionReachesTheBudgetsThatCountTheEvent(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(assign("p", schema.CapUSD, 1000))
	d.must(assign("a", schema.CapTokens, 1000))
	d.must(assign("a", schema.CapUSD, 100, scoped("b"), every(schema.EveryDay), soft)) // b is not in the chain
	d.spend("e1", d.now, []schema.Quantity{{Capability: schema.CapTokens, Amount: 40}}, d.m.assignmentOf(t, "asg_a_tokens"))
	d.must(assign("o", schema.CapUSD, 1000))
	d.must(assign("o", schema.CapTokens, 1000, backfilled))
	d.must(correct(Correction{
		ID: "c1", Event: "e1", Kind: schema.KindReprice, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 7}}, Pricing: &schema.Pricing{Version: 3},
	}))
	d.must(correct(Correction{
		ID: "c2", Event: "e1", Kind: schema.KindAdjust, Usage: []schema.Quantity{
			{Capability: schema.CapTokens, Amount: 30}, {Capability: schema.CapUSD, Amount: 9},
		},
	}))
	for id, want := range map[string]int64{"asg_p_usd": 9, "asg_a_tokens": 30, "asg_a_usd": 0, "asg_o_usd": 0, "asg_o_tokens": 30} {
		a := d.m.assignmentOf(t, id)
		d.m.View(func(v *View) {
			start, _ := period.Newest().Period(a.Cadence, d.now)
			if b := v.Budget(&a, start); b.Used != want {
				t.Errorf("%s: %d used, want %d", id, b.Used, want)
			}
		})
	}
}

func (m *Machine) assignmentOf(t *testing.T, id string) schema.Assignment {
	t.Helper()
	a, err := m.Assignment("acme", id)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// Whatever is recorded and corrected, in this period and in older ones: a budget has used
// what its lines add up to, and so has the rollup.
func TestBalancesAreTheSumOfTheirLines(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(assign("a", schema.CapTokens, 500))
	d.must(assign("o", schema.CapTokens, 100_000, every(schema.EveryDay), soft))
	budgets := []schema.Assignment{d.assignment("a"), d.assignment("o")}
	random := rand.New(rand.NewPCG(3, 4))
	for i := range 300 {
		id := fmt.Sprint("e", random.IntN(i/2+1))
		switch random.IntN(3) {
		case 0:
			d.spend(fmt.Sprint("e", i), d.now-random.Int64N(60*schema.DayMS), []schema.Quantity{{
				Capability: schema.CapTokens, Amount: random.Int64N(50),
			}}, budgets...)
		case 1:
			d.do(correct(Correction{
				ID: fmt.Sprint("c", i), Event: id, Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: random.Int64N(90)}},
			}))
		default:
			if random.IntN(4) == 0 {
				d.do(correct(Correction{ID: fmt.Sprint("c", i), Event: id, Kind: schema.KindVoid}))
			}
		}
	}
	used := map[lease.BudgetKey]int64{}
	var total int64
	kinds := map[string]int{}
	for _, l := range d.lines() {
		kinds[l.Kind]++
		for _, x := range l.Event.Charges {
			used[x.Budget] += x.Amount
		}
		for _, q := range l.Event.Usage {
			total += q.Amount
		}
	}
	if kinds[schema.KindUsage] < 50 || kinds[schema.KindAdjust] < 20 || kinds[schema.KindVoid] < 5 {
		t.Fatalf("the run shows little: %v", kinds)
	}
	d.m.View(func(v *View) {
		for key, want := range used {
			if b := v.Budget(v.AssignmentByNum(key.Assignment), key.Start); b.Used != want {
				t.Errorf("budget %v: %d used, its lines add up to %d", key, b.Used, want)
			}
		}
	})
	var summed int64
	for _, r := range d.everything(ledger.UsageQuery{Bucket: schema.BucketDay, To: d.now + 1}) {
		for _, q := range r.Usage {
			summed += q.Amount
		}
	}
	if summed != total {
		t.Errorf("usage sums to %d, the lines to %d", summed, total)
	}
}

package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// heard returns what an account was told, oldest first.
func (r *rig) heard() (all []string) {
	r.t.Helper()
	alerts, _, err := r.m.ListAlerts("acme", AlertFilter{Event: "budget.*"}, 0, ledger.MaxPage)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, a := range slices.Backward(alerts) {
		text := a.Event
		if a.Budget.Threshold != 0 {
			text += fmt.Sprint(" ", a.Budget.Threshold, a.Budget.Also)
		}
		all = append(all, fmt.Sprintf("%s at %d of %d", text, a.Budget.Used, a.Budget.Limit))
	}
	return all
}

func (r *rig) hears(want ...string) {
	r.t.Helper()
	if got := r.heard(); !slices.Equal(got, want) {
		r.t.Fatalf("heard\n\t%q\nwant\n\t%q", got, want)
	}
}

func with(percents ...int) func(*schema.Assignment) {
	return func(a *schema.Assignment) { a.Thresholds = percents }
}

// use settles an event that nobody had set anything aside for.
func (r *rig) use(k lease.BudgetKey, id string, amount int64) {
	r.t.Helper()
	r.must(Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{r.event(id, k, amount, 0, 1)}}}})
}

func TestEachThresholdIsToldOnce(t *testing.T) {
	r := newRig(t)
	a := r.assign(1000, with(50, 80, 100), per(schema.EveryNever))
	k := r.period(a)
	r.use(k, "e1", 499)
	r.hears()
	r.use(k, "e2", 1)
	r.use(k, "e2", 1) // again
	r.use(k, "e3", 100)
	first := "budget.threshold_reached 50 [] at 500 of 1000"
	r.hears(first)

	r.must(Correct{Account: "acme", Items: []Correction{{ID: "c1", Event: "e3", Kind: schema.KindVoid}, {ID: "c2", Event: "e1", Kind: schema.KindVoid}}})
	r.use(k, "e4", 600) // below and up again
	r.reopen()          // and a node that has lost its memory
	r.use(k, "e5", 1)
	r.hears(first)

	r.use(k, "e6", 500)
	rest := []string{first, "budget.threshold_reached 100 [80] at 1102 of 1000", "budget.exhausted at 1102 of 1000"}
	r.hears(rest...)

	a.Limit = 10_000 // arms the thresholds above
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *a}}})
	r.hears(rest...)
	r.use(k, "e7", 3_898)
	rest = append(rest, "budget.threshold_reached 50 [] at 5000 of 10000")
	r.hears(rest...)

	a.Limit = 4_000 // a cut that blocks is told, thresholds that it puts below what was used are not
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *a}}})
	rest = append(rest, "budget.exhausted at 5000 of 4000")
	r.hears(rest...)
	for _, limit := range []int64{1_000, 4_500, 10_000, 4_000, 1_000} { // only 10,000 lets calls go on
		a.Limit = limit
		r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *a}}})
	}
	r.hears(append(rest, "budget.exhausted at 5000 of 4000")...)
}

func TestRefusalsAndTheLimitShareOneAlertUntilTheLimitRises(t *testing.T) {
	r := newRig(t)
	a := r.assign(1000, per(schema.EveryNever))
	k := r.period(a)
	setLimit := func(limit int64) {
		a.Limit = limit
		r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *a}}})
		r.reopen()
	}
	r.use(k, "e1", 600)
	r.must(NoteRefusal{Budget: k, Limit: 1000, Early: true})
	r.use(k, "e2", 390)
	r.must(NoteRefusal{Budget: k, Limit: 1000})
	setLimit(995)
	r.must(NoteRefusal{Budget: k, Limit: 995})
	r.use(k, "e3", 5)
	r.hears("budget.exhausted at 600 of 1000")
	setLimit(1000)
	r.use(k, "e4", 5)
	r.hears("budget.exhausted at 600 of 1000", "budget.exhausted at 1000 of 1000")
}

// What a node keeps in memory to be quick must not decide. So a replica that has restarted in between has
// the same checksum.
func TestReplicasTellTheSameAfterARestart(t *testing.T) {
	sum := func(restarts bool) uint64 {
		r := newRig(t)
		k := r.period(r.assign(1000, with(50, 80), per(schema.EveryNever)))
		for i, amount := range []int64{600, 300, 50, 40, 200} {
			r.use(k, fmt.Sprint("e", i), amount)
			if i == 1 {
				r.must(Correct{Account: "acme", Items: []Correction{{ID: "c1", Event: "e0", Kind: schema.KindVoid}}})
			}
			if restarts {
				r.reopen()
			}
		}
		_, sum := r.m.Checksum()
		r.hears("budget.threshold_reached 50 [] at 600 of 1000", "budget.threshold_reached 80 [] at 900 of 1000")
		return sum
	}
	if a, b := sum(false), sum(true); a != b {
		t.Errorf("the checksum is %x, and with restarts %x", a, b)
	}
}

func TestASoftLimitIsToldWhenItIsPassed(t *testing.T) {
	r := newRig(t)
	k := r.period(r.assign(100, per(schema.EveryNever), func(a *schema.Assignment) { a.Enforcement = schema.Soft }))
	r.use(k, "e1", 100)
	r.hears()
	r.use(k, "e2", 1)
	r.use(k, "e3", 1)
	r.hears("budget.soft_limit_exceeded at 101 of 100")
}

func TestALimitIsToldAgainOnceItWarnsOrRefusesInstead(t *testing.T) {
	r := newRig(t)
	a := r.assign(100, per(schema.EveryNever))
	enforce := func(e schema.Enforcement) {
		a.Enforcement = e
		r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *a}}})
		r.reopen()
	}
	r.use(r.period(a), "e1", 100)
	enforce(schema.Soft)
	r.use(r.period(a), "e2", 1)
	enforce(schema.Soft)
	enforce(schema.Hard)
	r.hears("budget.exhausted at 100 of 100", "budget.soft_limit_exceeded at 101 of 100", "budget.exhausted at 101 of 100")
}

func TestPaceIsToldOnceAndNotInTheFirstTenth(t *testing.T) {
	r := newRig(t)
	k := r.period(r.assign(1000, per(schema.EveryDay)))
	k.Start += schema.DayMS
	r.now = k.Start + 2*schema.HourMS // of 24
	r.use(k, "e1", 200)
	r.hears()
	r.now = k.Start + 6*schema.HourMS
	r.use(k, "e2", 50) // exactly in time
	r.hears()
	r.use(k, "e3", 50)
	r.use(k, "e4", 50)
	r.hears("budget.pace at 300 of 1000")
	alerts, _, _ := r.m.ListAlerts("acme", AlertFilter{}, 0, 1)
	if got, want := alerts[0].Budget.ExhaustedAt, k.Start+20*schema.HourMS; got != want {
		t.Errorf("exhausted %d h into the day, want %d", (got-k.Start)/schema.HourMS, (want-k.Start)/schema.HourMS)
	}
}

func TestAnAccountKeepsItsLatestAlerts(t *testing.T) {
	r := newRig(t)
	r.m.s.accounts["acme"].alertSeq = MaxAlerts - 2
	for i := range 5 {
		r.use(r.period(r.assign(1, per(schema.EveryNever), func(a *schema.Assignment) {
			a.Capability = []string{schema.CapRequests, schema.CapTokens, schema.CapInputTokens, schema.CapOutputTokens, schema.CapUSD}[i]
		})), fmt.Sprint("e", i), 1)
	}
	all, _, err := r.m.ListAlerts("acme", AlertFilter{}, 0, ledger.MaxPage)
	if err != nil || len(all) != 5 || all[0].Seq != MaxAlerts+3 {
		t.Fatalf("%d alerts, %v", len(all), err)
	}
	n := 0
	for key := range dump(t, r.m) {
		if key[0] == schema.TableAlert {
			n++
		}
	}
	if n != 5 {
		t.Errorf("%d alerts are stored, want 5", n)
	}
}

func TestEveryStopIsToldOnceWhateverTheLimitsAndRestarts(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 0))
	r := newRig(t)
	a := r.assign(100, per(schema.EveryNever))
	k := r.period(a)
	var used int64
	var want []string
	isTold := false
	for i := range 200 {
		isRefused := false
		switch dice.IntN(4) {
		case 0:
			limit := max(1, used-20+dice.Int64N(80))
			if limit > a.Limit && limit > used {
				isTold = false
			}
			a.Limit = limit
			r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *a}}})
		case 1:
			isRefused = true
			r.must(NoteRefusal{Budget: k, Limit: a.Limit, Early: dice.IntN(2) == 0})
		default:
			amount := 1 + dice.Int64N(20)
			used += amount
			r.use(k, fmt.Sprint("e", i), amount)
		}
		if stops := isRefused || used >= a.Limit; stops && !isTold {
			isTold = true
			want = append(want, fmt.Sprintf("budget.exhausted at %d of %d", used, a.Limit))
		}
		if i%25 == 0 {
			r.reopen()
		}
	}
	r.hears(want...)
}

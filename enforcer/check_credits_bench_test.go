package enforcer

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var creditCustomers = flag.Int("credit-customers", 100_000, "how many customers the benchmarks of credits have")

// prepaid is a grove whose callers each have a budget of requests that takes credit grants.
type prepaid struct{ *grove }

func walletOf(entity string) fsm.AssignmentPut {
	put := budgetOf(entity, schema.CapRequests, schema.EveryNever)
	put.Assignment.Limit = 0
	return put
}

func grantTo(entity string, terms credit.CreditTerms) fsm.GrantCredits {
	return fsm.GrantCredits{Account: groveAccount, Assignment: walletOf(entity).Assignment.ID, Terms: terms}
}

func newPrepaid(b testing.TB, n int) prepaid {
	g := prepaid{newGrove(b, n, 2)}
	var items []fsm.AssignmentPut
	for _, id := range g.callers {
		items = append(items, walletOf(id))
	}
	inThousands(items, func(part []fsm.AssignmentPut) { g.commit(fsm.PutAssignments{Account: groveAccount, Items: part}) })
	return g
}

func (g prepaid) grantAll(terms credit.CreditTerms) {
	for _, id := range g.callers {
		g.commit(grantTo(id, terms))
	}
}

// packs returns a pack and a trial.
func packs() []credit.CreditTerms {
	return []credit.CreditTerms{
		{ID: "pay_3PqR8sT2uV6wX0yZ", Amount: 1 << 40, Priority: 50, ExpiresAt: time.Now().AddDate(1, 0, 0).UnixMilli(), Reason: "order 100812"},
		{ID: "trial", Amount: 1000, Priority: 20, ExpiresAt: time.Now().AddDate(0, 0, 14).UnixMilli()},
	}
}

func (g prepaid) grantPacks() {
	for _, terms := range packs() {
		g.grantAll(terms)
	}
}

// monthlyFrom returns an allowance that renews at a time.
func monthlyFrom(at time.Time) credit.CreditTerms {
	return credit.CreditTerms{ID: "plan", Amount: 1000, Priority: 10, Renews: &schema.Cadence{Every: schema.EveryMonth, Anchor: at.UnixMilli(), Anchored: true}}
}

func TestACheckUnderCreditsAllocatesNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	synctest.Test(t, aCheckUnderCreditsAllocatesNothing) // the node takes seconds to come to rest
}

func aCheckUnderCreditsAllocatesNothing(t *testing.T) {
	g := newPrepaid(t, 1)
	g.grantPacks()
	g.grantAll(monthlyFrom(time.Now().Add(-time.Hour)))
	g.warm(t)
	c, d := g.call(0, g.callers[0]), new(Decision)
	g.mustAllow(t, c, d)
	if n := testing.AllocsPerRun(100, func() { g.mustAllow(t, c, d) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkCheckUnderCredits reports what a check costs under a budget with three grants, against one without. The two
// alternate, and the best round of each counts.
func BenchmarkCheckUnderCredits(b *testing.B) {
	with, without := newPrepaid(b, 1), prepaid{newGrove(b, 1, 2)}
	with.grantPacks()
	with.grantAll(monthlyFrom(time.Now().Add(-time.Hour)))
	without.limit(without.callers, []string{schema.CapRequests})
	with.warm(b)
	without.warm(b)
	best, d := [2]time.Duration{time.Hour, time.Hour}, new(Decision)
	for b.Loop() {
		for i, g := range []prepaid{without, with} {
			c, began := g.call(0, g.callers[0]), time.Now()
			for range 1000 {
				g.mustAllow(b, c, d)
			}
			best[i] = min(best[i], time.Since(began))
		}
	}
	b.ReportMetric(float64(best[1])/1000, "ns/check")
	b.ReportMetric(float64(best[1])/float64(best[0]), "with/without")
}

// BenchmarkCreditsInMemory reports the live heap of a state with customers who have three grants each, and the grants'
// part of that. The store is on disk, and is opened anew for each figure. Run it with -benchtime 1x.
func BenchmarkCreditsInMemory(b *testing.B) {
	for b.Loop() {
		dir, index := b.TempDir(), uint64(0)
		heapAfter := func(commands func(customers int) []fsm.Body) float64 {
			m, err := fsm.Open(dir, fsm.Options{Logger: quiet})
			mustDo(b, err)
			for _, body := range commands(*creditCustomers) {
				data, err := fsm.Encode(&fsm.Command{At: time.Now().UnixMilli(), Leader: 1, Body: body})
				mustDo(b, err)
				index++
				if out, err := m.Apply([]fsm.Entry{{Index: index, Term: 1, Data: data}}); err != nil || out[0].Err != nil {
					b.Fatal(out, err)
				}
			}
			mustDo(b, m.Close())
			m, err = fsm.Open(dir, fsm.Options{Logger: quiet})
			mustDo(b, err)
			var stats runtime.MemStats
			runtime.GC()
			runtime.GC() // the second empties the pools
			runtime.ReadMemStats(&stats)
			mustDo(b, m.Close())
			return float64(stats.HeapAlloc) / 1e6
		}
		without := heapAfter(customers)
		with := heapAfter(threeGrantsEach)
		b.ReportMetric(with, "MB/state")
		b.ReportMetric(with-without, "MB/grants")
	}
}

// customers returns the commands that make a cluster whose customers each have a budget for credits.
func customers(n int) []fsm.Body {
	bodies := []fsm.Body{
		fsm.Init{ClusterID: "bench", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion},
		fsm.PutAccount{ID: groveAccount}, fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "user"}}},
	}
	var entities []schema.Entity
	var budgets []fsm.AssignmentPut
	for i := range n {
		id := fmt.Sprint("c", i)
		entities, budgets = append(entities, schema.Entity{ID: id, Type: "user"}), append(budgets, walletOf(id))
	}
	inThousands(entities, func(part []schema.Entity) {
		bodies = append(bodies, fsm.PutEntities{Account: groveAccount, Items: part})
	})
	inThousands(budgets, func(part []fsm.AssignmentPut) {
		bodies = append(bodies, fsm.PutAssignments{Account: groveAccount, Items: part})
	})
	return bodies
}

func threeGrantsEach(n int) (bodies []fsm.Body) {
	for _, terms := range append(packs(), monthlyFrom(time.Now())) {
		for i := range n {
			bodies = append(bodies, grantTo(fmt.Sprint("c", i), terms))
		}
	}
	return bodies
}

// BenchmarkRenewalOfAllCustomers gives each customer three grants, of which one renews for all in the same millisecond.
// It reports the latency of reserving checks until all have renewed. Each is its customer's first and finds no lease,
// which is the slowest case. Run it with -benchtime 1x.
func BenchmarkRenewalOfAllCustomers(b *testing.B) {
	for b.Loop() {
		g, began := newPrepaid(b, *creditCustomers), time.Now()
		g.grantPacks()
		due := time.Now().Add(time.Since(began) + 2*time.Second) // the third grant takes half as long as the first two
		if g.grantAll(monthlyFrom(due)); time.Now().After(due) {
			b.Fatal("the grants took longer than the time until their renewal")
		}
		time.Sleep(time.Until(due))
		waits := g.checkWhileRenewing(b)
		b.ReportMetric(time.Since(due).Seconds(), "s/all-renewed")
		b.ReportMetric(float64(len(waits)), "checks")
		for _, percent := range []int{50, 99, 100} {
			b.ReportMetric(waits[(len(waits)-1)*percent/100].Seconds()*1000, fmt.Sprintf("ms/p%d-check", percent))
		}
	}
}

// checkWhileRenewing returns the latencies, ascending, of a check a millisecond until no budget is due. As in a
// cluster, each entry renews some, and the leader adds one on each tick.
func (g prepaid) checkWhileRenewing(b testing.TB) (waits []time.Duration) {
	over := make(chan struct{})
	go func() {
		defer close(over)
		for due := true; due; time.Sleep(tick) {
			g.commit(fsm.Tick{})
			g.m.View(func(v *fsm.View) { due = v.CreditsDue(time.Now().UnixMilli()) })
		}
	}()
	for i, d := 0, new(Decision); ; i++ {
		began := time.Now()
		g.mustAllow(b, g.call(10_000, g.callers[len(g.callers)-1-i%len(g.callers)]), d) // from the end of the queue
		waits = append(waits, time.Since(began))
		select {
		case <-over:
			slices.Sort(waits)
			return waits
		case <-time.After(time.Millisecond):
		}
	}
}

package enforcer

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func groveDefault(kind, subject string, limit int64) fsm.PutDefault {
	put := defaultOf(kind, subject, limit)
	put.Default.Account, put.Default.Budgets[0].Cadence.Every = groveAccount, schema.EveryMonth
	return put
}

func (g *grove) mustAllow(b testing.TB, c *Call, d *Decision) {
	if d.Reset(); g.e.Check(context.Background(), c, d) != nil || !d.Allowed {
		b.Fatalf("not allowed: %+v", d)
	}
}

func TestACheckWithAKnownSubjectAllocatesNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	g := newGrove(t, 10, 3, bothCaps...)
	some := groveDefault("", schema.SubjectMember, 1<<40)
	some.Default.Budgets[0].Models = schema.Models{"claude-opus-*", "gpt-4o"}
	g.commit(some)
	g.commit(groveDefault("", "end_user", 1<<40))
	for _, model := range []string{"gpt-4o-2024-08-06", "gpt-4o-mini"} {
		c, d := g.call(0, g.callers[0]), new(Decision)
		c.Subjects, c.Member, c.Model = endUser("u-17"), []byte("Ada@example.com"), []byte(model)
		g.mustAllow(t, c, d)
		if n := testing.AllocsPerRun(100, func() { g.mustAllow(t, c, d) }); n != 0 {
			t.Errorf("%s: %v allocations", model, n)
		}
	}
}

// BenchmarkKnownSubject reports what a check costs with the budget of a known subject, against the same
// check without it. The two alternate, and the best round of each counts.
func BenchmarkKnownSubject(b *testing.B) {
	g := newGrove(b, 10, 4, bothCaps...)
	g.commit(groveDefault("", "end_user", 1<<40))
	without, with, d := g.call(0, g.callers[0]), g.call(0, g.callers[0]), new(Decision)
	with.Subjects = endUser("u-17")
	best := [2]time.Duration{time.Hour, time.Hour}
	for b.Loop() {
		for i, c := range []*Call{without, with} {
			began := time.Now()
			for range 1000 {
				g.mustAllow(b, c, d)
			}
			best[i] = min(best[i], time.Since(began))
		}
	}
	b.ReportMetric(float64(best[0])/1000, "ns/check")
	b.ReportMetric(float64(best[1])/float64(best[0]), "with/without")
}

// BenchmarkChangeOfADefault reports the slowest check while a default over 100,000 entities is changed and
// all of them follow it.
func BenchmarkChangeOfADefault(b *testing.B) {
	g := newGrove(b, 100_000, 2)
	change := func(limit int64) {
		g.commit(groveDefault("user", "", limit))
		mustDo(b, g.m.Tidy(groveAccount, g.e.now(), func(body fsm.Body) error { g.commit(body); return nil }))
	}
	change(1 << 40)
	var waits []time.Duration
	for round := int64(1); b.Loop(); round++ {
		over := make(chan struct{})
		go func() {
			defer close(over)
			change(1<<40 + round)
		}()
		for i, d, on := 0, new(Decision), true; on; i++ {
			began := time.Now()
			g.mustAllow(b, g.call(0, g.callers[i*7919%len(g.callers)]), d)
			waits = append(waits, time.Since(began))
			select {
			case <-over:
				on = false
			case <-time.After(time.Millisecond):
			}
		}
	}
	slices.Sort(waits)
	b.ReportMetric(waits[len(waits)/2].Seconds()*1000, "ms/median-check")
	b.ReportMetric(waits[len(waits)-1].Seconds()*1000, "ms/slowest-check")
}

// BenchmarkIdleSubjects reports the live heap that a million values add, each of which has spent in the
// present period. The values before them fill the store's memtables, which every busy node has.
func BenchmarkIdleSubjects(b *testing.B) {
	const warm, values = 250_000, 1_250_000
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	for b.Loop() {
		m, err := fsm.Open(b.TempDir(), fsm.Options{})
		mustDo(b, err)
		index, now := uint64(0), time.Now().UnixMilli()
		commit := func(body fsm.Body) {
			data, err := fsm.Encode(&fsm.Command{At: now, Leader: 1, Body: body})
			mustDo(b, err)
			index++
			if out, err := m.Apply([]fsm.Entry{{Index: index, Term: 1, Data: data}}); err != nil || out[0].Err != nil {
				b.Fatal(out, err)
			}
		}
		commit(fsm.Init{ClusterID: "bench", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
		for n := range lease.NodeNum(3) {
			commit(fsm.AdmitNode{Name: fmt.Sprint("n", n), Addr: "x"})
			commit(fsm.BootNode{Node: n + 1, Boot: 1})
		}
		put := groveDefault("", "end_user", 1000)
		put.Default.Max = values
		commit(fsm.PutAccount{ID: groveAccount})
		commit(put)
		start, _ := period.Newest().Period(put.Default.Budgets[0].Cadence, now)
		var before uint64
		for first := 0; first < values; first += 250 {
			if first == warm {
				before = heap()
			}
			var spenders []schema.Spender
			var events []schema.Event
			for i := first; i < first+250; i++ {
				spenders = append(spenders, schema.Spender{Entity: groveAccount, Subject: fmt.Sprintf("end_user:user-%07d", i)})
				events = append(events, schema.Event{Account: groveAccount, ID: fmt.Sprintf("evt-%07d", i), At: now, Charges: []lease.Charge{
					{Budget: lease.BudgetKey{Assignment: uint64(i + 1), Start: start}, Amount: 1, Drawn: 1, On: 1},
				}})
			}
			commit(fsm.ApplyDefaults{Account: groveAccount, Spenders: spenders, Called: true})
			commit(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: events}}})
		}
		mustDo(b, m.Commit())
		b.ReportMetric(float64(heap()-before)/1e6, "MB")
		mustDo(b, m.Close())
	}
}

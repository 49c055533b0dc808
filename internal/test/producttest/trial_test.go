package producttest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestAnExtendedTrialKeepsItsBalanceUntilItsNewEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		o, dice := newOffice(t), rand.New(rand.NewPCG(*firstSeed, 0))
		o.put("/policies/trial", object{"allowance": object{"capability": "tokens", "amount": 200, "cadence": "month", "price": 0}})
		o.put("/policies/paid", object{"allowance": object{"capability": "tokens", "amount": 900, "cadence": "month", "price": 9}})
		for n := range 4 {
			id, used := fmt.Sprint("c", n), dice.Int64N(200)
			end := time.Now().Add(14 * day).Truncate(time.Second)
			later := end.Add(time.Duration(1+n*20+dice.IntN(20)) * day)
			o.put("/entities", object{"entities": []object{{"id": id, "type": "team"}}})
			path, plan := "/entities/"+id+"/plan", object{"plan": "trial", "anchor": end, "then": object{"plan": "paid", "at": end}}
			expect := func(when string, want int64) {
				allows := func(n int64) bool {
					return o.check(object{"account": "office", "entities": []string{id}, "usage": object{"tokens": n}, "wait_ms": 5000}).Allowed
				}
				if !allows(want) || allows(want+1) {
					t.Fatalf("%s %s: want %d credits, and the plan is %s", id, when, want, o.do("GET "+officePath+path, nil).body)
				}
			}
			o.put(path, plan)
			seat := id + "-seat"
			o.put("/entities", object{"entities": []object{{"id": seat, "type": "team", "parent": id}}})
			o.put("/assignments", object{"assignments": []object{
				{"entity": seat, "capability": "tokens", "limit": used, "cadence": object{"every": "month", "anchor": end}},
			}})
			o.ingest(object{"id": id, "account": "office", "entities": []string{seat}, "usage": object{"tokens": used}})
			plan["paused"] = n%2 == 1
			o.put(path, plan)
			plan["extend_to"] = end.Add(-day)
			if o.send(httpCall{method: "PUT", target: officePath + path, body: plan}).ok() {
				t.Error("an extension has shortened the period")
			}
			plan["extend_to"] = later
			o.put(path, plan)
			plan["paused"] = false
			if warnings := decoded[client.EntityPlan](o.put(path, plan)).Warnings; len(warnings) > 0 {
				t.Errorf("an extension warns: %q", warnings)
			}
			expect("at once", 200-used)
			if o.check(object{"account": "office", "entities": []string{seat}, "usage": object{"tokens": 1}, "wait_ms": 5000}).Allowed {
				t.Error("an extension has refilled a seat")
			}
			o.restartAt(later.Add(-time.Hour), true)
			expect("before the new end", 200-used)
			o.restartAt(later.Add(time.Hour), true)
			expect("after it", 900)
			if p := decoded[client.EntityPlan](o.put(path, plan)).Period; !p.Start.Equal(later) || p.End.Sub(later) < 28*day {
				t.Errorf("after a trial until %v, the period is %+v", later, p)
			}
			expect("after a late repeat", 900)
		}
		o.verify("office")
	})
}

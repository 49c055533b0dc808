package producttest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// Each customer has a limit from one of several makers. Whatever happens to the customer, exactly the rest of that limit
// can be spent, and it resets when the plan renews.
func TestEveryMonthlyLimitFollowsTheBillingDayAndKeepsItsUsage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const day, limit = 24 * time.Hour, 1000
		o, dice := newOffice(t), rand.New(rand.NewPCG(*firstSeed, 0))
		o.restartAt(time.Date(time.Now().Year()+1, time.Month(1+dice.IntN(12)), 3+dice.IntN(20), 9, 0, 0, 0, time.UTC), true)
		allowance := object{"capability": "requests", "amount": 1000, "cadence": "month", "price": 9}
		budgets := []object{{"capability": "tokens", "limit": limit, "cadence": "month"}}
		someDay := func() time.Time { return time.Now().Add(time.Duration(2+dice.IntN(20)) * day).Truncate(time.Second) }
		o.put("/policies/bare", object{"allowance": allowance})
		o.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "seat"}}})
		for _, maker := range []string{"plan", "policy", "default above", "default below", "exception", "own"} {
			id := fmt.Sprint("m", dice.Uint32())
			top, customer, other, team, seat := id, id+"-c", id+"-o", id+"-t", id+"-s"
			o.put("/entities", object{"entities": []object{
				{"id": top, "type": "team"}, {"id": customer, "type": "team", "parent": top}, {"id": other, "type": "team", "parent": top},
				{"id": team, "type": "team", "parent": customer}, {"id": seat, "type": "seat", "parent": team},
			}})
			plan, holder, used := "bare", seat, int64(0)
			write := func() {
				switch maker {
				case "plan":
					plan, holder = id, customer
					o.put("/policies/"+id, object{"allowance": allowance, "budgets": budgets})
				case "policy":
					o.put("/policies/"+id, object{"budgets": budgets})
					o.put("/entities/"+seat+"/policies", object{"policies": []string{id}})
				case "default above":
					o.put("/defaults/"+id, object{"under": top, "type": "seat", "budgets": budgets})
				case "default below":
					o.put("/defaults/"+id, object{"under": team, "type": "seat", "budgets": budgets})
				case "exception":
					o.put("/defaults/"+id, object{"under": top, "type": "seat", "budgets": []object{{"capability": "tokens", "limit": 1, "cadence": "month"}}})
					fallthrough
				default:
					o.put("/assignments", object{"assignments": []object{{"entity": seat, "capability": "tokens", "limit": limit, "cadence": "month"}}})
				}
			}
			record := func(n int64, reservation string) (event string) {
				event = fmt.Sprint(id, dice.Uint64())
				body := object{"id": event, "account": "office", "entities": []string{seat}, "usage": object{"tokens": n}}
				if reservation != "" {
					body["reservation"] = reservation
				}
				o.ingest(body)
				time.Sleep(2 * time.Second)
				used += n
				return event
			}
			spend := func() { record(1+dice.Int64N(50), "") }
			allows := func(n int64) bool {
				return o.check(object{"account": "office", "entities": []string{seat}, "usage": object{"tokens": n}, "wait_ms": 5000}).Allowed
			}
			// across makes a change after one call and during another. Then it corrects the first, and ends the second.
			across := func(change func()) {
				before, during, kept := 10+dice.Int64N(40), 1+dice.Int64N(50), dice.Int64N(10)
				event := record(before, "")
				running := o.check(object{"account": "office", "entities": []string{seat}, "usage": object{"tokens": during}, "reserve_ttl_ms": 30_000 + dice.IntN(2)*600_000, "wait_ms": 5000})
				change()
				if left := limit - used - during; !allows(left) || allows(left+1) {
					t.Fatalf("%s: want exactly %d left while a call runs", maker, left)
				}
				o.do("POST "+officePath+"/adjustments", object{"id": event, "event_id": event, "kind": "adjust", "usage": object{"tokens": kept}})
				used -= before - kept
				record(during, running.Reservation)
			}
			subscribe := func(entity string, anchor time.Time) time.Time {
				return decoded[client.EntityPlan](o.put("/entities/"+entity+"/plan", object{"plan": plan, "anchor": anchor})).Period.End
			}
			expect := func(when string, renews time.Time) {
				if !allows(limit-used) || allows(limit-used+1) {
					t.Fatalf("%s, %s: want exactly %d left", maker, when, limit-used)
				}
				reply := o.do("GET "+officePath+"/balances?capability=tokens&entity="+holder, nil)
				if all := decoded[client.List[client.Balance]](reply).Items; len(all) != 1 || !all[0].ResetsAt.Equal(renews) {
					t.Fatalf("%s, %s: want one limit until %v, got %s", maker, when, renews, reply.body)
				}
				spend()
			}
			if maker == "plan" {
				write()
			} else if maker != "exception" && maker != "own" { // an own limit from before the plan keeps its period
				write()
				spend()
			}
			var renews time.Time
			if first := func() { renews = subscribe(customer, someDay()) }; used > 0 {
				across(first)
			} else {
				first()
			}
			write()
			expect("on its first plan", renews)
			for _, step := range dice.Perm(4) {
				switch {
				case step == 0:
					write()
					expect("written again", renews)
				case step == 1:
					write := object{"method": "PUT", "path": officePath + "/entities/" + customer + "/plan", "body": object{"plan": plan, "anchor": someDay()}}
					if preview := o.do("POST /v1/preview", write); bytes.Contains(preview.body, []byte("starts at zero")) {
						t.Errorf("%s: the usage is kept, and the preview says %s", maker, preview.body)
					}
					across(func() {
						for range 1 + dice.IntN(2) {
							renews = subscribe(customer, someDay())
						}
					})
					expect("on another day", renews)
				case step == 3:
					renews = renews.Add(time.Duration(1+dice.IntN(5)) * day)
					across(func() { o.put("/entities/"+customer+"/plan", object{"plan": plan, "extend_to": renews}) })
					write()
					expect("in an extended period", renews)
				case step == 2 && maker != "plan":
					customer = other
					renews = subscribe(customer, someDay())
					o.do("POST "+officePath+"/entities/"+team+"/move", object{"parent": customer})
					used = 0 // all was the other customer's
					expect("at another customer", renews)
				}
			}
			renews, used = subscribe(customer, time.Now().Truncate(time.Second)), 0
			expect("in a period that begins now", renews)
			time.Sleep(time.Minute)
			began := time.Now().Truncate(time.Second)
			o.restartAt(began.Add(3*time.Hour), true)
			late := o.put("/entities/"+customer+"/plan", object{"plan": plan, "anchor": began, "as_of": began})
			renews, used = decoded[client.EntityPlan](late).Period.End, 0
			expect("in a period whose webhook came late", renews)
		}
		o.verify("office")
	})
}

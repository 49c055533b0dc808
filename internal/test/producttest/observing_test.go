package producttest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// trialPlan is the monthly allowance of the plans small and watched.
const trialPlan = 1_000

// newObservingSeller has the team pilot, which observes, and a plan in both modes.
func newObservingSeller(t *testing.T) *seller {
	s := newSeller(t, time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC))
	allowance := object{"capability": "requests", "amount": trialPlan, "cadence": "month", "overage_price": 0.02}
	s.put("/policies/small", object{"allowance": allowance})
	s.put("/policies/watched", object{"allowance": allowance, "mode": "observe"})
	s.put("/entities", setSwitch("pilot", "team", true))
	return s
}

func setSwitch(id, kind string, observe any) object {
	return object{"entities": []object{{"id": id, "type": kind, "observe": observe}}}
}

// pilotCustomer makes a customer below pilot, with the seat id-ada.
func (s *seller) pilotCustomer(id string, observe any, plan object) {
	s.put("/entities", object{"entities": []object{
		{"id": id, "type": "customer", "parent": "pilot", "observe": observe}, {"id": id + "-ada", "type": "seat", "parent": id},
	}})
	s.put("/entities/"+id+"/plan", plan)
}

// reserveAndUse makes a call if it is allowed.
func (s *seller) reserveAndUse(entity string, n int64) (d client.CheckResponse, event string) {
	call := object{"account": "seller", "entities": []string{entity}, "usage": object{"requests": n}}
	d = s.check(object{"account": "seller", "entities": call["entities"], "usage": call["usage"], "reserve_ttl_ms": 10_000, "wait_ms": 5000})
	if d.Allowed {
		s.events++
		event = fmt.Sprint("e", s.events)
		call["id"], call["reservation"] = event, d.Reservation
		s.ingest(call)
		time.Sleep(time.Second)
	}
	return d, event
}

func (s *seller) tagOf(event string) string {
	lines := decoded[client.List[client.LedgerLine]](s.do("GET "+sellerPath+"/ledger?event_id="+event, nil)).Items
	return lines[0].Subjects[schema.SubjectWouldRefuse]
}

// twinLimits are the limits that a customer has in one run.
type twinLimits struct {
	overage, seat, rate int64
	byPlan              bool // the plan observes, and not the entity
}

func (s *seller) twin(id string, isShadowed bool, limits twinLimits) {
	plan, observe := "small", any(false)
	switch {
	case isShadowed && limits.byPlan:
		plan = "watched"
	case isShadowed:
		observe = nil
	}
	s.pilotCustomer(id, observe, object{"plan": plan, "overage_limit": limits.overage})
	if limits.seat > 0 {
		budget := object{"entity": id + "-ada", "capability": "requests", "limit": limits.seat, "cadence": "month"}
		budget["alert_thresholds"], budget["carry_over"] = []int{50}, object{"debt": true, "max": 0}
		s.put("/assignments", object{"assignments": []object{budget}})
	}
	if limits.rate > 0 {
		s.put("/policies/"+id, object{"rate_limits": []object{{"capability": "requests", "limit": 1, "every": "day", "burst": limits.rate}}})
		s.put("/policies/"+id+"/bindings", object{"entities": []string{id + "-ada"}})
	}
}

// runTwins makes the same calls for both customers, until the enforced one is refused. It returns the tagged usage.
func (s *seller) runTwins(dice *rand.Rand, shadowed, enforced string) (tagged int64) {
	for {
		n := 1 + dice.Int64N(300)
		want, _ := s.reserveAndUse(enforced+"-ada", n)
		got, event := s.reserveAndUse(shadowed+"-ada", n)
		if !got.Allowed || (got.WouldRefuse == nil) != want.Allowed {
			s.t.Fatalf("%s, a call of %d: got %+v with %+v, and the twin %+v", shadowed, n, got, got.WouldRefuse, want)
		}
		if want.Allowed {
			if tag := s.tagOf(event); tag != "" {
				s.t.Fatalf("%s: a call that the twin has made has the tag %q", shadowed, tag)
			}
			continue
		}
		if got.WouldRefuse.Code != want.Code {
			s.t.Fatalf("%s would get %s, and the twin gets %s", shadowed, got.WouldRefuse.Code, want.Code)
		}
		if want.DeniedBy == nil {
			return 0
		}
		holder := strings.Replace(want.DeniedBy.Entity, enforced, shadowed, 1)
		if by := got.WouldRefuse.DeniedBy; by.Entity != holder || by.Used != want.DeniedBy.Used || s.tagOf(event) != holder {
			s.t.Fatalf("%s: denied by %+v with the tag %q, and the twin by %+v", shadowed, by, s.tagOf(event), want.DeniedBy)
		}
		return n
	}
}

func TestAShadowedRunAllowsEveryCallAndMarksWhatItsTwinRefuses(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		s := newObservingSeller(t)
		began := time.Now()
		runs := []twinLimits{
			{}, {overage: 300 + dice.Int64N(600)}, {seat: 300 + dice.Int64N(300)}, {rate: 300 + dice.Int64N(300)},
			{byPlan: true}, {byPlan: true, overage: 300 + dice.Int64N(600)},
		}
		for i, limits := range runs {
			id := fmt.Sprint("shadowed", i)
			s.twin(id, true, limits)
			s.twin(fmt.Sprint("enforced", i), false, limits)
			tagged := s.runTwins(dice, id, fmt.Sprint("enforced", i))
			if d, _ := s.reserveAndUse(id+"-ada", 5*trialPlan); !d.Allowed || d.WouldRefuse == nil {
				t.Fatalf("%s, far beyond its limits: %+v", id, d)
			}
			var reported int64
			query := "/usage?bucket=day&group_by=subject:would_refuse&entity=" + id + "&from=" + began.Add(-7*oneDay).UTC().Format(time.RFC3339)
			for _, row := range decoded[client.ListUsageSum](s.do("GET "+sellerPath+query, nil)).Items {
				if row.Group["subject:would_refuse"] != nil {
					reported += row.Usage["requests"]
				}
			}
			if reported != tagged+5*trialPlan {
				t.Errorf("%s: the report has %d, want %d", id, reported, tagged+5*trialPlan)
			}
			if alerts := append(s.alerts(id, "budget.*"), s.alerts(id, "credit.*")...); len(alerts) > 0 {
				t.Errorf("%s has the alert %s", id, alerts[0].Event)
			}
		}

		end := decoded[client.EntityPlan](s.do("GET "+sellerPath+"/entities/shadowed0/plan", nil)).Period.End
		s.restartAt(end.Add(time.Minute), true)
		for i := range runs {
			late := object{"id": fmt.Sprint("late", i), "account": "seller", "entities": []string{fmt.Sprint("shadowed", i)}}
			late["usage"], late["at"] = object{"requests": 400}, end.Add(-time.Minute)
			s.ingest(late)
		}
		time.Sleep(2 * time.Second)
		s.restartAt(end.Add(3*oneDay), true)
		s.put("/entities", setSwitch("pilot", "team", nil))
		s.put("/policies/watched", object{"allowance": object{"capability": "requests", "amount": trialPlan, "cadence": "month", "overage_price": 0.02}})
		for i, limits := range runs {
			id := fmt.Sprint("shadowed", i)
			left := trialPlan + limits.overage
			if limits.seat+limits.rate > 0 {
				left = limits.seat + limits.rate
			}
			s.hasLeft("in the next period", id+"-ada", left)
			plan := s.do("GET "+sellerPath+"/entities/"+id+"/plan/periods", nil)
			for _, period := range decoded[client.List[client.PlanPeriod]](plan).Items {
				if period.Overage != 0 {
					t.Errorf("%s is invoiced: %s", id, plan.body)
				}
			}
		}
		s.verify("seller")
		s.snapshot()
	})
}

func TestAnObservedBalanceGetsBackOnlyWhatItWasCharged(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, _ *rand.Rand) {
		s := newObservingSeller(t)
		s.pilotCustomer("c", nil, object{"plan": "small"})
		s.use(900, "c")
		event := s.use(500, "c") // charges 100
		correct := func(id string, requests int64) {
			s.must("", "POST /adjustments", object{"id": id, "event_id": event, "kind": "adjust", "usage": object{"requests": requests}})
		}
		correct("more", 800)
		running := s.check(object{"account": "seller", "entities": []string{"c"}, "usage": object{"requests": 70}, "reserve_ttl_ms": 30_000})
		time.Sleep(time.Second)
		preview := s.do("POST /v1/preview", object{"method": "PUT", "path": sellerPath + "/entities", "body": setSwitch("pilot", "team", false)})
		if !strings.Contains(string(preview.body), "Calls of c are refused as soon as this change takes effect") {
			t.Errorf("the preview does not say who stops: %s", preview.body)
		}
		s.put("/entities", setSwitch("pilot", "team", false))
		s.ingest(object{"id": "running", "account": "seller", "reservation": running.Reservation, "entities": []string{"c"}, "usage": object{"requests": 70}})
		correct("less", 300)
		if s.ask("c", 1).Allowed {
			t.Error("a refund has returned credits that were never charged")
		}
		correct("least", 60)
		s.hasLeft("after a partial refund", "c", 40)
		s.must("", "POST /adjustments", object{"id": "none", "event_id": event, "kind": "void"})
		s.hasLeft("after a full refund", "c", 100)
		s.verify("seller")
	})
}

func TestWhatStillHoldsBelowAnEntityThatObserves(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, _ *rand.Rand) {
		s := newObservingSeller(t)
		s.pilotCustomer("c", nil, object{"plan": "small"})
		expect := func(when string, call object, want client.Code) {
			t.Helper()
			call["account"], call["entities"], call["wait_ms"] = "seller", []string{"c-ada"}, 5000
			if d := s.check(call); d.Code != want {
				t.Errorf("%s: got %s, want %s", when, d.Code, want)
			}
		}
		s.put("/assignments", monthly("seller", 2*trialPlan))
		expect("within a limit above", object{"usage": object{"requests": 2 * trialPlan}}, client.CodeOK)
		expect("beyond a limit above", object{"usage": object{"requests": 2*trialPlan + 1}}, client.CodeExceedsLimit)

		s.put("/assignments", capAt("shared", "seller", 0, object{"entity": "c", "subject": ""}))
		expect("a model without a price", object{"model": "unheard-of", "usage": object{"input_tokens": 1}}, client.CodeOK)

		s.do("PUT /v1/providers/shared", object{"kind": "openai", "base_url": "https://bursar.invalid/v1"})
		s.put("/assignments", capAt("shared", "seller", 5, nil))
		s.put("/entities", object{"entities": []object{{"id": "seller", "type": "account", "name": "Seller", "observe": true}}})
		expect("at a root that observes", object{"usage": object{"requests": 9 * trialPlan}}, client.CodeOK)
		expect("beyond an operator's cap", object{"provider": "shared", "usage": object{"usd": 6}}, client.CodeExceedsLimit)

		s.put("/policies/lists", object{"models": object{"block": []string{"large"}}})
		s.put("/policies/lists/bindings", object{"entities": []string{"c-ada"}})
		expect("a blocked model", object{"model": "large"}, client.CodeModelBlocked)

		tags := object{schema.SubjectWouldRefuse: "forged"}
		s.ingest(object{"id": "fits", "account": "seller", "entities": []string{"c"}, "usage": object{"requests": 1}, "subjects": tags})
		for _, name := range []string{"a", "b", "c", "d", "e", "f", "x", "z"} {
			tags[name] = name
		}
		delete(tags, schema.SubjectWouldRefuse)
		s.ingest(object{"id": "full", "account": "seller", "entities": []string{"c"}, "usage": object{"requests": trialPlan}, "subjects": tags})
		time.Sleep(2 * time.Second)
		if s.tagOf("fits") != "" || s.tagOf("full") != "c" {
			t.Errorf("the tags are %q and %q", s.tagOf("fits"), s.tagOf("full"))
		}

		s.must("", "POST /entities/c/archive", nil)
		expect("archived", object{}, client.CodeEntityArchived)
		s.verify("seller")
		s.snapshot()
	})
}

func TestNoViewTurnsTheSwitch(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, _ *rand.Rand) {
		s := newObservingSeller(t)
		s.customer("c")
		s.put("/entities", setSwitch("c-b", "team", true))
		view := s.view("c")
		for _, try := range []struct {
			request string
			body    object
		}{
			{"PUT /entities", setSwitch("c-a", "team", true)},
			{"PUT /entities", setSwitch("c-b", "team", nil)},
			{"PUT /entities", object{"entities": []object{{"id": "c-new", "type": "team", "parent": "c", "observe": true}}}},
			{"POST /entities/c-ada/move", object{"parent": "c-b"}},
		} {
			if r := s.as(view, try.request, try.body); r.status != http.StatusForbidden {
				t.Errorf("%s %v: %d %s", try.request, try.body, r.status, r.body)
			}
		}
		renamed := s.must(view, "PUT /entities", object{"entities": []object{{"id": "c-b", "type": "team", "name": "B"}}})
		if e := decoded[client.Entities](renamed).Entities[0]; e.Observe == nil || !*e.Observe || e.ObserveSince == nil {
			t.Errorf("a write that omits the switch leaves %s", renamed.body)
		}
		if all := decoded[client.List[client.Entity]](s.do("GET "+sellerPath+"/entities?observing=true", nil)).Items; len(all) != 2 {
			t.Errorf("these observe: %+v", all)
		}
	})
}

func TestACallThatAnObservingPlanHasAdmittedLeavesNoDebt(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, _ *rand.Rand) {
		s := newObservingSeller(t)
		allowance := object{"capability": "requests", "amount": 100, "cadence": "month"}
		s.put("/policies/watched", object{"mode": "observe", "allowance": allowance})
		s.put("/entities", object{"entities": []object{{"id": "c", "type": "customer"}}})
		s.put("/entities/c/plan", object{"plan": "watched"})
		running := s.check(object{"account": "seller", "entities": []string{"c"}, "usage": object{"requests": 170}, "reserve_ttl_ms": 30_000})
		time.Sleep(time.Second)
		s.put("/policies/watched", object{"mode": "enforce", "allowance": allowance})
		s.ingest(object{"id": "running", "account": "seller", "reservation": running.Reservation, "entities": []string{"c"}, "usage": object{"requests": 170}})
		s.hasLeft("after the call", "c", 0)
		s.put("/entities/c/plan", object{"plan": "watched", "quantity": 2})
		s.hasLeft("with a second seat", "c", 100)
		s.verify("seller")
	})
}

func TestAnObservingPlanStopsRefusingWithTheUpgrade(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, _ *rand.Rand) {
		x := newCappedTenant(t, schema.Version12)
		x.do("PUT "+markedPath+"/policies/watched", object{"mode": "observe", "allowance": object{"capability": "requests", "amount": 9, "cadence": "month"}})
		x.do("PUT "+markedPath+"/entities/hooli/plan", object{"plan": "watched"})
		call := object{"account": "acme", "entities": []string{"hooli"}, "usage": object{"requests": 10}, "wait_ms": 5000}
		x.upgrade()
		x.do("PUT "+markedPath+"/entities", setSwitch("hooli", "customer", nil))
		if d := x.check(call); !d.Allowed || d.WouldRefuse == nil {
			t.Errorf("after the upgrade: %+v", d)
		}
	})
}

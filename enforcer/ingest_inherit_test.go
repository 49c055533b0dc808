package enforcer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// putBudget writes a budget of requests, changed by edit, and returns its number.
func (s *sim) putBudget(entity string, limit int64, edit func(a *schema.Assignment)) (num uint64) {
	a := schema.Assignment{
		ID: "asg_" + entity, Entity: entity, Capability: schema.CapRequests, Limit: limit,
		Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}
	edit(&a)
	s.commit(fsm.PutAssignments{Account: simAccount, Items: []fsm.AssignmentPut{{Assignment: a}}})
	s.settle()
	s.node(1).m.View(func(v *fsm.View) { num = v.Assignments(simAccount, entity)[0].Num })
	return num
}

// onEachHome runs f for a reservation on a lease, for a row, and for a row whose node is down when it is settled.
func onEachHome(t *testing.T, f func(t *testing.T, s *sim, life time.Duration, beforeEvent func())) {
	for name, home := range map[string]struct {
		life time.Duration
		down bool
	}{"lease": {time.Minute, false}, "row": {long, false}, "row of a dead node": {long, true}} {
		t.Run(name, func(t *testing.T) {
			inSim(t, func(t *testing.T) {
				s := newSim(t, 3, 1)
				defer s.close()
				f(t, s, home.life, func() {
					if home.down {
						s.node(2).down()
					}
				})
			})
		})
	}
}

func TestAnEventChargesThePeriodOfItsReservation(t *testing.T) {
	onEachHome(t, func(t *testing.T, s *sim, life time.Duration, beforeEvent func()) {
		num := s.assign("team", 100, schema.EveryMinute)
		nextMinute(time.Second)
		time.Sleep(30 * time.Second)
		id, _ := s.node(2).reserveFor(5, life)
		period := s.budget(num).Key
		nextMinute(time.Second)
		beforeEvent()
		mustDo(t, s.node(3).ingest("e", 5, id.String()))
		s.settle()
		lines, _, err := s.node(3).m.ListLedger(context.Background(), simAccount, ledger.Filter{}, 0, 1)
		mustDo(t, err)
		if ev := lines[0].Event; ev.Charges[0].Budget != period || ev.At >= period.Start+60_000 || !ev.Untimed() || s.budget(num).Used != 0 {
			t.Errorf("reserved in %v; the line is at %d (untimed: %v) and charges %+v", period, ev.At, ev.Untimed(), ev.Charges)
		}
	})
}

func TestAGrowthAndAnEventKeepTheChainOfTheirReservation(t *testing.T) {
	onEachHome(t, func(t *testing.T, s *sim, life time.Duration, beforeEvent func()) {
		s.commit(fsm.PutEntities{Account: simAccount, Items: []schema.Entity{{ID: "other", Type: "team"}}})
		from, to := s.assign("team", 100, schema.EveryNever), s.assign("other", 1, schema.EveryNever)
		id, _ := s.node(2).reserveFor(5, life)
		s.commit(fsm.MoveEntity{Account: simAccount, ID: "alice", Parent: "other"})
		s.settle()
		s.node(1).mustGrow(id, 1, 2)
		beforeEvent()
		mustDo(t, s.node(3).ingest("e", 7, id.String()))
		s.settle()
		lines, _, err := s.node(3).m.ListLedger(context.Background(), simAccount, ledger.Filter{}, 0, 1)
		mustDo(t, err)
		if chain := lines[0].Event.Chain; s.budget(from).Used != 7 || s.budget(to).Used != 0 || !slices.Equal(chain, []string{"alice", "team", simAccount}) {
			t.Errorf("the old team has used %d and the new one %d, by the chain %v", s.budget(from).Used, s.budget(to).Used, chain)
		}
	})
}

func TestANewBudgetCountsARunningCallOnlyIfItGrows(t *testing.T) {
	onEachHome(t, func(t *testing.T, s *sim, life time.Duration, beforeEvent func()) {
		same, _ := s.node(2).reserveFor(90, life)
		grown, _ := s.node(2).reserveFor(40, life)
		num := s.assign("team", 100, schema.EveryNever)
		if reply := s.node(1).grow(same, 1, 11); reply.Refusal == nil {
			t.Errorf("a call of 101 goes on under a limit of 100: %+v", reply)
		}
		s.node(1).mustGrow(grown, 1, 1)
		s.wantRoom(num, 59)
		beforeEvent()
		mustDo(t, s.node(3).ingest("same", 88, same.String()), s.node(3).ingest("grown", 41, grown.String()))
		if used := s.budget(num).Used; used != 41 {
			t.Errorf("used %d, want the 41 that it had room set aside for", used)
		}
	})
}

func TestABudgetThatIsMadeHardWaitsForWhatNodesHold(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		num := s.putBudget("team", 100, func(a *schema.Assignment) { a.Enforcement = schema.Soft })
		nd := s.node(2)
		nd.mustReserve(70)
		nd.set(&nd.late, true)
		s.putBudget("team", 100, func(*schema.Assignment) {})
		if d, err := s.node(1).check(50, 60_000); err == nil {
			t.Errorf("decided as %s while a node has not said what it holds", d.Code)
		}
		nd.set(&nd.late, false)
		time.Sleep(time.Second)
		s.wantRoom(num, 30)
	})
}

func TestWhatIsHeldIsNotCarriedOver(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		nextMinute(time.Second)
		num := s.putBudget("team", 100, func(a *schema.Assignment) { a.Cadence.Every, a.CarryMax = schema.EveryMinute, 1_000 })
		short, _ := s.node(3).reserveFor(4, 5*time.Second) // fits a lease, until it is extended over the period's end
		batch, _ := s.node(2).reserveFor(60, long)
		s.node(3).mustExtend(short, 40*time.Second)
		time.Sleep(30 * time.Second)
		s.node(3).mustExtend(short, time.Minute)
		nextMinute(time.Second)
		s.wantRoom(num, 100+36)
		s.node(1).mustGrow(batch, 1, 6) // takes it back
		s.wantRoom(num, 100+30)
		s.node(1).reserveFor(125, long)
		if reply := s.node(1).grow(batch, 2, 6); reply.Refusal == nil {
			t.Errorf("a call of the old period grows into what the new one has spent: %+v", reply)
		}
	})
}

func TestWhatIsCarriedThroughAnUnusedPeriodIsGone(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		nextMinute(time.Second)
		s.putBudget("team", 100, func(a *schema.Assignment) { a.Cadence.Every, a.CarryMax = schema.EveryMinute, 1_000 })
		batch, _ := s.node(2).reserveFor(1, long)
		nextMinute(time.Second)
		nextMinute(time.Second)
		s.node(1).reserveFor(299, long)
		if reply := s.node(1).grow(batch, 1, 1); reply.Refusal == nil {
			t.Errorf("three periods of 100 hold 301: %+v", reply)
		}
	})
}

func TestARefusedCallTakesNoPlaceOfASubject(t *testing.T) {
	onSim(t, 1, func(t *testing.T, s *sim, _ uint64) {
		one := defaultOf("", "end_user", 1000)
		one.Default.Max = 1
		s.commit(one)
		s.settle()
		d, err := s.node(1).checkAs(func(c *Call) { c.Subjects, c.Usage[0].Amount = endUser("greedy"), 2 })
		if err != nil || d.Code != CodeExceedsLimit {
			t.Fatalf("%s, %v", d.Code, err)
		}
		if d, err := s.node(2).checkUser("modest"); err != nil || !d.Allowed {
			t.Errorf("the only place is gone: %s, %v", d.Code, err)
		}
	})
}

func TestAGrowthHoldsTheWholeCallHoweverItsAmountsAreNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		first, add, capability string
		want                   float64
	}{
		{`"usage":{"usd":100}`, `{"usd":100}`, "credits", 20},
		{`"usage":{"credits":10}`, `{"credits":10}`, "credits", 20},
		{`"usage":{"credits":10}`, `{"usd":100}`, "credits", 20},
		{`"model":"large","usage":{"tokens":100}`, `{"output_tokens":50}`, "tokens", 150},
		{`"model":"large","usage":{"input_tokens":8,"output_tokens":10}`, `{"tokens":50}`, "tokens", 68},
	} {
		n := creditsNode(t)
		n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
			ID: "asg_large", Entity: "alice", Capability: schema.CapTokens, Limit: 1_000, Models: schema.Models{"large"},
			Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
		}}}})
		id := n.checkOf(c.first + `,"reserve_ttl_ms":600000`).json["reservation"].(string)
		if a := n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,"add":`+c.add+`}`); a.json["allowed"] != true {
			t.Fatalf("%s and %s: %s", c.first, c.add, a.text)
		}
		n.m.View(func(v *fsm.View) {
			for _, h := range v.Reservation(id).Holds {
				if a := v.AssignmentByNum(h.Budget.Assignment); a.Capability == c.capability && float64(h.Amount) != c.want {
					t.Errorf("%s and %s hold %d of %s, want %v", c.first, c.add, h.Amount, a.ID, c.want)
				}
			}
		})
	}
}

func TestAnEventInheritsItsModelAndWhatItAddsIsMarked(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "lab", Type: "team"}}})
	n.assign("lab", schema.CapTokens, 1_000, schema.EveryNever, schema.Hard)
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
		ID: "asg_large", Entity: "alice", Capability: schema.CapTokens, Limit: 1_000, Models: schema.Models{"large"},
		Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}}}})
	for i, c := range []struct {
		reserved, event, mark string
		large, lab            int64
	}{
		{"large", `"entities":["alice"]`, "", 10, 0},
		{"large", `"entities":["lab"]`, "entity", 20, 10},
		{"small", `"entities":["alice"],"model":"large"`, "model", 30, 10},
		{"large", `"entities":["alice"],"model":"small"`, "", 30, 10},
	} {
		id := n.checkOf(fmt.Sprintf(`"model":%q,"usage":{"input_tokens":10},"reserve_ttl_ms":60000`, c.reserved)).json["reservation"]
		n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":"e%d","account":"acme","reservation":%q,"usage":{"input_tokens":10},%s}]}`, i, id, c.event))
		l := n.line(fmt.Sprint("e", i))
		if mark := l.Event.Metadata[MetadataUnreserved]; mark != c.mark || n.usedOf("alice") != c.large || n.usedOf("lab") != c.lab || usd(l) <= 0 {
			t.Errorf("%+v: marked %q, with %d and %d used, for %d nano-dollars", c, mark, n.usedOf("alice"), n.usedOf("lab"), usd(l))
		}
	}
	n.verified()
}

func TestAnEventGetsThePriceOfItsReservationWhateverItLeavesOut(t *testing.T) {
	t.Parallel()
	const part = `"parts":[{"model":"small","usage":{"input_tokens":1}}]`
	for _, c := range []struct{ check, event, same string }{
		{`"model":"large"`, `"model":"large-0613-preview"`, `"model":"large"`},
		{`"model":"prod","price_as":["large"]`, `"model":"prod","served_model":"large-0613-preview"`, `"model":"large"`},
		{`"model":"prod","price_as":["large"]`, `"uncertain":["usage.foo"]`, `"model":"large"`},
		{`"model":"prod","price_as":["large"],"alternatives":[{"model":"small"}]`, `"model":"prod"`, `"model":"large"`},
		{`"model":"small","alternatives":[{"model":"prod","price_as":["large"]}]`, `"model":"prod"`, `"model":"large"`},
		{`"model":"large","price_factor":"0.5"`, `"model":"large"`, `"model":"large","price_factor":"0.5"`},
		{`"model":"large",` + part, part, `"model":"large",` + part},
		{`"model":"prod","price_as":["large"]`, `"model":"prod","price_as":["large-0613-preview"]`, `"model":"large"`},
		{`"model":"large",` + part, `"model":"large",` + strings.Replace(part, "small", "small-0613", 1), `"model":"large",` + part},
		{`"model":"large",` + strings.Replace(part, `"small"`, `"prod","price_as":["small"]`, 1), `"model":"large",` + strings.Replace(part, "small", "prod", 1), `"model":"large",` + part},
	} {
		n := pricedNode(t, schema.LatestVersion)
		n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
			ID: "asg_large", Entity: "alice", Capability: schema.CapTokens, Limit: 1_000, Models: schema.Models{"large"},
			Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
		}}}})
		id := n.checkOf(c.check + `,"usage":{"input_tokens":10},"reserve_ttl_ms":60000`).json["reservation"]
		const event = `{"events":[{"account":"acme","entities":["alice"],"usage":{"input_tokens":10},%s}]}`
		n.post("/v1/ingest", fmt.Sprintf(event, fmt.Sprintf(`"id":"reserved","reservation":%q,%s`, id, c.event)))
		used := n.usedOf("alice")
		n.post("/v1/ingest", fmt.Sprintf(event, `"id":"whole",`+c.same))
		if got, want := usd(n.line("reserved")), usd(n.line("whole")); got != want || want == 0 || used != 10 {
			t.Errorf("%+v: costs %d, want %d; the model's budget has used %d of 10", c, got, want, used)
		}
		n.verified()
	}
}

func TestARunningCallKeepsItsRateOfCredits(t *testing.T) {
	n := creditsNode(t)
	id := n.checkOf(`"usage":{"usd":100},"reserve_ttl_ms":600000`).json["reservation"]
	var credits schema.Capability
	n.m.View(func(v *fsm.View) { credits = *v.Capability("credits") })
	rate, _ := schema.ParseCostRate("999999999")
	credits.FromCost = &schema.Derivation{Rate: rate}
	time.Sleep(2 * time.Millisecond)
	n.commit(fsm.PutCapabilities{Items: []schema.Capability{credits}})
	n.post(fmt.Sprintf("/v1/reservations/%s/extend", id), `{"ttl_ms":60000,"add":{"usd":100}}`)
	n.post("/v1/ingest", fmt.Sprintf(`{"events":[{"id":"e","account":"acme","entities":["alice"],"usage":{"usd":200},"reservation":%q}]}`, id))
	if got := n.line("e").Event.Usage; !slices.Contains(got, schema.Quantity{Capability: "credits", Amount: 20}) {
		t.Errorf("the call has used %v, want the 20 credits that it had reserved", got)
	}
	n.verified()
}

func TestAnOriginThatLagsChargesWhatItsRowHasGrownInto(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		s.assign(simAccount, 1_000, schema.EveryNever)
		nd := s.node(2)
		id, _ := nd.reserveFor(10, long)
		s.settle()
		nd.set(&nd.late, true)
		nd.set(&nd.cut, true)
		num := s.assign("team", 100, schema.EveryNever)
		s.node(1).mustGrow(id, 1, 70)
		nd.set(&nd.cut, false)
		time.AfterFunc(100*time.Millisecond, func() { nd.set(&nd.late, false) })
		mustDo(t, nd.ingest("e", 80, id.String()))
		time.Sleep(2 * time.Second)
		s.wantRoom(num, 20)
	})
}

func TestALeasedReservationDecidesWhereverItsEventArrives(t *testing.T) {
	for _, suffix := range []string{"", partSuffix} {
		inSim(t, func(t *testing.T) {
			s := newSim(t, 3, 1)
			defer s.close()
			s.commit(fsm.PutEntities{Account: simAccount, Items: []schema.Entity{{ID: "other", Type: "team"}}})
			from, to := s.assign("team", 100, schema.EveryNever), s.assign("other", 1, schema.EveryNever)
			id, _ := s.node(2).reserveFor(5, time.Minute)
			s.commit(fsm.MoveEntity{Account: simAccount, ID: "alice", Parent: "other"})
			if suffix == "" {
				s.commit(fsm.DeadNode{Node: 2}) // and not yet declared back
			}
			s.settle()
			mustDo(t, s.node(3).ingest("e", 5, id.String()+suffix))
			time.Sleep(time.Second)
			if s.budget(from).Used != 5 || s.budget(to).Used != 0 {
				t.Errorf("%q: the old team has used %d and the new one %d", suffix, s.budget(from).Used, s.budget(to).Used)
			}
		})
	}
}

func TestWhatLeasesHoldIsNotCarriedOverWhenCarryOverIsTurnedOn(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		nextMinute(time.Second)
		num := s.putBudget("team", 100, func(a *schema.Assignment) { a.Cadence.Every = schema.EveryMinute })
		time.Sleep(40 * time.Second)
		s.node(2).reserveFor(9, time.Minute)
		s.putBudget("team", 100, func(a *schema.Assignment) { a.Cadence.Every, a.CarryMax = schema.EveryMinute, 1_000 })
		nextMinute(time.Second)
		s.wantRoom(num, 100+91)
	})
}

func TestALeaseInDoubtIsNotCarriedOver(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		nextMinute(time.Second)
		num := s.putBudget("team", 100, func(a *schema.Assignment) { a.Cadence.Every, a.CarryMax = schema.EveryMinute, 1_000 })
		s.node(2).down()
		s.commit(fsm.DeadNode{Node: 2})
		nextMinute(time.Second)
		s.node(1).reserveFor(50, long)
		if b := s.budget(num); b.Carried != 90 {
			t.Errorf("%d was carried over, want all but the dead node's 10", b.Carried)
		}
	})
}

func TestAGrowthTakesNothingBackFromAGuaranteedAllocation(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		s.commit(fsm.PutEntities{Account: simAccount, Items: []schema.Entity{{ID: "other", Type: "team"}}})
		nextMinute(time.Second)
		s.putBudget(simAccount, 100, func(a *schema.Assignment) { a.Cadence.Every, a.CarryMax, a.Guarantee = schema.EveryMinute, 100, true })
		s.putBudget("other", 60, func(a *schema.Assignment) { a.Cadence.Every, a.Mode = schema.EveryMinute, schema.Allocated })
		batch, _ := s.node(2).reserveFor(1, long)
		nextMinute(time.Second)
		s.node(1).reserveFor(20, long)
		s.node(1).mustGrow(batch, 1, 39)
		s.node(1).reserveFor(80, long) // 40 + 99 - 39 in all
		if d, err := s.node(1).check(1, 60_000); err != nil || d.Allowed {
			t.Errorf("a call without an allocation has room that is another's: %s, %v", d.Code, err)
		}
	})
}

package enforcer

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestALateEventReplacesTheEventOnExpiryOnlyIfItAsks(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		s.node(2).abandonedFor("call", 7, 5*time.Second) // its response was lost
		retried := s.node(3).abandonedFor("call", 80, time.Hour)
		mustDo(t, s.node(1).ingest("reported", 1, ""))
		time.Sleep(10 * time.Second)
		asks := map[string]string{fsm.MetadataSupersedes: "held"}
		for i, c := range []struct {
			id         string
			metadata   map[string]string
			code       string
			used, held int64
		}{
			{"call", nil, RejectConflict, 8, 80},
			{"reported", asks, RejectConflict, 8, 80},
			{"call", asks, "", 41, 0},
			{"call", asks, "", 41, 0},
		} {
			now := time.Now().UnixMilli()
			items := []IngestItem{{Event: &schema.Event{
				Account: simAccount, ID: c.id, Entities: []string{"alice"}, Reservation: retried.String(), Metadata: c.metadata,
				Hash: [32]byte{1}, Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 40}}, At: now, ReceivedAt: now,
			}}}
			mustDo(t, s.node(1).e.Ingest(t.Context(), items, true))
			s.settle()
			if b := s.budget(num); items[0].Code != c.code || b.Used != c.used || b.Held != c.held {
				t.Errorf("event %d: %q, used %d, held %d; want %+v", i, items[0].Code, b.Used, b.Held, c)
			}
		}
	})
}

const reserveSmall = `"model":"small","usage":{"input_tokens":10},"reserve_ttl_ms":60000,"on_expiry":{"event_id":%q}`

func lateEvent(id, reservation, fields string) string {
	return fmt.Sprintf(`{"events":[{"id":%q,"account":"acme","reservation":%q,"metadata":{"bursar.supersedes":"held"},%s}]}`, id, reservation, fields)
}

func TestALateEventGetsTheModelTimeAndChainOfItsExpiredReservation(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "lab", Type: "team"}}})
	n.assign("lab", schema.CapTokens, 1_000, schema.EveryNever, schema.Hard)
	id := n.checkOf(fmt.Sprintf(reserveSmall, "e")).json["reservation"].(string)
	held := n.expire(id, "e")
	n.commit(fsm.MoveEntity{Account: "acme", ID: "alice", Parent: "lab"})
	n.post("/v1/ingest", lateEvent("e", id, `"entities":["alice"],"usage":{"input_tokens":4}`))
	if late := n.line("e-late"); late.Event.At != held.Event.At || usd(late) <= 0 || n.used(schema.CapUSD) != usd(held)*4/10 || n.usedOf("lab") != 0 {
		t.Errorf("%+v has replaced %+v", late, held)
	}
	n.verified()
}

func TestALateEventChargesTheBudgetOfTheModelThatServed(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
		ID: "asg_large", Entity: "alice", Capability: schema.CapTokens, Limit: 1_000, Models: schema.Models{"large"},
		Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}}}})
	event := strings.Repeat("e", schema.MaxIDBytes)
	id := n.checkOf(fmt.Sprintf(reserveSmall, event)).json["reservation"].(string)
	n.expire(id, event)
	n.post("/v1/ingest", lateEvent(event, id, `"entities":["alice"],"model":"large","usage":{"input_tokens":4}`))
	if n.usedOf("alice") != 4 || n.used(schema.CapTokens) != 4 {
		t.Errorf("%d tokens of the model and %d in all are used, want 4", n.usedOf("alice"), n.used(schema.CapTokens))
	}
	n.verified()
}

func TestOnlyItsCallerReplacesAnEventOnExpiryAndOnlyOnce(t *testing.T) {
	t.Parallel()
	const one, alice = `"usage":{"input_tokens":1},`, `"entities":["alice"]`
	for _, c := range []struct {
		name, event             string
		own, adjusted, replaced bool
		want                    int64
	}{
		{name: "another reservation of the caller", event: one + alice, want: 1},
		{name: "the amounts of another reservation", event: one + alice + `,"basis":"held"`, want: 1},
		{name: "a call that cost nothing", event: `"usage":{"requests":0},` + alice, want: 0},
		{name: "another caller", event: one + `"entities":["acme"]`, want: 10},
		{name: "the amounts of the same reservation", event: one + alice + `,"basis":"held"`, own: true, want: 10},
		{name: "after an operator", event: one + alice, own: true, adjusted: true, want: 7},
		{name: "after another report", event: one + alice, own: true, replaced: true, want: 5},
	} {
		n := pricedNode(t, schema.LatestVersion)
		id := n.checkOf(fmt.Sprintf(reserveSmall, "e")).json["reservation"].(string)
		if n.expire(id, "e"); !c.own {
			id = "rsv_other"
		}
		if c.adjusted {
			n.commit(fsm.Correct{
				Account: "acme", Items: []fsm.Correction{{
					ID: "a", Event: "e", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 7}},
				}},
			})
		}
		if c.replaced {
			n.post("/v1/ingest", lateEvent("e", id, `"usage":{"input_tokens":5},`+alice))
		}
		response := n.post("/v1/ingest", lateEvent("e", id, c.event))
		if used := n.used(schema.CapTokens); used != c.want || strings.Contains(fmt.Sprint(response.json), RejectConflict) != (c.want > 1) {
			t.Errorf("%s: %d tokens are used, want %d: %v", c.name, used, c.want, response.json)
		}
		n.verified()
	}
}

func TestAnEventOnExpiryChargesTheBudgetOfEveryModelThatMayHaveServed(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
		ID: "asg_small", Entity: "alice", Capability: schema.CapTokens, Limit: 1_000, Models: schema.Models{"small"},
		Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}}}})
	id := n.checkOf(fmt.Sprintf(reserveSmall, "e") + `,"alternatives":[{"model":"large"}]`).json["reservation"].(string)
	if held := n.expire(id, "e"); held.Event.Model != "large" || n.usedOf("alice") != 10 {
		t.Errorf("%+v has charged %d, want 10", held, n.usedOf("alice"))
	}
	n.verified()
	n.post("/v1/ingest", lateEvent("e", id, `"entities":["alice"],"model":"large","usage":{"input_tokens":4}`))
	if n.usedOf("alice") != 0 {
		t.Errorf("a model that has not served keeps %d", n.usedOf("alice"))
	}
	n.verified()
}

func TestALateEventDoesNotChargeABudgetThatCameAfterItsCall(t *testing.T) {
	n := pricedNode(t, schema.LatestVersion)
	id := n.checkOf(fmt.Sprintf(reserveSmall, "e")).json["reservation"].(string)
	n.expire(id, "e")
	time.Sleep(2 * time.Millisecond) // times have milliseconds
	n.assign("alice", schema.CapTokens, 1, schema.EveryNever, schema.Hard)
	n.post("/v1/ingest", lateEvent("e", id, `"entities":["alice"],"usage":{"input_tokens":4}`))
	if n.usedOf("alice") != 0 || n.used(schema.CapTokens) != 4 {
		t.Errorf("the new budget has %d and the old one %d, want 0 and 4", n.usedOf("alice"), n.used(schema.CapTokens))
	}
}

func TestTheLargerOfACallsExpiredReservationsCountsUntilItsReport(t *testing.T) {
	for _, ttl := range []time.Duration{2 * time.Second, 5 * time.Second, 8 * time.Second} {
		for _, node := range []lease.NodeNum{2, 3} {
			onSim(t, 1000, func(t *testing.T, s *sim, num uint64) {
				s.node(2).abandonedFor("call", 7, 5*time.Second)
				retried := s.node(node).abandonedFor("call", 80, ttl)
				time.Sleep(15 * time.Second)
				if b := s.budget(num); b.Used != 80 || b.Held != 0 {
					t.Errorf("%v on node %d: used %d, held %d; want 80 and 0", ttl, node, b.Used, b.Held)
				}
				now := time.Now().UnixMilli()
				mustDo(t, s.node(1).e.Ingest(t.Context(), []IngestItem{{Event: &schema.Event{
					Account: simAccount, ID: "call", Entities: []string{"alice"}, Reservation: retried.String(), Metadata: map[string]string{fsm.MetadataSupersedes: "held"},
					Hash: [32]byte{1}, Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 40}}, At: now, ReceivedAt: now,
				}}}, true))
				if s.settle(); s.budget(num).Used != 40 {
					t.Errorf("%v on node %d: used %d, want 40", ttl, node, s.budget(num).Used)
				}
			})
		}
	}
}

func TestOfTwoExpiredReservationsEachBudgetIsChargedTheLarger(t *testing.T) {
	t.Parallel()
	small := fmt.Sprintf(reserveSmall, "e")
	large := strings.NewReplacer("small", "large", ":10}", ":9}").Replace(small)
	for _, checks := range [][2]string{{small, large}, {large, small}} {
		n := pricedNode(t, schema.LatestVersion)
		first := n.checkOf(checks[0]).json["reservation"].(string)
		n.assign("alice", schema.CapTokens, 1_000, schema.EveryNever, schema.Hard) // only the second meets it
		second := n.checkOf(checks[1]).json["reservation"].(string)
		one := n.expire(first, "e")
		both := n.expire(second, "e-late")
		if n.used(schema.CapTokens) != 10 || n.used(schema.CapUSD) != usd(both) || (usd(both) > usd(one)) != (checks[0] == small) || usd(both) < usd(one) {
			t.Errorf("%+v has replaced %+v", both, one)
		}
		n.verified()
		n.post("/v1/ingest", `{"events":[{"id":"other","account":"acme","entities":["alice"],"usage":{"tokens":100}}]}`)
		n.post("/v1/ingest", lateEvent("e", first, `"entities":["alice"],"usage":{"input_tokens":4}`))
		if n.used(schema.CapTokens) != 104 || n.usedOf("alice") != 104 || n.used(schema.CapUSD) <= 0 {
			t.Errorf("%d and %d tokens are used, want 104, for %d nano-dollars", n.used(schema.CapTokens), n.usedOf("alice"), n.used(schema.CapUSD))
		}
		n.verified()
	}
}

func TestManyPairsOfReservationsThatExpireTogetherEachCountTheLarger(t *testing.T) {
	onSim(t, 1_000_000, func(t *testing.T, s *sim, num uint64) {
		const pairs = 60
		for i := range pairs {
			ttl := 2*time.Second + time.Duration(i)*10*time.Millisecond
			s.node(lease.NodeNum(1+i%3)).abandonedFor(fmt.Sprint("call", i), 1, ttl)
			s.node(lease.NodeNum(1+(i+1)%3)).abandonedFor(fmt.Sprint("call", i), 100, ttl)
		}
		time.Sleep(15 * time.Second)
		if b := s.budget(num); b.Used != 100*pairs || b.Held != 0 {
			t.Errorf("used %d, held %d; want %d and 0", b.Used, b.Held, 100*pairs)
		}
	})
}

func TestANodeThatIsCutOffChargesNoReservationThatAnotherHasSettled(t *testing.T) {
	onSim(t, 1_000_000, func(t *testing.T, s *sim, num uint64) {
		s.node(2).check(1, 1000) // for a lease
		time.Sleep(3 * time.Second)
		id := s.node(2).abandonedFor("call", 7, 5*time.Second)
		s.cutOff(s.node(2), true)
		mustDo(t, s.node(1).ingest("cancel", 1, id.String()))
		time.Sleep(8 * time.Second)
		s.cutOff(s.node(2), false)
		time.Sleep(10 * time.Second)
		if used := s.budget(num).Used; used != 1 {
			t.Errorf("used %d, want 1", used)
		}
	})
}

func TestAnEventThatWasAcceptedWithoutItsReservationGetsItsBudgetsWhenItReplacesIt(t *testing.T) {
	onSim(t, 1_000_000, func(t *testing.T, s *sim, num uint64) {
		s.node(2).check(1, 1000) // for a lease
		time.Sleep(3 * time.Second)
		id := s.node(2).abandonedFor("call", 7, 6*time.Second)
		time.Sleep(time.Second)
		later, other := s.assign("alice", 1, schema.EveryNever), s.node(3)
		s.settle()
		s.cutOff(other, true)
		mustDo(t, other.ingest("call", 5, id.String()))
		time.Sleep(8 * time.Second)
		s.cutOff(other, false)
		time.Sleep(10 * time.Second)
		if old, made := s.budget(num).Used, s.budget(later).Used; old != 5 || made != 0 {
			t.Errorf("its budget has used %d and a later one %d, want 5 and 0", old, made)
		}
	})
}

func (s *sim) cutOff(nd *simNode, cut bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	nd.cut = cut
}

func TestALateEventIsRetriedIfItsLineCannotBeRead(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	late := schema.Event{Account: "acme", ID: "e"}
	if replaced, err := n.e.correctLapse(t.Context(), late); replaced || err != nil {
		t.Errorf("without a line: %v, %v", replaced, err)
	}
	mustDo(t, n.e.m.Close())
	if _, err := n.e.correctLapse(t.Context(), late); !errors.Is(err, ErrUnavailable) {
		t.Errorf("without a store: %v", err)
	}
}

func TestALateEventCostsWhatATimelyOneDoes(t *testing.T) {
	t.Parallel()
	for _, usage := range []string{`"usage":{"input_tokens":4}`, `"usage":{"tokens":4}`} {
		n := pricedNode(t, schema.LatestVersion)
		for _, event := range []string{"timely", "e"} {
			id := n.checkOf(fmt.Sprintf(reserveSmall, event)).json["reservation"].(string)
			if event == "e" {
				n.expire(id, event)
			}
			n.post("/v1/ingest", lateEvent(event, id, `"entities":["alice"],`+usage))
		}
		if timely, late := n.line("timely"), n.line("e-late"); usd(late) != usd(timely) || n.used(schema.CapUSD) != 2*max(0, usd(timely)) ||
			n.used(schema.CapTokens) != 8 {
			t.Errorf("%s: %+v in time, %+v late", usage, timely, late)
		}
	}
}

func TestALateEventThatFailsIsKeptAndDelaysNoOther(t *testing.T) {
	unreadable := new(shipment)
	s := &shipper{late: []*shipment{unreadable, {}}}
	errs := map[*shipment]error{unreadable: ErrUnavailable}
	for done := 1; done <= 2; done++ {
		if failed := s.correctLate(func(sh *shipment) error { return errs[sh] }); failed != (done == 1) || len(s.garbage) != done || len(s.late) != 2-done {
			t.Errorf("round %d: failed: %t, %d are done and %d kept", done, failed, len(s.garbage), len(s.late))
		}
		clear(errs)
	}
}

func TestALateEventOfAMembersOwnKeyNeedNotNameTheEntitiesOfItsCheck(t *testing.T) {
	t.Parallel()
	const alice = `"entities":["alice"],`
	n := newEvesNode(t)
	_, digest := testSecret(4)
	n.commit(access.Body(access.MakeKey{Key: access.Key{ID: "key_4", Account: "acme", Entity: "team", Secrets: []access.Secret{{Digest: digest}}}}))
	for i, c := range []struct {
		name                string
		checkBy, eventBy    byte
		inCheck, inEvent    string
		wantTeam, wantAlice int64
	}{
		{"a gateway's event", 1, 1, alice, "", 2, 0},
		{"an entity of the key's own chain", 1, 1, `"entities":["team"],`, "", 2, 0},
		{"a child key", 3, 3, alice, "", 2, 0},
		{"a program's event", 1, 1, alice, alice, 2, 0},
		{"a name in the event alone", 1, 1, "", alice, 2, 0},
		{"another key of the member", 1, 3, alice, "", 7, 0},
		{"a key that pays for whom it names", 4, 4, alice, "", 7, 7},
	} {
		id, teamBefore, aliceBefore := fmt.Sprint("e", i), n.usedOf("team"), n.usedOf("alice")
		lost := n.post("/v1/check", fmt.Sprintf(`{"key":%q,%s"usage":{"tokens":7},"reserve_ttl_ms":60000,"on_expiry":{"event_id":%q}}`, secretOf(c.checkBy), c.inCheck, id))
		n.expire(lost.json["reservation"].(string), id)
		response := n.post("/v1/ingest", lateEvent(id, "rsv_other", fmt.Sprintf(`"key":%q,%s"usage":{"tokens":2}`, secretOf(c.eventBy), c.inEvent)))
		if byTeam, byAlice := n.usedOf("team")-teamBefore, n.usedOf("alice")-aliceBefore; byTeam != c.wantTeam || byAlice != c.wantAlice {
			t.Errorf("%s: the team pays %d and alice %d, want %d and %d: %s", c.name, byTeam, byAlice, c.wantTeam, c.wantAlice, response.text)
		}
	}
	n.verified()
}

func TestTheExpiryOfALostCheckLeavesAReportedLineAlone(t *testing.T) {
	t.Parallel()
	for _, basis := range []string{"told", "counted", "held"} {
		n := pricedNode(t, schema.LatestVersion)
		lost := n.checkOf(fmt.Sprintf(reserveSmall, "e")).json["reservation"].(string)
		retried := n.checkOf(fmt.Sprintf(reserveSmall, "e")).json["reservation"].(string)
		const event = `{"events":[{"id":"e","account":"acme","entities":["alice"],"reservation":%q,"basis":%q,"usage":{"input_tokens":4},"metadata":{"provider":"p"}}]}`
		n.post("/v1/ingest", fmt.Sprintf(event, retried, basis))
		n.expire(lost, "e")
		n.await("its end", func() bool { return n.e.table.count.Load() == 0 })
		if used := n.used(schema.CapTokens); used != 4 {
			t.Errorf("%s: %d tokens are used, want the 4 that were reported", basis, used)
		}
	}
}

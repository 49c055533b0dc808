package enforcer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// What a reservation held too much may be given to others, and its lease given back, only once
// the event that settles it is applied. A node that crashes before it is durable has a live reservation of the
// whole amount; and another node may have accepted an event for all of it that this one has yet to see.
func TestWhatAReservationHeldTooMuchIsHeldUntilItsEventIsApplied(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	a := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"tokens":20},"reserve_ttl_ms":60000}`)
	id, ok := hold.ParseID([]byte(fmt.Sprint(a.json["reservation"])))
	if !ok {
		t.Fatalf("%d %s", a.status, a.text)
	}
	var slots []*slot
	var before []int64
	n.e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		for _, h := range r.holds {
			s := n.e.slot(h.Budget)
			slots, before = append(slots, s), append(before, s.Avail())
		}
	})
	if len(slots) == 0 {
		t.Fatal("the reservation holds nothing")
	}
	free := func(what string, want int64) {
		t.Helper()
		for i, s := range slots {
			if got := s.Avail() - before[i]; got != want {
				t.Errorf("%s: %d more are free, want %d", what, got, want)
			}
		}
	}
	event := func(name string) *schema.Event {
		ev := &schema.Event{
			Account: "acme", ID: name, Entities: []string{"alice"}, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 17}},
			At: time.Now().UnixMilli(), Node: 1, Reservation: id.String(),
		}
		mustDo(t, n.e.resolveIn(getScratch(), ev))
		return ev
	}

	ev := event("lost")
	left := n.e.accept(ev)
	free("on its way to the disk", 0)
	n.e.unaccept(ev, left)
	free("not written", 0)
	n.e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r == nil || r.event != "" || r.holds[0].Amount != 20 {
			t.Fatalf("the reservation is %+v, want it live with all it held", r)
		}
	})

	n.peers.leader.Store(false)
	body := fmt.Sprintf(`{"events":[{"id":"written","account":"acme","entities":["alice"],"usage":{"tokens":17},"reservation":%q}]}`, id)
	if a := n.post("/v1/ingest", body); a.status != 202 {
		t.Fatalf("%d %s", a.status, a.text)
	}
	free("durable", 0)
	if held := n.e.Reserved(slots[0].key); held != 20 {
		t.Errorf("durable: %d are held or pending, want all 20", held)
	}
	n.peers.leader.Store(true)
	n.await("it is applied", func() bool { return n.used(schema.CapTokens) == 17 })
	for _, s := range slots { // the slots follow the replica, which the line above has looked at
		n.await("nothing is held any more", func() bool { return n.e.Reserved(s.key) == 0 })
	}
}

// What an event drew beyond its reservation is room again if it was not written.
func TestWhatAnEventDrewBeyondItsReservationIsGivenBackWithIt(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	a := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"tokens":20},"reserve_ttl_ms":60000}`)
	ev := &schema.Event{
		Account: "acme", ID: "e", Entities: []string{"alice"}, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 25}},
		At: time.Now().UnixMilli(), Node: 1, Reservation: fmt.Sprint(a.json["reservation"]),
	}
	mustDo(t, n.e.resolveIn(getScratch(), ev))
	var before []int64
	for _, l := range ev.Charges {
		before = append(before, n.e.slot(l.Budget).Avail())
	}
	n.e.unaccept(ev, n.e.accept(ev))
	for i, l := range ev.Charges {
		if got := n.e.slot(l.Budget).Avail(); got != before[i] {
			t.Errorf("%v: %d are free, want %d as before", l.Budget, got, before[i])
		}
	}
}

// A node that is behind accepts a second event for a reservation that another node's event has settled.
func TestAnEventOnItsWayKeepsWhatItDrawsOn(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		onSim(t, 1000, func(t *testing.T, s *sim, num uint64) {
			nd, key := s.node(2), s.budget(num).Key
			id := nd.mustReserve(10)
			for _, fault := range []*bool{&nd.late, &nd.deaf, &nd.shut} {
				nd.set(fault, true)
			}
			mustDo(t, s.node(1).ingest("first", 10, id), nd.ingest("second", 4, id))
			if snapshot {
				nd.catchUpBySnapshot(s.node(1))
			}
			nd.set(&nd.late, false)
			s.settle()
			if held := nd.e.Reserved(key); held < 4 {
				t.Errorf("%d are set aside for an event that draws 4\n%s", held, s.state(num))
			}
			nd.set(&nd.shut, false)
			nd.set(&nd.deaf, false)
			time.Sleep(2 * time.Second)
			s.wantRoom(num, 986)
		})
	}
}

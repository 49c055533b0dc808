package notice

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// burst is a module whose command raises a number of alerts.
type burst struct{}

const burstID = 31

func (b burst) Load(fsm.ModuleReader) (fsm.Module, error) { return b, nil }

func (burst) Plan(_ fsm.ModuleView, command []byte) (fsm.Plan, *schema.Error) {
	var n int
	err := fsm.DecodeModule(command, &n)
	return fsm.Plan{Do: func(t *fsm.Txn) {
		for range n {
			t.Alert(schema.Alert{Event: schema.EventCreditExpired, Account: "acme"}, nil)
		}
	}}, err
}

func TestEveryAlertIsDeliveredPendingOrCountedAsDropped(t *testing.T) {
	if testing.Short() {
		t.Skip("it makes over 20,000 deliveries")
	}
	r, dice := newRig(t), rand.New(rand.NewPCG(1, 2))
	r.channel("ops", nil)
	raised, delivered := 0, 0
	raise := func(n int) {
		r.must(fsm.EncodeModule(burstID, n))
		raised += n
	}
	attempt := func(n int, state string) {
		due, record := r.due(), &Record{}
		for _, i := range dice.Perm(len(due))[:n] {
			record.Outcomes = append(record.Outcomes, Outcome{Account: "acme", Channel: "ops", Delivery: due[i].ID, State: state, NextAt: r.now})
		}
		if r.must(Body(Command{Record: record})); state == Delivered {
			delivered += n
		}
	}
	look := func() (l line) {
		r.m.View(func(v *fsm.View) { l = *Of(v).line("acme", "ops") })
		if got := delivered + len(l.open) + int(l.health.Dropped); got != raised || len(l.due) != len(l.open) {
			t.Fatalf("%d alerts: %d delivered, %d pending, %d due, %+v", raised, delivered, len(l.open), len(l.due), l.health)
		}
		return l
	}

	raise(2*MaxDeliveries + 500)
	attempt(1, Pending)
	r.now += DeadAfter.Milliseconds() // a cluster that was down says nothing of the receiver
	raise(1)
	attempt(300, Delivered)
	attempt(5, Pending)
	if l := look(); l.health.Dropped != 0 {
		t.Fatalf("a receiver that answers has lost %d alerts", l.health.Dropped)
	}

	r.now += DeadAfter.Milliseconds()
	attempt(1, Pending)
	raise(10)
	attempt(1, Pending)
	dead := look()
	r.m.Close()
	r.open()
	if l := look(); len(l.ids) != MaxDeliveries || l.health != dead.health || !slices.Equal(l.ids, dead.ids) || !slices.Equal(l.ended, dead.ended) {
		t.Fatalf("a dead receiver has %d deliveries and %+v, and after a restart %d and %+v", len(dead.ids), dead.health, len(l.ids), l.health)
	}

	raise(100)
	attempt(1, Delivered)
	if l := look(); l.health.Dropped != dead.health.Dropped {
		t.Errorf("a receiver that is back still loses alerts: %+v", l.health)
	}
	oldest, all := slices.MinFunc(r.due(), func(a, b Delivery) int { return a.ID.Compare(b.ID) }), &Record{}
	for _, d := range r.due() {
		if d.ID != oldest.ID {
			all.Outcomes = append(all.Outcomes, Outcome{Account: "acme", Channel: "ops", Delivery: d.ID, State: Delivered})
			delivered++
		}
	}
	all.Outcomes = append(all.Outcomes, Outcome{Account: "acme", Channel: "ops", Delivery: oldest.ID, State: Dead})
	r.must(Body(Command{Record: all}))
	look()

	r.must(Body(Command{Delete: &Name{"acme", "ops"}}))
	r.m.Close()
	r.open() // which fails for a row without its channel
}

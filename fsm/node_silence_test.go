package fsm

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
)

const freeingWaitMS = 75_000

func TestASilentNodeLosesItsLeasesAndReturnsAsAMember(t *testing.T) {
	r := newRig(t)
	k := r.period(r.assign(1000, per(schema.EveryNever)))
	late := r.event("only n3 knows it", k, 60, 60, 3)
	r.must(DeadNode{Node: 3})
	r.now += freeingWaitMS - 1
	r.refused(schema.CodeConflict, FreeLeases{3})
	r.now++
	r.must(FreeLeases{3})
	r.must(FreeLeases{3})
	freedAt := r.now
	r.expect(k, "freed", 0, "1:100 2:100", 0, 0)
	newer := r.assign(1000, per(schema.EveryDay))
	r.expect(r.period(newer), "a budget that is made meanwhile", 0, "1:100 2:100", 0, 0)
	r.expect(r.next(newer), "its next period", 0, "1:100 2:100", 0, 0)

	r.now += 5000
	r.must(RecoverNode{Node: 3, Boot: 1})
	r.must(settle(3, late))
	r.must(settle(3, late))
	r.reopen()
	r.expect(k, "back", 60, "1:100 2:100", 0, 0)
	n := r.m.s.node(3)
	afterReturn := r.event("a later call", k, 1, 1, 3)
	if !n.WasSilentAbout(&late, r.now) || n.WasSilentAbout(&late, freedAt-1) || n.WasSilentAbout(&afterReturn, r.now) {
		t.Errorf("the silences %+v explain the wrong events", n.Silences)
	}
	r.m.View(func(v *View) {
		got := v.SilentNodes(time.UnixMilli(r.now))
		if len(got) != 1 || got[0].Node != "n3" || got[0].ReturnedAt.Sub(got[0].DeadAt) != 80*time.Second {
			t.Errorf("silent nodes %+v, want n3 for 80 s", got)
		}
	})

	r.must(ask(3, schema.Ask{Budget: k, Want: 50}))
	r.refused(schema.CodeConflict, FreeLeases{3})
	r.must(DeadNode{Node: 3})
	r.refused(schema.CodeConflict, FreeLeases{3})
	if r.lease(k, 3) == 0 {
		t.Error("the node has got no new lease")
	}
	r.now += freeingWaitMS
	r.must(FreeLeases{3})
	r.expect(k, "silent again", 60, "1:100 2:100", 0, 0)
}

func TestADeathStartsTheWaitToFreeLeasesFromVersion14On(t *testing.T) {
	r := newRigAt(t, schema.Version13)
	k := r.period(r.assign(1000, per(schema.EveryNever)))
	r.must(DeadNode{Node: 3})
	r.now += freeingWaitMS
	r.refused(schema.CodeConflict, FreeLeases{3})
	r.must(RemoveNode{Name: "n3"})
	r.refused(schema.CodeConflict, FreeLeases{3})
	r.must(Upgrade{To: schema.Version14})
	r.must(FreeLeases{3})
	r.expect(k, "freed", 0, "1:100 2:100", 0, 0)
}

func TestAStoppedOrRemovedNodeIsNotAnnouncedAsSilent(t *testing.T) {
	r := newRig(t)
	r.must(DrainNode{Node: 2, Boot: 1})
	r.must(DeadNode{Node: 2})
	r.must(DeadNode{Node: 3})
	r.must(RemoveNode{Name: "n3"})
	r.now += freeingWaitMS
	r.must(FreeLeases{2})
	r.must(FreeLeases{3})
	r.m.View(func(v *View) {
		if got := v.SilentNodes(time.UnixMilli(r.now)); len(got) > 0 {
			t.Errorf("silent nodes: %+v", got)
		}
	})
}

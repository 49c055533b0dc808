package fsm

import (
	"testing"
	"time"
)

func TestOnlyANodeThatWentWithoutADrainIsALoss(t *testing.T) {
	r := newRig(t)
	r.must(AdmitNode{Name: "never booted"})
	r.must(DrainNode{Node: 2, Boot: 1})
	r.must(DeadNode{Node: 1})
	r.must(DeadNode{Node: 2})
	r.must(DeadNode{Node: 3, HeardAt: r.now - 1000})
	r.now += 60_000
	for _, name := range []string{"n2", "n3", "never booted"} {
		r.must(RemoveNode{Name: name})
	}
	r.reopen()
	r.m.View(func(v *View) {
		const want = "the ledger may lack the calls that it served in the 31 s after 2026-11-22T09:59:40Z"
		last := time.UnixMilli(r.now).Add(NodeNotice)
		if got := v.Losses(last); len(got) != 1 || got[0].Node != "n3" || got[0].Gap() != want {
			t.Errorf("losses %+v, want n3: %s", got, want)
		}
		if got := v.Losses(last.Add(time.Second)); len(got) > 0 {
			t.Errorf("after three days: %+v", got)
		}
	})
}

package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
)

func TestAnIdleLeaderSendsLittleButHeartbeats(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		time.Sleep(time.Second)
		sent := &r.leader().node.raft.transport.confirmed.sent
		before := sent.Load()
		time.Sleep(10 * time.Second)
		// For each follower and second: 10 heartbeats, and a few for the proof of leadership. Raft alone sends 28.
		if each := (sent.Load() - before) / 2 / 10; each < 10 || each > 15 {
			t.Errorf("an idle leader sends %d requests a second to each follower, want 10 to 15", each)
		}
	})
}

func TestAnIdleClusterWritesReadsAndHandsOverAtOnce(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		for i := range 12 {
			leader, next := r.leader(), r.followers()[0]
			for _, step := range []struct {
				name string
				do   func() error
			}{
				{"write", func() error { _, err := leader.put(r.within(time.Second), "acme", fmt.Sprint(i)); return err }},
				{"read", func() error { _, err := leader.node.Committed(r.within(time.Second)); return err }},
				{"transfer", func() error { return leader.node.TransferLeadership(r.within(time.Second), next.name) }},
			} {
				time.Sleep(time.Second + time.Duration(i)*9*time.Millisecond) // at any distance from a tick
				began := time.Now()
				if err := step.do(); err != nil {
					t.Fatalf("%s %d: %v", step.name, i, err)
				}
				if took := time.Since(began); took > 5*time.Millisecond {
					t.Errorf("%s %d took %v", step.name, i, took)
				}
			}
			r.settle(3)
		}
	})
}

func TestAFollowerThatRestartsWhileIdleGetsTheNextWriteAtOnce(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, follower := r.leader(), r.followers()[0]
		time.Sleep(time.Second)
		follower.close()
		if err := follower.open(); err != nil { // without a boot, so that nothing is written
			t.Fatal(err)
		}
		time.Sleep(600 * time.Millisecond)
		index, err := leader.node.ProposeQuick(r.within(time.Second), tester, fsm.PutAccount{ID: "acme", Name: "x"})
		if err != nil {
			t.Fatal(err)
		}
		if err := follower.machine.WaitApplied(r.within(5*time.Millisecond), index); err != nil {
			t.Errorf("the write went into the broken pipeline: %v", err)
		}
	})
}

func TestAParkedRequestGoesOnForEachOfItsReasons(t *testing.T) {
	const timeout, after = 600 * time.Millisecond, 50 * time.Millisecond
	for _, c := range []struct {
		name  string
		event func(*parking)
		want  time.Duration
	}{
		{"an append", func(p *parking) { _ = releasingLog{raft.NewInmemStore(), p}.StoreLog(&raft.Log{Index: 1}) }, after},
		{"a failed heartbeat", func(p *parking) { p.heartbeat("n2", false) }, after},
		{"an overdue heartbeat", func(*parking) {}, timeout / heartbeatsOverdue},
		{"the bound", func(p *parking) {
			for range 2 * maxParked / after {
				p.heartbeat("n2", true)
				time.Sleep(after)
			}
		}, maxParked},
	} {
		inBubble(t, 0, func(*rig) {
			p := new(parking)
			p.init(timeout)
			p.heartbeat("n2", true)
			time.AfterFunc(after, func() { c.event(p) })
			began := time.Now()
			p.park("n2", 0, func() bool { return true })
			if got := time.Since(began); got != c.want {
				t.Errorf("%s: parked for %v, want %v", c.name, got, c.want)
			}
		})
	}
}

package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const replaceAfter = 15 * time.Second

// startReplacing starts a cluster that replaces dead nodes. Its first leader has led for longer than that takes.
func (r *rig) startReplacing() {
	for _, p := range r.peers {
		p.config.ReplaceAfter = replaceAfter
	}
	r.startAll()
	time.Sleep(replaceAfter + time.Second)
}

func (r *rig) startNew(name string) *machine {
	p := r.add(name, 0, []string{"n1:7000", "n2:7000", "n3:7000"})
	p.config.ReplaceAfter = replaceAfter
	p.start()
	return p
}

func (r *rig) wantVoters(when string, want int) {
	r.t.Helper()
	if got := r.leader().node.voters(); len(got) != want {
		r.t.Fatalf("%s the voters are %v, want %d", when, got, want)
	}
}

func (r *rig) removals() []schema.AuditEntry {
	entries, _, err := r.leader().machine.ListAudit(fsm.AuditFilter{Action: "node.remove"}, 0, 10)
	if err != nil {
		r.t.Fatal(err)
	}
	return entries
}

func TestANewNodeTakesALostOnesPlaceOnceThatHasBeenDeadLongEnough(t *testing.T) {
	for _, sameName := range []bool{true, false} {
		t.Run(fmt.Sprint("same name: ", sameName), func(t *testing.T) {
			inBubble(t, 3, func(r *rig) {
				r.startReplacing()
				lost := r.followers()[0]
				lost.crash()
				successor := lost
				if sameName {
					lost.wipe()
					lost.start()
				} else {
					successor = r.startNew("n4")
				}
				time.Sleep(replaceAfter - time.Second)
				r.wantVoters("while it may still come back", 3)
				if len(r.removals()) != 0 || successor.node.Err() != nil {
					t.Fatalf("too early: %v, %v", r.removals(), successor.node.Err())
				}
				r.settle(3)
				time.Sleep(2 * replaceAfter)
				r.wantVoters("afterwards", 3)
				if all := r.removals(); len(all) != 1 || !strings.Contains(string(all[0].To), `"replaced_by":"`+successor.name+`"`) {
					t.Errorf("the audit trail has %+v", all)
				}
				r.leader().crash() // three voters survive that
				r.settle(2)
			})
		})
	}
}

func TestANodeThatIsBackInTimeKeepsItsPlace(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		away := r.followers()[0]
		away.crash()
		r.startNew("n4")
		time.Sleep(replaceAfter - 2*time.Second)
		away.start()
		r.settle(4)
		time.Sleep(2 * replaceAfter)
		if all := r.removals(); len(all) != 0 {
			t.Errorf("removed: %+v", all)
		}
	})
}

func TestADeadNodeStaysWhileNoNewOneIsThere(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		away, other := r.followers()[0], r.followers()[1]
		away.crash()
		other.close()
		other.start() // a restart is no replacement
		time.Sleep(3 * replaceAfter)
		away.start()
		r.settle(3)
	})
}

func TestANewNodeReplacesOnlyOneOfTwo(t *testing.T) {
	for _, sameName := range []bool{true, false} {
		t.Run(fmt.Sprint("same name: ", sameName), func(t *testing.T) {
			inBubble(t, 5, func(r *rig) {
				r.startReplacing()
				lost, away := r.followers()[0], r.followers()[1]
				lost.crash()
				time.Sleep(2 * time.Second)
				away.crash()
				if sameName {
					lost.wipe()
					lost.start()
				} else {
					r.startNew("n6")
				}
				time.Sleep(3 * replaceAfter)
				if all := r.removals(); len(all) != 1 || all[0].Target != lost.name {
					t.Fatalf("removed: %+v, want only %s", all, lost.name)
				}
				away.start()
				r.settle(5)
			})
		})
	}
}

func TestANewLeaderFinishesAReplacement(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		r.followers()[0].crash()
		r.startNew("n4")
		time.Sleep(replaceAfter - 3*time.Second)
		old := r.leader()
		old.crash()
		old.start()
		r.eventually(8*time.Second, "it is replaced by the time of the first leader", func() bool { return r.leader() != nil && len(r.removals()) == 1 })
		r.settle(3)
	})
}

func TestAReplacedNodeThatWasOnlyCutOffLearnsOfIt(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		away := r.followers()[0]
		r.add("n4", 0, nil)
		r.isolate(away)
		r.startNew("n4")
		r.eventually(2*replaceAfter, "it is replaced", func() bool { return len(r.removals()) == 1 })
		term := r.leader().node.Status().Term
		r.net.HealAll()
		r.eventually(10*time.Second, "it stops", func() bool { return errors.Is(away.node.Err(), ErrRemoved) })
		away.close()
		r.settle(3)
		if now := r.leader().node.Status().Term; now != term {
			t.Errorf("its return has caused an election: term %d, was %d", now, term)
		}
	})
}

func TestTheLastSoundCopyOfASegmentIsNotReplaced(t *testing.T) {
	inBubble(t, 3, func(base *rig) {
		r := startSealing(base, func(p *machine) { p.config.ReplaceAfter = replaceAfter })
		r.record(200)
		r.awaitSealed()
		r.awaitCopies(0, 0)
		leader, other, last := r.leader(), r.followers()[0], r.followers()[1]
		last.close()
		f := &leader.segments()[0].File
		leader.flipBit(f)
		other.flipBit(f)
		base.startNew("n4")
		time.Sleep(3 * replaceAfter)
		if all := base.removals(); len(all) != 0 {
			t.Errorf("removed: %+v", all)
		}
	})
}

func TestARemovedNodesLeasesAreFreedOnlyWithTheSetting(t *testing.T) {
	for _, after := range []time.Duration{0, replaceAfter} {
		inBubble(t, 3, func(r *rig) {
			for _, p := range r.peers {
				p.config.ReplaceAfter = after
			}
			r.startAll()
			lost := r.followers()[0]
			num := lost.node.number()
			lost.crash()
			time.Sleep(2 * time.Second)
			if err := r.leader().node.Remove(r.within(10*time.Second), tester, lost.name); err != nil {
				t.Fatal(err)
			}
			freed := func() bool { return r.leader().node.nodes.Load().node(num).Freed }
			if time.Sleep(schema.MaxLocalTTL + schema.DefaultMaxStaleness); freed() {
				t.Error("freed while a reservation may be live")
			}
			if time.Sleep(10 * time.Second); freed() != (after > 0) {
				t.Errorf("with ReplaceAfter %v: freed %v", after, freed())
			}
		})
	}
}

func TestARunningNodeLosesItsVoteAndIsRemovedOnceItHasStopped(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leaving := r.followers()[0]
		leaving.drainFor.Store(int64(time.Minute))
		if err := r.leader().node.Remove(r.within(30*time.Second), tester, leaving.name); err != nil {
			t.Fatal(err)
		}
		if err := r.leader().node.TransferLeadership(r.within(5*time.Second), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		r.wantVoters("while its calls end", 2)
		if leaving.node.Err() != nil || time.Since(leaving.node.HeardLeader()) > time.Second {
			t.Fatalf("it cannot serve its calls: %v", leaving.node.Err())
		}
		r.eventually(time.Minute, "it is removed", func() bool { return errors.Is(leaving.node.Err(), ErrRemoved) })
		if all := r.removals(); len(all) != 1 || all[0].Actor.ID != tester.ID {
			t.Errorf("the audit trail has %+v, want one entry by whoever has asked", all)
		}
	})
}

func TestAFounderWithANewDiskJoinsTheClusterThatCallsIt(t *testing.T) {
	inBubble(t, 0, func(r *rig) {
		founder := r.add("n1", 1, nil)
		founder.config.AwaitsCallers, founder.config.ReplaceAfter = true, replaceAfter
		founder.start()
		r.settle(1)
		r.startNew("n2")
		r.startNew("n3")
		r.settle(3)
		id := founder.node.Status().ClusterID
		founder.crash()
		founder.wipe()
		r.isolate(founder)
		founder.start()
		time.Sleep(2 * time.Second)
		r.net.HealAll()
		time.Sleep(replaceAfter)
		r.settle(3)
		if got := founder.node.Status().ClusterID; got != id {
			t.Errorf("it is in cluster %s, want %s", got, id)
		}
	})
}

func TestAFounderGivesUpAnUnusedSecondClusterOnceItsOwnCallsIt(t *testing.T) {
	for _, isInUse := range []bool{false, true} {
		inBubble(t, 0, func(r *rig) {
			founder := r.add("n1", 1, nil)
			founder.start()
			r.settle(1)
			r.startNew("n2")
			r.startNew("n3")
			r.settle(3)
			former := founder.node.Status().ClusterID
			founder.crash()
			founder.wipe()
			r.isolate(founder)
			founder.start()
			time.Sleep(2 * joinPatience)
			if isInUse {
				if _, err := founder.node.ProposeQuick(r.within(time.Second), tester, fsm.PutAccount{ID: "acme"}); err != nil {
					t.Fatal(err)
				}
			}
			r.net.HealAll()
			if isInUse {
				time.Sleep(20 * time.Second)
				if err := founder.node.Err(); err != nil {
					t.Errorf("a cluster with an account is stopped: %v", err)
				}
				founder.close()
				return
			}
			r.failsWith(founder, former)
			r.isolate(founder)
			if err := founder.open(); err == nil || !strings.Contains(err.Error(), former) {
				t.Errorf("its next start ends with %v", err)
			}
		})
	}
}

// It has forgotten its log and its votes, so as a voter it could elect a node that lacks acknowledged writes.
func TestAFounderThatIsCalledWhileItFoundsDoesNotVoteWithAnEmptyLog(t *testing.T) {
	inBubble(t, 0, func(r *rig) {
		founder := r.add("n1", 1, nil)
		founder.start()
		r.settle(1)
		second := r.startNew("n2")
		r.startNew("n3")
		r.settle(3)
		former := founder.node.Status().ClusterID
		founder.crash()
		founder.wipe()
		r.isolate(founder)
		founder.config.HeartbeatTimeout = 10 * time.Second // so that it has not elected itself yet
		founder.start()
		r.eventually(20*time.Second, "the others have a leader", func() bool {
			return !founder.node.fresh() && !slices.Contains([]string{"", "n1"}, second.node.leader())
		})
		if id := founder.node.Status().ClusterID; id != "" {
			t.Fatalf("it has already founded %s", id)
		}
		r.net.HealAll()
		r.failsWith(founder, former)
	})
}

func TestAReplacementThatEndsAfterTheDemotionIsFinished(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		lost := r.followers()[0]
		lost.crash()
		time.Sleep(replaceAfter / 2)
		if err := r.leader().node.raft.DemoteVoter(raft.ServerID(lost.name), 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		r.startNew("n4")
		r.eventually(replaceAfter, "it is replaced", func() bool { return len(r.removals()) == 1 })
		r.settle(3)
	})
}

func TestANewNodeMayHaveTheLostOnesAddress(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startReplacing()
		lost := r.followers()[0]
		lost.crash()
		p := r.add("n4", 0, []string{"n1:7000", "n2:7000", "n3:7000"})
		p.config.PeerAddr, p.config.Network, p.config.ReplaceAfter = lost.addr, lost.config.Network, replaceAfter
		p.start()
		r.eventually(2*replaceAfter, "it is replaced", func() bool { return len(r.removals()) == 1 })
		r.settle(3)
	})
}

func TestANodeThatIsLostDuringAnUpgradeIsReplaced(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		old := r.peers["n3"]
		old.config.Tuning.Version = schema.OldestServingVersion
		r.startReplacing()
		old.crash()
		r.startNew("n4")
		r.eventually(2*replaceAfter, "the upgrade goes on", func() bool { return r.leader() != nil && r.leader().machine.Version() == schema.LatestVersion })
		r.settle(3)
		r.wantVoters("afterwards", 3)
	})
}

func TestALossIsDatedByTheNodesLastContactAlsoAfterAnOutage(t *testing.T) {
	for _, outage := range []time.Duration{0, time.Minute} {
		inBubble(t, 3, func(r *rig) {
			r.startAll()
			time.Sleep(30 * time.Second)
			followers := r.followers()
			num, lostAt := followers[0].node.number(), time.Now()
			followers[0].crash()
			if outage > 0 {
				followers[1].crash()
				time.Sleep(outage)
				followers[1].start()
			}
			time.Sleep(15 * time.Second)
			heardAt := time.UnixMilli(r.leader().node.nodes.Load().node(num).HeardAt)
			if early := lostAt.Sub(heardAt); early < -100*time.Millisecond || early > time.Second+outage {
				t.Errorf("with an outage of %v, it was last heard %v before its loss", outage, early)
			}
		})
	}
}

func TestANewNodeReplacesOneThatWasLostInAStopOfAllNodes(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		for _, p := range r.peers {
			p.config.Tuning.Version = schema.OldestServingVersion - 1
		}
		r.startReplacing()
		for _, p := range r.peers {
			p.crash()
		}
		for _, name := range []string{"n1", "n2"} {
			r.peers[name].config.Tuning.Version = 0
			r.peers[name].start()
		}
		time.Sleep(replaceAfter)
		for _, x := range r.leader().node.Status().Nodes {
			if isDead := x.Dead && !x.AwaitsUpgrade; isDead != (x.Name == "n3") {
				t.Errorf("before the upgrade, %s is shown as dead: %v", x.Name, isDead)
			}
		}
		r.startNew("n4")
		r.eventually(2*replaceAfter, "the upgrade goes on", func() bool { return r.leader() != nil && r.leader().machine.Version() == schema.LatestVersion })
		r.settle(3)
		r.wantVoters("afterwards", 3)
	})
}

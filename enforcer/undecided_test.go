package enforcer

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
)

// twoHolders gives the team 10 with node 1 as the holder, and alice 5 with node 2.
func twoHolders(t *testing.T, s *sim) (team, alice uint64) {
	t.Helper()
	team, alice = s.assign("team", 10, fsm.EveryNever), s.assign("alice", 5, fsm.EveryNever)
	s.consolidate(team, 11)
	s.elect(2)
	s.consolidate(alice, 6)
	s.elect(1)
	time.Sleep(200 * time.Millisecond)
	if h := s.budget(team).Holder; h != 1 {
		t.Fatalf("the team's holder is %d", h)
	}
	return team, alice
}

// team asks a node to reserve for the team, past alice.
func (nd *simNode) team(amount int64) (*Decision, error) {
	d := new(Decision)
	return d, nd.now().Check(context.Background(), callFor([]string{"team"}, 60_000, reqs(amount)), d)
}

// A call of node 3 that has drawn on node 1 waits for node 2, in vain. Node 1 must
// not refuse others what that call gives back.
func TestNobodyIsRefusedForADrawThatIsGivenBack(t *testing.T) {
	for _, caller := range []fsm.NodeNum{3, 1} { // 1 has it on its own slot
		inSim(t, func(t *testing.T) {
			s := newSim(t, 3, 31)
			defer s.close()
			team, _ := twoHolders(t, s)
			s.node(2).set(&s.node(2).deaf, true)
			var all sync.WaitGroup
			all.Go(func() {
				if d, err := s.node(caller).check(5, 60_000); err == nil && d.Allowed {
					t.Errorf("alice's holder does not answer: %+v", d)
				}
			})
			time.Sleep(5 * time.Millisecond)
			for _, asked := range []*simNode{s.node(1), s.node(3)} {
				all.Go(func() {
					var err error
					for range 10 {
						var d *Decision
						if d, err = asked.team(3); err == nil {
							if !d.Allowed {
								t.Errorf("caller %d: node %d refuses 3 of 10: %+v\n%s", caller, asked.num, d.Denied, s.state(team))
							}
							return
						}
					}
					t.Errorf("caller %d: node %d cannot decide: %v", caller, asked.num, err)
				})
			}
			// Together more than is there while the 5 are undecided.
			if d, err := s.node(1).team(4); err != nil || !d.Allowed {
				t.Errorf("%+v, %v", d, err)
			}
			all.Wait()
			time.Sleep(200 * time.Millisecond)
			if d, err := s.node(1).team(1); err != nil || d.Allowed || d.Denied.Reserved != 10 {
				t.Errorf("all 10 are reserved: %+v, %v", d.Denied, err)
			}
		})
	}
}

func TestADrawThatStaysIsRefusedToOthersAtOnce(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 32)
		defer s.close()
		twoHolders(t, s)
		before := s.called(MethodDraw)
		if d, err := s.node(3).check(5, 60_000); err != nil || !d.Allowed {
			t.Fatalf("%+v, %v", d, err)
		}
		if n := s.called(MethodDraw) - before; n != 2 {
			t.Errorf("%d draws for two holders", n)
		}
		time.Sleep(5 * time.Millisecond) // the firm travels
		at := time.Now()
		if d, err := s.node(1).team(6); err != nil || d.Code != CodeBudgetExhausted || time.Since(at) > 5*time.Millisecond {
			t.Errorf("5 of 10 are reserved: %s, %v after %v", d.Code, err, time.Since(at))
		}
		if n := s.called(MethodFirm); n != 1 {
			t.Errorf("%d firms, want 1: only the first of two holders is told", n)
		}
	})
}

func TestWhoWaitsForAnUndecidedDrawIsToldWhenItStays(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 35)
		defer s.close()
		twoHolders(t, s)
		// Node 1 has all of the team's room, so that no grant wakes anybody.
		d, err := s.node(1).team(10)
		id, ok := hold.ParseID(d.Reservation[:d.ReservationN])
		if _, released := s.node(1).e.Release(t.Context(), id, ""); err != nil || !ok || released != nil {
			t.Fatal(err, released)
		}
		s.disturb(faults{slow: 4 * time.Millisecond})
		var all sync.WaitGroup
		defer all.Wait()
		all.Go(func() {
			if d, err := s.node(3).check(5, 60_000); err != nil || !d.Allowed {
				t.Errorf("%+v, %v", d, err)
			}
		})
		for len(s.node(1).e.draws.made()) == 0 {
			time.Sleep(100 * time.Microsecond)
		}
		if d, err := s.node(1).team(6); err != nil || d.Code != CodeBudgetExhausted {
			t.Errorf("%s, %v", d.Code, err)
		}
	})
}

func TestADrawOnOneHolderIsDecidedByItsAnswer(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 33)
		defer s.close()
		num := s.assign("team", 10, fsm.EveryNever)
		s.consolidate(num, 11)
		s.node(2).reserveFor(5, time.Minute)
		if d, err := s.node(1).team(6); err != nil || d.Code != CodeBudgetExhausted {
			t.Errorf("%s, %v", d.Code, err)
		}
		time.Sleep(time.Second)
		if n := s.called(MethodFirm); n != 0 {
			t.Errorf("%d firms for draws on one holder", n)
		}
	})
}

// The origin vanishes between its two draws: what it has drawn is in doubt, and
// nobody waits for it longer than undecidedLife.
func TestAnUndecidedDrawIsBoundedInTime(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 34)
		defer s.close()
		twoHolders(t, s)
		s.node(2).set(&s.node(2).deaf, true)
		go s.node(3).check(5, 60_000)
		time.Sleep(20 * time.Millisecond)
		s.node(3).set(&s.node(3).cut, true)
		d, hurried := new(Decision), callFor([]string{"team"}, 60_000, reqs(6))
		hurried.Wait = 50
		if err := s.node(1).now().Check(t.Context(), hurried, d); !errors.Is(err, ErrUnavailable) {
			t.Errorf("the 5 may come back: %s, %v", d.Code, err)
		}
		time.Sleep(undecidedLife)
		if d, err := s.node(1).team(6); err != nil || d.Code != CodeBudgetExhausted {
			t.Errorf("the 5 are in doubt: %s, %v", d.Code, err)
		}
		s.node(3).set(&s.node(3).cut, false)
		time.Sleep(500 * time.Millisecond)
		if d, err := s.node(1).team(6); err != nil || !d.Allowed {
			t.Errorf("cancelled: %+v, %v", d.Denied, err)
		}
	})
}

// Callers that all give back what they took never make a proof.
func TestWhatIsUndecidedIsInNoProof(t *testing.T) {
	n := newSoloNode(t)
	s := testSlot(fsm.Budget{Limit: 10, Leases: []fsm.Lease{{Node: 1, Amount: 10}}, Holder: 1, Gen: 1, Acks: []fsm.NodeNum{1, 2, 3}})
	stop := make(chan struct{})
	var takers sync.WaitGroup
	for range 3 {
		takers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				s.undecide(5)
				_, ok := s.take(5)
				runtime.Gosched()
				if ok {
					s.put(5)
				}
				n.e.decided(s, 5)
			}
		})
	}
	for range 300_000 {
		if v, p := s.judgeNow(6, true); v == refused {
			t.Errorf("refused with %+v: all will be given back", p)
			break
		}
	}
	close(stop)
	takers.Wait()
	if v, _ := s.judgeNow(11, true); v != tooLarge || s.began.Load() != s.ended.Load() {
		t.Error("the books of what is undecided do not add up")
	}
	s.take(5)
	if v, _ := s.judgeNow(6, true); v != refused {
		t.Error("what is decided counts")
	}
}

// Node 1 becomes the holder while a call of node 3 is undecided. It must not count that call's room as spent.
func TestTheFinalWordWaitsForWhatIsUndecided(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 36)
		defer s.close()
		team := s.assign("team", 100, fsm.EveryNever)
		s.elect(2)
		s.consolidate(s.assign("alice", 5, fsm.EveryNever), 6)
		s.elect(1)
		time.Sleep(200 * time.Millisecond)

		// Alice's holder does not answer. So this call sets 5 of the team's aside, and gives them back 40 ms later.
		s.node(2).set(&s.node(2).deaf, true)
		hurried := callFor([]string{"alice"}, 60_000, reqs(5))
		hurried.Wait = 40
		go s.node(3).now().Check(context.Background(), hurried, new(Decision))
		time.Sleep(100 * time.Microsecond)
		if slot := s.node(3).e.book.find(s.budget(team).Key); slot.began.Load()-slot.ended.Load() != 5 {
			t.Fatalf("node 3 is to have 5 undecided\n%s", s.state(team))
		}

		if d, err := s.node(1).team(100); err != nil || !d.Allowed {
			t.Errorf("nothing is spent: %+v, %v\n%s", d.Denied, err, s.state(team))
		}
	})
}

// Nothing comes back of a call that stays, so only its decision can wake the agent.
func TestTheFinalWordFollowsTheDecisionAtOnce(t *testing.T) {
	e := new(Enforcer)
	e.agent = newAgent(e) // it does not run
	s := testSlot(fsm.Budget{Limit: 10, Leases: []fsm.Lease{{Node: 1, Amount: 7}}, Holder: 2, Gen: 1})
	s.undecide(5)
	s.take(5)
	if got, final := s.giveUpAll(); got != 2 || final {
		t.Errorf("with 5 of 7 undecided: %d, final %v", got, final)
	}
	if e.decided(s, 5); !s.urgent.Load() {
		t.Error("the agent is not woken")
	}
	if got, final := s.giveUpAll(); got != 0 || !final {
		t.Errorf("with 5 of 7 held: %d, final %v", got, final)
	}
}

// An undecided call takes what a release has freed. The release is not answered as if that room were spent.
func TestFreedRoomHasNotArrivedWhileItIsUndecided(t *testing.T) {
	for _, takenFirst := range []bool{true, false} {
		s := testSlot(fsm.Budget{Limit: 10, Leases: []fsm.Lease{{Node: 1, Amount: 5}}, Holder: 2, Gen: 1, Acks: []fsm.NodeNum{1}})
		d, _ := s.departs()
		s.undecide(5)
		s.take(5)
		if takenFirst {
			d, _ = s.departs()
		}
		if done, _, _ := d.arrived(); done {
			t.Errorf("taken first %v: the 5 may come back", takenFirst)
		}
		s.ended.Add(5)
		if done, _, _ := d.arrived(); !done {
			t.Errorf("taken first %v: the 5 stay taken", takenFirst)
		}
	}
}

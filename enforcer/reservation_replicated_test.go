package enforcer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestOnlyAShortReservationThatFitsTheLeaseNeedsNoLeader(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		s.elect(0)
		for _, c := range []struct {
			amount, ttl int64
			local       bool
		}{{11, 60_000, false}, {1, 60_001, false}, {10, 60_000, true}, {1, 1_000, false}} {
			if d, err := nd.check(c.amount, c.ttl); c.local != (err == nil && d.Allowed) || !c.local && !errors.Is(err, ErrUnavailable) {
				t.Errorf("%d for %d ms: %s, %v", c.amount, c.ttl, d.Code, err)
			}
		}
		s.elect(1)
		time.Sleep(time.Second)
		s.wantRoom(num, 90)
	})
}

func TestAHoldWithoutAnAnswerIsRepeatedUnderItsID(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		var copies atomic.Int64
		nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
			reply, err := nd.deliver(ctx, part)
			if len(part.Holds) > 0 && copies.Add(1) <= 2 {
				return nil, ErrUnknownOutcome
			}
			return reply, err
		})
		if d, err := nd.check(60, long.Milliseconds()); err != nil || !d.Allowed || copies.Load() != 3 {
			t.Fatalf("%s, %v after %d copies, want a grant after 3", d.Code, err, copies.Load())
		}
		s.wantRoom(num, 40)
	})
}

// Alice's budget is short because node 3 does not give its lease back.
func TestACallThatWaitsHoldsNothing(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, _ uint64) {
		s.assign("alice", 50, schema.EveryNever)
		nd, slow := s.node(2), s.node(3)
		slow.set(&slow.late, true)
		waited := make(chan error)
		go func() {
			_, err := nd.check(50, 60_000)
			waited <- err
		}()
		time.Sleep(tick)
		var d Decision
		if err := nd.e.Check(t.Context(), callFor([]string{"team"}, 60_000, reqs(90)), &d); err != nil || !d.Allowed || nd.e.waiting.Load() != 1 {
			t.Errorf("90 of the team's 100 beside %d that wait: %s, %v", nd.e.waiting.Load(), d.Code, err)
		}
		if err := <-waited; err != nil && !errors.Is(err, ErrUnavailable) {
			t.Error(err)
		}
	})
}

// The first copy is short and its answer is slow. The second is granted, and its answer is slower.
func TestShortFromAnEarlierCopyDoesNotCount(t *testing.T) {
	onSim(t, 10, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(2, long)
		rest, _ := s.node(3).reserveFor(8, long)
		nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
			reply, err := nd.deliver(ctx, part)
			if len(part.Holds) > 0 {
				time.Sleep(askAgain + tick)
			}
			return reply, err
		})
		time.AfterFunc(tick, func() { _, _ = s.node(3).e.Release(t.Context(), rest, "") })
		if reply := nd.grow(id, 1, 6); reply.Refusal != nil {
			t.Fatalf("refused because of its own room\n%s", s.state(num))
		}
		nd.sendThrough(nil)
		s.wantRoom(num, 2)
	})
}

// The row has grown, and its caller was told 503.
func TestAGrowthThatIsRepeatedIsNotRefusedForItsOwnRoom(t *testing.T) {
	onSim(t, 10, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(2, long)
		nd.loseAnswersToHolds()
		if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000, Add: []schema.Quantity{reqs(8)}, Step: 1}); !errors.Is(err,
			ErrUnavailable) {
			t.Fatalf("%+v, %v", reply, err)
		}
		nd.sendThrough(nil)
		nd.mustGrow(id, 1, 8)
		s.wantRoom(num, 0)
	})
}

func (nd *simNode) loseAnswersToHolds() {
	nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
		reply, err := nd.deliver(ctx, part)
		if len(part.Holds) > 0 {
			return nil, ErrUnknownOutcome
		}
		return reply, err
	})
}

// delayHolds keeps back the node's Holds that match. land commits them, and lets later ones pass.
func (nd *simNode) delayHolds(match func(schema.Hold) bool) (land func()) {
	var (
		mu   sync.Mutex
		kept []schema.Hold
	)
	nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
		rest := *part
		rest.Holds = nil
		mu.Lock()
		for _, h := range part.Holds {
			if match(h) {
				kept = append(kept, h)
			} else {
				rest.Holds = append(rest.Holds, h)
			}
		}
		mu.Unlock()
		return nd.deliver(ctx, &rest)
	})
	return func() {
		nd.sendThrough(nil)
		mu.Lock()
		defer mu.Unlock()
		if len(kept) == 0 {
			nd.s.t.Error("no Hold was sent")
		}
		nd.send(schema.Part{Holds: kept})
	}
}

func anyHold(schema.Hold) bool { return true }

func TestARowThatNoCallerWasToldOfIsEnded(t *testing.T) {
	giveUp := func(nd *simNode) {
		if d, err := nd.check(60, long.Milliseconds()); !errors.Is(err, ErrUnavailable) {
			nd.s.t.Fatalf("%s, %v, want %v", d.Code, err, ErrUnavailable)
		}
	}
	for name, happen := range map[string]func(nd *simNode){
		"it lands before its caller gives up": func(nd *simNode) {
			nd.loseAnswersToHolds()
			giveUp(nd)
			nd.sendThrough(nil)
		},
		"it lands afterwards": func(nd *simNode) {
			land := nd.delayHolds(anyHold)
			giveUp(nd)
			land()
		},
		"a snapshot brings it": func(nd *simNode) {
			nd.set(&nd.late, true)
			land := nd.delayHolds(anyHold)
			giveUp(nd)
			land()
			nd.catchUpBySnapshot(nd.s.node(1))
		},
		"it lands while the process is down": func(nd *simNode) {
			land := nd.delayHolds(anyHold)
			giveUp(nd)
			nd.kill()
			land()
			nd.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			onSim(t, 100, func(_ *testing.T, s *sim, num uint64) {
				happen(s.node(2))
				time.Sleep(time.Second)
				s.wantRoom(num, 100)
			})
		})
	}
}

func TestATightBudgetMovesItsReservationsIntoRows(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		other := s.assign("alice", 1_000, schema.EveryNever)
		id, expires := s.node(2).reserveFor(6, time.Minute)
		if s.row(id) != nil {
			t.Fatal("it fits the lease, and is a row")
		}
		s.tighten(num)
		b, row := s.budget(num), s.row(id)
		if b.Held != 6 || len(b.Leases) != 0 || row.Of(s.budget(other).Key) != 6 || row.Expires != expires.UnixMilli() {
			t.Fatalf("want one row for both budgets, and no lease of the tight one: %+v\n%s", row, s.state(num))
		}
		s.wantRoom(num, 94)
	})
}

func TestAMoveNeedsNothingFree(t *testing.T) {
	onSim(t, 100, func(_ *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		nd.set(&nd.cut, true)
		nd.mustReserve(10)
		s.node(3).mustReserve(90)
		nd.set(&nd.cut, false)
		time.Sleep(time.Second)
		if d, err := s.node(1).check(1, 60_000); err != nil || d.Allowed {
			s.t.Errorf("%s, %v, want a refusal\n%s", d.Code, err, s.state(num))
		}
	})
}

// A reservation of 5 is on its way into a row while something else happens to it.
func TestAMoveRacesWithWhatItsCallerDoes(t *testing.T) {
	for _, c := range []struct {
		name       string
		do         func(origin *simNode, id hold.ID) (expires time.Time)
		used, held int64
	}{
		{"an event", func(nd *simNode, id hold.ID) (_ time.Time) { mustDo(nd.s.t, nd.ingest("e", 4, id.String())); return }, 4, 0},
		{"a larger event", func(nd *simNode, id hold.ID) (_ time.Time) { mustDo(nd.s.t, nd.ingest("e", 8, id.String())); return }, 8, 0},
		{"an event on another node", func(nd *simNode, id hold.ID) (_ time.Time) {
			nd.set(&nd.deaf, true)
			mustDo(nd.s.t, nd.s.node(3).ingest("e", 4, id.String()))
			return
		}, 4, 0},
		{"a release", func(nd *simNode, id hold.ID) (_ time.Time) { nd.mustRelease(id); return }, 0, 0},
		{"its expiry", func(*simNode, hold.ID) (_ time.Time) { time.Sleep(6 * time.Second); return }, 0, 0},
		{"a growth", func(nd *simNode, id hold.ID) time.Time { return time.UnixMilli(nd.grow(id, 1, 2).ExpiresAt) }, 0, 7},
		{"an extension", func(nd *simNode, id hold.ID) time.Time { return nd.mustExtend(id, time.Minute) }, 0, 5},
	} {
		for _, moveFirst := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, move first %v", c.name, moveFirst), func(t *testing.T) {
				onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
					nd := s.node(2)
					id, first := nd.reserveFor(5, 5*time.Second)
					land := nd.delayHolds(func(h schema.Hold) bool { return h.Expires == first.UnixMilli() })
					s.tighten(num)
					if moveFirst { // and the origin does not know
						nd.set(&nd.late, true)
						time.Sleep(tick)
						land()
						time.AfterFunc(tick, func() { nd.set(&nd.late, false) })
					}
					expires := c.do(nd, id)
					if !moveFirst {
						land()
					}
					time.Sleep(time.Second)
					if b := s.budget(num); b.Used != c.used || b.Held != c.held || nd.e.Reserved(b.Key) != 0 {
						t.Fatalf("want %d used, and %d in a row\n%s", c.used, c.held, s.state(num))
					}
					if row := s.row(id); row != nil && row.Expires < expires.UnixMilli() {
						t.Errorf("the row ends %d ms before its caller was told", expires.UnixMilli()-row.Expires)
					}
					s.wantRoom(num, 100-c.used-c.held)
				})
			})
		}
	}
}

func TestAReleaseIsAnsweredOnlyOnceItIsApplied(t *testing.T) {
	for _, ttl := range []time.Duration{time.Minute, long} {
		onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
			nd := s.node(2)
			id, _ := nd.reserveFor(10, ttl)
			s.settle()
			key := s.budget(num).Key
			nd.set(&nd.late, true)
			before := nd.e.Reserved(key)
			if reply, err := nd.e.Release(t.Context(), id, ""); !errors.Is(err, errNotEnded) || nd.e.Reserved(key) != before {
				t.Errorf("%+v, %v, want %v and nothing freed\n%s", reply, err, errNotEnded, s.state(num))
			}
			nd.set(&nd.late, false)
			if reply, err := nd.e.Release(t.Context(), id, ""); err != nil || !slices.Equal(reply.Released, []schema.Quantity{reqs(10)}) {
				t.Errorf("once more: %+v, %v", reply, err)
			}
			s.wantRoom(num, 100)
		})
	}
}

// The leader has taken a release, and the node learns nothing of that.
func TestWhatIsGivenBackIsOffTheBooksBeforeItIsSent(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd, key := s.node(2), s.budget(num).Key
		nd.mustReserve(1)
		nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
			if len(part.Releases) == 0 {
				return nd.deliver(ctx, part)
			}
			nd.set(&nd.late, true)
			time.Sleep(tick / 2)
			_, _ = nd.deliver(ctx, part)
			return nil, ErrUnknownOutcome
		})
		nd.send(schema.Part{Asks: []schema.Ask{{Budget: key, NeedSum: 500}}})
		time.Sleep(time.Second)
		if b := s.budget(num); b.LeaseOf(2) != 101 || nd.e.Grantable(key) != 100 {
			t.Errorf("want a lease of 101, of which 100 may be granted\n%s", s.state(num))
		}
	})
}

func TestACallThatDoesNotWaitGetsAllOfASmallBudget(t *testing.T) {
	onSim(t, 5, func(t *testing.T, s *sim, _ uint64) {
		for i := range 8 {
			c, d := callFor([]string{"alice"}, 60_000, reqs(1)), new(Decision)
			c.Wait = NoWait
			if err := s.nodes[i%3].e.Check(t.Context(), c, d); err != nil || d.Allowed != (i < 5) {
				t.Errorf("call %d of a budget of 5: %s, %v", i+1, d.Code, err)
			}
		}
	})
}

func TestWhatIsHeldOfASoftBudgetCountsWhenItTurnsHard(t *testing.T) {
	for limit, left := range map[int64]int64{100: 15, 70: 0} {
		onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
			s.commit(fsm.PutAssignments{Account: simAccount, Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
				ID: "asg_alicenever", Entity: "alice", Capability: schema.CapRequests, Limit: 10,
				Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Enforcement: schema.Soft, Mode: schema.Cap,
			}}}})
			s.settle()
			row, _ := s.node(2).reserveFor(80, long)
			s.node(3).mustReserve(5)
			num := s.assign("alice", limit, schema.EveryNever)
			time.Sleep(time.Second) // node 3 asks for a lease of what it holds
			s.wantRoom(num, left)
			s.node(2).mustRelease(row)
			s.wantRoom(num, limit-5)
		})
	}
}

// Whoever is told that an account is frozen is told that nobody gets in any more.
func TestARowIsNotGrantedUnderAConfigurationThatHasChanged(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		land := nd.delayHolds(anyHold)
		time.AfterFunc(tick, func() {
			s.commit(fsm.FreezeAccount{ID: simAccount, Frozen: true})
			land()
		})
		if d, err := nd.check(60, long.Milliseconds()); err != nil || d.Code != CodeAccountFrozen || s.budget(num).Held != 0 {
			t.Errorf("%s, %v, want %s and no row\n%s", d.Code, err, CodeAccountFrozen, s.state(num))
		}
	})
}

func TestABudgetWithRoomAgainGoesBackToLeases(t *testing.T) {
	onSim(t, 10_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		s.tighten(num)
		for range 100 {
			nd.mustReserve(1)
			time.Sleep(10 * time.Millisecond)
		}
		if id, _ := nd.reserveFor(1, time.Minute); s.row(id) != nil {
			t.Errorf("calls still go through the log\n%s", s.state(num))
		}
	})
}

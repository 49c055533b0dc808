package enforcer

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A caller with three nodes asks another one while there is time: the first says soon that it cannot know, and then at once.
func TestANodeWithoutALeaderSaysSoWhenItsCallersWaitIsOver(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 51)
		defer s.close()
		s.assign("team", 1_000, schema.EveryNever)
		nd := s.node(2)
		nd.mustReserve(1)
		nd.set(&nd.cut, true)
		for i := range 2 {
			began := time.Now()
			_, err := nd.check(500, 60_000)
			if took := time.Since(began); !errors.Is(err, errLeaderless) || took != DefaultWait {
				t.Errorf("call %d: %v after %v, want %v after %v", i, err, took, errLeaderless, DefaultWait)
			}
		}
		if d, err := nd.check(1, 60_000); err != nil || !d.Allowed {
			t.Errorf("what it has it still gives: %+v, %v", d, err)
		}
	})
}

// waiting is a node of whose budget of 1000 tokens another node has half, so that a check for more than that
// waits until decide gives it back. It needs virtual time: on a busy machine, checks lose their patience.
func waiting(t *testing.T) (n *soloNode, check func(*Call) (*Decision, error), decide func()) {
	n = newSoloNode(t)
	check = func(c *Call) (*Decision, error) {
		d := new(Decision)
		return d, n.e.Check(t.Context(), c, d)
	}
	n.commit(fsm.AdmitNode{Name: "n2", Addr: "y"})
	n.commit(fsm.BootNode{Node: 2, Boot: 1})
	n.commit(fsm.Reconcile{Parts: []schema.Part{{Node: 2, Boot: 1, Asks: []schema.Ask{{Budget: n.tokens(), NeedSum: 500}}}}})
	return n, check, func() {
		n.commit(fsm.Reconcile{Parts: []schema.Part{{Node: 2, Boot: 1, Releases: []schema.Release{{Seq: 1, Budget: n.tokens(), Amount: 1_000}}}}})
	}
}

func TestACheckWaitsAsLongAsItsCallerSays(t *testing.T) {
	inSim(t, func(t *testing.T) {
		_, check, decide := waiting(t)
		tokens := schema.Quantity{Capability: schema.CapTokens, Amount: 600}
		for _, wait := range []int64{NoWait, 20} {
			c := callFor([]string{"alice"}, 60_000, tokens)
			c.Wait = wait
			if _, err := check(c); !errors.Is(err, errUndecided) {
				t.Errorf("wait %d: %v, want %v", wait, err, errUndecided)
			}
		}
		time.AfterFunc(100*time.Millisecond, decide)
		if d, err := check(callFor([]string{"alice"}, 60_000, tokens)); err != nil || !d.Allowed {
			t.Errorf("decided within a second: %+v, %v", d, err)
		}
	})
}

// Who is told that an account is frozen, or a key revoked, is told that nobody gets in any more.
func TestACheckThatWaitedIsDecidedByWhatHoldsThen(t *testing.T) {
	for _, ttl := range []int64{0, 60_000} {
		inSim(t, func(t *testing.T) {
			n, check, decide := waiting(t)
			time.AfterFunc(50*time.Millisecond, func() {
				n.commit(fsm.FreezeAccount{ID: "acme", Frozen: true})
				decide()
			})
			d, err := check(callFor([]string{"alice"}, ttl, schema.Quantity{Capability: schema.CapTokens, Amount: 600}))
			if err != nil || d.Code != CodeAccountFrozen {
				t.Errorf("%s, %v, want %s", d.Code, err, CodeAccountFrozen)
			}
		})
	}
}

// A hold of an API key that grows is looked at once more in the same way: the key still counts.
func TestAHoldThatWaitedToGrowIsStillThatOfItsKey(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n, check, decide := waiting(t)
		n.commit(makeKey("acme", "alice", "key_1", 1))
		secret, _ := testSecret(1)
		d, err := check(&Call{Key: []byte(secret), Usage: []Usage{{Capability: []byte(schema.CapTokens), Amount: 1}}, ReserveTTL: 60_000})
		if err != nil || !d.Allowed {
			t.Fatalf("%s, %v", d.Code, err)
		}
		id, _ := hold.ParseID(d.Reservation[:d.ReservationN])
		time.AfterFunc(50*time.Millisecond, func() {
			n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "alice", Type: "user", Name: "another"}}})
			decide()
		})
		reply, err := n.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000, Add: []schema.Quantity{toks(600)}})
		if err != nil || reply.ExpiresAt == 0 {
			t.Errorf("%+v %+v, %v, want it to grow", reply, reply.Refusal, err)
		}
	})
}

func TestANodeThatStopsKeepsNobodyWaiting(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n, check, _ := waiting(t)
		time.AfterFunc(50*time.Millisecond, func() { _ = n.e.Drain(t.Context()) })
		c := callFor([]string{"alice"}, 60_000, schema.Quantity{Capability: schema.CapTokens, Amount: 600})
		c.Wait = MaxWait.Milliseconds()
		if _, err := check(c); !errors.Is(err, errDraining) {
			t.Errorf("%v, want %v", err, errDraining)
		}
	})
}

func TestAGrowthThatOnlyLacksALeaderSaysSoInTheWordsThatGatewaysKnow(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, _ uint64) {
		own, foreign := s.node(2).abandonedFor("a", 1, 2*time.Minute), s.node(1).abandonedFor("b", 1, 2*time.Minute)
		s.settle()
		s.node(1).kill()
		s.elect(0)
		time.Sleep(time.Second)
		for _, id := range []hold.ID{own, foreign} {
			for _, nd := range s.nodes[1:] {
				_, err := nd.e.Extend(t.Context(), id, &ExtendRequest{Account: simAccount, TTLMS: 600_000})
				if err == nil || !strings.Contains(err.Error(), "this node has had no leader") {
					t.Errorf("%s: %v", id, err)
				}
			}
		}
	})
}

func TestAMissingLeaseIsReportedInTheWordsThatGatewaysKnow(t *testing.T) {
	for err, words := range map[error]string{errUndecided: "did not decide within wait_ms", errInDoubt: "is with a node that is down"} {
		if !strings.Contains(err.Error(), words) {
			t.Errorf("%q lacks %q", err, words)
		}
	}
}

func TestAnUndecidedCallHasAReason(t *testing.T) {
	for err, want := range map[error]string{errLeaderless: "no_leader", errUndecided: "timeout", errInDoubt: "lease_unreachable", errQueueFull: "timeout", errCrowded: ""} {
		forwarded := fmt.Errorf("%w: ask another node: %w", ErrUnavailable, err)
		if own, other := UnavailableReason(err), UnavailableReason(forwarded); own != want || other != want {
			t.Errorf("%v has the reasons %q and %q, want %q", err, own, other, want)
		}
	}
}

func TestFarNodesDecideWhatOnlyTheLeaderKnows(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		s.far.Store(int64(MaxRoundTrip))
		time.Sleep(time.Second)
		nd := s.node(2)
		c, d := callFor([]string{"alice"}, 60_000, schema.Quantity{Capability: schema.CapRequests, Amount: 200}), new(Decision)
		c.Account, c.Wait = []byte(simAccount), NoWait
		if err := nd.now().Check(t.Context(), c, d); err != nil || !d.Allowed {
			t.Errorf("more than the lease, without waiting: %+v, %v", d, err)
		}
		time.Sleep(2 * time.Second)
		c.Wait, c.Usage[0].Amount = MaxWait.Milliseconds(), 800
		if d.Reset(); nd.now().Check(t.Context(), c, d) != nil || !d.Allowed {
			t.Errorf("the rest, which others have to give back: %+v", d)
		}
	})
}

func TestACheckIsCountedOnceByWhatItNeeded(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		counted := func(what string, want [3]uint64) {
			t.Helper()
			c := nd.now().Stats()
			if got := [...]uint64{c.Local.Swap(0), c.Waited.Swap(0), c.Drawn.Swap(0)}; got != want {
				t.Errorf("%s: local, waited and drawn are %v, want %v", what, got, want)
			}
		}
		nd.mustReserve(1)
		counted("from the lease", [3]uint64{1, 0, 0})
		nd.mustReserve(999)
		counted("a row, after the others' leases came back", [3]uint64{0, 0, 1})
		s.settle()
		nd.mustRefuse(1)
		counted("refused after catching up", [3]uint64{0, 1, 0})
		s.commit(access.Body(access.PutPolicy{Policy: access.Policy{ID: "p", Account: simAccount,
			RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 5, Every: "minute", Burst: 5}}}}))
		s.commit(access.Body(access.BindPolicy{Account: simAccount, ID: "p", Entities: []string{"alice"}}))
		s.assign("team", 1_000_000, schema.EveryNever)
		time.Sleep(time.Second)
		nd.mustDecide(1, 0)
		counted("the leader's word on a rate limit", [3]uint64{0, 1, 0})
	})
}

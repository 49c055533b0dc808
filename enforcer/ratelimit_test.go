package enforcer

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// limited has a node decide a call of alice that limits count, and returns what it decided.
func (nd *simNode) limited(ttl int64, limits ...rate.Limit) (*Decision, error) {
	e, d := nd.now(), new(Decision)
	c := &Call{
		Account: []byte(simAccount), Entities: [][]byte{[]byte("alice")}, ReserveTTL: ttl,
		Usage: []Usage{{Capability: []byte(schema.CapRequests), Amount: 1}},
	}
	if err := e.Ready(); err != nil {
		return d, err
	}
	sc, at := getScratch(), time.Now()
	defer putScratch(sc)
	ap, err := e.read(e.catalog.Load(), c, sc)
	if err != nil {
		return d, err
	}
	if err := sc.match(e); err != nil {
		return d, err
	}
	for i, l := range limits {
		claim := rate.Claim{Pool: e.rates.node.Pool(rate.KeyOf(fmt.Sprint(i)), l), Amount: 1, Final: !l.Permits()}
		if l.Permits() {
			claim.Life = ttl
		}
		sc.claims = append(sc.claims, claim)
		sc.claimed = append(sc.claimed, claimed{&bound{rules: &rules{Policy: new(access.Policy)}}, &limiter{limit: l}})
	}
	d.Code = CodeOK
	err = e.decideLimited(context.Background(), c, d, sc, ap, at)
	return d, err
}

func (d *Decision) reservation() string { return string(d.Reservation[:d.ReservationN]) }

func TestAPermitComesBackHoweverItsCallEnds(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		permits := rate.Limit{Burst: 2, Version: 1}
		take := func(n int) string {
			t.Helper()
			d, err := s.node(lease.NodeNum(n)).limited(60_000, permits)
			if err != nil || !d.Allowed {
				t.Fatalf("node %d: %+v, %v", n, d, err)
			}
			return d.reservation()
		}
		full := func(when string) {
			t.Helper()
			for _, nd := range s.nodes {
				if d, err := nd.limited(60_000, permits); err != nil || d.Code != CodeRateLimited {
					t.Fatalf("%s: node %d: %+v, %v", when, nd.num, d, err)
				}
			}
		}
		a, b := take(1), take(2)
		full("two calls run")
		s.node(2).set(&s.node(2).slowRate, true) // so that the release is applied before the leader has the permit
		if _, err := s.node(2).now().Release(t.Context(), mustResID(t, b), ""); err != nil {
			t.Fatal(err)
		}
		take(1) // at once, where the leader is
		s.node(2).set(&s.node(2).slowRate, false)
		full("one was released, one taken")
		if err := s.node(1).ingest("evt-1", 1, a); err != nil {
			t.Fatal(err)
		}
		take(1)
		full("one was settled, one taken")
		time.Sleep(61 * time.Second)
		take(2)
		take(2)
		full("all have expired, two taken")
	})
}

func mustResID(t *testing.T, text string) hold.ID {
	t.Helper()
	id, ok := hold.ParseID([]byte(text))
	if !ok {
		t.Fatalf("no reservation: %q", text)
	}
	return id
}

func TestAPermitSurvivesTheProcessThatGaveItOut(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		permits := rate.Limit{Burst: 2, Version: 1}
		holder, other := s.node(2), s.node(3)
		var held string
		for range 2 {
			d, err := holder.limited(30_000, permits)
			if err != nil || !d.Allowed {
				t.Fatalf("%+v, %v", d, err)
			}
			held = d.reservation()
		}
		full := func(when string) {
			t.Helper()
			if d, err := other.limited(30_000, permits); err != nil || d.Code != CodeRateLimited {
				t.Fatalf("%s: %+v, %v", when, d, err)
			}
		}
		full("two calls run")
		holder.kill()
		time.Sleep(time.Second)
		full("the process that admitted them is dead")
		holder.start()
		holder.awaitReady()
		time.Sleep(time.Second)
		full("it is back")
		s.elect(3)
		time.Sleep(time.Second)
		full("there is another leader")
		if _, err := other.now().Release(t.Context(), mustResID(t, held), ""); err != nil {
			t.Fatal(err)
		}
		if d, err := other.limited(1_000, permits); err != nil || !d.Allowed {
			t.Fatalf("one was released: %+v, %v", d, err)
		}
		full("and taken")
		holder.kill()
		time.Sleep(35 * time.Second)
		for range 2 {
			if d, err := other.limited(30_000, permits); err != nil || !d.Allowed {
				t.Fatalf("a dead node's calls have ended: %+v, %v", d, err)
			}
		}
	})
}

func TestCallsWithTwoRateLimitsAllocateNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	s := newSim(t, 1, 1)
	defer s.close()
	s.deep(5, schema.CapRequests, schema.CapTokens)
	const plenty = 1 << 40
	s.commit(access.Body(access.PutPolicy{Policy: access.Policy{ID: "fast", Account: simAccount, RateLimits: []access.RateLimit{
		{Capability: schema.CapRequests, Limit: plenty, Every: "second", Burst: plenty},
		{Capability: schema.CapTokens, Limit: plenty, Every: "minute", Burst: plenty},
	}}}))
	s.commit(access.Body(access.BindPolicy{Account: simAccount, ID: "fast", Entities: []string{"l5"}}))
	s.settle()
	e := s.node(1).e
	var d Decision
	for _, ttl := range []int64{0, 60_000} {
		c := callFor([]string{"l5"}, ttl, reqs(1), toks(100))
		run := func() {
			d.Reset()
			if err := e.Check(t.Context(), c, &d); err != nil || !d.Allowed {
				t.Fatalf("%+v, %v", d, err)
			}
		}
		for range 2_000 {
			run()
		}
		e.expireAll() // what has been is reused
		if n := leastAllocs(run); n != 0 {
			t.Errorf("ttl %d: %v allocations", ttl, n)
		}
	}
	s.commit(access.Body(access.PutPolicy{Policy: access.Policy{ID: "fast", Account: simAccount, Concurrent: 1}}))
	s.settle()
	for _, want := range []Code{CodeOK, CodeRateLimited} { // the policy does count these calls
		d.Reset()
		if err := e.Check(t.Context(), callFor([]string{"l5"}, 60_000, reqs(1)), &d); err != nil || d.Code != want || d.RetryAfter > 0 == d.Allowed {
			t.Errorf("%s, again after %d ms, %v; want %s", d.Code, d.RetryAfter, err, want)
		}
	}
}

func TestANodeThatCannotAskNeverSaysThatALimitIsReached(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		nd := s.node(2)
		nd.set(&nd.cut, true)
		for range 30 {
			time.Sleep(200 * time.Millisecond)
			if d, _ := nd.limited(0, rate.Limit{Amount: 60, Every: 60_000, Burst: 60, Version: 1}); d.Code == CodeRateLimited {
				t.Fatalf("a limit that nobody has reached: %+v", d)
			}
		}
	})
}

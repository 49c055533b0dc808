package rate

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// take has a host take an amount of a limit now, asking the leader if need be.
func (w *world) take(i, limit int, amount int64) (ok bool, wait int64) {
	w.t.Helper()
	return w.claim(i, limit, Claim{Amount: amount, Final: true})
}

// claim is take for any kind of claim.
func (w *world) claim(i, limit int, c Claim) (ok bool, wait int64) {
	w.t.Helper()
	h := w.hosts[i]
	c.Pool = w.pool(i, limit)
	claims := []Claim{c}
	asked := h.node.Asked()
	for range callWait {
		if h.node.Take(claims, asked, w.now) < 0 {
			Spend(claims)
			return true, 0
		}
		if wait, refused := claims[0].Pool.Refused(&claims[0], asked, w.now); refused {
			return false, wait
		}
		h.node.Want(&claims[0])
		h.again = true
		w.step()
		h.node.Unwant(&claims[0])
	}
	w.t.Fatalf("node %d, limit %d: neither taken nor refused", i, limit)
	return false, 0
}

// drain takes single tokens until one is refused, and returns how many there were.
func (w *world) drain(i, limit int) (n int64) {
	for ok := true; ok; n++ {
		ok, _ = w.take(i, limit, 1)
	}
	return n - 1
}

func TestAWaitThatIsToldIsLongEnoughAndNoLonger(t *testing.T) {
	w := newWorld(t, 1, 3, perMinute(60), perMinute(6))
	w.run(300, nil)
	for limit, every := range []int64{1_000, 10_000} {
		w.drain(0, limit)
		w.run(every/2, nil)
		_, wait := w.take(1, limit, 1)
		if wait <= 0 || wait > every {
			t.Fatalf("a token each %d ms, wait %d ms", every, wait)
		}
		w.run(wait-20, nil)
		if ok, _ := w.take(2, limit, 1); ok {
			t.Errorf("a token each %d ms: there was one %d ms before the time that was told", every, 20)
		}
		w.run(20, nil)
		if ok, wait := w.take(1, limit, 1); !ok {
			t.Errorf("a token each %d ms: none when the time had come, wait another %d ms", every, wait)
		}
	}
}

func TestUseThatIsKnownAfterwardsIsOwedByTheBucket(t *testing.T) {
	w := newWorld(t, 1, 3, Limit{Amount: 600, Every: 60_000, Burst: 1_000, Version: 1})
	w.run(300, nil)
	if ok, _ := w.take(0, 0, 100); !ok {
		t.Fatal("an estimate of 100 of 1000 was refused")
	}
	w.hosts[0].pools[0].Charge(1_100) // 1200 in all
	w.run(200, nil)
	if ok, wait := w.take(1, 0, 1); ok || wait < 19_500 || wait > 20_500 {
		t.Errorf("200 are owed and 10 come back in a second: admitted %v, wait %d ms", ok, wait)
	}
	w.hosts[0].pools[0].Charge(1 << 40)
	w.run(2*wordLasts, nil)
	if _, wait := w.take(1, 0, 1); wait < 59_000 || wait > 60_500 {
		t.Errorf("a debt is one limit at most: wait %d ms", wait)
	}
	w.run(60_500, nil)
	if ok, _ := w.take(1, 0, 1); !ok {
		t.Error("a minute later the debt is not paid")
	}
}

func TestAnEstimateThatWasTooHighComesBack(t *testing.T) {
	w := newWorld(t, 1, 3, Limit{Amount: 1, Every: 3_600_000, Burst: 1_000, Version: 1})
	w.run(300, nil)
	if ok, _ := w.take(0, 0, 1_000); !ok {
		t.Fatal("a full bucket was refused")
	}
	w.hosts[0].pools[0].Charge(-900)
	w.run(200, nil)
	if ok, _ := w.take(2, 0, 880); !ok { // the first node keeps a little
		t.Error("what was not used is not there")
	}
	if ok, _ := w.take(2, 0, 21); ok {
		t.Error("more came back than was not used")
	}
}

func TestAnEditedLimitKeepsItsBucket(t *testing.T) {
	w := newWorld(t, 1, 3, perMinute(60))
	w.run(300, nil)
	if n := w.drain(0, 0); n < 59 {
		t.Fatalf("%d of 60", n)
	}
	w.limits[0] = Limit{Amount: 600, Every: 60_000, Burst: 600, Version: 2}
	if n := w.drain(1, 0) + w.drain(0, 0); n < 540 || n > 545 { // ten come back in a second
		t.Errorf("60 were used, and a raise to 600 gave %d calls", n)
	}
	w.run(60_000, nil)
	w.limits[0] = Limit{Amount: 10, Every: 60_000, Burst: 10, Version: 3}
	w.pool(0, 0) // one node has heard of it
	w.run(200, nil)
	if n := w.drain(1, 0) + w.drain(2, 0); n > 10 {
		t.Errorf("after a cut to 10: %d calls", n)
	}
}

func TestAnEditedLimitKeepsWhatWasUsed(t *testing.T) {
	daily := func(n int64, version uint64) Limit {
		return Limit{Amount: n, Every: 86_400_000, Burst: n, Version: version}
	}
	dice := rand.New(rand.NewPCG(1, 1))
	for i := range 60 {
		before, after := 1+dice.Int64N(200), 1+dice.Int64N(200)
		used := 1 + dice.Int64N(before)
		w := newWorld(t, 1, 3, daily(before, 1))
		w.run(300, nil)
		w.take(1, 0, used)
		w.run(2*copyEvery, nil)
		w.limits[0] = daily(after, 2)
		w.pool(1, 0)
		var unreported int64 // what a node gives back between two leaders counts as used
		if i%2 == 0 {        // the next leader has copies from before the edit
			w.crash(0)
			w.elect(1)
			unreported = before / (3 * idleShare)
		}
		w.run(2*copyEvery, nil)
		got, want := w.drain(2, 0)+w.drain(1, 0), max(0, after-used)
		if kept := after / (3 * idleShare); got < want-unreported || got > max(want, kept) {
			t.Errorf("case %d: %d of %d were used, and a limit of %d admits %d, want %d", i, used, before, after, got, want)
		}
	}
}

func TestUndoingACutKeepsWhatTheCutHasCounted(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 1))
	for range 30 {
		limit := Limit{Amount: 100, Every: 86_400_000, Burst: 100, Version: 1}
		used := 20 + dice.Int64N(81)
		cut := 1 + dice.Int64N(used)
		w := newWorld(t, 1, 3, limit)
		w.run(300, nil)
		w.take(1, 0, used)
		w.run(2*copyEvery, nil)
		w.limits[0] = Limit{Amount: cut, Every: limit.Every, Burst: cut, Version: 2}
		used += w.drain(1, 0)
		w.run(2*copyEvery, nil)
		limit.Version = 3
		w.limits[0] = limit
		counted := min(used, 2*cut) // its burst, and a debt of one period
		if got := w.drain(2, 0) + w.drain(1, 0); got != 100-counted {
			t.Errorf("%d of 100 were used; after a cut to %d and back, %d are admitted", used, cut, got)
		}
	}
}

func TestACutLeavesADebtOfOnePeriodAtMost(t *testing.T) {
	w := newWorld(t, 1, 3, Limit{Amount: 6_000, Every: 5_000, Burst: 6_000, Version: 1})
	w.run(300, nil)
	w.take(1, 0, 6_000)
	w.limits[0] = Limit{Amount: 10, Every: 5_000, Burst: 10, Version: 2}
	if ok, wait := w.take(2, 0, 1); ok || wait > 5_500 {
		t.Errorf("admitted %v, wait %d ms", ok, wait)
	}
	w.run(11_000, nil)
	w.crash(0)
	w.elect(1)
	w.run(400, nil)
	if n := w.drain(2, 0); n != 10 {
		t.Errorf("two periods later, a new leader admits %d of 10", n)
	}
}

// The memory of a leader dies with it; what the nodes have copies of does not.
func TestANewLeaderKnowsWhatWasUsed(t *testing.T) {
	daily := Limit{Amount: 1_000, Every: 86_400_000, Burst: 1_000, Version: 1}
	w := newWorld(t, 1, 3, daily, daily, daily)
	w.run(5_000, nil)
	w.drain(1, 0) // and everything about it is forgotten but the copies
	w.run(60_000, nil)
	w.drain(0, 1)
	w.crash(0)
	w.run(1_000, nil)
	w.elect(1)
	w.run(400, nil)
	if n := w.drain(2, 0); n > 1 {
		t.Errorf("a limit that was used up a minute ago: %d calls", n)
	}
	if n := w.drain(2, 1); n > 1 {
		t.Errorf("one that the lost leader's node had just used up: %d calls", n)
	}
	if n := w.drain(2, 2); n < 950 {
		t.Errorf("one that nobody has used: %d calls of 1000", n)
	}
	w.start(0) // and so on, until no process of before is left
	w.run(3_000, nil)
	w.crash(1)
	w.elect(0)
	w.start(1)
	w.run(3_000, nil)
	w.crash(2)
	w.start(2)
	w.run(3_000, nil)
	for limit := range 3 {
		if n := w.drain(1, limit); n > 51 {
			t.Errorf("limit %d after all nodes were restarted, one after the other: %d calls", limit, n)
		}
	}
}

func TestANewLeaderGivesNoPermitBeforeEveryLiveNodeHasReported(t *testing.T) {
	w := newWorld(t, 1, 3, Limit{Burst: 4, Version: 1})
	w.run(300, nil)
	for range 4 {
		w.call(2, 60_000, nil, 0)
	}
	w.run(50, nil)
	if w.live[0] != 4 {
		t.Fatalf("%d of 4 calls run", w.live[0])
	}
	w.mute = 2 // host 2 lives, and its reports do not arrive
	w.elect(1)
	w.run(1_000, func() { w.call(1, 60_000, nil, 0) })
	if w.live[0] > 4 {
		t.Errorf("%d calls run, the limit is 4", w.live[0])
	}
	if w.results["refused"] > 0 {
		t.Errorf("%d calls were refused by a leader that could not know", w.results["refused"])
	}
}

func TestIdleBucketsAreForgotten(t *testing.T) {
	w := newWorld(t, 1, 3, perMinute(60), Limit{Burst: 4, Version: 1})
	w.run(300, nil)
	for i := range w.hosts {
		w.call(i, 50, nil, 0, 1)
	}
	w.run(keepTokens+60_000, nil)
	for i, h := range w.hosts {
		if len(h.node.pools) != 0 {
			t.Errorf("node %d keeps %d pools", i, len(h.node.pools))
		}
	}
	for i, h := range w.hosts {
		if len(h.node.buckets) != 0 {
			t.Errorf("node %d counts buckets that it does not know: %v", i, h.node.buckets)
		}
	}
	if n := len(w.leader.buckets); n != 0 {
		t.Errorf("the leader keeps %d buckets", n)
	}
	if n := w.drain(2, 0); n < 59 {
		t.Errorf("then there are %d of 60", n)
	}
}

// A node that is cut off goes on at its share of the limit. That is the one way to pass a window's bound.
func TestANodeWithoutALeaderGoesOnAtItsShare(t *testing.T) {
	limit := perMinute(6_000) // a hundred a second
	w := newWorld(t, 1, 3, limit)
	load := func() {
		for i := range w.hosts {
			w.call(i, 0, nil, 0)
		}
	}
	w.run(70_000, load)
	w.hosts[2].cut = true
	w.run(aloneAfter+500, load)
	from := w.now
	alone := 0
	w.run(3_000, func() {
		w.call(2, 0, func(r string) {
			if r == "ok" {
				alone++
			}
		}, 0)
	})
	if alone < 90 || alone > 105 {
		t.Errorf("a third of 300 in %d ms: %d admitted", w.now-from, alone)
	}
	w.hosts[2].cut = false
	w.run(300, nil)
	before := w.results["ok"]
	w.run(10_000, load)
	if got := w.results["ok"] - before; got > 1_000+30+300-alone+20 {
		t.Errorf("what it made alone is not charged: %d admitted in the 10 s after", got)
	}
}

// Whether the names are in use or were used earlier in the day, a tenant has MaxOwn buckets at most.
func TestATenantWithEverNewNamesLeavesRoomForOthers(t *testing.T) {
	daily := Limit{Amount: 10, Every: 86_400_000, Burst: 10, Version: 1}
	crowded, second, other := KeyOf("acme", "first"), KeyOf("acme", "second"), KeyOf("other")
	name := func(i int) []byte { return fmt.Append(nil, "member ", i) }
	n := NewNode(1, 1)
	for i := range MaxOwn / 2 {
		n.PoolFor(crowded, name(i), daily)
	}
	n.keep(0, []Copy{{Key: crowded.For(name(0)), Limit: daily, Term: 1}}) // of one that is in use
	for i := MaxOwn / 2; i < MaxOwn; i++ {
		n.keep(0, []Copy{{Key: crowded.For(name(i)), Limit: daily, Term: 1}})
	}
	shared := n.Pool(crowded, daily)
	for _, i := range []int{MaxOwn, MaxOwn + 1} {
		if n.PoolFor(crowded, name(i), daily) != shared {
			t.Errorf("name %d has a bucket of its own", i)
		}
	}
	for _, i := range []int{0, MaxOwn - 1} {
		if n.PoolFor(crowded, name(i), daily) == shared {
			t.Errorf("name %d has lost its bucket", i)
		}
	}
	if n.PoolFor(second, name(0), daily) != n.Pool(second, daily) {
		t.Error("another policy of the tenant has room for new names")
	}
	if n.PoolFor(other, name(0), daily) == n.Pool(other, daily) {
		t.Error("another tenant's member has no bucket of its own")
	}
	n.dropCopies(daily.Every) // when those of yesterday are full again
	if n.PoolFor(crowded, name(MaxOwn), daily) == shared {
		t.Error("a new name shares a bucket although there is room again")
	}
}

func TestTakingTwoLimitsAllocatesNothing(t *testing.T) {
	w := newWorld(t, 1, 1, Limit{Amount: 1 << 40, Every: 1_000, Burst: 1 << 40, Version: 1}, Limit{Amount: 1 << 40, Every: 1_000, Burst: 1 << 40, Version: 1})
	w.run(300, nil)
	for i := range 2 {
		w.take(0, i, 1<<39)
		w.hosts[0].pools[i].free.Add(1 << 30)
	}
	n, place, member := w.hosts[0].node, key(1), []byte("alice@acme.test")
	claims := make([]Claim, 0, 2)
	if allocs := testing.AllocsPerRun(1_000, func() {
		claims = append(claims[:0], Claim{Pool: w.hosts[0].pools[0], Amount: 1}, Claim{Pool: w.hosts[0].pools[1], Amount: 1})
		if n.Take(claims, n.Asked(), w.now) >= 0 {
			t.Fatal("no room")
		}
		Spend(claims)
		if n.PoolFor(place, member, w.limits[1]) == w.hosts[0].pools[1] {
			t.Fatal("a member has no bucket of its own")
		}
	}); allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
}

func TestAReportThatIsRepeatedDrawsItsTokensOnce(t *testing.T) {
	w := newWorld(t, 1, 3, perMinute(10))
	w.run(300, nil)
	w.take(1, 0, 1)
	w.run(300, nil)
	n, claim := w.hosts[1].node, Claim{Pool: w.pool(1, 0), Amount: 1}
	n.Want(&claim)
	for try := range 5 {
		n.Lost()
		a := w.leader.Answer(w.now, w.live0(), n.Report(w.now, 3, false))
		if a.Items[0].Level != 8 || len(a.Copies) == 0 {
			t.Fatalf("try %d for the second of 10 tokens: %d are left, with %d copies", try, a.Items[0].Level, len(a.Copies))
		}
	}
}

func TestACallerWhoComesBackFindsAToken(t *testing.T) {
	w := newWorld(t, 1, 3, perMinute(60))
	w.run(300, nil)
	w.take(1, 0, 1)
	for _, pause := range []int64{20_000, 60_000} {
		w.run(pause, nil)
		before := w.now
		if ok, _ := w.take(1, 0, 1); !ok || w.now != before {
			t.Errorf("after %d ms: admitted %v, within %d ms", pause, ok, w.now-before)
		}
	}
}

func TestALargeCallFindsWhatIdleNodesHadOfAnEstimatedAmount(t *testing.T) {
	w := newWorld(t, 1, 3, Limit{Amount: 600_000, Every: 86_400_000, Burst: 600_000, Version: 1})
	w.run(300, nil)
	for i, amount := range []int64{500_000, 10, 10} {
		w.claim(i, 0, Claim{Amount: amount})
	}
	w.run(2*forgetAfter, nil)
	if ok, wait := w.claim(0, 0, Claim{Amount: 99_000}); !ok {
		t.Errorf("99,000 of the last 99,980 are refused for %d ms", wait)
	}
}

func TestIdleTokensComeBackWhenTheyAreNeeded(t *testing.T) {
	daily := Limit{Amount: 6_000, Every: 86_400_000, Burst: 6_000, Version: 1}
	w := newWorld(t, 1, 3, daily, perMinute(6_000))
	w.run(300, nil)
	w.take(1, 0, 1)
	w.take(1, 1, 1)
	w.run(2*forgetAfter, nil)
	w.take(2, 0, 5_800)
	w.limits[1] = Limit{Amount: 10, Every: 1_000, Burst: 10, Version: 2}
	w.take(2, 1, 1)
	w.run(3*copyEvery, nil)
	if n := w.drain(2, 0); n < 199 {
		t.Errorf("%d of the last 199 of a day", n)
	}
	if n := w.drain(2, 1); n < 10 {
		t.Errorf("after a cut from 6000 to 10: %d calls", n)
	}
}

func TestAnIdleNodeKeepsOnlyItsShareOfALimitThatWasCut(t *testing.T) {
	const day = 86_400_000
	w := newWorld(t, 1, 3, Limit{Amount: 6_000, Every: day, Burst: 6_000, Version: 1})
	w.run(300, nil)
	w.take(1, 0, 1)
	w.run(2*forgetAfter, nil)
	w.limits[0] = Limit{Amount: 300, Every: day, Burst: 300, Version: 2}
	w.take(2, 0, 1)
	w.run(3*copyEvery, nil)
	if kept, share := w.hosts[1].pools[0].free.Load(), int64(300/(3*idleShare)); kept != share {
		t.Errorf("after a cut from 6000 to 300, the idle node keeps %d, want %d", kept, share)
	}
}

func TestABucketDoesNotRefillWhatANodeStillHas(t *testing.T) {
	w := newWorld(t, 1, 3, Limit{Amount: 1_000, Every: 1_000, Burst: 100, Version: 1})
	w.run(300, nil)
	n, claims := w.hosts[1].node, []Claim{{Pool: w.pool(1, 0), Amount: 100}}
	n.Want(&claims[0])
	w.run(3*Tick, nil)
	if verdict, _, _ := n.Decide(claims, 0, w.now); verdict != Taken {
		t.Fatal("a full bucket was refused")
	}
	Spend(claims)
	if ok, _ := w.take(1, 0, 50); ok {
		t.Error("150 pass at once, and the burst is 100")
	}
}

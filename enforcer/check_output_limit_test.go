package enforcer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// With the model small, an input token costs 1 and an output token 2.
const limitedCall = `"model":"small","usage":{"input_tokens":10,"output_tokens":%d},"output_limit":%d,"reserve_ttl_ms":60000,"on_expiry":{"event_id":%q}`

func TestBudgetsHoldTheOutputLimitAndExpiryChargesTheEstimate(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		n, random := pricedNode(t, schema.LatestVersion), rand.New(rand.NewPCG(seed, 0))
		estimate, limit := 1+random.Int64N(300), 400+random.Int64N(1200)
		a := n.checkOf(fmt.Sprintf(limitedCall, estimate, limit, "e"))
		if a.json["output_limit_reserved"] != true {
			t.Fatalf("seed %d: %s", seed, a.text)
		}
		id := a.json["reservation"].(string)
		for step := range 5 {
			if held, want := n.heldUSD(), 10+2*max(estimate, limit); held != want {
				t.Fatalf("seed %d, step %d: an estimate of %d with the limit %d holds %d, want %d", seed, step, estimate, limit, held, want)
			}
			if step == 2 && seed%2 == 0 {
				n.stop()
				n.start()
			}
			add := 1 + random.Int64N(400)
			estimate += add
			if a := n.post("/v1/reservations/"+id+"/extend", fmt.Sprintf(`{"ttl_ms":60000,"add":{"output_tokens":%d}}`, add)); a.json["allowed"] != true {
				t.Fatalf("seed %d, step %d: %s", seed, step, a.text)
			}
		}
		if got := usd(n.expire(id, "e")); got != 10+2*estimate {
			t.Errorf("seed %d: an estimate of %d with the limit %d is charged %d on expiry", seed, estimate, limit, got)
		}
		n.verified()
	}
}

func TestAFirstCallUnderADefaultKeepsItsEstimate(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	each := defaultOf("", "end_user", 10)
	each.Default.Account = "acme"
	n.commit(each)
	a := n.checkOf(fmt.Sprintf(limitedCall, 100, 1000, "e") + `,"subjects":{"end_user":"ada"}`)
	if held := n.heldUSD(); a.json["output_limit_reserved"] != true || held != 2010 {
		t.Fatalf("it holds %d, want 2010: %s", held, a.text)
	}
	if got := usd(n.expire(a.json["reservation"].(string), "e")); got != 210 {
		t.Errorf("it is charged %d on expiry, want 210", got)
	}
}

func TestAnOutputLimitIsReservedOnlyWhereItIsNeeded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		usd    int64
		policy access.Policy
		want   []bool // for each of several calls
	}{
		"near":             {usd: 100_000, want: []bool{true}},
		"far":              {usd: 3_000_000, want: slices.Repeat([]bool{false}, 20)},
		"far until a rush": {usd: 3_000_000, want: append(slices.Repeat([]bool{false}, 29), true)},
		"strict":           {usd: 100_000, policy: access.Policy{ID: "p", Strict: true}, want: []bool{false}},
		"full":             {usd: 100_000, policy: access.Policy{ID: "p", FullHold: true}, want: []bool{false}},
	} {
		n := newSoloNodeAt(t, schema.LatestVersion)
		n.commit(prices(t, lineup, 0))
		n.assign("team", schema.CapUSD, c.usd, schema.EveryMonth, schema.Hard)
		n.assign("team", schema.CapTokens, 1_000_000_000, schema.EveryMonth, schema.Hard) // its 100 requests are near, but no output uses them up
		if c.policy.ID != "" {
			n.policies(map[string][]string{"p": {"team"}}, c.policy)
		}
		var got []bool
		for i := range c.want {
			a := n.checkOf(fmt.Sprintf(limitedCall, 100, 1000, fmt.Sprint("e", i)))
			got = append(got, a.json["output_limit_reserved"] == true)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the limits that are reserved: %v, want %v", name, got, c.want)
		}
	}
}

func TestRateLimitsCountTheEstimateOfACallThatReservesItsLimit(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.policies(map[string][]string{"p": {"team"}}, access.Policy{
		ID: "p", RateLimits: []access.RateLimit{{Capability: schema.CapTokens, Limit: 350, Every: "day"}},
	})
	for i, want := range []string{"ok", "ok", "ok", "rate_limited"} {
		if a := n.checkOf(fmt.Sprintf(limitedCall, 100, 1000, fmt.Sprint("e", i))); a.code() != want {
			t.Errorf("call %d: %s, want %s", i, a.text, want)
		}
	}
}

func TestPaddingAllocatesNothing(t *testing.T) {
	n := pricedNode(t, schema.LatestVersion)
	c := &Call{Account: []byte("acme"), Entities: [][]byte{[]byte("alice")}, Model: []byte("small"), ReserveTTL: 60_000, OutputLimit: 1000}
	c.Usage = []Usage{{Capability: []byte(schema.CapOutputTokens), Amount: 100}, {Capability: []byte(capReasoning), Amount: 100}}
	allocs := testing.AllocsPerRun(100, func() {
		sc := getScratch()
		defer putScratch(sc)
		_, err := n.e.read(n.e.catalog.Load(), c, sc)
		sc.call = c
		if err != nil || sc.match(n.e) != nil || n.e.padOutput(c, &Decision{}, sc, n.e.now()) != nil || c.Usage[1].Amount != 1000 {
			t.Fatalf("%v: %v", c.Usage, err)
		}
		c.unpad()
	})
	if allocs != 0 && !raceEnabled {
		t.Errorf("%v allocations", allocs)
	}
}

func TestCachedAudioHasItsPriceAndLinesOfTheFormerRuleVerify(t *testing.T) {
	t.Parallel()
	n := newSoloNodeAt(t, schema.LatestVersion)
	n.commit(prices(t, `{"m": {"input_cost_per_token": 1e-08, "cache_read_input_token_cost": 1e-09}}`, 0))
	const cached = `"model":"m","usage":{"input_tokens":100,"cached_tokens":100,"input_audio_tokens":100,"cached_audio_tokens":100}`
	today := n.record("today", cached)
	if got := usd(today); got != 100 {
		t.Errorf("cached audio costs %d", got)
	}
	book, err := n.e.PriceBook()
	mustDo(t, err)
	former := today.Event
	former.ID, former.Pricing = "former", nil
	former.Usage = slices.DeleteFunc(slices.Clone(former.Usage), func(q schema.Quantity) bool { return q.Capability == schema.CapUSD })
	priced := today.Event.Pricing
	pricer := schema.Pricer{Book: book, Version: priced.Version, Revision: priced.Revision, Decimals: func(string) uint8 { return 0 }, Former: true}
	mustDo(t, pricer.Price(&former))
	n.commit(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: n.e.boot.Load(), Events: []schema.Event{former}}}})
	n.verified()
	if r, err := n.m.Reprice("acme", "former", 0); err != nil || r.From != 1000 || r.To != 100 {
		t.Errorf("repricing the earlier line: %+v, %v", r, err)
	}
}

func TestAHoldExceedsNoSoftLimit(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.assign("acme", schema.CapUSD, 500, schema.EveryMonth, schema.Soft)
	for i, c := range []struct {
		estimate int
		warns    bool
	}{{100, false}, {100, false}, {300, true}} {
		a := n.checkOf(fmt.Sprintf(limitedCall, c.estimate, 1000, fmt.Sprint("e", i)))
		if warnings, _ := a.json["warnings"].([]any); a.json["output_limit_reserved"] != true || len(warnings) > 0 != c.warns {
			t.Errorf("an estimate of %d: %s", c.estimate, a.text)
		}
	}
}

func TestAPlainCheckThatHoldsKeepOutIsToldToRetry(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.assign("acme", schema.CapUSD, 2500, schema.EveryMonth, schema.Hard)
	if a := n.checkOf(fmt.Sprintf(limitedCall, 100, 1000, "e")); a.json["output_limit_reserved"] != true {
		t.Fatal(a.text)
	}
	const plain = `{"account":"acme","entities":["acme"],"usage":{"usd":%d}}`
	if a := n.post("/v1/check", fmt.Sprintf(plain, 1000)); a.json["allowed"] != false || a.json["retry_after_ms"] != 1000.0 {
		t.Errorf("a check that fits after the running call: %s", a.text)
	}
	if a := n.post("/v1/check", fmt.Sprintf(plain, 2501)); a.json["allowed"] != false || a.json["retry_after_ms"] != nil {
		t.Errorf("a check that never fits: %s", a.text)
	}
}

package producttest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// burst is calls that arrive together at one budget.
type burst struct {
	calls    int
	stream   bool
	limit    int64 // 0: the calls have none
	shortest int64 // of the responses, in tokens
	longest  int64
	pace     int64 // tokens a second
	first    time.Duration
	usd      int64 // of the budget, in nano-dollars
	goesOn   bool  // the provider bills whole responses after a disconnect
	surge    bool  // one call in three is ten times as long

	gateways      int
	earlierLength int64 // of the account's earlier calls; 0: it has none
	earlierPace   int64
	restart       bool          // of the gateways, after those calls
	crash         time.Duration // of a gateway, so long into the burst; 0: none
}

func oneOf[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func costOf(output int64) int64 {
	return promptTokens*oracle.Prices["large"].Input + output*oracle.Prices["large"].Output
}

// mostCostOf is the most that a gateway reserves for so much output.
func mostCostOf(output int64) int64 {
	return costOf(output) + (mostPromptTokens-promptTokens)*oracle.Prices["large"].Input
}

func drawBurst(random *rand.Rand) burst {
	b := burst{
		calls: oneOf(random, 30, 60, 120), stream: random.IntN(2) == 0, longest: oneOf[int64](random, 300, 600, 1500),
		pace: oneOf[int64](random, 100, 300, 600), first: oneOf[time.Duration](random, 100, 500, 4000, 12_000) * time.Millisecond,
		gateways: oneOf(random, 1, 1, 2, 3), earlierLength: oneOf[int64](random, 0, 50, 300), earlierPace: oneOf[int64](random, 100, 300),
		restart: random.IntN(4) == 0,
	}
	b.shortest = oneOf(random, b.longest, b.longest/2)
	b.limit = b.longest * oneOf[int64](random, 0, 0, 1, 2, 4, 100)
	all := int64(b.calls) * mostCostOf(b.longest)
	b.usd = oneOf(random, all*2/3, all*2/3, all*3/4, 2*all, int64(b.calls)*mostCostOf(max(b.limit, b.longest)))
	if random.IntN(6) == 0 {
		b.crash = b.first + time.Duration(random.Int64N(int64(time.Second)))
	}
	b.goesOn = random.IntN(3) == 0
	b.surge = b.limit == 0 && b.longest < 1000 && random.IntN(2) == 0
	return b
}

// burstCall is one caller, who retries when invited.
type burstCall struct {
	length   int64
	prompts  []string // one for each try
	response *httptest.ResponseRecorder
}

func (c *burstCall) isAnswered() bool {
	return c.response.Code == http.StatusOK && strings.Contains(c.response.Body.String(), `"finish_reason":"stop"`)
}

// burstRun makes calls, and can read the provider's bill for them.
type burstRun struct {
	*tenant
	burst
	running [3]atomic.Pointer[gatewayProcess]
}

func (r *burstRun) findGateways() {
	for i, name := range []string{"g1", "g2", ownGateway} {
		r.running[i].Store(r.tenant.gateways[name])
	}
}

func (r *burstRun) call(key string, gateway int, o order, body object) *burstCall {
	c := &burstCall{length: o.length}
	for began := time.Now(); time.Since(began) < 20*time.Minute; {
		try := o
		c.prompts = append(c.prompts, r.provider.expect(&try))
		body["model"], body["messages"] = plainModel, messages(c.prompts[len(c.prompts)-1])
		c.response = httptest.NewRecorder()
		func() {
			defer func() { _ = recover() }() // a gateway that has crashed breaks the connection
			request := newRequest(http.MethodPost, "/v1/chat/completions", r.keys[key].Secret, body)
			r.running[gateway].Load().ServeHTTP(c.response, request.WithContext(context.Background()))
		}()
		wait, err := strconv.Atoi(c.response.Header().Get("Retry-After-Ms"))
		if err != nil || c.response.Header().Get("X-Should-Retry") == "false" {
			break
		}
		time.Sleep(time.Duration(wait) * time.Millisecond)
	}
	return c
}

func (r *burstRun) billOf(calls ...*burstCall) (usd int64) {
	for _, c := range calls {
		for _, prompt := range c.prompts {
			if o := r.provider.books(prompt, nil); o.requests > 0 {
				usd += costOf(o.output)
			}
		}
	}
	return usd
}

func (r *burstRun) prepare() {
	price := oracle.Prices["large"]
	r.insist(http.MethodPut, "/v1/prices/overrides/"+plainModel, object{"input_cost_per_token": float64(price.Input) / 1e9, "output_cost_per_token": float64(price.Output) / 1e9}, nil)
	time.Sleep(time.Second)
	r.findGateways()
}

func (r *burstRun) play(random *rand.Rand) []*burstCall {
	r.prepare()
	var callers sync.WaitGroup
	for i := 0; i < 24*r.burst.gateways && r.earlierLength > 0; i++ {
		callers.Go(func() {
			r.call("earlier", i%r.burst.gateways, order{pace: r.earlierPace, length: r.earlierLength}, object{"stream": i%4 < 2, "max_tokens": 1000})
		})
	}
	callers.Wait()
	time.Sleep(time.Second)
	for i := 0; i < len(gatewayNames) && r.restart; i++ {
		r.tenant.crash(newStep("crash", gatewayNames[i]))
	}
	r.findGateways()

	calls := make([]*burstCall, r.burst.calls)
	for i := range calls {
		o := order{takes: r.first, pace: r.pace, length: r.shortest + random.Int64N(r.longest-r.shortest+1), goesOn: r.goesOn}
		if r.surge && i%3 == 0 {
			o.length *= 10
		}
		body := object{"stream": r.stream}
		if r.limit > 0 {
			body["max_tokens"] = r.limit
		}
		callers.Go(func() { calls[i] = r.call("k1", i%r.burst.gateways, o, body) })
	}
	if r.burst.crash > 0 {
		time.Sleep(r.burst.crash)
		r.tenant.crash(newStep("crash", "g1"))
		r.findGateways()
	}
	callers.Wait()
	time.Sleep(3 * time.Second)
	return calls
}

func (r *burstRun) judge(t *testing.T, calls []*burstCall) {
	var answered, paidFor int
	var needed, useful, atFullLimit int64
	for _, c := range calls {
		if needed += costOf(c.length); needed <= r.usd {
			paidFor++
		}
		if c.isAnswered() {
			answered++
			useful += costOf(c.length)
		}
	}
	bill, ledger := r.billOf(calls...), list[balance](r.tenant, "/balances")[0].Used
	t.Logf("%+v: %d answers of %d that the budget pays for; the bill is %s, the ledger %s", r.burst, answered, paidFor, client.Dollars(bill), client.Dollars(ledger))

	// Whatever was billed before a call arrived, its limit still fitted. So it was admitted at that limit.
	hasLimit, crashed := !r.stream && r.limit > 0 && r.limit <= 16_384, r.burst.crash > 0
	for _, c := range calls {
		if !hasLimit || crashed || r.billBefore(calls, c)+mostCostOf(r.limit) > r.usd {
			continue
		}
		if atFullLimit += r.billOf(c); r.billOf(c) > 0 && !c.isAnswered() {
			t.Errorf("a call whose limit fitted has lost its response: %d %s", c.response.Code, c.response.Body)
		}
	}
	if atFullLimit > r.usd {
		t.Errorf("the calls that were admitted at their limits cost %s", client.Dollars(atFullLimit))
	}
	if crashed {
		return
	}
	fitsAtLimits := r.limit > 0 && int64(len(calls))*mostCostOf(r.limit) <= r.usd
	if (fitsAtLimits || needed <= r.usd/2) && answered < len(calls) {
		t.Errorf("all calls fit, and %d of %d are answered", answered, len(calls))
	}
	if !r.surge && 10*useful < 9*bill {
		t.Errorf("of a bill of %s, %s have bought whole answers", client.Dollars(bill), client.Dollars(useful))
	}
	if !r.surge && 100*answered < 85*paidFor {
		t.Errorf("%d calls are answered, and the budget pays for %d", answered, paidFor)
	}

	// Only the clock tells how much a provider has made of a response in one piece that is cut.
	// Nothing tells what it makes after a disconnect.
	isGuessed := (r.goesOn || !r.stream && !hasLimit) && answered < len(calls)
	if off := max(ledger-bill, bill-ledger); !isGuessed && 20*off > bill {
		t.Errorf("the bill is %s, and the ledger has %s", client.Dollars(bill), client.Dollars(ledger))
	}
}

// billBefore returns the most that the ledger had when a call reached the provider: other calls that had arrived before,
// each at its limit if it was cut.
func (r *burstRun) billBefore(calls []*burstCall, c *burstCall) (usd int64) {
	arrived := r.provider.books(c.prompts[len(c.prompts)-1], nil).arrived
	for _, other := range calls {
		for _, prompt := range other.prompts {
			o := r.provider.books(prompt, nil)
			switch isLongBefore := o.arrived < cmp.Or(arrived, r.now())-r.first; {
			case o.requests == 0 || !isLongBefore:
			case o.output == o.length:
				usd += costOf(o.length)
			default:
				usd += mostCostOf(r.limit)
			}
		}
	}
	return usd
}

func runBurst(t *testing.T, b burst, random *rand.Rand) {
	within(t, fmt.Sprintf("key k1 kim\nkey earlier lee\nbudget k1 usd %d", b.usd), func(a *tenant) {
		r := &burstRun{tenant: a, burst: b}
		r.judge(t, r.play(random))
	})
}

func TestWhatABurstIsBilledBuysAnswers(t *testing.T) {
	t.Parallel()
	for name, b := range map[string]burst{
		"without streams": {calls: 60, limit: 600, shortest: 600, longest: 600, pace: 300, usd: 30 * mostCostOf(600), gateways: 1, earlierLength: 50, earlierPace: 100},
		"streams":         {calls: 60, stream: true, limit: 600, shortest: 600, longest: 600, pace: 300, usd: 30 * mostCostOf(600), gateways: 1, earlierLength: 50, earlierPace: 100},
		"without limits":  {calls: 60, shortest: 2000, longest: 2000, pace: 600, usd: 30 * mostCostOf(2000), gateways: 1, goesOn: true},
		"slow streams":    {calls: 30, stream: true, limit: 4000, shortest: 100, longest: 100, pace: 300, first: 8 * time.Second, usd: 150 * costOf(100), gateways: 1},
	} {
		t.Run(name, func(t *testing.T) { runBurst(t, b, rand.New(rand.NewPCG(0, 0))) })
	}
	for seed := *firstSeed; seed < *firstSeed+uint64(cmp.Or(*seeds, suite.Size(1, 30))); seed++ {
		random := rand.New(rand.NewPCG(seed, 0))
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runBurst(t, drawBurst(random), random) })
	}
}

// plainModelsMost is what plainModel writes without an output limit, by the built-in facts.
const plainModelsMost = 16_384

// lastCents is a lone caller without streams, who calls until a budget refuses.
type lastCents struct {
	limit     int64 // 0: the calls have none
	usd       int64 // of the key's budget
	firstUSD  int64 // of the first provider's; 0: it has none
	failsFrom int   // the call from which the first provider is down
	short     int   // calls that write little, before those that write all they may
	takes     time.Duration
}

func drawLastCents(random *rand.Rand) lastCents {
	c := lastCents{
		limit: oneOf[int64](random, 0, 10_000, 64_000), usd: mostCostOf(1100 + random.Int64N(oneOf[int64](random, 9000, 60_000))),
		failsFrom: oneOf(random, 0, 1, 2, 100), short: oneOf(random, 0, 1, 5), takes: oneOf(random, 0, 0, 3*time.Minute/2),
	}
	c.firstUSD = oneOf(random, 0, 0, c.usd/2, mostCostOf(20_000))
	return c
}

func (c lastCents) play(t *testing.T, r *trio, random *rand.Rand) {
	if c.firstUSD > 0 {
		r.limit(c.firstUSD)
	}
	for i := 0; ; i++ {
		r.fails = func(id string) bool { return id == trioIDs[0] && i >= c.failsFrom }
		o, body := order{takes: c.takes, pace: 2_000_000, length: cmp.Or(c.limit, plainModelsMost)}, object{}
		if i < c.short {
			o.length = 20 + random.Int64N(200)
		}
		if c.limit > 0 {
			body["max_tokens"] = c.limit
		}
		call := r.call("k1", random.IntN(2), o, body)
		if call.response.Code != http.StatusOK {
			if i == 0 || r.billOf(call) > 0 {
				t.Errorf("%+v: call %d is billed %d, and gets %s", c, i, r.billOf(call), call.response.Body)
			}
			break
		}
		written, said := r.provider.books(call.prompts[0], nil).output, call.response.Header().Get(client.HeaderOutputLimit)
		if written < o.length && said != strconv.FormatInt(written, 10) {
			t.Errorf("%+v: call %d has %d of %d tokens, and its response names the limit %q", c, i, written, o.length, said)
		}
		if written < o.length && c.firstUSD == 0 && c.usd-r.bill() >= mostCostOf(1) {
			t.Errorf("%+v: call %d is cut short, and only %d are spent", c, i, r.bill())
		}
		time.Sleep(oneOf(random, 0, time.Second))
	}
	time.Sleep(3 * time.Second)
	first, _ := r.billAt(trioIDs[0])
	if r.bill() > c.usd || c.firstUSD > 0 && first > c.firstUSD {
		t.Errorf("%+v: the bill is %d, of which %d at the first provider", c, r.bill(), first)
	}
}

// bill sums the bills of all three providers.
func (r *trio) bill() (usd int64) {
	for _, id := range trioIDs {
		one, _ := r.billAt(id)
		usd += one
	}
	return usd
}

func TestABudgetsLastCentsBuyAnAnswerAndNoMore(t *testing.T) {
	t.Parallel()
	cases := map[string]lastCents{
		"at the first provider": {limit: 10_000, usd: mostCostOf(3000), failsFrom: 100},
		"after a failure":       {usd: mostCostOf(3000)},
		"at a spare":            {limit: 10_000, usd: mostCostOf(3000), firstUSD: costOf(100), failsFrom: 100},
		"beyond the hold":       {limit: 64_000, usd: mostCostOf(40_000), failsFrom: 100, short: 3},
	}
	for seed := *firstSeed; seed < *firstSeed+uint64(cmp.Or(*seeds, suite.Size(3, 40))); seed++ {
		cases[fmt.Sprint(seed)] = drawLastCents(rand.New(rand.NewPCG(seed, 2)))
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			within(t, fmt.Sprintf("key k1 kim\nbudget k1 usd %d", c.usd), func(a *tenant) {
				c.play(t, newTrio(a, burst{}), rand.New(rand.NewPCG(uint64(c.usd), 0)))
			})
		})
	}
}

// slowCall makes a call without a stream that reaches 600 tokens, at the pace that a gateway assumes.
func (t *tenant) slowCall(gateway string, first time.Duration, limit int) *httptest.ResponseRecorder {
	return t.ask(context.Background(), t.gateways[gateway], clientAPIs["chat"], &order{takes: first, pace: 100, length: 600}, object{"max_tokens": limit})
}

func TestACrashChargesTheEstimateOfACallThatReservedItsLimit(t *testing.T) {
	for _, down := range []string{"1s", "90s"} { // the journal charges it, or the node
		t.Run(down, func(t *testing.T) {
			within(t, "key k1 kim\nbudget web usd 1000000000", func(a *tenant) {
				a.calls.Go(func() { a.slowCall("g1", time.Hour, 16_000) })
				time.Sleep(2 * time.Second)
				held := list[balance](a, "/balances")[0].Reserved
				a.calls.Go(func() { a.crash(newStep("crash", "g1").set("down", down)) })
				time.Sleep(70 * time.Second)
				if used := list[balance](a, "/balances")[0].Used; held < costOf(16_000) || used < costOf(1024) || used > mostCostOf(1024) {
					t.Errorf("%d are reserved, and %d charged", held, used)
				}
				a.calls.Wait()
			})
		})
	}
}

func TestACallWaitsOnlyWhileTheCallsInItsWayKeepSettling(t *testing.T) {
	for name, c := range map[string]struct {
		settleEvery time.Duration
		want        time.Duration
	}{"none settles": {time.Hour, 10 * time.Second}, "some settle": {8 * time.Second, 2 * time.Minute}} {
		t.Run(name, func(t *testing.T) {
			within(t, "key k1 kim\nbudget web usd 1000000000\nreserve r1 kim usd=900000000 ttl=5m", func(a *tenant) {
				began, refused := time.Now(), make(chan struct{})
				a.calls.Go(func() {
					for i := 0; ; i++ {
						select {
						case <-refused:
							return
						case <-time.After(c.settleEvery):
							a.play(fmt.Sprintf("record e%d kim usd=1", i))
						}
					}
				})
				w := a.slowCall("g1", 0, 10_000)
				waited := time.Since(began)
				close(refused)
				if waited < c.want || waited > c.want+2*time.Second || w.Header().Get("Retry-After") != "5" {
					t.Errorf("after %v: %d %v", waited, w.Code, w.Header())
				}
				a.calls.Wait()
			})
		})
	}
}

func TestABurstWaitsForSlowCallsThatRunAtTheirLimits(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 1000000000", func(a *tenant) { // two calls at their limit
		for i := range 8 {
			a.calls.Go(func() {
				if w := a.slowCall(gatewayNames[i%2], 15*time.Second, 16_000); w.Code != http.StatusOK {
					t.Errorf("call %d: %d %s", i, w.Code, w.Body)
				}
			})
		}
		a.calls.Wait()
	})
}

func TestGenerousLimitsCutNoStreamWhileTheBudgetHasRoom(t *testing.T) {
	t.Parallel()
	count := suite.Size(1, 20)
	if testing.Short() { // with the race detector, all would outlast the package's deadline
		count = min(count, 2)
	}
	for seed := *firstSeed; seed < *firstSeed+uint64(cmp.Or(*seeds, count)); seed++ {
		random := rand.New(rand.NewPCG(seed, 1))
		streams, others, length := 1+random.IntN(15), oneOf(random, 10, 30), oneOf[int64](random, 1500, 3000)
		usd := 2*(int64(streams)*mostCostOf(length)+int64(others)*mostCostOf(300)) + random.Int64N(costOf(4096))
		limit := oneOf(random, 4096, 8000)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			within(t, fmt.Sprintf("key k1 kim\nbudget k1 usd %d", usd), func(a *tenant) {
				r := &burstRun{tenant: a}
				r.prepare()
				call := func(after time.Duration, o order, body object) {
					time.Sleep(after)
					if c := r.call("k1", 0, o, body); !c.isAnswered() {
						t.Errorf("%d streams, %d others, %v: %d %s", streams, others, body, c.response.Code, c.response.Body.Bytes()[max(0, c.response.Body.Len()-400):])
					}
				}
				for range streams {
					a.calls.Go(func() { call(0, order{pace: 100, length: length}, object{"stream": true}) })
				}
				for range others {
					a.calls.Go(func() { call(2*time.Second, order{pace: 50, length: 300}, object{"max_tokens": limit}) })
				}
				a.calls.Wait()
			})
		})
	}
}

func TestACallWhoseLimitAloneIsTooHighGoesByItsEstimate(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 40000000", func(a *tenant) { // 2,000 tokens
		if w := a.slowCall("g1", 0, 64_000); w.Code != http.StatusOK {
			t.Errorf("a response that fits: %d %s", w.Code, w.Body)
		}
		thinking := object{"max_tokens": 64_000, "reasoning": object{"max_tokens": 8000}} // so the limit cannot be lowered enough
		w := a.ask(context.Background(), a.gateways["g1"], clientAPIs["chat"], &order{takes: time.Minute, pace: 100, length: 600}, thinking)
		isFinal, isCharged := w.Header().Get("X-Should-Retry") == "false", w.Header().Get(client.HeaderEvent) != ""
		if !strings.Contains(w.Body.String(), "Set a lower output limit") || !isFinal || !isCharged {
			t.Errorf("a response that does not: %d %v %s", w.Code, w.Header(), w.Body)
		}
	})
}

func TestACallThatHasReservedItsLimitOutlastsTheClusterAndHasNoOverrun(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 1000000000", func(a *tenant) {
		var w *httptest.ResponseRecorder
		g := a.gateways["g1"]
		a.calls.Go(func() {
			w = a.ask(context.Background(), g, clientAPIs["chat"], &order{pace: 100, length: 2500}, object{"max_tokens": 4000})
		})
		time.Sleep(time.Second)
		g.crashed.Store(1) // it reaches no node
		time.Sleep(20 * time.Second)
		g.crashed.Store(0)
		a.calls.Wait()
		time.Sleep(5 * time.Second)
		lines := list[ledgerLine](a, "/ledger")
		if w.Code != http.StatusOK || len(lines) != 1 || lines[0].Metadata[client.MetadataOverrun] != "" {
			t.Errorf("%d %.200s, and the ledger has %+v", w.Code, w.Body, lines)
		}
	})
}

func TestABurstWithGenerousLimitsStaysLocalFarFromItsBudget(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 100000000000000", func(a *tenant) {
		time.Sleep(time.Second)
		for i := range 100 {
			a.calls.Go(func() { a.slowCall(gatewayNames[i%2], 0, 64_000) })
		}
		a.calls.Wait()
		for name, n := range a.nodes {
			if _, waited, drawn := n.Load().enforcer.Admissions(); waited+drawn > 0 {
				t.Errorf("at %s, %d calls have waited for the leader", name, waited+drawn)
			}
		}
	})
}

func TestACallWaitsForSilentCallsThatHoldJustTheirEstimates(t *testing.T) {
	within(t, fmt.Sprintf("key k1 kim\nbudget web usd %d", costOf(2500)), func(a *tenant) { // two calls at their limit
		for i := range 3 {
			a.calls.Go(func() {
				if w := a.slowCall(gatewayNames[i%2], 30*time.Second, 900); w.Code != http.StatusOK {
					t.Errorf("call %d: %d %s", i, w.Code, w.Body)
				}
			})
		}
		a.calls.Wait()
	})
}

func TestAHoldDoesNotWaitForAReservationThatLasts(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 1000000000\nreserve r1 kim usd=950000000 ttl=5m", func(a *tenant) {
		for _, stream := range []bool{true, false} {
			began := time.Now()
			w := a.ask(context.Background(), a.gateways["g1"], clientAPIs["chat"], &order{pace: 100, length: 100}, object{"stream": stream})
			if took := time.Since(began); w.Code != http.StatusOK || took > 3*time.Second {
				t.Errorf("stream %t: %d after %v", stream, w.Code, took)
			}
		}
	})
}

func TestSlowStreamsThatFitAreNotRefused(t *testing.T) {
	b := burst{calls: 30, stream: true, shortest: 1300, longest: 1300, pace: 20, gateways: 1, usd: 6 * mostCostOf(16_384)}
	within(t, fmt.Sprintf("key k1 kim\nbudget k1 usd %d", b.usd), func(a *tenant) {
		r := &burstRun{tenant: a, burst: b}
		for i, c := range r.play(rand.New(rand.NewPCG(0, 0))) {
			if !c.isAnswered() || len(c.prompts) > 1 {
				t.Errorf("call %d took %d tries, and ends with %d", i, len(c.prompts), c.response.Code)
			}
		}
	})
}

func TestABurstThatUsesUpItsBudgetRaisesTheAlert(t *testing.T) {
	// The calls estimate less than they write, so those that wait are refused with a hold above their estimate.
	b := burst{calls: 30, stream: true, shortest: 1500, longest: 1500, pace: 300, gateways: 1, usd: 20*costOf(1500) + costOf(100)}
	within(t, fmt.Sprintf("key k1 kim\nbudget k1 usd %d", b.usd), func(a *tenant) {
		(&burstRun{tenant: a, burst: b}).play(rand.New(rand.NewPCG(0, 0)))
		time.Sleep(5 * time.Second)
		isOther := func(x client.Alert) bool { return x.Event != "budget.exhausted" }
		if alerts := slices.DeleteFunc(list[client.Alert](a, "/alerts"), isOther); len(alerts) != 1 {
			t.Errorf("the alerts are %+v", alerts)
		}
	})
}

package enforcer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// lineup has prices in whole nano-dollars a token, for input and output: small 1 and 2, and twice that
// past 1,000 of input; its snapshot 3 and 4; large 10 and 20; cloud/own 100 and 200.
const lineup = `{
	"small": {"input_cost_per_token": 1e-09, "output_cost_per_token": 2e-09, "input_cost_per_token_above_1k_tokens": 2e-09, "output_cost_per_token_above_1k_tokens": 4e-09},
	"small-2026-01-02": {"input_cost_per_token": 3e-09, "output_cost_per_token": 4e-09},
	"large": {"input_cost_per_token": 1e-08, "output_cost_per_token": 2e-08},
	"cloud/own": {"input_cost_per_token": 1e-07, "output_cost_per_token": 2e-07}}`

const (
	tenAndOne = `"usage":{"input_tokens":10,"output_tokens":1}`
	advisor   = `"parts":[{"model":"large","usage":{"input_tokens":5,"output_tokens":2}}]` // 90
)

func pricedNode(t *testing.T, version schema.Version) *soloNode {
	n := newSoloNodeAt(t, version)
	n.commit(prices(t, lineup, 0))
	n.assign("team", schema.CapTokens, 1_000_000, schema.EveryMonth, schema.Hard)
	n.assign("team", schema.CapUSD, 10_000, schema.EveryMonth, schema.Hard)
	return n
}

// record ingests an event and returns its line.
func (n *soloNode) record(id, more string) schema.Line {
	n.t.Helper()
	if a := n.post("/v1/ingest", events(event(id, ","+more))); a.json["accepted"] != 1.0 {
		n.t.Fatalf("%s: %s", id, a.text)
	}
	return n.line(id)
}

func (n *soloNode) checkOf(more string) response {
	return n.post("/v1/check", `{"account":"acme","entities":["alice"],`+more+`}`)
}

// heldUSD returns what is held or used of the budget of pricedNode.
func (n *soloNode) heldUSD() int64 {
	return 10_000 - int64(n.checkOf(`"usage":{"usd":0}`).json["remaining"].(map[string]any)["usd"].(float64))
}

func (n *soloNode) verified() {
	n.t.Helper()
	v, err := report.Verify(n.t.Context(), n.m, "acme", nil)
	if err != nil || !v.Sound() {
		n.t.Fatalf("the ledger does not verify: %+v, %v", v, err)
	}
}

func TestEventsArePricedByTheirPartsAndConditions(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	type want struct {
		USD                          int64
		Model, Requested, PriceModel string
		Parts                        []int64
		Uncertain                    []string
		Reported                     int
	}
	for i, tc := range []struct {
		name, more string
		want       want
	}{
		{"own usage is the first part", `"model":"small",` + tenAndOne + "," + advisor, want{USD: 102, Model: "small", Parts: []int64{12, 90}}},
		{"parts alone", advisor, want{USD: 90, Model: "large", Parts: []int64{90}}},
		{"a part with its usd", `"model":"small",` + tenAndOne + `,"parts":[{"usage":{"usd":7}}]`, want{USD: 19, Model: "small", Parts: []int64{12, 7}}},
		{"a part without a price", `"model":"small",` + tenAndOne + `,"parts":[{"model":"new",` + tenAndOne + `}],"provider_usage":{"a":1}`,
			want{USD: 12, Model: "small", Parts: []int64{12, -1}, Uncertain: []string{"price.model"}, Reported: 1}},
		{"price_as in order", `"model":"own","price_as":["none","cloud/own","large"],` + tenAndOne, want{USD: 1200, Model: "own", PriceModel: "cloud/own"}},
		{"a factor", `"model":"large","price_factor":"0.5",` + tenAndOne, want{USD: 60, Model: "large", PriceModel: "large"}},
		{"another model served", `"model":"small","served_model":"large",` + tenAndOne, want{USD: 120, Model: "large", Requested: "small", PriceModel: "large"}},
		{"another model served a call with parts", `"model":"small","served_model":"own","price_as":["cloud/own"],` + tenAndOne + "," + advisor,
			want{USD: 1290, Model: "own", Requested: "small", Parts: []int64{1200, 90}}},
		{"a snapshot served", `"model":"small","served_model":"small-2026-01-02",` + tenAndOne, want{USD: 34, Model: "small", PriceModel: "small-2026-01-02"}},
		{"an unknown model served", `"model":"small","served_model":"x.gguf","provider_usage":{"a":1},` + tenAndOne, want{USD: 12, Model: "small", PriceModel: "small"}},
		{"a stated cost", `"model":"small","cost_stated":true,"usage":{"input_tokens":10,"usd":555},` + advisor, want{USD: 555, Model: "small", Parts: []int64{-1, -1}}},
		{"doubts of both sides", `"model":"large","speed":"fast","uncertain":["usage.foo"],"provider_usage":{"foo":2,"cost":0.25},` + tenAndOne,
			want{USD: 120, Model: "large", PriceModel: "large", Uncertain: []string{"price.speed.fast", "usage.foo"}, Reported: 2}},
		{"an event as older programs send it is only unpriced", `"model":"new",` + tenAndOne, want{USD: -1, Model: "new"}},
	} {
		before := n.used(schema.CapUSD)
		l := n.record(fmt.Sprint("e", i), tc.more)
		got := want{USD: usd(l), Model: l.Event.Model}
		if p := l.Event.Pricing; p != nil {
			got.PriceModel = p.Model
		}
		if b := l.Event.Billing; b != nil {
			got.Requested, got.Uncertain, got.Reported = b.Requested, b.Uncertain, len(b.Reported)
		}
		for _, p := range l.Event.Parts() {
			got.Parts = append(got.Parts, usd(schema.Line{Event: schema.Event{Usage: p.Usage}}))
		}
		if diff := cmp.Diff(tc.want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tc.name, diff)
		}
		if charged := n.used(schema.CapUSD) - before; charged != max(0, tc.want.USD) {
			t.Errorf("%s: the budget was charged %d, want %d", tc.name, charged, tc.want.USD)
		}
	}
	want0 := []schema.Quantity{
		{Capability: "input_tokens", Amount: 15}, {Capability: "output_tokens", Amount: 3}, {Capability: "tokens", Amount: 18},
		{Capability: "usd", Amount: 102},
	}
	if diff := cmp.Diff(want0, n.line("e0").Event.Usage); diff != "" {
		t.Errorf("the sum (-want +got):\n%s", diff)
	}
	if got := n.e.counters.Uncertain.Load(); got != 2 {
		t.Errorf("%d events were counted as uncertain, want 2", got)
	}
	n.verified()
}

func TestAFeeWithoutAPriceIsUncertainButNotUnpriced(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	for i, tc := range []struct {
		more                string
		uncertain, unpriced bool
	}{
		{`"provider_usage":{"a":1},"usage":{"input_tokens":10,"search_queries":1}`, true, false},
		{`"usage":{"input_tokens":10,"file_searches":1}`, true, false},
		{`"usage":{"input_tokens":10,"file_searches":1,"pages":1}`, true, true},
		{`"usage":{"input_tokens":10,"search_queries":1}`, false, true}, // the first form of a line has no reasons
	} {
		l := n.record(fmt.Sprint("e", i), `"model":"small",`+tc.more)
		if e := &l.Event; usd(l) != 10 || e.Uncertain() != tc.uncertain || e.Pricing.Unpriced != tc.unpriced {
			t.Errorf("%s: usd %d, uncertain %t, unpriced %t", tc.more, usd(l), e.Uncertain(), e.Pricing.Unpriced)
		}
	}
	n.verified()
}

func TestEveryFieldOfABillTellsEventsApart(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	const base = `"model":"small","usage":{"usd":1}`
	for i, more := range []string{
		`"member":null`, `"price_as":["x"]`, `"served_model":"x"`, `"speed":"x"`, `"region":"x"`, `"size":"x"`, `"quality":"x"`, `"price_factor":"2"`,
		`"cost_stated":true`, `"uncertain":["x"]`, `"provider_usage":{"x":1}`, `"provider_usage":{"x":2}`,
		`"parts":[{"usage":{"usd":0}}]`, `"parts":[{"model":"x","usage":{"usd":0}}]`, `"parts":[{"speed":"x","usage":{"usd":0}}]`, `"parts":[{"service_tier":"flex","usage":{"usd":0}}]`,
	} {
		id := fmt.Sprint("e", i)
		n.record(id, base+","+more)
		if a := n.post("/v1/ingest", events(event(id, ","+more+","+base))); a.json["duplicates"] != 1.0 {
			t.Errorf("%s again, in another order: %s", more, a.text)
		}
		if a := n.post("/v1/ingest", events(event("e0", ","+base+","+more))); (i > 0) != strings.Contains(a.text, RejectConflict) {
			t.Errorf("%s under the id of an event without it: %s", more, a.text)
		}
	}
	if a := n.post("/v1/ingest", events(event("e0", ","+base+`,"parts":[],"uncertain":[],"cost_stated":false`))); a.json["duplicates"] != 1.0 {
		t.Errorf("empty fields make another event: %s", a.text)
	}
}

func TestWrongBillsRejectTheirEventByName(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	many := func(item string, count int) string { return strings.TrimSuffix(strings.Repeat(item+",", count), ",") }
	const most = `{"model":"m","usage":{"input_tokens":1000000000000000000}}`
	for more, want := range map[string]string{
		`"parts":[` + many(`{"model":"m",`+tenAndOne+`}`, 33) + `]`:                      "parts must be a list of at most 32",
		`"parts":[{"model":"m"}]`:                                                        "parts[0].usage is required",
		`"parts":[{` + tenAndOne + `}]`:                                                  "parts[0].model is missing",
		`"parts":[{"model":"m","usage":{"usd":-1}}]`:                                     "parts[0].usage.usd must not be negative",
		`"parts":[{"model":"m","usage":{"nope":1}}]`:                                     `There is no metric \"nope\"`,
		`"parts":[{"model":"m","cost":1,` + tenAndOne + `}]`:                             "parts[0].cost is not a known field",
		`"parts":[` + many(most, 2) + `]`:                                                "too much usage of input_tokens",
		`"model":"m","price_factor":0.5`:                                                 "price_factor must be a decimal number in a string",
		`"model":"m","price_factor":"0"`:                                                 "price_factor must be above 0",
		`"model":"m","price_as":[` + many(`"a"`, 9) + `]`:                                "price_as must be a list of at most 8",
		`"price_as":["a"]`:                                                               "model is required with price_as",
		`"cost_stated":true`:                                                             "cost_stated needs usage.usd",
		`"uncertain":[` + many(`"a"`, 17) + `]`:                                          "uncertain must be a list of at most 16",
		`"provider_usage":{"a":"sk-secret"}`:                                             "provider_usage.a must be a number",
		`"provider_usage":{"a":{"b":1}}`:                                                 "each of its numbers as a separate field",
		`"cost_stated":true,"usage":{"usd":1},"parts":[{"model":"m","usage":{"usd":1}}]`: "parts[0].usage.usd cannot be combined with cost_stated",
	} {
		a := n.post("/v1/ingest", events(event("bad", ","+more), event("good", "")))
		if rejected, _ := a.json["rejected"].([]any); a.status != 200 || len(rejected) != 1 || !strings.Contains(a.text, want) {
			t.Errorf("%s: %d %s, want %q", more, a.status, a.text, want)
		}
	}
}

func TestAReservationCoversTheDearestModelAndThePartsOnTop(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	a := n.checkOf(`"model":"small",` + tenAndOne + `,"alternatives":[{"model":"large"},{"model":"small-2026-01-02"}],` + advisor +
		`,"reserve_ttl_ms":60000,"on_expiry":{"event_id":"lost"}`)
	if got := n.heldUSD(); got != 120+90 || a.json["remaining"].(map[string]any)["tokens"] != 1_000_000.0-18 {
		t.Fatalf("%d is held, want 210 and 18 tokens: %s", got, a.text)
	}
	n.stop()
	n.start()
	id := a.json["reservation"].(string)
	if a := n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,"add":{"output_tokens":10}}`); n.heldUSD() != 210+200 {
		t.Fatalf("after a restart and a growth %d is held, want 410: %s", n.heldUSD(), a.text)
	}
	if l := n.expire(id, "lost"); usd(l) != 410 || l.Event.Model != "large" || len(l.Event.Parts()) != 2 || l.Event.Basis != schema.Held {
		t.Errorf("on expiry: %+v", l.Event)
	}
	n.verified()
}

// expire ends a reservation's time, and returns the line of its event.
func (n *soloNode) expire(text, event string) schema.Line {
	n.t.Helper()
	id, _ := hold.ParseID([]byte(text))
	n.e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		r.expires, r.lapsed = n.e.now()-1, true // as if the log had agreed
		sh.expiry.fix(r.heap)
	})
	n.await("the event", func() bool { _, _, known, _ := n.m.Event("acme", event); return known })
	return n.line(event)
}

func TestAGrowthCostsWhatItAddsToTheCall(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	id := n.checkOf(`"model":"small","usage":{"input_tokens":2000},"reserve_ttl_ms":60000`).json["reservation"].(string)
	for _, step := range []struct {
		name, more, code string
		held             int64
	}{
		{"at the price of a long context", `"add":{"output_tokens":10}`, "", 4040},
		{"as a dearer model", `"as":{"model":"small-2026-01-02"}`, "", 6040},
		{"as one that does not fit", `"as":{"price_as":["cloud/own"]}`, "exceeds_limit", 6040},
		{"as a cheaper one", `"as":{"model":"small"}`, "", 6040},
		{"within what is held already", `"add":{"output_tokens":400}`, "", 6040},
		{"and beyond it", `"add":{"output_tokens":101}`, "", 6044},
		{"by given usd", `"add":{"usd":6}`, "", 6050},
		{"and by usage after that", `"add":{"output_tokens":5}`, "", 6060},
	} {
		if a := n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,`+step.more+`}`); a.status != 200 || a.code() != step.code || n.heldUSD() != step.held {
			t.Fatalf("%s: %d is held, want %d: %s", step.name, n.heldUSD(), step.held, a.text)
		}
	}
}

func TestPoliciesJudgeEveryModelOfACall(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	n.policies(map[string][]string{"cheap": {"alice"}, "gateway": {"team"}, "trial": {"acme"}},
		blocks("cheap", "large"), access.Policy{ID: "gateway", AllowUnpriced: true, Models: access.Lists{Allow: []string{"small*"}}},
		access.Policy{ID: "trial", Observe: true, RefuseUnpricedTools: true})
	for more, policy := range map[string]any{
		advisor:                              "cheap",
		`"alternatives":[{"model":"large"}]`: "cheap",
		`"alternatives":[{"model":"small-2026-01-02"},{"model":"other"}]`: "gateway",
		`"price_as":["large"]`:                                                    "cheap",
		`"parts":[{"price_as":["large"],` + tenAndOne + `}]`:                      "cheap",
		`"price_as":["small"],"parts":[{"price_as":["small"],` + tenAndOne + `}]`: nil,
	} {
		a := n.checkOf(`"model":"small",` + more)
		if a.json["policy"] != policy || policy == nil && (a.json["allow_unpriced"] != true || a.json["refuse_unpriced_tools"] != nil) {
			t.Errorf("%s: %s, want a refusal by %v", more, a.text, policy)
		}
	}
	if a := n.checkOf(`"parts":[{"model":"small",` + tenAndOne + `}]`); a.code() != "ok" {
		t.Errorf("a call of allowed parts alone: %s", a.text)
	}
}

func TestAQuoteSaysWhatHasNoPrice(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	for more, want := range map[string]string{
		`"price_as":["cloud/own"],` + advisor:                       "1290 true cloud/own <nil> <nil> <nil>",
		`"service_tier":"ultrafast"`:                                "12 false small service_tier small ultrafast",
		`"service_tier":"turbo","alternatives":[{"model":"large"}]`: "120 false small service_tier small turbo",
		`"speed":"fast"`: "12 false small speed small fast",
		`"speed":"fast","alternatives":[{"model":"new"}]`: "12 false small model new <nil>",
		`"parts":[{"usage":{"file_searches":1}}]`:         "12 false small usage small file_searches",
	} {
		j := n.post("/v1/quote", `{"model":"small",`+tenAndOne+","+more+"}").json
		if got := fmt.Sprintln(j["usd"], j["priced"], j["price_model"], j["unpriced"], j["unpriced_model"], j["unpriced_name"]); got != want+"\n" {
			t.Errorf("%s: %swant %s", more, got, want)
		}
	}
}

func TestACheckWithPartsDoesNotAllocate(t *testing.T) {
	n := pricedNode(t, schema.OldestServingVersion)
	cheap := blocks("cheap", "huge")
	cheap.AllowUnpriced = true // the speed has no price
	n.policies(map[string][]string{"cheap": {"alice"}}, cheap)
	ctx := n.request(`{"account":"acme","entities":["alice"],"model":"small","price_as":["a/small","b/small"],"speed":"fast","region":"us",
		"size":"1024x1024","quality":"hd","price_factor":"0.85","alternatives":[{"model":"large","service_tier":"flex"}],` + tenAndOne + "," + advisor + "}")
	run := func() {
		ctx.Response.Reset()
		n.server.Handler(ctx)
	}
	if run(); !strings.Contains(string(ctx.Response.Body()), `"allowed":true`) {
		t.Fatal(ctx.Response.String())
	}
	if allocs := testing.AllocsPerRun(200, run); allocs > 0 && !raceEnabled {
		t.Errorf("%v allocations", allocs)
	}
}

func TestAReservationCoversItsEventAtEitherVersion(t *testing.T) {
	t.Parallel()
	for version, want := range map[schema.Version]int64{schema.OldestServingVersion: 10, schema.LatestVersion: 10} {
		n := pricedNode(t, version)
		n.commit(prices(t, `{"painter": {"output_cost_per_image": 1e-07, "output_cost_per_image_token": 1e-09}}`, 0))
		const image = `"model":"painter","usage":{"output_images":1,"output_image_tokens":10}`
		n.checkOf(image + `,"reserve_ttl_ms":60000`)
		if held, charged := n.heldUSD(), usd(n.record("e", image)); held != want || charged != want {
			t.Errorf("at version %d, %d is held and %d charged, want %d", version, held, charged, want)
		}
	}
}

func TestOutboxRecordsOfEveryReleaseAreRead(t *testing.T) {
	entries := []*outboxEntry{
		{ev: &schema.Event{ID: "c", Subjects: schema.Subjects("a:1\n")}}, {ev: &schema.Event{ID: "b", Billing: &schema.Billing{Stated: true}}},
	}
	value := appendOutboxEvents(nil, entries)
	for version, isRead := range map[byte]bool{0: false, 1: true, 2: true, 3: false, 4: true, 5: true, 6: true, value[0]: true, value[0] + 1: false} {
		value[0] = version
		got, err := decodeOutboxEvents(value)
		if (err == nil) != isRead || isRead && !cmp.Equal(&got[1], entries[1].ev) {
			t.Errorf("version %d: %+v, %v", version, got, err)
		}
	}
}

func TestNoOtherPolicyLoosensAStrictOne(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	n.policies(map[string][]string{"lenient": {"alice"}, "capped": {"team"}},
		access.Policy{ID: "lenient", AllowUnpriced: true}, access.Policy{ID: "capped", Strict: true})
	a := n.checkOf(`"model":"small"`)
	if a.json["strict"] != true || a.json["holds"] != "full" || a.json["refuse_unpriced_tools"] != true || a.json["allow_unpriced"] != nil {
		t.Error(a.text)
	}
}

func TestARefusalSaysThatAPolicyWantsFullHolds(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	n.policies(map[string][]string{"full": {"team"}}, access.Policy{ID: "full", FullHold: true})
	if a := n.checkOf(`"usage":{"usd":10001}`); a.json["allowed"] != false || a.json["holds"] != "full" {
		t.Error(a.text)
	}
}

package enforcer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// sellAt derives credits: one for 10 nano-dollars times a factor, and twice that for the model large.
func (n *soloNode) sellAt(factor schema.CostRate) {
	n.commit(fsm.PutCapabilities{Items: []schema.Capability{{ID: "credits", Unit: "credit", FromCost: &schema.Derivation{
		Rate: factor * 1e17, Exceptions: []schema.RateException{{Models: schema.Models{"lar*"}, Rate: factor * 2e17}},
	}}}})
}

func creditsNode(t *testing.T) *soloNode {
	n := pricedNode(t, schema.LatestVersion)
	n.sellAt(1)
	n.assign("team", "credits", 500, schema.EveryMonth, schema.Hard)
	return n
}

// released ends a reservation and returns the credits that it held.
func (n *soloNode) released(id string) any {
	return n.post("/v1/reservations/"+id+"/release", "").json["released"].(map[string]any)["credits"]
}

func creditsIn(usage []schema.Quantity) int64 {
	for _, q := range usage {
		if q.Capability == "credits" {
			return q.Amount
		}
	}
	return -1
}

func TestCreditsAreHeldAndChargedAlike(t *testing.T) {
	t.Parallel()
	n := creditsNode(t)
	var sum int64
	for i, c := range []struct {
		call string
		want int64
	}{
		{`"model":"small",` + tenAndOne, 2}, // 12 nano-dollars, rounded up
		{`"model":"large",` + tenAndOne, 24},
		{`"model":"small",` + tenAndOne + "," + advisor, 2 + 18},
		{`"model":"large","usage":{"usd":50}`, 10},
		{`"model":"large","usage":{"input_tokens":10,"credits":7}`, 7},
		{`"model":"small","usage":{"input_tokens":10,"credits":7},` + advisor, 7 + 18},
		{`"model":"small",` + tenAndOne + `,"parts":[{"model":"large","usage":{"input_tokens":5,"credits":1}}]`, 2 + 1},
	} {
		if held := n.released(n.checkOf(c.call + `,"reserve_ttl_ms":60000`).json["reservation"].(string)); held != float64(c.want) {
			t.Errorf("%s holds %v, want %d", c.call, held, c.want)
		}
		line := n.record(fmt.Sprint("e", i), c.call)
		if sum += c.want; creditsIn(line.Event.Usage) != c.want || n.used("credits") != sum {
			t.Errorf("%s: %v with %d used, want %d and %d", c.call, line.Event.Usage, n.used("credits"), c.want, sum)
		}
		again := line.Event
		n.m.View(func(v *fsm.View) {
			if amount, _ := again.Derive(v.Capability("credits"), nil); amount != c.want {
				t.Errorf("%s derived twice: %d", c.call, amount)
			}
		})
	}
	if l := n.record("stated", `"model":"small","cost_stated":true,"usage":{"input_tokens":1,"usd":101},`+advisor); creditsIn(l.Event.Usage) != 11 {
		t.Errorf("a stated cost: %v", l.Event.Usage)
	}
	if a := n.checkOf(`"model":"large","usage":{"input_tokens":251}`); a.code() != "exceeds_limit" || !strings.Contains(a.text, `"derived":{"credits":0}`) {
		t.Errorf("502 credits: %s", a.text)
	}
	id := n.checkOf(`"model":"large",` + tenAndOne + `,"reserve_ttl_ms":60000,"on_expiry":{"event_id":"late"}`)
	if text, _ := id.json["reservation"].(string); text == "" || creditsIn(n.expire(text, "late").Event.Usage) != 24 {
		t.Errorf("on expiry: %s", id.text)
	}
	n.verified()
}

func TestSmallStepsHoldTheCreditsOfOneLargeOne(t *testing.T) {
	t.Parallel()
	n := creditsNode(t)
	id := n.checkOf(`"model":"small","usage":{"input_tokens":1},"reserve_ttl_ms":60000`).json["reservation"].(string)
	for range 20 {
		n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,"add":{"output_tokens":1}}`)
	}
	if a := n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,"add":{"output_tokens":2500}}`); a.json["allowed"] != false {
		t.Errorf("a step past the budget: %s", a.text)
	}
	n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,"add":{"credits":100}}`)
	if held := n.released(id); held != 105.0 {
		t.Errorf("41 nano-dollars and 100 credits hold %v", held)
	}
}

func TestCreditsOfSomeModels(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.OldestServingVersion)
	n.sellAt(1)
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
		ID: "asg_large", Entity: "team", Capability: "credits", Limit: 500, Models: schema.Models{"large"},
		Cadence: schema.Cadence{Every: schema.EveryMonth, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}}}})
	call := `"model":"small",` + tenAndOne + "," + advisor
	held := n.released(n.checkOf(call + `,"reserve_ttl_ms":60000`).json["reservation"].(string))
	if n.record("e", call); held != 18.0 || n.used("credits") != 18 {
		t.Errorf("held %v and used %d, want 18", held, n.used("credits"))
	}
}

func TestCorrectionsKeepTheRateOfTheLine(t *testing.T) {
	t.Parallel()
	n := creditsNode(t)
	n.record("plain", `"model":"large",`+tenAndOne)
	n.record("parts", `"model":"small",`+tenAndOne+","+advisor)
	n.record("given", `"model":"large","usage":{"input_tokens":10,"credits":7}`)
	n.sellAt(4)
	n.commit(prices(t, strings.NewReplacer("1e-08", "3e-08").Replace(lineup), 0))
	for event, want := range map[string]int64{"plain": 64, "parts": 2 + 38, "given": 7} {
		r, err := n.m.Reprice("acme", event, 2)
		mustDo(t, err)
		n.commit(fsm.Correct{Account: "acme", Items: []fsm.Correction{r.Correction("r-"+event, "")}})
		if _, counts, _, _ := n.m.CorrectedEvent("acme", event); creditsIn(counts) != want {
			t.Errorf("%s repriced: %v, want %d credits", event, counts, want)
		}
	}
	n.commit(fsm.Correct{Account: "acme", Items: []fsm.Correction{
		{ID: "a", Event: "plain", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 5}}},
		{ID: "b", Event: "parts", Kind: schema.KindVoid},
	}})
	if used := n.used("credits"); used != 1+7 {
		t.Errorf("used %d, want 8", used)
	}
	if l := n.record("later", `"model":"large","usage":{"usd":10}`); creditsIn(l.Event.Usage) != 8 {
		t.Errorf("at the later rate: %v", l.Event.Usage)
	}
	n.verified()
}

func TestACheckOfCreditsDoesNotAllocate(t *testing.T) {
	n := creditsNode(t)
	ctx := n.request(`{"account":"acme","entities":["alice"],"model":"small","price_as":["a/small"],` + tenAndOne + "," + advisor + "}")
	run := func() {
		ctx.Response.Reset()
		n.server.Handler(ctx)
	}
	if run(); !strings.Contains(string(ctx.Response.Body()), `"credits":500`) {
		t.Fatal(ctx.Response.String())
	}
	if allocs := testing.AllocsPerRun(200, run); allocs > 0 && !raceEnabled {
		t.Errorf("%v allocations", allocs)
	}
}

func TestASenderCannotWriteRates(t *testing.T) {
	t.Parallel()
	n := creditsNode(t)
	n.commit(fsm.PutCapabilities{Items: []schema.Capability{{ID: "seats", Unit: "seat"}}})
	call := `"model":"large","usage":{"usd":50,"credits":7},"metadata":{"bursar.rate.credits":"0","bursar.rate.seats":"999999999","run":"1"}`
	if e := n.record("e", call).Event; creditsIn(e.Usage) != 7 || fmt.Sprint(e.Metadata) != "map[run:1]" {
		t.Errorf("the line has %v and %v", e.Usage, e.Metadata)
	}
	if a := n.post("/v1/ingest", events(event("e", ","+call))); strings.Contains(a.text, RejectConflict) {
		t.Errorf("sent again: %s", a.text)
	}
}

func TestAnEarlyEventKeepsTheRateThatItIsChargedAt(t *testing.T) {
	t.Parallel()
	n := creditsNode(t)
	ev := &schema.Event{Account: "acme", ID: "e", Entities: []string{"alice"}, At: n.e.now(), Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 50}}}
	_, err := n.e.resolve(ev)
	mustDo(t, err)
	sh := &shipment{pending: n.e.pend(ev, false)}
	sh.ev = ev
	n.sellAt(4)
	mustDo(t, n.e.chargeEarly(sh))
	n.e.unpend(sh.pending)
	if rate := ev.Metadata[schema.MetadataRate+"credits"]; creditsIn(ev.Usage) != 20 || rate != "400000000" {
		t.Errorf("%v at the rate %s", ev.Usage, rate)
	}
}

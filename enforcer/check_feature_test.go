package enforcer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// featuresNode sells an image for 10 credits and a slide for 2.5, and gives previews away.
func featuresNode(t *testing.T) *soloNode {
	n := creditsNode(t)
	rates := schema.FeatureRates{{Feature: "images", Rate: 10e9}, {Feature: "slides", Rate: 25e8}, {Feature: "previews"}}
	n.commit(fsm.PutCapabilities{Items: []schema.Capability{
		{ID: "credits", Unit: "credit", Features: &schema.FeaturePrices{Rates: rates}},
		{ID: "images", Unit: "image"}, {ID: "slides", Unit: "slide"}, {ID: "previews", Unit: "preview"},
	}})
	return n
}

func TestFeaturesAreHeldAndChargedAlike(t *testing.T) {
	t.Parallel()
	n := featuresNode(t)
	var sum int64
	for i, c := range []struct {
		call string
		want int64
	}{
		{`"usage":{"images":3}`, 30},
		{`"usage":{"images":1,"slides":3}`, 10 + 8},
		{`"model":"large","usage":{"images":3,"usd":500}`, 30},
		{`"model":"large","usage":{"images":0,"usd":50}`, 10},
		{`"model":"large","usage":{"images":3,"credits":7}`, 7},
		{`"model":"small","usage":{"input_tokens":10,"images":2},` + advisor, 20},
		{`"model":"small","usage":{"input_tokens":10,"images":2,"credits":7},` + advisor, 7},
		{`"model":"small",` + tenAndOne + `,"parts":[{"model":"large","usage":{"input_tokens":5,"slides":1}}]`, 3},
	} {
		if held := n.released(n.checkOf(c.call + `,"reserve_ttl_ms":60000`).json["reservation"].(string)); held != float64(c.want) {
			t.Errorf("%s holds %v, want %d", c.call, held, c.want)
		}
		line := n.record(fmt.Sprint("e", i), c.call)
		if sum += c.want; creditsIn(line.Event.Usage) != c.want || n.used("credits") != sum {
			t.Errorf("%s: %v with %d used, want %d and %d", c.call, line.Event.Usage, n.used("credits"), c.want, sum)
		}
		n.m.View(func(v *fsm.View) {
			again, credits := line.Event, v.Capability("credits")
			again.DeriveWith(nil, credits, nil) // as if its reservation were older than the prices
			if amount, _ := again.DeriveWith(credits.Features.Now(), credits, nil); amount != c.want {
				t.Errorf("%s derived again: %d", c.call, amount)
			}
		})
	}
	id := n.checkOf(`"model":"large","usage":{"images":2},"reserve_ttl_ms":60000,"on_expiry":{"event_id":"late"}`).json["reservation"].(string)
	n.post("/v1/reservations/"+id+"/extend", `{"ttl_ms":60000,"add":{"images":1,"output_tokens":100}}`)
	if usage := n.expire(id, "late").Event.Usage; creditsIn(usage) != 30 {
		t.Errorf("three images on expiry: %v", usage)
	}
	n.verified()
}

func TestAFreeFeatureNeedsNoCredits(t *testing.T) {
	t.Parallel()
	n := featuresNode(t)
	n.record("all", `"usage":{"images":50}`)
	if a := n.checkOf(`"model":"large","usage":{"previews":1}`); a.json["allowed"] != true {
		t.Errorf("a preview: %s", a.text)
	}
	if a := n.checkOf(`"model":"large","usage":{"slides":1}`); a.json["allowed"] != false {
		t.Errorf("a slide: %s", a.text)
	}
}

func TestACheckOfAFeatureIsLocalAndDoesNotAllocate(t *testing.T) {
	n := featuresNode(t)
	ctx := n.request(`{"account":"acme","entities":["alice"],"model":"small","usage":{"images":2,"input_tokens":10},` + advisor + "}")
	run := func() {
		ctx.Response.Reset()
		n.server.Handler(ctx)
	}
	if run(); !strings.Contains(string(ctx.Response.Body()), `"credits":500`) {
		t.Fatal(ctx.Response.String())
	}
	before, _, _ := n.e.Admissions()
	if allocs := testing.AllocsPerRun(200, run); allocs > 0 && !raceEnabled {
		t.Errorf("%v allocations", allocs)
	}
	if after, _, _ := n.e.Admissions(); after-before < 200 {
		t.Errorf("%d of 200 checks were local", after-before)
	}
}

func TestADecisionSaysThatItsCallerHasCreditsThatItDoesNotUse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		metric string
		limit  int64
		every  schema.Every
		want   bool
	}{
		{"credits", 100, schema.EveryMonth, true},
		{"images", 0, schema.EveryNever, true},
		{"images", 100, schema.EveryNever, false},
		{"images", 0, schema.EveryMonth, false},
		{schema.CapCachedTokens, 0, schema.EveryNever, false},
	} {
		n := pricedNode(t, schema.LatestVersion)
		prices := &schema.FeaturePrices{Rates: schema.FeatureRates{{Feature: "images", Rate: 10e9}}}
		n.commit(fsm.PutCapabilities{Items: []schema.Capability{{ID: "credits", Unit: "credit", Features: prices}, {ID: "images", Unit: "image"}}})
		n.assign("team", c.metric, c.limit, c.every, schema.Hard)
		if a := n.checkOf(`"model":"small",` + tenAndOne); (a.json["other_credits"] == true) != c.want {
			t.Errorf("%+v: %s", c, a.text)
		}
	}
}

package gateway

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func TestAModelWithoutAPriceIsNoWayPastABudgetInDollars(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.node.with(func() { r.node.unpriced = "mystery" })
	for _, step := range []struct {
		dollars bool
		model   string
		status  int
		code    string
	}{{false, "mystery", 200, ""}, {true, "mystery", 403, "model_unpriced"}, {true, "gpt-4o", 200, ""}} {
		r.node.with(func() { r.node.dollars = step.dollars })
		status, h, body := r.post("/v1/chat/completions", `{"model":"`+step.model+`",`+ask+`}`)
		if status != step.status || h.Get(client.HeaderCode) != step.code || step.code != "" && !strings.Contains(body, "has no price") {
			t.Errorf("%+v: %d %s %s", step, status, h.Get(client.HeaderCode), body)
		}
	}
}

func TestACallIsQuotedUnlessItsCheckHasPricedAllOfIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		priced bool
		tier   string
		quotes int
	}{{false, "auto", 1}, {true, "auto", 0}, {true, "flex", 0}, {true, "unheard-of", 1}} {
		r := newRig(t, 0, demo.Options{}, nil)
		r.node.with(func() { r.node.policy.Priced = c.priced })
		status, _, body := r.post("/v1/chat/completions", `{"model":"m","stream":true,"service_tier":"`+c.tier+`",`+ask+`}`)
		r.node.with(func() {
			if status != 200 || r.node.quotes != c.quotes {
				t.Errorf("%+v: %d quotes, %d %s", c, r.node.quotes, status, body)
			}
		})
	}
}

func TestAPolicyMayWantAWholeAnswerHeld(t *testing.T) {
	t.Parallel()
	for _, full := range []bool{false, true} {
		r := newRig(t, 50_000, demo.Options{}, nil)
		r.node.with(func() { r.node.full = full })
		if status, _, body := r.post("/v1/chat/completions", `{"model":"m","max_tokens":9000,`+ask+`}`); status != 200 {
			t.Fatalf("%d %s", status, body)
		}
		if held := r.node.peak(); held >= 9000 != full {
			t.Errorf("full %v: at most %d tokens were held for an answer of up to 9000", full, held)
		}
		r.node.with(func() { r.node.limit = 8000 }) // more than such answers take
		if status, h, body := r.post("/v1/chat/completions", `{"model":"m","max_tokens":9000,`+ask+`}`); full != (h.Get(client.HeaderCode) == "budget_exhausted") {
			t.Errorf("full %v, with room for less than the whole answer: %d %s", full, status, body)
		}
		r.node.lines(t, 1) // and nothing is held for the refused one
	}
}

func TestBodiesShareABoundOfMemory(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.gateway.bodies.Bytes = 4 << 10
	large := `{"model":"m","user":"` + strings.Repeat("x", 80<<10) + `",` + ask + `}`
	if status, h, body := r.post("/v1/chat/completions", large); status != 503 || h.Get("Retry-After") == "" || !strings.Contains(body, "memory") {
		t.Errorf("%d %s", status, body)
	}
	for range 3 { // what ended before has given back its room
		if status, _, body := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`); status != 200 {
			t.Errorf("%d %s", status, body)
		}
	}
	if used := r.gateway.bodies.Used(); used != 0 {
		t.Errorf("%d bytes are still counted", used)
	}
}

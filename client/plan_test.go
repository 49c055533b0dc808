package client

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client/provider"
)

func TestOffersShrinkTowardsTheEndOfABudget(t *testing.T) {
	usual := guess{inputRatio: inputReserve, half: 300, output: 2000, whole: 20_000}
	known := prefix{tokens: 105_000, cached: 105_000, estimated: 105_000}
	for _, c := range []struct {
		name   string
		stream bool
		limit  int64
		plan   reservationPlan
		want   string // input/cached/output of each offer
	}{
		{"a stream", true, 0, reservationPlan{}, "[115500/0/2000 115500/0/300]"},
		{"a cached conversation", true, 0, reservationPlan{known: known}, "[115500/0/2000 105000/105000/2000 105000/105000/300 115500/0/300]"},
		{"a low output limit", true, 100, reservationPlan{}, "[115500/0/100]"},
		{"one piece without a limit", false, 0, reservationPlan{}, "[115500/0/20000 115500/0/1024]"},
		{"one piece with a limit", false, 8000, reservationPlan{}, "[115500/0/8000]"},
		{"one piece that is read to its end", false, 0, reservationPlan{drains: true}, "[115500/0/20000]"},
		{"a stream that cannot be stopped", true, 8000, reservationPlan{unstoppable: true}, "[115500/0/8000]"},
		{"full reservations", true, 0, reservationPlan{known: known, full: true}, "[115500/0/16384]"},
	} {
		c.plan.guess = usual
		c.plan.request = &provider.Request{Endpoint: provider.Find("/v1/chat/completions"), Stream: c.stream, Input: 105_000, Choices: 1, Limit: c.limit}
		var got []string
		for _, o := range c.plan.offers() {
			got = append(got, fmt.Sprintf("%d/%d/%d", o.input, o.cached, o.output))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s offers %v, want %s", c.name, got, c.want)
		}
	}
}

func TestATranslatedCallReservesWhatTheGatewayHasAdded(t *testing.T) {
	body := `{"model":"m","max_tokens":64000,"messages":[{"role":"user","content":[{"type":"text","text":"Hi","cache_control":{"type":"ephemeral"}}]}]}`
	request, err := provider.Read(provider.Find("/v1/messages"), []byte(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Translated, request.LimitAdded = true, true
	plan := reservationPlan{request: request, guess: guess{inputRatio: inputReserve, whole: 20_000}}
	offers := plan.offers()
	if last := offers[len(offers)-1]; last.output != firstWhole || last.writesFor == 0 || offers[0].writesFor == 0 {
		t.Errorf("%+v: want a cache write in each, and a small start as without a limit", offers)
	}
}

func TestACallThatMayReasonReservesItsOutputAsReasoning(t *testing.T) {
	for _, c := range []struct {
		setting  provider.Reasoning
		reasoned bool
		want     int64
	}{{provider.ReasoningOn, false, 2000}, {provider.ReasoningUnknown, true, 2000}, {provider.ReasoningUnknown, false, 0}} {
		r := &provider.Request{Endpoint: provider.Find("/v1/chat/completions"), Stream: true, Choices: 1, Reasoning: c.setting}
		h := newHold(r, guess{output: 2000, reasoned: c.reasoned}, false)
		grown := h.union(hold{output: 3000})
		if got, more := h.amounts(), beyond(grown.amounts(), h.amounts()); got["reasoning_tokens"] != c.want || more["reasoning_tokens"] != c.want/2 {
			t.Errorf("%+v reserves %v, and then %v more", c, got, more)
		}
	}
}

func TestWhatMultipliesOrRaisesTheCostIsReserved(t *testing.T) {
	sound := `{"type":"input_audio","input_audio":{"format":"mp3","data":"` + strings.Repeat("A", 400) + `"}}`
	for _, c := range []struct {
		path, fields, metric string
		want                 int64
	}{
		{"completions", `"prompt":["a","b",[1,2]],"n":2`, "output_tokens", 600},
		{"completions", `"prompt":[1,2,3]`, "output_tokens", 100},
		{"chat/completions", `"modalities":["text","audio"],"stream":true,"messages":[]`, "output_audio_tokens", 100},
		{"chat/completions", `"modalities":["text"],"messages":[]`, "output_audio_tokens", 0},
		{"chat/completions", `"messages":[{"role":"user","content":[` + sound + `,` + sound + `]}]`, "input_audio_tokens", 2000},
	} {
		r, err := provider.Read(provider.Find("/v1/"+c.path), []byte(`{"model":"m","max_tokens":100,`+c.fields+`}`))
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range (&reservationPlan{request: r, guess: guess{inputRatio: 1, output: 10, whole: 1000}}).offers() {
			if got := o.amounts()[c.metric]; got != c.want {
				t.Errorf("%.60s reserves %d %s, want %d", c.fields, got, c.metric, c.want)
			}
		}
	}
}

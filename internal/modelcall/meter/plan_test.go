package meter

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestOffersShrinkTowardsTheEndOfABudget(t *testing.T) {
	usual := Guess{inputRatio: inputReserve, half: 300, output: 2000, whole: 20_000}
	known := Prefix{Tokens: 105_000, Cached: 105_000, Estimated: 105_000}
	for _, c := range []struct {
		name   string
		stream bool
		limit  int64
		call   Call
		want   string // input/cached/output of each offer
	}{
		{"a stream", true, 0, Call{}, "[115500/0/2000 115500/0/300]"},
		{"a cached conversation", true, 0, Call{Known: known}, "[115500/0/2000 105000/105000/2000 105000/105000/300 115500/0/300]"},
		{"a low output limit", true, 100, Call{}, "[115500/0/100]"},
		{"one piece without a limit", false, 0, Call{}, "[115500/0/20000 115500/0/1024]"},
		{"one piece with a limit", false, 8000, Call{}, "[115500/0/8000]"},
		{"one piece that is read to its end", false, 0, Call{Hangup: Drains}, "[115500/0/20000]"},
		{"a stream that cannot be stopped", true, 8000, Call{Hangup: Finishes}, "[115500/0/8000]"},
		{"full reservations", true, 0, Call{Known: known, Mode: WorstCase}, "[115500/0/16384]"},
	} {
		c.call.Guess = usual
		c.call.Request = &provider.Request{Endpoint: provider.Find("/v1/chat/completions"), Stream: c.stream, Input: 105_000, Choices: 1, Limit: c.limit}
		var got []string
		for _, o := range c.call.Offers() {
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
	call := Call{Request: request, Guess: Guess{inputRatio: inputReserve, whole: 20_000}}
	offers := call.Offers()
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
		h := (&Call{Request: r, Guess: Guess{output: 2000, reasoned: c.reasoned}}).Wanted()
		grown := h.union(Amount{output: 3000})
		if got, more := h.Usage(), Beyond(grown.Usage(), h.Usage()); got["reasoning_tokens"] != c.want || more["reasoning_tokens"] != c.want/2 {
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
		for _, o := range (&Call{Request: r, Guess: Guess{inputRatio: 1, output: 10, whole: 1000}}).Offers() {
			if got := o.Usage()[c.metric]; got != c.want {
				t.Errorf("%.60s reserves %d %s, want %d", c.fields, got, c.metric, c.want)
			}
		}
	}
}

func TestARerouteTakesTheOutputLimitOfItsProvider(t *testing.T) {
	first := Amount{output: 4096, limit: 4096}
	rerouted := first.Covering(Amount{output: 256, limit: 64_000})
	if add, _ := rerouted.next(4090, 100, 0); add == 0 {
		t.Error("the reservation does not grow past the first provider's limit")
	}
}

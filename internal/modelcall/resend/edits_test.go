package resend

import (
	"bytes"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

func TestARejectedEditIsChangedAndRemembered(t *testing.T) {
	const unchanged = `{"max_tokens":9000,"stream_options"`
	for _, c := range []struct {
		status int
		words  string
		to     Route
		step   Step
		begins string // the next call's body
	}{
		{400, "stream_options is not allowed", Route{}, SendAgain, `{"max_tokens":9000,"model"`},
		{400, "stream_options is not allowed", Route{SendsOnce: true}, ClientRetries, `{"max_tokens":9000,"model"`},
		{400, "Unsupported parameter: max_tokens", Route{}, SendAgain, `{"max_completion_tokens":9000,`},
		{400, "max_tokens: this model supports at most 4096 completion tokens", Route{}, SendAgain, `{"max_tokens":4096,`},
		{402, "You can only afford 500", Route{}, SendAgain, unchanged},
		{402, "You can only afford 500", Route{HasSpare: true}, GiveUp, unchanged},
		{400, "max_tokens or model output limit was reached", Route{}, GiveUp, unchanged},
		{500, "stream_options", Route{}, GiveUp, unchanged},
	} {
		var memory Memory
		begin := func() Edits {
			r, err := provider.Read(provider.Find("/v1/chat/completions"), []byte(`{"model":"m","stream":true}`))
			if err != nil {
				t.Fatal(err)
			}
			call := &meter.Call{Request: r, Mode: meter.Strict, Budgeted: true}
			call.AskLimit(9000, true)
			fit, _ := memory.LimitFit(call, c.to)
			call.FitLimit(fit)
			return memory.Begin(call, c.to)
		}
		first := begin()
		step := first.After(vendorerror.Response{Status: c.status, Body: func() []byte { return []byte(c.words) }})
		if step == SendAgain {
			first.Remember()
		}
		next := begin()
		if body := string(bytes.Join(next.Body("m"), nil)); step != c.step || !strings.HasPrefix(body, c.begins) {
			t.Errorf("%+v: step %d, and then %s", c, step, body)
		}
	}
}

func TestALastCallsAddedLimitIsTakenBackAfterAnUnknownRejection(t *testing.T) {
	for mode, want := range map[meter.Mode]Step{meter.Probable: SendAgain, meter.Strict: GiveUp} {
		r, err := provider.Read(provider.Find("/v1/chat/completions"), []byte(`{"model":"m"}`))
		if err != nil {
			t.Fatal(err)
		}
		call := &meter.Call{Request: r, Mode: mode, Budgeted: true}
		call.AskLimit(9000, true)
		edits := new(Memory).Begin(call, Route{})
		rejection := vendorerror.Response{Status: 400, Body: func() []byte { return []byte("Invalid request") }}
		step := edits.After(rejection)
		if isLimited := bytes.Contains(bytes.Join(edits.Body("m"), nil), []byte("9000")); step != want || isLimited != (want == GiveUp) {
			t.Errorf("mode %v: step %d, limited: %t", mode, step, isLimited)
		}
		if edits.After(rejection) != GiveUp {
			t.Errorf("mode %v: the request is sent a third time", mode)
		}
	}
}

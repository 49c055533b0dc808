package gateway

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

// llamaCalls have one conversation in each API, and the paths of the text in a response and in an event.
var llamaCalls = []struct{ api, path, fields, whole, delta string }{
	{mock.Chat, "/v1/chat/completions", `"max_tokens":16,"messages":[{"role":"system","content":"Be brief."},%s]`, "choices.0.message.content", "choices.0.delta.content"},
	{mock.Responses, "/v1/responses", `"max_output_tokens":16,"instructions":"Be brief.","input":[%s]`, "output.0.content.0.text", "delta"},
	{mock.Messages, "/v1/messages", `"max_tokens":16,"system":"Be brief.","messages":[%s]`, "content.0.text", "delta.text"},
}

// BURSAR_LLAMA_URL is a llama.cpp server on loopback, such as http://127.0.0.1:8080, with any model. It speaks all three
// client APIs, so each translated call has a native twin. Start it with llama-server --jinja.
//
//	BURSAR_LLAMA_URL=http://127.0.0.1:8080 go test ./enforcer/gateway -run RealModel
func TestARealModelAnswersATranslatedCallLikeANativeOne(t *testing.T) {
	t.Parallel()
	url := os.Getenv("BURSAR_LLAMA_URL")
	if url == "" {
		t.Skip("no server here: BURSAR_LLAMA_URL")
	}
	r := newRig(t, 0, demo.Options{}, nil)
	r.open(t.TempDir(), Fixed{
		{ID: mock.Chat, Kind: KindOpenAI, BaseURL: url + "/v1", APIs: []string{APIChat}, Translate: true, Models: []string{mock.Chat}},
		{ID: mock.Responses, Kind: KindOpenAI, BaseURL: url + "/v1", APIs: []string{APIResponses}, Translate: true, Models: []string{mock.Responses}},
		{ID: mock.Messages, Kind: KindAnthropic, BaseURL: url, Translate: true, Models: []string{mock.Messages}},
	})
	calls := 0
	ask := func(from, to int, history string, stream bool) (text string, line client.Event) {
		c, model := llamaCalls[from], llamaCalls[to].api
		status, h, body := r.post(c.path, fmt.Sprintf(`{"model":%q,"temperature":0,"stream":%t,`+c.fields+`}`, model, stream, history))
		if status != 200 || (h.Get(client.HeaderTranslated) == model) != (from != to) {
			t.Fatalf("%s to %s: %d %v %s", c.api, model, status, h, body)
		}
		for data := range strings.Lines(body) {
			var v any
			if data, isEvent := strings.CutPrefix(data, "data: "); json.Unmarshal([]byte(data), &v) == nil {
				text += mock.Text(v, map[bool]string{false: c.whole, true: c.delta}[isEvent])
			}
		}
		calls++
		return text, r.lineOf(h, calls)
	}
	for _, history := range []string{
		`{"role":"user","content":"What is the capital of France?"}`,
		`{"role":"user","content":"Say \"naïve\"."},{"type":"message","role":"assistant","content":"naïve"},{"role":"user","content":"Now write a long story about 東京."}`,
	} {
		for to := range llamaCalls {
			ask(to, to, history, false) // so that every later call finds the same cache
			for _, stream := range []bool{false, true} {
				want, native := ask(to, to, history, stream)
				for _, from := range []int{(to + 1) % 3, (to + 2) % 3} {
					got, line := ask(from, to, history, stream)
					if line.Usage = maps.Clone(line.Usage); native.Basis != client.BasisTold && llamaCalls[to].api == mock.Messages && stream {
						line.Usage["input_tokens"] = native.Usage["input_tokens"] // no input was reported, and each request has its own estimate
					}
					if want == "" || got != want || !maps.Equal(line.Usage, native.Usage) || line.Model != native.Model || line.Basis != native.Basis {
						t.Errorf("%s to %s, stream %t:\n got %q, %+v\nwant %q, %+v", llamaCalls[from].api, llamaCalls[to].api, stream, got, line, want, native)
					}
				}
				t.Logf("%s, stream %t: %q, %v", llamaCalls[to].api, stream, want, native.Usage)
			}
		}
	}
}

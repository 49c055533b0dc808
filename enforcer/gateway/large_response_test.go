package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

func TestABulkyResponsePassesWithoutMemoryForIt(t *testing.T) {
	t.Parallel()
	numbers := strings.Repeat("-0.0123456789,\n  ", 3000) + "0"
	many := func(item string) string { return strings.Repeat(item+",", 59) + item }
	const usage = `"usage":{"prompt_tokens":77,"total_tokens":77}`
	for _, c := range []struct{ path, request, response string }{
		{"/v1/embeddings", `{"model":"m","input":"a"}`, `{"data":[` + many(`{"embedding": [`+numbers+`]}`) + `],` + usage + `}`},
		{"/v1/images/generations", `{"model":"m","prompt":"a"}`,
			`{"data":[` + many(`{"b64_json":"`+strings.Repeat("A", 50_000)+`"}`) + `],"usage":{"input_tokens":77,"output_tokens":5}}`},
		{chatPath, `{"model":"m","logprobs":true,` + hello + `}`,
			`{"choices":[{"message":{"content":"Hi"},"logprobs":{"content":[` + many(`{"bytes":[`+numbers+`]}`) + `]}}],` +
				`"usage":{"prompt_tokens":77,"completion_tokens":5}}`},
	} {
		for _, isDeclared := range []bool{false, true} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newScripted(t, on, 1<<40, func(w http.ResponseWriter, _ *http.Request, _ string) {
					if isDeclared {
						w.Header().Set("Content-Length", strconv.Itoa(len(c.response)))
					}
					io.WriteString(w, c.response)
				})
				r.gateway.bodies.Bytes = 1 << 20
				status, _, got := r.post(c.path, c.request)
				if status != http.StatusOK || got != c.response {
					t.Fatalf("%s: %d, and %d of %d bytes: %.200s", c.path, status, len(got), len(c.response), got)
				}
				if e := r.node.lines(t, 1)[0]; e.Usage["input_tokens"] != 77 || len(e.Uncertain) > 0 {
					t.Errorf("%s is charged %+v", c.path, e)
				}
			})
		}
	}
}

func TestABulkyResponseThatBreaksOffIsChargedAnEstimate(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 1<<40, func(w http.ResponseWriter, _ *http.Request, _ string) {
			w.Header().Set("Content-Length", "70000000")
			io.WriteString(w, `{"data":[{"embedding":[`+strings.Repeat("0.1,", 10_000))
		})
		r.giveUp("/v1/embeddings", `{"model":"m","input":"Some words"}`, maxCall)
		if e := r.node.lines(t, 1)[0]; e.Usage["input_tokens"] == 0 || len(e.Uncertain) == 0 {
			t.Errorf("it is charged %+v", e)
		}
	})
}

func TestEmbeddingsThatCannotBeJoinedAreRefusedEarly(t *testing.T) {
	t.Parallel()
	vector := `{"values":[` + strings.Repeat("-0.0123456789,", 3071) + `0]}`
	for dimensions, wantPosts := range map[string]int64{`3072`: 0, `null`: 1} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 1<<40, says(`{"embeddings":[%s]}`, strings.Repeat(vector+",", 99)+vector))
			url := r.gateway.opts.Providers.(Fixed)[1].BaseURL
			r.open(t.TempDir(), Fixed{{ID: "google", Kind: KindGemini, BaseURL: url, Translate: true}})
			r.gateway.bodies.Bytes = 32 << 20
			request := fmt.Sprintf(`{"model":"m","dimensions":%s,"input":[%s"a"]}`, dimensions, strings.Repeat(`"a",`, 2047))
			status, _, got := r.post("/v1/embeddings", request)
			if status != http.StatusRequestEntityTooLarge || !strings.Contains(got, "Send at most") || r.posts.Load() != wantPosts {
				t.Errorf("dimensions %s: %d after %d requests: %.200s", dimensions, status, r.posts.Load(), got)
			}
		})
	}
}

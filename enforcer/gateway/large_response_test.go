package gateway

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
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
	for members, wantPosts := range map[string]int64{`"model":"m","dimensions":3072`: 0, `"model":"gemini-embedding-001"`: 0, `"model":"m"`: 1} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 1<<40, says(`{"embeddings":[%s]}`, strings.Repeat(vector+",", 99)+vector))
			url := r.gateway.opts.Providers.(Fixed)[1].BaseURL
			r.open(t.TempDir(), Fixed{{ID: "google", Kind: KindGemini, BaseURL: url, Translate: true}})
			r.gateway.bodies.Bytes = 32 << 20
			request := fmt.Sprintf(`{%s,"input":[%s"a"]}`, members, strings.Repeat(`"a",`, 2047))
			status, _, got := r.post("/v1/embeddings", request)
			if status != http.StatusRequestEntityTooLarge || !strings.Contains(got, "Send at most") || r.posts.Load() != wantPosts {
				t.Errorf("%s: %d after %d requests: %.200s", members, status, r.posts.Load(), got)
			}
		})
	}
}

func TestAResponseTooLargeToScanIsRefusedBeforeItIsBilled(t *testing.T) {
	t.Parallel()
	const images, large = "/v1/images/generations", `"prompt":"a","size":"3840x2160",`
	const speaks, logprobs = hello + `,"modalities":["text","audio"],`, hello + `,"logprobs":true,"top_logprobs":20,`
	for _, c := range []struct {
		path, members string
		fits          bool
	}{
		{images, large + `"n":5`, true},
		{images, large + `"n":10`, false},
		{images, large + `"n":10,"stream":false,"output_format":"jpeg"`, true},
		{images, large + `"n":10,"response_format":"url"`, true},
		{images, `"prompt":"a","n":10,"size":"1536x1024"`, true},
		{images, `"prompt":"a","n":10,"size":"99999999999x-1"`, true},
		{chatPath, speaks + `"max_tokens":16384`, true},
		{chatPath, speaks + `"max_tokens":16384,"n":3`, false},
		{chatPath, logprobs + `"max_tokens":32768`, true},
		{chatPath, logprobs + `"max_tokens":32768,"n":4`, false},
		{chatPath, logprobs + `"n":4`, true},
	} {
		for _, g := range []client.Guardrail{{Scan: "both"}, {Scan: "requests"}, {Scan: "both", Mode: "observe"}} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newScripted(t, on, 1<<50, says(chatReply, "m", ""))
				r.guard(g, new(scanner))
				status, h, got := r.post(c.path, `{"model":"m",`+c.members+`}`)
				isRefused := h.Get(client.HeaderCode) == string(client.CodeGuardrailUnsupported) && r.posts.Load() == 0
				passes := c.fits || g.Scan == "requests" || g.Mode == "observe"
				if passes && status != http.StatusOK || !passes && !isRefused {
					t.Errorf("%s under %+v: %d after %d requests: %s", c.members, g, status, r.posts.Load(), got)
				}
			})
		}
	}
}

func TestAResponseOver64MiBPassesWholeIfMemoryHoldsIt(t *testing.T) {
	t.Parallel()
	if suite.Size(true, false) {
		t.Skip("moves hundreds of megabytes")
	}
	media := strings.Repeat("A", 70<<20)
	for _, c := range []struct {
		path, request, response string
		isScanned               bool
	}{
		{"/v1/images/generations", `{"model":"m","prompt":"a","n":4,"size":"3840x2160"}`,
			`{"data":[{"b64_json":"MEDIA","revised_prompt":"A cat"}],"usage":{"input_tokens":77,"output_tokens":5}}`, true},
		{chatPath, `{"model":"m","modalities":["text","audio"],` + hello + `}`,
			`{"choices":[{"message":{"audio":{"data":"MEDIA"}}}],"usage":{"prompt_tokens":77,"completion_tokens":5}}`, false},
		{responsesPath, `{"model":"m","input":"a"}`,
			`{"id":"resp_1","status":"completed","output":[{"result":"MEDIA"}],"usage":{"input_tokens":77,"output_tokens":5}}`, false},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			response := strings.Replace(c.response, "MEDIA", media, 1)
			r, service := newScripted(t, on, 1<<40, says("%s", response)), new(scanner)
			if c.isScanned {
				r.guard(client.Guardrail{Scan: "both"}, service)
			}
			if status, _, got := r.post(c.path, c.request); status != http.StatusOK || got != response {
				t.Fatalf("%s: %d %.200s", c.path, status, got)
			}
			if e := r.node.lines(t, 1)[0]; e.Usage["input_tokens"] != 77 || c.isScanned && !slices.Contains(service.texts, "A cat") {
				t.Errorf("%s is charged %+v, and %q are scanned", c.path, e, service.texts)
			}
			if c.path != responsesPath {
				return
			}
			if status, _, got := r.get(responsesPath + "/resp_1"); status != http.StatusOK || got != response {
				t.Errorf("the stored response: %d %.200s", status, got)
			}
		})
	}
}

func TestTheMostEmbeddingsOfARequestPassTranslated(t *testing.T) {
	t.Parallel()
	if suite.Size(true, false) {
		t.Skip("moves hundreds of megabytes")
	}
	inVirtualTime(t, func(t *testing.T, on network) {
		vector := `{"values":[` + strings.Repeat("-0.0123456789,", 3071) + `0]}`
		r := newScripted(t, on, 1<<40, func(w http.ResponseWriter, _ *http.Request, body string) {
			fmt.Fprintf(w, `{"embeddings":[%s]}`, strings.Repeat(vector+",", strings.Count(body, `"text"`)-1)+vector)
		})
		url := r.gateway.opts.Providers.(Fixed)[1].BaseURL
		r.open(t.TempDir(), Fixed{{ID: "google", Kind: KindGemini, BaseURL: url, Translate: true}})
		status, _, got := r.post("/v1/embeddings", `{"model":"m","input":[`+strings.Repeat(`"a",`, 2047)+`"a"]}`)
		if status != http.StatusOK || strings.Count(got, `"index"`) != 2048 || len(got) < 64<<20 {
			t.Errorf("%d, and %d bytes: %.200s", status, len(got), got)
		}
	})
}

package gateway

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestTheModelRouterIsChargedItsChoiceAndItsFee(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(`{"model":"gpt-2031-02-03","choices":[{}],"usage":{"prompt_tokens":10000,"completion_tokens":1000}}`), func(p *Provider) {
			p.Kind, p.Region, p.PriceAs = KindAzure, "eu", map[string]string{"auto": "azure/model-router"}
		})
		r.node.with(func() {
			r.node.prices = map[string]price{
				"azure/model-router": {input: 140}, "azure/gpt-5.5": {input: 5000, output: 30_000},
				"azure/gpt-2031-02-03": {input: 1000, output: 5000}, "azure/eu/gpt": {input: 1100, output: 5500},
			}
		})
		const body = `{"model":"auto","max_tokens":1000,` + hello + `}`
		r.post("/v1/chat/completions", body)
		line := r.node.lines(t, 1)[0]
		if want := int64(10_000*(1100+140) + 1000*5500); r.node.spent() != want || !maps.Equal(line.Parts[0].Usage, client.Usage{"input_tokens": 10_000, "tokens": 0}) {
			t.Errorf("%d are spent, want %d: %+v", r.node.spent(), want, line)
		}
		r.node.with(func() { r.node.limit = r.node.used + 100*5000 })
		if status, _, got := r.post("/v1/chat/completions", body); status != 429 {
			t.Errorf("with room for the fee but not for the output: %d %s", status, got)
		}
	})
}

func TestBedrockGetsItsHeadersSignedAndCountsByTheModelsOwnID(t *testing.T) {
	t.Parallel()
	const profile = "arn:aws:bedrock:r:1:application-inference-profile/x"
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, func(url string) Fixed {
			p := cloudProviders(url)[1]
			p.Models, p.PriceAs = []string{"us.*"}, map[string]string{profile: "eu.anthropic.claude-9"}
			p.Aliases["billed"] = profile
			return Fixed{p}
		})
		for _, c := range [][]string{
			{toAWSModel + "converse", sayConverse, "X-Amzn-Bedrock-Request-Metadata", `{"team":"a"}`},
			{"/v1/messages", `{"model":"claude-aws",` + sayClaude + `}`, "Anthropic-Beta", "invented-2031-01-01,prompt-caching-scope-2026-01-05"},
			{"/v1/messages/count_tokens", `{"model":"claude-aws",` + sayMessages + `}`},
			{"/v1/messages/count_tokens", `{"model":"billed",` + sayMessages + `}`},
			{toAWSModel + "count-tokens", `{}`},
			{"/model/anthropic.claude-9-v1:0/count-tokens", `{}`},
		} {
			if status, _, body := r.post(c[0], c[1], c[2:]...); status != 200 {
				t.Errorf("%q: %d %s", c, status, body)
			}
		}
		if status, _, _ := r.post("/model/anthropic.claude-9-v1:0/converse", sayConverse); status != 404 {
			t.Errorf("a call of the id that was only counted: %d", status)
		}
	})
}

func TestTheProvidersOwnBetasAreNotFiltered(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, func(url string) Fixed {
			p := cloudProviders(url)[1]
			p.Headers = map[string]string{"anthropic-beta": "newer-2031-01-01"}
			return Fixed{p}
		})
		r.post("/v1/messages", `{"model":"claude-aws",`+sayClaude+`}`, "Anthropic-Beta", "effort-2025-11-24")
		if body := r.cloud.heard()[0].Body; !strings.HasSuffix(body, `"anthropic_beta":["newer-2031-01-01"]}`) {
			t.Error(body)
		}
	})
}

func TestVertexGetsTheTierThatIsReserved(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ client, provider, want string }{{"flex", "", "flex"}, {"flex", "priority", "priority"}, {"", "", ""}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newCloudRig(t, on, 100_000, func(url string) Fixed {
				p := cloudProviders(url)[2]
				if c.provider != "" {
					p.Headers = map[string]string{"X-Vertex-AI-LLM-Shared-Request-Type": c.provider}
				}
				return Fixed{p}
			})
			r.post(atVertex+"google/models/gemini-9:generateContent", sayGemini, "X-Vertex-AI-LLM-Request-Type", "shared", provider.VertexTierHeader, c.client)
			if got := r.cloud.heard()[0].Header; got.Get(provider.VertexTierHeader) != c.want || got.Get("X-Vertex-AI-LLM-Request-Type") != "shared" {
				t.Errorf("%+v: Vertex got %v", c, got)
			}
			r.node.with(func() {
				checks := slices.Collect(maps.Values(r.node.checks))
				if len(checks) != 1 || checks[0].ServiceTier != c.want {
					t.Errorf("%+v: the reservations are %+v", c, checks)
				}
			})
		})
	}
}

func TestGeneratedVideoIsReservedAsVideo(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 100_000, cloudProviders)
		r.post("/v1beta/models/gemini-9:generateContent", `{"generationConfig":{"responseModalities":["VIDEO"]},`+sayGemini[1:])
		r.node.with(func() {
			checks := slices.Collect(maps.Values(r.node.checks))
			if len(checks) != 1 || checks[0].Usage["output_video_tokens"] != 57_920 || checks[0].Usage["output_image_tokens"] != 0 {
				t.Errorf("the reservations are %+v", checks)
			}
		})
	})
}

func TestABatchWhoseOutputFileHasExpiredIsChargedItsTotal(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		if r.path != openAIBatches {
			return // Anthropic's batches have no total
		}
		r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
			if strings.Contains(q.URL.Path, "/file-out-") {
				http.NotFound(w, q)
			} else {
				r.serve(w, q, body)
			}
		})
		r.submit("a", "b", "fail", "c")
		r.mock.End()
		r.after(2*lastBatchLook, 3, 0)
		for _, line := range r.node.lines(r.T, 3) {
			if line.ServiceTier != "batch" || fmt.Sprint(line.Uncertain) != "[batch.usage]" || line.Usage["requests"] != 1 {
				t.Errorf("%+v", line)
			}
		}
	})
}

func TestListingFilesStaysWithinAnthropicsRateLimit(t *testing.T) {
	t.Parallel()
	const files = 30
	inVirtualTime(t, func(t *testing.T, on network) {
		var made, allowed, asked atomic.Int64
		r := newScripted(t, on, 0, func(w http.ResponseWriter, q *http.Request, _ string) {
			switch {
			case q.Method == http.MethodPost:
				fmt.Fprintf(w, `{"id":"file_%d"}`, made.Add(1))
			case asked.Add(1) > allowed.Load():
				w.Header().Set("Retry-After", "30")
				w.WriteHeader(http.StatusTooManyRequests)
			case q.URL.Query().Has("limit"), q.URL.Query().Has("page"): // they exclude ids
				w.WriteHeader(http.StatusBadRequest)
			default:
				fmt.Fprintf(w, `{"data":[{"id":"file_foreign"},{"id":"%s"}]}`, strings.Join(q.URL.Query()["ids[]"], `"},{"id":"`))
			}
		})
		for _, dialect := range [][]string{asAnthropic, nil} {
			for range files {
				r.post("/v1/files", "--x", slices.Concat(dialect, []string{"Content-Type", "multipart/form-data; boundary=x"})...)
				time.Sleep(time.Millisecond)
			}
		}
		list := func(headers ...string) (int, http.Header, string) {
			q, _ := http.NewRequest(http.MethodGet, r.url+"/v1/files?limit=100", nil)
			return r.do(q, headers...)
		}
		allowed.Store(1)
		_, _, body := list(asAnthropic...)
		var page struct{ Data []struct{ ID string } }
		if err := json.Unmarshal([]byte(body), &page); err != nil || len(page.Data) != files || strings.Contains(body, "foreign") {
			t.Errorf("with one request allowed: %s", body)
		}
		for _, dialect := range [][]string{asAnthropic, nil} {
			asked.Store(1)
			if status, h, body := list(dialect...); status != 429 || h.Get("Retry-After") != "30" || asked.Load() > 1+describedAtOnce {
				t.Errorf("%v, after %d requests: %d %v %s", dialect, asked.Load()-1, status, h, body)
			}
		}
	})
}

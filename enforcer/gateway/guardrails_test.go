package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/smithy-go/eventstream"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// scanner is a guardrail's service. It blocks one word, and masks another as "[…]".
type scanner struct {
	mu            sync.Mutex
	blocks, masks string
	down          bool
	texts         []string
}

func (s *scanner) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	var in struct{ Texts []string }
	json.NewDecoder(q.Body).Decode(&in)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.texts = append(s.texts, in.Texts...)
	switch all := strings.Join(in.Texts, "\n"); {
	case s.down:
		http.Error(w, all, http.StatusInternalServerError)
	case s.blocks != "" && strings.Contains(all, s.blocks):
		fmt.Fprintf(w, `{"action":"BLOCKED","blocked_reason":"it has %s"}`, s.blocks)
	case s.masks != "" && strings.Contains(all, s.masks):
		for i := range in.Texts {
			in.Texts[i] = strings.ReplaceAll(in.Texts[i], s.masks, "[…]")
		}
		json.NewEncoder(w).Encode(map[string]any{"action": "GUARDRAIL_INTERVENED", "texts": in.Texts})
	default:
		fmt.Fprint(w, `{"action":"NONE"}`)
	}
}

func (s *scanner) set(blocks, masks string, down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.blocks, s.masks, s.down = blocks, masks, down
}

func (s *scanner) seen() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.texts)
}

type withGuardrails struct {
	Fixed
	all []client.Guardrail
}

func (w withGuardrails) Guardrails(string) []client.Guardrail { return w.all }

// guard gives the rig's policy a guardrail named pii. No call may be under way.
func (r *rig) guard(g client.Guardrail, service http.Handler) {
	g.ID, g.URL = "pii", r.on.serve(r.T, service)
	r.gateway.opts.Providers = withGuardrails{r.gateway.opts.Providers.Providers(""), []client.Guardrail{g}}
	r.node.mu.Lock()
	defer r.node.mu.Unlock()
	r.node.policy.Guardrails = []string{g.ID}
}

// guardedCalls has a call in each API and dialect, whole and streamed, and translated ones.
func guardedCalls(t *testing.T, f func(r *cloudRig, call cloudCall)) {
	calls := maps.Clone(wholeCalls)
	maps.Copy(calls, streamCalls)
	for _, from := range clientForms {
		for _, stream := range []bool{false, true} {
			calls[fmt.Sprint(from.api, " translated ", stream)] = cloudCall{path: from.path, body: from.body("amazon.nova-9", "PROMPT", stream)}
		}
	}
	for i, name := range slices.Sorted(maps.Keys(calls)) {
		if testing.Short() && i%4 != 0 {
			continue
		}
		providers := cloudProviders
		if strings.Contains(name, "translated") {
			providers = translating
		}
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, on network) { f(newCloudRig(t, on, 1<<30, providers), calls[name]) })
		})
	}
}

func TestGuardrailsInEveryDialect(t *testing.T) {
	t.Parallel()
	guardedCalls(t, func(r *cloudRig, call cloudCall) {
		last := func() string { return r.cloud.heard()[len(r.cloud.heard())-1].Body }
		const prompt = "Pay with 4111, please"
		_, _, unguarded := r.post(call.path, call.with(prompt))
		sent, service := last(), new(scanner)
		r.guard(client.Guardrail{Scan: "both"}, service)

		status, h, got := r.post(call.path, call.with(prompt))
		if status != 200 || last() != sent || h.Get(client.HeaderTranslated) == "" && got != unguarded || !slices.Contains(service.seen(), prompt) {
			r.Errorf("without a finding: %d %q\nthe provider got %s\nthe service got %q", status, got, last(), service.seen())
		}

		service.set("", "4222", false)
		_, h, _ = r.post(call.path, call.with("Pay with 4222, please"))
		r.node.lines(r.T, 3)
		if last() != strings.Replace(sent, "4111", "[…]", 1) || h.Get(headerGuardrails) != "pii:masked" || r.node.line(h.Get(client.HeaderEvent)).Metadata["guardrails"] != "pii:masked" {
			r.Errorf("a masked request: %v\nthe provider got %s", h, last())
		}

		service.set("4333", "", false)
		status, h, got = r.post(call.path, call.with("Pay with 4333"))
		if status != 400 || h.Get(client.HeaderCode) != "guardrail_blocked" || h.Get("X-Should-Retry") != "false" || !strings.Contains(got, "it has 4333") {
			r.Errorf("a blocked request: %d %v %s", status, h, got)
		}

		service.set("", "word word", false)
		if status, _, got = r.post(call.path, call.with(prompt)); status != 200 || strings.Contains(unframed(got), " word") || !strings.Contains(unframed(got), "[…] […]") {
			r.Errorf("a masked response: %d %q", status, unframed(got))
		}

		service.set("word word", "", false)
		status, h, got = r.post(call.path, call.with(prompt))
		if strings.Contains(unframed(got), "word") || !strings.Contains(got, "has blocked this response") || h.Get(client.HeaderEvent) == "" ||
			status != 200 && (status != 400 || h.Get(client.HeaderCode) != "guardrail_blocked") {
			r.Errorf("a blocked response: %d %v %q", status, h, got)
		}
		r.equalBooks(5) // all but the blocked request
	})
}

// unframed returns a response, or the payloads of its frames.
func unframed(body string) string {
	var all []byte
	for frames := strings.NewReader(body); strings.HasPrefix(body, "\x00") && frames.Len() > 0; {
		m, err := eventstream.NewDecoder().Decode(frames, nil)
		if err != nil {
			return err.Error()
		}
		var chunk struct{ Bytes []byte }
		json.Unmarshal(m.Payload, &chunk)
		all = slices.Concat(all, m.Payload, chunk.Bytes)
	}
	if all == nil {
		return body
	}
	return string(all)
}

func TestEveryEndpointScansItsRequest(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, service := newScripted(t, on, 0, says(`{}`)), &scanner{blocks: "4333"}
		r.guard(client.Guardrail{}, service)
		const form = "--x\r\nContent-Disposition: form-data; name=\"model\"\r\n\r\nm\r\n--x\r\nContent-Disposition: form-data; name=\"prompt\"\r\n\r\n4333\r\n" +
			"--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.mp3\"\r\n\r\n\x00\xff\r\n--x--\r\n"
		for path := range strings.FieldsSeq(`chat/completions responses responses/compact responses/input_tokens completions embeddings moderations
			images/generations images/edits images/variations audio/speech audio/transcriptions audio/translations messages messages/count_tokens conversations`) {
			body, contentType := `{"model":"m","input":"4333"}`, "application/json"
			if strings.HasPrefix(path, "audio/tr") {
				body, contentType = form, "multipart/form-data; boundary=x"
			}
			if _, h, got := r.post("/v1/"+path, body, "Content-Type", contentType); h.Get(client.HeaderCode) != "guardrail_blocked" {
				t.Errorf("%s: %s", path, got)
			}
		}
		if _, h, got := r.post("/v1/embeddings", `{"model":"m","input":[[1,2]]}`); h.Get(client.HeaderCode) != "guardrail_unsupported" {
			t.Errorf("token ids: %s", got)
		}
		if lines := r.node.lines(t, 0); r.posts.Load() > 0 || len(lines) > 0 {
			t.Errorf("the provider got %d requests, and the ledger has %v", r.posts.Load(), lines)
		}
	})
}

// A new route that takes a body, or returns what a model has made, must be given its treatment here.
func TestStoredObjectsAreScannedOrRefused(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s, service := newStore(t, on), new(scanner)
		s.must("acme", `POST /v1/responses {"model":"m","input":"Hi"}`)
		s.must("acme", "POST /v1/files x")
		s.must("acme", "POST /v1/conversations {}")
		s.node.lines(t, 1)
		s.follow(func(w http.ResponseWriter, q *http.Request, body string) {
			if q.URL.Query().Has("stream") {
				send(w, `{"type":"response.output_text.delta","delta":"42"}`, `{"type":"response.output_text.delta","delta":"22"}`)
				return
			}
			fmt.Fprintf(w, `{"id":"x","output":[{"text":"4222"}],"masked":%v}`, !strings.Contains(body, "4222"))
		})
		service.set("", "4222", false)
		s.guard(client.Guardrail{Scan: "both"}, service)
		const refused, items = "guardrail \\\"pii\\\" cannot scan it", ` {"items":[{"content":"4222"}]}`
		treated := map[string]string{
			"POST /v1/files x": refused, "POST /v1/batches {}": refused, "POST /v1/messages/batches {}": refused,
			"GET /v1/files/file-2/content": refused, "GET /v1/containers/cntr_1/files/f/content": refused,
			"GET /v1/responses/resp_1": "[…]", "GET /v1/responses/resp_1?stream=true": "[…]", "POST /v1/responses/resp_1/cancel": "[…]",
			"GET /v1/responses/resp_1/input_items": "[…]", "GET /v1/conversations/conv_3/items": "[…]", "GET /v1/conversations/conv_3/items/rs_1": "[…]",
			"POST /v1/conversations" + items: `"masked":true`, "POST /v1/conversations/conv_3" + items: `"masked":true`,
			"POST /v1/conversations/conv_3/items" + items: `"masked":true`,
		}
		for request, want := range treated {
			if _, got, _ := s.as("acme", request); !strings.Contains(got, want) {
				t.Errorf("%s: %s, want %s", request, got, want)
			}
		}
		for _, o := range objectRoutes {
			covers := func(request string) bool { _, ok := o.match("POST", strings.Fields(request)[1]); return ok }
			if strings.Contains(o.methods, "POST") && !strings.HasSuffix(o.path, "/cancel") && !slices.ContainsFunc(slices.Collect(maps.Keys(treated)), covers) {
				t.Errorf("POST %s is not tested under a guardrail", o.path)
			}
		}
	})
}

func TestAFailingGuardrailRefusesOrMarksTheLine(t *testing.T) {
	t.Parallel()
	for _, failOpen := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newRigOn(t, on, 1<<30, demo.Options{}, nil)
			r.guard(client.Guardrail{FailOpen: failOpen}, &scanner{down: true})
			status, h, got := r.post("/v1/chat/completions", chat("out=5"))
			if failOpen && (status != 200 || r.node.lines(t, 1)[0].Metadata["guardrails"] != "pii:failed_open") ||
				!failOpen && (status != 503 || h.Get(client.HeaderCode) != "guardrail_unavailable" || !strings.Contains(got, "HTTP 500") || len(r.node.lines(t, 0)) > 0) {
				t.Errorf("fail_open %v: %d %v %s", failOpen, status, h, got)
			}
		})
	}
}

func TestAGuardrailThatTheGatewayLacksRefusesTheCall(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 1<<30, demo.Options{}, nil)
		r.node.policy.Guardrails = []string{"pii"}
		if status, _, got := r.post("/v1/chat/completions", chat("out=5")); status != 503 || len(r.node.lines(t, 0)) > 0 {
			t.Errorf("%d %s", status, got)
		}
	})
}

func TestACallerWithoutBudgetCausesNoScan(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, service := newRigOn(t, on, 1, demo.Options{}, nil), new(scanner)
		r.guard(client.Guardrail{}, service)
		if status, _, _ := r.post("/v1/chat/completions", chat("out=5")); status != 429 || service.seen() != nil {
			t.Errorf("status %d, and the service got %q", status, service.seen())
		}
	})
}

func TestAMaskThatLengthensARequestIsReserved(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 0, says(chatReply, "m", ""))
		r.node.prices, r.node.limit = nil, 1000
		r.guard(client.Guardrail{}, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"action":"GUARDRAIL_INTERVENED","texts":[%q]}`, strings.Repeat("longer ", 2000))
		}))
		if status, _, got := r.post("/v1/chat/completions", `{"model":"m","max_tokens":5,`+hello+`}`); status != 429 || r.posts.Load() > 0 || len(r.node.lines(t, 0)) > 0 {
			t.Errorf("%d %s", status, got)
		}
	})
}

func TestNoFindingIsLoggedListedOrExported(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, service, log := newRigOn(t, on, 1<<30, demo.Options{}, nil), new(scanner), new(bytes.Buffer)
		url, heard := listener(t, on)
		r.gateway.opts.Sinks, r.gateway.log = theseSinks{{ID: "all", Type: export.SinkHTTP, URL: url, Content: true}}, slog.New(slog.NewTextHandler(log, nil))
		r.guard(client.Guardrail{}, service)
		for i, down := range []bool{false, true} {
			service.set("private-2", "private-1", down)
			r.post("/v1/chat/completions", chat(fmt.Sprint("out=5]] private-1 ", i)))
			r.post("/v1/chat/completions", chat("out=5]] private-2"))
		}
		exported := <-heard
		time.Sleep(time.Minute)
		lines := r.node.lines(t, 1)
		r.node.mu.Lock()
		defer r.node.mu.Unlock()
		if all := fmt.Sprint(exported, log, lines, r.node.refusals); strings.Contains(all, "private") || len(heard) > 0 || len(r.node.refusals) != 3 || !strings.Contains(exported, "[…]") {
			t.Error(all)
		}
	})
}

func TestBedrocksGuardrailGetsASignedRequest(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		g := client.Guardrail{Type: "bedrock", Region: "eu-west-1", GuardrailID: "abc", GuardrailVersion: "DRAFT", Credential: awsKeys}
		r.guard(g, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if status, _ := cloudRefusal(q, ""); status != 0 || q.URL.Path != "/guardrail/abc/version/DRAFT/apply" ||
				!strings.Contains(q.Header.Get("Authorization"), "/eu-west-1/bedrock/aws4_request") {
				w.WriteHeader(http.StatusForbidden)
			}
			fmt.Fprint(w, `{"action":"GUARDRAIL_INTERVENED","outputs":[{"text":"Not here"}],"assessments":[{"topicPolicy":{"topics":[{"action":"BLOCKED"}]}}]}`)
		}))
		if status, _, got := r.post("/v1/chat/completions", chat("out=5")); status != 400 || !strings.Contains(got, "Reason: Not here") {
			t.Errorf("%d %s", status, got)
		}
	})
}

func TestAGuardrailReachesNoAddressThatOnlySharedProvidersMay(t *testing.T) {
	t.Parallel()
	r, service := newRig(t, 0, demo.Options{}, nil), new(scanner)
	r.guard(client.Guardrail{}, service)
	r.gateway.outbound = outbound.Transport(nil)
	if status, _, got := r.post("/v1/chat/completions", chat("out=5")); status != 503 || !strings.Contains(got, "--outbound-allow") || service.seen() != nil {
		t.Errorf("%d %s; the service got %q", status, got, service.seen())
	}
}

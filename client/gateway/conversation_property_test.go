package gateway

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/smithy-go/eventstream"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway/demo"
	"github.com/bursar-dev/bursar/client/internal/routing"
	"github.com/bursar-dev/bursar/client/internal/translate/mock"
)

// sealedAPI is how a client holds a conversation with encrypted reasoning. Its texts have STREAM, HISTORY and SEAL to fill in.
type sealedAPI struct {
	kind, speaks     string // of the providers
	path, streamPath string
	body, user, turn string
}

const (
	interactionsAPI = "interactions"

	userTurn      = `{"role":"user","content":"Go on."}`
	claudeBody    = `{"model":"claude-a","max_tokens":99,"stream":STREAM,"messages":[HISTORY]}`
	claudeTurn    = `{"role":"assistant","content":[{"type":"thinking","thinking":"Hm","signature":"SEAL"},{"type":"text","text":"Kept."}]}`
	redactedTurn  = `{"role":"assistant","content":[{"type":"redacted_thinking","data":"SEAL"},{"type":"text","text":"Kept."}]}`
	sealedChat    = `{"model":"m","stream":STREAM,"messages":[HISTORY]}`
	unsealedTurn  = `{"role":"assistant","content":"Kept."}`
	responsesPath = "/v1/responses"
)

var sealedAPIs = map[string]sealedAPI{
	"responses": {KindAzure, mock.Responses, responsesPath, responsesPath, `{"model":"m","store":false,"stream":STREAM,"input":[HISTORY]}`,
		userTurn, `{"type":"reasoning","summary":[],"encrypted_content":"SEAL"},` + unsealedTurn},
	"messages":            {KindAnthropic, mock.Messages, messagesPath, messagesPath, claudeBody, userTurn, claudeTurn},
	"messages at Vertex":  {KindVertex, mock.Messages, messagesPath, messagesPath, claudeBody, userTurn, claudeTurn},
	"messages at Bedrock": {KindBedrock, mock.Messages, messagesPath, messagesPath, claudeBody, userTurn, redactedTurn},
	"chat at Google": {KindOpenAI, mock.Chat, chatPath, chatPath, sealedChat, userTurn,
		`{"role":"assistant","content":"Kept.","tool_calls":[{"id":"c","extra_content":{"google":{"thought_signature":"SEAL"}}}]}`},
	"chat at a router": {KindOpenAI, mock.Chat, chatPath, chatPath, sealedChat, userTurn,
		`{"role":"assistant","content":"Kept.","reasoning_details":[{"type":"reasoning.encrypted","data":"SEAL"}]}`},
	"gemini": {KindGemini, mock.Gemini, "/v1beta/models/m:generateContent", "/v1beta/models/m:streamGenerateContent?alt=sse",
		`{"contents":[HISTORY]}`, `{"role":"user","parts":[{"text":"Go on."}]}`,
		`{"role":"model","parts":[{"text":"Kept.","thoughtSignature":"SEAL"}]}`},
	"interactions": {KindGemini, interactionsAPI, "/v1beta/interactions", "/v1beta/interactions",
		`{"model":"m","store":false,"stream":STREAM,"input":[HISTORY]}`, `{"type":"user_input"}`,
		`{"type":"thought","signature":"SEAL"},{"type":"model_output","content":[{"type":"text","text":"Kept."}]}`},
	"converse": {KindBedrock, mock.Converse, "/model/m/converse", "/model/m/converse-stream",
		`{"messages":[HISTORY]}`, `{"role":"user","content":[{"text":"Go on."}]}`,
		`{"role":"assistant","content":[{"reasoningContent":{"reasoningText":{"text":"Hm","signature":"SEAL"}}},{"text":"Kept."}]}`},
	"chat to messages": {KindAnthropic, mock.Messages, chatPath, chatPath, sealedChat, userTurn, unsealedTurn},
	"chat to converse": {KindBedrock, mock.Converse, chatPath, chatPath, sealedChat, userTurn, unsealedTurn},
	"messages to gemini": {KindGemini, mock.Gemini, messagesPath, messagesPath,
		strings.Replace(claudeBody, "claude-a", "m", 1), userTurn, unsealedTurn},
}

// providerFlaw is how a provider fails during a turn.
type providerFlaw int

const (
	flawless providerFlaw = iota
	failsByStatus
	failsInResponse
	endsEmpty
	endsHalfway // the client may have seen output, so it has to retry
	flawCount
)

// sealingProviders plays providers that refuse each other's reasoning in random words. Each has its number as its path.
type sealingProviders struct {
	api sealedAPI

	mu       sync.Mutex
	random   *rand.Rand
	flaws    []providerFlaw
	requests []int  // of the latest call, by provider
	served   string // the latest request that was billed
	bills    int
	cutShort int
}

var anySeal = regexp.MustCompile(`(?:sealed|served)-by-(\d)`)

func (p *sealingProviders) with(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *sealingProviders) oneOf(texts ...string) string { return texts[p.random.IntN(len(texts))] }

func (p *sealingProviders) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	raw, _ := io.ReadAll(q.Body)
	p.mu.Lock()
	defer p.mu.Unlock()
	body, name, number := string(raw), q.URL.Path[1:2], int(q.URL.Path[1]-'0')
	p.requests[number]++
	streams := strings.Contains(body, `"stream":true`) || strings.Contains(q.URL.Path, "stream")
	foreign := slices.ContainsFunc(anySeal.FindAllStringSubmatch(body, -1), func(seal []string) bool { return seal[1] != name })
	flaw := p.flaws[number]
	validatesFirst := flaw == flawless || p.random.IntN(2) == 0
	whole, events := p.answer("served-by-" + name)
	switch {
	case foreign && validatesFirst && streams && p.random.IntN(2) == 0:
		p.failLate(w, q, events, p.oneOf("invalid_request_error", "INVALID_ARGUMENT", "never_seen", ""), "validationException")
	case foreign && validatesFirst:
		w.WriteHeader([]int{400, 400, 409, 422}[p.random.IntN(4)])
		fmt.Fprintf(w, p.oneOf(`{"error":{"message":%q}}`, `{"error":%q}`, `{"message":%q}`, `%s`), p.words())
	case flaw == flawless && streams:
		p.bills, p.served = p.bills+1, body
		p.stream(w, q, events)
	case flaw == flawless:
		p.bills, p.served = p.bills+1, body
		io.WriteString(w, whole)
	case flaw == failsByStatus, !streams:
		w.WriteHeader([]int{401, 429, 498, 500, 529}[p.random.IntN(5)])
	case flaw == failsInResponse:
		p.failLate(w, q, events, p.oneOf("overloaded_error", "server_error", "never_seen"), "throttlingException")
	case flaw == endsEmpty:
		p.stream(w, q, p.opening(events))
	default:
		p.cutShort++
		_, events = p.answer("Half")
		text := slices.IndexFunc(events, func(e string) bool { return strings.Contains(e, "Half") })
		p.stream(w, q, events[:1+p.random.IntN(text+1)])
	}
}

func (p *sealingProviders) words() (text string) {
	for range 1 + p.random.IntN(8) {
		text += p.oneOf("item", "resource", "cannot", "decrypt", "signature", "safety", "server", "quota", "ungültig") + " "
	}
	return text
}

func (p *sealingProviders) answer(text string) (whole string, events []string) {
	if p.api.speaks != interactionsAPI {
		return mock.Answer{Text: text}.Respond(p.api.speaks, strings.Fields)
	}
	const usage = `"status":"completed","usage":{"total_input_tokens":800,"total_output_tokens":50}`
	part := fmt.Sprintf(`{"type":"text","text":%q}`, text)
	return `{"steps":[{"type":"model_output","content":[` + part + `]}],` + usage + `}`, []string{
		`data: {"event_type":"interaction.created","interaction":{}}`,
		`data: {"event_type":"step.delta","delta":` + part + `}`,
		`data: {"event_type":"interaction.completed","interaction":{` + usage + `}}`,
	}
}

// opening returns nothing, or the event with which an API begins before its model has run.
func (p *sealingProviders) opening(events []string) []string {
	if !slices.Contains([]string{mock.Responses, mock.Messages, interactionsAPI}, p.api.speaks) {
		return nil
	}
	return events[:p.random.IntN(2)]
}

func (p *sealingProviders) stream(w http.ResponseWriter, q *http.Request, events []string) {
	w.Header().Set("Content-Type", "text/event-stream")
	if p.api.kind == KindBedrock {
		w.Header().Set("Content-Type", "application/vnd.amazon.eventstream")
	}
	for _, event := range events {
		name, data, _ := strings.Cut(strings.TrimPrefix(event, "event: "), "data: ")
		w.Write(framed(q.URL.Path, [2]string{strings.TrimSpace(name), strings.TrimSpace(data)}))
	}
}

func (p *sealingProviders) failLate(w http.ResponseWriter, q *http.Request, events []string, code, exception string) {
	p.stream(w, q, p.opening(events))
	members := fmt.Sprintf(`"message":%q,"code":%q`, p.words(), code)
	form := `{"type":"error","error":{%s}}`
	switch {
	case p.api.kind == KindBedrock:
		m := eventstream.Message{Payload: fmt.Appendf(nil, `{"message":%q}`, p.words())}
		m.Headers.Set(":exception-type", eventstream.StringValue(exception))
		m.Headers.Set(":message-type", eventstream.StringValue("exception"))
		eventstream.NewEncoder().Encode(w, m)
		return
	case p.api.speaks == mock.Responses:
		form = p.oneOf(form, `{"type":"error",%s}`, `{"type":"response.failed","response":{"error":{%s},"instructions":"`+longPrompt+`"}}`)
	}
	fmt.Fprintf(w, "data: "+form+"\n\n", members)
}

func TestAConversationIsNeverWorseOffThanWithoutAGateway(t *testing.T) {
	t.Parallel()
	for name, api := range sealedAPIs {
		for seed := range uint64(8) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, on network) { holdRandomConversation(t, on, api, seed) })
			})
		}
	}
}

func holdRandomConversation(t *testing.T, on network, api sealedAPI, seed uint64) {
	const turns = 12
	random, count := rand.New(rand.NewPCG(seed, uint64(len(api.turn)))), 1+int(seed%4)
	p := &sealingProviders{api: api, random: rand.New(rand.NewPCG(seed, 1)), flaws: make([]providerFlaw, count)}
	r, url := newRigOn(t, on, 1_000_000, demo.Options{}, nil), on.serve(t, p)
	all := make(Fixed, count)
	for i := range all {
		all[i] = Provider{ID: fmt.Sprint("p", i), BaseURL: fmt.Sprint(url, "/", i), Priority: i}
		servingAs(api.kind, OnHangupCancel)(&all[i])
	}
	r.open(t.TempDir(), all)

	history, issuers := api.user, map[string]bool{}
	for turn := range turns {
		time.Sleep(10 * time.Minute) // pauses end
		var flaws []providerFlaw
		for range count {
			flaws = append(flaws, providerFlaw(random.IntN(2)*random.IntN(int(flawCount))))
		}
		flaws[random.IntN(count)] = flawless
		path, streams := api.path, random.IntN(3) > 0
		if streams {
			path = api.streamPath
		}
		issuer := p.serveTurn(r, flaws, path, strings.NewReplacer("STREAM", fmt.Sprint(streams), "HISTORY", history).Replace(api.body))
		p.with(func() {
			if kept := strings.Count(p.served, "Kept."); kept != turn {
				t.Errorf("turn %d has %d earlier answers", turn, kept)
			}
			readable := len(issuers) == 1 && slices.Max(flaws) == flawless && !issuers["9"]
			if readable && strings.Count(p.served, "sealed-by") != strings.Count(history, "sealed-by") {
				t.Errorf("turn %d has lost reasoning whose issuer is sound", turn)
			}
		})
		if turn == turns/2 { // as if a provider had been removed
			issuer = "9"
		}
		issuers[issuer] = true
		history += "," + strings.Replace(api.turn, "SEAL", "sealed-by-"+issuer, 1) + "," + api.user
	}

	var certain, estimated int
	for _, e := range r.node.lines(t, turns) {
		if e.Basis == client.BasisTold || len(e.Uncertain) == 0 {
			certain++
		} else {
			estimated++
		}
	}
	p.with(func() {
		if certain != p.bills || p.bills != turns || estimated > p.cutShort {
			t.Errorf("%d certain and %d estimated lines, for %d bills and %d cut streams", certain, estimated, p.bills, p.cutShort)
		}
	})
}

// serveTurn returns the provider that has served a turn. Like an agent, it retries after a stream that has broken off.
func (p *sealingProviders) serveTurn(r *rig, flaws []providerFlaw, path, request string) (issuer string) {
	for range 1 + routing.PauseAfter*len(flaws) {
		var cutBefore int
		p.with(func() { p.flaws, p.requests, cutBefore = flaws, make([]int, len(flaws)), p.cutShort })
		status, _, body := r.post(path, request)
		synctest.Wait()
		served := anySeal.FindStringSubmatch(unframed(body))
		p.with(func() {
			toldOfCut := p.cutShort > cutBefore && strings.Contains(body, "before the model had stopped")
			lost := served == nil && !toldOfCut
			if lost || slices.Max(p.requests) > 2 {
				r.Fatalf("with flaws %v, after requests %v: %d %.600q", flaws, p.requests, status, body)
			}
		})
		if served != nil {
			return served[1]
		}
	}
	r.Fatalf("with flaws %v, no retry has reached the sound provider", flaws)
	return ""
}

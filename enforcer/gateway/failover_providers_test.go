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
	"time"

	"github.com/aws/smithy-go/eventstream"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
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
	limitsRate
	lacksCredit
	lacksModel
	refusesAll // with a 400 that no table knows; never the first provider, whose verdict counts
	failsInResponse
	endsEmpty

	// No other provider can follow these within one try.

	hangsAtOnce
	timesOut

	// After these the client has seen a stream begin.

	hangsAfterOpening
	endsHalfway
	flawCount
)

// providerFault is how a provider behaves from the beginning of a turn.
type providerFault struct {
	flaw  providerFlaw
	lasts time.Duration
	lag   time.Duration // before each response
}

// sealingProviders plays providers that refuse each other's reasoning in random words. Each has its number as its path.
type sealingProviders struct {
	api sealedAPI

	mu       sync.Mutex
	random   *rand.Rand
	faults   []providerFault
	began    time.Time // the turn
	requests []int     // of the latest try that have got a response, by provider
	served   string    // the latest request that was billed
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
	body, name, number := string(raw), q.URL.Path[1:2], int(q.URL.Path[1]-'0')
	var fault providerFault
	p.with(func() {
		fault = p.faults[number]
		if time.Since(p.began) >= fault.lasts {
			fault.flaw = flawless
		}
		if fault.flaw != hangsAtOnce {
			p.requests[number]++
		}
	})
	time.Sleep(fault.lag)
	if p.respond(w, q, body, name, fault.flaw) {
		<-q.Context().Done()
	}
}

func (p *sealingProviders) respond(w http.ResponseWriter, q *http.Request, body, name string, flaw providerFlaw) (hangs bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	streams := strings.Contains(body, `"stream":true`) || strings.Contains(q.URL.Path, "stream")
	foreign := slices.ContainsFunc(anySeal.FindAllStringSubmatch(body, -1), func(seal []string) bool { return seal[1] != name })
	validatesFirst := flaw == flawless || p.random.IntN(2) == 0
	whole, events := p.answer("served-by-" + name)
	switch {
	case flaw == hangsAtOnce, q.Context().Err() != nil:
		p.cutShort++
		return true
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
	case flaw == limitsRate:
		w.Header().Set("Retry-After", "2")
		w.WriteHeader(http.StatusTooManyRequests)
	case flaw == lacksCredit:
		w.WriteHeader([]int{400, 401, 402, 412, 498}[p.random.IntN(5)])
		io.WriteString(w, `{"error":{"message":"Your credit balance is too low."}}`)
	case flaw == lacksModel:
		w.WriteHeader([]int{403, 404, 410}[p.random.IntN(3)])
	case flaw == refusesAll:
		w.WriteHeader(http.StatusBadRequest)
	case flaw == timesOut:
		w.WriteHeader(http.StatusGatewayTimeout)
	case flaw == failsByStatus, !streams:
		w.WriteHeader([]int{500, 503, 529}[p.random.IntN(3)])
	case flaw == hangsAfterOpening:
		p.cutShort++
		p.stream(w, q, p.opening(events))
		w.(http.Flusher).Flush()
		return true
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
	return false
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

// opening returns some of the events before the first text.
func (p *sealingProviders) opening(events []string) []string {
	return events[:p.random.IntN(1+slices.IndexFunc(events, anySeal.MatchString))]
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

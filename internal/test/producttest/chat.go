package producttest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

const (
	// mostPromptTokens bounds what a gateway estimates for a prompt, with its margin.
	mostPromptTokens = 12
	// templateTokens is what a strict call reserves besides.
	templateTokens = 64
	// usualTokens is the least that a gateway takes for the usual output of the model finisher.
	usualTokens = 256
	// decisionTime bounds the time from a gateway's last check to its effect, on a healthy cluster.
	decisionTime = 100 * time.Millisecond
	// A gateway that has had more than promptCalls may let an event wait for gatherTime.
	promptCalls = 20
	gatherTime  = 100 * time.Millisecond
)

// chat is a call through a gateway.
type chat struct {
	*oracle.Call
	t        *tenant
	gateway  *gatewayProcess
	step     step
	prompt   string
	finding  finding
	style    string      // of the provider's stream
	reasons  bool        // its output is billed as reasoning
	full     bool        // a policy has its worst case reserved
	strict   bool        // and is charged that, unless its usage is reported
	span     oracle.Span // as its caller saw it
	response *httptest.ResponseRecorder
}

// clientAPI has an API's path, the names of two fields, and the words of a stream that has reached its output limit.
type clientAPI struct{ path, limit, history, ended string }

// clientAPIs are the values of the option api. The provider has only Chat Completions, so the others are translated.
// A call of Messages first goes to Anthropic, which is always overloaded, and so fails over to another vendor.
var clientAPIs = map[string]clientAPI{
	"chat":      {"/v1/chat/completions", "max_tokens", "messages", `"finish_reason":"length"`},
	"responses": {"/v1/responses", "max_output_tokens", "input", "event: response.incomplete"},
	apiSocket:   {"/v1/responses", "max_output_tokens", "input", "event: response.incomplete"},
	"messages":  {"/v1/messages", "max_tokens", "messages", `"stop_reason":"max_tokens"`},
}

func (c *chat) api() clientAPI { return clientAPIs[c.step.text("api", "chat")] }

// gatewayRequest returns a request by the key and the subjects of a step.
func (t *tenant) gatewayRequest(s step, method, path string, body any) *http.Request {
	request := newRequest(method, path, t.keys[s.args[1]].Secret, body)
	if s.has("member") {
		request.Header.Set("Bursar-Member", s.text("member", ""))
	}
	if s.has("also") {
		request.Header.Set("Bursar-Entities", t.id(s.text("also", "")))
	}
	if s.has("end_user") {
		request.Header.Set("Bursar-Subjects", "end_user="+endUserOf(s))
	}
	return request
}

func messages(prompt string) []object { return []object{{"role": "user", "content": prompt}} }

// chat starts calls, and does not wait for them.
func (t *tenant) chat(s step) {
	if !t.exists(s.args[1]) {
		return
	}
	for i := range s.number("times", 1) {
		c := &chat{Call: newCall(fmt.Sprintf("%s.%d", s.args[0], i+1), s), t: t, gateway: t.gateways[s.text("gateway", "g1")], step: s, response: httptest.NewRecorder()}
		if t.guarded {
			c.finding = findings[s.text("finding", "")]
		}
		c.full, c.strict = t.fullHolds, t.strict
		c.style = c.streamStyle()
		c.reasons = s.args[2] == thinker && (!s.has("stream") || c.style == "summary" || c.style == "unasked")
		c.prompt = t.provider.expect(&order{takes: s.duration("takes", 0), fails: s.has("fails"), word: c.finding.word, style: c.style, reasons: c.reasons})
		t.chats = append(t.chats, c)
		c.gateway.chats.Add(1)
		t.addCall(c.Call)
		api := c.api()
		body := object{"model": s.args[2], api.limit: c.most().Output, "stream": s.has("stream"), api.history: messages(c.prompt + c.finding.mark)}
		if hidesOutput(c.style) && c.style != "unasked" {
			body["reasoning_effort"] = "high"
		} else if s.has("effort") && !s.has("api") {
			body["reasoning_effort"] = s.text("effort", "")
		}
		request := t.gatewayRequest(s, http.MethodPost, api.path, body)
		request.Header.Set("Bursar-Metadata", "call="+c.Name)
		t.calls.Go(func() { c.send(request) })
	}
}

// streamStyle returns how the provider streams. A call that is translated or scanned does not reason.
// Nor does one that is given up after text, which a gateway cannot tell from a provider that hangs.
// Only full holds bound reasoning that is neither asked for nor shown.
func (c *chat) streamStyle() string {
	style := c.step.text("style", "")
	if hidesOutput(style) && (c.step.has("api") || c.t.guarded) || style == "preamble" && c.step.has("hangup") || style == "unasked" && !c.full {
		return ""
	}
	return style
}

// most returns the most that the call can reserve.
func (c *chat) most() oracle.Usage {
	most := oracle.Usage{Requests: 1, Input: mostPromptTokens, Output: c.step.number("stream", c.step.number("output", answerTokens))}
	if c.strict {
		most.Input += templateTokens
	}
	if c.step.args[2] == thinker {
		most.Reasoning = most.Output
	}
	return most
}

// granted returns what the call may use once it is allowed. Only full holds cover reasoning that is turned off, as it is
// by default in the Messages API.
func (c *chat) granted() oracle.Usage {
	granted := c.most()
	if off := c.step.text("effort", "") == "none" || c.step.text("api", "") == "messages"; off && !c.full && granted.Reasoning > 0 {
		granted.Input, granted.Reasoning = promptTokens, 0
	}
	return granted
}

func (c *chat) send(request *http.Request) {
	ctx, hangUp := context.WithCancel(context.Background())
	defer hangUp()
	if c.step.has("hangup") {
		defer time.AfterFunc(c.step.duration("hangup", 0), hangUp).Stop()
	}
	c.span = c.t.timed(func() {
		defer func() {
			if cause := recover(); cause != nil && cause != http.ErrAbortHandler { // by which a handler breaks a connection
				panic(cause)
			}
		}()
		if w := (&pausingClient{c.response, c.step.duration("pause", 0)}); c.step.text("api", "") == apiSocket {
			overSocket(c.gateway, w, request.WithContext(ctx))
		} else {
			c.gateway.ServeHTTP(w, request.WithContext(ctx))
		}
	})
	books := c.t.provider.books(c.prompt, nil)
	c.t.note("  %s: %d %s; the provider got %q at %v and generated %d tokens", c.Name, c.response.Code, c.refusal(), books.model, books.arrived, books.output)
}

// pausingClient stops reading for a while after the first piece of a response, as a slow guardrail does, too.
type pausingClient struct {
	*httptest.ResponseRecorder
	pause time.Duration
}

// Write implements io.Writer.
func (c *pausingClient) Write(piece []byte) (int, error) {
	if c.Code == http.StatusOK { // a refusal is dated by the end of its call
		time.Sleep(c.pause)
	}
	c.pause = 0
	return c.ResponseRecorder.Write(piece)
}

// refusal returns the text of the error that is the response or has ended its stream, if there is one.
func (c *chat) refusal() string {
	_, text, _ := strings.Cut(c.response.Body.String(), `"error":{`)
	return strings.TrimSpace(text)
}

func (c *chat) hungUp() bool {
	return c.step.has("hangup") && c.span.To-c.span.From >= c.step.duration("hangup", 0)
}

// bill copies the provider's books.
func (c *chat) bill() {
	books := c.t.provider.books(c.prompt, nil)
	if books.requests > 1 {
		c.t.fail(oracle.WrongLedger, "the provider got %s %d times", c.Name, books.requests)
	}
	billed := oracle.Usage{Requests: 1, Input: promptTokens, Output: books.output}
	if c.reasons {
		billed.Reasoning = billed.Output
	}
	bill := oracle.Bill{Least: billed, Most: billed}
	if c.step.has("stream") && !strings.Contains(c.response.Body.String(), c.api().ended) { // so it is estimated
		bill.Least.Input, bill.Least.Output, bill.Most.Input = 1, books.output-chunkTokens, mostPromptTokens
		if hidesOutput(books.style) { // by time, and this model is slower than a gateway assumes
			bill.Most = c.most()
		}
		if books.style == "unasked" { // its first second is taken for latency
			bill.Least.Output = max(0, bill.Least.Output-chunkTokens*int64(time.Second/chunkTime))
		}
		bill.Least.Reasoning = min(bill.Least.Reasoning, bill.Least.Output)
		if c.full {
			bill.Estimate = new(bill)
		}
		if c.strict {
			bill.Most = c.most()
		}
	}
	if books.model == finisher && books.finishesUnseen() { // so its input is estimated
		bill.Least.Input, bill.Most.Input = 1, c.most().Input
	}
	wasOnItsWay := c.gateway.wasSending(c.prompt) // no journal can know whether such a call has arrived
	mayHaveArrived := books.arrived != 0 || wasOnItsWay
	if c.gateway.crashedIn(c.span) && mayHaveArrived { // it is charged what the journal has, or else its reservation
		const forgotten = chunkTokens * int64(time.Second/chunkTime+1)
		bill = oracle.Bill{Least: oracle.Usage{Requests: 1, Input: 1, Output: min(bill.Least.Output, books.output-forgotten)}, Most: c.most(), Optional: books.output == 0}
	}
	isUnseen := books.model == finisher && (books.finishesUnseen() || c.gateway.crashedIn(c.span))
	if isUnseen || c.gateway.crashedIn(c.span) {
		bill.Estimate = &oracle.Bill{Least: bill.Least, Most: bill.Most}
	}
	if isUnseen {
		bill.Estimate.Least.Output = min(bill.Least.Output, usualTokens)
	}
	if isUnseen && !c.full {
		bill.Least = bill.Estimate.Least
	}
	if books.style == "unasked" && bill.Estimate != nil { // the default mode expects no reasoning of a model that has shown none
		bill.Estimate.Least.Output, bill.Estimate.Least.Reasoning = 0, 0
	}
	if books.output > 0 || bill.Optional {
		c.Bills[c.Name] = bill
	}
}

// named sets the names by which budgets know the model that a client asks for.
func named(c *oracle.Call, model string) {
	c.Model = strings.Replace(model, "fast", "small", 1)
	c.Names = []string{model, c.Model, cmp.Or(deployments[model], model)}
}

// lastCheck returns the span of a gateway's last check for a call that began at from and had its decision at to.
func (r *run) lastCheck(from, to oracle.Time) oracle.Span {
	if !r.faults.During(oracle.Span{From: from - oracle.Grace, To: to}) {
		from = max(from, to-decisionTime)
	}
	return oracle.Span{From: from.Truncate(time.Millisecond), To: to}
}

// complete tells the oracle what became of the call.
func (c *chat) complete(lines []ledgerLine) {
	t, books := c.t, c.t.provider.books(c.prompt, nil)
	named(c.Call, c.step.args[2])
	c.Admitted = t.lastCheck(c.span.From, cmp.Or(books.arrived, c.span.To))
	c.settles()
	if fallback := c.response.Header().Get(client.HeaderFallback); fallback != "" {
		first := *c.Call
		first.Admitted.From = c.span.From
		t.addRefusal(oracle.Refusal{Span: first.Admitted, Call: &first, Wanted: c.most()})
		if t.faults.During(first.Admitted) { // a lost check was for the first model
			first.Name, first.Bills, first.Orphan = c.Name+" before its fallback", nil, c.orphan()
			t.addCall(&first)
		}
		named(c.Call, fallback)
	}
	if t.faults.During(c.Admitted) || c.mayHaveLeftItsCheck(books) {
		c.Orphan = c.orphan()
	}
	if books.arrived == 0 {
		c.notSent()
		return
	}
	c.judgeGuardedResponse(books)
	if books.model != c.Model {
		t.fail(oracle.WrongAnswer, "%s is for %s, and the provider was asked for %s", c.Name, c.Model, books.model)
	}
	if c.step.has("stream") && t.strands(c.response.Header().Get(client.HeaderEvent), oracle.Span{From: books.arrived, To: c.span.To}) { // another node may have reserved it anew, beside its first reservation
		c.Admitted.To = c.span.To
		c.Orphan = &oracle.Hold{From: c.span.From, To: t.faults.DoneBy(c.span.To + time.Minute), Total: c.most()}
	}
	c.Holds = []oracle.Hold{{From: c.Admitted.From, To: c.Settled.To, Total: c.most()}}
	if c.strict { // it had a smaller reservation before it waited
		c.Holds = append([]oracle.Hold{{From: c.span.From, To: c.span.From + decisionTime, Total: c.most()}}, c.Holds...)
	}
	if c.step.has("stream") && strings.Contains(c.refusal(), "udget") {
		t.addRefusal(oracle.Refusal{From: c.Admitted.From, To: c.span.To, Call: c.Call, Wanted: c.most()})
	}
	if !slices.ContainsFunc(t.chats, c.learnsFrom) {
		c.Unforeseen = deployments[books.model]
		savedNothing := c.gateway.crashedIn(c.span) && c.Bills[c.Name].Least.Output <= 0
		heardNothing := books.style == "unasked" && c.hungUp() && c.response.Code != http.StatusOK
		c.Unanswered = savedNothing || heardNothing
	}
	life := oracle.Span{From: c.Admitted.From, To: c.Settled.To}
	ungoverned := len(lines) == 0 || lines[0].Reservation == ""
	c.Unbound = ungoverned || t.faults.During(c.Settled) || t.lostIn(life)
	switch {
	case t.lostIn(life) && !t.lost.charged: // the operator has freed what it held
	case !c.step.has("stream"):
		c.Grants = []oracle.Grant{{Span: c.Admitted, Total: c.granted()}}
	case !t.faults.During(life): // otherwise it goes on for seconds without a growth
		c.Grants = []oracle.Grant{{From: c.Admitted.From, To: c.span.To, Total: c.granted()}}
	}
}

// mayHaveLeftItsCheck reports whether a call that was never sent may have ended before the response to its check.
func (c *chat) mayHaveLeftItsCheck(books order) bool {
	wasCutShort := c.hungUp() || c.gateway.crashedIn(c.span)
	return wasCutShort && books.arrived == 0
}

// orphan returns what a check may have reserved whose response was lost.
func (c *chat) orphan() *oracle.Hold {
	return &oracle.Hold{From: c.span.From, To: c.t.faults.DoneBy(c.Admitted.To + time.Minute), Total: c.most()}
}

// settles sets the span in which the call's event, or its release, takes effect.
func (c *chat) settles() {
	c.Settled = oracle.Span{From: c.span.To, To: c.t.faults.DoneBy(c.span.To)}
	if !c.t.faults.During(c.Settled) {
		c.Settled.To = c.span.To + decisionTime
	}
	if c.gateway.chats.Load() > promptCalls {
		c.Settled.To += gatherTime
	}
	c.Settled.From = max(c.span.From, c.Settled.From-c.step.duration("pause", 0)) // the call goes on meanwhile
	if c.gateway.crashedIn(c.span) {
		c.Settled.From = min(c.Settled.From, oracle.Time(c.gateway.crashed.Load()))
		c.Settled.To += c.gateway.down
	}
}

// learnsFrom reports whether an earlier call has shown c's gateway which model serves c.
func (c *chat) learnsFrom(earlier *chat) bool {
	return earlier.gateway == c.gateway && earlier.step.args[2] == c.step.args[2] && earlier.span.To < c.span.From &&
		len(earlier.Bills) > 0 && earlier.response.Header().Get(client.HeaderFallback) == "" && !earlier.hungUp() && earlier.refusal() == ""
}

// notSent judges the response to a call that the provider never got.
func (c *chat) notSent() {
	scanned := c.finding.refusal != "" && c.response.Header().Get(client.HeaderCode) == string(c.finding.refusal)
	triedAnthropic := c.response.Body.String() == anthropicsOverload
	isHealthy := !c.t.faults.During(oracle.Span{From: c.span.From - oracle.Grace, To: c.span.To})
	switch {
	case scanned, c.hungUp(), c.gateway.crashedIn(c.span):
	case triedAnthropic && isHealthy: // only a budget may have kept it from the other vendor
		c.t.addRefusal(oracle.Refusal{Span: c.span, Call: c.Call, Wanted: c.most()})
	default:
		c.t.refusedByGateway(c.Call, c.span, c.most(), c.response)
	}
	if c.hungUp() && c.t.waits { // its last check may have been before it waited
		c.Admitted.From = c.span.From
	}
	// A policy's full hold follows a smaller one, which is released if the full one is refused.
	c.Holds = []oracle.Hold{{From: c.span.From, To: c.Settled.To, Total: c.most()}}
	if !c.step.has("stream") && c.finding.mark == "" && !c.strict && !triedAnthropic { // a request is scanned while it has its reservation
		c.Holds = nil
	}
}

// refusedByGateway tells the oracle of a refusal for a budget, and accepts other errors only with their cause.
func (t *tenant) refusedByGateway(c *oracle.Call, span oracle.Span, wanted oracle.Usage, response *httptest.ResponseRecorder) {
	switch code := client.Code(response.Header().Get(client.HeaderCode)); {
	case code == client.CodeBudgetExhausted || code == client.CodeExceedsLimit:
		if t.waits { // its last check may have been before it waited
			c.Admitted.From = span.From
		}
		t.addRefusal(oracle.Refusal{Span: c.Admitted, Call: c, Wanted: wanted})
	case code == client.CodeEntityBlocked && t.MayBlock(c, span):
	case response.Code == http.StatusUnauthorized && !t.exists(c.Entities[0]):
	case response.Code == http.StatusServiceUnavailable || response.Code == statusOverloaded:
		t.unavailable(c.Name, span, response.Body)
	default:
		t.fail(oracle.WrongAnswer, "%s got %d %s", c.Name, response.Code, response.Body)
	}
}

// statusOverloaded is what Anthropic's clients get in place of a 503.
const statusOverloaded = 529

const anthropicsOverload = `{"type":"error","error":{"type":"overloaded_error","message":"Overloaded"}}`

package gateway

import (
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// Metrics, providers' health, log exports and the journal hear of calls only here. An attempt has responded and
// then ends; its call is settled, before or after that end.

// responded reports an attempt whose response has begun, or will not come.
func (g *Gateway) responded(o *attempt.Outcome) {
	if o.Result == attempt.GatewayFault {
		return
	}
	label, status := providerLabel(o.Provider, o.Own), strconv.Itoa(o.Status)
	if o.Succeeded() {
		status = "200"
		g.metrics.first.WithLabelValues(label).Observe(o.FirstByte.Seconds())
	}
	g.metrics.calls.WithLabelValues(label, status).Inc()
}

// ended reports the outcome of an attempt, once.
func (g *Gateway) ended(a *providerAttempt) {
	o := &a.Outcome
	o.Took = a.governed.Age()
	g.judge(a)
	g.requestAfterCut(a.governed)
	a.record.End(o)
	if o.ClientLeft {
		g.metrics.hangups.WithLabelValues(providerLabel(o.Provider, o.Own)).Inc()
	}
	g.metrics.running.Dec()
}

// judge tells a provider's health of an attempt, once.
func (g *Gateway) judge(a *providerAttempt) {
	if a.external || a.isJudged {
		return
	}
	a.isJudged = true
	g.health.Record(&a.Outcome)
	hasTimedOut := a.reading != nil && a.reading.MayStillRun()
	hasFailed := a.Result == attempt.Failed || hasTimedOut
	if hasFailed && !a.mayFailOver {
		g.health.LostTry(a.Account, a.Request, a.Target)
	}
}

// noteSilence has the retry of a call, and for a while its account's other calls, avoid a provider that seems to hang.
func (g *Gateway) noteSilence(a *providerAttempt, waited time.Duration) {
	if !a.external {
		g.health.Silent(a.Account, a.Target, waited)
		g.health.LostTry(a.Account, a.Request, a.Target)
	}
}

// refusedHandshake reports a provider through whose fault a session has not opened. No attempt follows that would.
func (g *Gateway) refusedHandshake(account string, to route, status int, cause vendorerror.Cause) {
	g.health.Record(&attempt.Outcome{
		Account: account, Target: to.target(),
		Result: attempt.Failed, Status: status, Cause: statusError(status).explain(cause),
	})
}

// settlements is the client.Journal of the gateway's calls.
type settlements struct {
	*journal.Journal
	g *Gateway
}

// Begin implements client.Journal. No node holds a reservation for a call that failed open, so its line must
// outlive a crash of the machine.
func (s settlements) Begin(e client.Event) error {
	if err := s.Journal.Begin(e); err != nil || !failedOpen(&e) {
		return err
	}
	return s.Sync()
}

// Progress implements client.Journal.
func (s settlements) Progress(id string, used client.Usage, answer string) {
	if e, ok := s.Unanswered(id); ok { // once: each report is a write of the cluster
		s.g.noteStored(e, answer, used, s.IsStored(id), true)
	}
	s.Journal.Progress(id, used, answer)
}

// Settle implements client.Journal.
func (s settlements) Settle(e client.Event) { s.settle(e, s.Journal.Settle) }

// Gather is Settle for an event that may wait for others.
func (s settlements) Gather(e client.Event) { s.settle(e, s.Journal.Gather) }

func (s settlements) settle(e client.Event, record func(client.Event)) {
	s.g.noteStored(e, e.Metadata["answer"], e.Usage, s.IsStored(e.ID), false)
	s.g.metrics.settled(e)
	record(e)
	s.g.exporter.Settled(e)
	s.g.standby.ended(e)
}

// Drop implements client.Journal.
func (s settlements) Drop(id string) {
	s.Journal.Drop(id)
	s.g.exporter.Unbilled(id)
	s.g.standby.ended(client.Event{ID: id})
}

// The metadata by which a ledger line names its provider. After a restart, nothing else is known of a call.
const (
	metadataProvider = "provider"
	metadataScope    = "provider_scope"
)

// metadataThread marks a call that a later one can continue other than by a response's id. It is
// threadStored if Anthropic stores the message, or else the id of the call's conversation.
const (
	metadataThread = "provider_thread"
	threadStored   = "stored"
)

// threadOf returns a request's metadataThread, or nothing.
func threadOf(request *provider.Request) string {
	switch {
	case request.PreviousParam == "conversation" && request.Endpoint.Path == "/v1/responses":
		return request.Previous
	case request.Stores() && !request.Kept():
		return threadStored
	}
	return ""
}

// noteStored has the cluster keep which account has made a response that its provider stores.
// isKept: the request has asked the provider to keep it.
func (g *Gateway) noteStored(e client.Event, answer string, used client.Usage, isKept, unsettled bool) {
	r := nodeapi.StoredResponse{
		ID: answer, Account: e.Account, Provider: e.Metadata[metadataProvider], Scope: e.Metadata[metadataScope],
		Model: e.Model, Tokens: used["input_tokens"] + used["output_tokens"], Unsettled: unsettled, Key: e.Key,
	}
	if e.Metadata[metadataTransport] == transportExtProc { // Envoy's operator could name another account's response
		r.Scope = ownScope
	}
	thread := e.Metadata[metadataThread]
	isOpenAIs := strings.HasPrefix(answer, "resp_") // a WebSocket continues such a response even if it is not kept
	if isKept || isOpenAIs || thread != "" {
		g.responses.made(r)
	}
	if answer != "" && thread != "" && thread != threadStored && !unsettled { // the next call is billed for all of it again
		r.ID, r.Kind, r.Model = thread, string(provider.ObjectConversation), ""
		g.responses.made(r)
	}
}

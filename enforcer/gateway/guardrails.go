package gateway

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The decision that admits a call names its guardrails, so the order is: reserve, scan, send. A call that a budget
// refuses causes no scan, a blocked request releases its reservation, and a response is metered before it is scanned.
// A free call reserves nothing, so it counts as a request if it causes a scan: services bill by the text.

// Guardrails is implemented by Providers that know the accounts' guardrails. With others, a call whose policies name a
// guardrail is refused.
type Guardrails interface {
	// Guardrails returns the guardrails of an account, with Credential and Headers. It answers from memory; what it
	// returns must not change any more.
	Guardrails(account string) []client.Guardrail
}

const (
	// headerGuardrails and metadataGuardrails have the results of a call's scans, unless all have passed.
	headerGuardrails   = "Bursar-Guardrails"
	metadataGuardrails = "guardrails"
	maxGuardrailNotes  = 256 // bytes
	maxBlockedReason   = 500 // bytes
)

// screening is what the guardrails have made of a call.
type screening struct {
	screened bool
	screen   *guardrail.Screen // nil: no guardrail applies

	byProvider bool // the providers of the call's model decide which guardrails apply, so a fallback is scanned anew
}

func (g *Gateway) guardrailsOf(account string) []client.Guardrail {
	if known, ok := g.opts.Providers.(Guardrails); ok {
		return known.Guardrails(account)
	}
	return nil
}

func isForSomeProviders(x client.Guardrail) bool { return len(x.Providers) > 0 }

// guardsAny reports whether a guardrail scans a call that may go to any of these providers. A guardrail that names an unknown
// provider scans every call, so that a misspelled or changed id lets no text through.
func (g *Gateway) guardsAny(account string, x client.Guardrail, to []route) bool {
	if !isForSomeProviders(x) || slices.ContainsFunc(to, func(r route) bool { return r.external || slices.Contains(x.Providers, r.ID) }) {
		return true
	}
	known := g.opts.Providers.Providers(account)
	return slices.ContainsFunc(x.Providers, func(id string) bool {
		return !slices.ContainsFunc(known, func(p Provider) bool { return p.ID == id })
	})
}

// screenFor returns the guardrails that a decision names for a call that may go to any of some providers, or nil.
// callID is empty for a free call.
func (g *Gateway) screenFor(d *client.CheckResponse, who client.CheckRequest, model, callID string, to ...route) (*guardrail.Screen, error) {
	if d.Degraded && len(g.guardrailsOf(who.Account)) > 0 { // nobody knows which of them apply
		return nil, client.ErrUnavailable
	}
	if len(d.Guardrails)+len(d.ObservedGuardrails) == 0 {
		return nil, nil
	}
	s := &guardrail.Screen{
		Caller: guardrail.Caller{Account: who.Account, Key: who.KeyID, Member: who.Member, EndUser: who.Subjects[client.SubjectEndUser], Model: model},
		CallID: callID, Verdicts: &g.verdicts, Memory: g.bodies.Lease(who.Account, responsePatience), Explain: whyUnscanned,
		Report:  func(o guardrail.Outcome) { g.scanned(who, model, o) },
		Refused: func(e *guardrail.Error) { g.report(who, model, e.Code, e.Message) },
	}
	if callID == "" {
		s.Admit = func(ctx context.Context) error { return g.countScan(ctx, who) }
	}
	known := g.guardrailsOf(who.Account)
	for n, id := range slices.Concat(d.Guardrails, d.ObservedGuardrails) {
		observed := n >= len(d.Guardrails)
		i := slices.IndexFunc(known, func(x client.Guardrail) bool { return x.ID == id })
		if i < 0 && observed {
			continue
		} else if _, able := g.opts.Providers.(Guardrails); !able {
			return nil, &guardrail.Error{Code: client.CodeGuardrailUnavailable, Message: fmt.Sprintf("The guardrail %q applies, but this gateway cannot load guardrails. Its operator must start it with --master-key-file.", id)}
		} else if i < 0 {
			return nil, &guardrail.Error{Code: client.CodeGuardrailUnavailable, Message: fmt.Sprintf("The guardrail %q applies, but this gateway has not loaded it yet. Retry the request.", id)}
		}
		if !g.guardsAny(who.Account, known[i], to) {
			continue
		}
		if known[i].Discarded {
			if observed || known[i].Mode == guardrail.ModeObserve { // it would change nothing
				continue
			}
			return nil, discardedError("guardrail", id) // also with fail_open, which is for outages of the service
		}
		x := g.sources.guardrail(known[i], g.outbound)
		if observed {
			x.Mode = guardrail.ModeObserve
		}
		s.Guardrails = append(s.Guardrails, x)
	}
	if len(s.Guardrails) == 0 {
		return nil, nil
	}
	return s, nil
}

// guardrail returns a guardrail whose requests go over a transport, signed if its credential needs that.
func (s *sources) guardrail(x client.Guardrail, over http.RoundTripper) guardrail.Guardrail {
	if x.Type == guardrail.TypeBedrock {
		over = s.signing(&Provider{Kind: KindBedrock, Region: x.Region, Credential: x.Credential, Own: true}, over)
	}
	return guardrail.Guardrail{Guardrail: x, Transport: over}
}

// countScan counts a free call as one request. Its policies' lists have passed it already, so the check names neither
// a model nor a tool, but only a server, which no list refuses.
func (g *Gateway) countScan(ctx context.Context, who client.CheckRequest) error {
	who.Tool, who.Usage = "guardrail/", client.Usage{"requests": 1}
	d, err := g.opts.Client.Check(ctx, who)
	if err == nil && !d.Allowed {
		return &client.DeniedError{Decision: d}
	}
	return err
}

// whyUnscanned is causeOf for a guardrail's service, which only --outbound-allow lets be private.
// It does not refer to the log, which lacks the error because that may quote the service.
func whyUnscanned(err error) string {
	return causeWith(err, remedies{
		redirect: "Check its URL",
		address:  "Check its URL, or allow its network with --outbound-allow",
	})
}

// scanned reports a scan to metrics, the log and the list of refusals. None of them gets a text or a service's reason.
func (g *Gateway) scanned(who client.CheckRequest, model string, o guardrail.Outcome) {
	g.metrics.scans.WithLabelValues(string(o.Direction), string(o.Result)).Inc()
	g.metrics.scanTime.Observe(o.Took.Seconds())
	g.reportScan(who.Account, o)
	if o.Cause != "" {
		g.log.Warn("a guardrail has failed", "account", who.Account, "guardrail", o.Guardrail, "result", o.Result, "cause", o.Cause)
	}
	if o.Result == guardrail.Observed {
		g.sendRefusal(spenderOf(&who), nodeapi.Refusal{
			Account: who.Account, Key: who.KeyID, Code: client.CodeGuardrailBlocked, Model: model, Observed: true,
			Detail: fmt.Sprintf("The guardrail %q would have blocked or masked this %s.", o.Guardrail, o.Direction),
		})
	}
}

// screenRequest scans the request of a call that has its reservation. masked: the call has a new request to be routed.
func (g *Gateway) screenRequest(c *call, reserved route) (masked bool, err error) {
	var to []route
	if c.byProvider = slices.ContainsFunc(g.guardrailsOf(c.who.Account), isForSomeProviders); c.byProvider {
		native, translated := allRoutes(g.providersFor(c), c.asked.Endpoint, c.said, c.asked)
		to = slices.Concat(native, translated, []route{reserved}) // a failover is not scanned again
	}
	if c.screen, err = g.screenFor(c.governed.Decision(), c.who, c.said, c.governed.EventID(), to...); c.screen == nil {
		c.screened = err == nil
		return false, err
	}
	if len(list(c.r.Header.Get(headerMetadata))) == maxMetadataPairs { // the line needs one for metadataGuardrails
		return false, badBody("The header %s has %d name=value pairs, which is one too many for a call that a guardrail scans. Remove one pair.", headerMetadata, maxMetadataPairs)
	}
	if size := c.asked.MediaBytes(); size > mostScanned(c.screen) {
		if err := refuseUnscannable(c.screen, size); err != nil {
			return false, err
		}
	}
	contentType := c.asked.ContentType()
	c.buffer.Keep() // a scan may outlast its call
	body, err := c.screen.Body(c.r.Context(), guardrail.Request, contentType, c.asked.PlainBody(c.said))
	if c.screened = err == nil; body == nil {
		return false, err
	}
	if err := c.memory.Grow(int64(len(body))); err != nil {
		return false, err
	}
	request, err := provider.ReadAs(c.asked.Endpoint, contentType, body)
	if err == nil {
		err = request.ReadHeader(c.r.Header.Get, c.r.URL.RawQuery)
	}
	if err != nil {
		return false, badBody("A guardrail masked sensitive text in this request, which made the request invalid. Remove that text and retry. Details: %v", err)
	}
	c.request, c.asked, c.bodyBytes = request, request, int64(len(body))
	return true, nil
}

// routeAgain returns the routes of a masked request. The one that has its reservation stays first.
func (g *Gateway) routeAgain(c *call, reserved route) ([]route, error) {
	routes, err := g.route(c)
	if i := slices.IndexFunc(routes, func(r route) bool { return r.is(reserved.ID, reserved.scope()) }); i > 0 {
		return g.usable(c, slices.Concat(routes[i:i+1], routes[:i], routes[i+1:]))
	}
	return routes, err
}

// noteGuardrails puts the results of the request's scans on the call's ledger line.
func (c *call) noteGuardrails() {
	if notes := c.screen.Notes(); notes != "" {
		c.governed.Note(map[string]string{metadataGuardrails: oneLine(notes, maxGuardrailNotes)})
	}
}

func (a *providerAttempt) scansResponse(e *provider.Endpoint) bool {
	hasText := !e.Free && !e.InputOnly() && !e.AnswersWithSound()
	return hasText && !a.isUnscannable && a.screen.Scans(guardrail.Response)
}

// mostScanned returns the bytes of the largest response that an account's memory can hold along with its scan.
func mostScanned(s *guardrail.Screen) int64 { return s.Memory.Largest() / (1 + guardrail.BodyCopies) }

// refuseUnscannable returns the refusal of a response over mostScanned, or nil if its guardrails only observe.
func refuseUnscannable(s *guardrail.Screen, size int64) error {
	return s.Unsupported(guardrail.Response, fmt.Sprintf(
		"it may be as large as %d MiB, and this gateway scans at most %d MiB. Ask for fewer images or choices, or set a lower output limit",
		size>>20, mostScanned(s)>>20))
}

// screenResponse has the guardrails scan the response of an attempt, in the client's API. If they refuse one that is
// whole, the attempt has a refusal instead.
func (a *providerAttempt) screenResponse(w http.ResponseWriter, r *http.Request, e *provider.Endpoint) {
	resp := a.response
	if a.screen == nil || resp == nil || resp.StatusCode/100 != 2 {
		return
	}
	switch {
	case !a.scansResponse(e):
	case resp.ContentLength < 0:
		a.scanned = a.screen.Stream(resp.Body, e)
		resp.Body, a.scanned.EndedByGateway = a.scanned, a.endedByGateway
	default:
		if a.refusal = screenWhole(r, a.screen, resp); a.refusal != nil {
			resp.Body.Close()
			a.response, a.Failure = nil, failureOf(a.refusal)
			for _, name := range []string{client.HeaderEvent, client.HeaderCost} { // it is charged
				if value := resp.Header.Get(name); value != "" {
					w.Header().Set(name, value)
				}
			}
			return
		}
	}
	if notes := a.screen.Notes(); notes != "" {
		resp.Header.Set(headerGuardrails, notes)
	}
}

// endedByGateway reports whether the error that ends a stream is the gateway's own, and not the provider's.
func (a *providerAttempt) endedByGateway() bool {
	if a.reply != nil && a.reply.Malformed() {
		return true
	}
	failure := a.governed.Failure()
	return failure != "" && failure != client.FailureProvider
}

// screenWhole scans a response that is in memory, and masks it.
func screenWhole(r *http.Request, s *guardrail.Screen, resp *http.Response) error {
	body := peek(resp)
	if size := int64(len(body)); size > mostScanned(s) {
		return refuseUnscannable(s, size)
	}
	masked, err := s.Body(r.Context(), guardrail.Response, "", body)
	if masked == nil {
		return err
	}
	memory := s.Memory.Another() // a client may take long to read it
	if err := memory.Grow(int64(len(masked))); err != nil {
		return err
	}
	resp.Body, resp.ContentLength = &translatedBody{bytes.NewReader(masked), resp.Body, memory}, int64(len(masked))
	return nil
}

func failureOf(refusal error) string {
	if e, ok := errors.AsType[*guardrail.Error](refusal); ok {
		return string(e.Code)
	}
	return string(client.CodeUnavailable)
}

// screenObject scans what a request would store at a provider, and refuses what cannot be scanned: files and batches.
func (g *Gateway) screenObject(c *objectCall) (err error) {
	if c.method == http.MethodDelete {
		return nil
	}
	if d := c.decision; !d.Allowed && d.Policy == "" && d.DeniedBy == nil && len(g.guardrailsOf(c.who.Account)) > 0 {
		return &client.DeniedError{Decision: d} // no policy was asked, as for an archived entity, so their guardrails are unknown
	}
	if c.screen, err = g.screenFor(c.decision, c.who, "", "", c.to...); c.screen == nil {
		return err
	}
	switch submits := c.method == http.MethodPost && c.object == nil; {
	case submits && c.kind == provider.ObjectBatch:
		const why = "batches are not scanned. Send the batch's requests one by one"
		if err := c.screen.Unsupported(guardrail.Request, why); err != nil {
			return err
		}
		return c.screen.Unsupported(guardrail.Response, why)
	case submits && c.kind == provider.ObjectFile:
		return c.screen.Unsupported(guardrail.Request, "uploaded files are not scanned. Send the text in a message")
	case c.object != nil && (strings.HasSuffix(c.path, "/content") || strings.HasSuffix(c.path, "/results")):
		return c.screen.Unsupported(guardrail.Response, "files and the results of batches are not scanned")
	case c.kind == provider.ObjectConversation && len(c.body) > 0:
		masked, err := c.screen.Body(c.r.Context(), guardrail.Request, "", c.body)
		if masked != nil {
			c.body, err = masked, c.memory.Grow(int64(len(masked)))
		}
		return err
	}
	return nil
}

// screenStored scans a stored response or a conversation's items, or else a blocked response could be read by its id.
func (c *objectCall) screenStored(resp *http.Response) error {
	isOutput := c.kind == provider.ObjectResponse || c.kind == provider.ObjectConversation && c.method == http.MethodGet
	switch {
	case !isOutput || resp.StatusCode/100 != 2 || !c.screen.Scans(guardrail.Response):
		return nil
	case isEventStream(resp):
		resp.Body, resp.ContentLength = c.screen.Stream(resp.Body, provider.Match("/v1/responses")), -1
		return nil
	}
	if err := c.readWhole(resp); err != nil {
		return errors.Join(client.ErrUnavailable, err)
	}
	return screenWhole(c.r, c.screen, resp)
}

// guardrailRefusal words a refusal. Only a request that could not be scanned is worth a retry: a response has been billed.
func guardrailRefusal(r *http.Request, d provider.Dialect, e *guardrail.Error) *http.Response {
	message := e.Message
	if e.Reason != "" {
		message += " Reason: " + oneLine(e.Reason, maxBlockedReason)
	}
	resp := client.Refusal(r, d, e.Kind(), "", message)
	resp.Header.Set(client.HeaderCode, string(e.Code))
	if e.Code == client.CodeGuardrailUnavailable && e.Direction != guardrail.Response {
		resp.Header.Set("Retry-After", "1")
	} else {
		resp.Header.Set("X-Should-Retry", "false")
	}
	return resp
}

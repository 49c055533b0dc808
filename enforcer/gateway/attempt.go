package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// responsePatience is how long a response waits for memory. It is billed, so refusing it is the last resort.
const responsePatience = 10 * time.Second

// providerAttempt is one request of a call to one provider. A stream's may last for hours, so it refers neither to
// the client's request nor to its body.
type providerAttempt struct {
	attempt.Outcome
	governed *client.Governed
	record   *export.Call
	watchdog *watchdog
	memory   *bodies.Lease    // of the response
	reply    *translate.Reply // nil: the call is native
	dropped  []string         // fields, besides those that a translation has left out
	screen   *guardrail.Screen
	scanned  *guardrail.Stream // the response, if it is a stream that guardrails scan

	// isUnscannable says that the response may be too large for its guardrails, which only observe.
	isUnscannable bool

	response    *http.Response       // nil: there is none to pass on
	refusal     error                // that the client gets instead
	reading     *vendorerror.Reading // of a response without success, or with an error before any output
	mayFailOver bool
	charged     bool // it has failed, and was settled by an estimate because the provider may bill it
	external    bool // a proxy has made it, so it says nothing about the gateway's own providers
	drains      bool // its response is read to the end even if the client leaves

	isJudged bool // the provider's health has its outcome

	key, requestID string // by which a failure is listed
	spender        spender
}

// close ends the request to the provider.
func (a *providerAttempt) close() {
	a.watchdog.stop()
	a.memory.Release()
}

// failedEarly reports whether the response has the status of success, and only an error. The call still has its reservation.
func (a *providerAttempt) failedEarly() bool { return a.Succeeded() && a.reading != nil }

// hasRejectedCredential reports whether the provider's error is about the gateway's credential. A proxy has its own.
func (a *providerAttempt) hasRejectedCredential() bool {
	isError := a.response != nil && !a.Succeeded() && !a.external
	return isError && a.reading != nil && a.reading.Cause == vendorerror.KeyRejected
}

// attempt sends the call to one provider, and waits until the response begins. spare: another provider may follow.
func (g *Gateway) attempt(c *call, to route, spare bool) *providerAttempt {
	if !c.recorded { // only now, so that no sink gets what a guardrail masks or blocks
		event := c.governed.Event()
		event.Subjects = c.who.Subjects // without the provider, which a record names when the call has ended
		c.record, c.recorded = g.beginRecord(c.r, c.exported(), event), true
	}
	a := &providerAttempt{
		Account: c.governed.Event().Account, Target: to.target(), Request: c.retryKey,
		governed: c.governed, record: c.record, memory: g.bodies.Lease(c.who.Account, responsePatience),
		drains: to.Hangup() != OnHangupCancel || !c.request.Stream, reply: beginReply(c, to), dropped: to.dropped, screen: c.screen,
		external: to.external, key: c.who.KeyID, requestID: c.requestID(), spender: spenderOf(&c.who),
	}
	a.isUnscannable = c.screen != nil && c.asked.MediaBytes() > mostScanned(c.screen)
	if a.record != nil || a.reply != nil { // a sink or a translation outlasts the request, and may refer to its body
		c.buffer.Keep()
	}
	firstByte := to.firstByteTimeout()
	isHurried := to.isDispensable && c.request.Stream
	if isHurried {
		firstByte = min(firstByte, failover.InSearch)
	}
	givenUp := func(waited time.Duration) { g.noteSilence(a, waited) }
	var ctx context.Context
	ctx, a.watchdog = newWatchdog(c.r.Context(), c.buffer.Watching(g.baseFor(c, to)), firstByte, to.silenceAfterLeaving(c.request.Stream))
	a.watchdog.givenUp = givenUp
	a.watchdog.amongOthers = spare || !to.isFirstChoice
	if c.isPinged() {
		a.watchdog.sending = func() { g.expectResponse(c, a) }
	}
	if c.isPinged() && to.FirstByteTimeoutMS == 0 { // pings keep the client's own timeout from finding a provider that hangs
		a.watchdog.expectsHeaders = true
		a.watchdog.mayLeave = to.hasSpare && !c.request.Background
	}
	defer context.AfterFunc(c.r.Context(), a.watchdog.clientLeft)()
	g.metrics.running.Inc()

	began, maker := time.Now(), g.watchMade(c.request, ownerOf(c.who), to)
	resp, err := a.send(ctx, c, to, spare)
	a.Latency, a.FirstByte = time.Since(began), c.governed.Age()
	if err != nil {
		a.classifyError(err, to)
		hasTimedOut := a.watchdog.expiry() == noFirstByte
		if hasTimedOut && a.Latency >= failover.InSearch {
			givenUp(a.Latency)
		}
		if hasTimedOut && isHurried { // any caller can start a search, so it pauses no other account
			a.Result = attempt.Unanswered
		}
		a.mayFailOver = a.mayFailOver && !(a.charged && (c.request.Background || c.r.Context().Err() != nil))
		if a.Result == attempt.Failed || a.Result == attempt.Unanswered {
			g.log.Warn("a provider has failed", "provider", to.ID, "cause", a.Cause, "error", err)
		}
	} else if a.classifyResponse(resp, c.request); a.reading == nil {
		maker.watch(resp, resp.ContentLength < 0)
	}
	g.responded(&a.Outcome)
	return a
}

// send returns the provider's response once a first piece of it can be passed on.
func (a *providerAttempt) send(ctx context.Context, c *call, to route, spare bool) (*http.Response, error) {
	if to.mayBeIssuer || to.isSubstitute {
		ctx = failover.Withhold(ctx, failover.InSearch)
	} else if !spare && c.mayResend(to) {
		ctx = failover.Withhold(ctx, failover.Usually)
	}
	h := hop{to.incoming(c.r), to, c.request}
	out, err := h.outgoing(ctx)
	edited := c.request.HideUsage || c.request.Rewrite != nil || to.model != c.said || c.governed.OutputLimit() > 0
	if err == nil && edited && !c.copied {
		err = c.memory.Grow(c.bodyBytes)
		c.copied = err == nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", client.ErrNothingDone, err)
	}
	a.dropUnsupported(h)
	c.request.NeedsWhole = a.reply != nil || a.scansResponse(c.request.Endpoint)
	c.governed.Note(map[string]string{metadataProvider: to.ID, metadataScope: cmp.Or(to.billScope, to.scope())})
	c.noteGuardrails()
	c.request.CostInDollars = provider.StatesDollars(out.URL.Hostname(), to.ID, to.PricePrefix)
	c.request.HideCost = paysInCredits(c.governed.Decision())
	resp, err := c.governed.Send(a.watchdog, out, to.model, spare, a.memory)
	if early, ok := errors.AsType[*failover.EarlyError](err); ok {
		isOutage := early.BlamesProvider() && !early.Unexplained()
		if !isOutage || !spare { // the client may yet get this response
			a.reading, err = &early.Reading, nil
			resp.Header.Del(client.HeaderEvent)
		}
	}
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 == 3 {
		err = fmt.Errorf("%w (%d)", errRedirect, resp.StatusCode)
	} else if resp.StatusCode/100 == 2 && resp.ContentLength < 0 {
		_, err = resp.Body.Read(nil)
	}
	if err != nil && err != io.EOF {
		resp.Body.Close()
		return nil, err
	}
	if resp.StatusCode/100 != 2 { // before restore gives a proxy's page the form of a vendor's error
		vendor := vendorerror.GoogleService(out.URL.Hostname(), to.billing().CloudPrefixes)
		a.reading = new(readError(resp, vendor))
	}
	if resp.StatusCode == http.StatusTooManyRequests {
		a.readRateLimit(resp)
	}
	hideInFailure(resp, c.governed)
	if c.request.HideCost {
		dropCostHeaders(resp.Header)
	}
	if a.reading != nil && resp.StatusCode/100 == 2 && resp.ContentLength < 0 {
		peekUpTo(resp, maxTranslatedError) // credentials are hidden as it is read, which must be before the next attempt
	}
	h.restore(resp)
	return resp, nil
}

// classifyError gives an attempt without a response its outcome.
func (a *providerAttempt) classifyError(err error, to route) {
	unbilled := errors.Is(err, client.ErrNothingDone)
	a.Failure, a.charged = cmp.Or(a.governed.Failure(), client.FailureConnection), !unbilled
	switch expired := a.watchdog.expiry(); {
	case errors.Is(err, journal.ErrUnwritable):
		a.gatewayFault(journalError(err))
	case errors.Is(err, bodies.ErrFull):
		a.gatewayFault(errMemory)
	case lacksSockets(err):
		a.gatewayFault(errSockets)
	case errors.Is(err, bodies.ErrTooLarge):
		a.Result, a.Failure, a.refusal = attempt.Rejected, client.FailureProvider, errLargeResponse
	case errors.Is(err, client.ErrStopped) && a.Latency >= abandonedSilence:
		a.Result, a.Cause, a.refusal = attempt.Unanswered, causeOf(context.DeadlineExceeded), err
	case errors.Is(err, client.ErrStopped):
		a.Result, a.refusal = attempt.Canceled, err
	case expired == canceledByClient && !a.watchdog.wasSilent.Load():
		a.Result, a.Failure, a.refusal = attempt.Canceled, client.FailureCanceled, context.Canceled
	case expired == silentAfterLeaving, expired == canceledByClient:
		a.providerFault(context.DeadlineExceeded, to)
		a.Result, a.Failure = attempt.Unanswered, client.FailureTimeout
	case expired == noFirstByte:
		a.providerFault(context.DeadlineExceeded, to)
		a.Failure, a.mayFailOver = client.FailureTimeout, true
	case a.Failure == client.FailureProvider:
		a.providerFault(errInResponse, to)
		a.mayFailOver = unbilled
	default:
		a.providerFault(err, to)
		a.mayFailOver = unbilled
	}
}

func (a *providerAttempt) gatewayFault(refusal error) {
	a.Result, a.Failure, a.refusal = attempt.GatewayFault, string(client.CodeUnavailable), refusal
}

func (a *providerAttempt) providerFault(err error, to route) {
	a.Result, a.Cause = attempt.Failed, oneLine(causeOf(err), maxCause)
	a.refusal = &badProviderError{message: to.worded(whyUnreached(to, err), a.governed.Decision())}
}

// classifyResponse gives an attempt its outcome by the start of its response.
func (a *providerAttempt) classifyResponse(resp *http.Response, request *provider.Request) {
	a.response, a.Status = resp, resp.StatusCode
	if a.reading == nil {
		return
	}
	failure, cause := strconv.Itoa(a.Status), statusError(a.Status).explain(a.reading.Cause)
	if a.failedEarly() {
		failure, cause = client.FailureProvider, causeOf(errInResponse)
	}
	a.Result, a.Failure = attempt.Rejected, failure
	if a.reading.BlamesProvider() {
		a.Result, a.Cause = attempt.Failed, cause
	}
	anotherMayHaveIt := a.reading.LacksSomething() && !namesObjects(request)
	if anotherMayHaveIt {
		a.Lacks = true
		a.Cause = cause + ": the provider has rejected the request"
	}
	anotherMayServe := a.reading.FailsOver() || anotherMayHaveIt
	charged := resp.Header.Get(client.HeaderEvent) != ""
	a.mayFailOver = anotherMayServe && !charged
}

// namesObjects reports whether a request refers to something that its provider stores, which a 404 may be about.
func namesObjects(request *provider.Request) bool {
	refs, err := request.References()
	return request.Previous != "" || len(refs) > 0 || err != nil
}

// classifyEnd completes the outcome of a successful response that has ended.
func (a *providerAttempt) classifyEnd() {
	if a.failedEarly() {
		return
	}
	switch a.Failure = a.governed.Failure(); {
	case a.reply != nil && a.reply.Malformed():
		a.Result, a.Failure, a.Cause = attempt.Failed, client.FailureProvider, causeOf(errInResponse)
	case a.Failure == "" && a.scanned != nil && a.scanned.Refusal() != nil:
		a.Failure = failureOf(a.scanned.Refusal())
	case a.Failure == "":
	case a.reply != nil && a.reply.Finished() && !a.ClientLeft: // only the end of the connection was missing
		a.Failure = ""
	case a.watchdog.expiry() == silentAfterLeaving, a.watchdog.wasSilent.Load():
		a.Result, a.Failure, a.Cause = attempt.Unanswered, client.FailureTimeout, causeOf(context.DeadlineExceeded)
	case a.Failure == client.FailureProvider && a.governed.RequestWasRejected():
		a.Result = attempt.Rejected
	case a.Failure == client.FailureProvider:
		a.Result, a.Cause = attempt.Failed, causeOf(errInResponse)
	case a.Failure == client.FailureConnection:
		a.Result, a.Cause = attempt.Failed, causeOf(io.ErrUnexpectedEOF)
	}
}

// nothingDone reports whether a provider has certainly made nothing, and so will bill nothing.
func nothingDone(resp *http.Response, err error) bool {
	const overloaded = 529 // Anthropic's
	if err != nil {
		return errors.Is(err, client.ErrNothingDone)
	}
	switch resp.StatusCode {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, overloaded:
		return true
	}
	return false
}

func (r route) target() attempt.Target {
	return attempt.Target{Provider: r.ID, Kind: r.Kind, Own: r.Own, Model: r.model, BaseURL: r.BaseURL, Credential: r.Credential}
}

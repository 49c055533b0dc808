package gateway

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// received is what a call has from its client, and all that it keeps while it waits for approval.
type received struct {
	w          http.ResponseWriter
	r          *http.Request
	via        carrier        // nil: the gateway calls the provider by HTTP
	sent       []byte         // the body, without Bursar's own secrets
	memory     *bodies.Lease  // of sent, and of the bodies that are made from it; nil: the body has not been read
	buffer     *bodies.Buffer // that sent is read into; nil: its memory is not reused
	waitsUntil time.Time      // for approval; zero: it has not waited

	isDirect bool         // w is the client's own response in HTTP
	early    *earlyStream // is w, once a request for a stream has gone to a provider
	retries  int          // that the gateway has made in place of a pinged client

	refusedModel string // whose refusal the client gets; may be empty
}

// call is a client's request for a model, until its response begins.
type call struct {
	received
	who     client.CheckRequest
	request *provider.Request // that the next provider gets
	said    string            // the request's model, before a provider's alias replaces it
	to      route             // for which it was last reserved
	blocked []route           // from which a policy has kept it
	avoided []route           // those of blocked that were known when its routes were chosen

	retryKey  attempt.Request // by which its retries are known
	bodyBytes int64
	copied    bool // memory covers a rewritten body, too

	// rounds is its search for a provider of the present model whose budget has room.
	rounds *budgetRounds

	askedFor
	fallbacks
	screening
	governed *client.Governed // its reservation; nil: it has none
	record   *export.Call     // of that reservation, from its first attempt on
	recorded bool             // record has been begun, if a sink wants one
}

// serveCall admits and sends a call that its client has asked for. It returns the attempt whose response the client gets,
// or the refusal. The call is settled when that response ends (outcome.go).
func (g *Gateway) serveCall(c *call, e *provider.Endpoint) (a *providerAttempt, err error) {
	defer func() { c.memory.Release() }()
	err = g.withApproval(c, maxModelWait, func() (err error) {
		a, err = g.admit(c, func() (*provider.Request, error) { return g.readRequest(c, e) })
		return err
	})
	if err == nil && a != nil && a.Succeeded() {
		g.showBudget(c)
	}
	return a, err
}

// admit is the one path of every call of a model, on every transport: identify, read, route, reserve, scan, attempt. It tries
// the requested model, and then each fallback that a policy names. A call that its provider begins is left reserved, without
// an attempt.
func (g *Gateway) admit(c *call, read func() (*provider.Request, error)) (_ *providerAttempt, err error) {
	if c.who, err = g.identify(c.r); err != nil {
		return nil, err
	}
	g.learnBudget(c)
	if c.request, err = read(); err != nil {
		return nil, err
	}
	if c.who.Subjects, err = g.subjectsWith(c.r, c.request, &c.who); err != nil {
		return nil, err
	}
	for {
		last, err := g.tryModel(c)
		if err == nil {
			return last, nil
		}
		if last == nil && g.followHandOver(c, err) {
			continue
		}
		g.giveUp(c, last, err)
		if !c.fallBack(err) {
			return nil, c.refusal
		}
	}
}

// tryModel tries the providers of the request's model in turn, and returns the last attempt, or nil. Without an error,
// the client gets that attempt's response.
func (g *Gateway) tryModel(c *call) (*providerAttempt, error) {
	var kept keptFailure
	last, err := g.tryProviders(c, &kept)
	return kept.settle(g, c, last, err)
}

// tryProviders is tryModel, where the client would get the last failure.
func (g *Gateway) tryProviders(c *call, kept *keptFailure) (last *providerAttempt, err error) {
	c.retryKey = attempt.Request{Key: c.who.KeyID, Model: c.request.Model, Bytes: len(c.sent)}
	c.said, c.asked = c.request.Model, c.request
	c.blocked, c.avoided = nil, nil
	c.rounds = new(budgetRounds)
	c.rounds.Tags = g.settings.limitsProviders(c.who.Account)
	c.rounds.CountedBefore = c.wasCounted
	routes, err := g.route(c)
	var failed *providerAttempt // it stays open until another provider has been admitted
	var failedRequest *provider.Request
	var refusal error // of a further provider, other than by a policy's lists
	var outage bool   // some provider has failed by its own fault
	var search issuerSearch
	defer search.close(g)
	for len(routes) > 0 {
		to := routes[0]
		c.request = to.request
		precedesFirstChoice := slices.ContainsFunc(routes[1:], func(r route) bool { return r.isFirstChoice })
		to.isSubstitute = precedesFirstChoice || kept.rank >= rankRetryable
		mayRetry := c.mayLeaveLastProvider(kept) && !search.begun()
		to.hasSpare = len(routes) > 1 || mayRetry
		routes[0] = to
		g.beginTurn(c, routes)
		if err = g.reserve(c, to); err == nil { // first, because a policy may keep the call from this provider anyway
			if err = to.missingSecrets(); err != nil {
				err = &gatewayError{message: to.worded(err.Error(), c.governed.Decision())}
			}
		}
		if isProvidersBudget(err) {
			routes = g.routesAfter(c, c.rounds.passOver(routes, err), &search)
			continue
		}
		if err != nil {
			firstChoiceMayPass := precedesFirstChoice && dependsOnProvider(err)
			earlierMayPass := routes[len(routes)-1].refusals.count > 0 && isAboutModel(err)
			// A provider's budget cannot count a model without a price, and the next provider may have no budget.
			nextMayPass := c.rounds.Tags && len(routes) > 1 && decisionOf(err).Code == client.CodeModelUnpriced
			anotherMayPass := to.isRuledOutBy(err) || firstChoiceMayPass || earlierMayPass || nextMayPass
			if last == nil && !anotherMayPass {
				return nil, err
			}
			if !isBlocked(err) {
				refusal = err
			}
			routes = g.routesAfter(c, routes, &search)
			if last == nil && to.isRuledOutBy(err) {
				routes = g.routeAround(c, to, routes)
			}
			continue
		}
		if failed != nil {
			kept.passOver(g, failed)
			failed, refusal = nil, nil
		}
		if err := g.refuseUnhonored(c, to); err != nil {
			return last, err
		}
		if c.to = to; c.request.Tentative {
			return nil, c.givenUp()
		}
		if !c.screened {
			var masked bool
			if masked, err = g.screenRequest(c, to); err != nil {
				return last, err
			}
			if masked {
				routes, err = g.routeAgain(c, to)
				continue
			}
		}
		if err := c.givenUp(); err != nil {
			return last, err
		}
		last = g.attempt(c, to, len(routes) > 1 || search.begun() || to.isSubstitute)
		outage = outage || last.isOutage()
		rank := last.rank(to) // a search changes the result
		goesOn := g.goesOn(c, last, routes, &search)
		if last != search.first {
			kept.offer(g, c, last, to, rank)
		}
		if !goesOn {
			return last, nil
		}
		routes = g.routesAfter(c, routes, &search)
		if len(routes) == 0 && !search.begun() { // the provider's error says more than a refused translation
			return last, nil
		}
		if last != search.first {
			failed, failedRequest = last, to.request
		}
		if last.charged { // it keeps its reservation and its record
			c.governed, c.record, c.recorded = nil, nil, false
		}
	}
	switch {
	case search.begun():
		return g.endSearch(c, &search, kept, failed, outage)
	case failed == nil && c.rounds.refusal != nil:
		return last, noProviderLeft(c.rounds.refusal)
	case failed == nil:
		return last, err
	case refusal == nil: // the caller may use no other provider, so this one's failure is what has happened
		c.governed, c.request = failed.governed, failedRequest
		return failed, nil
	}
	kept.passOver(g, failed)
	return last, refusal
}

// isBlocked reports whether a policy keeps a call from a provider, or from the model or the tier that it has there.
func isBlocked(err error) bool {
	code := decisionOf(err).Code
	return code == client.CodeProviderBlocked || code == client.CodeModelBlocked || code == client.CodeTierBlocked
}

// dependsOnProvider reports whether a refusal may be due to one provider's price, or its name for the model.
func dependsOnProvider(err error) bool {
	byPrice := []client.Code{client.CodeModelUnpriced, client.CodeBudgetExhausted, client.CodeExceedsLimit}
	return isBlocked(err) || slices.Contains(byPrice, decisionOf(err).Code)
}

// isRuledOutBy reports whether a policy refuses the route's provider, or the tier that the provider's own headers set.
func (r route) isRuledOutBy(err error) bool {
	code := decisionOf(err).Code
	if code == client.CodeTierBlocked {
		return r.billing().Tier != ""
	}
	return code == client.CodeProviderBlocked
}

// route returns the providers that may get the call, in the order in which they are tried. The first has its request.
func (g *Gateway) route(c *call) ([]route, error) {
	if c.via != nil {
		return c.via.routes(c)
	}
	all, e := g.providersFor(c), c.request.Endpoint
	native, translated := allRoutes(all, e, c.request.Model, c.request)
	switch {
	case len(native)+len(translated) == 0:
		return nil, noRoute(all, e, c.request.Model)
	case clientAPI(e) != "" && anyTranslates(all):
		return g.routeAll(c, native, translated)
	}
	return g.placeNative(c, native)
}

// placeNative orders and narrows the providers that take the call's request as it is.
func (g *Gateway) placeNative(c *call, to []route) ([]route, error) {
	to, err := g.place(c.r, c.request, ownerOf(c.who), to)
	if err != nil {
		return nil, err
	}
	routing.PausedLast(g.health, to, route.target, c.who.Account, c.retryKey)
	for i := range to {
		to[i].request = c.request
	}
	return to, nil
}

// reserve has the call's reservation cover what it takes at a provider. client.Transport plans the amounts.
func (g *Gateway) reserve(c *call, to route) error {
	billing := to.billing()
	billing.Choice = &c.rounds.Choice
	if c.governed != nil {
		return c.governed.RerouteWith(c.r.Context(), c.request, billing)
	}
	if c.rounds.Tags && placesTaken(c.who.Subjects) >= client.MaxSubjects {
		return errNoPlaceForProvider
	}
	noted, err := c.metadata()
	if err != nil {
		return err
	}
	if err := g.journal.Err(); err != nil && !c.request.Endpoint.Free {
		return journalError(err)
	}
	ctx := c.r.Context()
	if c.request.Tentative {
		// Clients often leave just as the next response is being reserved. A check that is given up may leave a reservation,
		// and needs a void line in the ledger, so the node's answer is awaited.
		ctx = context.WithoutCancel(ctx)
	}
	c.request.Model = c.said
	governed, err := g.transport.AdmitTo(ctx, c.request, c.who, billing)
	if err != nil && g.identifiedAnew(c, err) {
		governed, err = g.transport.AdmitTo(ctx, c.request, c.who, billing)
	}
	g.noteProviderBudgets(c, governed)
	if err != nil {
		return err
	}
	g.noteAgentThread(c, noted)
	if thread := threadOf(c.request); thread != "" {
		noted[metadataThread] = thread
	}
	governed.Note(noted)
	c.governed = governed
	if id := governed.EventID(); id != "" && c.requestID() != "" { // so that the one id finds the call's line, or its failure
		c.w.Header().Set(client.HeaderRequestID, id)
	}
	return nil
}

// failOver ends an attempt that another provider follows. The record of one that cost nothing goes on with the next.
func (g *Gateway) failOver(a *providerAttempt) {
	if a.response != nil {
		a.response.Body.Close()
	}
	if !a.charged {
		a.record = nil
	}
	g.ended(a)
	a.close()
}

// giveUp ends a call of a model that has no provider left. last is its last attempt, or nil.
func (g *Gateway) giveUp(c *call, last *providerAttempt, why error) {
	g.reportUnseen(&c.who, c.said, why)
	if c.governed == nil {
		return
	}
	if c.request.Tentative { // the session's next reservation may need its place
		c.governed.ReleaseNow()
	}
	if c.governed.Release(); last != nil {
		o := last.Outcome
		if denied, ok := errors.AsType[*client.DeniedError](why); ok {
			o.Failure = string(denied.Decision.Code)
		}
		o.Status, o.Took = 0, c.governed.Age()
		c.record.End(&o)
	}
	c.governed, c.record, c.recorded = nil, nil, false
}

// respond answers a call. It returns the rest of a successful response, so that a stream does not wait below the
// frames that refer to the request.
func (g *Gateway) respond(w http.ResponseWriter, r *http.Request, e *provider.Endpoint) (rest *passing) {
	c := &call{w: w, r: r, isDirect: true}
	defer func() {
		if c.early != nil {
			c.early.stop()
			rest = c.early.end(rest)
		}
	}()
	if r.Header.Get("Content-Encoding") == "" {
		c.buffer = bodies.NewBuffer(r.ContentLength)
		defer c.buffer.Release() // by then the call has forgotten its request, or has ended
	}
	for {
		rest = g.respondOnce(c, e)
		if !g.awaitRetry(c) {
			return rest
		}
	}
}

// respondOnce is respond without the retries of a pinged stream.
func (g *Gateway) respondOnce(c *call, e *provider.Endpoint) *passing {
	a, err := g.serveCall(c, e)
	if refused, ok := errors.AsType[untranslatableError](err); ok && refused.batch > 0 {
		a, err = nil, g.embedInParts(c, e, refused.batch)
	}
	if err != nil {
		g.denyModel(c.w, c.r, e.Dialect, spenderOf(&c.who), c.refusedModel, err)
	}
	if err != nil || a == nil {
		return nil
	}
	return g.respondWith(c.w, c.r, e, a)
}

// respondWith is respond once a call has had its last attempt.
func (g *Gateway) respondWith(w http.ResponseWriter, r *http.Request, e *provider.Endpoint, a *providerAttempt) *passing {
	if a.failedEarly() {
		a.governed.Release()
	}
	if a.hasRejectedCredential() {
		a.response.Body.Close()
		a.response = nil
		a.refusal = credentialRejected(route{Provider: &Provider{ID: a.Provider}}, a.governed.Decision())
	}
	g.translateResponse(a)
	if a.screenResponse(w, r, e); a.response != nil && a.Succeeded() {
		return g.beginPassing(w, a, e.Dialect)
	}
	if !a.Succeeded() { // a response that a guardrail has refused is charged
		a.governed.Release()
	}
	defer a.close()
	g.ended(a)
	g.reportFailure(a)
	if a.response != nil {
		relay(w, a.response)
		return nil
	}
	if a.charged && a.governed.EventID() != "" {
		w.Header().Set(client.HeaderEvent, a.governed.EventID())
	}
	g.denyModel(w, r, e.Dialect, a.spender, a.Model, a.refusal)
	return nil
}

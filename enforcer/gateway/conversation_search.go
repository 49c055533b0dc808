package gateway

import (
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// errIssuerFailed takes the place of a spare's 400, after which an agent would not retry.
var errIssuerFailed = &badProviderError{message: "A provider has failed, and no other can read this conversation's " +
	"encrypted content, such as its compacted history. Retry the request."}

// issuerSearch is what a call does once a provider has refused its encrypted content. Package failover has the rules.
type issuerSearch struct {
	failover.Search[route]
	first *providerAttempt // the first refusal, which stays open in case all attempts fail; nil: there is no search

	isBySubstitute bool   // the first refusal was not that of the provider which the call would have alone
	digest         uint64 // of the request's encrypted content
}

func (s *issuerSearch) begun() bool { return s.first != nil }

// close ends the first refusal, unless the client gets it.
func (s *issuerSearch) close(g *Gateway) {
	if s.begun() {
		s.first.Result = attempt.Canceled
		g.failOver(s.first)
	}
}

// isUnexplained reports whether the provider may have refused the request for its encrypted content.
func (a *providerAttempt) isUnexplained() bool {
	return a.reading != nil && a.reading.Unexplained() && !a.external
}

func (a *providerAttempt) isOutage() bool { return a.Result == attempt.Failed && !a.isUnexplained() }

func (a *providerAttempt) isTimeoutOrNotFound() bool {
	causes := []vendorerror.Cause{vendorerror.Timeout, vendorerror.RequestTimeout, vendorerror.NotFound}
	return a.reading != nil && slices.Contains(causes, a.reading.Cause)
}

// isRecorded reports whether an error response has a ledger line, because the provider may bill it.
func (a *providerAttempt) isRecorded() bool {
	return a.response != nil && a.response.Header.Get(client.HeaderEvent) != ""
}

// goesOn takes in an attempt at the first of routes, and reports whether another may follow it.
func (g *Gateway) goesOn(c *call, a *providerAttempt, routes []route, s *issuerSearch) bool {
	to := routes[0]
	if !s.begun() {
		if a.isUnexplained() {
			g.beginSearch(c, a, routes, s)
		}
		nextRespondsSoon := len(routes) > 1 && !g.health.Hangs(c.who.Account, routes[1].target())
		nextMayAccept := a.isDisputed(to) && nextRespondsSoon
		return s.begun() || a.mayFailOver || nextMayAccept
	}
	if a.Result == attempt.Served {
		fair.Remember(&g.searches, c.who.Account, s.digest, searchResult{to.target(), to.lacksReasoning, s.Incomplete()}, searchesKept)
	}
	// A limit or a parameter of this provider alone must not keep the call from the one that has refused it.
	unfit := a.reading != nil && a.reading.Cause == vendorerror.RequestFault && !to.lacksReasoning && !s.Essential
	// Nor must its timeout, or a 404 for an id that it has never seen.
	cannotHelp := a.isTimeoutOrNotFound() && !to.lacksReasoning && !a.isRecorded()
	mayGoElsewhere := a.mayFailOver || s.isBySubstitute
	failsAnyway := to.lacksReasoning && mayGoElsewhere
	switch {
	case a.isUnexplained() && !failsAnyway:
		s.Refused(to)
	case a.mayFailOver, a.isUnexplained(), unfit, cannotHelp:
		s.Failed()
		a.mayFailOver = true
		if to.isDispensable && a.Result == attempt.Unanswered { // it may only be slow, and the only one that is up
			s.Add(to, false, false)
		}
	default:
		return false
	}
	if !a.charged { // any caller can start a search, so it says nothing about a provider's health
		a.Result = attempt.Canceled
	}
	return true
}

// beginSearch begins a search after a refusal at the first of routes, if the request has encrypted content.
func (g *Gateway) beginSearch(c *call, refusal *providerAttempt, routes []route, s *issuerSearch) {
	by := routes[0]
	if by.request.Endpoint.Media() {
		return
	}
	by.request.Rewrite = nil // each attempt sets its own
	body := by.request.PlainBody(by.model)
	s.Content = translate.EncryptedContent(body)
	if s.Content == (failover.Content{}) {
		return
	}
	s.first, s.ClientRepairs = refusal, c.repairsHistory(by)
	s.isBySubstitute = by.isSubstitute
	refusal.Result = attempt.Rejected
	failsOver := refusal.mayFailOver && !s.Resends() // no later attempt could show that the error is an outage
	for _, to := range routes[1:] {
		sameModel := to.api == by.api && to.resolvedModel(c.said) == by.resolvedModel(c.said)
		s.Add(to, sameModel || failsOver, g.health.Paused(c.who.Account, c.retryKey, to.target()))
	}
	s.Refused(by)
	g.recallSearch(c, s, routes, translate.EncryptedDigests(body))
}

// searchesKept is how long a conversation may pause before its next turn searches again.
const searchesKept = time.Hour

// searchResult is how a search has been served.
type searchResult struct {
	by               attempt.Target
	withoutReasoning bool
	isIncomplete     bool // a provider that was down may be the issuer
}

// recallSearch has a search begin with what has served the latest turn of its conversation.
func (g *Gateway) recallSearch(c *call, s *issuerSearch, routes []route, digests []uint64) {
	s.digest = digests[len(digests)-1]
	for _, digest := range slices.Backward(digests) {
		known, found := fair.Recall(&g.searches, c.who.Account, digest)
		if !found {
			continue
		}
		if known.withoutReasoning && !s.Essential { // any provider can read the rest
			known.by = routes[0].target()
		}
		hasServed := func(to route) bool { return to.target() == known.by }
		at := slices.IndexFunc(routes, hasServed)

		// Once another provider has added its reasoning, the issuer of the older part cannot read the history either.
		issuerMayBeBack := known.isIncomplete && digest == s.digest
		switch {
		case !known.withoutReasoning:
			s.AskFirst(hasServed)
		case at >= 0 && s.Resends() && !issuerMayBeBack:
			s.ResendFirst(routes[at], hasServed)
		}
		return
	}
}

// resolvedModel returns the maker's name for a route's model. A deployment or a profile whose name says nothing is taken
// for the model that the client has named.
func (r route) resolvedModel(said string) string {
	model, listed := r.model, r.Sellers.Directory != nil && r.Sellers.Lists(KindAzure, r.model)
	switch {
	case r.PriceAs[model] != "":
		model = r.PriceAs[model]
	case r.Kind == KindAzure && !listed, strings.HasPrefix(model, "arn:"):
		model = said
	}
	return modelname.Plainest(model)
}

// routesAfter returns the routes that follow the first of routes. A search gives one at a time.
func (g *Gateway) routesAfter(c *call, routes []route, s *issuerSearch) []route {
	if !s.begun() {
		routes, _ = g.usable(c, routes[1:])
		return routes
	}
	for {
		to, withoutReasoning, ok := s.Next()
		if !ok {
			return nil
		}
		to.mayBeIssuer = !withoutReasoning
		to.isDispensable = to.mayBeIssuer && s.CanDoWithout()
		if withoutReasoning {
			if to, ok = c.withoutReasoning(to); !ok {
				continue
			}
		}
		if routes, _ = g.usable(c, []route{to}); len(routes) > 0 {
			return routes
		}
	}
}

// endSearch returns the result of a search without success. failed is a later attempt that is still open, or nil.
func (g *Gateway) endSearch(
	c *call, s *issuerSearch, kept *keptFailure, failed *providerAttempt, outage bool,
) (*providerAttempt, error) {
	if failed != nil {
		kept.passOver(g, failed)
	}
	first := s.first
	if outage && s.NeedsIssuer() {
		namesAWait := kept.attempt != nil && kept.attempt.RetryAfter > 0
		kept.yields = !namesAWait
		return first, errIssuerFailed
	}
	if spent := c.rounds.refusal; spent != nil && s.NeedsIssuer() { // a budget has kept a possible issuer out
		kept.yields = true
		decisionOf(spent).Detail = "No other provider can read this conversation's encrypted content, such as its compacted history."
		return first, spent
	}
	s.first = nil
	clientRepairs := s.ClientRepairs && s.Reasoning
	noIssuerCouldHelp := kept.ofSearch && s.RequestIsWrong()
	kept.yields = clientRepairs || noIssuerCouldHelp
	return c.resumeWith(first), nil
}

// repairsHistory reports whether the client removes its reasoning by itself when this provider refuses it.
// Claude Code knows only Claude's refusal.
func (c *call) repairsHistory(at route) bool {
	return isClaudeCode(c.r.Header) && at.translation == nil
}

// mayResend reports whether a refusal by the last provider could be followed by a request without reasoning. It spares
// other streams the withholding of their first events.
func (c *call) mayResend(to route) bool {
	r := c.request
	if to.external || r.Tentative || r.Endpoint.Media() || c.repairsHistory(to) {
		return false
	}
	hasReasoning := func(piece []byte) bool { return translate.MayHaveReasoning(reasoningAPI(r.Endpoint), piece) }
	return !r.Stream || slices.ContainsFunc(r.BodyPieces(to.model, true), hasReasoning)
}

// withoutReasoning returns a route whose request lacks the reasoning. It reports false if there is none, or no memory.
func (c *call) withoutReasoning(to route) (_ route, ok bool) {
	refused := to.request
	refused.Rewrite = nil // each attempt sets its own
	body, dropped := translate.WithoutReasoning(reasoningAPI(refused.Endpoint), refused.PlainBody(to.model))
	if body == nil {
		return to, false
	}
	var err error
	if !refused.Translated {
		to.request, err = c.readChanged(body)
	} else if err = c.memory.Grow(int64(len(body))); err == nil {
		to.request, err = c.asked.ReadTranslation(to.endpoint, body)
	}
	if err != nil {
		return to, false
	}
	to.request.Past, to.request.LimitAdded = refused.Past, refused.LimitAdded
	to.dropped, to.lacksReasoning = slices.Concat(to.dropped, dropped), true
	return to, true
}

// reasoningAPI returns the API in whose form an endpoint's requests have their reasoning.
func reasoningAPI(e *provider.Endpoint) translate.API {
	switch {
	case strings.HasPrefix(e.Action, "converse"):
		return translate.Converse
	case e.Dialect == provider.Anthropic, e.Dialect == provider.Bedrock:
		return translate.Messages
	case e.Dialect == provider.Gemini:
		return translate.Gemini
	case e.Path == "/v1/chat/completions":
		return translate.Chat
	}
	return translate.Responses
}

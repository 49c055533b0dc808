package failover

import "slices"

// MaxProviders is how many providers a search asks. Each answers at most two requests.
const MaxProviders = 8

// Content is what a request has in encrypted form.
type Content struct {
	Reasoning bool // which the conversation can do without
	Essential bool // a compaction or search results, which are never removed
}

// Search looks for a provider that takes a refused request. R is a route to a provider.
//
// If A has refused, and B and C have the same model, the attempts are B, C, and then A without reasoning. That last
// request goes on to B and C only if A fails, or if it still has essential content.
type Search[R any] struct {
	Content
	// ClientRepairs: the client removes refused reasoning from its history, and keeps what follows. If the gateway
	// hid the refusal, every later turn would lose all of its reasoning.
	ClientRepairs bool

	issuers  []R  // have not been asked, and may have encrypted the content
	refusers []R  // have refused the request with its reasoning
	spares   []R  // are asked only after an outage, as in any failover
	asked    int  // providers
	stripped bool // the current attempt has no reasoning

	resendsFirst bool // see ResendFirst
	needsSpares  bool // the providers that have refused are down
	incomplete   bool // a provider that may be the issuer has given no verdict
	wrong        bool // the request was refused without any encrypted content
}

// Resends reports whether the search ends with a request without reasoning.
func (s *Search[R]) Resends() bool { return s.Reasoning && !s.ClientRepairs }

// Add takes in a provider that has not been asked.
func (s *Search[R]) Add(to R, sameModel, paused bool) {
	worthAsking := !paused || s.Essential
	if sameModel && !worthAsking {
		s.incomplete = true
	}
	if sameModel && worthAsking {
		s.issuers = append(s.issuers, to)
	} else {
		s.spares = append(s.spares, to)
	}
}

// Refused notes that the current attempt was refused for no known reason.
func (s *Search[R]) Refused(by R) {
	switch {
	case !s.stripped:
		s.asked++
		if s.Resends() {
			s.refusers = append(s.refusers, by)
		}
	case !s.Essential: // nothing encrypted was left, so the request itself is wrong
		s.refusers = nil
		s.issuers = nil
		s.spares = nil
		s.wrong = true
	}
}

// Failed notes that the provider of the current attempt cannot serve the call for another reason.
func (s *Search[R]) Failed() {
	switch {
	case !s.stripped:
		s.asked++
		s.incomplete = true
	case len(s.refusers) == 0:
		s.needsSpares = true
	}
}

// ResendFirst begins with the request without reasoning at a provider, because an earlier search has ended so.
func (s *Search[R]) ResendFirst(at R, isSame func(R) bool) {
	s.issuers = slices.DeleteFunc(s.issuers, isSame)
	s.refusers = slices.Insert(slices.DeleteFunc(s.refusers, isSame), 0, at)
	s.resendsFirst = true
}

// AskFirst begins with the provider that an earlier search has found.
func (s *Search[R]) AskFirst(isIssuer func(R) bool) {
	if i := slices.IndexFunc(s.issuers, isIssuer); i > 0 {
		issuer := s.issuers[i]
		s.issuers = slices.Insert(slices.Delete(s.issuers, i, i+1), 0, issuer)
	}
}

// CanDoWithout reports whether the call has another way if the provider that is being asked does not respond.
func (s *Search[R]) CanDoWithout() bool {
	hasWayWithoutReasoning := len(s.refusers) > 0 || s.ClientRepairs
	return hasWayWithoutReasoning && !s.Essential
}

// Incomplete reports whether a provider that was down or paused may be the issuer.
func (s *Search[R]) Incomplete() bool { return s.incomplete }

// RequestIsWrong reports whether the request was also refused without its encrypted content.
func (s *Search[R]) RequestIsWrong() bool { return s.wrong }

// Next returns the next attempt. One that a policy forbids is skipped by calling Next again, and does not count.
func (s *Search[R]) Next() (to R, withoutReasoning, ok bool) {
	mayAsk := s.asked < MaxProviders && !s.resendsFirst
	s.resendsFirst = false
	switch {
	case len(s.issuers) > 0 && mayAsk:
		to, s.issuers, s.stripped = s.issuers[0], s.issuers[1:], false
	case len(s.refusers) > 0:
		to, s.refusers, s.stripped = s.refusers[0], s.refusers[1:], true
	case len(s.spares) > 0 && s.needsSpares && mayAsk:
		to, s.spares, s.stripped = s.spares[0], s.spares[1:], false
	default:
		return to, false, false
	}
	return to, s.stripped, true
}

// NeedsIssuer reports whether only the provider that has encrypted the content can help after a search without success.
func (s *Search[R]) NeedsIssuer() bool {
	repairMayHelp := s.ClientRepairs && s.Reasoning
	return s.Essential && !repairMayHelp
}

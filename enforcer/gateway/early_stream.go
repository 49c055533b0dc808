package gateway

import (
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: a model thinks for a minute before its first event. A proxy gives up on the silence, and each of the client's
// retries is billed.
//
// Invariants:
//   - The response stays unwritten until a request has gone to a provider, so a refusal keeps its status.
//   - Only comments go out before the call's own response, so another provider or a retry can still take over.

// earlyStream is the http.ResponseWriter of a streamed call. If the call's response is late, it sends the status 200 and
// pings. A failure then becomes an error event.
type earlyStream struct {
	client   http.ResponseWriter
	endpoint *provider.Endpoint
	times    pingTimes
	began    time.Time
	header   http.Header // the call's, which it changes while the timer runs

	mu        sync.Mutex
	timer     *time.Timer
	announced http.Header // what is known of the response
	deadAt    time.Time   // when pings end
	isOpen    bool        // the status 200 has gone out
	isStopped bool

	// failedWith is the status of a response that cannot continue the open stream, and failure is its body; 0: there is none.
	failedWith int
	failure    []byte
}

// takesPings reports whether the clients of a dialect skip pings. Google's SDKs do not.
func takesPings(d provider.Dialect) bool { return d == provider.OpenAI || d == provider.Anthropic }

// expectResponse has the client of a stream pinged while an attempt waits for its provider.
func (g *Gateway) expectResponse(c *call, a *providerAttempt) {
	if c.early == nil {
		c.early = &earlyStream{client: c.w, endpoint: c.asked.Endpoint, times: g.pings, began: time.Now(), header: c.w.Header().Clone()}
		c.w = c.early
	}
	header := c.early.header.Clone()
	a.governed.Describe(header)
	a.describeChanges(header)
	c.early.announce(header, a.watchdog.deadAfter())
}

// isPinged reports whether the gateway itself sends the client events, and may ping before the first.
func (c *call) isPinged() bool {
	return c.isDirect && c.asked.Stream && takesPings(c.asked.Endpoint.Dialect) && !c.asked.Endpoint.AnswersWithSound()
}

// announce notes the header of an attempt, and for how long it is worth pings. The first starts the timer.
func (s *earlyStream) announce(header http.Header, patience time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.announced = header
	s.deadAt = time.Now().Add(patience)
	if s.timer == nil {
		s.timer = time.AfterFunc(s.times.first, s.ping)
	}
}

func (s *earlyStream) ping() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isStopped {
		return
	}
	if !s.isOpen {
		s.isOpen = true
		s.announced.Set("Content-Type", translate.TypeEvents)
		s.announced.Set("Cache-Control", "no-cache")
		s.announced.Set(headerBuffering, "no")
		s.writeHeader(http.StatusOK, s.announced)
	}
	if time.Now().Before(s.deadAt) {
		s.send([]byte(commentPing))
	}
	s.timer.Reset(s.times.every)
}

// stop returns once no ping is being written. None follows.
func (s *earlyStream) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isStopped = true
	s.timer.Stop()
}

func (s *earlyStream) writeHeader(status int, header http.Header) {
	clear(s.client.Header())
	maps.Copy(s.client.Header(), header)
	s.client.WriteHeader(status)
}

func (s *earlyStream) send(piece []byte) {
	_, _ = pieces{s.client, true}.Write(piece) // the call learns by itself that the client has left
}

// Header implements http.ResponseWriter.
func (s *earlyStream) Header() http.Header { return s.header }

// Unwrap serves http.ResponseController.
func (s *earlyStream) Unwrap() http.ResponseWriter { return s.client }

// WriteHeader implements http.ResponseWriter.
func (s *earlyStream) WriteHeader(status int) {
	s.stop()
	saysEvents := status/100 == 2 && strings.HasPrefix(s.header.Get("Content-Type"), translate.TypeEvents)
	streams := status/100 == 2 && s.header.Get(headerBuffering) != "" // some servers send events under another type
	if s.isOpen {
		if !saysEvents && !streams {
			s.failedWith = status
		}
		return
	}
	s.writeHeader(status, s.header)
	if saysEvents && time.Since(s.began) >= s.times.every { // a guardrail or a translation may hold the first event
		s.send([]byte(commentPing))
	}
}

// Write implements http.ResponseWriter.
func (s *earlyStream) Write(piece []byte) (int, error) {
	if s.failedWith == 0 {
		return s.client.Write(piece)
	}
	room := maxTranslatedError - len(s.failure)
	s.failure = append(s.failure, piece[:min(len(piece), room)]...)
	return len(piece), nil
}

// end returns the rest of a response that goes on at the client's own writer. Any other ends here, with an error event.
func (s *earlyStream) end(rest *passing) *passing {
	if s.failedWith == 0 {
		return rest
	}
	if rest != nil {
		rest.rest(s)
	}
	api := translate.Chat // whose errors are those of OpenAI's other endpoints
	switch {
	case s.endpoint.Dialect == provider.Anthropic:
		api = translate.Messages
	case s.endpoint.TakesInputItems():
		api = translate.Responses
	}
	s.send(translate.ErrorEvents(api, s.header.Get(client.HeaderRequestID), time.Now().Unix(), s.failedWith, s.failure))
	return nil
}

package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/realtime"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// metadataSessionCall has the id of a Realtime response, or of the item that was transcribed.
const metadataSessionCall = "realtime_id"

// sessionCall is the carrier of a call that the provider has begun. Its response is a copy of the events that the client gets.
type sessionCall struct {
	session *session
	id      string
	want    realtime.Want
	began   realtime.Began
	events  *socket.Events
	whole   atomic.Bool // the provider has completed the response
}

// observe takes in one of the provider's events.
func (s *session) observe(e provider.Message, frame []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Tick(time.Now())
	switch e.Type {
	case "response.created":
		s.beginResponse(e, frame)
	case "response.done":
		if c := s.running[e.Text("response", "id")]; c != nil {
			c.whole.Store(e.Text("response", "status") == "completed")
			s.ended(c.id, frame)
			s.state.Done(e, c.began)
		}
	case "input_audio_buffer.committed":
		if want := s.state.Committed(); !want.None() {
			s.begin()
			s.meter(&sessionCall{id: e.Text("item_id"), want: want}, nil)
		}
	case "conversation.item.input_audio_transcription.completed", "conversation.item.input_audio_transcription.failed":
		s.ended(e.Text("item_id"), frame)
	case "input_audio_buffer.cleared":
		s.clears--
		s.signal()
	case "error":
		id := e.Text("error", "event_id")
		if i := slices.IndexFunc(s.asked, func(a *askedResponse) bool { return a.input.EventID == id }); i >= 0 {
			s.dropAsked(s.asked[i])
		}
		if s.state.Refused(id) {
			s.standing.wake()
		}
	case "session.created", "session.updated":
		s.state.Observe(e)
		s.standing.wake()
	default:
		if !strings.HasPrefix(e.Type, "response.") {
			s.state.Observe(e)
		} else if c := s.running[e.Text("response_id")]; c != nil {
			_ = c.events.Add(frame) // its meter gets the error
		}
	}
}

// beginResponse meters a response. Nothing says which response.create it answers, so it takes the reservation of the oldest.
// The caller holds mu.
func (s *session) beginResponse(e provider.Message, frame []byte) {
	c := &sessionCall{id: e.Text("response", "id")}
	var asked askedResponse
	if len(s.asked) > 0 {
		asked, s.asked = *s.asked[0], s.asked[1:]
		asked.timer.Stop()
	} else {
		s.begin()
	}
	c.want, c.began = s.state.Created(e, asked.input)
	s.meter(c, asked.reserved)
	_ = c.events.Add(frame) // its meter gets the error
}

// ended gives a call its last event. The caller holds mu.
func (s *session) ended(id string, frame []byte) {
	if c := s.running[id]; c != nil {
		c.events.AddLast(frame)
		delete(s.running, id)
		s.signal()
	}
}

// meter has a call metered in the background. r is nil if it takes the reservation in its slot. The caller holds mu.
func (s *session) meter(c *sessionCall, r *reserved) {
	if same := s.running[c.id]; same != nil { // no later event could be told apart
		same.events.End(io.ErrUnexpectedEOF)
	}
	c.session, c.events, s.running[c.id] = s, socket.NewEvents(s.lease()), c
	respondsByItself := s.state.RespondsByItself()
	s.metering.Go(func() {
		defer s.g.survive()
		defer s.settled(c)
		var lacking error
		if r == nil {
			r, lacking = s.takeStanding(c.want)
		}
		if respondsByItself {
			s.standing.wake()
		}
		why := c.run(r, lacking)
		switch {
		case why == nil:
		case r != nil && onlyReserved(why):
			// The refusal counts reservations that are about to end, so it cannot say whether the budget is spent. The
			// next reservation decides that.
			s.wasCut.Store(true)
		default:
			s.end(socket.Refused, why)
		}
	})
}

// settled forgets a call. If its meter has given up before the provider has, as without memory, it must not go on unmetered.
func (s *session) settled(c *sessionCall) {
	c.events.Close()
	s.mu.Lock()
	goesOn := s.running[c.id] == c
	if goesOn {
		delete(s.running, c.id)
	}
	s.finish()
	s.mu.Unlock()
	if goesOn {
		c.cancel()
	}
}

// takeStanding returns the reservation for a call that has begun, or why there is none in time.
func (s *session) takeStanding(want realtime.Want) (*reserved, error) {
	next := s.standing.response
	if want.Model != "" {
		next = s.standing.transcription
	}
	r := next.take()
	if r == nil {
		waiting, stop := context.WithTimeoutCause(s.calls.Context(), standingWait, errUnreserved)
		defer stop()
		waiting, spent := context.WithCancelCause(waiting)
		s.metering.Go(func() { s.reserveUntilSpent(waiting, spent) })
		select {
		case r = <-next:
		case <-waiting.Done():
			if r = next.take(); r == nil { // the refusal may be that of the other slot
				return nil, context.Cause(waiting)
			}
		}
	}
	if r != nil && r.want.Model != want.Model { // the provider has refused a change of the model
		r, _ = s.cover(r, want) // without one, the call is unreserved
	}
	if r == nil {
		return nil, errUnreserved
	}
	return r, nil
}

// lasting returns a context for what must be done although the client has left.
func (s *session) lasting() context.Context { return context.WithoutCancel(s.calls.Context()) }

var errUnreserved = &gatewayError{message: "The provider began a response before Bursar could reserve budget for it, so it was canceled. Request the response again."}

// run meters the call to its end. lacking is why it has no reservation. It returns why the gateway has canceled it, or nil.
func (c *sessionCall) run(r *reserved, lacking error) (canceled error) {
	s := c.session
	if r != nil {
		canceled = s.changeBegun(r, c.want)
	} else {
		unreserved, err := s.unreserved(c.want)
		if err != nil {
			c.cancel()
			return err
		}
		r, canceled = unreserved, lacking
	}
	if c.want.Model != "" { // a transcription cannot be stopped, and the next reservation shows whether the session can go on
		canceled = nil
	}
	if canceled != nil {
		c.cancel()
	}
	if plain(c.id) {
		r.governed.Note(map[string]string{metadataSessionCall: c.id})
	}
	r.via = c
	r.governed.BeforeCut(s.makeWay)
	a := s.g.attempt(r.call, r.to, false)
	if a.response == nil && !a.charged { // it could not be journaled
		c.cancel()
		canceled = a.refusal
	}
	if rest := s.g.respondWith(newRefusalRecorder(), r.r, r.request.Endpoint, a); rest != nil {
		defer context.AfterFunc(r.r.Context(), a.watchdog.clientLeft)()
		rest.rest(io.Discard)
	}
	cut := r.governed.Stopped()
	if c.whole.Load() && decisionOf(cut).DeniedBy != nil { // the cut came too late to take anything, so the next reservation decides
		cut = nil
	}
	return cmp.Or(cut, canceled)
}

// unreserved returns a call that can only be recorded.
func (s *session) unreserved(want realtime.Want) (_ *reserved, err error) {
	c := s.callFor(want)
	if c.request, err = want.Request(s.model); err != nil {
		return nil, err
	}
	noted, err := c.metadata()
	if err != nil {
		return nil, err
	}
	c.who, c.said, c.to = s.caller(), c.request.Model, s.to
	if want.Model != "" {
		c.to = route{Provider: s.to.Provider, model: want.Model}
	}
	if s.g.settings.limitsProviders(c.who.Account) {
		c.who.Subjects = withProvider(c.who.Subjects, c.to.ID)
	}
	c.governed = s.g.transport.Unreserved(c.request, c.who, c.to.billing())
	c.governed.Note(noted)
	return &reserved{c, want}, nil
}

// cancel tells the provider to end a response. It then reports the usage.
func (c *sessionCall) cancel() {
	if c.want.Model == "" {
		message, _ := json.Marshal(map[string]string{"type": "response.cancel", "response_id": c.id, "event_id": ownEvent + client.NewEventID()}) // strings do not fail
		_ = c.session.provider.Send(message)                                                                                                      // readProvider sees that the socket has ended
	}
}

func (c *sessionCall) transport() string { return transportWebSocket }

var errStrictSession = &provider.BodyError{Message: "A strict policy applies, so Realtime sessions are not allowed: their cost cannot be limited in advance. Use a key without a strict policy."}

func (c *sessionCall) gaps() gaps {
	return gaps{strict: errStrictSession, guardrails: "Realtime sessions are not scanned", fallbacks: c.session.provider != nil}
}

// errNoOtherProvider ends a handshake whose providers have all failed. The client gets the last failure instead.
var errNoOtherProvider = errors.New("no other provider serves the model")

// routes returns the providers that have not failed the handshake. Once the socket is open, there is only its provider, as that
// is configured now.
func (c *sessionCall) routes(of *call) ([]route, error) {
	s := c.session
	model := of.request.Model
	if c.want.Model != "" { // a transcription is made by the session's provider
		model = s.model
	}
	to, err := s.g.socketRoutes(s.account, s.endpoint, model)
	if s.provider != nil {
		to = slices.DeleteFunc(to, func(r route) bool {
			return !r.is(s.to.ID, s.to.scope()) || r.BaseURL != s.to.BaseURL || r.model != s.to.model
		})
		if len(to) == 0 {
			return nil, &noProviderError{"model", "This session's provider no longer serves its model. Open a new session."}
		}
	} else if err != nil {
		return nil, err
	}
	to = slices.DeleteFunc(to, func(r route) bool {
		return slices.ContainsFunc(s.failed, func(f route) bool { return f.is(r.ID, r.scope()) })
	})
	if len(to) == 0 {
		return nil, errNoOtherProvider
	}
	for i := range to {
		to[i] = cancelable(to[i])
	}
	if model := c.want.Model; model != "" {
		if own, match := to[0].resolve(model); match == noMatch || own != model { // a session can name only the provider's own names
			return nil, &noProviderError{"model", fmt.Sprintf("This session's provider is not configured for the transcription model %s.", oneLine(model, maxModelBytes))}
		}
		return []route{{Provider: to[0].Provider, model: model, request: of.request}}, nil
	}
	return s.g.placeNative(of, to)
}

func (c *sessionCall) base(route) http.RoundTripper { return c }

// RoundTrip implements http.RoundTripper. It sends nothing: the provider has begun the call. To end the request is to cancel it.
func (c *sessionCall) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Body.Close()
	forget := context.AfterFunc(r.Context(), func() {
		c.session.mu.Lock()
		running := c.session.running[c.id] == c
		c.session.mu.Unlock()
		if running {
			time.AfterFunc(usageWait, func() { c.events.End(context.Canceled) })
			c.cancel()
		}
	})
	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"text/event-stream"}}, Body: c.events, ContentLength: -1}
	if c.want.Model == "" {
		return resp, nil
	}
	defer forget()
	const prefix = "data: " // of its only event, which is like the response to a transcription by HTTP
	_, err := io.CopyN(io.Discard, c.events, int64(len(prefix)))
	resp.Header.Set("Content-Type", "application/json")
	if err != nil {
		resp.Body = readCloser{failingReader{err}, c.events}
	}
	return resp, nil
}

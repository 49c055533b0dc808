package gateway

import (
	"errors"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/realtime"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The provider begins responses by itself, so a session keeps its next response and its next transcription reserved.
// Those reservations grow with the conversation, and expire without a charge.
const (
	// replaceAfter is the age at which a reservation is replaced when the client next adds input. A new one is checked against
	// the present key and policies, and counts in the present period.
	replaceAfter = time.Minute
	// standingWait is how long a call that has begun waits for a reservation that is growing or being made.
	standingWait = 500 * time.Millisecond
	// answerWait is how long the provider may take to begin a response or refuse it.
	answerWait = 30 * time.Second
	// maxSessionCalls bounds the calls that a client can have at once.
	maxSessionCalls = 16
)

// reserved is a call that has its reservation, and has not begun.
type reserved struct {
	*call
	want realtime.Want
}

// slot keeps one reserved call. Whoever has taken it out owns it.
type slot chan *reserved

func (s slot) take() *reserved {
	select {
	case r := <-s:
		return r
	default:
		return nil
	}
}

// standing has the reservations of a session's next calls.
type standing struct {
	response, transcription slot
	turn                    chan struct{} // a lock, whose holder alone fills the slots
	needed                  chan struct{} // a slot may be empty or too small
	renewed                 time.Time     // turn guards it
}

func newStanding() standing {
	return standing{response: make(slot, 1), transcription: make(slot, 1), turn: make(chan struct{}, 1), needed: make(chan struct{}, 1), renewed: time.Now()}
}

func (s *standing) wake() {
	select {
	case s.needed <- struct{}{}:
	default:
	}
}

// release waits for the node: a reservation that follows needs the place under a concurrency limit, and a process that
// stops would leave the amounts reserved.
func (s *standing) release() {
	for _, next := range []slot{s.response, s.transcription} {
		if r := next.take(); r != nil {
			r.governed.ReleaseNow()
		}
	}
}

// askedResponse is a response.create that has gone out with its reservation.
type askedResponse struct {
	*reserved
	input *realtime.Input
	timer *time.Timer
}

// keepReserved fills the slots after each call has taken one, and ends the session if they cannot be filled.
func (s *session) keepReserved() {
	defer s.g.survive()
	for {
		select {
		case <-s.calls.Context().Done():
			return
		case <-s.standing.needed:
		}
		if err := s.reserveWhenFree(nil); err != nil {
			s.end(socket.Refused, err)
		}
	}
}

// admit takes in a client's message, or returns why it must not go out.
func (s *session) admit(in *realtime.Input) error {
	if in.Adds {
		return s.reserveWhenFree(in)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.Apply(in); in.Clears {
		s.clears++
	}
	return nil
}

// makeWay gives the next response's reservation up for a running one, which would otherwise be cut while money is left. The
// client's input then waits until a call has ended.
func (s *session) makeWay() bool {
	s.standing.turn <- struct{}{} // that reservation may be growing, or being made
	defer func() { <-s.standing.turn }()
	s.mu.Lock()
	s.madeWay = true
	s.mu.Unlock()
	r := s.standing.response.take()
	if r != nil {
		r.governed.ReleaseNow()
	}
	return r != nil
}

var errMadeWay = errors.New("a running response needs the rest of the budget")

// reserve has the slots cover the session after a message, and then takes that in. in may be nil.
func (s *session) reserve(in *realtime.Input) error {
	next := &s.standing
	next.turn <- struct{}{}
	defer func() { <-next.turn }()
	s.mu.Lock()
	renews := in != nil && time.Since(next.renewed) > replaceAfter
	s.state.Tick(time.Now())
	response, transcription := s.state.Next(in)
	if in != nil && in.Creates && s.responds() { // it may begin before the other has shown whether the cache holds
		response = response.Uncached()
	}
	busy, madeWay := s.busy, s.madeWay
	s.mu.Unlock()
	if madeWay {
		return errMadeWay
	}
	if in != nil && in.Creates && busy >= maxSessionCalls {
		return badBody("This session has %d responses and transcriptions in progress. Wait for one to end.", maxSessionCalls)
	}
	if renews {
		next.release()
		next.renewed = time.Now()
	}
	mayBeAhead := !transcription.None() && len(next.transcription)+len(next.response) > 0
	err := s.reserveFor(in, response, transcription)
	if mayBeAhead && onlyReserved(err) { // a reservation that is ahead of the audio may have what the other one lacks
		next.release()
		if err = s.reserveFor(in, response, transcription); err == nil {
			next.wake() // a response.create has not filled the transcription's slot again
		}
	}
	return err
}

// responds reports whether a response is asked for or running. The caller holds mu.
func (s *session) responds() bool {
	for _, c := range s.running {
		if c.want.Model == "" {
			return true
		}
	}
	return len(s.asked) > 0
}

// transcriberError says that the model for a session's transcriptions cannot be used at all.
type transcriberError struct{ error }

func (e transcriberError) Unwrap() error { return e.error }

// reserveFor is reserve once the calls are known. The caller has the turn.
func (s *session) reserveFor(in *realtime.Input, response, transcription realtime.Want) error {
	next := &s.standing
	if in != nil && in.Creates { // no other response may take its reservation in between
		r, err := s.cover(next.response.take(), response)
		if err == nil {
			s.ask(r, in)
		}
		return err
	}
	if err := s.fill(next.transcription, transcription); isAboutModel(err) {
		return transcriberError{err}
	} else if err != nil {
		return err
	}
	err := s.fill(next.response, response)
	if err == nil && in != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.state.Apply(in)
	}
	return err
}

func (s *session) fill(next slot, want realtime.Want) error {
	r, err := s.cover(next.take(), want)
	if r != nil {
		next <- r
	}
	return err
}

// cover returns a call that is reserved for want: r, grown if need be, or a new one in its place. r may be nil.
func (s *session) cover(r *reserved, want realtime.Want) (*reserved, error) {
	if r != nil && (r.want.Covers(want) || r.want.Alike(want) && s.grow(r, want)) {
		return r, nil
	}
	if r != nil { // a new one may have less output
		r.governed.ReleaseNow()
	}
	if want.None() {
		return nil, nil
	}
	return s.newCall(want)
}

// grow reports whether a reservation has grown to cover want.
func (s *session) grow(r *reserved, want realtime.Want) bool {
	for _, size := range want.Growths(r.governed.CountsOnCache()) {
		if err := s.change(r, size); decisionOf(err).DeniedBy == nil {
			return err == nil
		}
	}
	return false
}

// change makes a reserved call that of want. Its reservation only grows.
func (s *session) change(r *reserved, want realtime.Want) error {
	request, err := want.Request(s.model)
	if err == nil {
		err = r.governed.RerouteWith(s.lasting(), request, r.to.billing())
	}
	if err == nil {
		r.want, r.request = want, request
	}
	return err
}

// callFor returns a call of the session that has taken no step yet.
func (s *session) callFor(want realtime.Want) *call {
	return &call{w: newRefusalRecorder(), r: s.calls, via: &sessionCall{session: s, want: want}}
}

// newCall admits a call that the provider may begin.
func (s *session) newCall(want realtime.Want) (*reserved, error) {
	if err := s.calls.Context().Err(); err != nil {
		return nil, err
	}
	c := s.callFor(want)
	_, err := s.g.admit(c, func() (*provider.Request, error) { return want.Request(s.model) })
	if c.request != nil { // so the caller is known
		s.mu.Lock()
		s.who = c.who
		s.mu.Unlock()
	}
	if err != nil {
		return nil, err
	}
	return &reserved{c, want}, nil
}

// requestMore files a request for more if a budget has refused and a policy has such requests. A session cannot wait for it.
func (s *session) requestMore(refusal error) error {
	c := &call{r: s.calls, who: s.caller(), request: &provider.Request{Model: s.model}}
	return s.g.withApproval(c, 0, func() error { return refusal })
}

// ask notes a response.create that goes out now.
func (s *session) ask(r *reserved, in *realtime.Input) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Apply(in)
	a := &askedResponse{reserved: r, input: in}
	a.timer = time.AfterFunc(answerWait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.dropAsked(a)
	})
	s.asked = append(s.asked, a)
	s.begin()
}

// dropAsked gives up a response that the provider will not make. The caller holds mu.
func (s *session) dropAsked(a *askedResponse) {
	if i := slices.Index(s.asked, a); i >= 0 {
		s.asked = slices.Delete(s.asked, i, i+1)
		a.timer.Stop()
		a.governed.Release()
		s.finish()
	}
}

// begin and finish count a call. The caller holds mu.
func (s *session) begin() {
	s.busy++
	s.activity.Begin()
}

func (s *session) finish() {
	s.busy, s.finished, s.madeWay = s.busy-1, s.finished+1, false
	s.activity.End()
	s.signal()
	s.standing.wake()
}

package gateway

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/realtime"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: the reservation of a running call ends soon, and leaves most of its amount. The standing one of an idle session
// never ends, and a voice that waits for it is frozen.
//
// So a session waits for its own calls until one has ended, and for other running calls, at any gateway, up to maxSessionWait.
// A refusal says how much of its budget is only standing.
const (
	maxSessionWait = 10 * time.Second
	firstPoll      = 15 * time.Millisecond  // its own calls are settled in a moment
	sessionPoll    = 250 * time.Millisecond // at most
)

// reserveWhenFree is reserve, but takes a refusal that would end the session only once nothing is worth waiting for.
func (s *session) reserveWhenFree(in *realtime.Input) error {
	var until time.Time // of the wait for other calls
	for pause := firstPoll; ; {
		var finished int64
		if !s.hold(in, func() bool { finished = s.finished; return !s.madeWay }) {
			return context.Canceled
		}
		err := s.reserve(in)
		if err == errMadeWay {
			continue
		}
		if err == nil {
			s.reportCut()
			return nil
		}
		if in != nil && !in.IsAudio() && isAboutMessage(err) {
			return err
		}
		// The session's own calls were admitted, so they may finish. They have reserved more than they will use, and have its
		// place under a concurrency limit.
		var oneHasEnded bool
		s.hold(in, func() bool { oneHasEnded = s.finished > finished; return oneHasEnded || s.busy == 0 })
		if until.IsZero() && !oneHasEnded {
			until = time.Now().Add(maxSessionWait)
		}
		switch {
		case s.patience.Err() != nil:
			return context.Canceled
		case oneHasEnded:
			continue
		case !client.MayPassSoon(err) || time.Now().After(until):
			return err
		case in != nil:
			s.inbox.Hold()
		}
		select {
		case <-time.After(pause):
			pause = min(2*pause, sessionPoll)
		case <-s.patience.Done():
			return context.Canceled
		}
	}
}

// errResponseCut is no refusal by a budget, because voice agents give a session up at such an error.
var errResponseCut = &gatewayError{message: "A response was canceled because the rest of the budget was reserved. The budget can pay for another response now, so the session stays open."}

// reportCut tells the client of a session that goes on why a response was canceled, if one was.
func (s *session) reportCut() {
	if s.wasCut.Swap(false) {
		s.refuse(provider.Message{}, errResponseCut)
	}
}

// reserveUntilSpent fills the slots for a call that has begun without a reservation. That call costs money while it waits, so
// spent is told as soon as the budget has none.
func (s *session) reserveUntilSpent(ctx context.Context, spent func(refusal error)) {
	defer s.g.survive()
	for {
		switch err := s.reserve(nil); {
		case err == nil, err == errMadeWay, client.MayPassSoon(err):
		case decisionOf(err).DeniedBy != nil:
			spent(err)
		default:
			s.standing.wake()
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(firstPoll):
		}
	}
}

// changeBegun is change for a call that has begun, and so cannot wait long. If it has interrupted a response, it has that one's
// output as further input, whose reservation is settled in a moment.
func (s *session) changeBegun(r *reserved, want realtime.Want) error {
	const tries = 3
	err := s.change(r, want)
	for try := 0; try < tries && onlyReserved(err); try++ {
		if try < tries-1 || !s.makeWay() {
			time.Sleep(firstPoll)
		}
		err = s.change(r, want)
	}
	return err
}

// hold waits until a condition holds under mu, and reports false if the client leaves first. in is the message that is held
// meanwhile, or nil.
func (s *session) hold(in *realtime.Input, condition func() bool) bool {
	return s.await(s.patience, func() bool {
		holds := condition()
		if !holds && in != nil {
			s.inbox.Hold()
		}
		return holds
	})
}

// onlyReserved reports whether a budget that has refused a call would have room for it without its reservations.
func onlyReserved(err error) bool {
	d := decisionOf(err)
	return d.Code == client.CodeBudgetExhausted && d.DeniedBy != nil && d.DeniedBy.Used+d.DeniedBy.Requested <= d.DeniedBy.Limit
}

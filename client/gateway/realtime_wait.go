package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/internal/realtime"
)

// The hazard: a refusal does not say whose reservations are in the way. That of a running call ends soon, and leaves most of
// its amount. The standing one of an idle session never ends, and a voice that waits for it is frozen.
//
// So a session waits only for what it knows will end, or sees change:
//
//	its own calls                                      until one has ended
//	this gateway's calls that count for the budget     up to maxSessionWait
//	any other reservation                              while the budget's amounts change within stillAfter, up to maxSessionWait
const (
	maxSessionWait = 10 * time.Second
	stillAfter     = time.Second
	sessionPoll    = stillAfter / 4
	maxChainIDs    = 100 // of one question to a node
)

// reserveWhenFree is reserve, but takes a refusal that would end the session only once nothing is worth waiting for.
func (s *session) reserveWhenFree(in *realtime.Input) error {
	var others otherReservations
	for {
		var finished int64
		if !s.hold(in, func() bool { finished = s.finished; return !s.madeWay }) {
			return context.Canceled
		}
		err := s.reserve(in)
		if err == nil || in != nil && !in.IsAudio() && isAboutMessage(err) {
			return err
		}
		// The session's own calls were admitted, so they may finish. They have reserved more than they will use, and have its
		// place under a concurrency limit.
		var oneHasEnded bool
		s.hold(in, func() bool { oneHasEnded = s.finished > finished; return oneHasEnded || s.busy == 0 })
		switch {
		case s.patience.Err() != nil:
			return context.Canceled
		case oneHasEnded:
			continue
		case !onlyReserved(err) || !others.mayEnd(s, decisionOf(err).DeniedBy):
			return err
		case in != nil:
			s.inbox.Hold()
		}
		select {
		case <-time.After(sessionPoll):
		case <-s.patience.Done():
			return context.Canceled
		}
	}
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

// otherReservations follows the reservations that keep a session from its next one.
type otherReservations struct {
	since, changed time.Time
	used, reserved int64
}

// mayEnd takes in a refusal, and reports whether to ask again.
func (o *otherReservations) mayEnd(s *session, by *client.Denial) bool {
	now := time.Now()
	if o.since.IsZero() {
		o.since, o.changed = now, now
	}
	if by.Used != o.used || by.Reserved != o.reserved || s.g.runsCallsOf(s.patience, s.account, by.Entity) {
		o.changed, o.used, o.reserved = now, by.Used, by.Reserved
	}
	return now.Sub(o.changed) < stillAfter && now.Sub(o.since) < maxSessionWait
}

// runsCallsOf reports whether this gateway has a call that counts for an entity, and is running or not yet settled.
func (g *Gateway) runsCallsOf(ctx context.Context, account, entity string) bool {
	var callers []string
	g.journal.Has(func(e *client.Event) bool {
		if e.Account == account && e.Reservation != "" {
			for _, id := range append([]string{e.Key}, e.Entities...) {
				if len(callers) < maxChainIDs && !slices.Contains(callers, id) {
					callers = append(callers, id)
				}
			}
		}
		return len(callers) == maxChainIDs
	})
	if len(callers) == 0 {
		return false
	}
	chain, _ := g.opts.Client.Chain(ctx, account, callers) // without an answer, nothing is known to end
	return slices.Contains(chain, entity)
}

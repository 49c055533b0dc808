package client

import (
	"context"
	"errors"
	"maps"
	"time"
)

// The hazard: the provider has billed a call, and its report is rejected, as for a misspelt metric. If the reservation were
// only released, every such call would be free, and would pass a hard limit. So the reserved amount is charged as an
// estimate. It has the report's id, so that the call counts once.

// Codes of a Rejection.
const (
	rejectedConflict = "id_conflict"
	rejectedID       = "invalid_id"
	rejectedTime     = "invalid_time"
)

// reservedUsage returns the amounts of the check, with what has grown.
func (r *Reservation) reservedUsage() Usage {
	r.mu.Lock()
	defer r.mu.Unlock()
	usage := maps.Clone(r.request.Usage)
	if len(usage) == 0 {
		usage = Usage{"requests": 1}
	}
	for capability, amount := range r.grown {
		usage[capability] += amount
	}
	return usage
}

// estimateFor returns the event that replaces a rejected report, and the same event at each call. It returns nil if the
// ledger has the report's id already.
func (r *Reservation) estimateFor(why Rejection) *Event {
	if why.Code == rejectedConflict {
		return nil
	}
	usage := r.reservedUsage()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.estimate != nil {
		return r.estimate
	}
	e := &Event{ID: r.event.ID, At: r.event.At, Usage: usage, Parts: r.request.Parts, Basis: BasisHeld}
	if why.Code == rejectedID {
		e.ID = NewEventID()
	}
	if _, err := e.At.MarshalText(); err != nil || why.Code == rejectedTime {
		e.At = time.Time{} // so the node's clock counts
	}
	r.fillFromRequest(e)
	r.estimate = e
	return e
}

// endRejected ends a Commit whose report is rejected, and returns its error.
func (r *Reservation) endRejected(ctx context.Context, report *Event, rejected *RejectedError) error {
	r.client.logRejected(*report, rejected.Rejection)
	estimate := r.estimateFor(rejected.Rejection)
	if estimate == nil {
		r.releaseRejected()
		return rejected
	}
	r.client.logEstimate(*estimate)
	refusal, err := r.send(ctx, estimate)
	switch {
	case refusal != nil:
		r.client.logRejected(*estimate, refusal.Rejection)
		r.releaseRejected()
		return rejected
	case err != nil:
		if err := r.enqueue(estimate, true); err != nil {
			return errors.Join(rejected, err)
		}
	}
	rejected.Charged = true
	r.finish(rejected)
	return rejected
}

// replaceRejected is endRejected for a queued event. It returns the estimate for the recorder to send, or nil.
func (c *Client) replaceRejected(e Event, why Rejection) *Event {
	queued, isKnown := c.commits.forget(e.ID)
	if !isKnown {
		return nil
	}
	r := queued.reservation
	estimate := r.estimateFor(why)
	if estimate == nil || queued.isEstimate {
		r.releaseRejected()
		return nil
	}
	c.logEstimate(*estimate)
	c.commits.await(estimate.ID, queuedCommit{reservation: r, isEstimate: true})
	return estimate
}

// releaseRejected frees the hold of a call for which no event can be recorded.
func (r *Reservation) releaseRejected() {
	if r.ID() != "" && r.request.OnExpiry == nil { // otherwise the reserved amount stands in for the event
		r.client.caller.releaser.later(r.ID(), r.ExpiresAt())
	}
}

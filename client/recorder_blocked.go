package client

import (
	"errors"
	"net/http"
)

// The hazard: a firewall answers 403 to a body that is large, or that has a suspect word. Sent again unchanged, that batch
// would hold up every later event for good. So it is halved. An event that is blocked alone is not at fault: it stays in
// the recorder, and is tried again apart from the others.

// isBlocked reports whether something other than Bursar has refused a request with a 403.
func isBlocked(err error) bool {
	p, answered := errors.AsType[*Problem](err)
	return answered && p.Status == http.StatusForbidden && p.Code == "http_403"
}

// keepBlocked holds events that are blocked alone. r.mu is held.
func (r *Recorder) keepBlocked(records []record) {
	for _, rec := range records {
		r.inflight[rec.seq] = 1
		r.events++
		r.bytes += len(rec.bytes)
	}
	r.blocked = append(r.blocked, records...)
	if len(r.blocked) > 0 && !r.retriesBlocked {
		r.retriesBlocked = true
		r.senders.Go(r.retryBlocked)
	}
}

// retryBlocked sends the blocked events in turn, with a pause after each refusal, until none is left. It takes no sender's slot.
func (r *Recorder) retryBlocked() {
	for refusals := 1; ; {
		if refusals > 0 {
			sleep(r.ctx, backoff(resendMin, resendMax, refusals-1))
		}
		next := r.nextBlocked()
		if next == nil {
			return
		}
		blocked := r.deliver(next, true)
		r.resolved(next, blocked)
		refusals++
		if len(blocked) == 0 {
			refusals = 0
		}
	}
}

// nextBlocked takes the event that has waited longest, as a batch. If it returns nil, retryBlocked must end.
func (r *Recorder) nextBlocked() []record {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.blocked) == 0 {
		r.blocked = nil
		r.retriesBlocked = false
		return nil
	}
	next := r.blocked[0]
	r.blocked = r.blocked[1:]
	return []record{next}
}

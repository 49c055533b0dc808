package client

import "time"

// DecisionReport is what Options.OnDecision learns of one check or reservation.
type DecisionReport struct {
	// Operation is "reserve" if the request asks for a reservation, and otherwise "check".
	Operation string
	// Request may have the secret of an API key, in Key.
	Request CheckRequest
	// Decision is nil after an error. A refusal is a decision, also that of Reserve. Do not change it.
	Decision *CheckResponse
	Err      error
	// Cause is why the call has failed open. It is nil unless Decision is degraded.
	Cause error
	// Duration is how long the caller has waited, with all tries.
	Duration time.Duration
}

// Stats is the state of a Client's background work.
type Stats struct {
	// QueuedCommits are in memory, because no node has confirmed them yet.
	QueuedCommits int
}

// Stats returns the present counts.
func (c *Client) Stats() Stats {
	c.commits.mu.Lock()
	defer c.commits.mu.Unlock()
	if c.commits.recorder == nil {
		return Stats{}
	}
	return Stats{QueuedCommits: c.commits.recorder.Stats().Held}
}

// report calls OnDecision, which is set.
func (c *Client) report(req CheckRequest, d *CheckResponse, err error, took time.Duration) {
	operation := "check"
	if req.ReserveTTLMS > 0 {
		operation = "reserve"
	}
	report := DecisionReport{Operation: operation, Request: req, Decision: d, Err: err, Duration: took}
	if d != nil {
		report.Err = nil
		report.Cause = err
	}
	c.opts.OnDecision(report)
}

package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// Under a policy with wait_for_approval_ms, a call that a budget refuses waits for a decision on a request for more.
//
// Invariants:
//   - A waiting call has no reservation, and has sent nothing to a provider that may be billed.
//   - It goes on only by a new check. No answer about a request admits it.
//   - All its waits together end at one deadline.

const (
	approvalPoll = time.Second
	// maxWaitingBytes bounds the waiting calls' bodies, so that they leave most of maxBodies to calls that run.
	maxWaitingBytes = maxBodies / 4
	minWaitingBytes = 64 << 10 // of one call, for its connection
)

var errStoppedWaiting = &gatewayError{message: "This gateway is stopping. Retry the request: it goes on waiting for the same approval."}

// awaitApproval takes in the refusal of a call. It returns nil if the call is to be checked again, and otherwise the
// refusal that its client gets.
func (g *Gateway) awaitApproval(c *call, refusal error) error {
	d := decisionOf(refusal)
	if d.DeniedBy == nil || c.who.KeyID == "" {
		return refusal
	}
	ctx, q := c.r.Context(), client.ApprovalQuery{Account: c.who.Account, Key: c.who.KeyID, Refusal: *d.DeniedBy}
	state, err := g.opts.Client.AwaitedApproval(ctx, q)
	if err == nil && c.waitsUntil.IsZero() {
		c.waitsUntil = time.Now().Add(time.Duration(state.WaitMS) * time.Millisecond)
	}
	if err == nil && state.WaitMS == 0 || c.waitsUntil.IsZero() {
		return refusal
	}
	bytes := max(c.bodyBytes, minWaitingBytes)
	if !g.waiting.Take(c.who.Account, bytes, maxWaitingBytes) {
		d.Detail = "A request for more has been made, but too many of your account's calls are waiting. Send this one again when it is approved."
		return refusal
	}
	defer g.waiting.Give(c.who.Account, bytes)
	for !ended(state) && time.Now().Before(c.waitsUntil) {
		if err := g.pause(ctx, min(approvalPoll, time.Until(c.waitsUntil))); err != nil {
			return err
		}
		if !state.CheckAgain {
			next, err := g.opts.Client.AwaitedApproval(ctx, q)
			if err != nil { // the cluster may be electing a leader
				continue
			}
			state = next
		}
		switch {
		case state.CheckAgain:
			return nil
		case state.WaitMS == 0:
			return refusal
		}
	}
	d.Detail = explainApproval(state)
	return refusal
}

func ended(s client.ApprovalState) bool { return s.State != "" && s.State != "pending" }

// pause returns an error if the call cannot go on waiting.
func (g *Gateway) pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return errors.Join(context.Canceled, ctx.Err())
	case <-time.After(d):
	}
	if g.stopping.Load() {
		return errStoppedWaiting
	}
	return nil
}

func explainApproval(s client.ApprovalState) string {
	switch {
	case s.Request == "":
		return ""
	case s.Answer != "":
		return "The request for more was denied: " + oneLine(s.Answer, client.MaxRefusalDetailBytes)
	case ended(s):
		return "The request for more was " + s.State + "."
	}
	return "A request for more is waiting for approval. Send this call again to go on waiting."
}

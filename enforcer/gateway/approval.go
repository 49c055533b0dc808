package gateway

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// Under a policy with wait_for_approval_ms, a call that a budget refuses waits for a decision on a request for more.
//
// Invariants:
//   - A waiting call has no reservation, and has sent nothing to a provider that may be billed.
//   - After a wait it starts again, with only what it has received. So it goes by the present providers, prices and
//     policies, and no answer about a request admits it.
//   - All its waits together end at one deadline.
//   - Nothing is sent once its caller has given up.

const (
	approvalPoll    = time.Second
	minWaitingBytes = 64 << 10 // of one call, for its connection

	maxModelWait = 30 * time.Minute // the most that a policy can say
	// maxToolWait leaves a tool half of the minute after which MCP's SDKs give up. They keep the request open, and
	// their cancellation may be lost.
	maxToolWait = 30 * time.Second
)

var errStoppedWaiting = &gatewayError{message: "This gateway is stopping. Retry the request to keep waiting for the same approval."}

// withApproval runs try, which takes a model call or a tool call from its start, and runs it again after each wait.
// The waits take at most longest. It returns try's last error, or why the wait has ended.
func (g *Gateway) withApproval(c *call, longest time.Duration, try func() error) error {
	for {
		refusal := try()
		denial := decisionOf(refusal).DeniedBy
		if denial == nil || c.who.KeyID == "" || metHolds(refusal) {
			return refusal
		}
		q := nodeapi.ApprovalQuery{Account: c.who.Account, Key: c.who.KeyID, Refusal: *denial, Model: c.model()}
		*c = call{received: c.received}
		if err := c.memory.Resize(int64(cap(c.sent))); err != nil {
			return err
		}
		if err := g.awaitApproval(&c.received, q, longest, refusal); err != nil {
			return err
		}
	}
}

// model returns the model that a call has last been tried with, or "" for a tool call.
func (c *call) model() string {
	if c.request == nil {
		return ""
	}
	return cmp.Or(c.said, c.request.Model)
}

// givenUp returns an error if the caller no longer wants the call. It is asked last before a call is sent.
func (c *received) givenUp() error { return c.r.Context().Err() }

// awaitApproval returns nil if a refused call is to start again, and otherwise the refusal that its client gets.
func (g *Gateway) awaitApproval(c *received, q nodeapi.ApprovalQuery, longest time.Duration, refusal error) error {
	ctx, d := c.r.Context(), decisionOf(refusal)
	state, err := g.cluster.AwaitedApproval(ctx, q)
	if err == nil && c.waitsUntil.IsZero() {
		c.waitsUntil = time.Now().Add(min(longest, time.Duration(state.WaitMS)*time.Millisecond))
	}
	if err == nil && state.WaitMS == 0 || c.waitsUntil.IsZero() {
		return refusal
	}
	bytes := max(int64(len(c.sent)), minWaitingBytes)
	if !g.waiting.Take(q.Account, bytes, g.maxWaitingBytes()) {
		d.Detail = "More budget has been requested, but too many of your account's calls are already waiting for approval. Retry this call once it is approved."
		return refusal
	}
	defer g.waiting.Give(q.Account, bytes)
	for !ended(state) && time.Now().Before(c.waitsUntil) {
		if err := g.pause(ctx, min(approvalPoll, time.Until(c.waitsUntil))); err != nil {
			return err
		}
		if !state.CheckAgain {
			next, err := g.cluster.AwaitedApproval(ctx, q)
			if err != nil { // the cluster may be electing a leader
				continue
			}
			state = next
		}
		switch {
		case state.CheckAgain, g.tokens.expired(keyOf(c.r)): // a client that gets its 401 now can go on waiting with a new token
			return nil
		case state.WaitMS == 0:
			return refusal
		}
	}
	d.Detail = explainApproval(state)
	return refusal
}

// requestAfterCut files a request for more if a budget has cut a call off. That call cannot wait, but its retry can.
func (g *Gateway) requestAfterCut(governed *client.Governed) {
	denial := budgetThatStopped(governed)
	if denial == nil {
		return
	}
	e := governed.Event()
	q := nodeapi.ApprovalQuery{Account: e.Account, Key: e.Key, Refusal: *denial, Model: e.Model}
	// A retry needs what the call had reserved, too. The refused step alone may fit once the call is settled.
	q.Refusal.Requested += denial.Reserved
	go func() { _, _ = g.cluster.AwaitedApproval(context.Background(), q) }() // otherwise the next refused call files it
}

func ended(s nodeapi.ApprovalState) bool { return s.State != "" && s.State != "pending" }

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

func explainApproval(s nodeapi.ApprovalState) string {
	switch {
	case s.Request == "":
		return ""
	case s.Answer != "":
		return "The request for more budget was denied: " + oneLine(s.Answer, nodeapi.MaxRefusalDetailBytes)
	case ended(s):
		return "The request for more budget was " + s.State + "."
	}
	return "A request for more budget is waiting for approval. Retry this call to keep waiting."
}

// maxWaitingBytes bounds the waiting calls' bodies, so that they leave most of the memory for bodies to calls that run.
func (g *Gateway) maxWaitingBytes() int64 { return bodyMemory(g.opts.MemoryLimit) / 4 }

// budgetThatStopped returns the budget that has cut a call off, or nil. Call it once the response has ended.
func budgetThatStopped(governed *client.Governed) *client.Denial {
	if governed.Failure() != string(client.CodeBudgetExhausted) {
		return nil
	}
	if denied, ok := errors.AsType[*client.DeniedError](governed.Stopped()); ok {
		return denied.Decision.DeniedBy
	}
	return nil
}

// waitsForApproval reports whether a refused call would wait for an approval. It files the request, if there is none.
func (g *Gateway) waitsForApproval(ctx context.Context, who *client.CheckRequest, model string, refusal *client.Denial) bool {
	state, err := g.cluster.AwaitedApproval(ctx, nodeapi.ApprovalQuery{Account: who.Account, Key: who.KeyID, Refusal: *refusal, Model: model})
	isUndecided := state.State == "" || state.State == "pending"
	return err == nil && state.WaitMS > 0 && isUndecided
}

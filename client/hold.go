package client

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// A hold stays ahead of its stream, so that the stream can be ended while it is still covered.
// After a provider has been told to stop, it goes on for a moment and bills that.
const (
	holdWait   = 10 * time.Second       // how long a call waits for room that other calls hold and will not use
	holdPoll   = 50 * time.Millisecond  // until the next try after the first refusal; later ones take longer
	holdWaits  = 1_000                  // calls of a Transport that may wait at once
	noticeTime = 100 * time.Millisecond // how long a provider takes to stop
	minNotice  = 16                     // tokens that it makes in that time, at least
	usualLimit = 16_384                 // tokens of an answer if the client sets no limit: the default of models
	minGrowth  = 64                     // tokens; a smaller step would make a stream ask all the time
)

// hold is what a call has taken from its budgets while it runs: all of its input, and its output in
// steps.
type hold struct {
	input  int64
	output int64 // tokens held so far
	limit  int64 // the most output tokens that can come; 0: unknown
	media  Usage // of a call for pictures or sound, in place of the others; it does not grow
}

// newHold returns what a call holds at its beginning. If all is set, nobody can stop its answer, so
// it holds the most that the answer can be.
func newHold(r *provider.Request, g guess, all bool) hold {
	if r.Endpoint.Media() {
		return hold{media: r.MediaUsage(g.inTokens(), nil).Amounts()}
	}
	h := hold{input: int64(float64(r.Input+r.Past) * g.inputRatio), limit: r.Limit}
	switch {
	case r.Endpoint.InputOnly():
	case all && r.Limit == 0:
		h.output = usualLimit * r.Choices
	case all:
		h.output = r.Limit
	case r.Stream:
		h.output = g.output * r.Choices
	default:
		h.output = g.whole * r.Choices
	}
	if h.limit > 0 {
		h.output = min(h.output, h.limit)
	}
	return h
}

// begin makes the hold of a stream as small as one can begin with: half of all answers would fit, as
// far as is known. It reports false if the hold is no larger.
func (h *hold) begin(r *provider.Request, g guess) bool {
	least := max(minGrowth, g.half) * r.Choices
	if !r.Stream || least >= h.output {
		return false
	}
	h.output = least
	return true
}

// amounts returns the hold by capability.
func (h *hold) amounts() Usage {
	if h.media != nil {
		return h.media
	}
	return Usage{"requests": 1, "input_tokens": h.input, "output_tokens": h.output}
}

// next returns how many more tokens the hold needs after made tokens, at rate tokens a second.
// inTime reports whether they can be asked for while the stream goes on.
func (h *hold) next(made int64, rate float64) (add int64, inTime bool) {
	notice := max(minNotice, int64(rate*noticeTime.Seconds()))
	left, limit := h.output-made, h.limit
	if made > limit+limit/4+minNotice { // made is an estimate; so much more means that the provider ignores the limit
		limit = 0
	}
	if h.media != nil || left >= 2*notice || limit > 0 && h.output >= limit {
		return 0, true
	}
	add = max(minGrowth, 2*notice) + max(0, notice-left)
	if limit > 0 {
		add = min(add, limit-h.output)
	}
	return add, left >= notice
}

// reserve holds what the call needs. If only other calls' holds leave no room, it waits until they
// end. They hold more than they will use, so a refusal would be false a moment later.
func (t *Transport) reserve(ctx context.Context, c CheckRequest) (*Reservation, error) {
	until := time.Now().Add(holdWait)
	for try := 0; ; try++ {
		r, err := t.Client.Reserve(ctx, c, aiHoldTTL)
		denied, ok := errors.AsType[*DeniedError](err)
		if !ok || !onlyHeld(denied.Decision) || time.Now().After(until) {
			return r, err
		}
		if t.waiting.Add(1) > holdWaits || !sleep(ctx, backoff(holdPoll, time.Second, try)) {
			t.waiting.Add(-1)
			return r, err
		}
		t.waiting.Add(-1)
	}
}

// onlyHeld reports whether a budget would have room for a call if other calls held nothing.
func onlyHeld(d *CheckResponse) bool {
	by := d.DeniedBy
	return d.Code == CodeBudgetExhausted && by != nil && by.Used+by.Requested <= by.Limit
}

package client

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// A hold stays ahead of its stream, so that the stream can be ended while it is still covered.
// After a provider has been told to stop, it goes on for a moment and bills that.
const (
	holdWait   = 10 * time.Second       // how long a call waits for room that other calls hold and will not use
	holdPoll   = 50 * time.Millisecond  // until the next try after the first refusal; later ones take longer
	holdWaits  = 2_000                  // calls of a Transport that may wait at once, shared fairly among accounts
	noticeTime = 100 * time.Millisecond // how long a provider takes to stop
	minNotice  = 16                     // tokens that it makes in that time, at least
	usualLimit = 16_384                 // tokens of an answer if the client sets no limit: the default of models
	minGrowth  = 64                     // tokens; a smaller step would make a stream ask all the time

	maxHeldRuns   = 1_000   // of a model that runs in addition
	maxHeldTokens = 1 << 32 // of one such run; with both, a hold cannot overflow
)

// hold is what a call has taken from its budgets while it runs: all of its input, and its output in
// steps.
type hold struct {
	input     int64
	cached    int64         // of input, held at the cached price
	sound     int64         // of input, held at the price of audio
	writesFor time.Duration // the rest of input is held as written to a cache that lasts so long; 0: as plain input
	output    int64         // tokens held so far
	images    int64         // of output, held at the price of images
	video     bool          // images stands for video, and is held at its price
	embedded  int64         // images that are billed by the piece as input
	audio     bool          // all of output is held at the price of audio
	reasons   bool          // all of output may be reasoning, which a budget may count
	limit     int64         // the most output tokens that can come; 0: unknown
	media     Usage         // of a call for pictures or sound, in place of the others; it does not grow
	fees      Usage         // the most uses of hosted tools
	parts     []Part        // of models that may run in addition
}

// newHold returns what a call holds at its beginning. If all is set, nobody can stop its answer, so
// it holds the most that the answer can be.
func newHold(r *provider.Request, g guess, all bool) hold {
	if r.Endpoint.Media() {
		return hold{media: r.MediaUsage(g.inTokens(), nil).Amounts()}
	}
	h := hold{input: heldInput(r, g), limit: outputLimit(r, g), embedded: r.InputImages(), video: r.VideoTokens() > 0}
	h.sound, all = min(h.input, int64(float64(r.InputAudioTokens())*g.inputRatio)), all || r.SpeaksInChat()
	switch {
	case r.Endpoint.InputOnly():
	case all && h.limit == 0:
		h.output = r.Limit + usualLimit*r.Choices + predicted(r, g)
	case all:
		h.output = h.limit
	case r.Stream:
		h.output = g.output*r.Choices + predicted(r, g)
	default:
		h.output = g.whole*r.Choices + predicted(r, g)
	}
	if h.audio, h.images = r.Speaks(), max(r.ImageTokens(), r.VideoTokens())*r.Choices; h.images > 0 && all {
		h.images = max(h.images, h.output)
	} else if h.images > 0 {
		h.output = max(h.output, h.images+minGrowth*r.Choices)
	}
	h.reasons = h.onlyText() && (r.Reasoning == provider.ReasoningOn || g.reasoned || all && g.costlyReasoning)
	if h.output = max(h.output, h.images); h.limit > 0 {
		h.output, h.images = min(h.output, h.limit), min(h.images, h.limit)
	}
	return h
}

func (h *hold) onlyText() bool { return h.media == nil && !h.audio && h.images == 0 }

func heldInput(r *provider.Request, g guess) int64 {
	return int64(float64(r.Input+r.Past) * g.inputRatio)
}

// predicted returns the output tokens that r is billed if the model rejects all of its prediction.
func predicted(r *provider.Request, g guess) int64 {
	return int64(float64(r.Predicted*r.Choices) * g.inputRatio)
}

// outputLimit returns the most output tokens of whichever model serves r; 0: there is no limit.
func outputLimit(r *provider.Request, g guess) int64 {
	if g.passesLimit {
		return 0
	}
	return statedLimit(r)
}

func statedLimit(r *provider.Request) int64 {
	limit := r.Limit
	for _, o := range r.Others {
		if !o.Extra && limit > 0 {
			limit = max(limit, o.Limit)
		}
	}
	return limit
}

// extraHold returns what is held for runs of a model besides the request's own. Its usage is reported only
// at the end, so nothing can stop a run halfway.
func extraHold(o provider.OtherModel, input int64, g guess, runs int64) Usage {
	run := provider.Usage{Input: input, Output: min(cmp.Or(o.Limit, max(usualLimit, g.whole)), maxHeldTokens)}
	if run.Reasoning = run.Output; o.Images {
		run = o.ImageUsage()
	}
	u := Usage(run.Amounts())
	delete(u, "requests")
	for name := range u {
		u[name] *= min(runs, maxHeldRuns)
	}
	return u
}

// union returns a hold that covers both h and o, and that h can grow to. Tokens that h has at the cached
// price stay so; if o needs them at the full price, they are held a second time.
func (h *hold) union(o hold) hold {
	u := *h
	if o.media != nil {
		u.media = maps.Clone(o.media)
		for name, amount := range h.media {
			u.media[name] = max(u.media[name], amount)
		}
		return u
	}
	fresh := max(h.input-h.cached, o.input-o.cached)
	u.cached = max(h.cached, o.input-fresh)
	u.input, u.output, u.writesFor = fresh+u.cached, max(h.output, o.output), max(h.writesFor, o.writesFor)
	u.reasons, u.sound = h.reasons || o.reasons, max(h.sound, o.sound)
	if u.images = max(h.images, o.images); o.fees != nil {
		u.fees = o.fees
	}
	return u
}

// beyond returns what u has more than held.
func beyond(u, held Usage) Usage {
	more := Usage{}
	for name, amount := range u {
		if amount > held[name] {
			more[name] = amount - held[name]
		}
	}
	return more
}

// amounts returns the hold by capability.
func (h *hold) amounts() Usage {
	if h.media != nil {
		return h.media
	}
	u := provider.Usage{Input: h.input, Cached: h.cached, InputAudio: h.sound, Output: h.output, OutputImage: h.images, InputImages: h.embedded}
	if h.video {
		u.OutputImage, u.OutputVideo = 0, h.images
	}
	if h.audio {
		u.OutputAudio = h.output - h.images
	}
	if h.reasons {
		u.Reasoning = h.output - h.images - u.OutputAudio
	}
	if h.writesFor > 0 {
		u.CacheCreation = h.input - h.cached
	}
	if h.writesFor > time.Hour {
		u.CacheCreation12h = u.CacheCreation
	} else if h.writesFor == time.Hour {
		u.CacheCreation1h = u.CacheCreation
	}
	all := u.Amounts()
	maps.Copy(all, h.fees)
	return all
}

// ignoresLimit reports whether an estimate of the output is further beyond its limit than an estimate can be wrong.
func ignoresLimit(made, limit int64) bool { return made > limit+limit/4+minNotice }

// next returns how many more tokens the hold needs after made tokens, at rate tokens a second. It adds step
// tokens, or the least that makes sense. inTime reports whether they can be asked for while the stream goes on.
func (h *hold) next(made int64, rate float64, step int64) (add int64, inTime bool) {
	notice := max(minNotice, int64(rate*noticeTime.Seconds()))
	left, limit := h.output-made, h.limit
	if ignoresLimit(made, limit) {
		limit = 0
	}
	if h.media != nil || left >= max(2*notice, step/8) || limit > 0 && h.output >= limit {
		return 0, true
	}
	add = max(minGrowth, 2*notice, step) + max(0, notice-left)
	if limit > 0 {
		add = min(add, limit-h.output)
	}
	return add, left >= notice
}

// noWaitingPlace is the Detail of a refusal for which the call would have waited.
const noWaitingPlace = "Too many of the account's requests are already waiting for running requests to end"

// reserve holds what the call needs. After a refusal that waits accepts, it tries again for a while.
func (t *Transport) reserve(ctx context.Context, account string, c CheckRequest, waits func(*CheckResponse) bool) (*Reservation, error) {
	until := time.Now().Add(holdWait)
	for try := 0; ; try++ {
		r, err := t.Client.Reserve(ctx, c, aiHoldTTL)
		if RefusesNewFields(err) {
			if c, err = olderCheck(c); err == nil {
				r, err = t.Client.Reserve(ctx, c, aiHoldTTL)
			}
		}
		denied, ok := errors.AsType[*DeniedError](err)
		if !ok || !waits(denied.Decision) || time.Now().After(until) {
			return r, err
		}
		if try == 0 {
			if !t.waiting.Take(account, 1, holdWaits) {
				denied.Decision.Detail = noWaitingPlace
				return r, err
			}
			defer t.waiting.Give(account, 1)
		}
		if !sleep(ctx, backoff(holdPoll, time.Second, try)) {
			return r, err
		}
	}
}

// onlyHeld reports whether a budget would have room for a call if other calls held nothing. They hold
// more than they will use, so the refusal would be false a moment later.
func onlyHeld(d *CheckResponse) bool {
	by := d.DeniedBy
	return d.Code == CodeBudgetExhausted && by != nil && by.Used+by.Requested <= by.Limit
}

package meter

import (
	"cmp"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Bounds of a reservation. With MaxRuns and MaxTokens, it cannot overflow.
const (
	usualLimit = 16_384  // tokens of a response if the client sets no limit: the default of models
	MaxRuns    = 1_000   // of a model that runs in addition
	MaxTokens  = 1 << 32 // of one such run
)

// templateTokens covers what a model's chat template adds, such as a default system prompt. That is far more than a
// tenth of a short prompt.
const templateTokens = 64

// Offer is a reservation that a call can start with.
type Offer struct {
	Amount
	CountsOnCache bool // the known prefix is reserved at the cached price
}

// Wanted returns what the call reserves while its budgets have room.
func (c *Call) Wanted() Amount {
	r := c.Request
	if r.Endpoint.Media() {
		return Amount{media: r.MediaUsage(c.Guess.InTokens(), nil).Amounts()}
	}
	m := c.tokens(c.ReservesWorstCase())
	m.input, m.fees = m.input+c.toolInput()+c.usualTools, c.toolFees()
	needsMarks := r.Endpoint.CachesOnRequest() || strings.Contains(c.Model, "claude")
	markedByGateway := r.Translated && needsMarks
	if c.Full() || markedByGateway {
		m.writesFor = r.LongestCacheLifetime()
	}
	return m
}

// WantedInput is Wanted with the output that is reserved already. A call that has started with little output must not be
// refused more input for lack of its usual output.
func (c *Call) WantedInput() Amount {
	m := c.Wanted()
	if c.Reserved.OnCache() && c.Known.Cached > 0 {
		m = c.onCache(m)
	}
	if !c.Full() {
		m.output = min(m.output, max(c.Reserved.output, minGrowth))
	}
	return m
}

// tokens returns the input and the output that a call reserves at first. all: the most that the response can be.
func (c *Call) tokens(all bool) Amount {
	r, g := c.Request, &c.Guess
	m := Amount{input: c.input(), limit: c.trustedLimit(), embedded: r.InputImages(), queries: r.Queries, video: r.VideoTokens() > 0, audio: r.Speaks()}
	m.sound = min(m.input, c.sound(0))
	switch {
	case r.Endpoint.InputOnly():
	case all && m.limit == 0:
		m.output = c.SentLimit() + usualLimit*r.Choices + c.predicted()
	case all:
		m.output = m.limit
	case r.Stream:
		m.output = g.output*r.Choices + c.predicted()
	default:
		m.output = g.whole*r.Choices + c.predicted()
	}

	m.images = max(r.ImageTokens(), r.VideoTokens()) * r.Choices
	if m.images > 0 && all {
		m.images = max(m.images, m.output)
	} else if m.images > 0 {
		m.output = max(m.output, m.images+minGrowth*r.Choices)
	}
	m.output = max(m.output, m.images)

	expected := r.Reasoning == provider.ReasoningOn || g.reasoned
	costsMost := all && g.costlyReasoning                     // a model may reason although the request turns that off
	mayBeCounted := c.Mode == Strict && r.MayReasonSilently() // by a budget of reasoning tokens
	m.reasons = m.onlyText() && (expected || costsMost || mayBeCounted)
	if m.limit > 0 {
		m.output, m.images = min(m.output, m.limit), min(m.images, m.limit)
	}
	return m
}

// input returns the input tokens that the call reserves.
func (c *Call) input() int64 {
	tokens := c.Guess.input(c.Request.Input+c.Request.Past, attachment.Of(c.Request).Files)
	if c.Mode == Strict && !c.Request.Endpoint.InputOnly() {
		tokens += templateTokens
	}
	if c.Mode == Strict { // the caller has written the count that a PDF states
		tokens += int64(c.Guess.fileInput(attachment.Of(c.Request).Surplus))
	}
	return tokens
}

// predicted returns the output tokens that the call is billed if the model rejects all of its prediction.
func (c *Call) predicted() int64 {
	return int64(float64(c.Request.Predicted*c.Request.Choices) * c.Guess.inputRatio)
}

// Offers returns the reservations to ask for, in order: the wanted one, and smaller ones for the end of a budget.
//
// A stream of 105,000 known input tokens, whose model usually makes 300 tokens and in one call of ten 2,000, offers
// 115,500 + 2,000 tokens; then 105,000 cached + 2,000; then 105,000 cached + 300; then 115,500 + 300.
func (c *Call) Offers() []Offer {
	wanted := Offer{Amount: c.Wanted()}
	offers := []Offer{wanted}
	if c.Full() {
		return offers
	}
	least := c.leastOutput(wanted.Amount)
	if c.Known.Cached > 0 {
		cached := Offer{c.onCache(wanted.Amount), true}
		if offers = append(offers, cached); least < cached.output {
			cached.output = least
			offers = append(offers, cached)
		}
	}
	if least < wanted.output {
		wanted.output = least
		offers = append(offers, wanted)
	}
	return offers
}

// onCache returns m with the known prefix at the cached price. Only what follows that is an estimate.
func (c *Call) onCache(m Amount) Amount {
	r, known := c.Request, c.Known
	m.input, m.cached = known.inputOf(r, c.Guess.input)
	m.input += c.toolInput() + c.usualTools
	if m.heard = known.Audio; m.heard > 0 {
		m.sound = min(m.input-m.cached, c.sound(m.heard))
	}
	return m
}

// aheadTokens lets a stream as long as any before it end without coming near the end of its reservation.
const aheadTokens = 1024

// OfferAhead returns a reservation with which a stream probably need not grow, for budgets that are ample. helps is
// false if that is no more than Wanted.
//
// A stream whose model has made at most 3,000 tokens offers 4,024 of them, or its output limit if that is lower.
func (c *Call) OfferAhead() (m Amount, helps bool) {
	if !c.Request.Stream || c.Full() || c.Request.Tentative {
		return m, false
	}
	m = c.Wanted()
	usual := m.output
	if m.output = (c.Guess.whole+aheadTokens)*c.Request.Choices + c.predicted(); m.limit > 0 {
		m.output = min(m.output, m.limit)
	}
	return m, m.onlyText() && !c.Request.Endpoint.InputOnly() && m.output > usual
}

// WithoutAhead returns Reserved with no more output than the call would have begun with near a limit.
func (c *Call) WithoutAhead() Amount {
	m := c.Reserved
	if c.Ahead {
		m.output = min(m.output, c.Wanted().output)
	}
	return m
}

// GiveUpAhead lowers the output of a running stream's Reserved to what it has made and a usual reservation more. It returns
// the difference, which the call no longer counts on.
func (c *Call) GiveUpAhead() (excess Usage) {
	if !c.Ahead {
		return nil
	}
	before := c.Reserved
	c.Reserved.output, c.Ahead = min(before.output, c.output+c.Wanted().output), false
	return Beyond(before.Usage(), c.Reserved.Usage())
}

// leastOutput returns the fewest output tokens that a call can start with, and grow from: enough for half of all
// responses. A response in one piece is lost if it cannot grow, so it starts small only for lack of an output limit.
func (c *Call) leastOutput(wanted Amount) int64 {
	r, least := c.Request, int64(minGrowth)
	hasOwnLimit := wanted.limit > 0 && !r.LimitAdded
	switch {
	case c.Unstoppable(), r.SpeaksInChat(), !r.Stream && (c.Hangup == Drains || hasOwnLimit):
		return wanted.output
	case !r.Stream:
		least = firstWhole
	case r.Tentative: // a refusal ends a whole session, so its last response needs only the room to be stopped in
		return max(least, min(c.Guess.half, noticeTokens(c.Guess.rate)))
	}
	return max(max(least, c.Guess.half)*r.Choices+c.predicted(), wanted.images+minGrowth)
}

// MostRuns returns how often a further model of the request can run; 0: there is no limit.
func MostRuns(r *provider.Request, o provider.OtherModel) int64 {
	return cmp.Or(o.Uses, r.ToolLimit(""))
}

// FirstRuns returns how many runs of a further model the call reserves from its beginning.
func (c *Call) FirstRuns(o provider.OtherModel) int64 {
	switch {
	case c.Full():
		return max(MostRuns(c.Request, o), 1)
	case o.Implied && c.Request.Stream: // agents offer tools that they rarely use, and a stream reserves a run as it begins
		return 0
	}
	return 1
}

// Runs returns what is reserved for runs of a model besides the request's own, each with the input of an amount. Its usage is
// reported only at the end, so nothing can stop a run halfway.
func (c *Call) Runs(o provider.OtherModel, runs int64, of *Amount) Usage {
	output := cmp.Or(o.Limit, max(usualLimit, c.History.of(c.toolKey(o.Model)).whole))
	run := provider.Usage{Input: of.input, Output: min(output, MaxTokens)}
	run.Reasoning = run.Output
	if o.Images {
		run = o.ImageUsage()
	}
	u := run.Amounts()
	delete(u, "requests")
	for name := range u {
		u[name] *= min(runs, MaxRuns)
	}
	return u
}

package meter

import (
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// run is how far a call has come.
type run struct {
	sent    time.Time
	first   time.Time // when the first event came
	silence silence
	steps   growthSteps
	ending  Ending

	defaultSilence silence // of a call in another mode; see estimate.go
	hasBody        bool    // a byte of the response's body has come

	inputRefused bool // more input than was estimated could not be reserved

	// Of the latest Observe.
	hidden        int64   // tokens that may have been made unseen
	output        int64   // tokens that may have been made before the next Observe
	rate          float64 // tokens a second
	lessReasoning bool    // the reserved output was refused as reasoning
}

// Start begins to follow a request that goes out now. remaining is what its admission has left of the budgets.
func (c *Call) Start(remaining Usage, now time.Time) {
	c.run = run{sent: now, steps: growthStepsFrom(remaining), silence: silence{sure: c.Request.Reasoning == provider.ReasoningOn}}
	c.defaultSilence = c.silence
	c.sample(new(provider.Answer), now)
}

// Received notes a byte of the response's body.
func (c *Call) Received() { c.hasBody = true }

// Begin notes the first event of a stream.
func (c *Call) Begin(now time.Time) { c.first = now }

// Begun reports whether a stream has had an event.
func (c *Call) Begun() bool { return !c.first.IsZero() }

// Hidden returns the most tokens that had been made unseen at the latest Observe.
func (c *Call) Hidden() int64 { return c.hidden }

// Observe takes in what has come of the response until now.
func (c *Call) Observe(a *provider.Answer, now time.Time) {
	a.Recount(c.Count)
	c.sample(a, now)
	c.liftLimit(a)

	pace, shown := c.pace()*paceReserve, c.shown(a)
	c.hidden, c.lessReasoning = c.hiddenTokens(pace), false
	c.rate = c.Guess.rate * float64(c.Request.Choices)
	if c.Begun() {
		c.rate = max(c.rate, float64(max(shown, a.Usage.Output))/(now.Sub(c.first)+NoticeTime).Seconds())
	}
	hidden := c.hidden
	if a.Progress > 0 {
		hidden = max(hidden, a.Usage.Output-shown+c.silence.sinceReport(pace))
	}
	if c.silence.open && hidden > 0 {
		hidden += int64(pace * TickEvery.Seconds()) // until the next tick
	} else if !c.silence.open && c.mayResumeReasoning(a) {
		hidden += int64(pace * usualLatency.Seconds()) // until a pause is noticed
	}
	c.output = max(shown+c.withinLimit(shown, hidden+c.predicted()), a.Usage.Output)
}

// shown returns the tokens that the model counts for the text that has come. A learned ratio is no sign that the
// provider ignores the output limit.
func (c *Call) shown(a *provider.Answer) int64 {
	made := a.Made()
	return made + c.withinLimit(made, c.Guess.asBilled(made)-made)
}

// Kind is what a reservation lacks.
type Kind int

// The kinds of growth, in the order in which they are needed.
const (
	Nothing   Kind = iota
	Input          // a stream has reported more than was estimated
	Images         // a stream has more than it began with; nothing announces one
	Reasoning      // output that is reserved as text has turned out to be reasoning
	Output         // the response nears the end of what is reserved
	Cache          // a budget has refused one of the others, while the known prefix is reserved at the full price
)

// Growth is an addition to a reservation.
type Growth struct {
	Kind Kind
	Add  Usage
	// Urgent: the call cannot go on before it is decided. Otherwise it can be asked for while the stream runs.
	Urgent bool
	// Optional: a refusal does not end the call. A smaller growth follows it, or none.
	Optional bool

	tokens int64          // of output
	input  provider.Usage // as reported
	cached Prefix
}

// Needs returns the next growth for the latest Observe. pending: one of Output is still being asked for.
func (c *Call) Needs(a *provider.Answer, pending bool) Growth {
	m := &c.Reserved
	if m.media != nil {
		return Growth{}
	}
	grown := m.union(Amount{input: a.Usage.Input, cached: a.Usage.Cached})
	lacksInput := grown.input > m.input
	if lacksInput && !c.inputRefused {
		// The input is billed already, so a cut would save next to nothing.
		return Growth{Kind: Input, Add: Beyond(grown.Usage(), m.Usage()), Urgent: true, Optional: true, input: a.Usage}
	}
	if !c.Budgeted {
		return Growth{}
	}
	if more := max(a.Images()*c.Request.ImageTokens(), a.Usage.OutputImage) - m.images; a.Images() > 0 && more > 0 {
		return Growth{Kind: Images, Add: Usage{"output_tokens": more, "output_image_tokens": more}, Urgent: true, tokens: more}
	}
	if c.silence.sure && !m.reasons && m.onlyText() && !pending {
		c.LearnReasoning(false)
		return c.reasoningGrowth()
	}
	add, inTime := m.next(c.output, c.rate, c.steps.size)
	if add == 0 {
		return Growth{}
	}
	held := c.LimitReserved - m.output // a growth within the hold takes nothing from a budget
	switch {
	case held > 0:
		add = min(add, held)
		holdLasts := c.output+noticeTokens(c.rate) <= c.LimitReserved
		inTime = inTime || c.Request.Stream && holdLasts
	case lacksInput && c.Mode != Strict && inTime:
		return Growth{}
	case lacksInput && c.Mode != Strict: // what a budget seems to have left may have gone for that input
		return Growth{Kind: Input, Add: Beyond(grown.Usage(), m.Usage()), Urgent: true, input: a.Usage}
	}
	if c.steps.smallest {
		add = min(add, m.shortfall(c.output, c.rate)+minNotice)
	}
	// A cut ends a whole Realtime session, so its response gets what is left of the budget in the smallest steps.
	smallerFollows := c.steps.size > 0 || c.Request.Tentative && !c.steps.smallest
	g := Growth{Kind: Output, Add: Usage{"output_tokens": add}, Urgent: !inTime, Optional: smallerFollows, tokens: add}
	if m.audio {
		g.Add["output_audio_tokens"] = add
	} else if m.reasons {
		g.Add["reasoning_tokens"] = add
	}
	return g
}

// reasoningGrowth reserves the output as reasoning: all that is reserved, or else a step more than has been made.
func (c *Call) reasoningGrowth() Growth {
	tokens, least := c.Reserved.output, c.output+minGrowth
	if c.lessReasoning {
		tokens = least
	}
	mayBeCut := c.Hangup != Finishes
	return Growth{Kind: Reasoning, Add: Usage{"reasoning_tokens": tokens}, Urgent: true, Optional: least < tokens && mayBeCut, tokens: tokens}
}

// CacheGrowth returns what has the reservation count the known prefix at the cached price, unless it does so already, or the
// provider has reported a miss. A reservation cannot take back what it has named as written to a cache.
func (c *Call) CacheGrowth(a *provider.Answer) Growth {
	m, missed := &c.Reserved, a.Usage.Input > 0 && !c.Known.Hit(a.Usage)
	grown := m.withCached(c.Known)
	if missed || m.OnCache() || !grown.OnCache() || m.writesFor > 0 {
		return Growth{}
	}
	return Growth{Kind: Cache, Add: Beyond(grown.Usage(), m.Usage()), Urgent: true, cached: c.Known}
}

// Granted adds a growth to the reservation. remaining is what the budgets have left, if the node has said so.
func (c *Call) Granted(g Growth, remaining Usage) {
	switch g.Kind {
	case Output:
		c.steps.granted(g.tokens, remaining)
	case Cache: // the refusals so far were at another price
		c.steps = growthStepsFrom(remaining)
	}
	c.Reserved = c.Reserved.With(g)
}

// With returns the amount after a growth.
func (m *Amount) With(g Growth) Amount {
	u := *m
	switch g.Kind {
	case Input:
		u = m.union(Amount{input: g.input.Input, cached: g.input.Cached})
	case Images:
		u.output, u.images = u.output+g.tokens, u.images+g.tokens
	case Reasoning: // any more stays reserved as text, which does not cover reasoning
		u.output, u.reasons = g.tokens, true
	case Output:
		u.output += g.tokens
	case Cache:
		u = m.withCached(g.cached)
	}
	return u
}

// Refused has Needs return a smaller growth in place of an Optional one.
func (c *Call) Refused(g Growth) {
	switch g.Kind {
	case Input:
		c.inputRefused = true
	case Reasoning:
		c.lessReasoning = true
	default:
		c.steps.smallest = c.Request.Tentative && c.steps.size == 0
		c.steps.refused()
	}
}

// PassesAllowance reports whether a call that has failed open has used up what the gateway has set aside for it.
// With an output limit, the provider ends it.
func (c *Call) PassesAllowance() bool {
	return c.Mode == FailOpen && c.Reserved.limit == 0 && c.output > c.Reserved.output
}

// Outcome is what becomes of a call whose reservation cannot grow.
type Outcome int

// The outcomes of a refused growth.
const (
	Cut      Outcome = iota // the call is ended at the provider
	ReadOn                  // a disconnect would save nothing, and lose the usage of what is billed
	AskAgain                // a response in one piece would be lost as a whole, and might be billed all the same
)

// WithoutGrowth returns what becomes of the call if its reservation cannot grow.
func (c *Call) WithoutGrowth() Outcome {
	switch stream := c.Request.Stream; {
	case c.Hangup == Finishes, c.Hangup == Drains && !stream:
		return ReadOn
	case stream || c.Begun():
		return Cut
	case c.Request.Background || c.Mode == FailOpen:
		return AskAgain
	}
	return Cut
}

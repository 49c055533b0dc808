package client

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// How the amount of an event is known.
const (
	BasisTold    = "told"    // by the provider
	BasisCounted = "counted" // from what came of the answer
	BasisHeld    = "held"    // not at all: it is what was held
)

// markCut says that the provider may have gone on, and billed more than had come.
const markCut = "response.cut"

// markEstimated says that the provider has reported no usage, so that the amounts are the gateway's estimate.
const markEstimated = "usage.estimated"

// ofOpenAI matches the models whose tokens Transport.Count counts exactly.
var ofOpenAI = regexp.MustCompile(`(^|/)(gpt-|chatgpt-|o\d)`)

// finish ends a running call with what has come of its response. It returns the event, or nil if the call
// has cost nothing, has ended before or is recorded later. The caller has the turn.
func (g *Governed) finish() *Event {
	a := g.stop()
	g.followSpare()
	switch {
	case a == nil:
		return nil
	case a.Unbilled():
		g.unbilled()
		return nil
	case !a.Told && answerID(a) != "" && g.again != nil:
		g.t.journal().Progress(g.event.ID, g.ifCrashed(a), a.ID)
		g.forget() // that may take hours
		go g.settleLater(a, g.await(a.ID))
		return nil
	}
	if g.guess.told(a) {
		g.learn(a)
	}
	return g.book(a)
}

// answerID returns the id of a response, unless the ledger would refuse it.
func answerID(a *provider.Answer) string {
	const maxIDBytes = 512
	if !isName(a.ID, maxIDBytes) {
		return ""
	}
	return a.ID
}

// unbilled ends a call whose response is an error that cost nothing.
func (g *Governed) unbilled() {
	g.Release()
	e := g.event
	e.Usage, e.Parts, e.Basis, e.ServedModel = Usage{}, nil, BasisTold, ""
	g.tell(e)
}

// learn takes in the reported usage of a call that has just ended.
func (g *Governed) learn(a *provider.Answer) {
	r, u := g.request, a.Usage
	s := usageSample{estimatedInput: r.Input + r.Past, input: u.Input, output: u.Output / r.Choices, reasoning: u.Reasoning / r.Choices, took: time.Since(g.sent)}
	if !g.first.IsZero() {
		s.streamed = time.Since(g.first)
		s.hidOutput = s.streamed > 0 && u.Output > 2*a.Made()+firstOutput
	}
	if !g.silence.sure && !s.hidOutput && u.Reasoning+u.OutputImage+u.OutputAudio+r.Predicted == 0 && len(r.Tools)+len(a.Extra) == 0 {
		s.estimatedText = a.Made() / r.Choices
	}
	g.t.estimates.learn(g.estimateKey(r.Model), s)
	for _, p := range a.Extra {
		g.t.estimates.learn(g.toolEstimateKey(p.Asked), usageSample{output: p.Usage.Output})
	}
}

// book records the call, once.
func (g *Governed) book(a *provider.Answer) *Event {
	if !g.end() {
		return nil
	}
	e := g.bill(a)
	g.learnServed(a)
	if a.Told && a.Usage.Reasoning > 0 {
		g.t.estimates.hasReasoned(g.estimateKey(g.request.Model), false)
	}
	pause := missPause
	if a.Told {
		g.rememberPrompt(a)
		if g.hitCache(a.Usage) {
			pause = 0
		}
	}
	g.t.journal().Settle(e)
	g.cacheDecided(pause)
	g.tell(e)
	return &e
}

func (g *Governed) tell(e Event) {
	if g.t.Watcher != nil {
		g.t.Watcher.Settled(e)
	}
}

// lost records a call of which nothing came back, though the provider may be making all of it.
func (g *Governed) lost() {
	if g.followSpare(); !g.end() {
		return
	}
	e := g.event
	e.Usage, e.Basis, e.Uncertain = g.hold.amounts(), BasisHeld, append(g.marks(), markEstimated)
	g.t.journal().Settle(e)
	g.cacheDecided(missPause)
}

// bill returns the event of a response: its reported usage or an estimate, and all that decides its price.
func (g *Governed) bill(a *provider.Answer) Event {
	e, parts := g.event, a.Parts(g.request)
	e.Basis, e.Parts, e.Uncertain = BasisTold, nil, g.marks()
	for _, reason := range a.Uncertain {
		e.mark(reason)
	}
	if !g.guess.told(a) {
		e.Basis, parts[0].Usage = BasisCounted, g.counted(a, a.Counted(g.t.Count))
		if !g.request.Endpoint.Media() || g.guess.inTokens() {
			e.mark(markEstimated)
		}
	}
	if !a.Told || a.Interim {
		parts[0] = g.guessServed(a, parts[0])
	}
	main := g.part(parts[0])
	e.ServiceTier, e.Conditions, e.Usage = knownTier(main.ServiceTier), main.Conditions, amounts(parts[0])
	if e.ServedModel = ""; main.Model != e.Model {
		e.ServedModel = main.Model
	}
	for _, extra := range parts[1:] {
		p := g.part(extra)
		p.ServiceTier, p.Usage = knownTier(p.ServiceTier), amounts(extra)
		delete(p.Usage, "requests")
		e.Parts = append(e.Parts, p)
	}
	if a.CostStated {
		e.CostStated, e.Usage["usd"] = true, a.Cost
	}
	g.addUnseen(a, &e)
	g.completeStatedCost(a, &e)
	e.Parts = append(e.Parts, g.route.routerFee(g.said, parts[0].Usage.Input)...)
	if !isName(a.Model, maxModelBytes) {
		e.mark("model")
	}
	if g.mayGoOn(a) {
		e.mark(markCut)
	}
	if g.resent {
		e.mark(markResent)
	}
	e.ProviderUsage = a.Reported()
	if id := answerID(a); id != "" {
		e.Metadata = g.with(map[string]string{"answer": id})
	}
	return e
}

// mark adds a reason why the event's cost may be wrong.
func (e *Event) mark(reason string) {
	if len(e.Uncertain) < MaxUncertain && !slices.Contains(e.Uncertain, reason) {
		e.Uncertain = append(e.Uncertain, reason)
	}
}

// counted returns what a response has used that has not reported it, with so many tokens of text. The input
// is an estimate unless it was reported, and so is silent reasoning.
func (g *Governed) counted(a *provider.Answer, text int64) provider.Usage {
	if g.request.Endpoint.Media() && !a.Failed {
		return g.request.MediaUsage(g.guess.inTokens(), a) // what was begun is billed
	}
	u := a.Usage
	if u.Input == 0 {
		u.Input, u.Cached = g.known.inputOf(g.request, g.guess.inputRatio/inputReserve)
	}
	if g.guess.textRatio > 1 && !ofOpenAI.MatchString(cmp.Or(a.Model, g.route.Model)) {
		text = max(text, g.shown(a))
	}
	if limit := outputLimit(g.request); limit > 0 && !ignoresLimit(text, limit) {
		text = min(text, limit)
	}
	var hidden int64
	if g.silence.sure || !a.Ended || a.Broken { // a response that is complete may just have been slow
		hidden = g.silence.tokens(g.pace())
	}
	if errors.Is(g.stopped, ErrDenied) { // the limit holds only if nobody else can spend the margin
		hidden = g.silence.tokens(g.pace() * paceReserve)
	}
	if text > 0 {
		hidden = max(hidden, g.usualReasoning())
	}
	var rejected int64
	if text > 0 && !a.Current { // nothing shows how much of a prediction was accepted
		rejected = g.withinLimit(text, predicted(g.request, g.guess))
	}
	if g.reservation != nil && g.event.Reservation != "" { // a guess must not take a budget past its limit
		rejected = min(rejected, max(0, g.hold.output-text))
		hidden = min(hidden, max(0, g.hold.output-text-rejected))
	}
	if g.uncovered { // the provider has not stopped where the reservation did
		hidden = max(hidden, g.silence.tokens(g.pace()))
	}
	if text += rejected; a.Current { // the provider's own counts are better than ours
		text = u.Output - u.Reasoning
	}
	if since := g.unreported(a); a.Progress > 0 && a.Current {
		hidden = u.Reasoning + since
	} else if a.Progress > 0 {
		hidden = max(hidden, u.Reasoning+since-g.silence.shown)
	}
	u.Reasoning = g.withinLimit(text, hidden)
	u.Output = max(u.Output, text+u.Reasoning)
	if !g.hold.reasons && !g.silence.sure { // it was reserved as text, and nothing says that it is none
		u.Reasoning = a.Usage.Reasoning
	}
	if u.OutputImage+u.OutputVideo == 0 && !a.Current {
		u.OutputImage, u.OutputVideo = a.Images()*g.request.ImageTokens(), a.Videos()*g.request.VideoTokens()
		u.Output = max(u.Output, u.OutputImage+u.OutputVideo+u.Reasoning)
	}
	if u.OutputAudio == 0 && g.request.Speaks() {
		u.OutputAudio = u.Output - u.Reasoning - u.OutputImage - u.OutputVideo
	}
	return u
}

// unreported estimates the hidden tokens since a stream's latest interim usage, within the bounds of counted.
func (g *Governed) unreported(a *provider.Answer) int64 {
	pace := g.pace()
	if errors.Is(g.stopped, ErrDenied) {
		pace *= paceReserve
	}
	tokens := g.silence.sinceReport(pace)
	if g.event.Reservation != "" && !g.uncovered {
		tokens = min(tokens, max(0, g.hold.output-a.Usage.Output))
	}
	return tokens
}

// usualReasoning returns the hidden tokens of the account's usual call, as far as this one had time for them
// before its first output.
func (g *Governed) usualReasoning() int64 {
	return min(g.guess.reasoning*g.request.Choices, int64(g.silence.beforeOutput.Seconds()*g.pace()*paceReserve))
}

// soFar returns what the call's own model has used until now.
func (g *Governed) soFar(a *provider.Answer) Usage {
	if g.guess.told(a) {
		return a.Usage.Amounts()
	}
	return g.counted(a, a.Made()).Amounts()
}

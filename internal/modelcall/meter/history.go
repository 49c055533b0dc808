package meter

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// An account's latest calls of a model decide how much its next call reserves. A wrong guess costs little: a
// reservation that is too small grows, and one that is too large is given back.
//
// Invariant: nothing that one account's calls teach is used for another account.
const (
	maxEstimates  = 20_000 // models of all accounts together, about 2 KB each
	keptOutputs   = 256    // latest calls that are kept for a model and a setting of reasoning
	firstOutput   = 256    // tokens, for a model without calls so far
	firstWhole    = 1024   // the same, for a response in one piece
	knownCalls    = 20     // calls after which only the model's own figures count
	meanWeight    = 0.1    // weight of a new call in a running mean
	inputMargin   = 0.1    // estimates may be a tenth too low
	inputReserve  = 1 + inputMargin
	MaxInputRatio = 4       // by which an estimate of a prompt is taken to be too low at most
	maxTextRatio  = 4       // the same of a response's text; more is output that does not show
	leastText     = 64      // tokens of a response that tells how its model counts them
	firstPace     = 100     // tokens a second that a model is taken to reason, until its calls have been timed
	maxOutput     = 1 << 20 // tokens of one choice; more is a wrong usage, and later calls could not reserve it
	maxPace       = 3000    // tokens a second; a response that seems faster was cached, or its usage is wrong
	keptToolCalls = 8       // latest calls that have offered hosted tools
	plainCalls    = 5       // calls without reasoning after which a model is taken not to reason unasked
)

// History has what each account's calls of each model usually take. The zero value is ready. It is safe for
// concurrent use.
type History struct {
	mu     sync.Mutex
	models fair.Map[modelKey, *modelHistory]
}

// modelKey tells the providers of a model apart, because their speeds differ.
type modelKey struct {
	provider, model string
	tool            bool // the model runs as a tool of another
}

// historyKey names the calls that an estimate is learned from.
type historyKey struct {
	account string
	modelKey
	reasoning provider.Reasoning
}

// modelHistory is what an account's calls of one model have taken.
type modelHistory struct {
	calls           int
	inputRatio      float64 // input tokens of text as reported, divided by the estimate
	prompts         int     // calls that have taught it
	texts           int     // calls whose output was all text
	textRatio       float64 // the same for those
	rate            float64 // tokens a second
	pace            float64 // the same, from the request on, so with silent reasoning; 0: unknown
	outputs         [provider.ReasoningOn + 1]outputHistory
	inBatch         bool // it has reasoned in a batch
	costlyReasoning bool // its reasoning costs more than its text
	passedLimit     bool // its output has passed an output limit
	longUntil       int  // of calls: until then, a long response is recent

	toolInputs [keptToolCalls]int64 // tokens that hosted tools have brought in, the latest first
	files      fileHistory
	text       textHistory
}

// outputHistory is the output of the calls with one setting of reasoning.
type outputHistory struct {
	latest            []int64 // tokens, in a ring
	next              int
	reasoning         float64 // mean tokens of a call that do not show in its response
	reasoned          bool    // some call had reasoning tokens
	hidOutput         bool    // some call had output that did not show, under whatever name
	median, p90, most int64   // of latest
	start             slowStart
}

// Guess is what a call will probably take.
type Guess struct {
	inputRatio      float64
	textRatio       float64 // see modelHistory
	toolInput       int64   // the most that hosted tools have lately brought into a call
	latestToolInput int64   // what they have brought into the latest call
	half            int64   // half of the calls take less
	output          int64   // nine of ten calls take less
	whole           int64   // nearly all calls take less
	reasoning       int64   // hidden, of a call
	rate            float64 // tokens a second
	pace            float64 // tokens a second of one choice while nothing shows
	plain           bool    // the model does not reason unless it is asked to
	reasoned        bool    // it has done so
	hidesOutput     bool    // it has reasoned, or billed text that did not show
	passesLimit     bool    // its output limit is for the text alone
	inBatch         bool    // see modelHistory
	costlyReasoning bool    // see modelHistory
	Measures                // of images and audio

	text       textHistory
	files      fileHistory
	fileMargin float64 // the share that files reserve beyond their corrected estimate
}

func (h *History) of(key historyKey) Guess {
	h.mu.Lock()
	defer h.mu.Unlock()
	m, ok := fair.Get(&h.models, key.account, key.modelKey)
	if !ok {
		return Guess{inputRatio: inputReserve, fileMargin: inputMargin, output: firstOutput, whole: firstWhole, pace: firstPace}
	}
	o := &m.outputs[key.reasoning]
	g := Guess{inputRatio: max(m.inputRatio, 1) * inputReserve, half: o.median, output: o.p90, whole: o.most, reasoning: int64(o.reasoning), rate: m.rate}
	g.textRatio, g.costlyReasoning, g.hidesOutput = m.textRatio, m.costlyReasoning, o.reasoned || o.hidOutput
	g.files, g.fileMargin = m.files, inputMargin
	g.text = m.text
	g.toolInput = slices.Max(m.toolInputs[:])
	g.latestToolInput = m.toolInputs[0]
	g.pace, g.plain = cmp.Or(m.pace, firstPace), !g.hidesOutput && len(o.latest) >= plainCalls
	if g.reasoned, g.inBatch = o.reasoned, m.inBatch; len(o.latest) < knownCalls {
		g.output, g.whole = max(g.output, firstOutput), max(g.whole, firstWhole)
	}
	return g
}

// asBilled returns the tokens that the model counts for a text of so many estimated ones.
func (g *Guess) asBilled(estimated int64) int64 {
	return int64(float64(estimated) * max(1, g.textRatio))
}

// usageSample is a call whose usage was reported. Output and reasoning are those of one choice.
type usageSample struct {
	estimatedInput, input int64
	output, reasoning     int64
	estimatedFiles        int64         // of estimatedInput
	estimatedText         int64         // of the output, if that was all text
	hidOutput             bool          // it had much more output than showed
	streamed, took        time.Duration // from its first event, and from its request; 0: unknown
	ended                 time.Time

	hasTools    bool  // of any kind
	offersTools bool  // hosted ones that bring in input
	toolInput   int64 // of input
}

func (h *History) learn(key historyKey, s usageSample) {
	if s.output > maxOutput {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.model(key)
	weight := weightAfter(m.calls)
	m.calls++
	if s.output > longResponse {
		m.longUntil = m.calls + keptOutputs
	}
	if s.offersTools {
		copy(m.toolInputs[1:], m.toolInputs[:])
		m.toolInputs[0] = s.toolInput
	}
	if s.estimatedInput > 0 && s.input > 0 && s.toolInput == 0 {
		m.learnInput(s)
	}
	if s.estimatedText >= leastText && s.output <= maxTextRatio*s.estimatedText {
		m.textRatio += weightAfter(m.texts) * (float64(s.output)/float64(s.estimatedText) - m.textRatio)
		m.texts++
	}
	if s.streamed > 100*time.Millisecond {
		m.rate += weight * (float64(s.output)/s.streamed.Seconds() - m.rate)
	}
	if s.took >= time.Second && s.output >= firstOutput { // a short call is mostly latency
		pace := min(float64(s.output)/s.took.Seconds(), maxPace)
		m.pace = max(pace, m.pace+meanWeight*(pace-m.pace)) // too low a pace lets a call pass its budget
	}
	m.outputs[key.reasoning].add(s)
}

// model returns a model's history, to change it. The caller holds mu.
func (h *History) model(key historyKey) *modelHistory {
	m, ok := fair.Get(&h.models, key.account, key.modelKey)
	if !ok {
		m = &modelHistory{inputRatio: 1}
		fair.Put(&h.models, key.account, key.modelKey, m, maxEstimates)
	}
	return m
}

// hasReasoned notes reasoning in a response that is no sample of sizes and speeds, because it was fetched later.
func (h *History) hasReasoned(key historyKey, inBatch bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if m := h.model(key); inBatch {
		m.inBatch = true
	} else {
		m.outputs[key.reasoning].reasoned = true
	}
}

// hasCutLongResponse notes a long response that is no sample, because it has not come to its end.
func (h *History) hasCutLongResponse(key historyKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.model(key)
	m.longUntil = m.calls + keptOutputs
}

func (h *History) hasCostlyReasoning(key historyKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.model(key).costlyReasoning = true
}

func (h *History) hasPassedLimit(key historyKey, hidOutput bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.model(key)
	if m.passedLimit = true; hidOutput {
		m.outputs[key.reasoning].hidOutput = true
	}
}

func (h *History) passesLimit(key historyKey) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	m, ok := fair.Get(&h.models, key.account, key.modelKey)
	return ok && m.passedLimit
}

// weightAfter returns the weight of a sample in a mean of so many earlier ones. The first say the most.
func weightAfter(samples int) float64 { return max(meanWeight, 1/float64(samples+1)) }

func (o *outputHistory) add(s usageSample) {
	o.reasoned, o.hidOutput = o.reasoned || s.reasoning > 0, o.hidOutput || s.hidOutput
	o.reasoning += weightAfter(len(o.latest)) * (float64(s.reasoning) - o.reasoning)
	if len(o.latest) < keptOutputs {
		o.latest = append(o.latest, s.output)
	} else {
		o.latest[o.next] = s.output
		o.next = (o.next + 1) % keptOutputs
	}
	o.start.add(s.output, s.ended)
	o.most = max(o.most, s.output)
	if n := len(o.latest); n <= knownCalls || o.next%16 == 0 {
		sorted := slices.Sorted(slices.Values(o.latest))
		o.median, o.p90, o.most = sorted[n/2], sorted[n*9/10], sorted[n-1]
	}
}

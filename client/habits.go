package client

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// The latest calls of a model decide how much its next call holds. A wrong guess costs little: a
// hold that is too small grows, and one that is too large is given back.
const (
	maxHabits     = 1000    // models
	habitCalls    = 256     // latest calls that are kept for a model
	firstOutput   = 256     // tokens, for a model without calls so far
	firstWhole    = 1024    // the same, if the hold cannot grow
	knownCalls    = 20      // calls after which only the model's own figures count
	habitWeight   = 0.1     // weight of a new call in a running mean
	inputReserve  = 1.1     // estimates may be a tenth too low
	maxInputRatio = 4       // by which an estimate of a prompt is taken to be too low at most
	firstPace     = 100     // tokens a second that a model is taken to reason, until its calls have been timed
	maxOutput     = 1 << 20 // tokens of one choice; more is a wrong usage, and later calls could not hold it
	maxPace       = 3000    // tokens a second; a response that seems faster was cached, or its usage is wrong
	plainCalls    = 5       // calls without reasoning after which a model is taken not to reason unasked
)

// habits has what the calls of each model usually take.
type habits struct {
	mu     sync.Mutex
	models map[habitKey]*habit
}

type habit struct {
	outputs   []int64 // output tokens of the latest calls, in a ring
	next      int
	input     float64 // input tokens as told, divided by the estimate
	reasoning float64 // tokens of a call that do not show in its answer
	rate      float64 // tokens a second
	pace      float64 // the same, from the request on, so with silent reasoning; 0: unknown
	reasoned  bool    // some call had output that did not show
	half      int64
	mostP90   int64 // cached quantiles of outputs
	mostEver  int64
}

// guess is what a call will probably take.
type guess struct {
	inputRatio float64
	half       int64   // half of the calls take less
	output     int64   // nine of ten calls take less
	whole      int64   // nearly all calls take less
	reasoning  int64   // hidden, of a call
	rate       float64 // tokens a second
	pace       float64 // tokens a second of one choice while nothing shows
	plain      bool    // the model does not reason unless it is asked to
	measures           // of pictures and sound
}

func (h *habits) of(model habitKey) guess {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.models[model]
	if m == nil {
		return guess{inputRatio: inputReserve, output: firstOutput, whole: firstWhole, pace: firstPace}
	}
	g := guess{inputRatio: max(m.input, 1) * inputReserve, half: m.half, output: m.mostP90, whole: m.mostEver, reasoning: int64(m.reasoning), rate: m.rate}
	g.pace, g.plain = cmp.Or(m.pace, firstPace), !m.reasoned && len(m.outputs) >= plainCalls
	if len(m.outputs) < knownCalls {
		g.output, g.whole = max(g.output, firstOutput), max(g.whole, firstWhole)
	}
	return g
}

// learn takes in a call whose usage is known. Its output is that of one choice, and came in the time took.
func (h *habits) learn(model habitKey, estimated, input, output, reasoning int64, took time.Duration) {
	if output > maxOutput {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.models[model]
	if m == nil {
		if h.models == nil || len(h.models) >= maxHabits {
			h.models = map[habitKey]*habit{} // callers choose the names of models, so the table is bounded; it is soon learned again
		}
		m = &habit{input: 1}
		h.models[model] = m
	}
	weight := max(habitWeight, 1/float64(len(m.outputs)+1)) // the first calls say the most
	if estimated > 0 && input > 0 {
		m.input += weight * (min(float64(input)/float64(estimated), maxInputRatio) - m.input)
	}
	m.reasoned = m.reasoned || reasoning > 0
	m.reasoning += weight * (float64(reasoning) - m.reasoning)
	if took > 100*time.Millisecond {
		m.rate += weight * (float64(output)/took.Seconds() - m.rate)
	}
	if len(m.outputs) < habitCalls {
		m.outputs = append(m.outputs, output)
	} else {
		m.outputs[m.next] = output
		m.next = (m.next + 1) % habitCalls
	}
	if n := len(m.outputs); n <= knownCalls || m.next%16 == 0 {
		sorted := slices.Sorted(slices.Values(m.outputs))
		m.half, m.mostP90, m.mostEver = sorted[n/2], sorted[n*9/10], sorted[n-1]
	}
}

// timed takes in how long a call that learn has seen took in all. hid: it had much more output than showed.
func (h *habits) timed(model habitKey, output int64, took time.Duration, hid bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.models[model]
	if m == nil {
		return
	}
	m.reasoned = m.reasoned || hid
	if took < time.Second || output < firstOutput { // a short call is mostly latency
		return
	}
	pace := min(float64(output)/took.Seconds(), maxPace)
	m.pace = max(pace, m.pace+habitWeight*(pace-m.pace)) // too low a pace lets a call pass its budget
}

// habitKey tells the providers of a model apart. Their speeds differ, and what an account's own provider
// reports must not decide what other accounts hold and are charged.
type habitKey struct {
	account, provider, model string
	tool                     bool // the model runs as a tool of another
}

func (g *Governed) habit(model string) habitKey {
	key := habitKey{provider: g.route.Provider, model: model}
	if g.route.Own {
		key.account = g.asked.Account
	}
	return key
}

func (g *Governed) toolHabit(model string) habitKey {
	key := g.habit(model)
	key.tool = true
	return key
}

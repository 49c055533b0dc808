package client

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/bursar-dev/bursar/client/internal/meter"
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

// finish ends a running call with what has come of its response. It returns the event, or nil if the call
// has cost nothing, has ended before or is recorded later. The caller has the turn.
func (g *Governed) finish(otherwise meter.Ending) *Event {
	a := g.stop(otherwise)
	g.followSpare()
	switch {
	case a == nil:
		return nil
	case a.Unbilled():
		g.unbilled()
		return nil
	case !a.HasFinalUsage() && answerID(a) != "" && g.again != nil:
		g.t.journal().Progress(g.event.ID, g.meter.IfCrashed(a), a.ID)
		g.forget() // that may take hours
		go g.settleLater(a, g.await(a.ID))
		return nil
	}
	if g.meter.Guess.Reported(a) {
		g.meter.Learn(a, time.Now())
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

// book records the call, once.
func (g *Governed) book(a *provider.Answer) *Event {
	if !g.end() {
		return nil
	}
	e := g.bill(a)
	g.noteOverrun(&e)
	g.learnServed(a)
	g.meter.LearnLimit(a, g.meter.SentLimit())
	if a.Told && a.Usage.Reasoning > 0 {
		g.meter.LearnReasoning(false)
	}
	pause := missPause
	if a.Told {
		g.rememberPrompt(a)
		if g.meter.Known.Hit(a.Usage) {
			pause = 0
		}
	}
	g.settle(e)
	g.cacheDecided(pause)
	g.tell(e)
	return &e
}

func (g *Governed) tell(e Event) {
	if g.t.Watcher != nil {
		g.t.Watcher.Settled(e)
	}
}

// bill returns the event of a response: its reported usage or an estimate, and all that decides its price.
func (g *Governed) bill(a *provider.Answer) Event {
	e, parts := g.event, a.Parts(g.request)
	e.Basis, e.Parts, e.Uncertain = BasisTold, nil, g.marks()
	for _, reason := range a.Uncertain {
		e.mark(reason)
	}
	var charge meter.Charge
	if !g.meter.Guess.Reported(a) {
		charge = g.meter.Charge(a)
		e.Basis, parts[0].Usage = BasisCounted, charge.Tokens
		if charge.AsReserved {
			e.Basis = BasisHeld
		}
		if !g.request.Endpoint.Media() || g.meter.Guess.InTokens() {
			e.mark(markEstimated)
		}
	}
	if !a.HasFinalUsage() {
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
	charge.WithFees(e.Usage)
	if charge.Runs && outputOf(g.parts) >= outputOf(e.Parts) {
		e.Parts = slices.Clone(g.parts)
	}
	g.completeStatedCost(a, &e)
	e.Parts = append(e.Parts, g.route.routerFee(g.said, parts[0].Usage.Input)...)
	if !isName(a.Model, maxModelBytes) {
		e.mark("model")
	}
	if g.meter.MayGoOn(a) {
		e.mark(markCut)
	}
	if g.resent {
		e.mark(markResent)
	}
	e.ProviderUsage = a.Reported()
	if id := answerID(a); id != "" {
		e.Metadata = g.with(map[string]string{"answer": id})
	}
	if limit := g.OutputLimit(); limit > 0 && a.Usage.Output >= g.meter.SentLimit() {
		e.note(metadataLimitReached, strconv.FormatInt(limit, 10))
	}
	return e
}

// note adds to the event's metadata, which it may share with its call. It adds nothing to metadata that is nearly
// full: the ledger would refuse the event.
func (e *Event) note(name, value string) {
	const maxPairs, maxBytes = 31, 4<<10 - 64 // a journal may add one pair
	size := len(name) + len(value)
	for name, value := range e.Metadata {
		size += len(name) + len(value)
	}
	if len(e.Metadata) >= maxPairs || size > maxBytes {
		return
	}
	noted := make(map[string]string, len(e.Metadata)+1)
	maps.Copy(noted, e.Metadata)
	noted[name], e.Metadata = value, noted
}

// mark adds a reason why the event's cost may be wrong.
func (e *Event) mark(reason string) {
	if len(e.Uncertain) < MaxUncertain && !slices.Contains(e.Uncertain, reason) {
		e.Uncertain = append(e.Uncertain, reason)
	}
}

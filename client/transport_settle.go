package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/estimate"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/pricename"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// How the amount of an event is known.
const (
	BasisTold    = "told"    // by the provider
	BasisCounted = "counted" // from what came of the answer
	BasisHeld    = "held"    // not at all: it is what was held
)

// markCut says that the provider may have gone on, and billed more than had come.
const markCut = "response.cut"

// markSilent says that a stream was given up before its first byte, so that its output is only the usual one.
const markSilent = "response.silent"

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
		g.journalEstimate(a)
		g.journalAnswer(a)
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
		g.t.prefixes.Learn(&g.meter, a)
		if g.meter.Known.Hit(a.Usage) {
			pause = 0
		}
	}
	g.settle(e)
	g.cacheStake.Withdraw(pause)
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
	e.Parts = g.furtherParts(parts[1:])
	if a.CostStated {
		e.CostStated, e.Usage["usd"] = true, a.Cost
	}
	charge.WithFees(e.Usage)
	fee := g.route.routerFee(g.said, parts[0].Usage.Input)
	seen := slices.Concat(e.Parts, fee)
	if charge.Runs && outputOf(g.parts) >= outputOf(e.Parts) {
		e.Parts = slices.Clone(g.parts)
	}
	g.completeStatedCost(a, &e)
	e.Parts = append(e.Parts, fee...)
	if !isName(a.Model, maxModelBytes) {
		e.mark("model")
	}
	if g.meter.MayGoOn(a) {
		e.mark(markCut)
	}
	if e.Basis != BasisTold && g.meter.Ending() == meter.LeftInSilence {
		e.mark(markSilent)
	}
	if g.resent {
		e.mark(markResent)
	}
	e.ProviderUsage = a.Reported()
	if id := answerID(a); id != "" {
		e.Metadata = g.with(map[string]string{"answer": id})
	}
	var probable string
	if e.Basis != BasisTold {
		probable = g.estimateOf(&e, a, parts[0], seen)
	}
	e.Metadata = estimate.Noted(e.Metadata, probable)
	if limit := g.OutputLimit(); limit > 0 && a.Usage.Output >= g.meter.SentLimit() {
		e.note(metadataLimitReached, strconv.FormatInt(limit, 10))
	}
	return e
}

// furtherParts returns the parts of an event for the models that have run besides the call's own.
func (g *Governed) furtherParts(ran []provider.Part) (parts []Part) {
	for _, extra := range ran {
		p := g.part(extra)
		p.ServiceTier, p.Usage = knownTier(p.ServiceTier), amounts(extra)
		delete(p.Usage, "requests")
		parts = append(parts, p)
	}
	return parts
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

func outputOf(parts []Part) (tokens int64) {
	for _, p := range parts {
		tokens += p.Usage["output_tokens"]
	}
	return tokens
}

// completeStatedCost adds to the cost in interim usage what the price book says of the output after it.
func (g *Governed) completeStatedCost(a *provider.Answer, e *Event) {
	hasPrice := g.decision != nil && g.decision.Priced
	hasPrice = hasPrice || g.route.StandIns[g.route.Model] != ""
	if !e.CostStated || a.Ended || e.Usage["output_tokens"] <= a.Usage.Output || !hasPrice {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), quotePatience)
	defer cancel()
	delete(e.Usage, "usd") // without a quote, the ledger prices all of it
	q := QuoteRequest{Model: e.Model, ServiceTier: e.ServiceTier, Conditions: e.Conditions, Usage: e.Usage}
	all, allErr := g.t.Client.Quote(ctx, q)
	q.Usage = a.Usage.Amounts()
	reported, err := g.t.Client.Quote(ctx, q)
	if e.CostStated = err == nil && allErr == nil; e.CostStated {
		e.Usage["usd"] = a.Cost + max(0, all.USD-reported.USD)
	}
}

// journalAnew tells the journal what a running call has reserved now. The caller has the turn.
func (g *Governed) journalAnew() {
	g.event, g.journaled, g.noted = g.held(g.event.ID), servedModel{}, time.Time{}
	_ = g.journalBegin(g.event) // it still has the call as it began
	g.journalStored()
	if g.answer != nil && g.meter.Begun() {
		g.journalProgress(time.Now())
	}
}

// journalProgress tells the journal how far a running call has come. The caller has the turn.
func (g *Governed) journalProgress(now time.Time) {
	g.noted = now
	g.notedID = g.answer.ID != ""
	g.journalServed(g.answer)
	g.journalEstimate(g.answer)
	g.journalAnswer(g.answer)
}

// journalAnswer tells the journal what has come of the response.
func (g *Governed) journalAnswer(a *provider.Answer) {
	g.t.journal().Progress(g.event.ID, g.meter.IfCrashed(a), answerID(a))
}

// journalStored tells the journal if the provider keeps the response, so that it can be asked for by its id.
func (g *Governed) journalStored() {
	if j, keeps := g.t.Journal.(crashJournal); keeps && g.again != nil {
		j.Stored(g.event.ID)
	}
}

// journalPause has the journal write a pause that has just begun to count. That is already a second old, which is all that
// a crash may forget. The caller has the turn.
func (g *Governed) journalPause() {
	g.journalProgress(time.Now())
	if j, writes := g.t.Journal.(interface{ WriteProgress(id string) }); writes {
		j.WriteProgress(g.event.ID)
	}
}

// MetadataOverrun is the name of the metadata by which a gateway marks a call that has cost more than it had reserved.
const MetadataOverrun = "bursar.overrun"

// Overrun is by how much a call has exceeded its reservation.
type Overrun struct {
	Cause       string // input, output, tools or price
	USD, Tokens int64  // USD is 0 for a caller who pays in credits
}

const overrunFormat = "%s usd=%d tokens=%d"

// OverrunOf reads the overrun in the metadata of an event or a ledger line.
func OverrunOf(metadata map[string]string) (o Overrun, found bool) {
	text, found := metadata[MetadataOverrun]
	if !found {
		return o, false
	}
	_, err := fmt.Sscanf(text, overrunFormat, &o.Cause, &o.USD, &o.Tokens)
	known := slices.Contains([]string{meter.MoreInput, meter.MoreOutput, meter.MoreTools, meter.OtherPrice}, o.Cause)
	return o, err == nil && known && o.USD >= 0 && o.Tokens >= 0
}

// noteOverrun marks the event of a call that has cost more than it had reserved. It asks for prices only if it may have.
func (g *Governed) noteOverrun(e *Event) {
	if !g.meter.Budgeted || e.Basis == BasisHeld {
		return
	}
	covered := g.meter.Covered()
	o := Overrun{Cause: covered.Overrun(e.Usage)}
	if o.Cause == "" && tokensOf(nil, e.Parts) > tokensOf(nil, g.parts) {
		o.Cause = meter.MoreTools
	}
	if o.Cause == "" && g.pricedOtherwise(e) {
		o.Cause = meter.OtherPrice
	}
	if o.Cause == "" {
		return
	}
	reserved := g.check(hold{covered, g.parts})
	o.Tokens = max(0, tokensOf(e.Usage, e.Parts)-tokensOf(reserved.Usage, reserved.Parts))
	if o.USD = g.costBeyond(e, &reserved); o.USD == 0 && o.Tokens == 0 {
		return
	}
	if g.decision.PaysInCredits() { // who pays in credits does not learn the cost
		o.USD = 0
	}
	e.note(MetadataOverrun, fmt.Sprintf(overrunFormat, o.Cause, o.USD, o.Tokens))
}

// pricedOtherwise reports whether an event may have other prices than its request.
func (g *Governed) pricedOtherwise(e *Event) bool {
	main := g.main
	otherModel := e.ServedModel != "" && !pricename.IsSnapshot(e.ServedModel, main.Model)
	return e.CostStated || otherModel || e.ServiceTier != knownTier(main.ServiceTier) || e.Region != main.Region || e.Speed != main.Speed
}

// costBeyond returns how much more an event costs than a check; 0 if no node says so at once.
func (g *Governed) costBeyond(e *Event, c *CheckRequest) int64 {
	ctx, cancel := context.WithTimeout(context.Background(), quoteTimeout)
	defer cancel()
	reserved, err := g.t.Client.Quote(ctx, QuoteRequest{Model: c.Model, ServiceTier: c.ServiceTier, Conditions: c.Conditions, Usage: c.Usage, Parts: c.Parts, Alternatives: c.Alternatives})
	used := Quote{USD: e.Usage["usd"]}
	if err == nil && !e.CostStated {
		used, err = g.t.Client.Quote(ctx, quoteOf(e))
	}
	if err != nil {
		return 0
	}
	return max(0, used.USD-reserved.USD)
}

func tokensOf(own Usage, parts []Part) int64 {
	tokens := own["input_tokens"] + own["output_tokens"]
	for _, p := range parts {
		tokens += p.Usage["input_tokens"] + p.Usage["output_tokens"]
	}
	return tokens
}

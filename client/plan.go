package client

import (
	"cmp"

	"github.com/bursar-dev/bursar/client/provider"
)

// reservationPlan has all that decides what a call reserves before it goes out. Its methods are pure.
type reservationPlan struct {
	request *provider.Request
	guess   guess
	known   prefix // of the prompt, that the provider probably has in its cache
	extras  []Part // runs of further models

	full        bool // the worst case is wanted
	unstoppable bool // the provider bills all of the response, whatever happens to the connection
	drains      bool // a response in one piece is read to its end, even at a hard limit
}

// offer is a reservation that a call can start with.
type offer struct {
	hold
	onCache bool // the known prefix is reserved at the cached price; see prefixes.go
}

// wanted returns what the call reserves while its budgets have room.
func (p *reservationPlan) wanted() hold {
	h := newHold(p.request, p.guess, p.full || p.unstoppable)
	if p.full && h.media == nil {
		h.writesFor, h.fees = p.request.LongestCacheLifetime(), hostedToolFees(p.request)
	} else if p.request.Translated && p.request.Endpoint.CachesOnRequest() { // the cache marks may be the gateway's own
		h.writesFor = p.request.LongestCacheLifetime()
	}
	h.parts = p.extras
	return h
}

// offers returns the reservations to ask for, in order: the wanted one, and smaller ones for the end of a budget.
//
// A stream of 105,000 known input tokens, whose model usually makes 300 tokens and in one call of ten 2,000, offers
// 115,500 + 2,000 tokens; then 105,000 cached + 2,000; then 105,000 cached + 300; then 115,500 + 300.
func (p *reservationPlan) offers() []offer {
	wanted := offer{hold: p.wanted()}
	offers := []offer{wanted}
	if p.full {
		return offers
	}
	least := p.leastOutput(wanted.hold)
	if p.known.cached > 0 {
		cached := offer{wanted.hold, true}
		cached.input, cached.cached = p.known.inputOf(p.request, p.guess.inputRatio)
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

// leastOutput returns the fewest output tokens that a call can start with, and grow from: enough for half of all
// responses. A response in one piece is lost if it cannot grow, so it starts small only for lack of an output limit.
func (p *reservationPlan) leastOutput(h hold) int64 {
	r, least := p.request, int64(minGrowth)
	switch {
	case p.unstoppable, r.SpeaksInChat(), !r.Stream && (p.drains || h.limit > 0 && !r.LimitAdded):
		return h.output
	case !r.Stream:
		least = firstWhole
	}
	return max(max(least, p.guess.half)*r.Choices+predicted(r, p.guess), h.images+minGrowth)
}

// hostedToolFees returns the most uses of the hosted tools that are billed by the use and have a limit.
func hostedToolFees(r *provider.Request) (fees Usage) {
	for _, tool := range r.Tools {
		uses := min(r.ToolLimit(tool.Type), maxHeldRuns)
		if tool.Usage == "" || uses == 0 {
			continue
		}
		if fees == nil {
			fees = Usage{}
		}
		name := tool.Usage
		if name == "search_queries" && (r.SearchContext == "low" || r.SearchContext == "high") {
			name += "_" + r.SearchContext
		}
		fees[name] += uses * r.Choices
	}
	return fees
}

// mostRuns returns how often a further model of the request can run; 0: there is no limit.
func mostRuns(r *provider.Request, o provider.OtherModel) int64 {
	return cmp.Or(o.Uses, r.ToolLimit(""))
}

// plan gathers what is known about the call at its present route.
func (g *Governed) plan() *reservationPlan {
	p := &reservationPlan{request: g.request, guess: g.guess, known: g.known, full: g.full, unstoppable: g.unstoppable, drains: g.route.Drains}
	for _, o := range g.request.Others {
		if runs := g.runsHeld(o); o.Extra && runs > 0 {
			extra := g.other(o)
			extra.Usage = extraHold(o, heldInput(g.request, g.guess), g.t.estimates.of(g.toolEstimateKey(o.Model)), runs)
			p.extras = append(p.extras, extra)
		}
	}
	return p
}

// wanted returns what the call should hold before it goes out.
func (g *Governed) wanted() hold { return g.plan().wanted() }

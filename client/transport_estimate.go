package client

import (
	"maps"

	"github.com/bursar-dev/bursar/internal/modelcall/estimate"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A worst case protects a dollar limit, and must not bill a customer. So whoever may charge one also has the call's
// estimate: its event, the journal for a crash, and the node for an expiry.

// usualEstimate returns the estimate for a reservation that is a worst case, and otherwise "".
func (g *Governed) usualEstimate() string {
	if !g.meter.ReservesWorstCase() {
		return ""
	}
	return estimate.Format(g.meter.Usual())
}

// onExpiry returns what a node charges if the call's first reservation expires. Output that is reserved ahead is no estimate
// either, until the stream has used it up and grows.
func (g *Governed) onExpiry(event string) *OnExpiry {
	if g.meter.Ahead {
		return &OnExpiry{EventID: event, Estimate: estimate.Format(g.meter.Usual())}
	}
	return &OnExpiry{EventID: event, Estimate: g.usualEstimate()}
}

// journalEstimate tells the journal what a running call has probably used. The caller has the turn.
func (g *Governed) journalEstimate(a *provider.Answer) {
	j, keeps := g.t.Journal.(crashJournal)
	reservesFurtherModels := len(g.event.Parts) > 0 // a crash is charged them in every mode
	chargesWorstCase := g.meter.ReservesWorstCase() || reservesFurtherModels
	if !keeps || !chargesWorstCase {
		return
	}
	probable := []meter.Usage{g.meter.EstimateIfCrashed(a)}
	if reservesFurtherModels {
		probable = append(probable, usageByPart(g.event.Parts, g.furtherParts(a.Parts(g.request)[1:]))...)
	}
	j.Estimate(g.event.ID, estimate.Format(probable...))
}

// journalBegin tells the journal what a call that has gone out, or is about to, is charged if nothing more is heard of it.
func (g *Governed) journalBegin(e Event) error {
	e.Metadata = estimate.Noted(e.Metadata, g.usualEstimate())
	return g.t.journal().Begin(e)
}

// estimateOf returns the estimate of an event that is charged without reported usage, or "" if that is what it is charged.
// own is the call's own part, and seen are the parts that the default mode charges.
func (g *Governed) estimateOf(e *Event, a *provider.Answer, own provider.Part, seen []Part) string {
	isStated := e.CostStated && e.Usage["usd"] == a.Cost
	if !g.meter.Full() || isStated {
		return ""
	}
	own.Usage = g.meter.Estimate(a)
	probable := []meter.Usage{amounts(own)}
	differs := !maps.Equal(probable[0], e.Usage)
	for i, usage := range usageByPart(e.Parts, seen) {
		differs = differs || !maps.Equal(usage, e.Parts[i].Usage)
		probable = append(probable, usage)
	}
	if !differs {
		return ""
	}
	return estimate.Format(probable...)
}

// usageByPart returns what was seen of each charged part. One part may be reserved for several runs of its model, and a
// run may name another model than was reserved.
func usageByPart(charged, seen []Part) []meter.Usage {
	if len(charged) == 0 {
		return nil
	}
	usages := make([]meter.Usage, len(charged))
	for _, run := range seen {
		at := 0
		for i := range charged {
			if charged[i].Model != run.Model {
				continue
			}
			at = i
			if usages[i] == nil {
				break
			}
		}
		if usages[at] == nil {
			usages[at] = meter.Usage{}
		}
		for name, amount := range run.Usage {
			usages[at][name] += amount
		}
	}
	return usages
}

package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Repricing is what an event would cost by a version of the price book.
type Repricing struct {
	Event    string
	Seq      uint64                // as it was asked for
	From, To int64                 // the present and the new usd, nano-dollars
	Pricing  *schema.Pricing       // how To was computed
	Parts    []RepricedPart        // of a call with parts: one for each
	Estimate schema.EstimatedCosts // of an event that has one
	Changes  bool                  // To differs from From, or the cost of a part does
	StandsIn bool                  // a part keeps a stand-in's price or its maker's, because its model still has none
	// Why says why the event cannot be repriced. Empty: it can, even if nothing changes.
	Why string
	// IsManual is true if a person has entered From. Only a repricing that names the event replaces such a cost.
	IsManual bool

	atMakersPrice bool                // a stand-in's part gets its maker's price, because the cloud still has none
	group         ledger.StandInGroup // in which such a line has begun to wait
}

// Reprice computes an event's cost from what the event counts as and from a version of the price
// book. Version 0 is the one that is in force at the event's time, according to the book as it is
// now; a model that had no price then gets its first.
// A part whose usd was given, or whose model has no price, keeps its cost. Reprice changes
// nothing; propose the Correction for that. Errors: *Error with CodeNotFound for an unknown event or
// version.
func (m *Machine) Reprice(account, event string, version uint64) (*Repricing, error) {
	return m.RepriceLine(account, event, 0, version)
}

// RepriceLine is Reprice for the event of a line; see Correction.Seq.
func (m *Machine) RepriceLine(account, event string, seq, version uint64) (*Repricing, error) {
	return m.Repricer().Line(account, event, seq, version)
}

// Line is RepriceLine.
func (x *Repricer) Line(account, event string, seq, version uint64) (*Repricing, error) {
	was, err := x.m.correctedEvent(account, event, seq)
	if err != nil {
		return nil, err
	}
	e := was.line.Event
	r := &Repricing{
		Event: event, Seq: seq, From: was.usage[schema.CapUSD], To: was.usage[schema.CapUSD], Why: was.whyNotRepriced(),
		IsManual: was.hasManualCost(),
	}
	if r.Why != "" {
		return r, nil
	}
	pricer, err := x.m.pricerAt(e.At, version)
	if err != nil {
		return nil, err
	}
	if version == 0 {
		if pricer.Book, err = x.withAnnouncements(pricer.Book, e.At); err != nil {
			return nil, err
		}
	}
	// A correction may have lowered the input and left the total, so only a line that came with a total has it priced.
	pricer.TotalsHaveNoPrice = !e.Pricing.Unpriced && !e.IsUncertainFor(schema.DoubtTotal)
	if e.Usage = was.Counts(); len(was.parts) > 0 {
		e.Billing = &schema.Billing{Parts: was.parts}
	}
	var unread error
	pricer.ForPart = func(p *schema.CallPart, q price.Quantities) *schema.Pricer {
		own, err := x.ownPrices(pricer, p, q, version == 0)
		unread = cmp.Or(unread, err)
		if own != nil {
			if p.NamesStandIn() && own.ListCost(p, q).MakersPrice {
				r.group, r.atMakersPrice = ledger.MarkedGroupOf(&was.line, price.MarkStandIn,
					(*schema.CallPart).NamesStandIn)
			}
			return own
		}
		if pricer.ListCost(p, q).MakersPrice {
			r.StandsIn = true
			return pricer
		}
		if !p.NamesStandIn() {
			return pricer
		}
		r.StandsIn = true
		return &schema.Pricer{} // without a price, the part keeps its cost
	}
	err = pricer.Reprice(&e)
	if err == nil && e.HasEstimate() {
		standsIn := r.StandsIn // the line's own usage decides that
		r.Estimate = pricer.Estimate(&e)
		r.StandsIn = standsIn
	}
	if unread != nil {
		return nil, unread
	}
	r.Pricing = e.Pricing
	switch found := err == nil && r.take(was, &e); {
	case err != nil || r.To > schema.MaxAmount:
		return nil, schema.Conflict("At these prices, the call %q would cost more than the ledger can record. Check the model's prices.", event)
	case !found:
		r.Why = "Its model has no price. Set one first."
	}
	return r, nil
}

func (e *correctedEvent) whyNotRepriced() string {
	switch event := &e.line.Event; {
	case e.void:
		return "It has been voided."
	case event.Billing != nil && event.Billing.Stated:
		return "Its cost was reported by the provider. Adjust its amount instead."
	case event.Pricing != nil:
		return ""
	case event.Model == "":
		return "It names no model. Adjust its amount instead."
	}
	return "Its cost was reported by the caller. Adjust its amount instead."
}

// take notes the costs of an event that has been priced again. found is false if the price book has none
// of its models.
func (r *Repricing) take(was *correctedEvent, now *schema.Event) (found bool) {
	if len(was.parts) == 0 {
		if found = now.Pricing.Model != ""; found {
			r.To = schema.AmountOf(now.Usage, schema.CapUSD)
		}
		r.Changes = r.To != r.From
		return found
	}
	for i, p := range now.Parts() {
		before := schema.AmountOf(was.parts[i].Usage, schema.CapUSD)
		part := RepricedPart{USD: before}
		if p.Pricing != nil && p.Pricing.Model != "" {
			part, found = RepricedPart{USD: schema.AmountOf(p.Usage, schema.CapUSD), Pricing: p.Pricing}, true
		}
		r.To, r.Changes = saturate.Add(r.To, part.USD-before), r.Changes || part.USD != before
		r.Parts = append(r.Parts, part)
	}
	return found
}

// withAnnouncements returns the book of a time with the changes that later imports have announced, in their order.
func (x *Repricer) withAnnouncements(then *price.Book, at int64) (*price.Book, error) {
	if x.then == then {
		return x.announced, nil
	}
	var later []schema.PriceVersion
	x.m.View(func(v *View) {
		for _, version := range v.s.prices {
			if version.Announces && version.EffectiveAt > at && version.EffectiveAt <= v.Now() {
				later = append(later, version)
			}
		}
	})
	book := then
	for _, version := range later {
		imports, err := x.m.PriceBook(version)
		if err != nil {
			return nil, err
		}
		book = book.Announced(imports)
	}
	x.then = then
	x.announced = book
	return book, nil
}

// pricerAt returns the prices for an event's time, with the imported ones of a version unless that is 0.
func (m *Machine) pricerAt(at int64, version uint64) (*schema.Pricer, error) {
	var edition schema.PriceEdition
	found := version == 0
	m.View(func(v *View) {
		if edition = v.PriceEditionAt(at); !found {
			edition.Version = version
			found = slices.ContainsFunc(v.PriceVersions(),
				func(p schema.PriceVersion) bool { return p.Version == version })
		}
	})
	if !found {
		return nil, schema.NotFound("There is no version %d of the prices.", version)
	}
	book, err := m.Book(edition)
	decimals := func(id string) (n uint8) {
		m.View(func(v *View) {
			if c := v.Capability(id); c != nil {
				n = c.Decimals
			}
		})
		return n
	}
	return &schema.Pricer{Book: book, Version: edition.Version, Revision: edition.Revision, Decimals: decimals}, err
}

// Correction returns the correction that gives the event the computed cost.
func (r *Repricing) Correction(id, reason string) Correction {
	return Correction{
		ID: id, Event: r.Event, Seq: r.Seq, Kind: schema.KindReprice, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: r.To}}, Pricing: r.Pricing, Parts: r.Parts, Reason: reason,
		Estimate: r.Estimate,
	}
}

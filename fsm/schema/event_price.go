package schema

import (
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Pricing records how the cost of an event, or of one part of its call, was computed. If an event has parts, the
// event's own Pricing has no Model and no Terms.
type Pricing struct {
	// Version is the version of the imported prices. 0 means that none had been imported at the event's time.
	Version uint64 `msgpack:"v,omitempty"`
	// Model is the name of the price book's entry that was used. Model is empty if the book lacks the model.
	Model string `msgpack:"m,omitempty"`
	// Terms lists each quantity with its price. The cost is the sum of the terms, rounded once.
	Terms []price.Term `msgpack:"t,omitempty"`
	// Unpriced is true if the model, or some of the usage, has no price.
	Unpriced bool `msgpack:"u,omitempty"`
	// Revision is the revision of the price overrides and the built-in catalog. 0 means that the cost was computed by
	// the original pricing rule, price.Model.Cost.
	Revision uint64 `msgpack:"r,omitempty"`
	// Layer says whether the price was built in, imported or an override. It is meaningful only if Revision is not 0.
	Layer price.Layer `msgpack:"l,omitempty"`

	// Names lists the alternative model names (Conditions.PriceAs) that a repricing needs to find the same price.
	// Names, Served and Doubts are temporary: the pricing node sets them, and ToLedgerForm folds them into
	// Conditions.PriceAs, the model of the event or part, and Billing.Uncertain.
	Names []string `msgpack:"n,omitempty"`
	// Served is true if the call was priced as the model that the provider ran, instead of the requested model.
	Served bool `msgpack:"s,omitempty"`
	// Doubts lists reasons why the cost may be wrong. Only an event's Pricing has doubts, and never a part's.
	Doubts []string `msgpack:"d,omitempty"`
}

// maxDoubts is the most reasons to doubt a cost that pricing adds to the reasons that the sender gave.
const maxDoubts = 16

// Reasons why the cost of a ledger line may be wrong.
const (
	// doubtModel means that the line's model has no price.
	doubtModel = "price.model"
	// DoubtTotal means that some tokens were reported as neither input nor output, and were priced as input.
	DoubtTotal = "usage.total"

	// DoubtNoModel means that the line names no model, so a hard budget could not count the cost of the line's tokens.
	DoubtNoModel = "usage.no_model"
)

// DoubtTurns marks a ledger line that may have been wrongly charged the higher price of a long prompt. One Anthropic
// call can run the model several times, and reports the tokens of each such turn under usage.iterations. No source says
// whether the turns' total or each turn decides that a prompt is long. Bursar goes by the total.
const DoubtTurns = "usage.iterations"

// Pricer computes the cost of events from one version and revision of the price book. The only error that its methods
// return is price.ErrTooLarge.
type Pricer struct {
	// Book holds the prices. A nil Book has no price for any model.
	Book              *price.Book
	Version, Revision uint64
	// Decimals returns a capability's number of decimals. It is called only for capabilities that can have a price.
	Decimals func(capability string) uint8

	// MarksPlain makes the Pricer mark an event as unpriced if its cost is in doubt and Event.Extended is false. An
	// older release could have sent that event, so the event cannot carry the newer mark "uncertain".
	MarksPlain bool

	// Former turns off the rules of fsm/price/fallback.go, which charge one service tier or kind of usage at the price
	// of another. It serves to verify ledger lines from before cluster version 11, which added those rules.
	Former bool

	// TotalsHaveNoPrice selects the rule from before cluster version 13, by which the tokens in a call's total that
	// were reported as neither input nor output cost nothing.
	TotalsHaveNoPrice bool

	// At is the time of the event that is being priced, in Unix milliseconds.
	At int64

	// ForPart picks the Pricer for one part of a repriced call. If ForPart is nil, this Pricer prices all parts.
	ForPart func(p *CallPart, q price.Quantities) *Pricer
}

// Price computes the cost of an event that has been through JoinParts, and sets the event's usd and Pricing. It skips
// any part that names no model or whose cost the sender gave. After an error, the event must be discarded.
func (r *Pricer) Price(e *Event) error {
	if e.Billing != nil && e.Billing.Stated {
		return nil
	}
	r.At = e.At
	// Older releases leave the mark "uncertain" out of a line's hash. So reasons to doubt the cost are not collected
	// for an event that an older release could have sent. That event can only be marked as unpriced.
	var doubts *[]string
	if e.Extended() || r.pricesTotal(e) {
		doubts = new([]string)
	}
	var err error
	if len(e.Parts()) > 0 {
		err = r.priceParts(e, doubts)
	} else {
		whole := e.AsPart()
		err = r.pricePart(&whole, r.Revision == 0 && doubts == nil, doubts)
		e.Usage, e.Pricing = whole.Usage, whole.Pricing
	}
	if doubts != nil && r.Book.HasVendorRules() && e.isLongBySum() {
		*doubts = append(*doubts, DoubtTurns)
	}
	if doubts != nil && e.Pricing != nil && len(*doubts) > 0 {
		sorting.Strings(*doubts)
		all := slices.Compact(*doubts)
		e.Pricing.Doubts = all[:min(len(all), maxDoubts)]
	}
	return err
}

// Reprice recomputes the cost of an event that was read from a ledger line, and leaves the event in the ledger's form.
func (r *Pricer) Reprice(e *Event) (err error) {
	e.Unprice()
	if r.Revision != 0 || r.pricesTotal(e) {
		err = r.Price(e)
		e.ToLedgerForm()
		return err
	}
	// Revision 0 means that the line was priced by the original rule, price.Model.Cost. That rule must be used again,
	// even if a capability of the line has a name that newer rules would price.
	whole := e.AsPart()
	err = r.pricePart(&whole, true, nil)
	e.Usage, e.Pricing = whole.Usage, whole.Pricing
	return err
}

// pricesTotal reports whether an event has tokens that are neither input nor output, and the Pricer charges for them.
func (r *Pricer) pricesTotal(e *Event) bool {
	split := AmountOf(e.Usage, CapInputTokens) + AmountOf(e.Usage, CapOutputTokens)
	return !r.TotalsHaveNoPrice && AmountOf(e.Usage, CapTokens) > split
}

func (r *Pricer) priceParts(e *Event, doubts *[]string) error {
	b := *e.Billing
	b.Parts, e.Billing = slices.Clone(b.Parts), &b
	for i := range b.Parts {
		p := &b.Parts[i]
		if err := r.pricePart(p, false, doubts); err != nil {
			return err
		}
		if p.Pricing == nil {
			continue
		}
		if e.Pricing == nil {
			e.Pricing = &Pricing{Version: r.Version, Revision: r.Revision}
		}
		e.Pricing.Unpriced = e.Pricing.Unpriced || p.Pricing.Unpriced
		if HasCapability(p.Usage, CapUSD) {
			e.Usage = AddUsage(e.Usage, CapUSD, AmountOf(p.Usage, CapUSD))
		}
	}
	if AmountOf(e.Usage, CapUSD) > MaxAmount {
		return price.ErrTooLarge
	}
	return nil
}

// pricePart sets a part's Pricing, and adds the part's usd unless none of the usage has a price. If frozen is true, it
// uses the original pricing rule, price.Model.Cost. Reasons to doubt the cost are appended to doubts, if not nil.
func (r *Pricer) pricePart(p *CallPart, frozen bool, doubts *[]string) (err error) {
	if p.Model == "" || HasCapability(p.Usage, CapUSD) {
		return nil
	}
	var q price.Quantities
	for _, u := range p.Usage {
		if kind := price.UsageOf([]byte(u.Capability)); kind != 0 && !(frozen && kind.Extended()) {
			q.Set(kind, u.Amount, r.Decimals(u.Capability))
		}
	}
	hasRest := false
	if total := AmountOf(p.Usage, CapTokens); r.TotalsHaveNoPrice {
		q.SetUnsplit(total)
	} else {
		hasRest = q.SetTotal(total)
	}
	if r.ForPart != nil && !frozen {
		r = r.ForPart(p, q)
	}
	p.Pricing = &Pricing{Version: r.Version, Revision: r.Revision}
	var cost price.Cost
	var found []string
	if !frozen {
		cost, found, err = r.cost(p, q)
		if hasRest && cost.Model != "" && !cost.Free {
			found = append(found, DoubtTotal)
		}
		if doubts != nil {
			*doubts = append(*doubts, found...)
		}
	} else if m := r.Book.Find([]byte(p.Model)); m != nil {
		cost.Model = m.Name
		cost.Nano, cost.Complete, err = m.Cost(q, p.Tier, &p.Pricing.Terms)
	}
	// If only a tool's fee lacks a price, the part counts as priced, with a reason to doubt its cost. If doubts is nil,
	// that reason cannot be recorded, so the part counts as unpriced.
	priced := cost.Model != "" && (cost.Complete || cost.OnlyFees && doubts != nil)
	p.Pricing.Model, p.Pricing.Unpriced = cost.Model, !priced
	if priced || cost.Nano > 0 {
		p.Usage = AddUsage(p.Usage, CapUSD, cost.Nano)
	}
	if doubts == nil && len(found) > 0 && r.MarksPlain {
		p.Pricing.Unpriced = true
	}
	return err
}

// cost looks up a part's price under the part's conditions, such as its region, and fills in the part's Pricing. It
// returns the cost, and the reasons why the cost may be wrong.
func (r *Pricer) cost(p *CallPart, q price.Quantities) (_ price.Cost, doubts []string, _ error) {
	c := &p.Conditions
	s := priceSearch{book: r.Book, q: q, call: price.Call[string]{
		Model: p.Model, PriceAs: c.names(), Tier: p.Tier, Speed: c.Speed, Region: c.Region, Size: c.Size,
		Quality: c.Quality, Factor: c.Factor, At: r.At,
		Former: r.Former,
	}}
	if p.Pricing.Served = c.Served != "" && !sameModel(c.Served, p.Model) && s.knowsServed(c); p.Pricing.Served {
		s.call.Model, s.call.PriceAs = c.Served, c.servedNames()
	}
	var detail price.Detail
	cost, err := price.Of(r.Book, &s.call, q, &detail)
	if err != nil {
		return cost, nil, err
	}
	if cost.Model == "" {
		detail.Uncertain = append(detail.Uncertain, doubtModel)
	} else {
		p.Pricing.Terms, p.Pricing.Layer, p.Pricing.Names = detail.Terms, cost.Layer, s.namesOf(cost)
	}
	return cost, detail.Uncertain, nil
}

// ListCost returns a part's cost at standard prices, ignoring its service tier and conditions such as region or factor.
func (r *Pricer) ListCost(p *CallPart, q price.Quantities) price.Cost {
	cost, _ := price.Of(r.Book, &price.Call[string]{Model: p.Model, PriceAs: p.Conditions.names()}, q, nil)
	return cost
}

// HasOwnPrice reports whether the price book has a real price for a part's model, as opposed to a fallback price. For a
// model that a cloud provider resells, the price of the model's maker counts as real, since the cloud's price may never
// be listed. If hadMakersPrice is true, the caller already has the maker's price, and only the cloud's counts.
func (r *Pricer) HasOwnPrice(p *CallPart, q price.Quantities, hadMakersPrice bool) bool {
	cost := r.ListCost(p, q)
	waits := hadMakersPrice || p.NamesStandIn()
	switch {
	case cost.StandIn, cost.MakersPrice && hadMakersPrice:
		return false
	case cost.Complete || !waits:
		return cost.Complete || cost.Nano > 0
	}
	// The part is waiting for a real price to replace a fallback or the model maker's price. Accept a price that covers
	// input and output tokens: rarer kinds of usage may never get one, and must not hold up the repricing.
	var plain price.Quantities
	plain.Set(price.InputTokens, AmountOf(p.Usage, CapInputTokens), 0)
	plain.Set(price.OutputTokens, AmountOf(p.Usage, CapOutputTokens), 0)
	return r.ListCost(p, plain).Complete && cost.Nano > 0
}

// priceSearch tries a call's model names against the price book, to learn which name leads to the call's price.
type priceSearch struct {
	book *price.Book
	call price.Call[string]
	q    price.Quantities
}

// by returns what the call would cost if its price were looked up under the names priceAs, and then under model.
func (s *priceSearch) by(model string, priceAs ...string) price.Cost {
	call := s.call
	call.Model, call.PriceAs = model, priceAs
	// price.Of fails only on overflow. Pricer.cost reports that error when it prices the call.
	cost, _ := price.Of(s.book, &call, s.q, nil)
	return cost
}

// knowsServed reports whether the model that the provider ran has its own price. If so, that price applies even if the
// requested model has a price override, because an override does not cover other models.
func (s *priceSearch) knowsServed(c *Conditions) bool {
	names := c.servedNames()
	cost := s.by(c.Served, names...)
	if cost.Model == "" || cost.StandIn || cost.Model == s.by(s.call.Model).Model {
		return false
	}
	i := min(cost.Name, len(names)-1)
	name := names[i]
	// The price book lists a regional price under the model's undated name. If the name that matched comes right after
	// a dated name of the same model in names, treat the dated name as the match.
	if i > 0 && sameModel(names[i-1], name) {
		name = names[i-1]
	}
	return name == c.Served || strings.HasSuffix(name, "/"+c.Served)
}

// namesOf returns the alternative model names that a ledger line must store so that a repricing finds the same cost. It
// returns no name or one name if that is enough, and otherwise all of the call's names.
func (s *priceSearch) namesOf(cost price.Cost) []string {
	all := s.call.PriceAs
	if len(all) == 0 {
		return nil
	}
	// Store as little as finds the same cost: first try no alternative name, then the name of the price book's entry,
	// and last the alternative name that led to that entry.
	for _, names := range [][]string{nil, {cost.Model}, {all[min(cost.Name, len(all)-1)]}} {
		again := s.by(s.call.Model, names...)
		if again.Name = cost.Name; again == cost {
			return names
		}
	}
	return all
}

// Extended reports whether the event has a Billing, a service tier or a kind of usage that the original pricing rule,
// price.Model.Cost, does not know.
func (e *Event) Extended() bool {
	return e.Billing != nil || e.Tier.Extended() ||
		slices.ContainsFunc(e.Usage, func(q Quantity) bool { return price.UsageOf([]byte(q.Capability)).Extended() })
}

// Unprice removes the Pricing and the cost that Pricer.Price added to the event. A cost that the sender gave stays.
func (e *Event) Unprice() {
	if e.Pricing == nil {
		return
	}
	e.Pricing, e.Usage = nil, without(e.Usage, CapUSD)
	if len(e.Parts()) == 0 {
		return
	}
	b := *e.Billing
	b.Parts, e.Billing = slices.Clone(b.Parts), &b
	for i := range b.Parts {
		if p := &b.Parts[i]; p.Pricing != nil {
			p.Pricing, p.Usage = nil, without(p.Usage, CapUSD)
		} else if HasCapability(p.Usage, CapUSD) {
			e.Usage = AddUsage(e.Usage, CapUSD, AmountOf(p.Usage, CapUSD))
		}
	}
}

// isLongBySum reports whether a call that ran the model several times (turns) was charged the price of a long prompt
// for the total input of the turns, although at least one turn alone is too short for that price.
func (e *Event) isLongBySum() bool {
	if e.Billing == nil {
		return false
	}
	main := e.AsPart()
	if len(e.Parts()) > 0 {
		main = e.Parts()[0]
	}
	if main.Pricing == nil {
		return false
	}
	threshold := price.LongPromptThreshold(main.Pricing.Terms)
	if threshold == 0 {
		return false
	}
	var inputs []int64
	for _, tokens := range inputsOfTurns(e.Billing.Reported) {
		inputs = append(inputs, tokens)
	}
	// A turn is one run of the model within a call. If the main part's input equals one turn's input, each turn was
	// priced separately, so the turns' total did not decide the price.
	isOneTurn := slices.Contains(inputs, AmountOf(main.Usage, CapInputTokens))
	return len(inputs) > 1 && !isOneTurn && slices.Min(inputs) <= threshold
}

// inputsOfTurns returns the input tokens that the provider reported for each run of the model within one call, keyed by
// the run's number.
func inputsOfTurns(reported []ReportedNumber) (inputs map[string]int64) {
	for _, n := range reported {
		rest, isTurn := strings.CutPrefix(n.Name, "iterations.")
		turn, field, _ := strings.Cut(rest, ".")
		isInput := field == "input_tokens" || field == "cache_read_input_tokens" || field == "cache_creation_input_tokens"
		if !isTurn || !isInput {
			continue
		}
		if inputs == nil {
			inputs = map[string]int64{}
		}
		// A token count that does not parse as an integer adds 0.
		tokens, _ := strconv.ParseInt(n.Value, 10, 32)
		inputs[turn] += tokens
	}
	return inputs
}

package oracle

import "slices"

// Price is what a model costs, in nano-dollars a token. A batch costs half.
type Price struct{ Input, Output, Reasoning int64 }

// Prices has every model that has a price. prod-chat is a deployment name, for which the provider serves large.
var Prices = map[string]Price{
	"small": {1_000, 2_000, 2_000}, "large": {10_000, 20_000, 20_000}, "prod-chat": {10_000, 20_000, 20_000},
	"thinker": {10_000, 5_000, 20_000}, "finisher": {10_000, 20_000, 20_000},
}

// CreditPrice is the cost, in nano-dollars, for which a call uses one credit. Credits are rounded up.
const CreditPrice = 10_000

// HalfCreditsPerImage is the price of the feature images. A call with images pays nothing for its cost.
const HalfCreditsPerImage = 25

// Metrics are the metrics that budgets limit.
var Metrics = []string{"requests", "tokens", "usd", "credits"}

// Usage is what a call uses or reserves.
type Usage struct {
	Requests, Input, Output int64
	Reasoning               int64 // of Output
	Tokens                  int64 // that are neither input nor output, and cost as much as input
	USD                     int64 // 0: the price of the tokens
	Credits                 int64 // 0: derived from the images, or else from the cost
	Images                  int64
}

// Plus returns the sum.
func (u Usage) Plus(o Usage) Usage {
	return Usage{u.Requests + o.Requests, u.Input + o.Input, u.Output + o.Output, u.Reasoning + o.Reasoning, u.Tokens + o.Tokens, u.USD + o.USD, u.Credits + o.Credits, u.Images + o.Images}
}

// Grant is an allowed check or growth.
type Grant struct {
	Span
	Total Usage // that the call may use from then on
}

// Hold is the most that a call may have reserved in a span.
type Hold struct {
	Span
	Total Usage
}

// Bill is one ledger line that is due. Least and Most differ where the manual permits an estimate, or where a caller
// cannot know which of two outcomes came true.
type Bill struct {
	Least, Most Usage
	Optional    bool
	Estimate    *Bill // the bounds of its credits, if its other amounts may be a worst case
}

// Call is one call of a model, or one batch.
type Call struct {
	Name     string
	Entities []string // that it names; a key is one
	Subjects []string // such as end_user:u1 and member:ada@example.com
	Model    string   // that is priced; empty: none
	Names    []string // all that the model goes by: as requested, as sent and as served
	Batch    bool
	Booked   bool // it is no call, but a row of a bill or a manual entry
	Exempt   bool // from every budget
	ByOwner  bool // its key is a member's own, so no further entity is charged

	// Unforeseen is a name of the model that the gateway could not know before the response.
	Unforeseen string
	// Unanswered says that the gateway has heard or saved nothing of the response, so Unforeseen may stay unknown.
	Unanswered bool
	// AddedSubject is a subject that the event names and the check did not.
	AddedSubject string
	// Unbound says that no reservation may have been there to decide the chain, so the tree at the event does.
	Unbound bool

	Admitted Span    // of the first check; it decides the period and the chain
	Grants   []Grant // in order; none if the reservation had ended before the event
	Holds    []Hold  // in order
	Orphan   *Hold   // a second reservation, from a check whose response was lost
	Refunded bool    // an administrator has corrected its event downwards
	Settled  Span    // of the event
	Bills    map[string]Bill

	AllowedWithoutUsage bool // its check stated no usage, and was allowed
}

// amount returns how much of a metric u is for this call.
func (c *Call) amount(metric string, u Usage) int64 {
	usd := u.USD
	if price := Prices[c.Model]; usd == 0 {
		usd = (u.Input+u.Tokens)*price.Input + (u.Output-u.Reasoning)*price.Output + u.Reasoning*price.Reasoning
		if c.Batch {
			usd /= 2
		}
	}
	switch metric {
	case "requests":
		return u.Requests
	case "tokens":
		return u.Input + u.Output + u.Tokens
	case "usd":
		return usd
	}
	if u.Credits > 0 || c.Booked {
		return u.Credits
	}
	if u.Images > 0 {
		return (u.Images*HalfCreditsPerImage + 1) / 2
	}
	credits := (usd + CreditPrice - 1) / CreditPrice
	if c.Batch {
		credits += max(0, u.Requests-1) // each result is rounded up
	}
	return credits
}

// needs is amount for a check. Tokens without a model have an unknown cost, which needs something left.
func (c *Call) needs(metric string, u Usage) int64 {
	if c.Model == "" && c.amount("tokens", u) > 0 && u.USD == 0 {
		return max(1, c.amount(metric, u))
	}
	return c.amount(metric, u)
}

// concerns returns a test of whether b counts the call, in the tree of a version.
func (c *Call) concerns(b Budget) func(version) bool {
	return func(v version) bool { return c.matches(b)(v) && c.mayUse(b)(v) }
}

// mayUse returns a test of whether b is not guaranteed to others. Unlike the chain, that is judged again for the event.
func (c *Call) mayUse(b Budget) func(version) bool {
	return func(v version) bool { return !v.keptFrom(c, b) && !v.spares(c, b) }
}

// matches is concerns without regard to guarantees.
func (c *Call) matches(b Budget) func(version) bool {
	return func(v version) bool {
		chain := v.Chain(v.chargedNames(c)...)
		return slices.Contains(chain, b.Entity) && !v.spares(c, b) &&
			(b.Scope == "" || slices.Contains(chain, b.Scope)) &&
			(b.Subject == "" || b.Subject == c.AddedSubject || slices.Contains(c.Subjects, b.Subject)) &&
			(b.Model == "" || slices.Contains(c.Names, b.Model))
	}
}

// foresees reports whether the check knew enough to reserve on b.
func (c *Call) foresees(b Budget) bool {
	return (b.Model == "" || b.Model != c.Unforeseen) && (b.Subject == "" || b.Subject != c.AddedSubject)
}

// life is the span from the check to the event.
func (c *Call) life() Span { return Span{c.Admitted.From, max(c.Admitted.To, c.Settled.To)} }

// chainSpan is the span whose tree decides the call's chain.
func (c *Call) chainSpan() Span {
	if c.Unbound {
		return c.life()
	}
	return c.Admitted
}

// Governs reports whether a budget has surely applied to the call's check. Without one, there is no reservation.
func (a *Account) Governs(c *Call) bool {
	return slices.ContainsFunc(a.allBudgets(), func(b Budget) bool {
		return c.foresees(b) && a.always(c.Admitted, func(v version) bool { return v.has(b) && c.concerns(b)(v) })
	})
}

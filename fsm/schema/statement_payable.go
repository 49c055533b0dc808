package schema

import (
	"cmp"
	"math/big"
	"slices"
	"strings"
)

// Rate is a ratio in millionths, such as a markup, a tax rate or an exchange rate. The value 150,000 means 15%.
type Rate int64

// WholeRate is a rate of 100%. MaxMarkup and MaxExchangeRate are the highest rates allowed, and MaxMarkups limits the
// number of markups in one account.
const (
	WholeRate  Rate = 1_000_000
	MaxMarkup       = 100 * WholeRate
	MaxMarkups      = 1_000

	MaxExchangeRate = 1_000_000 * WholeRate
)

// Factor formats the rate as a decimal factor, so that 1,520,000 becomes "1.52". A rate of zero becomes "".
func (r Rate) Factor() string {
	if r == 0 {
		return ""
	}
	text := big.NewRat(int64(r), int64(WholeRate)).FloatString(6)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// Markup is a rule that adds a percentage to the cost of some ledger lines on an invoice. A negative rate is a
// discount. A line uses the rules of the nearest entity that has a matching rule. Among those rules, the first rule
// that names a matching model applies, or else the rule without a model.
type Markup struct {
	// Entity is the entity whose ledger lines are marked up. Empty means the whole account.
	Entity string `msgpack:"e,omitempty" json:"entity,omitempty"`
	// Model is a pattern for the models whose cost is marked up. Empty means all models.
	Model string `msgpack:"m,omitempty" json:"model,omitempty"`
	Rate  Rate   `msgpack:"r" json:"millionths"`
}

// Tax is the name and the rate of the tax that an invoice adds.
type Tax struct {
	Name string `msgpack:"n,omitempty" json:"name"`
	Rate Rate   `msgpack:"r" json:"millionths"`
}

// CheckRates records a validation fault for each invalid exchange rate, tax or markup in the invoice settings.
func CheckRates(f *Faults, s *InvoiceSettings) {
	if s.ExchangeRate < 0 || s.ExchangeRate > MaxExchangeRate {
		f.Add("exchange_rate", "The exchange rate must be more than 0 and at most %d.", MaxExchangeRate/WholeRate)
	}
	if t := s.Tax; t != nil {
		f.Name("tax.name", "tax's name", t.Name)
		if t.Rate < 0 || t.Rate > WholeRate {
			f.Add("tax.percent", "The tax rate must be from 0 to 100 percent.")
		}
	}
	if len(s.Markups) > MaxMarkups {
		f.Add("markups", "There are %d markups. Keep at most %d.", len(s.Markups), MaxMarkups)
		return
	}
	seen := map[Markup]int{}
	for i, m := range s.Markups {
		field := ItemField("markups", i)
		f.Name(FieldBelow(field, "entity"), "team or customer", m.Entity)
		f.Name(FieldBelow(field, "model"), "model", m.Model)
		if m.Rate < -WholeRate || m.Rate > MaxMarkup {
			f.Add(FieldBelow(field, "percent"), "A markup must be from -100 to %d percent.", MaxMarkup/WholeRate*100)
		}
		m.Rate = 0
		if j, twice := seen[m]; twice {
			f.Add(field, "This team or customer already has a markup for this model, in entry %[2]d of the list. Keep only one of them.", j, j+1)
		}
		seen[m] = i
	}
}

// Payable turns a statement's exact cost into an amount that can be paid. Statements from older releases have no
// Payable. Amounts are in the smallest unit of the invoice's capability. All amounts except Markup are in the invoice's
// currency and are multiples of Step. The amounts satisfy:
//
//	Net = Lines + Rounding = (cost + Markup) × ExchangeRate, rounded once
//	Due = Net + Tax
type Payable struct {
	Markups []Markup `msgpack:"k,omitempty" json:"markups,omitempty"`
	TaxRule *Tax     `msgpack:"x,omitempty" json:"tax_rule,omitempty"`
	// Step is the currency's minor unit, such as one cent, to which the invoice's amounts are rounded.
	Step int64 `msgpack:"s" json:"step"`

	// ExchangeRate is the invoice's copy of InvoiceSettings.ExchangeRate. Zero means no conversion.
	ExchangeRate Rate `msgpack:"e,omitempty" json:"exchange_rate_millionths,omitempty"`

	Markup int64 `msgpack:"m" json:"markup"`
	// Lines is the sum of the invoice's rows, after each row has been rounded.
	Lines    int64 `msgpack:"l" json:"lines"`
	Rounding int64 `msgpack:"r" json:"rounding"`
	Net      int64 `msgpack:"n" json:"net"`
	Tax      int64 `msgpack:"t" json:"tax"`
	Due      int64 `msgpack:"d" json:"due"`
}

// billed converts n, an exact cost, to the invoice's currency, and rounds the result to a multiple of p.Step.
func (p *Payable) billed(n *big.Int) *big.Int {
	return scaled(n, cmp.Or(p.ExchangeRate, WholeRate), p.Step)
}

// ComputePayable computes the amounts in the statement's Payable from the statement's rows. It returns an error if a
// row's charge, a subtotal or a total overflows an int64.
func (s *Statement) ComputePayable() error {
	if s.Payable == nil {
		return nil
	}
	p := *s.Payable
	var cost, markup, lines big.Int
	subtotals, fits := map[string]*[3]big.Int{}, true
	for _, rows := range [][]StatementRow{s.Usage, s.Adjustments} {
		for i := range rows {
			c, m, a := s.charge(&rows[i])
			cost.Add(&cost, c)
			markup.Add(&markup, m)
			lines.Add(&lines, a)
			id := s.Layout.SubtotalOf(&rows[i])
			if subtotals[id] == nil {
				subtotals[id] = new([3]big.Int)
			}
			for j, n := range []*big.Int{c, m, a} {
				subtotals[id][j].Add(&subtotals[id][j], n)
				fits = fits && n.IsInt64()
			}
		}
	}
	net, tax := p.billed(cost.Add(&cost, &markup)), new(big.Int)
	if p.TaxRule != nil {
		tax = scaled(net, p.TaxRule.Rate, p.Step)
	}
	for _, t := range subtotals {
		fits = fits && t[0].IsInt64() && t[1].IsInt64() && t[2].IsInt64()
	}
	if !fits || !markup.IsInt64() || !lines.IsInt64() || !new(big.Int).Add(net, tax).IsInt64() {
		if p.ExchangeRate > WholeRate {
			return Conflict("The amount in %s is too large for an invoice. Check the exchange rate, or invoice in another currency.", s.Invoice.Currency)
		}
		return SumTooLarge(s.Invoice.Capability)
	}
	p.Markup, p.Lines, p.Net, p.Tax = markup.Int64(), lines.Int64(), net.Int64(), tax.Int64()
	p.Rounding, p.Due = p.Net-p.Lines, p.Net+p.Tax
	s.Payable = &p
	return nil
}

// Charge returns a statement row's exact markup, and the row's billed amount rounded to whole cents. The statement's
// Payable must not be nil.
func (h *StatementHead) Charge(r *StatementRow) (markup, amount int64) {
	_, m, a := h.charge(r)
	return m.Int64(), a.Int64()
}

// charge returns a statement row's exact cost and markup, and the rounded amount that is billed for the two together.
func (h *StatementHead) charge(r *StatementRow) (cost, markup, amount *big.Int) {
	cost = new(big.Int)
	if i := slices.IndexFunc(r.Usage, func(q Quantity) bool { return q.Capability == h.Invoice.Capability }); i >= 0 {
		cost.SetInt64(r.Usage[i].Amount)
	}
	markup = scaled(cost, r.Markup, 1)
	return cost, markup, h.Payable.billed(new(big.Int).Add(cost, markup))
}

// scaled returns n × rate, rounded to a multiple of step. Halves round away from zero, so a refund
// mirrors its charge.
func scaled(n *big.Int, rate Rate, step int64) *big.Int {
	unit := new(big.Int).Mul(big.NewInt(int64(WholeRate)), big.NewInt(step))
	x := new(big.Int).Mul(n, big.NewInt(int64(rate)))
	half := new(big.Int).Rsh(unit, 1)
	if x.Sign() < 0 {
		half.Neg(half)
	}
	return x.Mul(x.Quo(x.Add(x, half), unit), big.NewInt(step))
}

package schema

import (
	"cmp"
	"math/big"
	"slices"
	"strings"
)

// Rate is a share in millionths: 150,000 is 15%.
type Rate int64

// Factor writes a rate as a decimal: 1,520,000 is "1.52". Zero is "".
func (r Rate) Factor() string {
	if r == 0 {
		return ""
	}
	text := big.NewRat(int64(r), int64(WholeRate)).FloatString(6)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// The limits of markups, tax and exchange rates.
const (
	WholeRate  Rate = 1_000_000 // 100%
	MaxMarkup       = 100 * WholeRate
	MaxMarkups      = 1_000 // of an account

	MaxExchangeRate = 1_000_000 * WholeRate
)

// Markup adds a share to the cost of some lines. A negative rate is a discount. Of the rules of a
// line's nearest entity that has a matching one, the first with a model applies, or else the one without.
type Markup struct {
	Entity string `msgpack:"e,omitempty" json:"entity,omitempty"` // empty: the account
	Model  string `msgpack:"m,omitempty" json:"model,omitempty"`  // a pattern; empty: all
	Rate   Rate   `msgpack:"r" json:"millionths"`
}

// Tax is the tax line of an invoice.
type Tax struct {
	Name string `msgpack:"n,omitempty" json:"name"`
	Rate Rate   `msgpack:"r" json:"millionths"`
}

// Payable turns a statement's exact cost into an amount that can be paid. Older statements
// lack it. Amounts are in the smallest unit of the invoice's capability. All but Markup are
// in the invoice's currency and multiples of Step, and
//
//	Net = Lines + Rounding = (cost + Markup) × ExchangeRate, rounded once
//	Due = Net + Tax
type Payable struct {
	Markups []Markup `msgpack:"k,omitempty" json:"markups,omitempty"`
	TaxRule *Tax     `msgpack:"x,omitempty" json:"tax_rule,omitempty"`
	Step    int64    `msgpack:"s" json:"step"` // one cent, or whatever the currency's minor unit is

	ExchangeRate Rate `msgpack:"e,omitempty" json:"exchange_rate_millionths,omitempty"` // as in InvoiceSettings

	Markup   int64 `msgpack:"m" json:"markup"`
	Lines    int64 `msgpack:"l" json:"lines"` // sum of the rows, each rounded
	Rounding int64 `msgpack:"r" json:"rounding"`
	Net      int64 `msgpack:"n" json:"net"`
	Tax      int64 `msgpack:"t" json:"tax"`
	Due      int64 `msgpack:"d" json:"due"`
}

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

// billed converts an exact amount of the capability to the invoice's currency, and rounds it once.
func (p *Payable) billed(n *big.Int) *big.Int {
	return scaled(n, cmp.Or(p.ExchangeRate, WholeRate), p.Step)
}

// charge returns the exact cost and markup of a row, and what is billed for their sum.
func (h *StatementHead) charge(r *StatementRow) (cost, markup, amount *big.Int) {
	cost = new(big.Int)
	if i := slices.IndexFunc(r.Usage, func(q Quantity) bool { return q.Capability == h.Invoice.Capability }); i >= 0 {
		cost.SetInt64(r.Usage[i].Amount)
	}
	markup = scaled(cost, r.Markup, 1)
	return cost, markup, h.Payable.billed(new(big.Int).Add(cost, markup))
}

// Charge returns the exact markup of a row, and its amount in whole cents. The statement must have Payable.
func (h *StatementHead) Charge(r *StatementRow) (markup, amount int64) {
	_, m, a := h.charge(r)
	return m.Int64(), a.Int64()
}

// SubtotalOf returns in which subtotal a row counts: its group's, or its entity's if there are no groups.
func (y StatementLayout) SubtotalOf(r *StatementRow) string {
	if y.GroupBy == "" {
		return r.Entity
	}
	return r.Group
}

// Price sets the amounts of Payable from the rows. It refuses a statement in which a row's charge, a
// subtotal or a total does not fit into an amount.
func (s *Statement) Price() error {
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

package report

import (
	"golang.org/x/text/currency"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// markups has the rules of each entity, in the order in which they are tried.
type markups map[string][]schema.Markup

func markupsOf(h *schema.StatementHead) markups {
	if h.Payable == nil {
		return nil
	}
	by := markups{}
	for _, general := range []bool{false, true} {
		for _, m := range h.Payable.Markups {
			if m.Entity == "" {
				m.Entity = h.Account
			}
			if general == (m.Model == "") {
				by[m.Entity] = append(by[m.Entity], m)
			}
		}
	}
	return by
}

func (by markups) rate(e *schema.Event) schema.Rate {
	if len(by) == 0 {
		return 0
	}
	for id := range nearestFirst(e) {
		for _, m := range by[id] {
			if m.Model == "" || modelname.Match(m.Model, e.Model) {
				return m.Rate
			}
		}
	}
	return 0
}

// payableTerms returns the terms of a draft, without amounts.
func payableTerms(s *schema.InvoiceSettings, decimals uint8) *schema.Payable {
	digits := 2
	if unit, err := currency.ParseISO(s.Currency); err == nil {
		digits, _ = currency.Standard.Rounding(unit)
	}
	p := &schema.Payable{Markups: s.Markups, TaxRule: s.Tax, ExchangeRate: s.ExchangeRate, Step: 1}
	for range int(decimals) - digits {
		p.Step *= 10
	}
	return p
}

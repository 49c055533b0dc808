package ledger

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const formatFOCUS = "focus"

var decimalForm = regexp.MustCompile(`^([+-]?\d{1,7})(?:\.(\d+))?$`)

// parseRate reads a decimal in units of its last allowed place.
func parseRate(text string, places int) (rate schema.Rate, ok bool) {
	m := decimalForm.FindStringSubmatch(text)
	if m == nil || len(m[2]) > places {
		return 0, false
	}
	n, err := strconv.ParseInt(m[1]+m[2]+strings.Repeat("0", places-len(m[2])), 10, 64)
	return schema.Rate(n), err == nil
}

// domainRate reads a percentage.
func domainRate(field, percent string) (schema.Rate, error) {
	rate, ok := parseRate(percent, 4)
	if !ok {
		return 0, api.InvalidField(field, "%.32q is not a valid percentage. Enter a number with at most four decimal places, such as 15 or -2.5.", percent)
	}
	return rate, nil
}

func wireRate(r schema.Rate) string { return statement.Plain(int64(r), 4) }

func wireTax(t *schema.Tax) *client.Tax {
	if t == nil {
		return nil
	}
	return &client.Tax{Name: t.Name, Percent: wireRate(t.Rate)}
}

// domainRates adds markups and tax to settings. A mistyped entity would silently bill at another rate, so it is refused.
func (h *Handlers) domainRates(account string, x *client.InvoiceSettings, s *schema.InvoiceSettings) error {
	if x.Tax != nil {
		rate, err := domainRate("tax.percent", x.Tax.Percent)
		if err != nil {
			return err
		}
		s.Tax = &schema.Tax{Name: x.Tax.Name, Rate: rate}
	}
	if len(x.Markups) == 0 {
		return nil
	}
	_, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		for i, m := range x.Markups {
			field := fmt.Sprintf("markups[%d].", i)
			rate, err := domainRate(field+"percent", m.Percent)
			switch {
			case err != nil:
				return err
			case m.Entity == account:
				m.Entity = ""
			case m.Entity != "" && v.Entity(account, m.Entity) == nil:
				return api.InvalidField(field+"entity", "There is no team or customer %.128q. Choose an existing team or customer for this markup.", m.Entity)
			}
			s.Markups = append(s.Markups, schema.Markup{Entity: m.Entity, Model: m.Model, Rate: rate})
		}
		return nil
	})
	return err
}

func wirePayable(p *schema.Payable) *client.Payable {
	if p == nil {
		return nil
	}
	return &client.Payable{Markup: p.Markup, Lines: p.Lines, Rounding: p.Rounding, Net: p.Net, TaxRule: wireTax(p.TaxRule), Tax: p.Tax, Due: p.Due}
}

// addCharges adds groups, charges and subtotals to the rows of a statement. The store has checked that the sums fit.
func addCharges(w *client.Statement, s *schema.Statement) {
	if s.Payable == nil {
		return
	}
	subtotals := map[string]client.StatementSubtotal{}
	charge := func(r *schema.StatementRow, usage map[string]int64) *client.RowCharge {
		markup, amount := s.Charge(r)
		id, name := s.Layout.SubtotalOf(r), ""
		if s.Layout.GroupBy == "" {
			name = r.Name
		}
		t := subtotals[id]
		subtotals[id] = client.StatementSubtotal{Group: api.OrNull(id), Name: name, Cost: t.Cost + usage[s.Invoice.Capability], Markup: t.Markup + markup, Amount: t.Amount + amount}
		return &client.RowCharge{Percent: wireRate(r.Markup), Markup: markup, Amount: amount}
	}
	for i := range s.Usage {
		w.Usage[i].Charge = charge(&s.Usage[i], w.Usage[i].Usage)
	}
	for i := range s.Adjustments {
		w.Adjustments[i].Charge = charge(&s.Adjustments[i], w.Adjustments[i].Usage)
	}
	for _, id := range sorting.Keys(subtotals) {
		w.Subtotals = append(w.Subtotals, subtotals[id])
	}
}

// withDays reads what FOCUS needs beyond the statement. If places is not nil, it takes one of them meanwhile.
func (h *Handlers) withDays(ctx context.Context, s *stated, places chan struct{}) (*stated, error) {
	if s.format != formatFOCUS {
		return s, nil
	}
	release, err := takePlace(places)
	if err != nil {
		return nil, err
	}
	defer release()
	rows, err := report.StatementDays(ctx, h.Machine(), s.Statement)
	names := h.Machine().Names(s.Account)
	subject, _ := s.Layout.GroupBy.Subject()
	for i := range rows {
		r := &rows[i]
		_, end := s.Zone().Day(r.Period)
		day := statement.Day{
			Start: api.Moment(r.Period), End: api.Moment(end), Group: names.Name(subject, r.Group),
			Entity: r.Entity, Model: r.Model, Events: r.Events,
		}
		day.Cost = api.AmountsOf(r.Usage)[s.Invoice.Capability]
		s.days = append(s.days, day)
	}
	return s, err
}

// extension returns how the name of a statement's file ends.
func extension(format string) string {
	if format == formatFOCUS {
		return "focus.csv"
	}
	return format
}

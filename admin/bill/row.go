package bill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// wrong returns the error for one field.
func (r *reader) wrong(column int, format string, args ...any) error {
	value, _ := r.unmarked(r.field(column))
	why := fmt.Sprintf("The value %s cannot be used. %s", shown(value), fmt.Sprintf(format, args...))
	return &FormatError{Line: r.line, Column: shown(r.h.names[column]), Why: why}
}

// field returns a field without the spaces around it. It returns "" if there is no such column, and
// for the NULL of FOCUS.
func (r *reader) field(column int) string {
	if column < 0 || column >= len(r.rec) {
		return ""
	}
	text := strings.TrimSpace(r.rec[column])
	if strings.EqualFold(text, "null") {
		return ""
	}
	return text
}

// null reports whether a field says that its value is unknown.
func (r *reader) null(column int) bool {
	return column >= 0 && column < len(r.rec) && strings.EqualFold(strings.TrimSpace(r.rec[column]), "null")
}

// row reads the record. It returns nil for one that is skipped.
func (r *reader) row() (*Row, error) {
	x := &Row{Line: r.line, Empty: true, Amounts: make([]Amount, len(r.at.amounts))}
	var long, err error
	if x.Day, long, err = r.day(); err != nil {
		return nil, err
	}
	if err := r.amounts(x); err != nil {
		return nil, err
	}
	if x.Empty && r.field(r.at.model) != "" || slices.ContainsFunc(r.at.amounts, r.null) {
		r.skip(skipMissing, r.line)
	}
	if err := r.model(x); err != nil {
		return nil, err
	}
	why := ""
	switch charge := r.field(r.at.charge); {
	case long != nil && charge != "" && !strings.EqualFold(charge, "usage"):
		why = skipCharge
	case r.otherService(x.Model):
		why = skipService
	default:
		return x, long
	}
	r.skip(why, r.line).cost.Add(&x.Amounts[0]) // a cloud's bill has one amount, its cost
	if long != nil {
		return nil, nil
	}
	return &Row{Line: x.Line, Day: x.Day, Empty: true, Amounts: make([]Amount, 1)}, nil
}

func (r *reader) amounts(x *Row) (err error) {
	for i, column := range r.at.amounts {
		text := r.field(column)
		if text == "" {
			continue
		}
		x.Empty = false
		if r.at.member >= 0 && strings.EqualFold(text, "Free") { // Cursor's cost of a call without tokens
			continue
		}
		if x.Amounts[i], err = r.amount(i, text); err != nil {
			return err
		}
		r.sums[i].Add(&x.Amounts[i])
		if r.at.columns[i].Capability == Cost {
			if err := r.inDollars(&x.Amounts[i], i); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *reader) model(x *Row) error {
	if x.Empty {
		return nil
	}
	if x.Model = r.field(r.at.model); r.m.FirstOfModel {
		if item := lineItem.FindStringSubmatch(x.Model); item != nil {
			x.Model = item[1]
		}
	}
	if r.m.Format == "focus" && len(x.Model) > 1 && x.Model[0] == '\'' && strings.ContainsRune("=+-@", rune(x.Model[1])) {
		x.Model = x.Model[1:] // an export kept a name such as @cf/llama from being a formula
	}
	if r.m.Format == "focus" && x.Model == "Usage" {
		x.Model = "" // as a statement describes usage without a model
	}
	for _, column := range r.at.services {
		if service := r.field(column); strings.Contains(service, "Bedrock Edition") {
			if product := marketplace.FindStringSubmatch(service); product != nil {
				x.Model = product[1]
				break
			}
		}
	}
	if series := modelSeries.FindString(r.field(r.at.subcategory)); series != "" && versionFirst.MatchString(x.Model) {
		x.Series = series
	}
	if r.at.model >= 0 && isUnnamed(x.Model) && r.m.services == nil {
		r.unnamed++
	}
	switch {
	case len(x.Model) <= maxModel:
	case r.m.services != nil: // a cloud's description of a charge
		x.Model = strings.ToValidUTF8(x.Model[:maxModel], "")
	default:
		return r.wrong(r.at.model, "A model's name can have at most %d bytes. Check that this is the model column.", maxModel)
	}
	// A Sheet keeps these, and a part of a record would keep all of the record in memory.
	x.Model, x.Series = strings.Clone(x.Model), strings.Clone(x.Series)
	return nil
}

// otherService reports whether a cloud's row is for something else than models. With Where, the
// caller has chosen the rows.
func (r *reader) otherService(model string) bool {
	named := func(column int) bool { return r.field(column) != "" }
	ai := func(column int) bool { return aiService.MatchString(r.field(column)) }
	search := func(column int) bool { return searchService.MatchString(r.field(column)) }
	if len(r.where) > 0 {
		return false
	}
	if slices.ContainsFunc(r.at.services, search) {
		return true
	}
	return slices.ContainsFunc(r.at.services, named) && !slices.ContainsFunc(r.at.services, ai) && !aiService.MatchString(model)
}

// day reads the day of the row. long is the error for a row that ends after it.
func (r *reader) day() (start int64, long, err error) {
	at, err := r.when(r.field(r.at.date))
	if err != nil {
		return 0, nil, r.wrong(r.at.date, "%v", err)
	}
	start, end := r.o.Days.Day(at)
	if r.field(r.at.end) == "" {
		return start, nil, nil
	}
	until, err := r.when(r.field(r.at.end))
	switch {
	case err != nil:
		return 0, nil, r.wrong(r.at.end, "%v", err)
	case until < at:
		return 0, nil, r.wrong(r.at.end, "The row ends before its start, %s. Check its dates.", r.field(r.at.date))
	case until > end:
		long = r.wrong(r.at.end, "The row covers more than one day: it starts at %s, which is %s in %s. Export the bill by day, or set its time zone.",
			r.field(r.at.date), r.o.Days.Label(start), r.o.Days.Zone)
	}
	return start, long, nil
}

// amount reads the i-th amount. A cost may be negative (a credit); other amounts may not.
func (r *reader) amount(i int, text string) (a Amount, err error) {
	column, capability, shift := r.at.amounts[i], r.at.columns[i].Capability, 0
	if capability == Cost {
		shift = r.o.Shift
	}
	if text, err = r.numbers.plain(splitNumber(text), capability != Cost && r.units[i] == 0); err == nil {
		a, err = ParseAmount(text, shift)
	}
	switch {
	case err != nil:
		return a, r.wrong(column, "%v", err)
	case capability == Cost:
	case a.Sign() < 0:
		return a, r.wrong(column, "This amount of usage is negative. Correct it, or map its column to cost.")
	case !a.HasAtMost(r.units[i]) && r.units[i] == 0:
		return a, r.wrong(column, "An amount of %s must be a whole number.", message.Metric(capability))
	case !a.HasAtMost(r.units[i]):
		return a, r.wrong(column, "An amount of %s can have at most %d decimal places.", message.Metric(capability), r.units[i])
	}
	return a, nil
}

// inDollars converts the i-th amount, a cost. Its currency is what the amount says, or else the
// mapped column, the name of its own column, a column for currencies, or a title row.
func (r *reader) inDollars(a *Amount, i int) error {
	if price := r.o.CreditPrice; price != nil {
		a.n.Quo(a.n.Mul(&a.n, &price.n), one)
		return nil
	}
	column := r.at.amounts[i]
	currency := splitNumber(r.field(column)).currency
	if currency == "" && r.at.currency >= 0 {
		if currency, column = r.field(r.at.currency), r.at.currency; currency == "" && a.Sign() != 0 {
			return r.wrong(column, "The row has a cost but no currency. Fill in the currency.")
		}
	}
	currency = strings.ToUpper(cmp.Or(currency, r.at.named[i], r.field(r.at.anyCurrency), r.h.currency, "USD"))
	currency = cmp.Or(symbols[currency], currency)
	if currency == "USD" || currency == "$" || currency == "US$" {
		return nil
	}
	for k := range r.o.Rates {
		if rate := &r.o.Rates[k]; rate.Currency == currency {
			r.converted[currency] = true
			a.n.Quo(a.n.Mul(&a.n, &rate.USD.n), one)
			return nil
		}
	}
	return r.wrong(column, "The cost is in %.10q, but the ledger is in USD. Add an exchange rate as %.3s=RATE, or map a cost column that is in USD.", currency, strings.ToUpper(fold(currency)))
}

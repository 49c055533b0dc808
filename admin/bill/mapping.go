package bill

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Cost is the capability that a bill's cost is compared with.
const Cost = "usd"

// CostDecimals are those of Cost in the ledger.
const CostDecimals = 9

// Mapping says what each column of a CSV file is, by the names in its header.
type Mapping struct {
	Format   string // name of the mapping
	Date     string // a day, or a moment in it
	End      string // optional: end of the row's time, which must be in the same day
	Model    string // optional: without it, the model of every row is ""
	Currency string // optional: of the cost
	Member   string // of a bill by person, whose Date is optional
	// FirstOfModel: the model column also has, after a comma, what was used ("gpt-4o-2024-08-06,
	// cached input").
	FirstOfModel bool
	Amounts      []Column

	// Of known formats:
	only       []string // all columns of the file
	services   []string // columns that say which of a cloud's services a row is for
	charge     string   // column that says whether a row is usage, a tax or a fee
	monthFirst bool     // 11/03/2026 is in November
	zone       string   // in which the provider's days begin, if not UTC

	kind             string         // column that says whether a row of a bill by person is billed
	billed, unbilled *regexp.Regexp // its values
	units            []string       // columns in which AI credits are billed, whatever the kind
}

// Column is a column of amounts, with the capability that it is compared with.
type Column struct {
	Capability string
	Name       string
	Optional   bool // the file may lack the column
}

// The keys of ParseMapping that are not capabilities.
const (
	keyDate     = "date"
	keyEnd      = "end"
	keyModel    = "model"
	keyCost     = "cost"
	keyCurrency = "currency"
)

// maxTerms bounds the columns of a sum, each of which is read in every row.
const maxTerms = 32

// ParseMapping reads pairs such as "date=Day", "model=Model name" and "cost=Charge". The keys are
// date, end, model, currency and cost. Any other key is the id of a capability. An amount may be the
// sum of columns: "input_tokens=uncached+cache_read".
func ParseMapping(pairs []string) (*Mapping, error) {
	m := &Mapping{Format: "columns"}
	seen := map[string]bool{}
	for _, pair := range pairs {
		key, column, ok := strings.Cut(pair, "=")
		switch {
		case !ok || key == "" || column == "":
			return nil, message.New("%q is not a column mapping. Write KEY=COLUMN, such as cost=amount.", pair)
		case seen[key]:
			return nil, message.New("The column mapping has %q twice. Keep only one.", key)
		case strings.Count(column, "+") >= maxTerms:
			return nil, message.New("The mapping for %q adds up more than %d columns, which is the limit. Put the total in a new column of the file, and map that column instead.", key, maxTerms)
		}
		seen[key] = true
		switch key {
		case keyDate:
			m.Date = column
		case keyEnd:
			m.End = column
		case keyModel:
			m.Model = column
		case keyCurrency:
			m.Currency = column
		case keyCost:
			m.Amounts = append(m.Amounts, Column{Capability: Cost, Name: column})
		default:
			m.Amounts = append(m.Amounts, Column{Capability: key, Name: column})
		}
	}
	switch {
	case seen[keyCost] && seen[Cost]:
		return nil, message.New("The column mapping has both \"cost\" and %q, which mean the same. Keep only one.", Cost)
	case m.Date == "":
		return nil, message.New("No column is mapped to the date. Add one, such as date=Day.")
	case len(m.Amounts) == 0:
		return nil, message.New("No column is mapped to an amount. Map one to cost, or to a metric such as input_tokens.")
	}
	return m, nil
}

// amounts returns the columns of amounts, with one for each term of a sum. A name with a plus sign that
// the header has is no sum.
func (m *Mapping) amounts(h *header) (all []Column) {
	for _, a := range m.Amounts {
		if !strings.Contains(a.Name, "+") || slices.Contains(h.names, a.Name) {
			all = append(all, a)
			continue
		}
		for name := range strings.SplitSeq(a.Name, "+") {
			all = append(all, Column{Capability: a.Capability, Name: cmp.Or(strings.TrimSpace(name), a.Name), Optional: a.Optional})
		}
	}
	return all
}

// missing returns a column that the mapping needs and the header does not have, or "".
func (m *Mapping) missing(h *header) string {
	need := []string{m.Date, m.End, m.Model, m.Currency, m.Member, m.kind}
	for _, a := range m.amounts(h) {
		if !a.Optional {
			need = append(need, a.Name)
		}
	}
	for _, name := range need {
		if name != "" && h.index(name) < 0 {
			return name
		}
	}
	return ""
}

// place has the index of each part of a row in a record; -1: the file does not have it.
type place struct {
	date, end, model, currency, charge int
	member, kind                       int
	anyCurrency                        int // a column for currencies that the mapping does not name
	subcategory                        int // Azure's, of a meter
	services                           []int

	amounts []int // of the columns that the file has
	reread  []int // those of them that an earlier amount has, too
	columns []Column
	named   []string // the currency that each one's name has
}

var camelHump = regexp.MustCompile(`([a-z])([A-Z])`)

var currencyColumns = []string{"BillingCurrency", "BillingCurrencyCode", "lineItem/CurrencyCode", "amount_currency", "currency", "currency code", "Währung", "devise", "moneda", "valuta"}

// bind finds the mapping's columns in a header that has them.
func (m *Mapping) bind(h *header) (p place, err error) {
	find := func(name string) int {
		i, twice := h.find(name)
		if twice && err == nil {
			err = message.New("Two columns are called %q. Rename one.", name)
		}
		return i
	}
	p.date, p.end, p.model, p.currency, p.charge = find(m.Date), find(m.End), find(m.Model), find(m.Currency), find(m.charge)
	p.member, p.kind = find(m.Member), find(m.kind)
	p.anyCurrency, p.subcategory = -1, max(h.index("MeterSubCategory"), h.index("x_SkuMeterSubcategory"))
	if i := slices.IndexFunc(currencyColumns, func(name string) bool { return h.index(name) >= 0 }); i >= 0 {
		p.anyCurrency = h.index(currencyColumns[i])
	}
	for _, name := range m.services {
		p.services = append(p.services, h.index(name))
	}
	for _, a := range m.amounts(h) {
		i, currency := find(a.Name), ""
		if i >= 0 {
			if currency, _ = foreignIn(camelHump.ReplaceAllString(h.names[i], "$1 $2")); strings.Contains(h.folded[i], Cost) {
				currency = Cost
			}
		}
		if i >= 0 && slices.Contains(p.amounts, i) {
			p.reread = append(p.reread, i)
		}
		if i >= 0 || !a.Optional {
			p.amounts, p.columns, p.named = append(p.amounts, i), append(p.columns, a), append(p.named, currency)
		}
	}
	return p, err
}

// maxListed bounds how many columns an error names.
const maxListed = 40

func listed(header []string) string {
	more := ""
	if len(header) > maxListed {
		header, more = header[:maxListed], ", …"
	}
	quoted := make([]string, len(header))
	for i, name := range header {
		quoted[i] = shown(name)
	}
	return strings.Join(quoted, ", ") + more
}

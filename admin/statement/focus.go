package statement

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"io"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// Day is the usage of one group, entity and model on one day, with its corrections.
type Day struct {
	Start, End           time.Time
	Group, Entity, Model string
	Events, Cost         int64
}

// Days are the days of a statement's own range.
type Days []Day

// focusHeader has the mandatory columns of FOCUS 1.0, then those of its other columns that Bursar can fill, then
// the names that the versions before and after 1.0 have for them.
var focusHeader = []string{
	"BillingAccountId", "BillingAccountName", "BillingCurrency", "BillingPeriodStart", "BillingPeriodEnd",
	"InvoiceIssuerName", "ProviderName", "PublisherName", "ServiceCategory", "ServiceName",
	"ChargePeriodStart", "ChargePeriodEnd", "ChargeCategory", "ChargeClass", "ChargeDescription",
	"BilledCost", "EffectiveCost", "ContractedCost", "ListCost", "PricingQuantity", "PricingUnit",
	"ChargeFrequency", "ConsumedQuantity", "ConsumedUnit", "SubAccountId", "SubAccountName", "Tags", "x_InvoiceNumber",
	"SkuId", "SkuPriceId", "PricingCategory", "ListUnitPrice", "ContractedUnitPrice",
	"InvoiceIssuer", "Provider", "Publisher", "ChargeType", "ServiceSubcategory", "InvoiceId",
}

// focusEmpty are the columns that do not apply to a statement. Tools that load FOCUS files expect them, and
// spell ResourceID so.
var focusEmpty = []string{
	"CommitmentDiscountCategory", "CommitmentDiscountId", "CommitmentDiscountName", "CommitmentDiscountStatus", "CommitmentDiscountType",
	"RegionId", "RegionName", "ResourceID", "ResourceName", "ResourceType",
}

// focusNoModel describes usage that names no model.
const focusNoModel = "Usage"

// focusRow is one charge. Without times, it is for the whole billing period.
type focusRow struct {
	from, to                     time.Time
	category, class, description string
	group, entity                string
	events, cost                 int64
}

// FOCUS writes a statement as CSV by FOCUS 1.0. Usage is at cost and by day, so it can be compared with
// the ledger. Markups, corrections of earlier months, rounding and tax are rows of other categories, and
// BilledCost adds up to the amount due.
func (days Days) FOCUS(w io.Writer, s *client.Statement, in *time.Location) error {
	f := focusTable{csv: csv.NewWriter(w), s: s, names: map[string]string{}}
	header := slices.Concat(focusHeader, focusEmpty)
	if s.Invoice.ExchangeRate != "" {
		header = append(header, "x_ExchangeRate")
	}
	_ = f.csv.Write(header) // the writer keeps an error until it is flushed
	for i := range s.Usage {
		f.names[text(s.Usage[i].Entity, "")] = s.Usage[i].Name
	}
	for i := range s.Adjustments {
		f.names[text(s.Adjustments[i].Entity, "")] = s.Adjustments[i].Name
	}
	for _, d := range days {
		f.write(focusRow{
			from: d.Start, to: d.End, category: "Usage", description: cmp.Or(d.Model, focusNoModel),
			group: d.Group, entity: d.Entity, events: d.Events, cost: d.Cost,
		})
	}
	for i := range s.Usage {
		u := &s.Usage[i]
		f.markup(focusRow{description: text(u.Model, focusNoModel), group: text(u.Group, ""), entity: text(u.Entity, "")}, u.Charge)
	}
	for i := range s.Adjustments {
		a := &s.Adjustments[i]
		r := focusRow{category: "Adjustment", description: text(a.Model, focusNoModel), group: text(a.Group, ""), entity: text(a.Entity, ""), cost: a.Usage[s.Invoice.Capability]}
		if a.Period.Before(s.From) && s.Previous != nil { // other corrections are in their days
			r.class, r.description = "Correction", r.description+", "+a.Kind+" in "+a.Period.In(in).Format("2006-01")
			f.write(r)
		}
		f.markup(r, a.Charge)
	}
	for _, note := range writtenOff(s) {
		f.write(focusRow{category: "Adjustment", description: note})
	}
	if x := s.Invoice.Payable; x != nil {
		rest := big.NewInt(x.Net - s.Invoice.Total - x.Markup)
		if rest.Sub(rest, &f.addedByExchange); rest.Sign() != 0 {
			f.writeBilled(focusRow{category: "Adjustment", description: "Rounding"}, rest)
		}
		if x.TaxRule != nil {
			f.writeBilled(focusRow{category: "Tax", description: taxName(x.TaxRule)}, big.NewInt(x.Tax))
		}
	}
	f.csv.Flush()
	return f.csv.Error()
}

type focusTable struct {
	csv   *csv.Writer
	s     *client.Statement
	names map[string]string // by entity

	addedByExchange big.Int // to the costs of the rows so far
}

func (f *focusTable) markup(r focusRow, c *client.RowCharge) {
	if c != nil && c.Markup != 0 {
		r.category, r.description, r.cost = "Adjustment", r.description+rate(c), c.Markup
		f.write(r)
	}
}

// write converts a row's cost to the invoice's currency, and writes the row.
func (f *focusTable) write(r focusRow) {
	cost := big.NewInt(r.cost)
	billed := exchanged(&f.s.Invoice, cost)
	f.addedByExchange.Add(&f.addedByExchange, new(big.Int).Sub(billed, cost))
	f.writeBilled(r, billed)
}

// writeBilled writes a row with an amount that is in the invoice's currency.
func (f *focusTable) writeBilled(r focusRow, billed *big.Int) {
	s := f.s
	utc := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	frequency, quantity, unit, tags := "One-Time", "", "", ""
	var sku, pricing, unitPrice string
	if r.category == "Usage" {
		sku, pricing, unitPrice = Inert(r.description), "Standard", averageCost(billed, r.events, s.Invoice.Decimals)
		frequency, quantity, unit = "Usage-Based", focusDecimal(big.NewInt(r.events), 0), "Requests"
		if isBooked := r.events == 0 && r.class == "" && billed.Sign() != 0; isBooked { // price times quantity must be the cost
			quantity, unit = focusDecimal(big.NewInt(1), 0), "Units"
		}
	} else {
		r.from, r.to = s.From, s.To
	}
	if r.group != "" {
		b, _ := json.Marshal(map[string]string{groupKey(s): r.group}) // texts cannot fail
		tags = string(b)
	}
	seller, cost := Inert(cmp.Or(s.Invoice.Seller.Name, "Bursar")), focusDecimal(billed, s.Invoice.Decimals)
	number := Inert(text(s.Invoice.Number, ""))
	cells := append([]string{
		Inert(s.Account), Inert(cmp.Or(s.Invoice.Buyer.Name, s.Account)), s.Invoice.Currency, utc(s.From), utc(s.To),
		seller, seller, seller, "AI and Machine Learning", "AI models",
		utc(r.from), utc(r.to), r.category, r.class, Inert(r.description),
		cost, cost, cost, cost, quantity, unit,
		frequency, quantity, unit, Inert(r.entity), Inert(cmp.Or(f.names[r.entity], r.entity)), tags, number,
		sku, sku, pricing, unitPrice, unitPrice,
		seller, seller, seller, r.category, "Generative AI", cmp.Or(number, text(s.ID, "")),
	}, make([]string, len(focusEmpty))...)
	if rate := s.Invoice.ExchangeRate; rate != "" {
		cells = append(cells, rate)
	}
	_ = f.csv.Write(cells)
}

// averageCost returns the cost of one request, to nine more decimals than a cost has.
func averageCost(cost *big.Int, events int64, decimals int) string {
	const moreDecimals = 9
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
	average := new(big.Rat).SetFrac(cost, unit.Mul(unit, big.NewInt(cmp.Or(events, 1))))
	s := strings.TrimRight(average.Abs(average).FloatString(decimals+moreDecimals), "0")
	if strings.HasSuffix(s, ".") {
		s += "0"
	}
	return s
}

// focusDecimal is Plain with a decimal point. Without one, a loader takes the column for integers.
func focusDecimal(n *big.Int, decimals int) string {
	s := ungrouped(n, decimals)
	if !strings.Contains(s, ".") {
		s += ".0"
	}
	return s
}

package statement

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// invoice is a statement as its buyer reads it: whole cents and plain words. Unless the seller shows them, nothing
// in it tells the cost or the markup. Statements without invoice.style keep the page that they were finalized with.
type invoice struct {
	Title, Draft  string
	Seller, Buyer client.Party
	Facts         []fact
	Headline      string // the amount, with its currency, and whether it is due
	PartOf        string // of an entity's part: which invoice demands its amount
	Currency      string

	GroupedBy string     // heads Subtotals
	Subtotals []subtotal // empty: the groups below say the same
	ShowCost  bool

	UnitPrices bool

	Groups    []group
	Sums      []fact // the last is the amount due
	TaxNote   string
	Reference []string // what ties it to the ledger
}

const (
	styleWithCost = "customer_with_cost"
	otherUsage    = "Other usage"
)

func forCustomers(s *client.Statement) bool { return s.Invoice.Style != "" && s.Invoice.Payable != nil }

func newInvoice(s *client.Statement, in *time.Location) *invoice {
	p, i := newPrinter(s, in), &s.Invoice
	money := func(n int64) string { return p.amount(i.Capability, n) }
	out := &invoice{
		Title: "Statement " + text(s.ID, span(s.From, s.To, in)), Seller: i.Seller, Buyer: i.Buyer, TaxNote: i.TaxNote,
		Currency: i.Currency, ShowCost: i.Style == styleWithCost, UnitPrices: i.UnitPrices,
	}
	if i.Number != nil {
		out.Title = "Invoice " + *i.Number
	}
	total := i.Currency + " " + money(i.Payable.Due)
	out.Headline = total + " due"
	if s.Entity != nil {
		out.Title, out.Headline, out.PartOf = "Part of "+wholeOf(s), total+" in this part", partNote(s)
	}
	if !s.Final {
		out.Draft = "Preview. Not a bill: it may still change."
	}
	if i.Date != nil {
		out.Facts = append(out.Facts, fact{"Date of issue", date(*i.Date, in)})
	}
	if i.Due != nil && s.Entity == nil {
		out.Facts = append(out.Facts, fact{"Date due", date(*i.Due, in)})
	}
	out.Facts = append(out.Facts, fact{"Period", span(s.From, s.To, in) + " (" + s.Timezone + ")"})
	if i.ExchangeRate != "" {
		out.Facts = append(out.Facts, fact{"Exchange rate", ExchangeRate(i)})
	}
	if s.Entity != nil {
		out.Facts = append(out.Facts, fact{"Usage of", cmp.Or(s.EntityName, *s.Entity)})
	}
	if s.Entity != nil && i.Number != nil {
		out.Facts = append(out.Facts, fact{"Reference", *i.Number})
	}
	if out.ShowCost || s.Layout.GroupBy != "" {
		out.GroupedBy, out.Subtotals = "By "+plain(cmp.Or(groupKey(s), "entity")), p.customerSubtotals()
	}
	out.Groups = p.customerGroups(out.ShowCost)
	x := i.Payable
	if x.Rounding != 0 || x.TaxRule != nil {
		out.Sums = append(out.Sums, fact{"Subtotal", money(x.Lines)})
	}
	if x.Rounding != 0 {
		out.Sums = append(out.Sums, fact{"Rounding", money(x.Rounding)})
	}
	if x.TaxRule != nil {
		out.Sums = append(out.Sums, fact{taxName(x.TaxRule), money(x.Tax)})
	}
	out.Sums = append(out.Sums, fact{totalName(s), total})
	out.Reference = []string{
		fmt.Sprintf("Account %s, statement %s, ledger lines: %s", s.Account, text(s.ID, "preview"), whole(int64(s.Lines.Count))),
		"SHA-256 of their hashes: " + s.Lines.Hash,
	}
	if s.Entity != nil && s.Final {
		out.Reference[1] = "SHA-256 of the hashes of the whole statement's lines: " + s.Lines.Hash
	}
	out.Reference = append(out.Reference, writtenOff(s)...)
	if note := UnpricedNote(s); note != "" {
		out.Reference = append(out.Reference, note)
	}
	return out
}

// totalName labels a statement's last sum. The account's invoice demands all of its parts, so no part is due by itself.
func totalName(s *client.Statement) string {
	if s.Entity != nil {
		return "Total of this part"
	}
	return "Amount due"
}

// wholeOf names the invoice or the statement that a part belongs to.
func wholeOf(part *client.Statement) string {
	if number := part.Invoice.Number; number != nil {
		return "invoice " + strings.TrimSuffix(*number, "-"+*part.Entity)
	}
	return "statement " + text(part.ID, "preview")
}

func partNote(part *client.Statement) string {
	return "Do not pay this separately: the amount is included in the account's " + wholeOf(part) + "."
}

// customerSubtotals shows the cost in cents, and the rest of each amount as its markup, so that every row adds up.
func (p *printer) customerSubtotals() (all []subtotal) {
	i := &p.s.Invoice
	cent := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(0, i.Decimals-p.digits))), nil)
	for _, t := range p.s.Subtotals {
		name := cmp.Or(t.Name, text(t.Group, unassigned))
		cost := big.NewInt(t.Amount)
		if t.Markup != 0 {
			cost = exchanged(i, big.NewInt(t.Cost))
			cost.Add(cost, new(big.Int).Rem(cost, cent)) // halves round away from zero
			cost.Sub(cost, new(big.Int).Rem(cost, cent))
		}
		markup := new(big.Int).Sub(big.NewInt(t.Amount), cost)
		all = append(all, subtotal{name, p.big(i.Capability, cost), p.big(i.Capability, markup), p.amount(i.Capability, t.Amount)})
	}
	return all
}

// invoiceItem is a row of a statement, in the words of its invoice.
type invoiceItem struct {
	// owner is the row's group and entity. It is zero on an invoice that lists its adjustments apart.
	owner         [2]string
	heading, name string
	events        int64
	usage         map[string]int64
	charge        *client.RowCharge
}

// invoiceItems returns a statement's rows in the order of its invoice. Each entity has its usage, and then its
// adjustments, so that it comes to its subtotal. An invoice without inline_adjustments has all adjustments at its end.
func (p *printer) invoiceItems() (items []invoiceItem) {
	isInline := p.s.Invoice.InlineAdjustments
	under := func(group, id *string, name string) (item invoiceItem) {
		item.heading = p.within(group, cmp.Or(name, text(id, otherUsage)))
		if isInline {
			item.owner = [2]string{text(group, ""), text(id, "")}
		}
		return item
	}
	model := func(m *string) string {
		if m == nil && !p.s.Layout.MergeModels {
			return otherUsage
		}
		return p.model(m)
	}
	for _, u := range p.s.Usage {
		item := under(u.Group, u.Entity, u.Name)
		item.name = withVendors(model(u.Model), &u)
		item.events = u.Events
		item.usage = u.Usage
		item.charge = u.Charge
		items = append(items, item)
	}
	for _, a := range p.s.Adjustments {
		item := under(a.Group, a.Entity, a.Name)
		month := a.Period.In(p.in).Format("January 2006")
		if isInline { // a reason is the seller's own note
			item.name = fmt.Sprintf("%s, %s: %s", kindName(a.Kind), month, model(a.Model))
		} else {
			item.name = fmt.Sprintf("%s, %s: %s, %s", p.kind(&a), month, item.heading, model(a.Model))
			if a.Reason != "" {
				item.name += ". " + a.Reason
			}
			item.heading = "Adjustments"
		}
		item.events = a.Events
		item.usage = a.Usage
		item.charge = a.Charge
		items = append(items, item)
	}
	slices.SortStableFunc(items, func(a, b invoiceItem) int { return slices.Compare(a.owner[:], b.owner[:]) })
	return items
}

// customerGroups lists the rows under their headings. Rows that differ only in a markup or a reason that is not shown
// are one.
func (p *printer) customerGroups(showCost bool) (groups []group) {
	type line struct {
		owner          [2]string
		heading, name  string
		events, amount int64
		unrounded      *big.Int // amount
		usage          map[string]int64
	}
	var lines []line
	for _, item := range p.invoiceItems() {
		name, c := item.name, item.charge
		if showCost {
			name += rate(c)
		}
		n := len(lines)
		if n == 0 || lines[n-1].owner != item.owner || lines[n-1].heading != item.heading || lines[n-1].name != name {
			lines = append(lines, line{owner: item.owner, heading: item.heading, name: name, unrounded: new(big.Int), usage: map[string]int64{}})
		}
		l := &lines[len(lines)-1]
		for capability, n := range item.usage {
			l.usage[capability] += n
		}
		if l.events += item.events; c != nil {
			l.amount += c.Amount
			l.unrounded.Add(l.unrounded, big.NewInt(item.usage[p.s.Invoice.Capability])).Add(l.unrounded, big.NewInt(c.Markup))
		}
	}
	sum := new(big.Int)
	for i, l := range lines {
		if i == 0 || lines[i-1].owner != l.owner || lines[i-1].heading != l.heading {
			groups, sum = append(groups, group{Entity: l.heading}), new(big.Int)
		}
		g := &groups[len(groups)-1]
		g.Rows = append(g.Rows, row{Model: l.name, Usage: p.quantities(l.usage), Events: whole(l.events),
			UnitPrice: p.unitPrice(exchanged(&p.s.Invoice, l.unrounded), l.usage, l.events), Amount: p.amount(p.s.Invoice.Capability, l.amount)})
		g.Amount = p.big(p.s.Invoice.Capability, sum.Add(sum, big.NewInt(l.amount)))
	}
	return groups
}

// unitPrice returns what a row is charged on average: for a million tokens, or else for a call. A row's calls have
// many prices, by kind of token, cache and tier, and a statement keeps only their sum.
func (p *printer) unitPrice(charged *big.Int, usage map[string]int64, calls int64) string {
	quantity, per, unit := usage["tokens"], int64(1_000_000), "1M tokens"
	if quantity == 0 {
		quantity, per, unit = calls, 1, "call"
	}
	if quantity <= 0 || charged.Sign() <= 0 {
		return ""
	}
	ten := func(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
	price := new(big.Rat).SetFrac(new(big.Int).Mul(charged, big.NewInt(per)), new(big.Int).Mul(big.NewInt(quantity), ten(p.s.Invoice.Decimals)))
	shown := 6
	if price.Cmp(big.NewRat(1, 100)) >= 0 {
		shown = 4
	}
	rounded, _ := new(big.Int).SetString(strings.Replace(price.FloatString(shown), ".", "", 1), 10)
	return amount(rounded, shown, p.digits) + " / " + unit
}

// quantities writes what a row has used, without what other columns say and what follows from its cost.
func (p *printer) quantities(usage map[string]int64) string {
	hidden := append([]string{"usd", "booked_exempt_usd", "requests", "cached_tokens", p.s.Invoice.Capability}, p.s.Invoice.Derived...)
	if usage["tokens"] == usage["input_tokens"]+usage["output_tokens"] {
		hidden = append(hidden, "tokens")
	}
	var parts []string
	for _, capability := range sorting.Keys(usage) {
		if usage[capability] == 0 || slices.Contains(hidden, capability) {
			continue
		}
		part := p.amount(capability, usage[capability]) + " " + plain(capability)
		if cached := usage["cached_tokens"]; capability == "input_tokens" && cached != 0 {
			part += " (" + whole(cached) + " cached)"
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ", ")
}

func plain(id string) string { return strings.ReplaceAll(id, "_", " ") }

func whole(n int64) string { return amount(big.NewInt(n), 0, 0) }

package statement

import (
	"cmp"
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// unassigned stands for the group of lines without a cost center or a tag.
const unassigned = "Unassigned"

// subtotal is one group on the page.
type subtotal struct{ Group, Cost, Markup, Amount string }

// groupKey returns the metadata key or the subject that a statement is grouped by, or "".
func groupKey(s *client.Statement) string {
	_, key, _ := strings.Cut(s.Layout.GroupBy, ":")
	return key
}

func taxName(t *client.Tax) string { return cmp.Or(t.Name, "Tax") + " " + t.Percent + "%" }

// rate says what a row's markup is, or returns "".
func rate(c *client.RowCharge) string {
	if c == nil || c.Percent == "0" {
		return ""
	}
	if discount, ok := strings.CutPrefix(c.Percent, "-"); ok {
		return " (" + discount + "% discount)"
	}
	return " (" + c.Percent + "% markup)"
}

// within puts a row's group before its entity.
func (p *printer) within(group *string, entity string) string {
	if p.s.Layout.GroupBy == "" {
		return entity
	}
	return text(group, unassigned) + " · " + entity
}

// charged writes what a row adds to the invoice.
func (p *printer) charged(usage map[string]int64, c *client.RowCharge) string {
	if _, priced := usage[p.s.Invoice.Capability]; c == nil || !priced {
		return p.money(usage)
	}
	return p.amount(p.s.Invoice.Capability, c.Amount)
}

// payable adds the subtotals to a page, and the lines that lead from them to the amount due.
func (p *printer) payable(out *page) {
	x := p.s.Invoice.Payable
	if x == nil {
		return
	}
	money := func(n int64) string { return p.amount(p.s.Invoice.Capability, n) }
	out.Total = out.Money + " " + money(x.Due)
	out.GroupedBy = "By " + strings.ReplaceAll(cmp.Or(groupKey(p.s), "entity"), "_", " ")
	for _, t := range p.s.Subtotals {
		name := text(t.Group, unassigned)
		if p.s.Layout.GroupBy == "" {
			name = entity(t.Group, t.Name)
		}
		out.Subtotals = append(out.Subtotals, subtotal{name, money(t.Cost), money(t.Markup), money(t.Amount)})
	}
	out.Payable = []fact{{"Subtotal", money(x.Lines)}, {"Rounding", money(x.Rounding)}}
	if x.TaxRule != nil {
		out.Payable = append(out.Payable, fact{"Net", money(x.Net)}, fact{taxName(x.TaxRule), money(x.Tax)})
	}
	out.Payable = append(out.Payable, fact{totalName(p.s), money(x.Due)})
}

// csvPayableHeader has the further columns of a payable statement. billed is in whole cents.
var csvPayableHeader = []string{"group", "markup_percent", "markup", "billed"}

// charged returns the cells of csvPayableHeader.
func (c *csvTable) charged(k csvKey, capability string) []string {
	i := &c.p.s.Invoice
	if i.Payable == nil {
		return nil
	}
	group := Inert(text(k.group, ""))
	if k.charge == nil || capability != i.Capability {
		return []string{group, "", "", ""}
	}
	return []string{group, k.charge.Percent, Plain(k.charge.Markup, i.Decimals), Plain(k.charge.Amount, i.Decimals)}
}

// payable writes the subtotals, and the sections that lead from them to the amount due.
func (c *csvTable) payable() {
	s := c.p.s
	x, money := s.Invoice.Payable, s.Invoice.Capability
	if x == nil {
		return
	}
	for _, t := range s.Subtotals {
		k := csvKey{group: t.Group, charge: &client.RowCharge{Markup: t.Markup, Amount: t.Amount}}
		if s.Layout.GroupBy == "" {
			k.group, k.entity, k.name = nil, t.Group, t.Name
		}
		c.row("subtotal", k, money, t.Cost, "", "")
	}
	if s.Invoice.ExchangeRate != "" { // the remaining rows are converted
		c.units[money] = s.Invoice.Currency
	}
	c.row("rounding", csvKey{}, money, x.Rounding, "", "")
	c.row("net", csvKey{}, money, x.Net, "", "")
	c.row("tax", csvKey{}, money, x.Tax, "", "")
	c.row("due", csvKey{}, money, x.Due, "", "")
}

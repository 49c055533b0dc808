package statement

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// csvHeader has the names of the columns. Several months can be put below one another. section is
// opening, usage, adjustment, total, closing, written_off or unpriced. amount is in units, and smallest in the smallest
// unit.
var csvHeader = []string{
	"account", "statement", "from", "to", "section", "kind", "period", "entity", "name", "model", "reason",
	"capability", "unit", "decimals", "amount", "smallest", "events", "lines",
}

// CSV writes a row for each amount of a statement. A text that a spreadsheet would take for a
// formula has an apostrophe before it; see Inert.
func CSV(w io.Writer, s *client.Statement, in *time.Location) error {
	c := csvTable{csv: csv.NewWriter(w), p: newPrinter(s, in), units: map[string]string{}}
	for _, t := range s.Totals {
		c.units[t.Capability] = t.Unit
	}
	header := csvHeader
	if s.Invoice.Payable != nil {
		header = slices.Concat(header, csvPayableHeader)
	}
	if s.Invoice.ExchangeRate != "" {
		header = append(header, "billed_currency", "exchange_rate")
	}
	if err := c.csv.Write(header); err != nil {
		return err
	}
	for _, t := range s.Totals {
		c.row("opening", csvKey{}, t.Capability, t.Opening, "", "")
	}
	for i := range s.Usage {
		u := &s.Usage[i]
		c.rows("usage", csvKey{entity: u.Entity, name: u.Name, model: u.Model, group: u.Group, charge: u.Charge}, u.Usage, strconv.FormatInt(u.Events, 10), "")
	}
	for i := range s.Adjustments {
		a := &s.Adjustments[i]
		k := csvKey{kind: a.Kind, period: a.Period.In(in).Format("2006-01"), entity: a.Entity, name: a.Name, model: a.Model, reason: a.Reason, group: a.Group, charge: a.Charge}
		c.rows("adjustment", k, a.Usage, strconv.FormatInt(a.Events, 10), strconv.FormatInt(a.Lines, 10))
	}
	for _, t := range s.Totals {
		c.row("total", csvKey{}, t.Capability, t.Total, "", "")
	}
	for _, t := range s.Totals {
		c.row("closing", csvKey{}, t.Capability, t.Closing, "", "")
	}
	for _, note := range writtenOff(s) {
		c.row("written_off", csvKey{reason: note}, s.Invoice.Capability, 0, "", "")
	}
	if note := UnpricedNote(s); note != "" {
		c.row("unpriced", csvKey{reason: note}, s.Invoice.Capability, 0, strconv.FormatInt(s.Unpriced.Calls, 10), "")
	}
	c.payable()
	c.csv.Flush()
	return c.csv.Error()
}

type csvTable struct {
	csv   *csv.Writer
	p     *printer
	units map[string]string // by capability
}

// csvKey says what a row is about.
type csvKey struct {
	kind, period string
	entity       *string
	name         string
	model        *string
	reason       string
	group        *string
	charge       *client.RowCharge
}

func (c *csvTable) rows(section string, k csvKey, usage map[string]int64, events, lines string) {
	for _, capability := range sorting.Keys(usage) {
		c.row(section, k, capability, usage[capability], events, lines)
	}
}

// row writes one amount. The writer keeps an error until it is flushed.
func (c *csvTable) row(section string, k csvKey, capability string, n int64, events, lines string) {
	s, decimals := c.p.s, c.p.decimals[capability]
	cells := append([]string{
		Inert(s.Account), text(s.ID, ""), s.From.Format(time.RFC3339), s.To.Format(time.RFC3339), section, k.kind, k.period,
		Inert(text(k.entity, "")), Inert(k.name), Inert(text(k.model, "")), Inert(k.reason),
		Inert(capability), Inert(c.units[capability]), strconv.Itoa(decimals), Plain(n, decimals), strconv.FormatInt(n, 10), events, lines,
	}, c.charged(k, capability)...)
	if i := &s.Invoice; i.ExchangeRate != "" {
		cells = append(cells, i.Currency, i.ExchangeRate)
	}
	_ = c.csv.Write(cells)
}

// Inert makes a text safe for a CSV file that a spreadsheet may open. If it begins like a formula,
// even after white space, it gets an apostrophe before it.
func Inert(s string) string {
	first, _ := utf8.DecodeRuneInString(strings.TrimLeftFunc(s, unicode.IsSpace))
	if strings.ContainsRune("=+-@＝＋－＠", first) || s != "" && (s[0] == '\t' || s[0] == '\r') {
		return "'" + s
	}
	return s
}

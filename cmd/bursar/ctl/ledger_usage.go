package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

// usageCmd shows sums of the ledger.
type usageCmd struct {
	Account    string      `arg:"" help:"ID of the account."`
	By         []dimension `aliases:"group-by" help:"Group by: one of entity, entity_type, key, member, spender (the member, or else the key), provider, subject:NAME and metadata:KEY, and model and capability." enum:"entity,entity_type,key,member,spender,provider,subject:NAME,metadata:KEY,model,capability,cause" placeholder:"DIMENSION"`
	Every      string      `aliases:"bucket" help:"Sum by minute, hour, day or month, in the account's time zone. Minutes: the last hour, or up to 25 hours with --from." enum:"minute,hour,day,month" default:"day"`
	Entity     string      `help:"Only usage charged to this entity; with --by entity, it and its descendants." placeholder:"ID"`
	EntityType string      `help:"Only entities of this type." placeholder:"TYPE"`
	Member     string      `help:"Only for this member."`
	Subject    subject     `help:"Only for this subject, such as end_user:u-17." placeholder:"NAME:VALUE"`
	Model      string      `help:"Only for this model."`
	Capability string      `help:"Only for this capability." placeholder:"ID"`
	From       moment      `help:"Only at or after this time. A date is read in the account's time zone." placeholder:"TIME"`
	To         moment      `help:"Only before this time." placeholder:"TIME"`
	Period     string      `help:"current or previous: exactly that billing period of --entity." enum:"current,previous," default:"" env:"-" placeholder:"PERIOD"`
	Exact      bool        `help:"Cut the first and the last sum at --from and --to." env:"-"`
	Limit      int         `help:"Maximum rows. Default: all." placeholder:"N"`
	insightFlags

	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"table, json, or csv: all rows, in dollars or of --capability, and cut at the hours of --from and --to." env:"BURSAR_OUTPUT" enum:"table,json,csv" default:"table"`
	TokenFlags
}

// dimension is what usage is grouped by.
type dimension string

// String returns the form of a dimension, which kong looks for in the flag's enum.
func (d dimension) String() string {
	if strings.HasPrefix(string(d), "subject:") {
		return "subject:NAME"
	}
	if strings.HasPrefix(string(d), "metadata:") {
		return "metadata:KEY"
	}
	return string(d)
}

type usageRow struct {
	client.UsageSum
	usage string
}

func (c *usageCmd) columns() []column[usageRow] {
	columns := []column[usageRow]{{title: "FROM", cell: func(r usageRow) string { return r.Bucket.UTC().Format(time.RFC3339) }}}
	for _, by := range c.By {
		columns = append(columns, column[usageRow]{title: strings.ToUpper(string(by)), cell: func(r usageRow) string { return text(r.Group[string(by)]) }})
	}
	return append(columns,
		column[usageRow]{title: "EVENTS", number: true, cell: func(r usageRow) string { return strconv.FormatInt(r.Events, 10) }},
		column[usageRow]{title: "USAGE", cell: func(r usageRow) string { return r.usage }})
}

// Run implements kong's command.
func (c *usageCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := c.checkReport(isGiven(k, "every")); err != nil {
		return UsageError{err}
	}
	if c.Output == outputCSV && c.Limit != 0 {
		return errors.New("--limit does not go with -o csv, which has all rows; leave it out")
	}
	if c.Output != outputCSV { // there the first grouping is divided by the second
		slices.Sort(c.By)
	}
	c.By = slices.Compact(c.By)
	return withAdmin(c.Admin, &c.TokenFlags, c.Output, k, func(s *Conn) error {
		f := client.UsageFilter{
			GroupBy: mapped(c.By, func(d dimension) string { return string(d) }), From: c.From.Time, To: c.To.Time, Entity: c.Entity, EntityType: c.EntityType,
			Member: c.Member, Subject: string(c.Subject), Model: c.Model, Capability: c.Capability, Period: c.Period, Exact: c.Exact,
		}
		switch {
		case c.Cache:
			return c.printCache(ctx, s, f)
		case c.Why:
			return c.printWhy(ctx, s, f)
		}
		f.Bucket = c.Every
		if c.Output == outputCSV {
			return s.ExportUsage(ctx, c.Account, f, s.Out)
		}
		if !c.Exact && c.Period == "" {
			c.warnOfPartialSums(ctx, s)
		}
		return c.print(ctx, s, f)
	})
}

// print writes the sums, and what is in no group: in a table as rows without one, and in JSON as a field.
func (c *usageCmd) print(ctx context.Context, s *Conn, f client.UsageFilter) (err error) {
	var out struct {
		client.ListUsageSum
		Truncated bool `json:"truncated,omitempty"`
	}
	sums := func(yield func(client.UsageSum, error) bool) {
		for page, err := range s.UsagePages(ctx, c.Account, f) {
			if err != nil {
				yield(client.UsageSum{}, err)
				return
			}
			out.Period = page.Period
			out.Remainder = append(out.Remainder, page.Remainder...)
			for _, sum := range page.Items {
				if !yield(sum, nil) {
					return
				}
			}
		}
	}
	if out.Items, out.Truncated, err = firstOf(s, sums, c.Limit); err != nil {
		return err
	}
	if out.Truncated {
		out.Remainder = nil // it would look like all that is not shown
	}
	if s.Format == OutputJSON {
		out.Items = append([]client.UsageSum{}, out.Items...)
		return WriteJSON(s.Out, out)
	}
	if out.Period != nil {
		fmt.Fprintf(s.warnings, "Billing period of %s: %s\n", out.Period.Customer, usagePeriodText(out.Period))
	}
	rows := slices.Concat(out.Items, out.Remainder)
	slices.SortStableFunc(rows, func(a, b client.UsageSum) int { return a.Bucket.Compare(b.Bucket) })
	row := func(u client.UsageSum) usageRow { return usageRow{UsageSum: u, usage: usageText(ctx, s, u.Usage)} }
	return tableOf(s, c.columns(), row).list(rows, nil)
}

func usagePeriodText(p *client.UsagePeriod) string {
	if p == nil {
		return ""
	}
	return p.Start.Format(time.RFC3339) + " to " + p.End.Format(time.RFC3339)
}

// warnOfPartialSums warns of a range that begins or ends within a day or a month. A sum is shown whole or not at all.
func (c *usageCmd) warnOfPartialSums(ctx context.Context, s *Conn) {
	if c.Every != "day" && c.Every != "month" || c.From.IsZero() && c.To.IsZero() {
		return
	}
	zone, err := s.zoneOf(ctx, c.Account)
	isWithin := func(m moment) bool {
		local := m.In(zone.Location())
		return err == nil && !m.IsZero() && (local.Add(-time.Millisecond).Day() == local.Day() || c.Every == "month" && local.Day() != 1)
	}
	if isWithin(c.From) {
		fmt.Fprintf(s.warnings, "warning: --from is not the start of a %s in %s, so that %[1]s is left out; use a shorter --every\n", c.Every, zone.Name)
	}
	if isWithin(c.To) && c.To.Before(time.Now()) {
		fmt.Fprintf(s.warnings, "warning: --to is not the start of a %s in %s, so all of that %[1]s is counted; use a shorter --every\n", c.Every, zone.Name)
	}
}

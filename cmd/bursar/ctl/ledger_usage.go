package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// usageCmd shows sums of the ledger.
type usageCmd struct {
	Account    string      `arg:"" help:"ID of the account."`
	By         []dimension `aliases:"group-by" help:"How to group usage. Choose an entity type, such as team, or one of: entity, entity_type, key, member, spender, provider, priced_feature, subject:NAME (a tag), metadata:KEY. The value spender groups by member, or by key for calls that have no member. You can also group by model and metric, alone or with your choice, as in --by team,model." enum:"entity,entity_type,key,member,spender,provider,priced_feature,subject:NAME,metadata:KEY,model,capability,cause,metric,TYPE" placeholder:"DIMENSION"`
	Every      string      `aliases:"bucket" help:"Show totals per minute, hour, day or month, in the account's time zone. Totals per minute cover the last hour, or up to 25 hours with --from." enum:"minute,hour,day,month" default:"day"`
	Entity     string      `help:"Only usage charged to this entity. Add --by entity to also see each entity below it." placeholder:"ID"`
	EntityType string      `help:"Only entities of this type." placeholder:"TYPE"`
	Member     string      `help:"Only for this member."`
	Subject    cli.Subject `help:"Only for this end user, session or tag, such as end_user:u-17." placeholder:"NAME:VALUE"`
	Model      string      `help:"Only for this model."`
	Capability string      `help:"Only for this metric." placeholder:"ID"`
	From       cli.Moment  `help:"Only at or after this time. A date is read in the account's time zone." placeholder:"TIME"`
	To         cli.Moment  `help:"Only before this time." placeholder:"TIME"`
	Period     string      `help:"Only usage in one billing period of the customer given in --entity: 'current' or 'previous'." enum:"current,previous," default:"" env:"-" placeholder:"PERIOD"`
	Exact      bool        `help:"Use the exact times in --from and --to, instead of rounding them to whole hours, days or months. Not needed for table output." env:"-"`
	Limit      int         `help:"Maximum rows. Default: all." placeholder:"N"`
	insightFlags
	level string // the entity type that --by has named

	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table, json or csv. CSV always includes all rows, and shows dollars unless you choose another metric with --capability. For CSV, --from and --to are rounded to whole hours." env:"BURSAR_OUTPUT" enum:"table,json,csv" default:"table"`
	cli.TokenFlags
}

type usageRow struct {
	client.UsageSum
	usage string
}

func (c *usageCmd) columns() []cli.Column[usageRow] {
	columns := []cli.Column[usageRow]{{Title: "FROM", Cell: func(r usageRow) string { return r.Bucket.UTC().Format(time.RFC3339) }}}
	for _, by := range c.By {
		title := string(by)
		if by == "entity" && c.level != "" {
			title = c.level
		}
		group := func(r usageRow) string { return cli.TextOf(r.Group[string(by)]) }
		columns = append(columns, cli.Column[usageRow]{Title: strings.ToUpper(title), Cell: group})
	}
	return append(columns,
		cli.Column[usageRow]{Title: "EVENTS", Number: true, Cell: func(r usageRow) string { return strconv.FormatInt(r.Events, 10) }},
		cli.Column[usageRow]{Title: "USAGE", Cell: func(r usageRow) string { return r.usage }})
}

// Run implements kong's command.
func (c *usageCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := c.readLevel(); err != nil {
		return cli.UsageError{Err: err}
	}
	if err := c.checkReport(cli.IsGiven(k, "every")); err != nil {
		return cli.UsageError{Err: err}
	}
	if c.Output == cli.OutputCSV && c.Limit != 0 {
		return message.New("CSV output always includes all rows. Remove --limit, or use -o table or -o json.")
	}
	if c.Output != cli.OutputCSV { // there the first grouping is divided by the second
		slices.Sort(c.By)
	}
	c.By = slices.Compact(c.By)
	return cli.WithAdmin(c.Admin, &c.TokenFlags, c.Output, k, func(s *cli.Conn) error {
		if err := c.checkLevel(ctx, s); err != nil {
			return err
		}
		f := client.UsageFilter{
			GroupBy: cli.Mapped(c.By, func(d dimension) string { return string(d) }), From: c.From.Time, To: c.To.Time, Entity: c.Entity,
			EntityType: c.EntityType,
			Member:     c.Member, Subject: string(c.Subject), Model: c.Model, Capability: c.Capability, Period: c.Period, Exact: c.Exact,
		}
		switch {
		case c.Cache:
			return c.printCache(ctx, s, f)
		case c.Why:
			return c.printWhy(ctx, s, f)
		}
		f.Bucket = c.Every
		if c.Output == cli.OutputCSV {
			return c.export(ctx, s, f)
		}
		hasRange := !f.From.IsZero() || !f.To.IsZero()
		if c.Output != cli.OutputJSON && hasRange && c.Every != "minute" {
			f.Exact = true
		}
		return c.print(ctx, s, f)
	})
}

// export writes the sums as CSV.
func (c *usageCmd) export(ctx context.Context, s *cli.Conn, f client.UsageFilter) error {
	if err := s.ExportUsage(ctx, c.Account, f, s.Out); err != nil {
		return err
	}
	if f.Period == "" {
		c.warnOfUnpriced(ctx, s, f.From, f.To)
		return nil
	}
	// Only the node knows when a billing period begins.
	ofPeriod := client.UsageFilter{Entity: f.Entity, Period: f.Period, Bucket: "month"}
	for page, err := range s.UsagePages(ctx, c.Account, ofPeriod) {
		if err == nil && page.Period != nil {
			c.warnOfUnpriced(ctx, s, page.Period.Start, page.Period.End)
		}
		break
	}
	return nil
}

// print writes the sums, and what is in no group: in a table as rows without one, and in JSON as a field.
func (c *usageCmd) print(ctx context.Context, s *cli.Conn, f client.UsageFilter) (err error) {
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
			out.Period, out.From, out.To = page.Period, page.From, page.To
			out.Warning = cmp.Or(out.Warning, page.Warning)
			out.Remainder = append(out.Remainder, page.Remainder...)
			for _, sum := range page.Items {
				if !yield(sum, nil) {
					return
				}
			}
		}
	}
	if out.Items, out.Truncated, err = cli.FirstOf(s, sums, c.Limit); err != nil {
		return err
	}
	if out.Truncated {
		out.Remainder = nil // it would look like all that is not shown
	}
	if out.Warning != "" {
		fmt.Fprintf(s.Warnings, "Warning: %s\n", cli.Visible(out.Warning))
	}
	from, to := *cmp.Or(out.From, &f.From), *cmp.Or(out.To, &f.To)
	if out.Period != nil {
		from, to = out.Period.Start, out.Period.End
	}
	c.warnOfUnpriced(ctx, s, from, to)
	if !f.Exact {
		c.warnOfWholeSums(s, &out.ListUsageSum)
	}
	if s.Format == cli.OutputJSON {
		out.Items = append([]client.UsageSum{}, out.Items...)
		return cli.WriteJSON(s.Out, out)
	}
	if out.Period != nil {
		fmt.Fprintf(s.Warnings, "Billing period of %s: %s\n", out.Period.Customer, usagePeriodText(out.Period))
	}
	rows := slices.Concat(out.Items, out.Remainder)
	sorting.StablyBy(rows, func(a, b client.UsageSum) int { return a.Bucket.Compare(b.Bucket) })
	row := func(u client.UsageSum) usageRow { return usageRow{UsageSum: u, usage: usageText(ctx, s, u.Usage)} }
	return cli.TableOf(s, c.columns(), row).List(rows, nil)
}

func usagePeriodText(p *client.UsagePeriod) string {
	if p == nil {
		return ""
	}
	return p.Start.Format(time.RFC3339) + " to " + p.End.Format(time.RFC3339)
}

// warnOfWholeSums warns if the sums cover another range than was asked for.
func (c *usageCmd) warnOfWholeSums(s *cli.Conn, page *client.ListUsageSum) {
	warn := func(flag string, asked cli.Moment, covered *time.Time) {
		if covered != nil && !asked.IsZero() && !covered.Equal(asked.Time) && asked.Before(time.Now()) {
			const moved = "warning: Usage is totaled in whole %ss, so %s is rounded to %s. Add --exact to use the exact time.\n"
			fmt.Fprintf(s.Warnings, moved, c.Every, flag, covered.Format(time.RFC3339))
		}
	}
	if c.Every != "minute" {
		warn("--from", c.From, page.From)
		warn("--to", c.To, page.To)
	}
}

// warnOfUnpriced says which models' calls the report's dollars lack. A zero time is no bound.
func (c *usageCmd) warnOfUnpriced(ctx context.Context, s *cli.Conn, from, to time.Time) {
	if c.Capability != "" && c.Capability != "usd" {
		return
	}
	from = cmp.Or(from, time.UnixMilli(1))
	found, _ := s.UncertainBetween(ctx, c.Account, c.Entity, from, to) // some roles may read sums, but not the ledger
	var models []string
	for _, sum := range found.UnpricedModels {
		if c.Model == "" || c.Model == sum.Model {
			models = append(models, cli.Count(int(sum.Events), "call")+" of "+cli.Visible(sum.Model))
		}
	}
	if len(models) == 0 {
		return
	}
	lack := "lack"
	if c.Member != "" || c.Subject != "" { // the count is of everybody's calls
		lack = "may lack"
	}
	fmt.Fprintf(s.Warnings, "Warning: These sums %s the cost of usage that had no price: %s.\n", lack, strings.Join(models, ", "))
}

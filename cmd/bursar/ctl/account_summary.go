package ctl

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"io"
	"iter"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// summaryFlags select and order a list of customers.
type summaryFlags struct {
	Search     string `help:"Show only rows whose ID, name or metadata contains this text." placeholder:"TEXT"`
	Capability string `help:"Metric to show amounts in, such as usd or tokens." default:"usd" env:"-" placeholder:"METRIC"`
	SortBy     string `help:"Sort by id, name, spend, balance or utilization." enum:"id,name,spend,balance,utilization" default:"spend" placeholder:"FIELD"`
	Order      string `help:"Sort order: asc or desc. Default: desc for spend and utilization, otherwise asc." enum:"asc,desc," default:"" placeholder:"ORDER"`
	Limit      int    `help:"Maximum rows; 0 for all." default:"100" placeholder:"N"`

	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table, json or csv. CSV output lists every row in order of ID, so it ignores --limit and --sort-by. It also includes plans and metadata." env:"BURSAR_OUTPUT" enum:"table,json,csv" default:"table"`
	cli.TokenFlags
}

// print lists summaries. title is that of the ids.
func (f *summaryFlags) print(
	ctx context.Context, k *kong.Context, title string, list func(*cli.Conn, client.SummaryFilter) iter.Seq2[client.Summary, error],
) error {
	if f.Limit < 0 {
		return cli.UsageError{Err: message.New("--limit cannot be negative.")}
	}
	filter := client.SummaryFilter{Search: f.Search, Capability: f.Capability, SortBy: f.SortBy, Order: f.Order}
	if highestFirst := f.SortBy == "spend" || f.SortBy == "utilization"; highestFirst && f.Order == "" {
		filter.Order = "desc"
	}
	return cli.WithAdmin(f.Admin, &f.TokenFlags, f.Output, k, func(s *cli.Conn) error {
		if s.Format == cli.OutputCSV {
			filter.SortBy, filter.Order = "id", "asc" // a page then reads only its own rows, and no row moves between pages
			return writeSummaries(s.Out, list(s, filter), s.Decimals(ctx, f.Capability).Decimals)
		}
		rows, cut, err := cli.FirstOf(s, list(s, filter), f.Limit)
		if err != nil {
			return err
		}
		capability := s.Decimals(ctx, f.Capability)
		amount := func(n *int64) string { return optionalAmount(n, capability.Decimals) }
		spendTitle, periods := "THIS MONTH", []cli.Column[client.Summary]{}
		if len(rows) > 0 && rows[0].Period != nil {
			spendTitle = "IN PERIOD"
			periods = append(periods, cli.Column[client.Summary]{Title: "PERIOD", Cell: func(r client.Summary) string { return usagePeriodText(r.Period) }})
		}
		return cli.Table(s, append([]cli.Column[client.Summary]{
			{Title: title, Cell: func(r client.Summary) string { return r.ID }},
			{Title: "NAME", Cell: func(r client.Summary) string { return r.Name }},
			{Title: "POLICIES", Cell: func(r client.Summary) string { return strings.Join(r.Policies, ",") }},
			{Title: spendTitle, Number: true, Cell: func(r client.Summary) string { return amount(r.Spend) }},
			{Title: "BALANCE", Number: true, Cell: func(r client.Summary) string { return amount(r.Balance) }},
			{Title: "UNIT", Cell: func(client.Summary) string { return capability.Unit }},
			{Title: "USED %", Number: true, Cell: func(r client.Summary) string { return percent(r.Utilization) }},
		}, periods...)).Part(rows, cut, nil)
	})
}

func writeSummaries(w io.Writer, rows iter.Seq2[client.Summary, error], decimals int) error {
	sheet := csv.NewWriter(w)
	_ = sheet.Write(strings.Fields("id name plan plan_status policies capability spend balance metadata")) // Error reports it
	for r, err := range rows {
		if err != nil {
			return err
		}
		var metadata []byte
		if len(r.Metadata) > 0 {
			metadata, _ = json.Marshal(r.Metadata) // it has only strings
		}
		cells := cli.Mapped([]string{r.ID, r.Name, r.Plan, r.PlanStatus, strings.Join(r.Policies, " "), r.Capability}, statement.Inert)
		cells = append(cells, optionalAmount(r.Spend, decimals), optionalAmount(r.Balance, decimals), string(metadata))
		if err := sheet.Write(cells); err != nil {
			return err
		}
	}
	sheet.Flush()
	return sheet.Error()
}

func optionalAmount(n *int64, decimals int) string {
	if n == nil {
		return ""
	}
	return cli.FormatAmount(*n, decimals)
}

type accountSummaryCmd struct{ summaryFlags }

func (c *accountSummaryCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.print(ctx, k, "ACCOUNT", func(s *cli.Conn, f client.SummaryFilter) iter.Seq2[client.Summary, error] {
		return s.AccountSummaries(ctx, f)
	})
}

type entitySummaryCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Type    string `help:"List all entities of this type, such as customer. Default: the direct children of the account, or of the entity in --subtree." env:"-" placeholder:"TYPE"`
	Subtree string `help:"Only this entity and its descendants." placeholder:"ENTITY"`
	Period  string `help:"Show spend in each customer's current or previous billing period. Default: this calendar month." enum:"current,previous," default:"" env:"-" placeholder:"PERIOD"`
	Plan    string `help:"Only customers on this plan." env:"-" placeholder:"POLICY"`
	summaryFlags
}

func (c *entitySummaryCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.print(ctx, k, "ENTITY", func(s *cli.Conn, f client.SummaryFilter) iter.Seq2[client.Summary, error] {
		f.EntityType, f.Subtree, f.Period, f.Plan = c.Type, c.Subtree, c.Period, c.Plan
		return s.EntitySummaries(ctx, c.Account, f)
	})
}

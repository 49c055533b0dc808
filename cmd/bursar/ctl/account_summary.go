package ctl

import (
	"context"
	"errors"
	"iter"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

// summaryFlags select and order a list of customers.
type summaryFlags struct {
	Search     string `help:"Only those with this in ID or name." placeholder:"TEXT"`
	Capability string `help:"Capability of the amounts." default:"usd" env:"-" placeholder:"CAPABILITY"`
	SortBy     string `help:"id, name, spend, balance or utilization." enum:"id,name,spend,balance,utilization" default:"spend" placeholder:"FIELD"`
	Order      string `help:"asc or desc. Default: desc for spend and utilization, otherwise asc." enum:"asc,desc," default:"" placeholder:"ORDER"`
	Limit      int    `help:"Maximum rows; 0 for all." default:"100" placeholder:"N"`
	AdminFlags
}

// print lists summaries. title is that of the ids.
func (f *summaryFlags) print(ctx context.Context, k *kong.Context, title string, list func(*Conn, client.SummaryFilter) iter.Seq2[client.Summary, error]) error {
	if f.Limit < 0 {
		return UsageError{errors.New("--limit cannot be negative")}
	}
	filter := client.SummaryFilter{Search: f.Search, Capability: f.Capability, SortBy: f.SortBy, Order: f.Order}
	if highestFirst := f.SortBy == "spend" || f.SortBy == "utilization"; highestFirst && f.Order == "" {
		filter.Order = "desc"
	}
	return f.With(k, func(s *Conn) error {
		rows, cut, err := firstOf(s, list(s, filter), f.Limit)
		if err != nil {
			return err
		}
		capability := s.decimals(ctx, f.Capability)
		amount := func(n *int64) string {
			if n == nil {
				return ""
			}
			return formatAmount(*n, capability.Decimals)
		}
		spendTitle, periods := "THIS MONTH", []column[client.Summary]{}
		if len(rows) > 0 && rows[0].Period != nil {
			spendTitle = "IN PERIOD"
			periods = append(periods, column[client.Summary]{title: "PERIOD", cell: func(r client.Summary) string { return usagePeriodText(r.Period) }})
		}
		return table(s, append([]column[client.Summary]{
			{title: title, cell: func(r client.Summary) string { return r.ID }},
			{title: "NAME", cell: func(r client.Summary) string { return r.Name }},
			{title: "POLICIES", cell: func(r client.Summary) string { return strings.Join(r.Policies, ",") }},
			{title: spendTitle, number: true, cell: func(r client.Summary) string { return amount(r.Spend) }},
			{title: "BALANCE", number: true, cell: func(r client.Summary) string { return amount(r.Balance) }},
			{title: "UNIT", cell: func(client.Summary) string { return capability.Unit }},
			{title: "USED %", number: true, cell: func(r client.Summary) string { return percent(r.Utilization) }},
		}, periods...)).part(rows, cut, nil)
	})
}

type accountSummaryCmd struct{ summaryFlags }

func (c *accountSummaryCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.print(ctx, k, "ACCOUNT", func(s *Conn, f client.SummaryFilter) iter.Seq2[client.Summary, error] {
		return s.AccountSummaries(ctx, f)
	})
}

type entitySummaryCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Type    string `help:"Entities of this type, at any depth. Default: those directly below --subtree." env:"-" placeholder:"TYPE"`
	Subtree string `help:"Only this entity and its descendants." placeholder:"ENTITY"`
	Period  string `help:"current or previous: spend in that billing period of each. Default: this month." enum:"current,previous," default:"" env:"-" placeholder:"PERIOD"`
	summaryFlags
}

func (c *entitySummaryCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.print(ctx, k, "ENTITY", func(s *Conn, f client.SummaryFilter) iter.Seq2[client.Summary, error] {
		f.EntityType, f.Subtree, f.Period = c.Type, c.Subtree, c.Period
		return s.EntitySummaries(ctx, c.Account, f)
	})
}

package ctl

import (
	"context"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// dollarDecimals are those of the built-in capability usd.
const dollarDecimals = 9

type memberSpendCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Search  string `help:"Part of a name or an email." placeholder:"TEXT" env:"-"`
	SortBy  string `enum:"name,today,month,limit,last_call" default:"month" help:"Order of the rows: ${enum}." env:"-"`
	Order   string `enum:",asc,desc" default:"" help:"Sort order: asc or desc. Default: highest amounts first, and names from A to Z." env:"-"`
	cli.AdminFlags
}

func dollarsOrNone(n *int64) string {
	if n == nil {
		return ""
	}
	return cli.FormatAmount(*n, dollarDecimals)
}

var memberSpendColumns = []cli.Column[client.MemberSpend]{
	{Title: "EMAIL", Cell: func(m client.MemberSpend) string { return m.Member.Email }},
	{Title: "NAME", Cell: func(m client.MemberSpend) string { return m.Member.Name }},
	{Title: "TODAY", Number: true, Cell: func(m client.MemberSpend) string { return dollarsOrNone(m.Today) }},
	{Title: "THIS MONTH", Number: true, Cell: func(m client.MemberSpend) string { return dollarsOrNone(m.Month) }},
	{Title: "LIMIT", Number: true, Cell: func(m client.MemberSpend) string { return dollarsOrNone(m.Limit) }},
	{Title: "EVERY", Cell: func(m client.MemberSpend) string { return m.Every }},
	{Title: "LAST CALL", Cell: func(m client.MemberSpend) string { return cli.FormatTime(m.LastCall) }},
}

func (c *memberSpendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		rows, err := client.Collect(s.MemberSpends(ctx, c.Account, client.MemberSpendQuery{Search: c.Search, SortBy: c.SortBy, Order: c.Order}))
		if err != nil || c.Search != "" {
			return cli.Table(s, memberSpendColumns).List(rows, err)
		}
		other, err := s.SpendOfNoMember(ctx, c.Account)
		if err != nil || other == nil {
			return cli.Table(s, memberSpendColumns).List(rows, err)
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, client.ListMemberSpend{Items: append([]client.MemberSpend{}, rows...), Remainder: other})
		}
		last := client.MemberSpend{Member: client.Member{Name: "Shared keys and others"}, Today: &other.Today, Month: &other.Month}
		return cli.Table(s, memberSpendColumns).List(append(rows, last), nil)
	})
}

type requestSpendCmd struct {
	requestRef
	cli.AdminFlags
}

// modelSpend is one model's spend in a period.
type modelSpend struct {
	Period string `json:"period"`
	client.TopItem
}

var modelSpendColumns = []cli.Column[modelSpend]{
	{Title: "PERIOD", Cell: func(m modelSpend) string { return m.Period }},
	{Title: "MODEL", Cell: func(m modelSpend) string { return cli.TextOf(m.ID) }},
	{Title: "CALLS", Number: true, Cell: func(m modelSpend) string { return strconv.FormatInt(m.Events, 10) }},
	{Title: "USD", Number: true, Cell: func(m modelSpend) string { return cli.FormatAmount(m.Usage["usd"], dollarDecimals) }},
}

func (c *requestSpendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		spend, err := s.RequestSpend(ctx, c.Account, c.ID)
		if err != nil {
			return err
		}
		rows := append(modelSpends("today", &spend.Today), modelSpends("this month", &spend.Month)...)
		return cli.Table(s, modelSpendColumns).All(func(yield func(modelSpend, error) bool) {
			for _, r := range rows {
				if !yield(r, nil) {
					return
				}
			}
		})
	})
}

func modelSpends(period string, top *client.Top) (rows []modelSpend) {
	for _, item := range top.Items {
		rows = append(rows, modelSpend{period, item})
	}
	if top.Groups > len(top.Items) {
		rest := top.Rest
		rest.ID = new("(others)")
		rows = append(rows, modelSpend{period, rest})
	}
	return rows
}

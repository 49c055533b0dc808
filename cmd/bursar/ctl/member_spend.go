package ctl

import (
	"context"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

// dollarDecimals are those of the built-in capability usd.
const dollarDecimals = 9

type memberSpendCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Search  string `help:"Part of a name or an email." placeholder:"TEXT" env:"-"`
	SortBy  string `enum:"name,today,month,limit,last_call" default:"month" help:"Order of the rows: ${enum}." env:"-"`
	Order   string `enum:",asc,desc" default:"" help:"Sort order: asc or desc. Default: highest amounts first, and names from A to Z." env:"-"`
	AdminFlags
}

func dollarsOrNone(n *int64) string {
	if n == nil {
		return ""
	}
	return formatAmount(*n, dollarDecimals)
}

var memberSpendColumns = []column[client.MemberSpend]{
	{title: "EMAIL", cell: func(m client.MemberSpend) string { return m.Member.Email }},
	{title: "NAME", cell: func(m client.MemberSpend) string { return m.Member.Name }},
	{title: "TODAY", number: true, cell: func(m client.MemberSpend) string { return dollarsOrNone(m.Today) }},
	{title: "THIS MONTH", number: true, cell: func(m client.MemberSpend) string { return dollarsOrNone(m.Month) }},
	{title: "LIMIT", number: true, cell: func(m client.MemberSpend) string { return dollarsOrNone(m.Limit) }},
	{title: "EVERY", cell: func(m client.MemberSpend) string { return m.Every }},
	{title: "LAST CALL", cell: func(m client.MemberSpend) string { return at(m.LastCall) }},
}

func (c *memberSpendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		rows, err := client.Collect(s.MemberSpends(ctx, c.Account, client.MemberSpendQuery{Search: c.Search, SortBy: c.SortBy, Order: c.Order}))
		if err != nil || c.Search != "" {
			return table(s, memberSpendColumns).list(rows, err)
		}
		other, err := s.SpendOfNoMember(ctx, c.Account)
		if err != nil || other == nil {
			return table(s, memberSpendColumns).list(rows, err)
		}
		if s.Format == OutputJSON {
			return WriteJSON(s.Out, client.ListMemberSpend{Items: append([]client.MemberSpend{}, rows...), Remainder: other})
		}
		last := client.MemberSpend{Member: client.Member{Name: "Shared keys and others"}, Today: &other.Today, Month: &other.Month}
		return table(s, memberSpendColumns).list(append(rows, last), nil)
	})
}

type requestSpendCmd struct {
	requestRef
	AdminFlags
}

// modelSpend is one model's spend in a period.
type modelSpend struct {
	Period string `json:"period"`
	client.TopItem
}

var modelSpendColumns = []column[modelSpend]{
	{title: "PERIOD", cell: func(m modelSpend) string { return m.Period }},
	{title: "MODEL", cell: func(m modelSpend) string { return text(m.ID) }},
	{title: "CALLS", number: true, cell: func(m modelSpend) string { return strconv.FormatInt(m.Events, 10) }},
	{title: "USD", number: true, cell: func(m modelSpend) string { return formatAmount(m.Usage["usd"], dollarDecimals) }},
}

func (c *requestSpendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		spend, err := s.RequestSpend(ctx, c.Account, c.ID)
		if err != nil {
			return err
		}
		rows := append(modelSpends("today", &spend.Today), modelSpends("this month", &spend.Month)...)
		return table(s, modelSpendColumns).all(func(yield func(modelSpend, error) bool) {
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

package ctl

import (
	"context"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

type overspendCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" help:"ID of the budget."`
	AdminFlags
}

func (c *overspendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		o, err := s.Overspend(ctx, c.Account, c.Assignment)
		if err != nil {
			return err
		}
		capability, err := s.capability(ctx, o.Capability)
		if err != nil {
			return err
		}
		type row = client.OverspendCause
		return table(s, []column[row]{
			{title: "CAUSE", cell: func(r row) string { return r.Cause }},
			{title: "CALLS", number: true, cell: func(r row) string { return strconv.FormatInt(r.Calls, 10) }},
			{title: "OVER RESERVATIONS", number: true, cell: func(r row) string { return formatAmount(r.Overrun, capability.Decimals) }},
			{title: "OVER LIMIT", number: true, cell: func(r row) string { return formatAmount(r.Passed, capability.Decimals) }},
			{title: "UNIT", cell: func(row) string { return capability.Unit }},
		}).list(o.Causes, nil)
	})
}

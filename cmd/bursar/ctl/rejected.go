package ctl

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

// ledgerRejectedCmd lists rejected events, which are in no ledger.
type ledgerRejectedCmd struct {
	Account string `arg:"" optional:"" help:"ID of the account. If omitted: events that name an unknown account."`
	Code    string `help:"Only events rejected with this code." placeholder:"CODE"`
	Limit   int    `help:"Maximum rows." default:"100" placeholder:"N"`
	AdminFlags
}

var rejectedColumns = []column[client.RejectedEvent]{
	{title: "AT", cell: func(r client.RejectedEvent) string { return r.At.UTC().Format(time.RFC3339) }},
	{title: "NODE", cell: func(r client.RejectedEvent) string { return r.Node }},
	{title: "ACCOUNT", cell: func(r client.RejectedEvent) string { return r.Account }},
	{title: "EVENT", cell: func(r client.RejectedEvent) string { return r.EventID }},
	{title: "CODE", cell: func(r client.RejectedEvent) string { return r.Code }},
	{title: "DETAIL", cell: func(r client.RejectedEvent) string { return r.Detail }},
	{title: "TOKEN", cell: func(r client.RejectedEvent) string { return r.Token }},
}

// Run implements kong's command.
func (c *ledgerRejectedCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		all, err := s.Rejected(ctx, c.Account, client.RejectedFilter{Code: c.Code, Limit: c.Limit})
		if err != nil {
			return err
		}
		if s.Format == OutputJSON {
			return WriteJSON(s.Out, all)
		}
		if err := writeTable(s.Out, rejectedColumns, all.Items); err != nil {
			return err
		}
		fmt.Fprintln(s.Out)
		for _, code := range slices.Sorted(maps.Keys(all.Codes)) {
			fmt.Fprintf(s.Out, "%s: %d\n", code, all.Codes[code])
		}
		for _, n := range all.Nodes {
			if n.Since == nil {
				fmt.Fprintf(s.Out, "%s did not respond: its rejected events are missing.\n", n.Node)
				continue
			}
			fmt.Fprintf(s.Out, "%s counts since %s.\n", n.Node, at(n.Since))
		}
		return nil
	})
}

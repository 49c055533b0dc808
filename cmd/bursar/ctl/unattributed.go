package ctl

import (
	"context"
	"fmt"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

// ledgerUnattributedCmd adds up the events of unknown entities.
type ledgerUnattributedCmd struct {
	Account string `arg:"" help:"ID of the account."`
	From    moment `help:"Only events at or after this time." placeholder:"TIME"`
	To      moment `help:"Only events before this time." placeholder:"TIME"`
	AdminFlags
}

// Run implements kong's command.
func (c *ledgerUnattributedCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		all, err := s.Unattributed(ctx, c.Account, client.UnattributedFilter{From: c.From.Time, To: c.To.Time})
		if err != nil {
			return err
		}
		if s.Format == OutputJSON {
			return WriteJSON(s.Out, all)
		}
		columns := []column[client.UnattributedSum]{
			{title: "ENTITY", cell: func(x client.UnattributedSum) string { return text(x.Entity) }},
			{title: "EVENTS", number: true, cell: func(x client.UnattributedSum) string { return strconv.FormatInt(x.Events, 10) }},
			{title: "USAGE", cell: func(x client.UnattributedSum) string { return usageText(ctx, s, x.Usage) }},
		}
		if err := writeTable(s.Out, columns, all.Items); err != nil {
			return err
		}
		fmt.Fprintf(s.Out, "\n%d events: %s\n", all.Events, usageText(ctx, s, all.Usage))
		return nil
	})
}

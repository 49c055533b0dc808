package ctl

import (
	"cmp"
	"context"
	"fmt"
	"path"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// rowsFolder has the files that belong to no account.
const rowsFolder = "state.rows"

type ledgerWriteOffCmd struct {
	Segment string `arg:"" help:"Name of the lost ledger file (segment), as 'bursar ledger segments' lists it."`
	Reason  string `required:"" env:"-" help:"How the file was lost, for the audit trail." placeholder:"TEXT"`
	Account string `env:"-" help:"ID of the account that the lost file belongs to. Default: the folder in the file's name." placeholder:"ID"`
	Yes     bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

// Help implements kong's HelpProvider.
func (*ledgerWriteOffCmd) Help() string {
	return `A write-off cannot be undone, so first try to recover the file from a backup with bursar restore --segments-only.

To write off a file, you need an owner's permissions, and all nodes must be running. You cannot write off a file that still has an intact copy.

After the write-off, the lost usage still counts in balances and usage totals.
Statements that are not yet finalized leave that usage out, and include a note about the loss.`
}

// Run implements kong's command.
func (c *ledgerWriteOffCmd) Run(ctx context.Context, k *kong.Context) error {
	account := cmp.Or(c.Account, path.Dir(c.Segment))
	if path.Dir(c.Segment) == rowsFolder {
		account = ""
	} else if account == "." {
		return cli.UsageError{Err: message.New("The file name %s must include its folder. Run `bursar ledger segments` and copy the full name.",
			cli.Visible(c.Segment))}
	}
	if err := cli.Confirm(k, c.Yes, fmt.Sprintf("Write off %s?", cli.Visible(c.Segment))); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		request := client.WriteOffRequest{Segment: c.Segment, Reason: c.Reason}
		if err := s.WriteOffSegment(ctx, account, request); err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, request)
		}
		_, err := fmt.Fprintf(s.Out, "%s is written off.\n", cli.Visible(c.Segment))
		return err
	})
}

package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
)

// rowsFolder has the files that belong to no account.
const rowsFolder = "state.rows"

type ledgerWriteOffCmd struct {
	Segment string `arg:"" help:"Name of the lost ledger file (segment), as 'bursar ledger segments' lists it."`
	Reason  string `required:"" env:"-" help:"How the file was lost, for the audit trail." placeholder:"TEXT"`
	Account string `env:"-" help:"ID of the account that the lost file belongs to. Default: the folder in the file's name." placeholder:"ID"`
	Yes     bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	AdminFlags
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
		return UsageError{message.New("The file name %s must include its folder. Run `bursar ledger segments` and copy the full name.", visible(c.Segment))}
	}
	if err := confirm(k, c.Yes, fmt.Sprintf("Write off %s?", visible(c.Segment))); err != nil {
		return err
	}
	return c.With(k, func(s *Conn) error {
		request := client.WriteOffRequest{Segment: c.Segment, Reason: c.Reason}
		if err := s.WriteOffSegment(ctx, account, request); err != nil {
			return err
		}
		if s.Format == OutputJSON {
			return WriteJSON(s.Out, request)
		}
		_, err := fmt.Fprintf(s.Out, "%s is written off.\n", visible(c.Segment))
		return err
	})
}

// writeOffNotes returns a line for each write-off.
func writeOffNotes(all []client.WriteOff) string {
	var notes strings.Builder
	for _, w := range all {
		fmt.Fprintf(&notes, "Some usage from %[3]s to %[4]s is not included, because its records were lost and written off (ledger lines %[1]d to %[2]d).\n",
			w.FromSeq, w.ThroughSeq, w.FirstAt.UTC().Format(time.RFC3339), w.LastAt.UTC().Format(time.RFC3339))
	}
	return notes.String()
}

// noteWriteOffs states the write-offs in a filter's time.
func noteWriteOffs(ctx context.Context, s *Conn, w io.Writer, account string, f client.LedgerFilter) {
	all, _ := s.WriteOffs(ctx, account) // a caller may be allowed only a part of the account
	for i, x := range all {
		if !x.LastAt.Before(f.From) && (f.To.IsZero() || x.FirstAt.Before(f.To)) {
			fmt.Fprint(w, writeOffNotes(all[i:i+1]))
		}
	}
}

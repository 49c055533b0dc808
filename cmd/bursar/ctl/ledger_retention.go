package ctl

import (
	"context"
	"fmt"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

type retentionCmd struct {
	Show     retentionShowCmd     `cmd:"" help:"Show how long an account's ledger lines are kept, which lines were already deleted, and the ledger's size on disk."`
	Set      retentionSetCmd      `cmd:"" help:"Set how many days an account's ledger lines are kept. Older lines are deleted, but only after their statement has been finalized."`
	Exported retentionExportedCmd `cmd:"" help:"Verify an exported ledger file, and mark its lines as exported. If your retention settings require an export, old lines are deleted only after this step."`
}

// retentionRow is what a table shows.
type retentionRow struct {
	client.Retention
	account string
}

var retentionColumns = []cli.Column[retentionRow]{
	{Title: "ACCOUNT", Cell: func(r retentionRow) string { return r.account }},
	{Title: "DAYS", Number: true, Cell: func(r retentionRow) string {
		if r.Days == nil {
			return "forever"
		}
		return strconv.Itoa(*r.Days)
	}},
	{Title: "EXPORT REQUIRED", Cell: func(r retentionRow) string { return cli.YesNo(r.RequireExport) }},
	{Title: "LAST LINE", Number: true, Cell: func(r retentionRow) string { return countOrNone(r.LastSeq) }},
	{Title: "EXPORTED", Number: true, Cell: func(r retentionRow) string { return countOrNone(r.ExportedThrough) }},
	{Title: "DROPPED", Number: true, Cell: func(r retentionRow) string { return countOrNone(r.DroppedThrough) }},
	{Title: "UNTIL", Cell: func(r retentionRow) string { return cli.FormatTime(r.DroppedUntil) }},
	{Title: "ON DISK", Number: true, Cell: func(r retentionRow) string { return cli.SizeText(int64(r.DiskBytes.Total)) }},
}

func showRetention(s *cli.Conn, account string, r client.Retention, err error) error {
	if r.Paused {
		fmt.Fprintln(s.Warnings, "Automatic deletion of old ledger lines is paused because a backup was restored. To resume it, run bursar retention set.")
	}
	return cli.TableOf(s, retentionColumns, func(r client.Retention) retentionRow { return retentionRow{r, account} }).One(r, err)
}

type retentionShowCmd struct{ accountArg }

func (c *retentionShowCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		r, err := s.Admin.Retention(ctx, c.Account)
		return showRetention(s, c.Account, r, err)
	})
}

type retentionSetCmd struct {
	accountArg
	Days          int  `help:"Days to keep a ledger line after it is recorded, from 30 to 36500." xor:"days" env:"-" placeholder:"N"`
	ForEver       bool `names:"days" help:"Keep all lines." xor:"days" env:"-"`
	RequireExport bool `help:"Delete old ledger lines only after you have exported them and confirmed the export with bursar retention exported." env:"-"`
	cli.ChangeFlags[client.Retention]
}

func (c *retentionSetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		if c.Days == 0 && !c.ForEver {
			s.Changes.Edit.Incomplete = message.New("Choose how long to keep ledger lines. Add --days with a number of days, or --for-ever to keep all lines.")
		}
		want := client.Retention{RequireExport: c.RequireExport}
		if !c.ForEver {
			want.Days = &c.Days
		}
		r, err := s.SetRetention(ctx, c.Account, want)
		return showRetention(s, c.Account, r, err)
	})
}

// retentionExportedCmd verifies a whole file before it acknowledges the file's lines.
type retentionExportedCmd struct {
	accountArg
	File string `arg:"" help:"NDJSON file from bursar ledger export. There must be no gap between this file and the last export that you confirmed." placeholder:"FILE" type:"existingfile"`
}

func (c *retentionExportedCmd) Run(ctx context.Context, k *kong.Context) error {
	f, err := cli.OpenInput(c.File)
	if err != nil {
		return err
	}
	defer f.Close()
	shown := cli.NewProgress(k.Stderr)
	defer shown.Done()
	shown.Step("verifying %s", c.File)
	found, err := CheckExport(ctx, c.File, f, func(int) {})
	if err != nil {
		return err
	}
	shown.Done()
	switch {
	case !found.Valid:
		return message.New("%s failed verification with %s. To list them, run: %s", c.File, cli.Count(found.FaultCount, "fault"),
			input.Command("ledger verify --export %s", c.File))
	case found.Lines == 0:
		return message.New("%s has no ledger lines.", c.File)
	case found.Account != c.Account:
		return cli.UsageError{Err: message.New("%s was exported from account %s, but you specified account %s. Check the file name and the account ID.", c.File,
			cli.Visible(found.Account), cli.Visible(c.Account))}
	}
	return c.With(k, func(s *cli.Conn) error {
		now, err := s.Admin.Retention(ctx, c.Account)
		if err != nil {
			return err
		}
		if done := max(now.ExportedThrough, now.DroppedThrough); found.FirstSeq > done+1 {
			return message.New("%[1]s starts at ledger line %[2]d, but you have not confirmed an export of all earlier lines. Export the ledger again without --from, so that the file includes line %[4]d onward.", c.File, found.FirstSeq, done, done+1)
		}
		r, err := s.MarkExported(ctx, c.Account, client.ExportMark{ThroughSeq: found.LastSeq, Hash: cli.NonEmpty(found.Head)})
		return showRetention(s, c.Account, r, err)
	})
}

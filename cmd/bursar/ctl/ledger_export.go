package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/parquet"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/message"
)

// The formats of an export.
const formatParquet = "parquet"

// ledgerExportCmd writes lines into a file, oldest first.
type ledgerExportCmd struct {
	Account      string      `arg:"" help:"ID of the account."`
	File         string      `arg:"" help:"File to write." placeholder:"FILE"`
	Format       string      `help:"parquet, csv or ndjson. Default: the file's extension." enum:"parquet,csv,ndjson," default:"" env:"-"`
	Entity       string      `help:"Only for this entity and its descendants." placeholder:"ID"`
	Key          string      `help:"Only for this key." placeholder:"ID"`
	Model        string      `help:"Only for this model."`
	Member       string      `help:"Only for this member."`
	Subject      cli.Subject `help:"Only for this end user, session or tag, such as end_user:u-17." placeholder:"NAME:VALUE"`
	Capability   string      `help:"Only lines that used this metric." placeholder:"ID"`
	Unattributed bool        `help:"Only events that could not be attributed to any existing team, customer or other entity."`
	Unpriced     bool        `help:"Only events that had no price for their model or for part of their usage."`
	Uncertain    bool        `help:"Only events whose cost may differ from the provider's bill."`
	Basis        string      `help:"Only events whose usage came from this source: 'told' (reported by the provider), 'counted' (estimated by Bursar) or 'held' (the amount reserved before the call)." enum:",told,counted,held" default:"" placeholder:"BASIS"`
	From         cli.Moment  `help:"Only at or after this time." placeholder:"TIME"`
	To           cli.Moment  `help:"Only before this time." placeholder:"TIME"`
	After        *uint64     `env:"-" help:"Only the ledger lines after this sequence number. To export each line once, give 0 and then the last_seq of the previous export." placeholder:"SEQ"`
	ExactText    bool        `env:"-" help:"In CSV, write text unchanged. By default, text that a spreadsheet would run as a formula is prefixed with an apostrophe."`
	Force        bool        `env:"-" help:"Overwrite the file if it exists."`
	cli.AdminFlags
}

// ExportReport is what an export prints.
type ExportReport struct {
	File  string `json:"file"`
	Lines int64  `json:"lines"`
	Bytes int64  `json:"bytes"`

	// LastSeq is the number of the last line in the file, or that of --after if the file has no lines.
	LastSeq uint64 `json:"last_seq"`
}

// Run writes the whole file, or none.
func (c *ledgerExportCmd) Run(ctx context.Context, k *kong.Context) error {
	format := cmp.Or(c.Format, strings.TrimPrefix(strings.ToLower(filepath.Ext(c.File)), "."))
	if !slices.Contains([]string{formatParquet, cli.OutputCSV, cli.OutputNDJSON}, format) {
		return cli.UsageError{Err: message.New("Cannot tell the format from the file name %s. Add --format with parquet, csv or ndjson.", c.File)}
	}
	if err := cli.NotThere(c.File, c.Force); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		r, err := c.toFile(ctx, s, format, cli.NewProgress(k.Stderr))
		if err != nil {
			return err
		}
		apply.NoteWriteOffs(ctx, s, k.Stderr, c.Account, c.filter())
		c.warnOfGaps(ctx, s, k.Stderr, r)
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, r)
		}
		next := ""
		if c.After != nil {
			next = fmt.Sprintf(". Continue with --after %d", r.LastSeq)
		}
		_, err = fmt.Fprintf(s.Out, "%s: %s, %s%s\n", r.File, cli.Count(r.Lines, "line"), cli.SizeText(r.Bytes), next)
		return err
	})
}

// warnOfGaps says when a job that continues with --after would miss lines. A caller who may read only a part of the
// account cannot find that out, so errors are ignored.
func (c *ledgerExportCmd) warnOfGaps(ctx context.Context, s *cli.Conn, w io.Writer, r *ExportReport) {
	if c.After == nil {
		return
	}
	after := *c.After
	if retention, err := s.Retention(ctx, c.Account); err == nil && retention.DroppedThrough > after {
		fmt.Fprintf(w, "warning: ledger lines %d to %d are past their retention period and were deleted, so the file may lack them.\n", after+1, retention.DroppedThrough)
	}
	if r.Lines > 0 {
		return
	}
	for newest, err := range s.Ledger(ctx, c.Account, client.LedgerFilter{}) {
		if err == nil && newest.Seq < after {
			fmt.Fprintf(w, "warning: the ledger ends with line %d, which is before --after %d. If a backup was restored, continue from the last line of that backup.\n", newest.Seq, after)
		}
		break
	}
}

func (c *ledgerExportCmd) toFile(ctx context.Context, s *cli.Conn, format string, shown *cli.Progress) (*ExportReport, error) {
	defer shown.Done()
	r := &ExportReport{File: c.File}
	err := durable.WriteWhole(c.File, func(f *os.File) (err error) {
		if format == formatParquet {
			r.Lines, r.LastSeq, err = c.lines(ctx, s, parquet.NewWriter(f), shown)
		} else {
			r.Lines, r.LastSeq, err = apply.WriteLedger(ctx, s, c.Account, c.filter(), format, f, shown)
		}
		r.LastSeq = max(r.LastSeq, c.filter().After)
		info, failed := f.Stat()
		if err = errors.Join(err, failed); err == nil {
			r.Bytes = info.Size()
		}
		return err
	})
	return r, err
}

func (c *ledgerExportCmd) filter() client.LedgerFilter {
	return client.LedgerFilter{
		Entity: c.Entity, Key: keyID(c.Key), Model: c.Model, Member: c.Member, Subject: string(c.Subject), Capability: c.Capability, From: c.From.Time, To: c.To.Time,
		Unattributed: c.Unattributed, Unpriced: c.Unpriced, Uncertain: c.Uncertain, Basis: c.Basis, OldestFirst: true,
		ExactText: c.ExactText, After: *cmp.Or(c.After, new(uint64)),
	}
}

// exportRefresh is the number of lines between two updates of the progress.
const exportRefresh = 1_000

// lines writes line by line.
func (c *ledgerExportCmd) lines(ctx context.Context, s *cli.Conn, to *parquet.Writer, shown *cli.Progress) (n int64, lastSeq uint64, err error) {
	for l, err := range s.StreamLedger(ctx, c.Account, c.filter()) {
		if err == nil {
			err = to.Write(&l)
		}
		if err != nil {
			return n, lastSeq, err
		}
		lastSeq = l.Seq
		if n++; n%exportRefresh == 0 {
			shown.Step("%d lines, up to %s", n, l.At.UTC().Format(time.RFC3339))
		}
	}
	return n, lastSeq, to.Close()
}

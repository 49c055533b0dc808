package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/internal/message"
)

// LedgerVerifyCmd is `bursar ledger verify`.
type LedgerVerifyCmd struct {
	Account string `arg:"" optional:"" help:"ID of the account. Default: all accounts."`
	DataDir string `help:"Verify the ledger in this data directory, without connecting to a node. Stop the node that uses the directory first." placeholder:"DIR" type:"existingdir" xor:"where" env:"-"`
	Export  string `help:"Verify an NDJSON file that you exported with 'bursar ledger export' or 'bursar ledger list --output ndjson'." placeholder:"FILE" type:"existingfile" xor:"where" env:"-"`
	cli.AdminFlags
}

// Help implements kong's HelpProvider.
func (*LedgerVerifyCmd) Help() string {
	return `This command checks that the ledger is intact, and that balances, usage totals and finalized statements match it.
It exits with code 1 if it finds a problem.

To use --data-dir, stop the node first. The directory is not changed.

With --export, the command checks an exported file for missing, duplicated or changed lines, and prints the file's totals.
The file can start at any ledger line, but cannot skip any. Export it without filters such as --entity or --model.`
}

var faultColumns = []cli.Column[client.LedgerFault]{
	{Title: "KIND", Cell: func(f client.LedgerFault) string { return f.Kind }},
	{Title: "SEQ", Number: true, Cell: func(f client.LedgerFault) string { return countOrNone(f.Seq) }},
	{Title: "EVENT", Cell: func(f client.LedgerFault) string { return f.EventID }},
	{Title: "WHERE", Cell: func(f client.LedgerFault) string { return f.Where }},
	{Title: "EXPECTED", Cell: func(f client.LedgerFault) string { return f.Expected }},
	{Title: "FOUND", Cell: func(f client.LedgerFault) string { return f.Found }},
}

func countOrNone(n uint64) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

// LogLevel is the value of --log-level, which kong hands to the commands that log.
type LogLevel string

func (c *LedgerVerifyCmd) Run(ctx context.Context, k *kong.Context, level LogLevel) error {
	shown := cli.NewProgress(k.Stderr)
	defer shown.Done()
	v := &Verification{Out: k.Stdout, Format: c.Output, Shown: shown, single: c.Account != ""}
	var err error
	switch {
	case c.Export != "":
		return c.verifyExport(ctx, v)
	case c.DataDir != "":
		err = c.VerifyDir(ctx, v, node.NewLogger(k.Stderr, node.LogLevel(string(level), slog.LevelWarn)))
	default:
		err = c.With(k, func(s *cli.Conn) error { return c.verifyOnline(ctx, v, s) })
	}
	if err != nil {
		return err
	}
	return v.End()
}

func (c *LedgerVerifyCmd) verifyOnline(ctx context.Context, v *Verification, s *cli.Conn) error {
	accounts := []string{c.Account}
	if c.Account == "" {
		all, err := client.Collect(s.Accounts(ctx))
		if err != nil {
			return err
		}
		accounts = cli.Mapped(all, func(a client.Account) string { return a.ID })
	}
	for _, account := range accounts {
		found, err := s.VerifyLedger(ctx, account, func(p client.VerifyProgress) { v.progress(account, p.Done, p.Total) })
		if err != nil {
			return err
		}
		if err := v.report(found); err != nil {
			return err
		}
	}
	return nil
}

func (c *LedgerVerifyCmd) VerifyDir(ctx context.Context, v *Verification, log *slog.Logger) (err error) {
	if _, err := os.Stat(filepath.Join(c.DataDir, node.StateDir)); err != nil {
		return message.New("--data-dir %s is not a node's data directory: %w", c.DataDir, err)
	}
	lock, err := node.LockDataDir(c.DataDir)
	if err != nil {
		return message.New("%w\nStop the node first, or leave out --data-dir to verify the running node.", err)
	}
	defer lock.Close()
	books, err := fsm.OpenOffline(filepath.Join(c.DataDir, node.StateDir), fsm.Options{Logger: log})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, books.Close()) }()
	accounts := []string{c.Account}
	if c.Account == "" {
		if accounts, err = books.Accounts(); err != nil {
			return err
		}
	}
	for _, account := range accounts {
		found, err := report.Verify(ctx, books, account, func(done, total uint64) error {
			v.progress(account, done, total)
			return nil
		})
		if err != nil {
			return err
		}
		out := admin.Verification(found)
		if err := v.report(&out); err != nil {
			return err
		}
	}
	return nil
}

// Verification prints the results, account by account.
type Verification struct {
	Out    io.Writer
	Format string
	Shown  *cli.Progress
	single bool // there is only one account, so its JSON is an object and not a list

	all    []*client.LedgerVerification // with JSON
	faults uint64
	wrong  []string // accounts with faults
	told   int      // percent
}

func (v *Verification) progress(account string, done, total uint64) {
	percent := 100
	if total > 0 {
		percent = int(min(100, 100*done/total))
	}
	if percent != v.told {
		v.told = percent
		v.Shown.Step("verifying the ledger of %s: %d %%", cli.Visible(account), percent)
	}
}

// report prints what was found of one account.
func (v *Verification) report(found *client.LedgerVerification) error {
	v.Shown.Done()
	v.faults += found.FaultCount
	if !found.Valid {
		v.wrong = append(v.wrong, found.Account)
	}
	if v.Format == cli.OutputJSON {
		v.all = append(v.all, found)
		return nil
	}
	fmt.Fprint(v.Out, apply.WriteOffNotes(found.WrittenOff))
	if found.Valid {
		checked := strings.Join([]string{
			cli.Count(found.Lines, "line"), cli.Count(found.Checked.Events, "event ID"), cli.Count(found.Checked.IndexRows, "index row"),
			cli.Count(found.Checked.Budgets, "budget"), cli.Count(found.Checked.Sums, "usage total"), cli.Count(found.Checked.Statements, "statement"),
		}, ", ")
		_, err := fmt.Fprintf(v.Out, "%s: The ledger passed verification. Checked: %s%s.\n", cli.Visible(found.Account), checked,
			creditsChecked(found.Checked)+unchecked(found))
		return err
	}
	if err := cli.WriteTable(v.Out, faultColumns, found.Faults); err != nil {
		return err
	}
	_, err := fmt.Fprintf(v.Out, "%s: The ledger FAILED verification with %s. See the table above. Checked: %s%s.\n", cli.Visible(found.Account),
		cli.Count(found.FaultCount, "fault"), cli.Count(found.Lines, "line"), unchecked(found))
	return err
}

// unchecked says what could not be checked.
func unchecked(v *client.LedgerVerification) string {
	u := v.Unchecked
	if u.Budgets+u.Sums+u.Statements == 0 {
		return ""
	}
	why := "lines that have no hash"
	if v.DroppedThrough > 0 {
		why = fmt.Sprintf("ledger lines that were deleted after the retention period (lines 1 to %d)", v.DroppedThrough)
	}
	if len(v.WrittenOff) > 0 {
		why = "lines that were deleted or written off as lost"
	}
	return fmt.Sprintf(". Another %s, %s and %s were not checked, because they depend on %s", cli.Count(u.Budgets, "budget"), cli.Count(u.Sums, "usage total"),
		cli.Count(u.Statements, "statement"), why)
}

// End prints the rest, and returns an error if anything was wrong.
func (v *Verification) End() error {
	if v.Format == cli.OutputJSON {
		var err error
		if v.single && len(v.all) == 1 {
			err = cli.WriteJSON(v.Out, v.all[0])
		} else {
			err = cli.WriteJSON(v.Out, client.List[*client.LedgerVerification]{Items: v.all})
		}
		if err != nil {
			return err
		}
	}
	if len(v.wrong) > 0 {
		return message.New("The ledger of %s failed verification with %s.", cli.Visible(strings.Join(v.wrong, ", ")), cli.Count(v.faults, "fault"))
	}
	return nil
}

package ctl

import (
	"context"
	"fmt"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// reconcileCmd compares the ledger with a provider's bill; docs/ledger.md is its manual.
type reconcileCmd struct {
	Account     string   `arg:"" help:"ID of the account."`
	ProviderCSV []string `name:"provider-csv" required:"" sep:"none" help:"The provider's bill, CSV or .xlsx. Several files are added together; - reads standard input." placeholder:"FILE"`

	Provider     []string `help:"Compare the bill only with calls to this provider; repeatable. Calls with no recorded provider also count if their model is on the bill. Default: all calls." env:"-" placeholder:"ID"`
	Map          []string `help:"Map a field to a column of the bill. For example, cost=Amount reads costs from the column Amount. Fields: date, end (the end date), model, cost, currency, or a metric's ID. Not needed for OpenAI, Anthropic, OpenRouter, Azure, AWS, Google or FOCUS files." placeholder:"KEY=COLUMN"`
	Delimiter    string   `help:"CSV delimiter to try first: ${enum}. If it does not fit the header row, the others are tried." enum:"comma,semicolon,tab" default:"comma"`
	DateFormat   string   `help:"Format of the bill's dates, such as DD.MM.YYYY. Not needed for ISO 8601 dates." placeholder:"FORM"`
	Decimal      string   `help:"Decimal separator, if the file's numbers are ambiguous: point or comma." placeholder:"point|comma"`
	ExchangeRate []string `help:"What one unit of the bill's currency is worth in USD, such as EUR=1.08." placeholder:"CURRENCY=USD"`
	CostUnit     string   `help:"Unit of the costs in the bill: ${enum}." enum:"usd,cent,micro,nano" default:"usd"`
	Timezone     string   `help:"Time zone of the dates in the provider's bill." default:"UTC" placeholder:"ZONE"`

	Alias  []string `sep:"none" help:"Treat all models that match PATTERN as a single model called NAME, in both the bill and the ledger. If a model matches several patterns, the first matching pattern applies." placeholder:"PATTERN=NAME"`
	Only   []string `help:"Compare only models that match one of these patterns, such as gpt-*." placeholder:"PATTERN"`
	Where  []string `sep:"none" help:"Read only the rows of the bill in which the given column has the given value." placeholder:"COLUMN=VALUE"`
	Entity string   `help:"Compare only what was charged to this entity and its descendants." placeholder:"ID"`
	From   date     `help:"Only from this day on, in the provider's time zone." placeholder:"DATE"`
	To     date     `help:"Only before this day." placeholder:"DATE"`

	Tolerance       string `help:"Allowed difference in cost per model and day, in dollars." default:"0" placeholder:"USD"`
	AmountTolerance string `help:"Allowed difference per model and day for other metrics, in the metric's unit." default:"0" placeholder:"N"`
	Differences     bool   `help:"Show only differences that exceed the tolerance."`
	Lines           int    `help:"For each difference, also list up to N of the related ledger lines." placeholder:"N"`

	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table, json or csv." env:"BURSAR_OUTPUT" enum:"table,json,csv" default:"table"`
	cli.TokenFlags
}

// Help is shown below the flags' summary.
func (*reconcileCmd) Help() string {
	return "The exit code is 1 if any model differs by more than the tolerance on any day, and 2 if the bill cannot be read."
}

// date is a day without a time zone.
type date struct{ time.Time }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *date) UnmarshalText(b []byte) (err error) {
	if d.Time, err = time.Parse(time.DateOnly, string(b)); err != nil {
		return message.New("%q is not a date. Write it as 2026-01-31.", b)
	}
	return nil
}

// Run reads the whole bill before it asks the cluster for anything.
func (c *reconcileCmd) Run(ctx context.Context, k *kong.Context) error {
	rc, err := c.prepare()
	if err != nil {
		return cli.UsageError{Err: err}
	}
	return cli.WithAdmin(c.Admin, &c.TokenFlags, c.Output, k, func(s *cli.Conn) error {
		rc.conn, rc.progress = s, cli.NewProgress(k.Stderr)
		defer rc.progress.Done()
		for _, name := range c.ProviderCSV {
			if err := rc.bill(ctx, name); err != nil {
				return err
			}
		}
		rc.progress.Done()
		for _, b := range rc.bills {
			for _, note := range b.Notes {
				if c.Output != cli.OutputJSON { // which has them itself
					fmt.Fprintf(k.Stderr, "%s: %s\n", cli.Visible(b.File), cli.Visible(note))
				}
			}
		}
		if err := rc.ours(ctx); err != nil {
			return err
		}
		if err := rc.guesses(ctx); err != nil {
			return err
		}
		rc.progress.Done()
		return rc.print(ctx)
	})
}

// comparison is one run of the command.
type comparison struct {
	conn *cli.Conn
	cmd  *reconcileCmd
	*bill.Comparison
	bills    []readBill
	guessed  map[string]map[string]int // events by basis and capability
	progress *cli.Progress
}

// readBill says how a file was read.
type readBill struct {
	File   string   `json:"file"`
	Format string   `json:"format"`
	Rows   int      `json:"rows"`
	Notes  []string `json:"notes,omitempty"` // what was skipped, and what to check

	summary *bill.Summary
}

// prepare reads the flags.
func (c *reconcileCmd) prepare() (*comparison, error) {
	settings := bill.Settings{
		Map: c.Map, Where: c.Where, ExchangeRates: c.ExchangeRate, Aliases: c.Alias, Only: c.Only,
		Delimiter: c.Delimiter, DateFormat: c.DateFormat, Decimal: c.Decimal, CostUnit: c.CostUnit, Timezone: c.Timezone,
		Tolerance: c.Tolerance, AmountTolerance: c.AmountTolerance,
	}
	work, wrong := settings.Comparison()
	if wrong != nil {
		return nil, fmt.Errorf("%s: %w", wrong.Flag, wrong.Err)
	}
	rc, days := &comparison{cmd: c, Comparison: work}, work.Sheet.Days
	rc.Sheet.Coverage.Providers = c.Provider
	if !c.From.IsZero() {
		rc.Sheet.From = days.Date(c.From.Time)
	}
	if !c.To.IsZero() {
		rc.Sheet.To = days.Date(c.To.Time)
	}
	if !c.From.IsZero() && !c.To.IsZero() && rc.Sheet.To <= rc.Sheet.From {
		return nil, message.New("--to must be after --from.")
	}
	if c.Lines < 0 || c.Lines > 0 && c.Output == cli.OutputCSV {
		return nil, message.New("--lines needs a positive number, and table or JSON output. Correct the number or -o, or leave out --lines.")
	}
	return rc, nil
}

// bill adds a file to the sheet.
func (rc *comparison) bill(ctx context.Context, name string) error {
	in, err := cli.OpenBytes(name)
	if err != nil {
		return err
	}
	defer in.Close()
	rc.progress.Step("Reading %s", name)
	rc.Read.Units = func(capability string) (int, error) {
		return remoteLedger{rc}.Decimals(ctx, capability)
	}
	rows := 0
	read, err := bill.Read(in, &rc.Read, func(row *bill.Row, columns []bill.Column) error {
		rows++
		return rc.Sheet.Bill(row, columns)
	})
	if err != nil {
		return cli.UsageError{Err: fmt.Errorf("%s: %w", name, err)}
	}
	for _, earlier := range rc.bills {
		if err := read.CheckOverlap(earlier.summary, earlier.File, &rc.Sheet.Days); err != nil {
			return cli.UsageError{Err: fmt.Errorf("%s: %w", name, err)}
		}
	}
	rc.bills = append(rc.bills, readBill{File: name, Format: read.Format, Rows: rows, Notes: read.Notes, summary: read})
	return nil
}

// ours adds the ledger's amounts.
func (rc *comparison) ours(ctx context.Context) error {
	account, err := rc.conn.Account(ctx, rc.cmd.Account)
	if err != nil {
		return err
	}
	if _, _, ok := rc.Sheet.Span(); !ok {
		return cli.UsageError{Err: message.New("The bill has no rows to compare. Check that the file has data, and that any --from and --to dates cover the bill's period.")}
	}
	if err := rc.Sheet.AddLedger(ctx, remoteLedger{rc}, cli.AccountZone(account)); err != nil {
		return err
	}
	rc.progress.Done()
	for _, note := range rc.Sheet.ProviderNotes() {
		fmt.Fprintf(rc.conn.Warnings, "warning: %s\n", note)
	}
	return nil
}

package ctl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/period"
)

// reconcileCmd compares the ledger with a provider's bill; docs/statements.md is its manual.
type reconcileCmd struct {
	Account     string   `arg:"" help:"ID of the account."`
	ProviderCSV []string `name:"provider-csv" required:"" sep:"none" help:"The provider's bill, CSV or .xlsx; several files add up; - reads standard input." placeholder:"FILE"`

	Map          []string `help:"Which columns hold what: date, model, cost, currency, end, or the id of a capability. Not needed for the exports of OpenAI, Anthropic, OpenRouter, Azure, AWS, Google and FOCUS." placeholder:"KEY=COLUMN"`
	Delimiter    string   `help:"Delimiter to try first: ${enum}. The header decides." enum:"comma,semicolon,tab" default:"comma"`
	DateFormat   string   `help:"Form of dates that are not ISO 8601, such as DD.MM.YYYY." placeholder:"FORM"`
	Decimal      string   `help:"Decimal separator, if the numbers leave it open: point or comma." placeholder:"point|comma"`
	ExchangeRate []string `help:"What one unit of the bill's currency is worth in USD, such as EUR=1.08." placeholder:"CURRENCY=USD"`
	CostUnit     string   `help:"What a cost of 1 in the bill is: ${enum}." enum:"usd,cent,micro,nano" default:"usd"`
	Timezone     string   `help:"Time zone of the provider's days." default:"UTC" placeholder:"ZONE"`

	Alias  []string `sep:"none" help:"Compare models that match PATTERN, in the bill and the ledger, under NAME. The first match applies." placeholder:"PATTERN=NAME"`
	Only   []string `help:"Compare only models that match one of these." placeholder:"PATTERN"`
	Where  []string `sep:"none" help:"Read only rows of the bill with this value in the column." placeholder:"COLUMN=VALUE"`
	Entity string   `help:"Compare only what was charged to this entity and its descendants." placeholder:"ID"`
	From   date     `help:"Only from this day on, in the provider's time zone." placeholder:"DATE"`
	To     date     `help:"Only before this day." placeholder:"DATE"`

	Tolerance       string `help:"USD by which a day's model may differ." default:"0" placeholder:"USD"`
	AmountTolerance string `help:"The same for amounts other than cost, in the capability's unit." default:"0" placeholder:"N"`
	Differences     bool   `help:"Show only what differs by more than that."`
	Lines           int    `help:"Show up to N ledger lines behind each difference." placeholder:"N"`

	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"table, json or csv." env:"BURSAR_OUTPUT" enum:"table,json,csv" default:"table"`
	TokenFlags
}

// Help is shown below the flags' summary.
func (*reconcileCmd) Help() string {
	return "The exit code is 1 if a day's model differs by more than the tolerance, 2 if the bill cannot be read."
}

// date is a day without a time zone.
type date struct{ time.Time }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *date) UnmarshalText(b []byte) (err error) {
	if d.Time, err = time.Parse(time.DateOnly, string(b)); err != nil {
		return fmt.Errorf("%q is not a date such as 2026-01-31", b)
	}
	return nil
}

// errDiffers makes the command exit with 1. It is the result of the comparison, and no failure.
var errDiffers = errors.New("ledger and bill differ")

// Run reads the whole bill before it asks the cluster for anything.
func (c *reconcileCmd) Run(ctx context.Context, k *kong.Context) error {
	rc, err := c.prepare()
	if err != nil {
		return UsageError{err}
	}
	return withAdmin(c.Admin, &c.TokenFlags, c.Output, k, func(s *Conn) error {
		rc.Conn, rc.progress = s, NewProgress(k.Stderr)
		defer rc.progress.Done()
		for _, name := range c.ProviderCSV {
			if err := rc.bill(ctx, name); err != nil {
				return err
			}
		}
		rc.progress.Done()
		for _, b := range rc.bills {
			for _, note := range b.Notes {
				if c.Output != OutputJSON { // which has them itself
					fmt.Fprintf(k.Stderr, "%s: %s\n", visible(b.File), visible(note))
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
	*Conn
	cmd      *reconcileCmd
	read     bill.Options
	sheet    bill.Sheet
	allowed  bill.Tolerance
	bills    []readBill
	guessed  map[string]map[string]int // events by basis and capability
	progress *Progress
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
	zone, err := period.Location(c.Timezone)
	if err != nil {
		return nil, fmt.Errorf("--timezone: %w", err)
	}
	days := bill.Calendar{Zone: zone, Day: period.Newest().Zone(c.Timezone).Day}
	rc := &comparison{cmd: c, read: bill.Options{
		Days: days, Shift: bill.Shifts[c.CostUnit],
		Comma: bill.Commas[c.Delimiter],
	}}
	rc.sheet.Days = days
	rc.sheet.Names.Only = c.Only
	if !c.From.IsZero() {
		rc.sheet.From = days.Date(c.From.Time)
	}
	if !c.To.IsZero() {
		rc.sheet.To = days.Date(c.To.Time)
	}
	if !c.From.IsZero() && !c.To.IsZero() && rc.sheet.To <= rc.sheet.From {
		return nil, errors.New("--to: must be after --from")
	}
	if len(c.Map) > 0 {
		if rc.read.Map, err = bill.ParseMapping(c.Map); err != nil {
			return nil, fmt.Errorf("--map: %w", err)
		}
	}
	if c.DateFormat != "" {
		if rc.read.Layout, err = bill.DateLayout(c.DateFormat); err != nil {
			return nil, fmt.Errorf("--date-format: %w", err)
		}
	}
	if rc.read.Decimal = bill.Decimals[c.Decimal]; rc.read.Decimal == 0 && c.Decimal != "" {
		return nil, errors.New("--decimal: must be point or comma")
	}
	if rc.read.Rates, err = bill.ParseRates(c.ExchangeRate); err != nil {
		return nil, fmt.Errorf("--exchange-rate: %w", err)
	}
	for _, text := range c.Alias {
		a, err := bill.ParseAlias(text)
		if err != nil {
			return nil, fmt.Errorf("--alias: %w", err)
		}
		rc.sheet.Names.Aliases = append(rc.sheet.Names.Aliases, a)
	}
	for _, text := range c.Where {
		w, err := bill.ParseEqual(text)
		if err != nil {
			return nil, fmt.Errorf("--where: %w", err)
		}
		rc.read.Where = append(rc.read.Where, w)
	}
	for _, t := range []struct {
		flag, text string
		into       *bill.Amount
	}{{"--tolerance", c.Tolerance, &rc.allowed.Cost}, {"--amount-tolerance", c.AmountTolerance, &rc.allowed.Other}} {
		if *t.into, err = bill.ParseAmount(t.text, 0); err != nil {
			return nil, fmt.Errorf("%s: %q %w", t.flag, t.text, err)
		}
		if t.into.Sign() < 0 {
			return nil, fmt.Errorf("%s: must not be negative", t.flag)
		}
	}
	if c.Lines < 0 || c.Lines > 0 && c.Output == outputCSV {
		return nil, errors.New("--lines: a number of lines, for --output table or json")
	}
	return rc, nil
}

// bill adds a file to the sheet.
func (rc *comparison) bill(ctx context.Context, name string) error {
	in, err := openBytes(name)
	if err != nil {
		return err
	}
	defer in.Close()
	rc.progress.Step("Reading %s", name)
	rc.read.Units = func(capability string) (int, error) {
		known, err := rc.capability(ctx, capability)
		return known.Decimals, err
	}
	rows := 0
	read, err := bill.Read(in, &rc.read, func(row *bill.Row, columns []bill.Column) error {
		rows++
		return rc.sheet.Bill(row, columns)
	})
	if err != nil {
		return UsageError{fmt.Errorf("%s: %w", name, err)}
	}
	for _, earlier := range rc.bills {
		if read.Repeats(earlier.summary) {
			return UsageError{fmt.Errorf("%s has the same rows as %s and would count twice: give the bill once", name, earlier.File)}
		}
		if warning := read.Overlap(earlier.summary, earlier.File, &rc.sheet.Days); warning != "" {
			read.Notes = append(read.Notes, warning)
		}
	}
	rc.bills = append(rc.bills, readBill{File: name, Format: read.Format, Rows: rows, Notes: read.Notes, summary: read})
	return nil
}

// ours adds the ledger's amounts. If an hour of the account lies within one day of the provider, it
// uses the cluster's sum for that hour. If a day of the provider begins within the hour, it reads
// the hour line by line. So the result is exact for time zones that are half an hour apart, too.
func (rc *comparison) ours(ctx context.Context) error {
	account, err := rc.Account(ctx, rc.cmd.Account)
	if err != nil {
		return err
	}
	from, to, ok := rc.sheet.Span()
	if !ok {
		return UsageError{errors.New("no row of the bill is compared")}
	}
	zone := accountZone(account)
	first, _ := zone.Period(fsm.EveryHour, from)
	split := map[int64]int64{} // start → end of each hour in which a day begins
	f := client.UsageFilter{
		Bucket: "hour", GroupBy: []string{"model"}, Entity: rc.cmd.Entity,
		From: time.UnixMilli(first), To: time.UnixMilli(to),
	}
	seen := int64(0)
	for sum, err := range rc.Usage(ctx, rc.cmd.Account, f) {
		if err != nil {
			return err
		}
		start := sum.Bucket.UnixMilli()
		if start != seen {
			rc.progress.Step("Adding up %s", sum.Bucket.Format(time.RFC3339))
			seen = start
		}
		_, end := zone.Period(fsm.EveryHour, start)
		if _, dayEnds := rc.sheet.Days.Day(start); end > dayEnds {
			split[start] = end
			continue
		}
		if err := rc.add(ctx, start, sum.Group["model"], sum.Usage); err != nil {
			return err
		}
	}
	return rc.split(ctx, split)
}

// split adds the lines of hours in which days of the provider begin. hours maps their start to
// their end.
func (rc *comparison) split(ctx context.Context, hours map[int64]int64) error {
	starts := slices.Sorted(maps.Keys(hours))
	for _, start := range starts {
		rc.progress.Step("Reading the lines of %s", time.UnixMilli(start).UTC().Format(time.RFC3339))
		f := client.LedgerFilter{Entity: rc.cmd.Entity, From: time.UnixMilli(start), To: time.UnixMilli(hours[start])}
		for l, err := range rc.StreamLedger(ctx, rc.cmd.Account, f) {
			if err != nil {
				return err
			}
			for model, usage := range l.UsageByModel() {
				if err := rc.add(ctx, l.At.UnixMilli(), &model, usage); err != nil {
					return err
				}
			}
		}
	}
	if len(starts) == 0 {
		return nil
	}
	// Asked after the lines were read, so that it includes lines that were dropped meanwhile.
	kept, err := rc.Retention(ctx, rc.cmd.Account)
	if err != nil {
		return err
	}
	if until := kept.DroppedUntil; until != nil && starts[0] <= until.UnixMilli() {
		_, day := rc.sheet.Days.Day(starts[0])
		return fmt.Errorf("%s begins in the middle of an hour of the account's time zone, so it needs that hour's ledger lines, and retention has "+
			"dropped those until %s; compare later days with --from",
			rc.sheet.Days.Label(day), until.UTC().Format(time.RFC3339))
	}
	return nil
}

// add adds amounts of ours at a moment.
func (rc *comparison) add(ctx context.Context, at int64, model *string, usage map[string]int64) error {
	for capability, n := range usage {
		if !rc.sheet.Compares(capability) {
			continue
		}
		known, err := rc.capability(ctx, capability)
		if err == nil {
			err = rc.sheet.Ours(at, text(model), capability, n, known.Decimals)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

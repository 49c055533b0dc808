package ctl

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/amount"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// ComparedDoc is the command's JSON. Amounts are exact decimals in the capability's unit, as text.
type ComparedDoc struct {
	Account  string         `json:"account"`
	Entity   *string        `json:"entity"`
	Timezone string         `json:"timezone"` // of the days
	Bills    []readBill     `json:"bills"`
	LeftOut  leftOut        `json:"left_out"`
	Items    []comparedLine `json:"items"`
	Totals   []comparedLine `json:"totals"`
	Guessed  []guessedDoc   `json:"guessed"`
	Beyond   int            `json:"beyond_tolerance"`
}

// leftOut is the part of the bills that was not compared.
type leftOut struct {
	Rows int    `json:"rows"`
	USD  string `json:"usd"`
}

// comparedLine is one comparison, or, without a day, a total.
type comparedLine struct {
	Day        string              `json:"day,omitempty"`
	From       *time.Time          `json:"from,omitempty"`
	To         *time.Time          `json:"to,omitempty"`
	Model      *string             `json:"model,omitempty"`
	Capability string              `json:"capability"`
	Ours       string              `json:"ours"`
	Theirs     string              `json:"theirs"`
	Difference string              `json:"difference"`
	Guessed    string              `json:"guessed,omitempty"` // the part of ours that nobody has told
	Note       string              `json:"note"`
	Ledger     []string            `json:"ledger,omitempty"` // command lines that list what is behind ours
	Lines      []client.LedgerLine `json:"lines,omitempty"`
}

var comparedColumns = []cli.Column[comparedLine]{
	{Title: "DAY", Cell: func(l comparedLine) string { return l.Day }},
	{Title: "MODEL", Cell: func(l comparedLine) string { return cli.TextOf(l.Model) }},
	{Title: "METRIC", Cell: func(l comparedLine) string { return l.Capability }},
	{Title: "OURS", Number: true, Cell: func(l comparedLine) string { return l.Ours }},
	{Title: "THEIRS", Number: true, Cell: func(l comparedLine) string { return l.Theirs }},
	{Title: "DIFFERENCE", Number: true, Cell: func(l comparedLine) string { return l.Difference }},
	{Title: "NOTE", Cell: func(l comparedLine) string { return l.Note }},
}

// print writes the comparison. It returns an error, and so the exit code 1, if a row is beyond the tolerance.
func (rc *comparison) print(ctx context.Context) error {
	lines, totals := rc.Sheet.Lines(&rc.Allowed)
	left := rc.Sheet.LeftOut()
	doc := ComparedDoc{
		Account: rc.cmd.Account, Entity: cli.NonEmpty(rc.cmd.Entity), Timezone: rc.cmd.Timezone, Bills: rc.bills,
		LeftOut: leftOut{left.Rows, left.Cost.Text(amount.MoneyDecimals)}, Items: []comparedLine{}, Totals: []comparedLine{}, Guessed: []guessedDoc{},
	}
	shown := ""
	for i := range lines {
		l := &lines[i]
		if !l.Within {
			doc.Beyond++
		} else if rc.cmd.Differences {
			continue
		}
		item := rc.line(ctx, l)
		if group := item.Day + " " + l.Model; !l.Within && rc.cmd.Lines > 0 && group != shown { // once, whatever of it differs
			var err error
			shown = group
			if item.Lines, err = rc.behind(ctx, l); err != nil {
				return err
			}
		}
		doc.Items = append(doc.Items, item)
	}
	for i := range totals {
		t := &totals[i]
		total := comparedLine{Day: "total", Capability: t.Capability}
		rc.amounts(ctx, &total, &t.Ours, &t.Theirs, &t.Difference)
		if t.Beyond > 0 {
			total.Note = fmt.Sprintf("%d differ", t.Beyond)
		}
		doc.Totals = append(doc.Totals, total)
		if g := rc.guessedOf(t); g != nil {
			doc.Guessed = append(doc.Guessed, *g)
		}
	}
	if err := rc.write(ctx, &doc); err != nil {
		return err
	}
	if doc.Beyond > 0 {
		return message.New("The ledger and the bill differ by more than the tolerance in %d of %d lines.", doc.Beyond, len(lines))
	}
	return nil
}

func (rc *comparison) write(ctx context.Context, doc *ComparedDoc) error {
	switch rc.conn.Format {
	case cli.OutputJSON:
		for i := range doc.Totals {
			doc.Totals[i].Day = ""
		}
		return cli.WriteJSON(rc.conn.Out, doc)
	case cli.OutputCSV:
		return writeComparedCSV(rc.conn.Out, slices.Concat(doc.Items, doc.Totals))
	}
	if err := cli.WriteTable(rc.conn.Out, comparedColumns, slices.Concat(doc.Items, doc.Totals)); err != nil {
		return err
	}
	if doc.LeftOut.Rows > 0 {
		fmt.Fprintf(rc.conn.Out, "\n--only, --from or --to excluded %s of the bill (%s USD) from the comparison.\n", cli.Count(doc.LeftOut.Rows, "row"),
			doc.LeftOut.USD)
	}
	rc.writeGuesses(doc.Guessed)
	return rc.writeBehind(ctx, doc.Items)
}

// writeBehind prints for each difference the command that lists its lines, and the first lines if
// the user wants them.
func (rc *comparison) writeBehind(ctx context.Context, items []comparedLine) error {
	shown := ""
	for _, l := range items {
		heading := l.Day + " " + cli.Visible(cli.TextOf(l.Model))
		if len(l.Ledger) == 0 || heading == shown {
			continue
		}
		shown = heading
		fmt.Fprintf(rc.conn.Out, "\n%s:\n  %s\n", heading, strings.Join(l.Ledger, "\n  "))
		if len(l.Lines) == 0 {
			continue
		}
		rows := cli.Mapped(l.Lines, func(l client.LedgerLine) ledgerRow {
			return ledgerRow{LedgerLine: l, usage: usageText(ctx, rc.conn, l.Usage)}
		})
		if err := cli.WriteTable(rc.conn.Out, ledgerColumns, rows); err != nil {
			return err
		}
	}
	return nil
}

// line states a comparison.
func (rc *comparison) line(ctx context.Context, l *bill.Line) comparedLine {
	from, to := time.UnixMilli(l.Day).UTC(), time.UnixMilli(l.End).UTC()
	out := comparedLine{Day: rc.Sheet.Days.Label(l.Day), From: &from, To: &to, Model: cli.NonEmpty(l.Model), Capability: l.Capability}
	rc.amounts(ctx, &out, &l.Ours, &l.Theirs, &l.Difference)
	if l.Guessed.Sign() != 0 {
		out.Guessed = l.Guessed.Text(decimalsOf(l.Capability))
	}
	switch {
	case !l.Within && l.OnlyOurs:
		out.Note = "only ours"
	case !l.Within && l.OnlyTheirs:
		out.Note = "only theirs"
	case !l.Within:
		out.Note = "differs"
	case l.Difference.Sign() != 0:
		out.Note = "within tolerance"
	}
	if !l.Within {
		for _, name := range l.OurNames {
			out.Ledger = append(out.Ledger, rc.ledgerCommand(name, from, to))
		}
	}
	return out
}

func (rc *comparison) amounts(ctx context.Context, out *comparedLine, ours, theirs, difference *bill.Amount) {
	decimals := decimalsOf(out.Capability)
	out.Ours, out.Theirs, out.Difference = ours.Text(decimals), theirs.Text(decimals), difference.Text(decimals)
}

// decimalsOf returns how many decimals amounts of a capability are shown with at least.
func decimalsOf(capability string) int {
	if capability == schema.CapUSD {
		return amount.MoneyDecimals
	}
	return 0
}

// ledgerCommand returns a command that lists the lines of a model in a span of time. There is no
// filter for lines without a model; for those it lists all lines of the span.
func (rc *comparison) ledgerCommand(model string, from, to time.Time) string {
	pattern := "ledger list %s --from %s --to %s"
	values := []string{rc.cmd.Account, from.Format(time.RFC3339), to.Format(time.RFC3339)}
	if model != "" {
		pattern += " --model %s"
		values = append(values, model)
	}
	if rc.cmd.Entity != "" {
		pattern += " --entity %s"
		values = append(values, rc.cmd.Entity)
	}
	return input.Command(pattern+" --oldest-first --limit 0", values...)
}

// behind reads the first lines of ours behind a difference.
func (rc *comparison) behind(ctx context.Context, l *bill.Line) (lines []client.LedgerLine, err error) {
	for _, name := range l.OurNames {
		f := client.LedgerFilter{
			Model: name, Entity: rc.cmd.Entity, From: time.UnixMilli(l.Day), To: time.UnixMilli(l.End), OldestFirst: true,
		}
		for line, err := range rc.conn.Ledger(ctx, rc.cmd.Account, f) {
			if err != nil {
				return nil, err
			}
			if len(lines) == rc.cmd.Lines {
				return lines, nil
			}
			if cli.TextOf(line.Model) == name && rc.compares(&line) {
				lines = append(lines, line)
			}
		}
	}
	return lines, nil
}

// writeComparedCSV writes a row a comparison, with models that no spreadsheet takes for formulas.
func writeComparedCSV(w io.Writer, lines []comparedLine) error {
	out := csv.NewWriter(w)
	out.Write([]string{"day", "model", "capability", "ours", "theirs", "difference", "note", "guessed"})
	for _, l := range lines {
		out.Write([]string{
			l.Day, statement.Inert(cli.TextOf(l.Model)), statement.Inert(l.Capability),
			l.Ours, l.Theirs, l.Difference,
			statement.Inert(l.Note), statement.Inert(l.Guessed),
		})
	}
	out.Flush()
	return out.Error()
}

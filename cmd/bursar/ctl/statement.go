package ctl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

type statementCmd struct {
	List     statementListCmd     `cmd:"" help:"List an account's finalized statements, latest first."`
	Show     statementShowCmd     `cmd:"" help:"Show a finalized statement, or write it as PDF, HTML, CSV or JSON."`
	Preview  statementPreviewCmd  `cmd:"" help:"Preview a statement without finalizing it."`
	Finalize statementFinalizeCmd `cmd:"" help:"Finalize a month's statement, so that it can no longer change. Usage that is reported late goes on the next statement."`
	Settings statementSettingsCmd `cmd:"" help:"Show or set an account's invoice settings, such as seller and buyer details, invoice numbers, currency, markups and tax."`
	Buyer    statementBuyerCmd    `cmd:"" help:"Show or set the name and address that an organization is billed under in statements."`
}

var statementColumns = []cli.Column[client.StatementHead]{
	{Title: "STATEMENT", Cell: func(s client.StatementHead) string { return cli.TextOf(s.ID) }},
	{Title: "NUMBER", Cell: func(s client.StatementHead) string { return cli.TextOf(s.Invoice.Number) }},
	{Title: "FINALIZED", Cell: func(s client.StatementHead) string { return cli.FormatTime(s.FinalizedAt) }},
	{Title: "LINES", Number: true, Cell: func(s client.StatementHead) string { return strconv.FormatUint(s.Lines.Count, 10) }},
	{Title: "TOTAL", Number: true, Cell: func(s client.StatementHead) string {
		return amountDue(&s.Invoice)
	}},
	{Title: "HASH", Cell: func(s client.StatementHead) string { return s.Lines.Hash[:min(len(s.Lines.Hash), 12)] }},
}

type statementListCmd struct{ accountArg }

func (c *statementListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, statementColumns).All(s.Statements(ctx, c.Account))
	})
}

// documentFlags choose the format of a statement and where to write it.
type documentFlags struct {
	Format string   `help:"Output format: table, json, csv, html, pdf or focus (the FinOps FOCUS format)." enum:"table,json,csv,html,pdf,focus" default:"table"`
	Out    string   `short:"o" help:"File to write; standard output if omitted." placeholder:"FILE"`
	Force  bool     `env:"-" help:"Overwrite the file if it exists."`
	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	cli.TokenFlags
}

// documentTypes are the content types of the formats that the server writes.
var documentTypes = map[string]string{"json": client.PlainJSON, "csv": client.CSV, "html": client.HTML, "pdf": client.PDF, "focus": client.FOCUS}

// write asks for a statement in the chosen format and writes it. It writes the whole file, or none.
func (f *documentFlags) write(k *kong.Context, ask func(s *cli.Conn, contentType string, w io.Writer) error) error {
	if f.Format == "pdf" && f.Out == "" && node.IsTerminal(k.Stdout) {
		return cli.UsageError{Err: message.New("A PDF cannot be written to a terminal. Name a file with -o, or redirect standard output.")}
	}
	if f.Format == "table" && documentTypes[f.Out] != "" { // other commands take the format from -o
		return cli.UsageError{Err: message.New("For this command, -o names the output file. To choose the format, use --format %s. To write a file with that name, use -o ./%[1]s.", f.Out)}
	}
	if f.Out != "" {
		if err := cli.NotThere(f.Out, f.Force); err != nil {
			return err
		}
	}
	return cli.WithAdmin(f.Admin, &f.TokenFlags, f.Format, k, func(s *cli.Conn) error {
		if f.Out == "" {
			return f.into(k.Stdout, s, ask)
		}
		return durable.WriteWhole(f.Out, func(file *os.File) error { return f.into(file, s, ask) })
	})
}

func (f *documentFlags) into(w io.Writer, s *cli.Conn, ask func(s *cli.Conn, contentType string, w io.Writer) error) error {
	if contentType := documentTypes[f.Format]; contentType != "" {
		return ask(s, contentType, w)
	}
	var answer bytes.Buffer
	if err := ask(s, client.PlainJSON, &answer); err != nil {
		return err
	}
	var decoded client.Statement
	if err := json.Unmarshal(answer.Bytes(), &decoded); err != nil {
		return err
	}
	zone, _ := s.ZoneOf(context.Background(), decoded.Account) // a time says its offset, so other rules are right, too
	return printStatement(w, &decoded, zone)
}

var statementTotalColumns = []cli.Column[client.StatementTotal]{
	{Title: "METRIC", Cell: func(t client.StatementTotal) string { return t.Capability }},
	{Title: "OPENING", Number: true, Cell: func(t client.StatementTotal) string { return cli.FormatAmount(t.Opening, t.Decimals) }},
	{Title: "USAGE", Number: true, Cell: func(t client.StatementTotal) string { return cli.FormatAmount(t.Usage, t.Decimals) }},
	{Title: "ADJUSTMENTS", Number: true, Cell: func(t client.StatementTotal) string { return cli.FormatAmount(t.Adjustments, t.Decimals) }},
	{Title: "TOTAL", Number: true, Cell: func(t client.StatementTotal) string { return cli.FormatAmount(t.Total, t.Decimals) }},
	{Title: "CLOSING", Number: true, Cell: func(t client.StatementTotal) string { return cli.FormatAmount(t.Closing, t.Decimals) }},
}

// statementRow is a row of usage or adjustments.
type statementRow struct {
	kind, entity, model, money string
	events                     int64
}

func statementRowColumns(currency string) []cli.Column[statementRow] {
	return []cli.Column[statementRow]{
		{Title: "KIND", Cell: func(r statementRow) string { return r.kind }},
		{Title: "ENTITY", Cell: func(r statementRow) string { return r.entity }},
		{Title: "MODEL", Cell: func(r statementRow) string { return r.model }},
		{Title: "EVENTS", Number: true, Cell: func(r statementRow) string { return strconv.FormatInt(r.events, 10) }},
		{Title: currency, Number: true, Cell: func(r statementRow) string { return r.money }},
	}
}

// printStatement prints what fits into a terminal: totals, and the money in each row.
func printStatement(w io.Writer, s *client.Statement, zone period.Zone) error {
	what := "Preview"
	if s.Final {
		what = "Statement " + cli.TextOf(s.ID)
	}
	if s.Invoice.Number != nil {
		what += ", invoice " + *s.Invoice.Number
	}
	local := func(t time.Time) string { return t.In(zone.Rules.Zone(s.Timezone).Location()).Format(time.RFC3339) }
	fmt.Fprintf(w, "%s of %s, %s to %s: %s\n\n", what, cmp.Or(s.EntityName, s.Account), local(s.From), local(s.To), amountDue(&s.Invoice))
	if err := cli.WriteTable(w, statementTotalColumns, s.Totals); err != nil {
		return err
	}
	money := func(usage map[string]int64) string {
		n, ok := usage[s.Invoice.Capability]
		if !ok {
			return ""
		}
		return cli.FormatAmount(n, s.Invoice.Decimals)
	}
	var rows []statementRow
	for _, u := range s.Usage {
		rows = append(rows, statementRow{"usage", grouped(u.Group, u.Entity), cli.TextOf(u.Model) + markupOf(u.Charge), money(u.Usage), u.Events})
	}
	for _, a := range s.Adjustments {
		kind := a.Kind
		if s.Invoice.InlineAdjustments {
			kind += " " + a.Period.In(zone.Rules.Zone(s.Timezone).Location()).Format(period.MonthOnly)
		}
		rows = append(rows, statementRow{kind, grouped(a.Group, a.Entity), cli.TextOf(a.Model) + markupOf(a.Charge), money(a.Usage), a.Events})
	}
	fmt.Fprintln(w)
	if err := cli.WriteTable(w, statementRowColumns(statement.CostUnit(&s.Invoice)), rows); err != nil {
		return err
	}
	if err := printPayable(w, s); err != nil {
		return err
	}
	if note := statement.UnpricedNote(s); note != "" {
		fmt.Fprintf(w, "\n%s\n", note)
	}
	_, err := fmt.Fprintf(w, "\nLedger records in this statement: %d, read up to line %d. For audits, their SHA-256 checksum is %s\n%s", s.Lines.Count,
		s.ThroughSeq, s.Lines.Hash, apply.WriteOffNotes(s.WrittenOff))
	return err
}

// amountDue returns what an invoice comes to.
func amountDue(i *client.Invoice) string {
	n := i.Total
	if i.Payable != nil {
		n = i.Payable.Due
	}
	return cli.FormatAmount(n, i.Decimals) + " " + i.Currency
}

func markupOf(c *client.RowCharge) string {
	if c == nil || c.Percent == "0" {
		return ""
	}
	return " (markup " + c.Percent + "%)"
}

func grouped(group, entity *string) string {
	if group == nil {
		return cli.TextOf(entity)
	}
	return cli.TextOf(group) + " / " + cli.TextOf(entity)
}

// printPayable prints the subtotals, and the lines that lead from them to the amount due.
func printPayable(w io.Writer, s *client.Statement) error {
	p := s.Invoice.Payable
	if p == nil {
		return nil
	}
	money := func(n int64) string { return cli.FormatAmount(n, s.Invoice.Decimals) }
	var rows [][4]string
	for _, t := range s.Subtotals {
		rows = append(rows, [4]string{cli.TextOf(t.Group), money(t.Cost), money(t.Markup), money(t.Amount)})
	}
	rows = append(rows, [4]string{"Rounding", "", "", money(p.Rounding)}, [4]string{"Net", money(s.Invoice.Total), money(p.Markup), money(p.Net)})
	if p.TaxRule != nil {
		rows = append(rows, [4]string{"Tax " + p.TaxRule.Percent + "%", "", "", money(p.Tax)})
	}
	total := "Amount due"
	if s.Entity != nil { // the account's invoice demands it
		total = "Total of this part"
	}
	rows = append(rows, [4]string{total, "", "", money(p.Due)})
	var columns []cli.Column[[4]string]
	titles := []string{"SUBTOTAL", "COST", "MARKUP", s.Invoice.Currency}
	if s.Invoice.ExchangeRate != "" {
		fmt.Fprintf(w, "\nExchange rate: %s\n", statement.ExchangeRate(&s.Invoice))
		unit := " (" + statement.CostUnit(&s.Invoice) + ")"
		titles[1], titles[2] = titles[1]+unit, titles[2]+unit
	}
	for i, title := range titles {
		columns = append(columns, cli.Column[[4]string]{Title: title, Number: i > 0, Cell: func(r [4]string) string { return r[i] }})
	}
	fmt.Fprintln(w)
	return cli.WriteTable(w, columns, rows)
}

type statementShowCmd struct {
	Account   string `arg:"" help:"ID of the account."`
	Statement string `arg:"" help:"The month, such as 2026-10."`
	Entity    string `help:"Show only the charges of this organization or other entity. Default: all charges that you have permission to see." placeholder:"ENTITY" env:"-"`
	documentFlags
}

func (c *statementShowCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.write(k, func(s *cli.Conn, contentType string, w io.Writer) error {
		return s.WriteStatementPart(ctx, c.Account, c.Statement, c.Entity, contentType, w)
	})
}

// layoutFlags say which lines share a row.
type layoutFlags struct {
	EntityType  string  `help:"Group rows by entities of this type." xor:"rows" placeholder:"TYPE"`
	Depth       *int    `help:"Group rows by the entities at this level of the account's hierarchy, where 1 is the top level. Give 0 to total the whole account." xor:"rows" placeholder:"N"`
	MergeModels *bool   `negatable:"" help:"Combine all models into one row."`
	GroupBy     *string `help:"Group the rows by a metadata field (metadata:KEY) or by a tag (subject:NAME). Give '' to turn this grouping off." placeholder:"GROUP"`
}

// layout returns the account's saved layout with what the flags change. It is nil if they change nothing.
func (f *layoutFlags) layout(ctx context.Context, s *cli.Conn, account string, of client.StatementPreview) (*client.StatementLayout, error) {
	if *f == (layoutFlags{}) {
		return nil, nil
	}
	layout, err := savedLayout(ctx, s, account, of)
	if f.EntityType != "" || f.Depth != nil {
		layout.EntityType = f.EntityType
		layout.Depth = f.Depth
	}
	layout.MergeModels = *cmp.Or(f.MergeModels, &layout.MergeModels)
	layout.GroupBy = *cmp.Or(f.GroupBy, &layout.GroupBy)
	return &layout, err
}

// savedLayout returns the layout of an account's settings. Somebody who reads only a part finds it in that part.
func savedLayout(ctx context.Context, s *cli.Conn, account string, part client.StatementPreview) (client.StatementLayout, error) {
	settings, err := s.InvoiceSettings(ctx, account)
	if cli.IsHidden(err) && part.Entity != "" {
		var text bytes.Buffer
		var statement client.Statement
		if err = s.WritePreview(ctx, account, part, "application/json", &text); err == nil {
			err = json.Unmarshal(text.Bytes(), &statement)
		}
		return statement.Layout, err
	}
	return *cmp.Or(settings.Layout, &client.StatementLayout{}), err
}

type statementPreviewCmd struct {
	Account string     `arg:"" help:"ID of the account."`
	Month   string     `arg:"" optional:"" help:"The month, such as 2026-10. Default: the next month to be finalized."`
	From    cli.Moment `help:"Start time of a custom period to preview. Use this instead of giving a month." placeholder:"TIME"`
	To      cli.Moment `help:"With --from: preview up to this time, exclusive." placeholder:"TIME"`
	Entity  string     `help:"Preview only the part of the statement that is charged to this entity, such as an organization or a project." placeholder:"ENTITY"`
	layoutFlags
	documentFlags
}

func (c *statementPreviewCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.write(k, func(s *cli.Conn, contentType string, w io.Writer) error {
		warnOfInvoiceSettings(ctx, s, c.Account)
		p := client.StatementPreview{Month: c.Month, From: c.From.Time, To: c.To.Time, Entity: c.Entity}
		layout, err := c.layout(ctx, s, c.Account, p)
		if err != nil {
			return err
		}
		p.Layout = layout
		return s.WritePreview(ctx, c.Account, p, contentType, w)
	})
}

// warnOfInvoiceSettings prints the warnings of an account's invoice settings.
func warnOfInvoiceSettings(ctx context.Context, s *cli.Conn, account string) {
	settings, _ := s.InvoiceSettings(ctx, account) // an org's admin may read a part, but not the settings
	for _, w := range settings.Warnings {
		fmt.Fprintln(s.Warnings, "warning:", cli.Visible(w))
	}
}

type statementFinalizeCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Month   string `arg:"" optional:"" help:"The month, such as 2026-10. Default: the next month to be finalized."`
	Number  string `help:"Invoice number. Default: the account's next number." placeholder:"NUMBER"`

	OpeningBalance bool `help:"Start the account's statements with this month, and skip any earlier usage, such as a trial. The earlier months are never invoiced." env:"-"`
	AcceptUnpriced bool `help:"Finalize the month although it has calls without a price. The invoice charges nothing for them." env:"-"`

	layoutFlags
	documentFlags
}

// Help implements kong's HelpProvider.
func (*statementFinalizeCmd) Help() string {
	return `You can finalize a month 24 hours after it ends. To change this delay, use bursar statement settings.
Months must be finalized in order. If a month is already finalized, the command returns its existing statement.`
}

func (c *statementFinalizeCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.write(k, func(s *cli.Conn, contentType string, w io.Writer) error {
		layout, err := c.layout(ctx, s, c.Account, client.StatementPreview{})
		if err != nil {
			return err
		}
		asked := client.FinalizeStatement{Month: c.Month, Number: c.Number, Layout: layout, OpeningBalance: c.OpeningBalance, AcceptUnpriced: c.AcceptUnpriced}
		done, err := s.FinalizeStatement(ctx, c.Account, asked)
		if err != nil {
			return err
		}
		if err := s.WriteStatement(ctx, c.Account, cli.TextOf(done.ID), contentType, w); err != nil {
			show := input.Command("statement show %s %s", c.Account, cli.TextOf(done.ID))
			fmt.Fprintf(s.Warnings, "%s is finalized. Get it with `%s`.\n", cli.Visible(cli.TextOf(done.ID)), show)
			return err
		}
		return nil
	})
}

type statementSettingsCmd struct {
	Account string   `arg:"" help:"ID of the account."`
	File    string   `arg:"" optional:"" help:"YAML or JSON file with the settings to change, or - for standard input. Omit the file to print the current settings in the same format." placeholder:"FILE"`
	Admin   []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	cli.TokenFlags
	cli.ChangeFlags[client.InvoiceSettings]
}

// maxSettings is more bytes than any settings have.
const maxSettings = 1 << 20

func (c *statementSettingsCmd) Run(ctx context.Context, k *kong.Context) error {
	var settings client.InvoiceSettings
	var named []string
	if c.File == "" && cli.Replaces(k) {
		return cli.UsageError{Err: message.New("You gave --replace without a settings file. Name the file that has the new settings, or leave out --replace.")}
	}
	if c.File != "" {
		var err error
		if settings, named, err = readInvoiceSettings(c.File); err != nil {
			return cli.InFile(c.File, err)
		}
	}
	return cli.WithAdmin(c.Admin, &c.TokenFlags, cli.OutputJSON, k, func(s *cli.Conn) error {
		var err error
		if c.File == "" && len(c.Remove) == 0 {
			settings, err = s.InvoiceSettings(ctx, c.Account)
		} else {
			e := s.Changes.Edit
			e.Named = named
			e.Inspect = func(stored change.Object) error {
				e.Named = append(e.Named, outdatedSettings(stored, settings, named)...)
				return nil
			}
			settings, err = s.PutInvoiceSettings(ctx, c.Account, settings)
		}
		if err != nil {
			return err
		}
		return cli.WriteJSON(s.Out, settings)
	})
}

// outdatedSettings returns the stored fields that cannot stay beside those that a file names.
func outdatedSettings(stored change.Object, given client.InvoiceSettings, named []string) (fields []string) {
	if slices.Contains(named, "layout.entity_type") || slices.Contains(named, "layout.depth") { // rows go by one of them
		fields = append(fields, "layout.entity_type", "layout.depth")
	}
	changesCurrency := slices.Contains(named, "currency") && stored["currency"] != given.Currency
	changesMetric := slices.Contains(named, "capability") && stored["capability"] != given.Capability
	if changesCurrency || changesMetric {
		fields = append(fields, "exchange_rate")
	}
	return fields
}

// readInvoiceSettings also returns the fields that the file names.
func readInvoiceSettings(path string) (s client.InvoiceSettings, named []string, err error) {
	text, err := cli.ReadInput(path, maxSettings)
	if err != nil {
		return s, nil, err
	}
	var fields change.Object
	err = cmp.Or(input.YAMLAsJSON(text, &s), input.YAML(text, &fields))
	return s, cli.FieldsInFile(change.Of[client.InvoiceSettings](), fields), err
}

package ctl

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// Bounds of a vendor's file, which must fit into one request.
const (
	maxVendorFileBytes = 128 << 20
	maxUploadBytes     = 20 << 20 // a larger one is compressed
	maxLoginRows       = 20_000
)

// billRange is the flags that say what an import replaces.
type billRange struct {
	Account string     `required:"" help:"ID of the account." placeholder:"ID"`
	From    cli.Moment `help:"First day to import or clear. Imports default to the first day in the file." env:"-" placeholder:"DATE"`
	To      cli.Moment `help:"Day after the last day to import or clear. Imports default to the day after the last day in the file." env:"-" placeholder:"DATE"`
	Report  string     `help:"Name for this recurring bill. Use the same name each time you import it. If you have several workspaces with one vendor, use a different name for each. Default: the vendor's name." env:"-" placeholder:"ID"`
	DryRun  bool       `help:"Preview the result without changing anything. The preview includes the total cost and any budgets that would be exceeded."`
	cli.AdminFlags
}

type billImportCmd struct {
	Vendor string `arg:"" help:"Vendor that issued the bill. Bills from chatgpt, claude, copilot and cursor are recognized automatically. For any other vendor, give a name and use --map."`
	File   string `arg:"" optional:"" help:"The vendor's export, CSV or .xlsx; - reads standard input."`
	billRange

	Login        map[string]string `mapsep:"," env:"-" help:"Link a user in the bill to a Bursar member, such as ada-gh=ada@example.com. The link is saved for later imports. To remove a link, write nothing after the equals sign." placeholder:"LOGIN=EMAIL"`
	Logins       string            `env:"-" help:"Spreadsheet that links user names in the bill to members. It needs the columns 'login' and 'email'." placeholder:"FILE"`
	Map          []string          `help:"Map a field to a column of the file. For example, cost=Amount reads costs from the column Amount. Required fields: member, cost. Optional fields: date, model, currency." placeholder:"KEY=COLUMN"`
	Where        []string          `sep:"none" help:"Import only the rows in which the given column has the given value." placeholder:"COLUMN=VALUE"`
	DateFormat   string            `help:"Format of the file's dates, such as DD.MM.YYYY. Not needed for ISO 8601 dates." placeholder:"FORM"`
	Decimal      string            `help:"Decimal separator, if the file's numbers are ambiguous: point or comma." placeholder:"point|comma"`
	ExchangeRate []string          `help:"What one unit of the file's currency is worth in USD, such as EUR=1.08." placeholder:"CURRENCY=USD"`
	CostUnit     string            `help:"Unit of the costs in the file: ${enum}." enum:"usd,cent,micro,nano" default:"usd"`
	CreditPrice  string            `env:"-" help:"Price of one credit in dollars, for a ChatGPT export." placeholder:"USD"`
	Exempt       bool              `env:"-" negatable:"" help:"Show the imported costs in reports, but do not count them against any budget. Use this for seat fees, for example. Later imports with the same --report ID keep this setting."`
}

// Help is shown below the flags' summary.
func (*billImportCmd) Help() string {
	return "If you import the same days again with the same --report ID, the new costs replace the old ones. If any row is invalid, nothing is written."
}

func (c *billImportCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	if c.File == "" { // the only argument is the file
		c.File = c.Vendor
		c.Vendor = ""
	}
	x := client.BillImport{
		Vendor: c.Vendor, Map: c.Map, Where: c.Where, CreditPrice: c.CreditPrice, Exempt: cli.IfGiven(k, "exempt", &c.Exempt),
		DateFormat: c.DateFormat, Decimal: c.Decimal, ExchangeRates: c.ExchangeRate, CostUnit: c.CostUnit,
	}
	if first, _ := bill.DaysInName(filepath.Base(c.File)); first != "" { // nothing else of it is needed
		x.FileName = filepath.Base(c.File)
	}
	if x.File, err = encodeVendorFile(c.File); err != nil {
		return cli.UsageError{Err: err}
	}
	if x.Logins, err = readLogins(c.Logins); err != nil {
		return cli.UsageError{Err: fmt.Errorf("--logins: %w", err)}
	}
	maps.Copy(x.Logins, c.Login)
	err = c.book(ctx, k, x)
	if isAboutFile(err) {
		return cli.Explained{Text: err.Error() + "\n" + cli.ImportFlagsHint, Err: err}
	}
	return err
}

// isAboutFile reports whether the node, which reads an import's file, has refused that file.
func isAboutFile(err error) bool {
	problem, ok := errors.AsType[*client.Problem](err)
	return ok && len(problem.Errors) > 0 && problem.Errors[0].Field == "file"
}

func encodeVendorFile(name string) (string, error) {
	in, err := cli.OpenBytes(name)
	if err != nil {
		return "", err
	}
	defer in.Close()
	file, err := io.ReadAll(io.LimitReader(in, maxVendorFileBytes+1))
	if err != nil {
		return "", err
	}
	if len(file) > maxUploadBytes && len(file) <= maxVendorFileBytes {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(file) // a buffer takes all
		_ = w.Close()
		file = packed.Bytes()
	}
	switch {
	case len(file) == 0:
		return "", message.New("The file %s is empty.", name)
	case len(file) > maxUploadBytes:
		return "", message.New("%s is too large to import. The limit is %d MiB, and the file must compress to %d MiB or less. Export fewer days at a time from the vendor.", name, maxVendorFileBytes>>20, maxUploadBytes>>20)
	}
	return base64.StdEncoding.EncodeToString(file), nil
}

func readLogins(name string) (map[string]string, error) {
	logins := map[string]string{}
	if name == "" {
		return logins, nil
	}
	in, err := cli.OpenBytes(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	headings := []string{"login", "username"}
	sheet, err := bill.ReadTable(in, bill.TableOptions{Key: headings, MaxBytes: maxUploadBytes, MaxRows: maxLoginRows})
	if err != nil {
		return nil, err
	}
	login, errLogin := sheet.Column(headings...)
	email, errEmail := sheet.Column("email")
	if email < 0 {
		return nil, cmp.Or[error](errEmail, message.New("%s needs a column with the heading \"email\".", name))
	}
	for _, row := range sheet.Rows {
		if row.Cell(login) != "" && row.Cell(email) != "" {
			logins[row.Cell(login)] = row.Cell(email)
		}
	}
	return logins, errLogin
}

type billClearCmd struct {
	Vendor string `arg:"" help:"Vendor whose imported costs you want to reverse."`
	billRange
}

func (c *billClearCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.From.IsZero() || c.To.IsZero() {
		return cli.UsageError{Err: message.New("Give the days to clear with --from and --to.")}
	}
	return c.book(ctx, k, client.BillImport{Vendor: c.Vendor, Clear: true})
}

func (c *billRange) book(ctx context.Context, k *kong.Context, x client.BillImport) error {
	return c.With(k, func(s *cli.Conn) (err error) {
		x.Report, x.DryRun = c.Report, c.DryRun
		if x.From, err = dateOf(ctx, s, c.Account, "--from", c.From); err != nil {
			return err
		}
		if x.To, err = dateOf(ctx, s, c.Account, "--to", c.To); err != nil {
			return err
		}
		result, err := s.ImportBill(ctx, c.Account, x)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, result)
		}
		return c.print(s, &result)
	})
}

// dateOf returns the date at whose start a flag's time is, in an account's zone.
func dateOf(ctx context.Context, s *cli.Conn, account, flag string, m cli.Moment) (string, error) {
	if m.IsZero() {
		return "", nil
	}
	zone, err := s.ZoneOf(ctx, account)
	if start, _ := zone.Day(m.UnixMilli()); err == nil && start != m.UnixMilli() {
		err = cli.UsageError{Err: message.New("%s must be the start of a day in the account's time zone. Give a date, such as 2026-01-01.", flag)}
	}
	return m.In(zone.Location()).Format(time.DateOnly), err
}

func (c *billRange) print(s *cli.Conn, x *client.ImportedBill) error {
	printRows := func(title string, rows client.BillRows) {
		if rows.Count > 0 {
			fmt.Fprintf(s.Out, "%s (%d, %s):\n", title, rows.Count, dollars(rows.USD))
		}
		for _, r := range rows.Items {
			what := strings.TrimSpace(cmp.Or(r.Member, "no member") + " " + r.Day + " " + r.Model)
			fmt.Fprintf(s.Out, "  %s: %s\n", cli.Visible(what), dollars(r.USD))
		}
	}
	printRows("These people in the bill match no member, so their costs are charged to the account as a whole. Link them to members with --login", x.Unknown)
	printRows("Earlier rows that this import removes", x.Vanished)
	for _, note := range x.Notes {
		fmt.Fprintf(s.Out, "Note: %s\n", cli.Visible(note))
	}
	warnOfBooking(s, x.Stops, x.Warnings)
	if more := x.Stopped - len(x.Stops); more > 0 {
		fmt.Fprintf(s.Warnings, "warning: This import also exhausts %s.\n", cli.Count(more, "more budget"))
	}
	summary := fmt.Sprintf("%s for %s from %s to %s. The previous total for these days was %s. Rows: %d new, %d changed, %d unchanged, %d removed.",
		dollars(x.Total), x.Report, x.FirstDay, x.LastDay, dollars(x.Before), x.Added, x.Changed, x.Unchanged, x.Vanished.Count)
	if x.Exempt {
		summary += " These costs do not count against any budget."
	}
	form := "Booked %s\n"
	if c.DryRun {
		form = "Dry run: %s Nothing was written.\n"
	}
	_, err := fmt.Fprintf(s.Out, form, summary)
	return err
}

func warnOfBooking(s *cli.Conn, stops []client.StoppedBudget, warnings []string) {
	for _, b := range stops {
		who := cli.Visible(cmp.Or(b.Member, b.Entity))
		fmt.Fprintf(s.Warnings, "warning: With these costs, %[1]s has used %[2]s of a %[3]s budget (period: %[4]s). Further calls under this budget will be refused.\n", who, dollars(b.Used), dollars(b.Limit), b.Period)
	}
	for _, text := range warnings {
		fmt.Fprintf(s.Warnings, "warning: %s\n", cli.Visible(text))
	}
}

type billListCmd struct {
	Account string `required:"" help:"ID of the account." placeholder:"ID"`
	cli.AdminFlags
}

func (c *billListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, []cli.Column[client.BookedBill]{
			{Title: "REPORT", Cell: func(b client.BookedBill) string { return b.ID }},
			{Title: "VENDOR", Cell: func(b client.BookedBill) string { return b.Vendor }},
			{Title: "KNOWN THROUGH", Cell: func(b client.BookedBill) string { return b.KnownThrough }},
			{Title: "IMPORTED", Cell: func(b client.BookedBill) string { return cli.FormatTime(&b.ImportedAt) }},
			{Title: "UNFINISHED", Cell: func(b client.BookedBill) string { return b.Unfinished }},
		}).All(s.Bills(ctx, c.Account))
	})
}

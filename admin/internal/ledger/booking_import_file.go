package ledger

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Bounds of one import.
const (
	maxImportedBytes = 128 << 20 // that its file unpacks to
	maxImportedRows  = 250_000

	ifTooLarge = "Import fewer days at a time."
)

// billRow identifies what a bill has one line for.
type billRow struct {
	member, model string // no member: the account
	days          schema.Days
}

// person is whom a name stands for. The zero value is nobody.
type person struct {
	email  string
	member *people.Member
}

// personOf finds a member by their address, or by a login.
func (x *billImport) personOf(name string) person {
	name = strings.ToLower(name)
	p, known := x.persons[name]
	if known {
		return p
	}
	x.handlers.Machine().View(func(v *fsm.View) {
		members := people.Of(v)
		id, isGiven := x.logins[name]
		if !isGiven {
			id = cmp.Or(costreport.Of(v).MemberOfLogin(x.account, name), members.MemberNamed(x.account, name))
		}
		if m := cmp.Or(members.MemberByAnyAddress(x.account, name), members.Member(x.account, id)); m != nil {
			p = person{strings.ToLower(members.Email(x.account, m.ID)), m}
		}
	})
	x.persons[strings.Clone(name)] = p
	return p
}

// billSums adds up the rows of a file.
type billSums struct {
	*billImport
	isDated bool
	billed  map[billRow]int64
	unknown map[string]int64
	size    int64 // of all amounts without their signs, which bounds every sum

	outside                  int64 // the dollars of other days
	outsideRows, outsideLine int
}

// readFile returns the nano-dollars that the file bills for the import's days.
func (x *billImport) readFile(ctx context.Context) (map[billRow]int64, error) {
	x.out.Unknown = largestRows(nil)
	if x.in.Clear {
		return nil, x.settleDays(bill.Span{}, false)
	}
	options, err := x.readOptions()
	if err != nil {
		return nil, err
	}
	s := billSums{billImport: x, isDated: options.Map.Date != "", billed: map[billRow]int64{}, unknown: map[string]int64{}}
	if !s.isDated { // each of its rows has all of the days
		if err := x.settleDays(bill.Span{}, true); err != nil {
			return nil, err
		}
	}
	read, err := bill.Read(x.file(), &options, func(row *bill.Row, _ []bill.Column) error { return cmp.Or(ctx.Err(), s.add(row)) })
	if err != nil {
		return nil, cmp.Or[error](ctx.Err(), unreadableFile("file", err))
	}
	if s.isDated {
		if err := x.settleDays(read.Dates, false); err != nil {
			return nil, err
		}
	}
	x.out.Warnings = append(x.out.Warnings, read.Unused...)
	var unknown []client.BillRow
	for name, usd := range s.unknown {
		unknown = append(unknown, client.BillRow{Member: name, USD: usd})
	}
	x.out.Unknown, x.out.Notes = largestRows(unknown), read.Notes
	return s.billed, s.reportOutside()
}

func (x *billImport) readOptions() (_ bill.Options, err error) {
	in := x.in
	s := bill.Settings{
		Where: in.Where, DateFormat: in.DateFormat, Decimal: in.Decimal, CostUnit: in.CostUnit, ExchangeRates: in.ExchangeRates,
	}
	options, wrong := s.Options()
	if wrong != nil {
		return options, invalidSetting(wrong)
	}
	options.MaxBytes = maxImportedBytes
	options.IfTooLarge = ifTooLarge
	if options.Map, err = bill.VendorMapping(x.file(), &options, x.bill.Vendor, in.Map); err != nil {
		return options, api.InvalidField("map", "The column mapping is wrong. %v", err)
	}
	options.Expected = x.expectedDates()
	options.Units = func(string) (int, error) { return bill.CostDecimals, nil }
	options.CreditPrice, err = x.creditPrice(&options)
	return options, err
}

// creditPrice returns nil for a file whose costs are money.
func (x *billImport) creditPrice(o *bill.Options) (*bill.Amount, error) {
	switch given := x.in.CreditPrice; {
	case given == "" && o.Map.CountsCredits() && o.Shift == 0:
		return nil, api.InvalidField("credit_price", "This file counts credits, so it needs the price of a credit. Enter what one credit costs in dollars under your contract.")
	case given == "":
		return nil, nil
	case o.Shift != 0:
		return nil, api.InvalidField("cost_unit", "You entered both a price per credit and a cost unit, which cannot be combined. Leave the cost unit out, and give the price in dollars.")
	case !o.Map.CountsCredits() && len(x.in.Map) == 0:
		return nil, api.InvalidField("credit_price", "A file from %s is already in dollars. Leave the price of a credit empty.", x.bill.Vendor)
	}
	price, err := bill.ParseAmount(strings.TrimPrefix(x.in.CreditPrice, "$"), 0)
	if err != nil || price.Sign() <= 0 {
		return nil, api.InvalidField("credit_price", "%q is not a valid price of a credit. Enter dollars above 0, such as 0.04.", x.in.CreditPrice)
	}
	return &price, nil
}

func (x *billImport) file() io.Reader {
	return base64.NewDecoder(base64.StdEncoding, strings.NewReader(x.in.File))
}

// findVendor gives a request without a vendor that of its file's headings.
func (x *billImport) findVendor() (err error) {
	if x.in.Vendor != "" || x.in.File == "" {
		return nil
	}
	x.in.Vendor, err = bill.VendorOf(x.file(), &bill.Options{MaxBytes: maxImportedBytes, IfTooLarge: ifTooLarge})
	if err != nil {
		return unreadableFile("file", err)
	}
	return nil
}

func (s *billSums) add(row *bill.Row) error {
	usd, fits := row.NanoUSD(schema.MaxAmount - s.size)
	if !fits {
		return &bill.FormatError{
			Line: row.Line, Why: "The amounts up to this row add up to more than " + dollarText(schema.MaxAmount) + ". Check that the right column is used for costs.",
		}
	}
	if usd == 0 {
		return nil
	}
	s.size += max(usd, -usd)
	s.digest += xxhash.Sum64String(fmt.Sprint(row.Day, strings.ToLower(row.Member), row.Model, usd))
	key := billRow{model: strings.Clone(row.Model), days: s.days}
	if s.isDated {
		date := vendorsDate(row.Day)
		key.days = schema.Days{First: date, Last: date}
	}
	stated := schema.Days{First: s.days.First, Last: cmp.Or(s.days.Last, s.today)}
	if !stated.Contains(key.days) || key.days.First > s.today {
		s.outside += usd
		s.outsideRows++
		s.outsideLine = cmp.Or(s.outsideLine, row.Line)
		return nil
	}
	if key.member = s.personOf(row.Member).email; key.member == "" {
		s.unknown[strings.Clone(strings.ToLower(row.Member))] += usd
	}
	s.billed[key] += usd
	s.out.Total += usd
	if max(len(s.billed), len(s.persons)) > maxImportedRows {
		return message.New("The file has more than %d combinations of day, person and model. Import fewer days at a time.", maxImportedRows)
	}
	return nil
}

// reportOutside tells of rows of other days. A file that has no others is the wrong one, and would empty the range.
func (s *billSums) reportOutside() error {
	days := s.days.First + " to " + min(s.days.Last, s.today)
	switch {
	case s.outsideRows == 0:
	case len(s.billed) == 0:
		return api.InvalidField("file", "The file has no charges from %s. All of its charges are on other days (for example, see line %d). Change the date range to match the file.", days, s.outsideLine)
	default:
		const outside = "%s is not booked, because it is dated outside %s. Rows left out: %d, the first on line %d."
		s.say(outside, dollarText(s.outside), days, s.outsideRows, s.outsideLine)
	}
	return nil
}

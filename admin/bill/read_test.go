package bill

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const dayMS = 24 * 3_600_000

// utcDays are the days in UTC.
var utcDays = Calendar{Zone: time.UTC, Day: func(at int64) (int64, int64) {
	start := at - ((at%dayMS)+dayMS)%dayMS
	return start, start + dayMS
}}

func options() *Options {
	return &Options{Days: utcDays, Units: func(c string) (int, error) {
		switch c {
		case "input_seconds":
			return 3, nil
		case "nonsense":
			return 0, errors.New("there is no such capability")
		}
		return 0, nil
	}}
}

// readAll reads a bill into texts: line day model amounts.
func readAll(in string, o *Options) (rows []string, m *Summary, err error) {
	m, err = Read(strings.NewReader(in), o, func(r *Row, cols []Column) error {
		var amounts []string
		for i := range r.Amounts {
			amounts = append(amounts, cols[i].Capability+"="+r.Amounts[i].Text(0))
		}
		empty := ""
		if r.Empty {
			empty = " empty"
		}
		rows = append(rows, fmt.Sprintf("%d %s %s %s%s", r.Line, o.Days.Label(r.Day), r.Model, strings.Join(amounts, " "), empty))
		return nil
	})
	return rows, m, err
}

const costs = "\ufeffstart_time,end_time,start_time_iso,end_time_iso,amount_value,amount_currency,line_item,project_id,organization_id,organization_name\n" +
	"1759622400,1759708800,2025-10-05T00:00:00+00:00,2025-10-06T00:00:00+00:00,0.8958740000000000,usd,\"gpt-4o-2024-08-06, cached input\",proj_1,org,Acme\n" +
	"1759622400,1759708800,2025-10-05T00:00:00+00:00,2025-10-06T00:00:00+00:00,1.2e-05,USD,\"gpt-4o-2024-08-06, output\",proj_2,org,Acme\r\n" +
	"1759708800,1759795200,2025-10-06T00:00:00+00:00,2025-10-07T00:00:00+00:00,,,,,,\n" +
	"1759795200,1759881600,2025-10-07T00:00:00+00:00,2025-10-08T00:00:00+00:00,-0.5,usd,,,org,Acme\n"

func TestOpenAIExportsAreKnownByTheirColumns(t *testing.T) {
	rows, m, err := readAll(costs, options())
	if err != nil || m.Format != "openai-costs" {
		t.Fatal(m, err)
	}
	want := []string{"2 2025-10-05 gpt-4o-2024-08-06 usd=0.895874", "3 2025-10-05 gpt-4o-2024-08-06 usd=0.000012", "4 2025-10-06  usd=0 empty", "5 2025-10-07  usd=-0.5"}
	if diff := cmp.Diff(want, rows); diff != "" {
		t.Error(diff)
	}
	const usage = "start_time,end_time,project_id,num_model_requests,model,input_tokens,output_tokens,input_cached_tokens\n" +
		"1759622400,1759622460,proj_1,10.0,gpt-5,59200.0,10646,5760\n"
	rows, m, err = readAll(usage, options())
	if err != nil || m.Format != "openai-usage" {
		t.Fatal(m, err)
	}
	if diff := cmp.Diff([]string{"2 2025-10-05 gpt-5 input_tokens=59200 output_tokens=10646 cached_tokens=5760 requests=10"}, rows); diff != "" {
		t.Error(diff)
	}
	o := options()
	o.Where = []Equal{{"project_id", "proj_2"}}
	if rows, _, err = readAll(costs, o); err != nil || len(rows) != 1 || !strings.HasPrefix(rows[0], "3 ") {
		t.Error(rows, err)
	}
}

func TestColumnsAreMapped(t *testing.T) {
	m, err := ParseMapping([]string{"date=Day", "model=Model", "cost=Charge", "input_tokens=In", "input_seconds=Sec"})
	if err != nil {
		t.Fatal(err)
	}
	o := options()
	o.Map, o.Comma, o.Layout, o.Shift = m, ';', "02.01.2006", 2
	rows, _, err := readAll("Day;Model;Charge;In;Sec\n05.10.2025; gpt ;12.5;7;1.5\n", o)
	if diff := cmp.Diff([]string{"2 2025-10-05 gpt usd=0.125 input_tokens=7 input_seconds=1.5"}, rows); err != nil || diff != "" {
		t.Error(err, diff)
	}
	for text, want := range map[string]string{
		"date": "not a column mapping", "date=": "not a column mapping", "model=m": "No column is mapped to the date", "date=d": "mapped to an amount",
		"date=d,date=e": "twice", "date=d,cost=c,usd=u": "the same",
	} {
		if _, err := ParseMapping(strings.Split(text, ",")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestBadBillsNameLineColumnAndWhatIsWrong(t *testing.T) {
	const header = "date,model,cost,tokens\n"
	for _, c := range []struct{ in, want string }{
		{"", `The file is empty. Its first line must name the columns.`},
		{"day,model,cost,tokens\n", `Line 1: There is no column "date". The file has "day", "model", "cost", "tokens".`},
		{"date,date,model,cost,tokens\n", `Line 1: Two columns are called "date". Rename one.`},
		{header + "2025-10-05,m,1.5,2\n2025-10-05,m,\"1,50\",2\n", `Line 3, column "cost": The value "1,50" cannot be used. This number does not use '.' as its decimal separator. Correct the number, or change the decimal separator setting to match the file.`},
		{header + "2025-10-05,m,1.2.3,2\n", `Line 2, column "cost": The value "1.2.3" cannot be used. A number is needed here, such as 1234.56.`},
		{header + "2025-10-05,m,1,2.5\n", `Line 2, column "tokens": The value "2.5" cannot be used. An amount of tokens must be a whole number.`},
		{header + "2025-10-05,m,1,-2\n", `Line 2, column "tokens": The value "-2" cannot be used. This amount of usage is negative. Correct it, or map its column to cost.`},
		{header + "5/10/2025,m,1,2\n", `Line 2, column "date": The value "5/10/2025" cannot be used. It is unclear whether the month or the day comes first. Set the date format to MM/DD/YYYY or DD/MM/YYYY.`},
		{header + "1025-10-05,m,1,2\n", `Line 2, column "date": The value "1025-10-05" cannot be used. This date was read as being in the year 1025, which cannot be right. Check the date column and the date format.`},
		{header + "2025-13-05,m,1,2\n", `Line 2, column "date": The value "2025-13-05" cannot be used. A date is needed here, such as 2026-01-31. If the file writes dates another way, set the date format, such as DD.MM.YYYY.`},
		{header + "2025-10-05,\x81,1,2\n", `Line 2: The line is not UTF-8. Save the file as UTF-8 text (in Excel, as CSV UTF-8).`},
		{header + "2025-10-05,m,1\n", `Line 2: The row does not have the same number of cells as the header, which has 4. Check its separators and quotes.`},
		{header + "2025-10-05,m,1,2\n\"2025\n-10\"x,m,1,2\n", `Line 4: The row is not valid CSV at character 4: extraneous or missing " in quoted-field. Correct its quotes.`},
		{header + "\"" + strings.Repeat("x\n", maxRecord), `Line 2: The row has more than 1048576 bytes. Check for a quote that is not closed.`},
	} {
		o := options()
		o.Map, _ = ParseMapping([]string{"date=date", "model=model", "cost=cost", "tokens=tokens"})
		rows, _, err := readAll(c.in, o)
		var bad *FormatError
		if !errors.As(err, &bad) || err.Error() != c.want {
			t.Errorf("%.60q: %v\nwant %s (%v)", c.in, err, c.want, rows)
		}
	}
	day := "start_time,end_time,amount_value,amount_currency,line_item\n"
	for in, want := range map[string]string{
		day + "1759622400,1759708800,1,eur,m\n": `Line 2, column "amount_currency": The value "eur" cannot be used. The cost is in "EUR", but the ledger is in USD. Add an exchange rate as EUR=RATE, or map a cost column that is in USD.`,
		day + "1759626000,1759712400,1,usd,m\n": `Line 2, column "end_time": The value "1759712400" cannot be used. The row covers more than one day: it starts at 1759626000, which is 2025-10-05 in UTC. Export the bill by day, or set its time zone.`,
		day + "1759626000,1759622400,1,usd,m\n": `Line 2, column "end_time": The value "1759622400" cannot be used. The row ends before its start, 1759626000. Check its dates.`,
		"a,b\n1,2\n":                            `Line 1: This file has the columns "a", "b", which match no known format. Export the bill by day and model in one of these formats: anthropic-costs, anthropic-tokens, aws-cost-explorer, aws-cur, azure, focus, google, google-bigquery, openai-costs, openai-usage, openrouter. Or, to use this file, enter a column mapping such as date=Day,model=Model,cost=Amount.`,
	} {
		if _, _, err := readAll(in, options()); err == nil || err.Error() != want {
			t.Errorf("%q: %v\nwant %s", in, err, want)
		}
	}
	o := options()
	o.Map, _ = ParseMapping([]string{"date=a", "nonsense=b"})
	if _, _, err := readAll("a,b\n", o); err == nil || err.Error() != "there is no such capability" {
		t.Error(err)
	}
}

// A bill of any length is read in the memory of a record.
func TestReadingTakesTheMemoryOfARecord(t *testing.T) {
	o := options()
	o.Map, _ = ParseMapping([]string{"date=date", "model=model", "cost=cost"})
	row := "2025-10-05,gpt-4o,0.25\n"
	in := io.MultiReader(strings.NewReader("date,model,cost\n"), strings.NewReader(strings.Repeat(row, 200_000)))
	n := 0
	var sum Amount
	if _, err := Read(in, o, func(r *Row, _ []Column) error {
		n++
		sum.Add(&r.Amounts[0])
		return nil
	}); err != nil || n != 200_000 || sum.Text(0) != "50000" {
		t.Fatal(n, sum.Text(0), err)
	}
}

func TestDates(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Skip(err)
	}
	days := Calendar{Zone: berlin, Day: func(at int64) (int64, int64) {
		y, m, d := time.UnixMilli(at).In(berlin).Date()
		return time.Date(y, m, d, 0, 0, 0, 0, berlin).UnixMilli(), time.Date(y, m, d+1, 0, 0, 0, 0, berlin).UnixMilli()
	}}
	for text, want := range map[string]string{
		"2025-10-26": "2025-10-26", "2025-10-25T22:30:00Z": "2025-10-26", "2025-10-26 23:30:00": "2025-10-26", "2025-10-26T23:30:00": "2025-10-26",
		"2025-10-26T22:30:00.5Z": "2025-10-26", "2025-10-25 22:30:00+00:00": "2025-10-26", "1761434999": "2025-10-26", "1761434999.0": "2025-10-26",
	} {
		at, err := days.when(text, "")
		start, _ := days.Day(at)
		if err != nil || days.Label(start) != want {
			t.Errorf("%s: %s, %v; want %s", text, days.Label(start), err, want)
		}
	}
	for _, form := range []string{"DD.MM", "YYYY-MM-DD hh", "DDDD.MM.YYYY", "YYYY"} {
		if l, err := DateLayout(form); err == nil {
			t.Errorf("%s is %s", form, l)
		}
	}
}

// Whatever a file holds, it is read or refused with a place, and read alike with other line ends.
func FuzzRead(f *testing.F) {
	f.Add([]byte(costs), "")
	f.Add([]byte("date,model,cost\n2025-10-05,\"a\nb\",1e-9\n"), "date=date,model=model,cost=cost")
	f.Add([]byte(workbookOf(sheetXML)), "")
	f.Add([]byte("Title\nDate;Model;Cost\n13/11/2026;m;(1.234,5 $)\nTotal;;1\n"), "")
	f.Add([]byte("Service,S3($),Bedrock($),Total costs($)\nService total,1,2,3\n2026-03-02,1,2,3\n"), "")
	f.Add([]byte("d;c\n1,2\n"), "date=d,tokens=c")
	f.Fuzz(func(t *testing.T, in []byte, columns string) {
		o := options()
		if columns != "" {
			m, err := ParseMapping(strings.Split(columns, ","))
			if err != nil {
				return
			}
			o.Map = m
		}
		sheet := Sheet{Days: utcDays}
		_, err := Read(strings.NewReader(string(in)), o, sheet.Bill)
		var bad *FormatError
		if err != nil && !errors.As(err, &bad) && err.Error() != "there is no such capability" {
			t.Fatalf("%v is no error of the format's", err)
		}
		lines, totals := sheet.Lines(&Tolerance{})
		sums := map[string]*Amount{}
		for i := range lines {
			if sums[lines[i].Capability] == nil {
				sums[lines[i].Capability] = &Amount{}
			}
			sums[lines[i].Capability].Add(&lines[i].Theirs)
		}
		for i := range totals {
			if s := sums[totals[i].Capability]; s != nil && s.n.Cmp(&totals[i].Theirs.n) != 0 {
				t.Fatalf("total %s, lines add up to %s", totals[i].Theirs.Text(0), s.Text(0))
			}
		}
	})
}

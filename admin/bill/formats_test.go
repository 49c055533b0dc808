package bill

import (
	"archive/zip"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// understood returns a bill's format, rows and notes, or the error.
func understood(in string, o *Options) string {
	rows, s, err := readAll(in, o)
	if err != nil {
		return err.Error()
	}
	for i := range rows {
		_, rows[i], _ = strings.Cut(rows[i], " ")
	}
	return strings.Join(append(append([]string{s.Format}, rows...), s.Notes...), "|")
}

func TestProvidersExportsAreKnownByTheirColumns(t *testing.T) {
	for in, want := range map[string]string{
		"start_time,end_time,amount_value,amount_currency,line_item\n1772323200,1772409600,0E-6176,usd,\"gpt-realtime audio, input\"\n": "openai-costs|2026-03-01 gpt-realtime usd=0",
		"start_time,end_time,start_time_iso,end_time_iso\n1772323200,1772409600,,\n":                                                    "openai-costs|2026-03-01  usd=0 empty",
		"usage_date_utc,model,cost_usd,list_price_usd\n2026-03-01,Claude Opus 4.1,2.125,3\n":                                            "anthropic-costs|2026-03-01 Claude Opus 4.1 usd=2.125",
		"usage_date_utc,model_version,usage_input_tokens_no_cache,usage_input_tokens_cache_write_5m,usage_input_tokens_cache_write_1h," +
			"usage_input_tokens_cache_read,usage_output_tokens\n2026-03-01 14:00,c,1,2,3,4,5\n": "anthropic-tokens|2026-03-01 c " +
			"input_tokens=1 input_tokens=4 input_tokens=2 input_tokens=3 output_tokens=5 cached_tokens=4",
		"created_at,cost_total,tokens_prompt,model_permaslug\n2026-03-01 09:00:01.250,0.5,7,x/y\n": "openrouter|2026-03-01 x/y usd=0.5 input_tokens=7",
		"Date,MeterCategory,MeterName,CostInBillingCurrency,BillingCurrencyCode\n03/01/2026,Foundry Models,o3 Inp glbl,2,USD\n03/02/2026,Storage,Hot LRS,7,USD\n": "azure|" +
			"2026-03-01 o3 Inp glbl usd=2|2026-03-02  usd=0 empty|Skipped services other than AI on line 3 (7.00 USD).|" +
			"Dates such as 03/01/2026 are read month first, as this provider writes them. If a spreadsheet has changed them, set the date format to DD/MM/YYYY.",
		"date,model_permaslug,usage,byok_usage_inference,requests,prompt_tokens,completion_tokens,model\n2026-03-01 00:00:00,x/y-1,0.75,9,3,10,2,x/y\n": "openrouter|" +
			"2026-03-01 x/y-1 usd=0.75 input_tokens=10 output_tokens=2 requests=3",
		"UsageDate,CostUSD,Cost,Currency\n20260301,1.1,1,EUR\n": "azure|2026-03-01  usd=1.1",
		"line_item_usage_start_date,line_item_usage_end_date,line_item_line_item_type,line_item_usage_type,line_item_unblended_cost,product\n" +
			"2026-03-01T01:00:00.000Z,2026-03-01T02:00:00.000Z,Usage,USE1-MP:Units,3,\"{\"\"product_name\"\":\"\"Claude Opus 4.1 (Amazon Bedrock Edition)\"\"}\"\n" +
			"2026-03-01T00:00:00Z,2026-04-01T00:00:00Z,Tax,,0.6,\n": "aws-cur|2026-03-01 Claude Opus 4.1 usd=3|Skipped taxes and fees that cover more than a day on line 3 (0.60 USD).",
		"BilledCost,BillingCurrency,ChargePeriodStart,ChargePeriodEnd,SkuId\n4,USD,2026-03-01T00:00Z,2026-03-02T00:00Z,NULL\n": "focus|2026-03-01  usd=4",
		"usage_start_time,sku.description,cost\n2026-03-01 23:00:00 UTC,g,1\n":                                                 "google-bigquery|2026-03-01 g usd=1",
		"Invoice \"7\",\nDate,SKU description,Cost ($),Unrounded subtotal ($)\n2026-03-01,g,1,\"1,000.5\"\n,,Subtotal,1\n,,Tax,0\n": "google|2026-03-01 g usd=1000.5|" +
			"Skipped title rows on line 1.|Skipped totals on lines 4, 5.|This provider's days follow the time zone America/Los_Angeles. Set that as the bill's time zone.",
	} {
		if got := understood(in, options()); got != want {
			t.Errorf("%q:\n got %s\nwant %s", in, got, want)
		}
	}
}

func TestSpreadsheetsSayTheSameInManyWays(t *testing.T) {
	for _, row := range []string{
		"2026-03-14;m;-1234.5", "14.3.2026; m ;-1.234,50", "3/14/2026 2:05 PM;m;($1,234.50)", "14/03/2026;m;1 234,5-", "14-Mar-26;m;\u22121'234.5 USD",
		"March 14, 2026;m;-1,2345E+03", "2026/3/14 0:00;m;-$1234.5;;", "1773446400000;m;-1\u00a0234,5",
	} {
		if got := understood("sep=;\r\n DATE ;Model;Cost\r\n"+row+"\r\n;;\r\n  \r\n;;"+strings.Split(row, ";")[2]+"\rMade by hand\r", options()); got !=
			"columns|2026-03-14 m usd=-1234.5|Skipped title rows on line 1.|Skipped empty rows on lines 4, 5.|Skipped totals on line 6.|Skipped notes on line 7." {
			t.Errorf("%s: %s", row, got)
		}
	}
}

func TestWhatIsAmbiguousIsSettledByTheFileOrAFlag(t *testing.T) {
	const h = "date;model;cost\n"
	euro, _ := ParseRates([]string{"eur=1.08"})
	flags := options()
	flags.Decimal, flags.Rates = ',', euro
	flags.Layout, _ = DateLayout("MM/DD/YYYY")
	for _, c := range []struct{ in, without, with string }{
		{h + "3/13/2026;m;1.250\n", "Set the decimal separator", "usd=1250"},
		{h + "3/13/2026;m;1.250\n3/13/2026;m;0,5\n", "usd=1250", "usd=1250"},
		{h + "3/13/2026;m;1.250\n3/13/2026;m;0.5\n", "usd=1.25|", "decimal separator"},
		{"date,model,cost\n3/13/2026,m,1.250\n", "usd=1.25", "usd=1250"},
		{"date,model,cost\n3/13/2026,m,\"1,250\"\n", "Set the decimal separator", "usd=1.25"},
		{"date,model,cost\n3/13/2026,m,1,25\n", "same number of cells", "same number of cells"},
		{h + "3/1/2026;m;1\n", "Set the date format", "2026-03-01"},
		{h + "3/1/2026;m;1\n13/1/2026;m;1\n", "2026-01-03", "date is not in the expected format"},
		{h + "3/13/2026;m;10 €\n", "exchange rate as EUR=RATE", "usd=10.8"},
		{"date;model;cost;Currency\n3/13/2026;m;10;EUR\n", "exchange rate as EUR=RATE", "usd=10.8"},
		{"date;model;Cost (€)\n3/13/2026;m;10\n", "exchange rate as EUR=RATE", "usd=10.8"},
		{"Currency;GBP\n" + h + "3/13/2026;m;10\n", "exchange rate as GBP=RATE", "exchange rate as GBP=RATE"},
		{h + "3/13/2026;m;1\n;;2\n", "Line 3", "Line 3"},
		{h + "3/13/2026;m;1\nsoon;m;2\n", "Line 3, column", "Line 3, column"},
		{h + "3/13/2026;m;1\n3/13/2026;Total;1\n", "Skipped totals", "Skipped totals"},
		{h + "3/13/2026;m;1\n" + h + "3/13/2026;m;1\n", "twice", "twice"},
		{h + "3/13/2026;m;1\n" + h + "3/14/2026;m;1\n", "Skipped repeated headers on line 3.", "2026-03-14"},
	} {
		if without, with := understood(c.in, options()), understood(c.in, flags); !strings.Contains(without, c.without) || !strings.Contains(with, c.with) {
			t.Errorf("%q:\n%s\nwant %s; with flags:\n%s\nwant %s", c.in, without, c.without, with, c.with)
		}
	}
}

func TestAzuresOrderOfDatesHoldsOnlyForDatesAsAzureWritesThem(t *testing.T) {
	for dates, want := range map[string]string{
		"11/02/2026 11/03/2026":            "2026-11-02",
		"11/05/2026 12/03/2026":            "2026-11-05",
		"02.11.2026":                       "2026-11-02",
		"2.11.2026 3.12.2026":              "2026-11-02",
		"02-11-2026":                       "Set the date format",
		"02-11-2026 13-11-2026":            "2026-11-02",
		"11-02-2026 11-13-2026":            "2026-11-02",
		"02/11/2026 03/11/2026":            "Set the date format",
		"02/11/2026 03/11/2026 05/12/2026": "Set the date format",
		"02/11/2026 13/11/2026":            "2026-11-02",
	} {
		if got := understood("UsageDate,CostUSD\n"+strings.ReplaceAll(dates, " ", ",1\n")+",1\n", options()); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", dates, got, want)
		}
	}
}

func TestCostExplorerHasAColumnForEachService(t *testing.T) {
	const h = "Service,S3($),Tax($),Claude Opus 4.1 (Amazon Bedrock Edition)($),Bedrock($),Total costs($)\n"
	for in, want := range map[string]string{
		h + "Service total,3,1,10,0.25,14.25\n2026-03-02,1,1,10,,12\n2026-03-03,,,,0.25,0.25\n2026-03-04,,,,,0\n": "aws-cost-explorer|2026-03-02  usd=0 empty|" +
			"2026-03-02  usd=0 empty|2026-03-02 Claude Opus 4.1 usd=10|2026-03-03 Bedrock usd=0.25|2026-03-04  usd=0|" +
			"Skipped totals on line 2.|Skipped services other than AI on line 3 (2.00 USD).",
		h + "2026-03-02,,,,1,1\nService,Bedrock($),Total costs($)\n2026-03-03,2,2\n":  "2026-03-02 Bedrock usd=1|2026-03-03 Bedrock usd=2|Skipped repeated headers",
		"Usage type;USE1-NovaPro-input-tokens ($);Total cost ($)\n2.3.2026;1,5;1,5\n": "2026-03-02 USE1-NovaPro-input-tokens usd=1.5",
		",Total costs($),Notes,Bedrock($),Service\n,3,ok,2,2026-03-02\n":              "2026-03-02 Bedrock usd=2",
		"Region,us-east-1($),eu-west-1($),Total costs($)\n2026-03-02,1,2,3\n":         "aws-cost-explorer|2026-03-02  usd=3",
		h + "2026-02-01,,,,1,1\n2026-03-01,,,,1,1\n":                                  "Each row of the file is a month",
		h + "2026-03-01,,,,1,1\n":   "If it stands for a month",
		h + "2026-03-02,1,1\n":      "same number of cells",
		h + "2026-03-02,,,,one,1\n": "Line 2",
	} {
		if got := understood(in, options()); !strings.Contains(got, want) {
			t.Errorf("%q:\n got %s\nwant %s", in, got, want)
		}
	}
	chosen := options()
	chosen.Where = []Equal{{"Service", "S3"}}
	if got, want := understood(h+"2026-03-02,1,1,10,,12\n", chosen), "aws-cost-explorer|2026-03-02 S3 usd=1"; got != want {
		t.Errorf("with a condition: %s, want %s", got, want)
	}
}

func TestAMappedCostHasTheCurrencyOfItsName(t *testing.T) {
	for column, want := range map[string]string{"CostInEur": "EUR=RATE", "costInUsd": "usd=2", "valeur": "GBP=RATE"} {
		o := options()
		o.Map = must(ParseMapping([]string{"date=date", "cost=" + column}))
		if got := understood("date,currency,"+column+"\n2026-03-01,GBP,2\n", o); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", column, got, want)
		}
	}
}

func TestTheSameBillIsNoticedInAnyForm(t *testing.T) {
	read := func(in string) *Summary {
		_, s, err := readAll(in, options())
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	bill := read("date,model,cost\n2026-03-01,a,1.5\n2026-03-02,b,2\n")
	for other, want := range map[string]string{
		"Cost;Date;Model\n2,00;2.3.2026;b\n1,50;1.3.2026;a\n": "first.csv have identical costs on 2 of the days",
		"date,model,cost\n2026-03-02,b,2\n2026-03-03,b,2\n":   "first.csv have identical costs on 1 of the days from 2026-03-02 to 2026-03-02",
		"date,model,cost\n2026-03-01,a,2\n2026-03-02,b,1.5\n": "<nil>", // another workspace
	} {
		if got := fmt.Sprint(read(other).CheckOverlap(bill, "first.csv", &utcDays)); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", other, got, want)
		}
	}
}

func TestDisplayNamesAreComparedUnderTheLedgers(t *testing.T) {
	ledger := []string{"claude-3-5-haiku-20241022", "claude-sonnet-4-5", "claude-sonnet-4", "gpt-4o", "gpt-4o-mini", "gemini-2.5-flash", "us.amazon.nova-lite-v1:0", "a/o3", "b/o3"}
	for theirs, want := range map[string]string{
		"Claude Haiku 3.5": "claude-3-5-haiku-20241022", "Claude Sonnet 4.5": "claude-sonnet-4-5", "anthropic/claude-4.5-sonnet-20250929": "claude-sonnet-4-5",
		"USE1-Claude4Sonnet-input-tokens": "claude-sonnet-4", "USE1-NovaLite-output-tokens": "us.amazon.nova-lite-v1:0",
		"gpt 4o 1120 cached Inp glbl Tokens": "gpt-4o", "gpt-4o-mini-0718-Outp-regnl Tokens": "gpt-4o-mini",
		"Generate content input token count gemini 2.5 flash short input text": "gemini-2.5-flash",
		"Gemini 2.5 Flash Lite": "Gemini 2.5 Flash Lite", "Claude Sonnet 5.4": "Claude Sonnet 5.4", "O3": "O3",
	} {
		s := Sheet{Days: utcDays}
		row := &Row{Model: theirs, Amounts: make([]Amount, 1)}
		row.Amounts[0].AddUnits(1, 0)
		s.Bill(row, cost("cost"))
		for _, name := range ledger {
			s.Ours(0, name, Cost, 1, 0)
		}
		lines, _ := s.Lines(&Tolerance{})
		var got []string
		for i := range lines {
			if !lines[i].OnlyOurs {
				got = append(got, lines[i].Model)
			}
		}
		if !cmp.Equal(got, []string{want}) {
			t.Errorf("%s is compared as %q, want %s", theirs, got, want)
		}
	}
	only := Names{Only: []string{"claude-*"}}
	if _, wanted := only.Of("Claude Opus 4.1"); !wanted {
		t.Error("claude-* leaves out Claude Opus 4.1")
	}
}

const sheetXML = `<row r="2"><c r="B2" t="s"><v>0</v></c><c r="C2" t="inlineStr"><is><t>Model</t></is></c><c r="E2" t="s"><v>1</v></c><c t="str"><v>Note</v></c></row>
<row r="3"><c r="B3"><v>46082</v></c><c r="C3" t="str"><v>m</v></c><c r="E3"><v>1.125</v></c></row>
<row r="5"><c r="B5"><v>46083.999</v></c><c r="E5"><f>1/10</f><v>0.10000000000000001</v></c></row>`

// workbookOf returns a workbook with a cover and a sheet of these rows.
func workbookOf(rows string) string { return workbookWith(rows, nil) }

// workbookWith replaces some parts of workbookOf, by name.
func workbookWith(rows string, parts map[string]string) string {
	var out strings.Builder
	w := zip.NewWriter(&out)
	for _, part := range [][2]string{
		{"workbook.xml", `<workbook xmlns:r="r"><sheets><sheet name="Summary" r:id="a"/><sheet name="Data" r:id="b"/></sheets></workbook>`},
		{"_rels/workbook.xml.rels", `<Relationships><Relationship Id="a" Target="1.xml"/><Relationship Id="b" Target="/xl/2.xml"/>` +
			`<Relationship Type="x/sharedStrings" Target="s.xml"/><Relationship Type="x/styles" Target="f.xml"/></Relationships>`},
		{"f.xml", `<styleSheet><numFmts><numFmt numFmtId="164" formatCode="0.00 [$€-407]"/></numFmts><cellXfs><xf numFmtId="0"/><xf numFmtId="164"/></cellXfs></styleSheet>`},
		{"s.xml", `<sst><si><t>Date</t></si><si><r><t>Co</t></r><r><t>st</t></r></si></sst>`},
		{"1.xml", `<worksheet><sheetData/></worksheet>`},
		{"2.xml", `<worksheet><sheetData>` + rows + `</sheetData></worksheet>`},
	} {
		f, _ := w.Create("xl/" + part[0])
		if other, ok := parts[part[0]]; ok {
			part[1] = other
		}
		f.Write([]byte(part[1]))
	}
	w.Close()
	return out.String()
}

func TestWorkbooks(t *testing.T) {
	for in, want := range map[string]string{
		workbookOf(sheetXML): `columns|2026-03-01 m usd=1.125|2026-03-02  usd=0.1|Some rows name no model (1). To compare each day's total for all models, add the model alias *=all.|Only the sheet "Data" was read, of 2 sheets in the file.`,
		workbookOf(strings.Replace(sheetXML, "<v>0.10000000000000001</v>", "", 1)): `Line 5, column "Cost": The value "a formula that was never calculated"`,
		workbookOf(sheetXML)[:200]:                                        "The file is not a readable .xlsx",
		workbookOf(sheetXML + `<row><c t="s"><v>9</v></c></row>`):         "is missing",
		workbookOf(sheetXML + "<row>" + strings.Repeat(" ", 2*maxRecord)): "too long",
	} {
		if got := understood(in, options()); !strings.Contains(got, want) {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestWhatUnpacksToTooMuchIsRefused(t *testing.T) {
	o := options()
	o.MaxBytes = 1 << 20
	for _, in := range []string{"date,model,cost\n" + strings.Repeat("\n", o.MaxBytes), workbookOf(sheetXML + strings.Repeat("<row/>", o.MaxBytes/6))} {
		if got := understood(in, o); !strings.Contains(got, "more than 1048576 bytes") && !strings.Contains(got, "is larger than") {
			t.Error(got)
		}
	}
}

// Any sheet is read or refused, without a panic.
func FuzzSheet(f *testing.F) {
	f.Add(sheetXML)
	f.Fuzz(func(_ *testing.T, rows string) { understood(workbookOf(rows), options()) })
}

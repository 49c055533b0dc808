package bill

import (
	"fmt"
	"strings"
	"testing"
)

func readByPerson(vendor, text string, pairs ...string) (rows string, err error) {
	o, _ := new(Settings).Options()
	o.MaxBytes, o.Units = 1<<20, func(string) (int, error) { return CostDecimals, nil }
	if o.Map, err = VendorMapping(strings.NewReader(text), &o, vendor, pairs); err != nil {
		return "", err
	}
	o.Expected = []Span{{First: 1.7e12, Last: 1.8e12}}
	if o.Map.CountsCredits() {
		price, _ := ParseAmount("0.04", 0)
		o.CreditPrice = &price
	}
	if found, err := VendorOf(strings.NewReader(text), &o); pairs == nil && (err != nil || found != vendor) {
		return "", fmt.Errorf("its vendor is %q: %w", found, err)
	}
	_, err = Read(strings.NewReader(text), &o, func(r *Row, _ []Column) error {
		usd, _ := r.NanoUSD(1e18)
		rows += fmt.Sprintf("%s=%d ", r.Member, usd)
		return nil
	})
	return strings.TrimSpace(rows), err
}

var personHeaders = map[string]string{
	"chatgpt": "date_partition,email,usage_type,usage_credits\n",
	"claude":  "user_email,model,total_net_spend_usd\n",
	"cursor":  "Date,User,Kind,Model,Cost\n",
	"copilot": "date,username,product,sku,gross_amount,net_amount\n",
}

var personBills = []struct{ vendor, rows, want string }{
	{"claude", "a@x,m,1.5\n(org service usage),m,2\n\nTotal,,3.5\nExported by b@x\n", "a@x=1500000000 (org service usage)=2000000000"},
	{"claude", "a@x,m,1\na@x Total,,1\ntotal@x,m,2\n,,3\n", "a@x=1000000000 total@x=2000000000"},
	{"claude", "a@x,m,0.30000000000000004\nb@x,m,-0.29999999999999993\n", "a@x=300000000 b@x=-300000000"},
	{"claude", "a@x,m,1\nb@x,m,\n", "Line 3"},
	{"claude", "a@x,m,1\nb@x\n", "Line 3"},
	{"claude", "(org service usage),m,n/a\n", "Line 2"},
	{"claude", "#N/A,m,1\n", "Line 2"},
	{"claude", "a@x,m,€1\n", "Line 2"},
	{"claude", "a@x,m,1\n" + personHeaders["claude"] + "a@x,m,1\n", "Line 4"},
	{"cursor", "2026-01-01,a@x,Included,m,Included\n2026-01-01,a@x,User API Key,m,9\n2026-01-01,b@x,On-Demand,m,$1\n", "b@x=1000000000"},
	{"cursor", "2026-01-01,a@x,\"Errored, No Charge\",m,3\n2026-01-01,a@x,New,m,0\n", ""},
	{"cursor", "2026-01-01,a@x,New,m,3\n", "Line 2"},
	{"cursor", "2026-02-30,a@x,On-Demand,m,3\n", "Line 2"},
	{"cursor", "2026-01-01,a@x,On-Demand,m,Free\n", "a@x=0"},
	{"cursor", "2026-01-01,a@x,On-Demand,m,#REF!\n", "Line 2"},
	{"chatgpt", "2026-01-01,a@x,codex,2500.5\n", "a@x=100020000000"},
	{"copilot", "2026-01-01,kim,code_quality,code_quality_licenses,5,5\n2026-01-01,kim,code_quality,code_quality_ai_credit,3,1\n", "kim=1000000000"},
	{"copilot", "12/2/26,a,copilot,s,1,1\n12/20/26,b,copilot,s,1,1\n", "a=1000000000 b=1000000000"},
	{"copilot", "12/2/26,a,copilot,s,1,1\n", "Line 2"},
	{"copilot", "2026-01-01,kim,actions,linux,5,5\n2026-01-01,kim,copilot,copilot_ai_credit,3,1\n", "kim=1000000000"},
}

func TestABillByPersonHasOnlyWhatIsBilled(t *testing.T) {
	for _, c := range personBills {
		got, err := readByPerson(c.vendor, personHeaders[c.vendor]+c.rows)
		if err != nil {
			got = err.Error()[:len("Line 1")]
		}
		if got != c.want {
			t.Errorf("%q: %q, want %q (%v)", c.rows, got, c.want, err)
		}
	}
}

const cursorsNewerHeader = "Billing Item ID,Event Time,Usage Type,Usage,Pricing Currency,Pricing Contracted,Model,User Email\n"

func TestCursorsNewerExportIsReadAsItIs(t *testing.T) {
	const rows = "1,2026-10-01T09:00:00.000Z,included,{},USD,2,m,a@x\n2,2026-10-01T09:00:00.000Z,on_demand,{},USD,1.5,,b@x\n"
	for _, pairs := range [][]string{nil, {"member=User Email", "cost=Pricing Contracted"}} {
		if got, err := readByPerson("cursor", cursorsNewerHeader+rows, pairs...); got != "b@x=1500000000" {
			t.Errorf("with %q: %q, %v", pairs, got, err)
		}
	}
	if got, err := readByPerson("cursor", cursorsNewerHeader+strings.ReplaceAll(rows, "USD", "EUR")); err == nil {
		t.Errorf("euros are booked as %q", got)
	}
}

func TestAnySheetIsReadUnderEveryVendorsName(t *testing.T) {
	for vendor := range vendors {
		for _, more := range [][]string{nil, {"date=When"}} {
			pairs := append([]string{"member=Who", "cost=Paid"}, more...)
			if got, err := readByPerson(vendor, "When,Who,Paid\n2026-01-01,a@x,2\n", pairs...); got != "a@x=2000000000" {
				t.Errorf("%s with %q: %q, %v", vendor, pairs, got, err)
			}
		}
	}
	const sheet = "Who,Kind,Paid\na@x,Included,2\nb@x,On-Demand,3\n"
	if got, err := readByPerson("cursor", sheet, "member=Who", "cost=Paid"); got != "b@x=3000000000" {
		t.Errorf("a sheet that says which rows are billed gives %q, %v", got, err)
	}
}

func FuzzBillByPerson(f *testing.F) {
	for _, c := range personBills {
		f.Add(c.rows)
	}
	f.Fuzz(func(t *testing.T, rows string) {
		if first, last := DaysInName(rows); first > last || !strings.Contains(rows, last) {
			t.Errorf("as a name, it has the days %s to %s", first, last)
		}
		for vendor, header := range personHeaders {
			if got, _ := readByPerson(vendor, header+rows); strings.ContainsAny(got, "\x00\n") {
				t.Errorf("%s has the names %q", vendor, got)
			}
		}
	})
}

package routetest

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// chargedBack has a January of $16.014, and settings that group it by cost center.
func chargedBack(t *testing.T) *admintest.Plane {
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"team-a","type":"team","metadata":{"cc":"100"}},
		{"id":"bob","type":"user","parent":"team-a","metadata":{"cc":" =200"}}]}`)
	for i, x := range []struct {
		chain, model, subjects string
		usd                    int64
	}{
		{"alice team-a acme", "gpt", "job:a\n", 10_004_000_000},
		{"alice team-a acme", "@cf/llama", "job:b\n", 1_004_000_000},
		{"bob team-a acme", "gpt", "job:a\n", 2_002_000_000},
		{"carol team-b acme", "gpt", "", 1_004_000_000},
		{"carol team-b acme bob team-a", "gpt", "", 2_000_000_000}, // names two entities, and counts once
	} {
		chain := strings.Fields(x.chain)
		e := schema.Event{
			Account: "acme", ID: fmt.Sprint("evt-", i), Entities: chain[:1], Chain: chain, Model: x.model,
			Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: x.usd}},
			At:    time.Date(2026, 1, 5+i, 12, 0, 0, 0, time.UTC).UnixMilli(), ReceivedAt: time.Now().UnixMilli(), Node: 1,
		}
		if x.subjects != "" {
			e.Subjects = schema.Subjects(x.subjects)
		}
		copy(e.Hash[:], e.ID)
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
	}
	p.Must("PUT", "/v1/accounts/acme/invoice", `{"show_cost":true,"layout":{"group_by":"metadata:cc"},"tax":{"name":"VAT","percent":"19"},
		"markups":[{"percent":"10"},{"model":"@cf/*","percent":"0"},{"entity":"bob","percent":"-50"}]}`)
	return p
}

func subtotalsOf(s *client.Statement) (out []string) {
	for _, t := range s.Subtotals {
		out = append(out, fmt.Sprintf("%s: %d %d %d", api.OrEmpty(t.Group), t.Cost, t.Markup, t.Amount))
	}
	return out
}

func TestAMonthByCostCenterIsPayableAndFrozen(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	var s, again client.Statement
	admintest.Decode(t, p.Must("POST", statementsPath, ""), &s)
	want := []string{": 1004000000 100400000 1100000000", " =200: 4002000000 -2001000000 2000000000", "100: 11008000000 1000400000 12000000000"}
	if diff := cmp.Diff(want, subtotalsOf(&s)); diff != "" || s.Invoice.Total != 16_014_000_000 {
		t.Errorf("total %d, subtotals (-want +got)\n%s", s.Invoice.Total, diff)
	}
	payable := &client.Payable{Markup: -900_200_000, Lines: 15.10e9, Rounding: 0.01e9, Net: 15.11e9, TaxRule: &client.Tax{Name: "VAT", Percent: "19"}, Tax: 2.87e9, Due: 17.98e9}
	if diff := cmp.Diff(payable, s.Invoice.Payable); diff != "" {
		t.Errorf("payable (-want +got)\n%s", diff)
	}
	p.Must("PUT", "/v1/accounts/acme/invoice", `{"markups":[{"percent":"99"}]}`)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"alice","type":"user","parent":"team-a","metadata":{"cc":"300"}}]}`)
	admintest.Decode(t, p.Must("GET", statementsPath+"/2026-01", ""), &again)
	if diff := cmp.Diff(s, again); diff != "" {
		t.Errorf("new settings changed it\n%s", diff)
	}
	stored, err := p.Machine.Statement("acme", "2026-01")
	if err != nil {
		t.Fatal(err)
	}
	lines, _, err := p.Machine.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, ledger.MaxPage)
	sum := report.RecomputeStatement(stored)
	for i := 0; err == nil && i < len(lines); i++ {
		err = sum.Add(&lines[i])
	}
	if wrong := sum.Check(stored, nil); err != nil || len(wrong) > 0 {
		t.Errorf("recomputed: %q, %v", wrong, err)
	}
	stored.Payable.Due++
	if wrong := sum.Check(stored, nil); len(wrong) != 1 {
		t.Errorf("a changed amount due gives %q", wrong)
	}
	for format, texts := range map[string][]string{"html": {"USD 17.98 due", "VAT 19%", "50% discount", "Unassigned"}, "csv": {"' =200,-50,-1.001,1\n", ",due,"}} {
		body := string(p.Must("GET", statementsPath+"/2026-01?format="+format, "").Body)
		for _, text := range texts {
			if !strings.Contains(body, text) {
				t.Errorf("%s lacks %q:\n%s", format, text, body)
			}
		}
	}
}

func TestAVoidLeavesTheGroupAndTheMarkupOfItsCall(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"evt-0","kind":"void","reason":"twice"}`)
	var s client.Statement
	admintest.Decode(t, p.Must("GET", statementsPath+"/preview?group_by=subject:job&merge_models=true", ""), &s)
	want := []string{": 3004000000 -899600000 2100000000", "a: 2002000000 -1001000000 1000000000", "b: 1004000000 0 1000000000"}
	if diff := cmp.Diff(want, subtotalsOf(&s)); diff != "" {
		t.Errorf("subtotals by tag (-want +got)\n%s", diff)
	}
}

func TestUsageByCostCenterCountsEachLineOnce(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	var got []string
	for after := ""; ; {
		var page client.List[client.UsageSum]
		admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage?group_by=metadata:cc&bucket=month&limit=2&after="+after, ""), &page)
		for _, u := range page.Items {
			got = append(got, fmt.Sprintf("%s: %d %d", api.OrEmpty(u.Group["metadata:cc"]), u.Usage["usd"], u.Events))
		}
		if after = api.OrEmpty(page.Next); after == "" {
			break
		}
	}
	if diff := cmp.Diff([]string{": 1004000000 1", " =200: 4002000000 2", "100: 11008000000 2"}, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestFOCUSAddsUpToTheAmountDueAndReconciles(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"evt-3","kind":"void","reason":"twice"}`)
	for _, month := range []string{"2026-01", "2026-02"} {
		var s client.Statement
		admintest.Decode(t, p.Must("POST", statementsPath, ""), &s)
		body := p.Must("GET", statementsPath+"/"+month+"?format=focus", "").Body
		rows, err := csv.NewReader(bytes.NewReader(body)).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		sum := new(big.Rat)
		for _, row := range rows[1:] {
			n, _ := new(big.Rat).SetString(row[slices.Index(rows[0], "BilledCost")])
			sum.Add(sum, n)
		}
		if due := big.NewRat(s.Invoice.Payable.Due, 1e9); sum.Cmp(due) != 0 || due.Sign() == 0 {
			t.Errorf("%s: the rows add up to %s, and %s is due\n%s", month, sum.FloatString(9), due.FloatString(9), body)
		}
		if month == "2026-02" {
			if !bytes.Contains(body, []byte(",Adjustment,Correction,")) {
				t.Errorf("January's void is no correction:\n%s", body)
			}
			break
		}
		var got client.Reconciliation
		admintest.Decode(t, p.Must("POST", "/v1/accounts/acme/reconciliations", fmt.Sprintf(`{"csv":%q}`, body)), &got)
		if got.Format != "focus" || got.Beyond != 0 || len(got.Totals) != 1 || got.Totals[0].Theirs != "15.01" {
			t.Errorf("read back: %+v\n%s", got, body)
		}
		p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"evt-0","kind":"void","reason":"twice"}`)
	}
}

func TestTheLedgersCSVKeepsAmountsWhetherItsTextIsExactOrNot(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"evt-1","kind":"void","reason":"=1+2"}`)
	for query, cells := range map[string][]string{
		"?spreadsheet=false": {",@cf/llama,", ",=1+2,", ",-1004000000,"},
		"?spreadsheet=true":  {",'@cf/llama,", ",'=1+2,", ",-1004000000,"},
	} {
		body := string(p.CallWith(p.Root, "GET", "/v1/accounts/acme/ledger"+query, "", map[string]string{"Accept": api.TypeCSV}).Body)
		for _, want := range cells {
			if !strings.Contains(body, want) {
				t.Errorf("ledger%s: no %q in\n%s", query, want, body)
			}
		}
	}
}

func TestWrongRatesAndGroupsNameTheirField(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	for body, field := range map[string]string{
		`{"markups":[{"percent":"1,5"}]}`:                               "markups[0].percent",
		`{"markups":[{"percent":"0.00001"}]}`:                           "markups[0].percent",
		`{"markups":[{"percent":"-100.1"}]}`:                            "markups[0].percent",
		`{"markups":[{"percent":"1","entity":"nobody"}]}`:               "markups[0].entity",
		`{"markups":[{"percent":"1"},{"percent":"2","entity":"acme"}]}`: "markups[1]",
		`{"currency":"AUD","exchange_rate":"1,52"}`:                     "exchange_rate",
		`{"currency":"AUD","exchange_rate":"0"}`:                        "exchange_rate",
		`{"currency":"AUD","exchange_rate":"1.0000001"}`:                "exchange_rate",
		`{"currency":"AUD","exchange_rate":"1000001"}`:                  "exchange_rate",
		`{"exchange_rate":"1.52"}`:                                      "exchange_rate",
		`{"tax":{"percent":"-1"}}`:                                      "tax.percent",
		`{"layout":{"group_by":"cost_center"}}`:                         "layout.group_by",
	} {
		if r := p.Call(p.Root, "PUT", "/v1/accounts/acme/invoice", body); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s, want 400 about %s", body, r.Status, r.Body, field)
		}
	}
}

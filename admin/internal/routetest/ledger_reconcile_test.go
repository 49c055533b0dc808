package routetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

func TestABillIsComparedByTheProvidersDays(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	begins := pastMidnight().Add(-330 * time.Minute) // midnight in India lies within an hour of the account
	usedAt(p, begins.Add(-time.Second), "a", 1)
	usedAt(p, begins, "a", 20)
	usedAt(p, begins.Add(5*time.Hour), "a", 300)
	usedAt(p, begins, "b", 7)
	day := pastMidnight().Format(time.DateOnly)
	csv := fmt.Sprintf("Day;Model;N\n%[1]s;a-2026;320\n%[1]s;b;9\n%[1]s;c;5\n", day)
	var got client.Reconciliation
	admintest.Decode(t, p.Must("POST", "/v1/accounts/acme/reconciliations",
		fmt.Sprintf(`{"csv":%q,"delimiter":"semicolon","map":["date=Day","model=Model","tokens=N"],"aliases":["a-*=a"],"timezone":"Asia/Kolkata"}`, csv)), &got)
	tokens := func(ours, theirs, difference string) client.BillAmounts {
		return client.BillAmounts{Capability: "tokens", Ours: ours, Theirs: theirs, Difference: difference}
	}
	ends := begins.Add(24 * time.Hour)
	want := client.Reconciliation{Format: "columns", Compared: 3, Beyond: 2, Totals: []client.BillAmounts{tokens("327", "334", "-7")}, Items: []client.BillDifference{
		{Day: day, From: begins, To: ends, Model: "b", OurModels: []string{"b"}, Amounts: tokens("7", "9", "-2")},
		{Day: day, From: begins, To: ends, Model: "c", OurModels: []string{}, Only: "theirs", Amounts: tokens("0", "5", "-5")},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestCallsWithoutAProviderAreMatchedByTheirModel(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	usedAt(p, pastMidnight(), "gpt-4o", 20)
	usedAt(p, pastMidnight(), "claude-sonnet-4-5", 7)
	csv := fmt.Sprintf("Day,Model,N\n%s,gpt-4o-2024-08-06,20\n", pastMidnight().Format(time.DateOnly))
	body := fmt.Sprintf(`{"csv":%q,"map":["date=Day","model=Model","tokens=N"],"providers":["openai"]}`, csv)
	got := admintest.Decoded[client.Reconciliation](t, p.Must("POST", "/v1/accounts/acme/reconciliations", body).Body)
	if got.Compared != 1 || got.Beyond != 0 {
		t.Errorf("%d of %d sums differ, want 0 of 1: %+v", got.Beyond, got.Compared, got.Items)
	}
}

func TestABillThatCannotBeReadSaysWhy(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for body, want := range map[string]string{
		`{"csv":"d,c\n2026-01-01,x\n","map":["date=d","cost=c"]}`:                                          "Line 2",
		`{"csv":"d,c\n2026-01-01,1\n","map":["date=d","beans=c"]}`:                                         `There is no metric \"beans\"`,
		`{"csv":"d,c\n","map":["date=d","cost=c"]}`:                                                        "no rows",
		`{"csv":"date;model;cost\n2026-01-01;m;1.250\n"}`:                                                  "can mark either decimals or thousands",
		`{"csv":"date;model;cost\n2026-01-01;m;1.250 €\n","decimal":"comma","exchange_rates":["GBP=1.3"]}`: "EUR=RATE",
		`{"file":"//5hACwA6QA="}`:                                                                          "é", // "a,é" in UTF-16
		`{"file":"not base64"}`:                                                                            "base64",
		`{"file":"YQ==","csv":"a"}`:                                                                        "Send only one of them",
		`{"file":"JVBERi0x"}`:                                                                              "is a PDF. Save it as UTF-8 text",
		`{"csv":"d,c\n","tolerance":"-1"}`:                                                                 "tolerance",
	} {
		if r := p.Call(p.Root, "POST", "/v1/accounts/acme/reconciliations", body); r.Status != 400 || !strings.Contains(string(r.Body), want) {
			t.Errorf("%s: %d %s, want 400 with %q", body, r.Status, r.Body, want)
		}
	}
}

func TestABillOfAnUnknownFormatHasThatReason(t *testing.T) {
	p := admintest.NewPlane(t)
	p.Company()
	for csv, want := range map[string]any{`a,b\n1,2`: "format_unknown", `date,model,cost\nnever,m,1`: nil} {
		r := p.Call(p.Root, "POST", "/v1/accounts/acme/reconciliations", `{"csv":"`+csv+`"}`)
		if r.Status != 400 || r.JSON["reason"] != want {
			t.Errorf("%s: %d %s, want the reason %v", csv, r.Status, r.Body, want)
		}
	}
}

func TestTheRefusalOfAnUnknownFormatHasItsColumns(t *testing.T) {
	p := admintest.NewPlane(t)
	p.Company()
	for _, csv := range []string{`Tag,Preis\n1,2`, `Rechnung Mai\n\nTag;Preis\n1;2`, `Tag|\"Preis\"\n1|2`} {
		r := p.Call(p.Root, "POST", "/v1/accounts/acme/reconciliations", `{"csv":"`+csv+`"}`)
		if got := fmt.Sprint(r.JSON["columns"]); got != "[Tag Preis]" {
			t.Errorf("%s: the columns are %s", csv, got)
		}
	}
}

package routetest

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

const invoicePath = "/v1/accounts/acme/invoice"

func TestAnInvoiceInAnotherCurrencyIsConvertedOnceAndAddsUp(t *testing.T) {
	t.Parallel()
	// With 10%, the rows of $11.008, $4.002 and $1.004 come to $17.6154.
	for _, c := range []struct {
		currency, rate  string
		lines, net, tax int64
		html            []string
	}{
		{"AUD", "1.5237", 26.84e9, 26.84e9, 2.68e9, []string{"AUD 29.52 due", ">16.77<", ">1.68<", ">18.45<", "9.2251 / call"}},
		{"JPY", "157.123456", 2769e9, 2768e9, 277e9, []string{"JPY 3,045 due", ">-1<"}},
	} {
		p := chargedBack(t)
		p.Must("PUT", invoicePath, fmt.Sprintf(`{"currency":%q,"exchange_rate":%q,"show_cost":true,"tax":{"percent":"10"},
			"layout":{"group_by":"metadata:cc","merge_models":true},"markups":[{"percent":"10"}]}`, c.currency, c.rate))
		var s, again, part client.Statement
		admintest.Decode(t, p.Must("POST", statementsPath, ""), &s)
		want := &client.Payable{Markup: 1.6014e9, Lines: c.lines, Rounding: c.net - c.lines, Net: c.net, TaxRule: &client.Tax{Percent: "10"}, Tax: c.tax, Due: c.net + c.tax}
		if diff := cmp.Diff(want, s.Invoice.Payable); diff != "" || s.Invoice.Total != 16.014e9 || s.Invoice.ExchangeRate != c.rate {
			t.Errorf("%s: a cost of %d at %q (-want +got)\n%s", c.currency, s.Invoice.Total, s.Invoice.ExchangeRate, diff)
		}

		p.Must("PUT", invoicePath, `{"currency":"EUR","exchange_rate":"0.9"}`)
		admintest.Decode(t, p.Must("GET", statementsPath+"/2026-01", ""), &again)
		admintest.Decode(t, p.Must("GET", statementsPath+"/2026-01?entity=bob", ""), &part)
		if diff := cmp.Diff(s, again); diff != "" || part.Invoice.ExchangeRate != c.rate {
			t.Errorf("after a new rate, a part has %q, and the statement differs by\n%s", part.Invoice.ExchangeRate, diff)
		}
		if r := p.Must("GET", "/v1/accounts/acme/ledger/verify", ""); r.JSON["valid"] != true {
			t.Errorf("%s: %s", c.currency, r.Body)
		}

		document := func(format string) []byte { return p.Must("GET", statementsPath+"/2026-01?format="+format, "").Body }
		for format, texts := range map[string][]string{
			"html": append(c.html, "1 USD = "+c.rate+" "+c.currency),
			"csv":  {",usd,USD,9,16.014,", ",due,,,,,,,usd," + c.currency + ",", "," + c.currency + "," + c.rate + "\n"},
		} {
			for _, text := range texts {
				if body := document(format); !bytes.Contains(body, []byte(text)) {
					t.Errorf("%s lacks %q:\n%s", format, text, body)
				}
			}
		}
		rows, err := csv.NewReader(bytes.NewReader(document("focus"))).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		sum := new(big.Rat)
		for _, row := range rows[1:] {
			n, _ := new(big.Rat).SetString(row[slices.Index(rows[0], "BilledCost")])
			sum.Add(sum, n)
			if slices.Contains(row, "Rounding") && n.Abs(n).Cmp(big.NewRat(1, 2)) > 0 {
				t.Errorf("%s: FOCUS rounds by %s", c.currency, n.FloatString(9))
			}
		}
		if sum.Cmp(big.NewRat(want.Due, 1e9)) != 0 {
			t.Errorf("%s: FOCUS adds up to %s, want %d", c.currency, sum.FloatString(9), want.Due)
		}
	}
}

func TestACurrencyWithoutARateKeepsItsAmountsAndWarns(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	for body, warns := range map[string]bool{`{"currency":"AUD"}`: true, `{"currency":"AUD","exchange_rate":"1"}`: false, `{}`: false} {
		var settings client.InvoiceSettings
		var s client.Statement
		p.Must("PUT", invoicePath, `{"currency":"USD"}`)
		p.Must("PUT", invoicePath, body)
		admintest.Decode(t, p.Must("GET", invoicePath, ""), &settings)
		admintest.Decode(t, p.Must("GET", statementsPath+"/preview", ""), &s)
		if due := s.Invoice.Payable.Due; due != 16.01e9 || len(settings.Warnings) > 0 != warns {
			t.Errorf("%s: %d is due, with the warnings %q", body, due, settings.Warnings)
		}
	}
}

func TestARateStaysOnlyWithItsCurrency(t *testing.T) {
	t.Parallel()
	p := chargedBack(t)
	for _, c := range []struct{ body, rate, warning string }{
		{`{"currency":"AUD"}`, "1.52", ""},
		{`{"currency":"EUR"}`, "", "EUR has no exchange rate"},
		{`{"currency":"EUR","exchange_rate":"1.52"}`, "1.52", "set for AUD"},
	} {
		p.Must("PUT", invoicePath, `{"currency":"AUD","exchange_rate":"1.520"}`)
		var got client.InvoiceSettings
		admintest.Decode(t, p.Must("PUT", invoicePath, c.body), &got)
		warning := strings.Join(got.Warnings, " ")
		if got.ExchangeRate != c.rate || !strings.Contains(warning, c.warning) {
			t.Errorf("%+v: the rate is %q, with the warning %q", c, got.ExchangeRate, warning)
		}
	}
}

// sellToGlobex is a write that sells a plan in a sign-up rig.
var sellToGlobex = client.Write{Method: "PUT", Path: acmeEntities + "/globex/plan", Body: []byte(`{"plan":"free","price":5}`)}

func TestTheCurrencyStaysUnlessAWriteNamesIt(t *testing.T) {
	t.Parallel()
	const inEuros = `{"currency":"EUR","exchange_rate":"0.9"}`
	r := newSignUpRig(t)
	for _, body := range []string{`{"currency":""}`, `{"currency":null}`} {
		r.Must("PUT", invoicePath, inEuros)
		if got := r.Must("PUT", invoicePath, body); got.JSON["currency"] != "USD" || got.JSON["exchange_rate"] != nil {
			t.Errorf("%s gives %s, want USD without a rate", body, got.Body)
		}
	}
	r.Must("PUT", invoicePath, inEuros)
	wantEuros := func(when string) {
		t.Helper()
		put := r.Must("PUT", invoicePath, `{"due_days":7}`)
		edit := r.Must("POST", "/v1/edit", writeRequest(t, "PUT", "accounts/acme/invoice", `{"due_days":9}`, "due_days"))
		for _, got := range []admintest.Reply{put, edit} {
			if got.JSON["currency"] != "EUR" || got.JSON["exchange_rate"] != "0.9" {
				t.Errorf("%s: got %s, want EUR at 0.9", when, got.Body)
			}
		}
	}
	wantEuros("before a sale")
	r.Must(sellToGlobex.Method, sellToGlobex.Path, string(sellToGlobex.Body))
	wantEuros("after a sale")
	admintest.WantStatus(t, "an empty currency after a sale", r.Call(r.Root, "PUT", invoicePath, `{"currency":""}`), 409)
}

func TestAPreviewRefusesANewCurrencyAfterASale(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	previewYen := func(after ...client.Write) admintest.Reply {
		toYen := client.Write{Method: "PUT", Path: invoicePath, Body: []byte(`{"currency":"JPY"}`)}
		return r.Call(r.Root, "POST", "/v1/preview", string(admintest.MustJSON(t, client.PreviewRequest{Write: toYen, After: after})))
	}
	admintest.WantStatus(t, "after a sale in the preview", previewYen(sellToGlobex), 409)
	admintest.WantStatus(t, "without a sale", previewYen(), 200)
	r.Must(sellToGlobex.Method, sellToGlobex.Path, string(sellToGlobex.Body))
	admintest.WantStatus(t, "after a real sale", previewYen(), 409)
}

package statement

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func customerStatement(style string) *client.Statement {
	s := &client.Statement{
		Usage: []client.StatementUsage{{
			Entity: new("search"), Name: "Search", Model: new("large"), Events: 1200,
			Usage:  map[string]int64{"usd": 22_026_950_000, "credits": 2203, "requests": 1200, "input_tokens": 5000, "cached_tokens": 1000, "output_tokens": 70, "tokens": 5070},
			Charge: &client.RowCharge{Percent: "15", Markup: 3_304_042_500, Amount: 25_330_000_000},
		}},
		Subtotals: []client.StatementSubtotal{{Group: new("search"), Name: "Search", Cost: 22_026_950_000, Markup: 3_304_042_500, Amount: 25_330_000_000}},
	}
	s.Final, s.ID, s.Timezone = true, new("2026-10"), "UTC"
	s.Invoice = client.Invoice{
		Currency: "USD", Capability: "usd", Decimals: 9, Total: 22_026_950_000, Style: style, Derived: []string{"credits"},
		Payable: &client.Payable{Markup: 3_304_042_500, Lines: 25_330_000_000, Net: 25_330_000_000, Due: 25_330_000_000},
	}
	return s
}

func TestAnInvoiceHasAveragePricesOnlyIfItWasFinalizedWithThem(t *testing.T) {
	s := customerStatement("customer")
	s.Usage = append(s.Usage, client.StatementUsage{
		Entity: new("search"), Name: "Search", Model: new("mcp/web/fetch"), Events: 3, Usage: map[string]int64{"usd": 1_000_000},
		Charge: &client.RowCharge{Percent: "15", Markup: 150_000},
	})
	for _, s.Invoice.UnitPrices = range []bool{false, true} {
		var html bytes.Buffer
		if err := HTML(&html, s, time.UTC); err != nil {
			t.Fatal(err)
		}
		// 25.3309925 for 5,070 tokens, and 0.00115 for 3 calls: with the markup, and before rounding.
		for _, price := range []string{">4,996.251 / 1M tokens<", ">0.000383 / call<"} {
			if strings.Contains(html.String(), price) != s.Invoice.UnitPrices {
				t.Errorf("with unit prices %v, looking for %s:\n%s", s.Invoice.UnitPrices, price, &html)
			}
		}
	}
}

func TestAnInvoiceTellsTheCostOnlyIfTheSellerShowsIt(t *testing.T) {
	for style, want := range map[string]struct{ has, lacks []string }{
		"customer":           {[]string{"USD 25.33 due", "5,000 input tokens (1,000 cached), 70 output tokens"}, []string{"22.0", "3.30", "arkup", "credits", "Capability", "_tokens", "Rounding"}},
		"customer_with_cost": {[]string{">22.03<", ">3.30<", ">25.33<", "15% markup"}, []string{"22.02695", "credits"}},
		"":                   {[]string{"22.02695", "Capability"}, nil}, // as it was finalized
	} {
		var html, pdf bytes.Buffer
		s := customerStatement(style)
		if err := HTML(&html, s, time.UTC); err != nil {
			t.Fatal(err)
		}
		for _, text := range want.has {
			if !strings.Contains(html.String(), text) {
				t.Errorf("%q lacks %q:\n%s", style, text, &html)
			}
		}
		for _, text := range want.lacks {
			if strings.Contains(html.String(), text) {
				t.Errorf("%q has %q", style, text)
			}
		}
		if err := PDF(&pdf, s, time.UTC); err != nil || style != "" && bytes.Count(pdf.Bytes(), []byte("/Type /Page\n")) != 1 {
			t.Errorf("%q: the PDF is not one page: %v", style, err)
		}
	}
}

func TestOnlyTheAccountsInvoiceDemandsTheMoneyOfAPart(t *testing.T) {
	for _, style := range []string{"customer", ""} {
		s := customerStatement(style)
		s.Entity, s.Invoice.Number, s.Invoice.Due = new("acme-inc"), new("ACME-0001-acme-inc"), &s.To
		var html bytes.Buffer
		if err := HTML(&html, s, time.UTC); err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]bool{" due<": false, ">Due<": false, "Total of this part": true, "s invoice ACME-0001.": true} {
			if strings.Contains(html.String(), text) != want {
				t.Errorf("style %q: has %q: %v, want %v\n%s", style, text, !want, want, &html)
			}
		}
	}
}

func TestAnInvoicePrintsItsAdjustmentsAsWhenItWasFinalized(t *testing.T) {
	s := customerStatement("customer")
	for _, reason := range []string{"OpenAI refunded $3", "a second refund"} {
		s.Adjustments = append(s.Adjustments, client.StatementAdjustment{
			Kind: "adjust", Period: time.Date(2026, time.September, 1, 0, 0, 0, 0, time.UTC), Entity: new("search"), Name: "Search", Model: new("large"),
			Reason: reason, Lines: 1, Usage: map[string]int64{"usd": -3e9}, Charge: &client.RowCharge{Percent: "15", Markup: -45e7, Amount: -345e7},
		})
	}
	for isInline, want := range map[bool]string{
		false: "Search 25.33 [large 25.33] Adjustments -6.90 [Adjusted, September 2026: Search, large. OpenAI refunded $3 -3.45]" +
			" [Adjusted, September 2026: Search, large. a second refund -3.45] ",
		true: "Search 18.43 [large 25.33] [Adjusted, September 2026: large -6.90] ",
	} {
		s.Invoice.InlineAdjustments = isInline
		var got strings.Builder
		for _, g := range newInvoice(s, time.UTC).Groups {
			got.WriteString(g.Entity + " " + g.Amount + " ")
			for _, r := range g.Rows {
				got.WriteString("[" + r.Model + " " + r.Amount + "] ")
			}
		}
		if got.String() != want {
			t.Errorf("with inline adjustments %v, the invoice has\n%s, want\n%s", isInline, &got, want)
		}
	}
}

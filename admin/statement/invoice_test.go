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

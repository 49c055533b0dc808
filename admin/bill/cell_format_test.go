package bill

import (
	"strings"
	"testing"
)

func TestACellsFormatHasItsCurrency(t *testing.T) {
	for format, want := range map[string]string{
		`#,##0.00\ [$€-407]`: "EUR", `"£"#,##0.00;[Red]\-"£"#,##0.00`: "GBP", `_-* #,##0.00\ "€"_-;\-* #,##0.00\ "€"_-`: "EUR", `[$CHF]\ 0.00`: "CHF",
		`0.00\ "EUR"`: "EUR", `[$$-1009]0.00`: "CAD", `[$$-C09]0.00`: "AUD", `[$¥-804]0`: "CNY", `[$¥-411]0`: "JPY", `0.00\ [$kr-41D]`: "SEK",
		`0.00\ "zł"`: "PLN", `0.00\ "kr"`: unknownCurrency, `[$₫-42A]0`: unknownCurrency, `"฿"0.00`: unknownCurrency, `[$THB]\ 0`: "THB",
		`"$"#,##0.00`: "", `[$$-409]0.00`: "", `[$USD]\ 0.00`: "", `General`: "", `[$-407]dd\.mm\.yyyy`: "", `#,##0.00\ _€`: "", `0.00E+00`: "",
	} {
		if got := currencyOf(format); got != want {
			t.Errorf("%s: %q, want %q", format, got, want)
		}
	}
	euros, o := workbookOf(strings.Replace(sheetXML, `<c r="E3">`, `<c r="E3" s="1">`, 1)), options()
	if got := understood(euros, o); !strings.Contains(got, "Add an exchange rate as EUR=RATE") {
		t.Errorf("without a rate: %s", got)
	}
	o.Rates = must(ParseRates([]string{"EUR=2"}))
	if got := understood(euros, o); !strings.Contains(got, "2026-03-01 m usd=2.25|2026-03-02  usd=0.1|") {
		t.Errorf("with a rate: %s", got)
	}
}

func TestAWorkbooksCellsAreShownWithoutMarkers(t *testing.T) {
	for _, value := range []string{"50", "1.125"} {
		euros := workbookOf(strings.Replace(sheetXML, `<c r="E3"><v>1.125`, `<c r="E3" s="1"><v>`+value, 1))
		if got := understood(euros, options()); !strings.Contains(got, `The value "`+value+`" cannot be used`) {
			t.Errorf("%s euros: %s", value, got)
		}
	}
	sheet := &reader{epoch: 1}
	for cell, want := range map[string]string{"50¤EUR": "50 EUR", "1.5e0¤THB": "1.5 THB", "1.5e0": "1.5", " a¤b ": "a¤b"} {
		if got := sheet.shownText(cell); got != want {
			t.Errorf("%q is shown as %q, want %q", cell, got, want)
		}
	}
}

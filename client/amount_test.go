package client

import (
	"math"
	"testing"
)

func TestAmountsAreWrittenAsInTheConsole(t *testing.T) {
	for _, c := range []struct {
		capability string
		n          int64
		decimals   int
		want       string
	}{
		{"usd", 0, 9, "$0.00"},
		{"usd", 7, 9, "$0.000000007"},
		{"usd", 4_349_999, 9, "$0.0043"},
		{"usd", 50_000_000, 9, "$0.05"},
		{"usd", 99_600_000, 9, "$0.10"},
		{"usd", 805_000_000, 9, "$0.81"},
		{"usd", -805_000_000, 9, "-$0.81"},
		{"usd", 1_250_504_999_999, 9, "$1,250.50"},
		{"usd", math.MaxInt64, 9, "$9,223,372,036.85"},
		{"input_tokens", 1_234_567, 0, "1,234,567 input tokens"},
		{"credits", 100_050, 2, "1,000.5 credits"},
	} {
		if got := FormatAmount(c.capability, c.n, c.decimals); got != c.want {
			t.Errorf("%d of %s is %s, want %s", c.n, c.capability, got, c.want)
		}
	}
}

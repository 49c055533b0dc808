package amount

import "testing"

func TestWordsAreExact(t *testing.T) {
	for _, c := range []struct {
		capability string
		n          int64
		decimals   int
		want       string
	}{
		{"usd", 1_000e9, 9, "$1,000.00"},
		{"usd", -400_500_000_000, 9, "-$400.50"},
		{"usd", 100_000_000_001, 9, "$100.000000001"},
		{"usd", 0, 9, "$0.00"},
		{"input_tokens", 1_200_000, 0, "1,200,000 input tokens"},
		{"audio", 1500, 3, "1.50 audio"},
	} {
		if got := Words(c.capability, c.n, c.decimals); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

package cli

import (
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestParseAmountReadsWhatAPersonWrites(t *testing.T) {
	for _, c := range []struct {
		text     string
		decimals int
		want     int64
	}{
		{"250.00", 9, 250_000_000_000},
		{"250", 9, 250_000_000_000},
		{"0.000000001", 9, 1},
		{"1.5", 9, 1_500_000_000},
		{"1_000_000", 0, 1_000_000},
		{"1_000.000_000_001", 9, 1_000_000_000_001},
		{"007", 0, 7},
		{"0", 0, 0},
		{"0.0", 3, 0},
		{"1000000000", 9, 1_000_000_000_000_000_000},
		{"1000000000000000000", 0, schema.MaxAmount},
	} {
		if got, err := ParseAmount(c.text, c.decimals); err != nil || got != c.want {
			t.Errorf("%s with %d decimals: %d, %v; want %d", c.text, c.decimals, got, err, c.want)
		}
	}
}

func TestParseAmountSaysWhatIsWrong(t *testing.T) {
	for _, c := range []struct {
		text     string
		decimals int
		want     string
	}{
		{"1.2345", 2, "has 4 decimals. Use at most 2."},
		{"1.0", 0, "has decimals, but this metric takes only whole numbers"},
		{"1000000000.000000001", 9, "is too large. The maximum is 1000000000.00"},
		{"1000000000000000001", 0, "is too large. The maximum is 1000000000000000000"},
		{"99999999999999999999999999", 0, "is too large"},
		{"9223372036854775808", 0, "is too large"},
		{"", 2, "is not an amount"},
		{"-1", 2, "is not an amount"},
		{"+1", 2, "is not an amount"},
		{"1e9", 2, "is not an amount"},
		{"1,000", 2, "is not an amount"},
		{".5", 2, "is not an amount"},
		{"5.", 2, "is not an amount"},
		{"1.2.3", 2, "is not an amount"},
		{"_1", 2, "is not an amount"},
		{"1_", 2, "is not an amount"},
		{"1__0", 2, "is not an amount"},
		{"1._5", 2, "is not an amount"},
		{"$5", 2, "is not an amount"},
		{" 5", 2, "is not an amount"},
		{"٣", 2, "is not an amount"},
		{"unlimited", 2, "is not an amount"},
	} {
		if got, err := ParseAmount(c.text, c.decimals); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q with %d decimals: %d, %v; want an error with %q", c.text, c.decimals, got, err, c.want)
		}
	}
}

func TestFormatAmountKeepsTwoDecimalsOfMoney(t *testing.T) {
	for _, c := range []struct {
		n        int64
		decimals int
		want     string
	}{
		{250_000_000_000, 9, "250.00"},
		{1_500_000_000, 9, "1.50"},
		{1, 9, "0.000000001"},
		{0, 9, "0.00"},
		{1_234_000_000, 9, "1.234"},
		{5, 1, "0.5"},
		{50, 1, "5.0"},
		{1_000_000, 0, "1000000"},
		{-1_500_000_000, 9, "-1.50"},
		{-9_223_372_036_854_775_808, 0, "-9223372036854775808"},
		{1, 18, "0.000000000000000001"},
	} {
		if got := FormatAmount(c.n, c.decimals); got != c.want {
			t.Errorf("%d with %d decimals: %s, want %s", c.n, c.decimals, got, c.want)
		}
	}
	if got := FormatLimit(nil, 9); got != "unlimited" {
		t.Errorf("no limit: %s", got)
	}
}

func TestParseReadsWhatFormatWrites(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(0, schema.MaxAmount).Draw(t, "n")
		decimals := rapid.IntRange(0, 18).Draw(t, "decimals")
		got, err := ParseAmount(FormatAmount(n, decimals), decimals)
		if err != nil || got != n {
			t.Fatalf("%d with %d decimals is written %s and read %d, %v", n, decimals, FormatAmount(n, decimals), got, err)
		}
	})
}

// FuzzParseAmount compares with exact rationals: what is accepted is what the text says, to the last digit.
func FuzzParseAmount(f *testing.F) {
	for _, s := range []string{"250.00", "1_000", "0.000000001", "1e9", "-1", "1.", "999999999999999999999", "1_000.5_5"} {
		f.Add(s, 9)
		f.Add(s, 0)
	}
	f.Fuzz(func(t *testing.T, s string, decimals int) {
		if decimals < 0 || decimals > 18 {
			return
		}
		n, err := ParseAmount(s, decimals)
		if err != nil {
			return
		}
		want, ok := new(big.Rat).SetString(strings.ReplaceAll(s, "_", ""))
		if !ok {
			t.Fatalf("%q was read as %d and is no number", s, n)
		}
		scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
		got := new(big.Rat).SetFrac(big.NewInt(n), scale)
		if n < 0 || n > schema.MaxAmount || got.Cmp(want) != 0 {
			t.Fatalf("%q with %d decimals was read as %d", s, decimals, n)
		}
	})
}

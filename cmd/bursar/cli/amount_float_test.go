package cli

import "testing"

func TestAFileMayWriteAnAmountAsAFloat(t *testing.T) {
	const refused = -1
	for _, c := range []struct {
		text     string
		decimals int
		want     int64
	}{
		{"12000.0", 0, 12000}, {"5e-05", 9, 50_000}, {"1.2E+4", 0, 12000}, {"0.5000000000", 9, 5e8}, {"1_000", 0, 1000},
		{"12.000", 0, refused}, {"12.5", 0, refused}, {"1e-10", 9, refused}, {"0.30000000000000004", 9, refused}, {"1e99", 0, refused}, {"-1.0", 0, refused},
	} {
		if got, err := ParseAmount(PlainAmount(c.text, c.decimals), c.decimals); (err != nil) != (c.want == refused) || err == nil && got != c.want {
			t.Errorf("%+v: %d, %v", c, got, err)
		}
	}
}

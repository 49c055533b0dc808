package provider

import (
	"encoding/json"
	"math/big"
	"testing"
)

// A number is scaled as exact arithmetic scales it.
func FuzzScaled(f *testing.F) {
	for _, s := range []string{"0", "-0.0", "-1", "12", "0.5", "1e2", "1.4E-05", "4.1400000000000003e-05", "0.0000000005", "999999999999999999", "1e18", "1e99999", "0e999", `"1"`, "1.", "e"} {
		f.Add(s, uint8(1))
		f.Add(s, uint8(10))
	}
	f.Fuzz(func(t *testing.T, s string, places uint8) {
		shift := int(places%11) - 1
		n, exact, ok := scaled([]byte(s), shift)
		if _, rest := digits([]byte(s[max(0, len(s)-5):])); !json.Valid([]byte(s)) || len(s) > 5 && len(rest) == 0 && !ok {
			return // an exponent may be too long
		}
		want, isNumber := new(big.Rat).SetString(s)
		if !isNumber {
			same(t, "ok", ok, false)
			return
		}
		want.Mul(want, new(big.Rat).SetFrac(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(shift+1)), nil), big.NewInt(10)))
		same(t, "ok", ok, want.Sign() >= 0 && want.Cmp(big.NewRat(1e18, 1)) < 0)
		if ok {
			same(t, "value", big.NewInt(n).String(), want.FloatString(0))
			same(t, "exact", exact, want.IsInt())
		}
	})
}

package schema

import (
	"math/big"
	"testing"
)

func FuzzCostRate(f *testing.F) {
	for _, text := range []string{"100", "0", "0.5", "999999999.999999999", "1e3", "-1", "+1", ".5", "1.2.3", "1_0"} {
		f.Add(text, int64(1_234_567_891), uint8(2))
		f.Add(text, MaxAmount, uint8(18))
	}
	f.Fuzz(func(t *testing.T, text string, nano int64, decimals uint8) {
		r, ok := ParseCostRate(text)
		if !ok || nano < 0 || decimals > MaxDecimals {
			return
		}
		if again, _ := ParseCostRate(r.String()); again != r {
			t.Fatalf("%q is written as %q", text, r)
		}
		exact, _ := new(big.Rat).SetString(r.String())
		exact.Mul(exact, big.NewRat(nano, 1e9)).Mul(exact, new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)))
		want := new(big.Int).Div(new(big.Int).Neg(exact.Num()), exact.Denom())
		if want.Neg(want).Cmp(big.NewInt(MaxAmount)) > 0 {
			want.SetInt64(MaxAmount)
		}
		if got := r.Of(nano, decimals); got != want.Int64() {
			t.Fatalf("%d at %s with %d decimals is %d, want %s", nano, text, decimals, got, want)
		}
	})
}

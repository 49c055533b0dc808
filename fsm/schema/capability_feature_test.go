package schema

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

func TestAFeaturesPriceIsExactAndRoundedUp(t *testing.T) {
	t.Parallel()
	dice := rand.New(rand.NewPCG(1, 2))
	power := func(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
	anySize := func() int64 { return dice.Int64N(1 + power(dice.IntN(19)).Int64()) }
	for range 20_000 {
		f := FeatureRate{Rate: CostRate(anySize()), Decimals: uint8(dice.IntN(19))}
		amount, decimals := anySize(), dice.IntN(19)
		want := new(big.Int).Mul(big.NewInt(amount), big.NewInt(int64(f.Rate)))
		want, rest := want.DivMod(want.Mul(want, power(decimals)), power(9+int(f.Decimals)), new(big.Int))
		if want.Add(want, big.NewInt(int64(rest.Sign()))); want.Cmp(big.NewInt(MaxAmount)) > 0 {
			want.SetInt64(MaxAmount)
		}
		if got := f.Of(amount, uint8(decimals)); got != want.Int64() {
			t.Fatalf("%d at %+v with %d decimals is %d, want %v", amount, f, decimals, got, want)
		}
	}
}

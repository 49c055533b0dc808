package plan

import (
	"encoding/json"
	"math/big"
	"testing"
)

func FuzzParsePrice(f *testing.F) {
	for _, text := range []string{"0", "25", "24.990", "0.000001", "0.0000001", "-1", "+1", "1e3", "1.e0", "1_0", ".5", "100000000001"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, ok := ParsePrice(json.Number(text))
		if !ok || text == "" {
			return
		}
		if want, isNumber := new(big.Rat).SetString(text); !isNumber || want.Cmp(big.NewRat(p.Millionths, 1e6)) != 0 {
			t.Errorf("%q is read as %d millionths", text, p.Millionths)
		}
		if again, _ := ParsePrice(p.Number()); again != p || !json.Valid([]byte(p.Number())) {
			t.Errorf("%q is written as %q", text, p.Number())
		}
	})
}

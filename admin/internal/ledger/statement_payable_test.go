package ledger

import (
	"math/big"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func FuzzPercentIsWrittenAsItIsRead(f *testing.F) {
	f.Add("-0.5")
	f.Add("12.3456")
	f.Fuzz(func(t *testing.T, percent string) {
		rate, err := domainRate("percent", percent)
		if err != nil {
			return
		}
		want, _ := new(big.Rat).SetString(percent)
		if got, _ := new(big.Rat).SetString(wireRate(rate)); got.Cmp(want) != 0 {
			t.Errorf("%q is written as %q", percent, wireRate(rate))
		}
	})
}

func FuzzExchangeRateIsWrittenAsItIsRead(f *testing.F) {
	f.Add("100")
	f.Add("0.000120")
	f.Fuzz(func(t *testing.T, text string) {
		rate, err := domainExchangeRate(text, new(schema.InvoiceSettings))
		if err != nil || text == "" {
			return
		}
		want, _ := new(big.Rat).SetString(text)
		if got, _ := new(big.Rat).SetString(rate.Factor()); got.Cmp(want) != 0 {
			t.Errorf("%q is written as %q", text, rate.Factor())
		}
	})
}

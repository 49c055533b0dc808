package bill

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// scale is how many decimals an Amount keeps.
const scale = 30

// The longest number that is accepted: digits before the point, and in total.
const (
	maxWhole       = 30
	maxNumberBytes = 128
)

var one = new(big.Int).Exp(big.NewInt(10), big.NewInt(scale), nil)

// Amount is an exact decimal number. The zero value is 0. Copies share their digits, so add to only
// one of them.
type Amount struct{ n big.Int } // in units of 10^-scale

// ParseAmount reads a decimal number, such as "12.50", "-3" or "1.2e-05", and divides it by
// 10^shift. It never rounds: a number that it cannot keep exactly is an error. The error does not
// repeat the text.
func ParseAmount(s string, shift int) (a Amount, err error) {
	if len(s) > maxNumberBytes {
		return a, message.New("A number can have at most %d characters.", maxNumberBytes)
	}
	mantissa, exponent := s, 0
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		mantissa = s[:i]
		if exponent, err = strconv.Atoi(s[i+1:]); err != nil {
			return a, errNumber
		}
	}
	negative := false
	if mantissa != "" && (mantissa[0] == '-' || mantissa[0] == '+') {
		negative, mantissa = mantissa[0] == '-', mantissa[1:]
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	if whole+fraction == "" || strings.Trim(whole+fraction, "0123456789") != "" {
		return a, errNumber
	}
	digits := strings.TrimRight(fraction, "0")
	places := len(digits) - exponent + shift // decimals of whole+digits, read as an integer
	digits = strings.TrimLeft(whole+digits, "0")
	if digits == "" {
		return a, nil // whatever the exponent: OpenAI writes 0E-6176
	}
	if exponent < -maxNumberBytes || exponent > maxNumberBytes {
		return a, errNumber
	}
	for places > scale && strings.HasSuffix(digits, "0") {
		digits, places = digits[:len(digits)-1], places-1
	}
	switch {
	case places > scale:
		return a, message.New("A number can have at most %d decimal places.", scale)
	case len(digits)-places > maxWhole:
		return a, message.New("A number can have at most %d digits before the decimal point.", maxWhole)
	}
	a.n.SetString(digits+strings.Repeat("0", scale-places), 10)
	if negative {
		a.n.Neg(&a.n)
	}
	return a, nil
}

var errNumber = message.New("A number is needed here, such as 1234.56.")

// Add adds b.
func (a *Amount) Add(b *Amount) { a.n.Add(&a.n, &b.n) }

// AddUnits adds n units of 10^-decimals. A capability has 0 to 18 decimals.
func (a *Amount) AddUnits(n int64, decimals int) {
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale-decimals)), nil)
	a.n.Add(&a.n, unit.Mul(unit, big.NewInt(n)))
}

// Sign returns -1, 0 or 1.
func (a *Amount) Sign() int { return a.n.Sign() }

// Within reports whether the number is at most limit away from zero.
func (a *Amount) Within(limit *Amount) bool { return a.n.CmpAbs(&limit.n) <= 0 }

// CompareSize compares the numbers' distances from zero, as cmp.Compare does.
func (a *Amount) CompareSize(b *Amount) int { return a.n.CmpAbs(&b.n) }

// HasAtMost reports whether the number needs no more than this many decimals.
func (a *Amount) HasAtMost(decimals int) bool {
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale-decimals)), nil)
	return unit.Rem(&a.n, unit).Sign() == 0
}

// difference returns a − b.
func difference(a, b *Amount) (d Amount) {
	d.n.Sub(&a.n, &b.n)
	return d
}

// Text writes the whole number, with at least this many decimals (0 to 30) and no zeros after
// those.
func (a *Amount) Text(decimals int) string {
	whole, rest := new(big.Int).QuoRem(new(big.Int).Abs(&a.n), one, new(big.Int))
	text := whole.String()
	fraction := fmt.Sprintf("%0*s", scale, rest.String())
	keep := max(decimals, len(strings.TrimRight(fraction, "0")))
	if keep > 0 {
		text += "." + fraction[:keep]
	}
	if a.n.Sign() < 0 {
		text = "-" + text
	}
	return text
}

var nano = new(big.Int).Exp(big.NewInt(10), big.NewInt(scale-CostDecimals), nil)

// NanoUSD returns the sum of a row's costs, rounded to the ledger's unit. fits is false if that is beyond most, either way.
func (x *Row) NanoUSD(most int64) (_ int64, fits bool) {
	sum := new(big.Int).Rsh(nano, 1)
	for i := range x.Amounts {
		sum.Add(sum, &x.Amounts[i].n)
	}
	sum.Div(sum, nano)
	return sum.Int64(), sum.CmpAbs(big.NewInt(most)) <= 0
}

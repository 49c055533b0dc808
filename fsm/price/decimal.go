package price

import (
	"math/bits"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Bounds of a price. They keep every sum within 256 bits.
const (
	maxDigits = 18        // significant digits
	maxScale  = 30        // decimal places
	maxPrice  = 1_000_000 // USD for one unit
)

// Decimal is an exact price in USD for one unit: Coef / 10^Scale. It is not negative. In its normal
// form, which ParseDecimal returns, Coef does not end with a zero unless Scale is 0.
type Decimal struct {
	Coef  uint64 `msgpack:"c"`
	Scale uint8  `msgpack:"s,omitempty"`
}

// errNumber is returned for a text that is not a number.
var errNumber = message.New("A price must be a decimal number, such as 0.0000025 or 2.5e-06.")

// ParseDecimal reads a decimal number exactly, in the forms that JSON has: digits with an optional
// fraction and an optional exponent. It returns an error for a number that is negative, greater
// than a million, or has more than 18 significant digits or 30 decimal places.
func ParseDecimal(text string) (Decimal, error) {
	if strings.HasPrefix(text, "-") {
		return Decimal{}, message.New("A price cannot be negative.")
	}
	mantissa, exponent, hasExponent := cutExponent(text)
	whole, fraction, hasPoint := strings.Cut(mantissa, ".")
	if !isDigits(whole) || (hasPoint && !isDigits(fraction)) {
		return Decimal{}, errNumber
	}
	shift := 0
	if hasExponent {
		var err error
		if shift, err = parseExponent(exponent); err != nil {
			return Decimal{}, err
		}
	}
	digits := strings.TrimLeft(whole+fraction, "0")
	scale := len(fraction) - shift
	trimmed := strings.TrimRight(digits, "0")
	scale -= len(digits) - len(trimmed)
	switch {
	case trimmed == "":
		return Decimal{}, nil
	case len(trimmed) > maxDigits:
		return Decimal{}, message.New("A price can have at most %d significant digits.", maxDigits)
	case scale > maxScale:
		return Decimal{}, message.New("A price can have at most %d decimal places.", maxScale)
	case len(trimmed)-scale > maxDigits:
		return Decimal{}, message.New("A price can be at most %d dollars for one unit.", maxPrice)
	}
	for ; scale < 0; scale++ {
		trimmed += "0"
	}
	coef, err := strconv.ParseUint(trimmed, 10, 64)
	if err != nil {
		return Decimal{}, errNumber
	}
	d := Decimal{Coef: coef, Scale: uint8(scale)}
	if !d.valid() {
		return Decimal{}, message.New("A price can be at most %d dollars for one unit.", maxPrice)
	}
	return d, nil
}

func cutExponent(text string) (mantissa, exponent string, ok bool) {
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		return text[:i], text[i+1:], true
	}
	return text, "", false
}

// parseExponent reads an exponent. An absurd one is an error, so that no text makes a long number.
func parseExponent(text string) (int, error) {
	sign, digits := 1, text
	if text != "" && (text[0] == '+' || text[0] == '-') {
		if digits = text[1:]; text[0] == '-' {
			sign = -1
		}
	}
	if !isDigits(digits) {
		return 0, errNumber
	}
	if digits = strings.TrimLeft(digits, "0"); len(digits) > 2 {
		return 0, message.New("A price's exponent can have at most two digits.")
	}
	n, _ := strconv.Atoi("0" + digits)
	return sign * n, nil
}

func isDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

// valid reports whether d is within the bounds of a price.
func (d Decimal) valid() bool {
	const always = maxDigits - 6 // from this scale on, any maxDigits digits are less than maxPrice
	return d.Coef < pow10(maxDigits) && d.Scale <= maxScale &&
		(d.Scale >= always || d.Coef <= maxPrice*pow10(int(d.Scale)))
}

// String returns d in plain decimal notation: "0.0000025".
func (d Decimal) String() string { return string(d.Append(nil)) }

// Append appends d in plain decimal notation to dst.
func (d Decimal) Append(dst []byte) []byte {
	var digits [20]byte // of a uint64
	coef := strconv.AppendUint(digits[:0], d.Coef, 10)
	whole := len(coef) - int(d.Scale)
	if d.Scale == 0 {
		return append(dst, coef...)
	}
	if whole > 0 {
		return append(append(append(dst, coef[:whole]...), '.'), coef[whole:]...)
	}
	dst = append(dst, "0."...)
	for ; whole < 0; whole++ {
		dst = append(dst, '0')
	}
	return append(dst, coef...)
}

// maxFactor bounds the factor of a call.
const maxFactor = 1_000

var errFactor = message.New("The price factor must be more than 0 and at most 1000, with at most 9 decimal places, such as \"0.85\".")

// ParseFactor reads the factor of a call: digits with an optional fraction. It allocates nothing.
func ParseFactor[T Text](text T) (Decimal, error) {
	const places, digits = 9, 14
	var d Decimal
	point := -1
	for i := range len(text) {
		switch c := text[i]; {
		case c == '.' && point < 0 && i > 0 && i < len(text)-1:
			point, d.Scale = i, uint8(min(len(text)-1-i, places+1))
		case c < '0' || c > '9' || i >= digits:
			return Decimal{}, errFactor
		default:
			d.Coef = 10*d.Coef + uint64(c-'0')
		}
	}
	if d.Coef == 0 || d.Scale > places || d.Coef > maxFactor*pow10(int(d.Scale)) {
		return Decimal{}, errFactor
	}
	return d.normal(), nil
}

func (d Decimal) normal() Decimal {
	for d.Scale > 0 && d.Coef%10 == 0 {
		d.Coef, d.Scale = d.Coef/10, d.Scale-1
	}
	return d
}

// times returns d × e. A product with more digits than a price has is rounded half to even. ok is
// false if it is more than a price can be.
func (d Decimal) times(e Decimal) (product Decimal, ok bool) {
	hi, lo := bits.Mul64(d.Coef, e.Coef)
	scale := int(d.Scale) + int(e.Scale)
	var last, earlier uint64 // the digit that was dropped last, and whether one before it was not zero
	for scale > 0 && (hi != 0 || lo >= pow10(maxDigits) || scale > maxScale) {
		earlier |= last
		lo, last = bits.Div64(hi%10, lo, 10)
		hi, scale = hi/10, scale-1
	}
	if last > 5 || last == 5 && (earlier != 0 || lo&1 == 1) {
		lo++
	}
	product = Decimal{Coef: lo, Scale: uint8(scale)}.normal()
	return product, hi == 0 && product.valid()
}

// fixed returns d × 10^maxScale, which is less than 2^128.
func (d Decimal) fixed() (hi, lo uint64) {
	return mul128(0, d.Coef, maxScale-int(d.Scale))
}

// mul128 returns (hi, lo) × 10^n, for results of less than 2^128.
func mul128(hi, lo uint64, n int) (uint64, uint64) {
	for ; n > 0; n -= maxPow10 {
		p := pow10(min(n, maxPow10))
		over, low := bits.Mul64(lo, p)
		hi, lo = hi*p+over, low
	}
	return hi, lo
}

// maxPow10 is the largest n with 10^n < 2^64.
const maxPow10 = 19

// pow10 returns 10^n, for 0 ≤ n ≤ maxPow10.
func pow10(n int) uint64 {
	p := uint64(1)
	for range n {
		p *= 10
	}
	return p
}

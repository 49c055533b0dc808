package provider

import "bytes"

// scaled returns a JSON number times 10^shift, rounded half up, and whether no digit was lost. It is
// not ok if the value is no number, is negative, or comes to more than 18 digits.
func scaled(value []byte, shift int) (n int64, exact, ok bool) {
	const maxDigits, maxExponentDigits = 18, 4
	value, negative := bytes.CutPrefix(value, []byte("-"))
	whole, rest := digits(value)
	var fraction []byte
	if len(rest) > 0 && rest[0] == '.' {
		fraction, rest = digits(rest[1:])
	}
	if len(rest) > 1 && (rest[0] == 'e' || rest[0] == 'E') {
		sign := 1
		if rest[1] == '-' {
			sign = -1
		}
		var exponent []byte
		if exponent, rest = digits(bytes.TrimLeft(rest[1:], "+-")); len(exponent) == 0 || len(exponent) > maxExponentDigits {
			return 0, false, false
		}
		shift += sign * int(integer(exponent))
	}
	if len(whole) == 0 || len(rest) > 0 {
		return 0, false, false
	}
	point, count := len(whole)+shift, 0 // digits before the point; those of them after the leading zeros
	exact = true
	for i := range max(point, len(whole)+len(fraction)) {
		var digit int64
		if i < len(whole) {
			digit = int64(whole[i] - '0')
		} else if i < len(whole)+len(fraction) {
			digit = int64(fraction[i-len(whole)] - '0')
		}
		switch {
		case i >= point:
			if exact = exact && digit == 0; i == point && digit >= 5 {
				n++
			}
		case n > 0 || digit > 0:
			if count++; count > maxDigits {
				return 0, false, false
			}
			n = n*10 + digit
		}
	}
	if negative && (n > 0 || !exact) {
		return 0, false, false
	}
	return n, exact, true
}

// digits cuts b after its leading digits.
func digits(b []byte) (leading, rest []byte) {
	i := 0
	for i < len(b) && isDigit(b[i]) {
		i++
	}
	return b[:i], b[i:]
}

// isNonZero reports whether a value is a number other than zero, also one that is written as a string.
func isNonZero(value []byte) bool {
	if s := inner(value); s != nil {
		value = s
	}
	mantissa, _, _ := bytes.Cut(bytes.ToLower(value[:min(len(value), maxNumberLen)]), []byte("e"))
	return len(bytes.Trim(mantissa, "-.0123456789")) == 0 && bytes.ContainsAny(mantissa, "123456789")
}

const maxNumberLen = 40

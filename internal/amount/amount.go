package amount

import (
	"strconv"
	"strings"
)

// MoneyDecimals are shown even if they are zero, so $250 is 250.00.
const MoneyDecimals = 2

// Decimal writes an amount as commands and files take it, without trailing zeros past the second decimal.
func Decimal(n int64, decimals int) string {
	sign, u := "", uint64(n)
	if n < 0 {
		sign, u = "-", -u
	}
	s := strconv.FormatUint(u, 10)
	if decimals == 0 {
		return sign + s
	}
	if len(s) <= decimals {
		s = strings.Repeat("0", decimals+1-len(s)) + s
	}
	whole, fraction := s[:len(s)-decimals], s[len(s)-decimals:]
	keep := max(len(strings.TrimRight(fraction, "0")), min(MoneyDecimals, decimals))
	return sign + whole + "." + fraction[:keep]
}

// Words writes an amount for a sentence: $1,250.50, or 1,200 input tokens. It never rounds, so two limits that differ
// never read alike.
func Words(capability string, n int64, decimals int) string {
	digits, negative := strings.CutPrefix(Decimal(n, decimals), "-")
	whole, _, _ := strings.Cut(digits, ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	sign := ""
	if negative {
		sign = "-"
	}
	if capability == "usd" {
		return sign + "$" + digits
	}
	return sign + digits + " " + strings.ReplaceAll(capability, "_", " ")
}

package client

import (
	"fmt"
	"strconv"
	"strings"
)

const usdDecimals = 9

// FormatAmount writes an amount in a capability's smallest unit for a sentence, as the console does.
// Dollars are rounded to cents, and below $0.10 to two significant digits: $1,250.50, $0.0043. Any other
// capability is exact, has the given decimals and is followed by its name: 1,200 input tokens.
func FormatAmount(capability string, n int64, decimals int) string {
	if capability != "usd" {
		return grouped(n, decimals, 0) + " " + strings.ReplaceAll(capability, "_", " ")
	}
	step := dollarStep(n)
	if rest := n % step; 2*rest >= step || 2*rest <= -step {
		n = n/step + 2*rest/step
	} else {
		n /= step
	}
	places := usdDecimals + 1 - len(fmt.Sprint(step))
	return dollarSign(grouped(n, places, 2))
}

// dollarStep is the number of nano-dollars that the last digit of FormatAmount stands for.
func dollarStep(n int64) int64 {
	const cent = 10_000_000
	step := int64(1)
	for step < cent && (n >= 100*step || n <= -100*step) {
		step *= 10
	}
	return step
}

func dollarSign(number string) string {
	if digits, negative := strings.CutPrefix(number, "-"); negative {
		return "-$" + digits
	}
	return "$" + number
}

// grouped writes n exactly, in groups of three digits. It drops trailing zeros beyond the first keep decimals.
func grouped(n int64, decimals, keep int) string {
	sign, abs := "", uint64(n)
	if n < 0 {
		sign, abs = "-", -abs
	}
	decimals = min(max(decimals, 0), 18)
	digits := fmt.Sprintf("%0*d", decimals+1, abs)
	whole, fraction := digits[:len(digits)-decimals], digits[len(digits)-decimals:]
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if fraction = fraction[:max(len(strings.TrimRight(fraction, "0")), min(keep, decimals))]; fraction != "" {
		return sign + whole + "." + fraction
	}
	return sign + whole
}

// Dollars writes an amount of usd as a decimal, exactly, with at least two digits after the point.
func Dollars(n int64) string {
	const billion = 1_000_000_000
	sign := ""
	if n < 0 {
		sign, n = "-", -n
	}
	fraction := strings.TrimRight(fmt.Sprintf("%09d", n%billion), "0")
	for len(fraction) < 2 {
		fraction += "0"
	}
	return sign + strconv.FormatInt(n/billion, 10) + "." + fraction
}

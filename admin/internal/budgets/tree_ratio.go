package budgets

import (
	"math/bits"
	"strconv"
	"strings"
)

// ratio is a decimal number as num/den, so that it can be compared with used/limit exactly. It is
// not negative.
type ratio struct{ num, den uint64 }

// maxRatioDigits bounds the digits on each side of the point. It keeps num below 10^18, and its
// product with an amount below 2^127.
const maxRatioDigits = 9

// parseRatio reads digits with an optional fraction, such as "0.8" or "1".
func parseRatio(s string) (ratio, bool) {
	whole, fraction, point := strings.Cut(s, ".")
	if !digits(whole) || point && !digits(fraction) {
		return ratio{}, false
	}
	n, err := strconv.ParseUint(whole+fraction, 10, 64)
	if err != nil {
		return ratio{}, false
	}
	den := uint64(1)
	for range fraction {
		den *= 10
	}
	return ratio{n, den}, true
}

func digits(s string) bool {
	return s != "" && len(s) <= maxRatioDigits && strings.Trim(s, "0123456789") == ""
}

// compareRatios compares a/b with c/d by cross-multiplication in 128 bits. It returns −1, 0 or 1. b
// and d are positive.
func compareRatios(a, b, c, d uint64) int {
	h1, l1 := bits.Mul64(a, d)
	h2, l2 := bits.Mul64(c, b)
	switch {
	case h1 != h2 && h1 < h2, h1 == h2 && l1 < l2:
		return -1
	case h1 == h2 && l1 == l2:
		return 0
	}
	return 1
}

// utilization returns used/limit as a fraction. A limit of zero counts as one, so every budget with
// a limit has a place in the order.
func utilization(used, limit int64) (num, den uint64) {
	return uint64(max(0, used)), uint64(max(1, limit))
}

// shareUsed is utilization for the row of an entity. A limit of 0, or a budget whose grants are all spent, counts as full.
func shareUsed(used, limit int64) (num, den uint64) {
	if limit <= 0 && used >= 0 {
		return 1, 1
	}
	return utilization(used, limit)
}

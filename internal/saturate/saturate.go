package saturate

import (
	"math"
	"math/bits"
)

// Add returns a + b, or the end of int64 that the sum would pass.
func Add(a, b int64) int64 {
	s := a + b
	if a > 0 && b > 0 && s < 0 {
		return math.MaxInt64
	}
	if a < 0 && b < 0 && s >= 0 {
		return math.MinInt64
	}
	return s
}

// Sub returns a − b, or the end of int64 that the difference would pass.
func Sub(a, b int64) int64 {
	s := a - b
	if a >= 0 && b < 0 && s < 0 {
		return math.MaxInt64
	}
	if a < 0 && b > 0 && s >= 0 {
		return math.MinInt64
	}
	return s
}

// Mul returns a × b, or math.MaxInt64 if the product is larger. It is for factors that are not negative:
// a negative product also gives math.MaxInt64.
func Mul(a, b int64) int64 {
	if a == 0 || b == 0 {
		return 0
	}
	if p := a * b; p/b == a && p > 0 {
		return p
	}
	return math.MaxInt64
}

// Share returns n × part ÷ whole, rounded towards zero. It is 0 unless whole is above 0.
func Share(n, part, whole int64) int64 {
	if whole <= 0 {
		return 0
	}
	share := uint64(math.MaxInt64)
	if hi, lo := bits.Mul64(uint64(max(n, -n)), uint64(max(part, -part))); hi < uint64(whole) {
		exact, _ := bits.Div64(hi, lo, uint64(whole))
		share = min(share, exact)
	}
	if (n < 0) != (part < 0) {
		return -int64(share)
	}
	return int64(share)
}

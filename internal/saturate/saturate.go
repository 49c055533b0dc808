package saturate

import "math"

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

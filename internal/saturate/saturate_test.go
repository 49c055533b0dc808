package saturate

import (
	"math"
	"testing"
)

func TestResultsStopAtTheEndsOfInt64(t *testing.T) {
	const most, least = math.MaxInt64, math.MinInt64
	operations := map[string]func(a, b int64) int64{"+": Add, "-": Sub, "*": Mul}
	for _, c := range []struct {
		a       int64
		op      string
		b, want int64
	}{
		{2, "+", -5, -3},
		{most - 2, "+", 1, most - 1},
		{most, "+", 1, most},
		{most, "+", most, most},
		{least + 2, "+", -1, least + 1},
		{least, "+", -1, least},
		{least, "+", least, least}, // wraps to 0
		{most, "+", least, -1},

		{2, "-", 5, -3},
		{most, "-", -1, most},
		{0, "-", least, most},
		{-2, "-", least, most - 1},
		{least, "-", 1, least},
		{least, "-", most, least},
		{least, "-", least, 0},

		{6, "*", 7, 42},
		{0, "*", most, 0},
		{most, "*", 0, 0},
		{most / 2, "*", 2, most - 1},
		{most/2 + 1, "*", 2, most},
		{1 << 32, "*", 1 << 32, most}, // wraps to 0
		{most, "*", most, most},       // wraps to 1
		{-1, "*", 10, most},
		{10, "*", -1, most},
	} {
		if got := operations[c.op](c.a, c.b); got != c.want {
			t.Errorf("%d %s %d = %d, want %d", c.a, c.op, c.b, got, c.want)
		}
	}
}

package insight

import (
	"slices"
	"testing"
)

var sonnet = rates{plain: 3000, read: 300, write5m: 3750, write1h: 6000, output: 15000}

// turn is a call that writes all that it has not read, for five minutes.
func turn(minute, input, cached int64) call {
	c := call{at: minute * 60_000, judged: true, hasLifetimes: true, rates: sonnet,
		usage: usage{input: input, cached: cached, write5m: input - cached}}
	c.usd = int64(sonnet.inputCost(c.usage))
	return c
}

func forAnHour(c call) call {
	c.write5m, c.write1h = 0, c.write5m
	c.usd = int64(sonnet.inputCost(c.usage))
	return c
}

func lastVerdict(calls ...call) (v verdict) {
	var thread ends
	for _, c := range calls {
		v = thread.judge(&c)
	}
	return v
}

func TestWhatIsAMiss(t *testing.T) {
	first, elsewhere := turn(0, 100_000, 0), turn(9, 101_000, 0)
	elsewhere.cell[byProvider] = "spare"
	for name, c := range map[string]struct {
		calls  []call
		cause  string
		missed int64
	}{
		"a first call":          {[]call{first}, "", 0},
		"a hit":                 {[]call{first, turn(1, 150_000, 100_000)}, "", 0},
		"under a tenth":         {[]call{first, turn(1, 101_000, 90_001)}, "", 0},
		"a tenth":               {[]call{first, turn(5, 101_000, 90_000)}, "other", 10_000},
		"a short prompt":        {[]call{turn(0, 4095, 0), turn(1, 5000, 0)}, "", 0},
		"a pause":               {[]call{first, turn(6, 101_000, 0)}, "idle", 100_000},
		"within an hour's life": {[]call{forAnHour(first), turn(6, 101_000, 0)}, "other", 100_000},
		"another provider":      {[]call{first, elsewhere}, "switched", 100_000},
		"a compaction":          {[]call{first, turn(1, 89_999, 0)}, "", 0},
		"after a side call":     {[]call{first, turn(1, 500, 0), turn(2, 101_000, 0)}, "other", 100_000},
	} {
		v := lastVerdict(c.calls...)
		if v.cause != c.cause || v.amounts[missedTokens] != c.missed || v.amounts[excess] != c.missed*(3750-300) {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestWhatAnotherLifetimeWouldCost(t *testing.T) {
	const hit, miss = 100_000*300 + 1000*6000, 101_000 * 3750
	for _, v := range []verdict{
		lastVerdict(turn(0, 100_000, 0), turn(30, 101_000, 0)),
		lastVerdict(forAnHour(turn(0, 100_000, 0)), forAnHour(turn(30, 101_000, 100_000))),
	} {
		if v.amounts[with1h] != hit || v.amounts[with5m] != miss {
			t.Errorf("%+v, want %d with an hour and %d with five minutes", v, hit, miss)
		}
	}
}

func TestACacheIsBrokenAfterEightCostlyMisses(t *testing.T) {
	for _, c := range []struct{ calls, input, want int64 }{{8, 100_000, 0}, {9, 100_000, 8 * 345_000_000}, {30, 50_000, 0}} {
		if v := lastVerdict(slices.Repeat([]call{turn(0, c.input, 0)}, int(c.calls))...); v.broken != c.want {
			t.Errorf("%+v: %d", c, v.broken)
		}
	}
}

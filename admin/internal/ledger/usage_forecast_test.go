package ledger

import "testing"

func TestOneSpikeDoesNotBecomeEveryFutureDay(t *testing.T) {
	for name, c := range map[string]struct {
		days []int64
		want int64
	}{
		"level":              {[]int64{10, 10, 10, 10}, 10},
		"a spike":            {[]int64{10, 10, 540, 10}, 10},
		"weekends":           {[]int64{14, 14, 14, 14, 14, 0, 0, 14, 14, 14, 14, 14, 0, 0}, 10},
		"a job every week":   {[]int64{70, 0, 0, 0, 0, 0, 0, 70, 0, 0, 0, 0, 0, 0}, 10},
		"a young account":    {[]int64{0, 0, 8, 540}, 8},
		"a spike, and first": {[]int64{0, 0, 0, 540}, 0},
		"the very first day": {[]int64{0, 0, 0, 0}, 0},
	} {
		if got := usualDay(c.days); got != c.want {
			t.Errorf("%s: %d a day, want %d", name, got, c.want)
		}
	}
}

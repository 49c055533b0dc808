package costreport

import (
	"testing"
	"time"
)

func TestARunIsDueDailyAndSoonerAfterAFailureOrARequest(t *testing.T) {
	ran := time.Date(2026, 3, 1, 22, 0, 0, 0, time.UTC)
	for wait, r := range map[time.Duration]Report{8 * time.Hour: {}, time.Hour: {Failures: 4}, 10 * time.Second: {Failures: 4, Requested: true}} {
		r.RanAt = ran.UnixMilli()
		if r.Due(ran.Add(wait-time.Second)) || !r.Due(ran.Add(wait)) {
			t.Errorf("%+v is not first due after %s", r, wait)
		}
		if !r.Due(ran.AddDate(-1, 0, 0)) {
			t.Errorf("%+v waits for a year after the clock was set back", r)
		}
	}
}

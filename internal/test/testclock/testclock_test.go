package testclock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSameDayWaitsOnlyJustBeforeMidnight(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{24 * time.Hour: 0, time.Minute: 0, time.Second: time.Second} {
		synctest.Test(t, func(t *testing.T) { // it begins at midnight
			time.Sleep(24*time.Hour - left)
			began := time.Now()
			if SameDay(time.Minute); time.Since(began) != want {
				t.Errorf("%v before midnight it waits %v, want %v", left, time.Since(began), want)
			}
		})
	}
}

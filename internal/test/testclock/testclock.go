package testclock

import "time"

// SameDay returns once the UTC day has at least d left. A budget's period then does not end in
// the middle of a test that takes less.
func SameDay(d time.Duration) {
	const day = 24 * time.Hour
	if left := time.Until(time.Now().Truncate(day).Add(day)); left < d {
		time.Sleep(left)
	}
}

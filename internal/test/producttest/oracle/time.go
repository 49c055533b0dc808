package oracle

import "time"

// Time counts from midnight of the run's day.
type Time = time.Duration

// Never is later than the end of any run.
const Never Time = 1000 * time.Hour

// Grace is how long a healthy cluster may take for work that no caller waits for: to settle a gateway's call, or to
// end a reservation or a raise whose time is over.
const Grace = 2 * time.Second

// Span is an interval, both ends included, in which something happened.
type Span struct{ From, To Time }

// Overlaps reports whether the spans share an instant.
func (s Span) Overlaps(o Span) bool { return s.From <= o.To && o.From <= s.To }

// Faults are the spans in which a node was down or cut off, each until the cluster had recovered, in order.
type Faults []Span

// During reports whether there was a fault in s.
func (f Faults) During(s Span) bool {
	for _, fault := range f {
		if fault.Overlaps(s) {
			return true
		}
	}
	return false
}

// DoneBy returns the time by which background work that is due at t has been done.
func (f Faults) DoneBy(t Time) Time {
	for _, fault := range f {
		if fault.Overlaps(Span{t, t + Grace}) {
			t = max(t, fault.To)
		}
	}
	return t + Grace
}

// period returns the period of b that contains t. A run is too short to see the end of a period longer than minutes.
func (b Budget) period(t Time) Span {
	length := map[string]Time{"minute": time.Minute, "2m": 2 * time.Minute}[b.Every]
	if length == 0 {
		return Span{0, Never}
	}
	start := t.Truncate(length)
	return Span{start, start + length - 1}
}

// periods returns the periods of b that overlap s.
func (b Budget) periods(s Span) []Span {
	all := []Span{b.period(s.From)}
	for last := all[0]; last.To < s.To; all = append(all, last) {
		last = b.period(last.To + 1)
	}
	return all
}

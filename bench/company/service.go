package company

import "time"

// Service is a caller that does about the same on every working day.
type Service struct {
	Name          string
	Model         string
	Calls         int // on a working day
	Input, Output int // tokens of an ordinary call
	Cached        int // percent of the input, from a cache
}

// servicePause is the time between two calls of a run. The longest run, the spike's, still ends within its day.
const servicePause = 15 * time.Second

// day returns the service's calls of one day: one run, which begins on the hour.
func (s Service) day(day time.Time) []call {
	dice := diceOf(s.Name, day)
	around := func(n int) int64 { return int64(n) * int64(40+dice.IntN(60)+dice.IntN(60)) / 100 }
	n := s.Calls * (80 + dice.IntN(40)) / 100
	if isWeekend(day) {
		n /= 5
	}
	start := day.Add(time.Duration(1+dice.IntN(16)) * time.Hour)
	calls := make([]call, n)
	for i := range calls {
		at := start.Add(time.Duration(i) * servicePause)
		input, output := around(s.Input), around(s.Output)
		calls[i] = call{
			caller: s.Name, number: int64(i + 1), model: s.Model, at: at,
			input: input, cached: input * int64(s.Cached) / 100, output: output,
		}
	}
	return calls
}

// looping returns the service as it is on the day of its spike, when it retries a long prompt without end.
func (s Service) looping(day time.Time, people int) Service {
	s.Calls, s.Input = min(4*people, 1_200), 140_000
	if isWeekend(day) {
		s.Calls *= 5 // a loop takes no day off
	}
	return s
}

package company

import (
	"time"

	"github.com/bursar-dev/bursar/client"
)

// Service is a caller that does about the same on every working day.
type Service struct {
	Name          string
	Model         string
	Calls         int // on a working day
	Input, Output int // tokens of an ordinary call
	Cached        int // percent of the input, from a cache
}

// Events returns the service's calls of one day, charged to the entity whose id is its name.
func (s Service) Events(account string, day time.Time) []client.Event {
	var events []client.Event
	for _, x := range s.day(day) {
		e := x.event(account)
		e.Entities = []string{s.Name}
		events = append(events, e)
	}
	return events
}

// day returns the service's calls of one day, most of them in working hours.
func (s Service) day(day time.Time) []call {
	dice := diceOf(s.Name, day)
	around := func(n int) int64 { return int64(n) * int64(40+dice.IntN(60)+dice.IntN(60)) / 100 }
	n := s.Calls * (80 + dice.IntN(40)) / 100
	if isWeekend(day) {
		n /= 5
	}
	calls := make([]call, n)
	for i := range calls {
		at := day.Add(8*time.Hour + time.Duration(dice.IntN(10*3600))*time.Second)
		if dice.IntN(8) == 0 {
			at = day.Add(time.Duration(dice.IntN(24*3600)) * time.Second)
		}
		input, output := around(s.Input), around(s.Output)
		calls[i] = call{
			caller: s.Name, number: int64(i + 1), model: s.Model, at: at,
			input: input, cached: input * int64(s.Cached) / 100, output: output,
		}
	}
	return calls
}

// looping returns the service as it is on the day of its spike, when it retries a long prompt without end.
func (s Service) looping(day time.Time) Service {
	s.Calls, s.Input = 1_200, 140_000
	if isWeekend(day) {
		s.Calls *= 5 // a loop takes no day off
	}
	return s
}

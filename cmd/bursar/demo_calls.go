package main

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// The calls of the demo company depend only on time. The day and the caller's name determine the
// moment, the id and the amounts of each call. So the same calls can be recorded again after a
// restart, and count once.

// demoDays is how far back the calls begin, before the day on which the account was made.
const demoDays = 21

// demoCaller is an entity that calls models.
type demoCaller struct {
	entity        string
	calls         int // on a working day
	model         string
	input, output int // tokens of an ordinary call
	cached        int // percent of the input, from a cache
	onlyBefore    bool
	early         bool // it is in demoHistory, too
}

// alice and her agent make no calls after the first day. What they have left is for the commands
// that `dev` prints.
var demoCallers = []demoCaller{
	{entity: "alice", calls: 24, model: "gpt-4o", input: 2_500, output: 700, cached: 40, onlyBefore: true},
	{entity: "triage-agent", calls: 30, model: "gpt-4o-mini", input: 1_500, output: 300, cached: 60, onlyBefore: true},
	{entity: "bob", calls: 22, model: "claude-sonnet-4-5", input: 16_000, output: 1_900, onlyBefore: true},
	{entity: "carol", calls: 18, model: "gpt-4.1", input: 30_000, output: 1_500, cached: 20, early: true},
	{entity: "index-agent", calls: 26, model: "gpt-4o-mini", input: 60_000, output: 900},
	{entity: "editor", calls: 22, model: "claude-sonnet-4-5", input: 12_000, output: 2_400, cached: 30},
	{entity: "translator", calls: 14, model: "gpt-4o", input: 7_000, output: 5_500, early: true},
	{entity: "analyst", calls: 12, model: "claude-sonnet-4-5", input: 38_000, output: 2_600, cached: 10},
	{entity: "summary-agent", calls: 16, model: "gpt-4.1", input: 22_000, output: 1_000, early: true},
}

// demoCalls returns the calls of [from, to) in the order of time. since is the day on which the account was made.
func demoCalls(since, from, to time.Time) []client.Event {
	var events []client.Event
	first := since.AddDate(0, 0, -demoDays)
	bob := int64(demoBobsLimit - demoBobsRest)
	for day := first; day.Before(to); day = day.AddDate(0, 0, 1) {
		for i := range demoCallers {
			c := &demoCallers[i]
			if c.onlyBefore && !day.Before(since) {
				continue
			}
			for _, e := range c.day(day) {
				if c.entity == "bob" { // until his budget is used up
					cost := e.Usage["input_tokens"]*3_000 + e.Usage["output_tokens"]*15_000
					if cost > bob {
						continue
					}
					bob -= cost
				}
				if !e.At.Before(from) && e.At.Before(to) {
					events = append(events, e)
				}
			}
		}
	}
	slices.SortFunc(events, byTime)
	return events
}

// demoClosedMonth returns the start of the month that the demo has finalized. The one after it is left to close:
// late events get a day.
func demoClosedMonth(day time.Time) time.Time {
	day = day.AddDate(0, 0, -1)
	return time.Date(day.Year(), day.Month()-2, 1, 0, 0, 0, 0, time.UTC)
}

// demoHistory returns the calls before demoCalls begin, from the start of the closed month. The company had
// fewer callers then.
func demoHistory(since time.Time) (events []client.Event) {
	for day := demoClosedMonth(since); day.Before(since.AddDate(0, 0, -demoDays)); day = day.AddDate(0, 0, 1) {
		for i := range demoCallers {
			if c := &demoCallers[i]; c.early {
				events = append(events, c.day(day)...)
			}
		}
	}
	slices.SortFunc(events, byTime)
	return events
}

func byTime(a, b client.Event) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.ID, b.ID)) }

// day returns the caller's calls of one day, most of them in working hours.
func (c *demoCaller) day(day time.Time) []client.Event {
	name := fnv.New64a()
	name.Write([]byte(c.entity)) // never fails
	r := rand.New(rand.NewPCG(uint64(day.Unix()), name.Sum64()))
	n := c.calls * (80 + r.IntN(40)) / 100
	if w := day.Weekday(); w == time.Saturday || w == time.Sunday {
		n /= 5
	}
	events := make([]client.Event, n)
	for i := range events {
		at := day.Add(8*time.Hour + time.Duration(r.IntN(10*3600))*time.Second)
		if r.IntN(8) == 0 {
			at = day.Add(time.Duration(r.IntN(24*3600)) * time.Second)
		}
		around := func(n int) int64 { return int64(n) * int64(40+r.IntN(60)+r.IntN(60)) / 100 }
		input, output := around(c.input), around(c.output)
		usage := client.Usage{"requests": 1, "input_tokens": input, "output_tokens": output}
		if c.cached > 0 {
			usage["cached_tokens"] = input * int64(c.cached) / 100
		}
		events[i] = client.Event{
			ID: fmt.Sprintf("demo-%s-%s-%d", day.Format(time.DateOnly), c.entity, i+1), Account: demoAccount, Entities: []string{c.entity},
			Usage: usage, Model: c.model, At: at,
		}
	}
	return events
}

// demoOddities are calls that somebody has to look at: some of a model without a price, some of
// an unknown caller, and one whose cost is uncertain. One more has an advisor as a second part.
func demoOddities(since time.Time) []client.Event {
	day := since.AddDate(0, 0, -1)
	var events []client.Event
	for i := range 4 {
		at := day.Add(time.Duration(11+i) * time.Hour)
		events = append(events, client.Event{
			ID: fmt.Sprintf("demo-unpriced-%d", i+1), Account: demoAccount, Entities: []string{"carol"}, Model: "in-house-7b",
			Usage: client.Usage{"requests": 1, "input_tokens": 5_200 + int64(i)*310, "output_tokens": 640}, At: at,
		})
		if i < 2 {
			events = append(events, client.Event{
				ID: fmt.Sprintf("demo-unattributed-%d", i+1), Account: demoAccount, Entities: []string{"nightly-import"}, Model: "gpt-4o-mini",
				Usage: client.Usage{"requests": 1, "input_tokens": 8_100, "output_tokens": 420}, At: at.Add(time.Minute),
			})
		}
	}
	return append(events, client.Event{
		ID: "demo-parts", Account: demoAccount, Entities: []string{"carol"}, Model: "claude-haiku-4-5", At: day.Add(15 * time.Hour),
		Usage: client.Usage{"requests": 1, "input_tokens": 14_200, "output_tokens": 900},
		Parts: []client.Part{{Model: "claude-opus-4-5", Usage: client.Usage{"input_tokens": 13_800, "output_tokens": 1_400}}},
	}, client.Event{
		ID: "demo-uncertain", Account: demoAccount, Entities: []string{"carol"}, Model: "gpt-4.1", At: day.Add(16 * time.Hour),
		Usage:         client.Usage{"requests": 1, "input_tokens": 6_400, "output_tokens": 820},
		Uncertain:     []string{"usage.tool_tokens"},
		ProviderUsage: client.ProviderUsage{"prompt_tokens": "6400", "completion_tokens": "820", "tool_tokens": "1500"},
	})
}

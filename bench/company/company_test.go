package company

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

var since = time.Date(2026, 10, 14, 0, 0, 0, 0, time.UTC)

// history returns the calls of the latest days before c.Since.
func history(c *Company, days int) (all []call) {
	for n := days; n > 0; n-- {
		all = append(all, c.day(c.Since.AddDate(0, 0, -n))...)
	}
	return all
}

func within(t *testing.T, what string, got, least, most float64) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: %v, want %v to %v", what, got, least, most)
	}
}

func TestTheDemoHasWhatItsPagesShouldShow(t *testing.T) {
	c := New("acme", since, Size{People: 300})
	type callerDay struct {
		caller string
		day    time.Time
	}
	spent, callers := map[callerDay]int64{}, map[string]bool{}
	var input, cached, uncertain, weekend float64
	var prompts []int64
	all := history(c, HistoryDays)
	for _, x := range all {
		key := callerDay{x.caller, x.at.Truncate(24 * time.Hour)}
		if x.session != "" {
			if spent[key] >= DailyLimit {
				t.Fatalf("%v calls after the daily limit", key)
			}
			callers[x.caller] = true
			input, cached, prompts = input+float64(x.input), cached+float64(x.cached), append(prompts, x.input)
		}
		spent[key] += x.cost()
		if x.uncertain {
			uncertain++
		}
		if isWeekend(x.at) {
			weekend++
		}
	}
	var stopped float64
	var top callerDay
	for key, amount := range spent {
		if callers[key.caller] && amount >= DailyLimit {
			stopped++
		}
		if amount > spent[top] {
			top = key
		}
	}
	if want := (callerDay{"payments-code-review", since.AddDate(0, 0, -SpikeDay)}); top != want || spent[top] < 400*dollar {
		t.Errorf("the largest day is %v with %d, want the spike of %v", top, spent[top], want)
	}
	var month int64
	for _, x := range history(c, 31) {
		month += x.cost()
	}
	within(t, "a month's share of the budget", float64(month)/float64(c.Budget), 0.3, 0.6)
	slices.Sort(prompts)
	within(t, "teams", float64(len(c.Teams)), 12, 12)
	within(t, "people who never call", float64(len(c.People)-len(callers)), 7, 7)
	within(t, "calls a person", float64(len(all))/300, 600, 800)
	within(t, "people at their limit, a day", stopped/HistoryDays, 0.5, 5)
	within(t, "uncertain calls", uncertain, 30, 150)
	within(t, "share of weekends", weekend/float64(len(all)), 0.01, 0.1)
	within(t, "cached share", cached/input, 0.93, 0.97)
	within(t, "median prompt", float64(prompts[len(prompts)/2]), 80_000, 120_000)
}

func TestEventsAreTheSameHoweverTheyAreAskedFor(t *testing.T) {
	for _, size := range []Size{{People: 9}, {People: 9, Calls: 500}, {People: 2, Calls: 9_000}} {
		from, split, to := since.AddDate(0, 0, -5), since.Add(-59*time.Hour), since.AddDate(0, 0, 2)
		whole := New("acme", since, size).Events(nil, from, to)
		again := New("acme", since, size)
		if diff := cmp.Diff(whole, append(again.Events(nil, from, split), again.Events(nil, split, to)...)); diff != "" || len(whole) == 0 {
			t.Errorf("%+v, %d events: %s", size, len(whole), diff)
		}
		ids := map[string]bool{}
		for _, e := range whole {
			ids[e.ID] = true
		}
		if len(ids) != len(whole) {
			t.Errorf("%+v: %d events have %d ids", size, len(whole), len(ids))
		}
	}
}

// The browser tests have this size.
func TestASmallCompanyHasOverFiftySpendersOnEveryDate(t *testing.T) {
	for day := range suite.Size(3, 14) {
		c := New("acme", since.AddDate(0, 0, day), Size{People: 48, Calls: 4_000})
		spenders := map[string]bool{}
		for _, x := range history(c, 14) {
			spenders[x.caller] = true
		}
		within(t, "spenders", float64(len(spenders)), 59, 59)
		within(t, "calls", float64(c.historyCalls()), 3_900, 4_100)
	}
}

func TestNamesAreUniqueInALargeCompany(t *testing.T) {
	c := New("acme", since, Size{People: 900})
	names := map[string]bool{}
	for _, p := range c.People {
		names[p.Email] = true
	}
	for _, team := range c.Teams {
		names[team.ID] = true
	}
	within(t, "names", float64(len(names)), 936, 936)
}

func TestMostCallsOfTheDemoHaveASession(t *testing.T) {
	for _, day := range []int{0, 4} { // a Wednesday and a Sunday
		c := New("acme", since.AddDate(0, 0, day), Size{People: 60})
		events := c.Events(nil, c.Since.AddDate(0, 0, -7), c.Since)
		var inSessions float64
		for _, e := range events {
			if e.Subjects["session"] != "" && e.Metadata["bursar.thread"] != "" {
				inSessions++
			}
		}
		within(t, "share of calls in sessions", inSessions/float64(len(events)), 0.7, 1)
	}
}

package company

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"
)

// logNormal is a distribution of positive numbers with a long tail. sigma is that of their logarithms.
type logNormal struct{ median, sigma float64 }

func (d logNormal) draw(dice *rand.Rand) int64 {
	return int64(math.Ceil(d.median * math.Exp(d.sigma*dice.NormFloat64())))
}

// The shape of a session is fitted to 29,998 calls of Claude Code and Codex from January to July 2026. Their logs are
// published under the MIT License by github.com/entireio/cli (394f81fa) and github.com/entireio/git-sync (8e24a4e).
// There, the median prompt has 100,000 tokens, and 96% of all input is read from the cache.
var (
	sessionCalls = logNormal{46, 1.03} // sigma gives the real mean of 78
	firstPrompt  = logNormal{40_000, 0.55}
	promptGrowth = logNormal{630, 1.3} // tokens from one call to the next; sigma gives the real mean of 1,470
	outputTokens = logNormal{260, 1.1}
	pauseSeconds = logNormal{7, 1.4}
)

// cacheMisses is the share of a session's later calls that find nothing in the cache, from the same logs.
const cacheMisses = 0.036

// These are made up.
const (
	maxPrompt      = 190_000 // tokens, at which an agent starts again from a summary
	uncertainEvery = 2_000   // calls, of which one is a stream that its client has left
	weekendShare   = 0.2     // of a working day's chance of a session
)

var projects = strings.Fields("checkout onboarding migration reliability tooling")

// day returns the person's calls of one day: one session, or none.
func (p *Person) day(day time.Time) []call {
	dice := diceOf(p.Email, day)
	if !p.works(day, dice) {
		return nil
	}
	x := call{
		caller: p.Email, team: p.Team, model: p.model,
		session: fmt.Sprintf("%016x", dice.Uint64()),
		project: projects[dice.IntN(len(projects))],
		at:      day.Add(8*time.Hour + time.Duration(dice.IntN(9*3600))*time.Second),
	}
	length, end := sessionCalls.draw(dice), day.AddDate(0, 0, 1)
	var calls []call
	var spent int64
	for x.number = 1; x.number <= length && x.at.Before(end); x.number++ {
		x.nextTurn(dice)
		calls = append(calls, x)
		if spent += x.cost(); spent >= DailyLimit { // the next call would be refused
			break
		}
		x.at = x.at.Add(time.Duration(pauseSeconds.draw(dice)) * time.Second)
	}
	return calls
}

// works reports whether the person has a session on a day.
func (p *Person) works(day time.Time, dice *rand.Rand) bool {
	const firstMonday = 4 // of Unix time, in days
	switch {
	case p.Idle:
		return false
	case (day.Unix()/86_400-firstMonday)%14 == int64(p.fixedDay):
		return true
	case isWeekend(day):
		return dice.Float64() < p.sessions*weekendShare
	}
	return dice.Float64() < p.sessions
}

// nextTurn gives x the tokens of the session's next call, which sends the last prompt again with something added.
func (x *call) nextTurn(dice *rand.Rand) {
	x.cached = x.input
	x.input += promptGrowth.draw(dice)
	if x.number == 1 || x.input > maxPrompt {
		x.input, x.cached = min(firstPrompt.draw(dice), maxPrompt), 0
	}
	if dice.Float64() < cacheMisses {
		x.cached = 0
	}
	if providerOf(x.model) == anthropic { // it bills for writing to its cache
		x.written = x.input - x.cached
	}
	x.output = outputTokens.draw(dice)
	x.uncertain = dice.IntN(uncertainEvery) == 0
}

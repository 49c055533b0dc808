package company

import (
	"fmt"
	"time"
)

// workdayCalls is fitted to the 137 days of developers in the logs that session.go names. sigma gives the real mean of 219.
var workdayCalls = logNormal{175, 0.67}

// These are from the same logs.
const (
	// CallsAnHour is a developer's mean in the 681 hours in which one called at all. The logs lack most subagents.
	CallsAnHour = 44
	// TokensASecond is the median, over 1,597 responses of at least 1,000 tokens, of the output divided by the time
	// since the previous response.
	TokensASecond = 73
)

// Usage is what a provider bills for a call, in tokens.
type Usage struct {
	Model           string
	Input, Output   int64
	Cached, Written int64 // the parts of Input that are read from the cache, and written to it
}

// Cost returns the list price in nano-dollars.
func (u Usage) Cost() int64 {
	x := call{model: u.Model, input: u.Input, output: u.Output, cached: u.Cached, written: u.Written}
	return x.cost()
}

// IsClaude reports whether the provider is Anthropic. Otherwise it is OpenAI.
func (u Usage) IsClaude() bool { return providerOf(u.Model) == anthropic }

// Turn is a call of a coding agent.
type Turn struct {
	Usage
	Session string
	Repeats int           // how many of the turns before it are in its prompt
	Pause   time.Duration // from its start to that of the next turn
}

// Workday returns the calls of a day on which the person works with an agent, session after session. The day ends
// before a call that would exceed DailyLimit if it missed the cache, so that no stream has to be cut.
func (p *Person) Workday() []Turn {
	dice := diceOf(p.Email, time.Time{})
	var turns []Turn
	var x call
	var spent, sessionLength int64
	var repeats int
	for range workdayCalls.draw(dice) {
		if x.number == sessionLength {
			x = call{model: p.model, session: fmt.Sprintf("%016x", dice.Uint64())}
			sessionLength = sessionCalls.draw(dice)
		}
		previous := x.input
		x.number++
		x.nextTurn(dice)
		if x.number == 1 || x.input <= previous { // a new session, or a summary
			repeats = 0
		}
		missed := Usage{Model: x.model, Input: x.input, Output: x.output}
		if missed.IsClaude() {
			missed.Written = x.input
		}
		if spent+missed.Cost() > DailyLimit {
			break
		}
		turns = append(turns, Turn{
			Model: x.model, Input: x.input, Output: x.output, Cached: x.cached, Written: x.written,
			Session: x.session,
			Repeats: repeats,
			Pause:   time.Duration(pauseSeconds.draw(dice)) * time.Second,
		})
		spent += x.cost()
		repeats++
	}
	return turns
}

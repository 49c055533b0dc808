package journal

import (
	"hash/maphash"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// Each request with events costs the cluster an entry of its log and a sync on every node, whether it has one event or
// a hundred. So a busy gateway gathers the events that may wait. A quiet one sends each at once. So does one with a lone
// caller, however fast: whoever makes one call after another finds each in the ledger right away.
const (
	// gatherEvery is as long as the data API lets the event of a call with headroom wait.
	gatherEvery = 200 * time.Millisecond

	PromptCalls = 20 // events in a row that do not wait; one more is earned every promptEvery
	promptEvery = 4 * time.Second
	// busyAtMost lets a gateway stay busy through a short gap, and no longer.
	busyAtMost = (PromptCalls + 1) * promptEvery
	// aloneAfter is the pause after which a caller is alone, whoever has called before.
	aloneAfter = time.Second

	maxGathered = maxPromptBacklog / 2 // of one account, so that waiting is not taken for a backlog
)

// untilTick returns the time until the next multiple of d on the clock, at which other gateways and the nodes wake, too.
func untilTick(d time.Duration) time.Duration {
	return time.Until(time.Now().Truncate(d).Add(d))
}

// Gather is Settle for an event that may wait for others. Any event that does not wait takes those before it along.
func (j *Journal) Gather(event client.Event) { j.settle(event, true) }

// Gathering reports whether the ledger lacks an event of the account that has been made to wait.
func (j *Journal) Gathering(account string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.gathered[account] > 0
}

// gather reports whether a settled call's event is to wait, and counts it. The caller holds mu.
func (j *Journal) gather(e *entry) bool {
	account := e.Event.Account
	alone, busy := j.isAlone(e), j.isBusy()
	if alone || !busy {
		return false
	}
	if e.gathered || j.backlog[account] > maxGathered {
		return false
	}
	e.gathered = true
	j.gathered[account]++
	return true
}

// isAlone reports whether no other call has begun or ended during a settled one, and nobody else's has just ended.
// The caller holds mu.
func (j *Journal) isAlone(e *entry) bool {
	caller, now := callerOf(&e.Event), time.Now()
	followsOther := caller != j.lastCaller && now.Sub(j.lastEnd) < aloneAfter
	j.lastCaller, j.lastEnd = caller, now
	return !followsOther && j.latest == e.Event.ID
}

var callerSeed = maphash.MakeSeed()

// callerOf returns a hash of whose call an event is. The names themselves must not outlive the call.
func callerOf(e *client.Event) uint64 {
	sum := maphash.Comparable(callerSeed, [...]string{e.Account, e.Key, e.Member})
	for _, entity := range e.Entities {
		sum += maphash.String(callerSeed, entity)
	}
	for _, value := range e.Subjects {
		sum += maphash.String(callerSeed, value)
	}
	return sum
}

// isBusy counts an event that could wait, and reports whether those that go at once are used up. The caller holds mu.
func (j *Journal) isBusy() bool {
	now := time.Now()
	busyFor := max(0, j.busyUntil.Sub(now)) + promptEvery
	j.busyUntil = now.Add(min(busyFor, busyAtMost))
	return busyFor > PromptCalls*promptEvery
}

// ungather stops counting an entry that is forgotten. The caller holds mu.
func (j *Journal) ungather(e *entry) {
	if e == nil || !e.gathered {
		return
	}
	if j.gathered[e.Event.Account]--; j.gathered[e.Event.Account] == 0 {
		delete(j.gathered, e.Event.Account)
	}
}

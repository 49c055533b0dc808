// Package gather says how long events may wait for each other. Round is the rule of nodes and of the leader.
//
// Every and MaxAge are the times for which a gateway may hold a settlement back, and for which a node therefore holds a
// refusal back. The data API states them, so they cannot change. Package client, which imports nothing
// of ours, repeats them.
//
// It is not for: choosing the settlements that wait (enforcer/gateway/internal/journal), or the refusals (package enforcer).
package gather

import "time"

const (
	// Every is the interval at which waiting settlements are sent. All gateways send at its multiples on the clock, so that
	// they share an entry.
	Every = 200 * time.Millisecond
	// MaxAge is the age of a call up to which its settlement may wait.
	MaxAge = time.Minute
)

package failover

import "time"

// How long a call waits for room that other calls hold.
const (
	HoldWait    = 10 * time.Second // while none of them is settled
	LongestWait = 2 * time.Minute  // in all. It outlasts the reservations of a gateway that has died
)

// Choice is what a gateway and its client.Transport share while they look for a provider whose budget has room for a call.
type Choice struct {
	// Tags says that the account's providers have budgets, so the call names its provider in a subject.
	Tags bool
	// HasOthers says that another provider can be asked. A refusal by this one's budget then ends the admission at once:
	// the call neither waits nor asks for less.
	HasOthers bool
	// Counted says that rate limits have counted the call.
	Counted bool
	// CountedBefore says that rate limits have counted the call for a model that this one is the fallback of.
	CountedBefore bool
	// WaitsSince is when the call began to wait for any provider's budget. Zero: it has not waited.
	WaitsSince time.Time
}

package enforcer

import "time"

// Figures describe a node at one moment, for its metrics.
type Figures struct {
	Budgets      map[string]int // by state
	Reservations int64          // that are live

	OutboxEvents  int // accepted, and not settled yet
	OutboxAllowed int // how many of them there may be
	OutboxBytes   int64
	OutboxAge     time.Duration // of the oldest

	RefusedBacklog, RefusedFull uint64 // ingests, by the bound that they met

	JournalWrites, JournalRecords, JournalErrors uint64
}

// Figures looks at every budget of this node, so it is not for the path of a call.
func (e *Enforcer) Figures() Figures {
	waiting := e.ship.depth()
	return Figures{
		Budgets: e.book.states(), Reservations: e.table.count.Load(),
		OutboxEvents: waiting.events, OutboxAllowed: waiting.allowance, OutboxBytes: waiting.bytes, OutboxAge: waiting.age,
		RefusedBacklog: e.ship.refusedBacklog.Load(), RefusedFull: e.ship.refusedFull.Load(),
		JournalWrites: e.journal.Writes.Load(), JournalRecords: e.journal.Records.Load(), JournalErrors: e.journal.Errs.Load(),
	}
}

package fsm

// Observer is told what a batch of log entries changed. The apply goroutine calls it after the
// changes are visible in memory and in the store, and before the next batch. It must not block and
// must not call Apply. The slices belong to the observer.
type Observer interface {
	Applied(c *Changes)
}

// Changes is what a batch of log entries changed.
type Changes struct {
	Index  uint64      // of the batch's last entry
	Full   bool        // a snapshot has replaced everything: read all from a View again
	Config []string    // accounts that are new or have changed themselves: name, time zone, freezing, defaults
	Tree   []EntityID  // entities that are new, changed or moved, or whose assignments changed
	Values []SpenderID // values of subjects whose assignments changed
	Terms  []uint64    // assignments that are new or changed
	Global bool        // entity types, capabilities or settings changed
	Tokens bool        // tokens changed
	Purged bool        // the purge of an account has ended
	Prices bool        // the price book has a new version
	Nodes  bool        // membership, deaths or boots changed
	// Budgets has every budget that was touched, as it is now. It lacks unused budgets of which a
	// stopping node gave back its birth slice, if they stay unused; Nodes is set then.
	Budgets []Budget
	Deleted []uint64        // assignments deleted
	Removed int             // number of entities removed; they are in Tree
	Events  []EventApplied  // every event in the batch, with its outcome
	Seen    []ReleaseResult // every release in the batch
	Made    []Made          // every row that the batch has made, though it may have ended again
	Changed []*Reservation  // rows as each later change has left them, from Version5 on
	Ended   []string        // reservations that have ended without an event
	Erased  []string        // accounts in which a name was erased

	Witness Witness
}

// Witness shows that its bearer is following the log. Only a Machine makes one, for its observer. Code that
// must run at no other time asks for it.
type Witness interface {
	// Index is that of the last entry that was applied.
	Index() uint64
	sealed()
}

type witness uint64

func (w witness) Index() uint64 { return uint64(w) }
func (witness) sealed()         {}

// Made is a new row, with the amounts of the Hold that has made it.
type Made struct {
	Row     *Reservation
	Amounts []HoldAmount
}

// EntityID identifies an entity.
type EntityID struct{ Account, ID string }

// SpenderID identifies a spender.
type SpenderID struct {
	Account string
	Spender
}

// EventApplied is one event of the batch.
type EventApplied struct {
	Account     string
	ID          string
	Hash        [32]byte
	Node        NodeNum // the node whose part had it
	Reservation string  // that the event names
	Ends        bool    // the event has ended that reservation
	Outcome     EventOutcome
	Charges     []Charge // as applied; empty unless Settled
}

// ReleaseResult is one release in the batch, applied now or earlier.
type ReleaseResult struct {
	Node NodeNum
	Boot uint64
	Seq  uint64
}

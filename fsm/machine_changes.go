package fsm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Observer is told what a batch of log entries changed. The apply goroutine calls it after the
// changes are visible in memory and in the store, and before the next batch. It must not block and
// must not call Apply. The slices belong to the observer.
type Observer interface {
	Applied(c *Changes)
}

// Changes is what a batch of log entries changed.
type Changes struct {
	Index  uint64            // of the batch's last entry
	Full   bool              // a snapshot has replaced everything: read all from a View again
	Config []string          // accounts that are new or have changed themselves: name, time zone, freezing, defaults
	Tree   []schema.EntityID // entities that are new, changed or moved, or whose assignments changed
	Values []SpenderID       // values of subjects whose assignments changed
	Terms  []uint64          // assignments that are new or changed
	Global bool              // entity types, capabilities or settings changed
	Tokens bool              // tokens changed
	Purged bool              // the purge of an account has ended
	Prices bool              // the price book has a new version
	Nodes  bool              // membership, deaths or boots changed
	// Budgets has every budget that was touched and is not in Spent, as it is now. It lacks unused budgets of which a
	// stopping node gave back its birth slice, if they stay unused; Nodes is set then.
	Budgets []lease.Budget
	// Spent has the budgets that only spends have changed. None of them is tight, or over a hard limit.
	Spent   []lease.Spent
	Deleted []uint64              // assignments deleted
	Removed int                   // number of entities removed; they are in Tree
	Events  []EventApplied        // every event in the batch, with its outcome
	Seen    []ReleaseResult       // every release in the batch
	Made    []Made                // every row that the batch has made, though it may have ended again
	Changed []*schema.Reservation // rows as each later change has left them
	Ended   []string              // reservations that have ended without an event
	Erased  []Erased              // names that were erased

	// Subjects has those whose defaults at an entity have changed. Each has a name without a value.
	Subjects []SpenderID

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
	Row     *schema.Reservation
	Amounts []schema.HoldAmount
}

// SpenderID identifies a spender.
type SpenderID struct {
	Account string
	schema.Spender
}

// EventApplied is one event of the batch.
type EventApplied struct {
	Account     string
	ID          string
	Hash        [32]byte
	Node        lease.NodeNum // the node whose part had it
	Reservation string        // that the event names
	Ends        bool          // the event has ended that reservation
	Outcome     schema.EventOutcome
	Charges     []lease.Charge // as applied; empty unless Settled
}

// ReleaseResult is one release in the batch, applied now or earlier.
type ReleaseResult struct {
	Node lease.NodeNum
	Boot uint64
	Seq  uint64
}

// pending collects the Changes of an Apply call.
type pending struct {
	c       Changes
	entries int             // applied by the call so far
	budgets []*cachedBudget // in the order of their first change
	// reloaded says that a budget may have left memory and come back during the call, so that it is listed twice.
	reloaded bool
	lines    schema.Slab[lease.Charge] // memory for the charges of events
}

// account notes that an account changed.
func (p *pending) account(id string) { p.c.Config = append(p.c.Config, id) }

// tree notes that an entity or its assignments changed.
func (p *pending) tree(account, entity string) {
	p.c.Tree = append(p.c.Tree, schema.EntityID{Account: account, ID: entity})
}

// spender notes that a spender's assignments may have changed.
func (p *pending) spender(account string, sp schema.Spender) {
	if sp.Subject == "" {
		p.tree(account, sp.Entity)
		return
	}
	p.c.Values = append(p.c.Values, SpenderID{account, sp})
}

// budget notes that b changed in an Apply call.
func (p *pending) budget(b *cachedBudget, call uint64) {
	if b.listed != call {
		b.listed, p.budgets = call, append(p.budgets, b)
	}
}

// deleted notes that an assignment is gone, with its budgets.
func (p *pending) deleted(num uint64) {
	p.c.Deleted = append(p.c.Deleted, num)
	p.budgets = slices.DeleteFunc(p.budgets, func(b *cachedBudget) bool { return b.Key.Assignment == num })
}

// dropOutdated keeps the latest copy of each budget, in the place of the first.
func (p *pending) dropOutdated() {
	places, kept := make(map[lease.BudgetKey]int, len(p.budgets)), p.budgets[:0]
	for _, b := range p.budgets {
		if i, twice := places[b.Key]; twice {
			// The later copy does not know what has changed the earlier copy.
			b.isAltered = true
			kept[i] = b
			continue
		}
		places[b.Key], kept = len(kept), append(kept, b)
	}
	clear(p.budgets[len(kept):])
	p.budgets = kept
}

// finish returns the changes of the entries up to index. Budgets are as they are now.
func (p *pending) finish(index uint64) *Changes {
	c := &p.c
	c.Index = index
	sorting.Strings(c.Config)
	c.Config = slices.Compact(c.Config)
	slices.SortFunc(c.Tree, func(a, b schema.EntityID) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.ID, b.ID))
	})
	c.Tree = slices.Compact(c.Tree)
	if p.reloaded {
		p.dropOutdated()
	}
	p.copyBudgets()
	return c
}

// copyBudgets fills Budgets and Spent.
func (p *pending) copyBudgets() {
	spent, leases := 0, 0
	for _, b := range p.budgets {
		if !b.isAltered {
			spent++
			leases += len(b.Leases)
		}
	}
	c := &p.c
	c.Budgets = make([]lease.Budget, 0, len(p.budgets)-spent)
	c.Spent = make([]lease.Spent, 0, spent)
	memory := make([]lease.Lease, leases)
	for _, b := range p.budgets {
		if b.isAltered {
			b.isAltered = false
			c.Budgets = append(c.Budgets, b.detached())
			continue
		}
		n := copy(memory, b.Leases)
		c.Spent = append(c.Spent, lease.Spent{Key: b.Key, Used: b.Used, Avg: b.Avg, Leases: memory[:n:n]})
		memory = memory[n:]
	}
}

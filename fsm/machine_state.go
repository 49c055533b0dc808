package fsm

import (
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// state is the hot part of the replicated state. A read-write lock of Machine guards it: the apply
// goroutine writes, and views read.
type state struct {
	index, term uint64 // last applied entry
	sum         uint64 // running checksum of all writes up to index
	now         int64  // logical clock: the largest Command.At seen

	settings *schema.Settings
	nodes    []*schema.Node // nodes[i].Num == i+1
	seen     []releases     // seen[i] belongs to nodes[i]
	scrubs   Scrubs

	types    map[string]*schema.EntityType
	caps     map[string]*schema.Capability // built-in ones included
	accounts map[string]*accountState      // also those that are being purged; see liveAccount

	deletions map[string]*schema.Deletion // by account

	nextAssignment uint64 // the number of the next assignment
	// records has the assignments. Each has all its stored budgets whose period ended less than
	// budgetKeep ago, and perhaps some older ones.
	records assignmentRecords
	terms   map[termsKey]*Terms          // shared by records
	oddIDs  map[uint64]string            // assignment ids that are not ULIDs
	seeds   seeds                        // shared by records
	tight   map[lease.BudgetKey]struct{} // budgets that are tight
	expiry  expiryQueue                  // says when to drop which budget from memory

	reservations map[string]*schema.Reservation // the rows, by id

	successions map[uint64]*schema.Succession       // by the number of the successor; see budget_successor.go
	successors  map[lease.BudgetKey]lease.BudgetKey // the same, by replaced period

	raiseEnds  raiseEnds  // says when which raise ends
	creditEnds creditEnds // says when which budget has a grant to renew or expire

	plansAhead map[uint64]struct{} // by assignment; see plan_follow.go
	uncounted  map[uint64]struct{} // by assignment; see budget_count.go
	closing    map[uint64]struct{} // the assignments with periods that wait; see plan_close.go

	tokens   map[[32]byte]*schema.Token // by digest
	tokenIDs map[string]*schema.Token

	prices    priceList
	revisions schema.RevisionList // of the price book

	modules map[uint8]Module

	auditSeq  uint64
	auditHash [32]byte
	trails    map[string]schema.TrailEnd // by account; one that is missing is read from the store

	sealedRows uint64 // how many rows have left the store; see ledger_seal_rows.go

	memory memory

	rollups  rollups
	retained map[string]struct{} // accounts with retention
	chain    schema.ChainScratch
	scratch  scratch
	calls    uint64 // number of Apply calls in this process

	pseudonyms pseudonymCache

	legacyLog bool // the store has keyLegacyLog

	checksAllPools bool // tests set it, to compare a reach with the whole account
	longPath       bool // see Options.LongPath

	settledFrom uint32 // an hour; markers of reservations that ended before it are deleted

	awaitingRecall map[eventName]schema.Event // old events that applying has passed over; not replicated, see event_ids.go
}

// scratch is memory that the apply goroutine reuses for every entry.
type scratch struct {
	command    schema.UnpackMemory // of the entry under way
	key, value []byte              // of the write under way
	known      schema.EventRow
	line       schema.Line
	born       lease.Budget
	packer     schema.EventPacker
	changed    []*cachedBudget // empty; memory for pending.budgets
}

// maxKeptChanged bounds scratch.changed, because one entry may change a million budgets.
const maxKeptChanged = 1 << 14

// keepChanged keeps the memory of a list of budgets for the next Apply call.
func (s *scratch) keepChanged(budgets []*cachedBudget) {
	s.changed = nil
	if cap(budgets) <= maxKeptChanged {
		clear(budgets)
		s.changed = budgets[:0]
	}
}

// accountState is an account with its tree.
type accountState struct {
	schema.Account
	purging   bool // see account_delete.go
	hasSwitch bool // some entity has had a Switch
	customers int  // how many entities have the type customer
	entities  map[string]*treeNode
	order     byID // all entities, by id
	names     runFilters
	capitals  capitalIDs
	orphans   []*treeNode                  // entities whose parent comes later in the same command; empty between entries
	carved    carved                       // the allocated assignments
	rests     map[uint64]*assignmentRecord // by the number of their pool; see budget_allocation_guarantee.go
	moves     uint64                       // number of moves since the state was loaded; see Machine.Rows
	defaults  defaults
	pools     pools
	poolNames map[string][]string      // by entity
	values    map[string]*subjectValue // by Spender.Subject: the first of its namesakes

	capitalized capitalized

	divisions  map[uint64][]*division          // by the number of their pool; see budget_allocation_sum.go
	filedIn    map[*assignmentRecord]*division // by allocation
	restMeters map[schema.Meter]int            // how many rests each meter has

	alerts alertIndex
	// unawareUntil is at least the record.unawareUntil of each budget with a count. It only saves work, and is not replicated.
	unawareUntil int64

	ledgerSeq uint64
	alertSeq  uint64
	mark      schema.LedgerMark
	chain     *schema.LedgerChain // end of the ledger's chain; nil: read it from the store
	index     *schema.LedgerIndex // state of the ledger's present block; nil: read it from the store

	lastPseudonym uint64              // 0: read it from the store
	closedCredits map[string][]string // by entity: the ids of its deleted assignments that have had credits
}

// newState returns the state before the first entry.
func newState() *state {
	s := &state{
		types:          map[string]*schema.EntityType{},
		caps:           map[string]*schema.Capability{},
		accounts:       map[string]*accountState{},
		deletions:      map[string]*schema.Deletion{},
		nextAssignment: 1,
		terms:          map[termsKey]*Terms{},
		oddIDs:         map[uint64]string{},
		seeds:          seeds{},
		tight:          map[lease.BudgetKey]struct{}{},
		uncounted:      map[uint64]struct{}{},
		plansAhead:     map[uint64]struct{}{},
		closing:        map[uint64]struct{}{},
		reservations:   map[string]*schema.Reservation{},
		successions:    map[uint64]*schema.Succession{},
		successors:     map[lease.BudgetKey]lease.BudgetKey{},
		tokens:         map[[32]byte]*schema.Token{},
		tokenIDs:       map[string]*schema.Token{},
		retained:       map[string]struct{}{},
		trails:         map[string]schema.TrailEnd{},
		memory:         newMemory(),
		rollups:        rollups{latest: map[string]*[len(schema.Buckets)]schema.Interval{}},
	}
	s.addBuiltins()
	return s
}

// addBuiltins adds the built-in capabilities of the cluster's version. One that a user has defined
// before it was built in stays as it is.
func (s *state) addBuiltins() {
	for _, c := range schema.BuiltinsAt(s.version()) {
		if s.caps[c.ID] == nil {
			s.caps[c.ID] = &c
		}
	}
}

// newAccountState returns an account without entities.
func newAccountState(a schema.Account) *accountState {
	return &accountState{
		Account: a, entities: map[string]*treeNode{}, carved: carved{},
		divisions: map[uint64][]*division{}, filedIn: map[*assignmentRecord]*division{},
		pools: pools{}, poolNames: map[string][]string{}, values: map[string]*subjectValue{}, closedCredits: map[string][]string{},
	}
}

// roster returns membership for the lease decisions of an entry that leader proposed.
func (s *state) roster(leader lease.NodeNum) lease.Roster {
	r := lease.Roster{Leader: leader, Shares: schema.DefaultShares, Version: uint8(s.version()), Now: s.now}
	if s.settings != nil {
		r.Shares = s.settings.Shares
	}
	for _, n := range s.nodes {
		switch {
		case n.RemovedAt != 0:
		case n.Dead:
			r.Dead = append(r.Dead, n.Num)
		case !n.Drained:
			r.Live = append(r.Live, n.Num)
			if n.Leaving {
				r.Leaving = append(r.Leaving, n.Num)
			}
		}
	}
	return r
}

// maxStaleness returns the staleness bound in milliseconds.
func (s *state) maxStaleness() int64 {
	if s.settings == nil {
		return schema.DefaultMaxStaleness.Milliseconds()
	}
	return s.settings.MaxStalenessMS
}

// node returns the node with the number, or nil.
func (s *state) node(n lease.NodeNum) *schema.Node {
	if n == 0 || int(n) > len(s.nodes) {
		return nil
	}
	return s.nodes[n-1]
}

// nodeNamed returns the node with a name, or nil if there is none or it was removed.
func (s *state) nodeNamed(name string) *schema.Node {
	for _, n := range s.nodes {
		if n.Name == name && n.RemovedAt == 0 {
			return n
		}
	}
	return nil
}

package fsm

import (
	"cmp"
	"hash/fnv"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a sync is many writes, of which each depends on those before it, and a rejection must leave nothing. So
// the steps are first tried on the tree in memory, with the checks of the single writes, and the tree is put back. Only then
// are they made. Allocations are checked once, for the tree that results, so two full teams can exchange users.

// SyncEntities changes the tree below an entity, all or none. View.PlanSync makes it.
type SyncEntities struct {
	Account string     `msgpack:"account"`
	Under   string     `msgpack:"under"`
	Steps   []SyncStep `msgpack:"steps,omitempty"`   // parents before their children
	Archive []string   `msgpack:"archive,omitempty"` // after the steps, each with what is then below it
	Read    uint64     `msgpack:"read"`              // the syncDigest of the tree that the steps were made for
	DryRun  bool       `msgpack:"dry_run,omitempty"` // only check

	// Plan is the first plan of Under, which the first step may create. Borrowed is as in PutPlans.
	Plan     *PlanPut `msgpack:"plan,omitempty"`
	Borrowed []string `msgpack:"borrowed,omitempty"`
}

// rowOfCustomer is the SyncStep.Row of the customer that a sign-up creates, which is in no list.
const rowOfCustomer = -1

// SyncStep gives an entity a parent, a name and metadata. It creates or restores the entity if need be.
type SyncStep struct {
	Row    int           `msgpack:"r"` // its place in the caller's list, for errors
	Entity schema.Entity `msgpack:"e"`
}

func (SyncEntities) kind() kind { return kindSyncEntities }

// Needs implements Versioned.
func (c SyncEntities) Needs() schema.Version {
	if c.Plan != nil {
		return schema.Version14
	}
	return 0
}

func (t *txn) applySyncEntities(c SyncEntities) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	if _, err := tn.entity(c.Under); err != nil && c.Plan == nil {
		return err
	}
	if c.Plan != nil && tn.entities[c.Under].planRecord() != nil { // another write has given the first plan
		return staleSince(t.index)
	}
	if tn.syncDigest(&c) != c.Read {
		return staleSince(t.index)
	}
	trial := newSyncTrial(t, tn)
	if err := trial.run(&c); err != nil {
		return err
	}
	if err := trial.checkAllocations(); err != nil || c.DryRun {
		return err
	}
	for _, id := range tn.takenBy(&c) {
		t.subtreeChanged(tn, id)
	}
	t.syncsTree = true
	for _, write := range trial.writes {
		write()
	}
	t.syncsTree = false
	t.subtreeChanged(tn, c.Under)
	for _, id := range trial.arrivals {
		t.guaranteeNewPools(tn, id)
	}
	if c.Plan != nil {
		t.putPlan(tn, c.Plan, c.Borrowed)
	}
	return nil
}

// takenBy returns the entities that a sync brings in from outside its subtree.
func (tn *accountState) takenBy(c *SyncEntities) (ids []string) {
	for i := range c.Steps {
		id := c.Steps[i].Entity.ID
		if tn.entities[id] != nil && !tn.within(id, c.Under) {
			ids = append(ids, id)
		}
	}
	return ids
}

// topsOf returns the existing entities whose subtrees a sync concerns.
func (tn *accountState) topsOf(c *SyncEntities) []string {
	if tn.entities[c.Under] == nil {
		return tn.takenBy(c)
	}
	return append(tn.takenBy(c), c.Under)
}

// syncDigest sums up the entities that a sync concerns. It leaves out keys, which come and go without changing a sync.
func (tn *accountState) syncDigest(c *SyncEntities) uint64 {
	hash := fnv.New64a()
	var line []byte
	add := func(texts ...string) {
		for _, text := range texts {
			line = append(append(line, text...), 0)
		}
	}
	for _, top := range tn.topsOf(c) {
		tn.walk(top, func(e *schema.Entity, _ int) bool {
			if e.Type == schema.TypeKey {
				return true
			}
			line = line[:0]
			add(e.ID, e.Parent, e.Name, e.ArchivedBy)
			for _, key := range sorting.Keys(e.Metadata) {
				add(key, e.Metadata[key])
			}
			hash.Write(line)
			return true
		})
	}
	return hash.Sum64()
}

// syncTrial tries the steps of a sync, and collects the writes that make them.
type syncTrial struct {
	t      *txn
	tn     *accountState
	writes []func()
	undo   []func() // of the changes in memory, in their order

	would    proposedTree
	arrivals []string        // the entities that are moved or restored
	redated  map[string]bool // the moved entities whose billing day changes
}

func newSyncTrial(t *txn, tn *accountState) *syncTrial {
	would := proposedTree{
		s:        t.s,
		tn:       tn,
		parents:  map[string]string{},
		restored: map[string]bool{},
		archived: map[string]bool{},
		asking:   map[string]bool{},
	}
	return &syncTrial{t: t, tn: tn, would: would, redated: map[string]bool{}}
}

// run tries all steps, and leaves the tree as it was.
func (s *syncTrial) run(c *SyncEntities) *schema.Error {
	defer func() {
		for _, undo := range slices.Backward(s.undo) {
			undo()
		}
	}()
	for _, step := range c.Steps {
		if err := s.step(step); err != nil {
			return err
		}
	}
	for _, id := range c.Archive {
		if err := s.archive(id); err != nil {
			return err
		}
	}
	if c.Plan == nil {
		return nil
	}
	return s.checkFirstPlan(c.Plan)
}

// checkFirstPlan makes the checks of PutPlans for a customer without a plan, and gives the plan its terms.
func (s *syncTrial) checkFirstPlan(put *PlanPut) *schema.Error {
	if _, err := s.tn.entity(put.Entity); err != nil {
		return err
	}
	var f schema.Faults
	s.t.checkPlanPut(&f, "", s.tn, put)
	if err := f.Err(); err != nil {
		return err
	}
	return s.t.checkTakesPlan(s.tn, put)
}

// suppose changes an entity in memory, until run ends.
func (s *syncTrial) suppose(e schema.Entity) {
	if m := s.tn.entities[e.ID]; m == nil {
		s.undo = append(s.undo, func() { s.tn.removeEntity(e.ID) })
	} else {
		before := m.Entity
		s.undo = append(s.undo, func() { s.tn.addEntity(&before) })
	}
	s.tn.addEntity(&e)
}

func (s *syncTrial) step(step SyncStep) *schema.Error {
	next := step.Entity
	if s.tn.entities[next.ID] == nil {
		s.would.parents[next.ID] = next.Parent
		return s.put(step.Row, next)
	}
	e, err := s.changeable(next.ID)
	if err != nil {
		return err
	}
	if e.Archived {
		s.archiveApart(e)
	}
	if next.Parent != e.Parent {
		if err := s.move(e, next.Parent); err != nil {
			return err
		}
	}
	if e.Archived {
		if err := s.restore(e); err != nil {
			return err
		}
	}
	return s.put(step.Row, next)
}

// changeable returns an entity, unless it is the root or a key.
func (s *syncTrial) changeable(id string) (*schema.Entity, *schema.Error) {
	e, err := s.tn.entity(id)
	switch {
	case err != nil:
		return nil, err
	case id == s.tn.ID || e.Type == schema.TypeKey:
		return nil, schema.Conflict("A sync cannot change API keys or the account itself. Remove %s from the list.",
			message.Entity(id))
	}
	return e, nil
}

func (s *syncTrial) put(row int, e schema.Entity) *schema.Error {
	p := &entityPut{t: s.t, tn: s.tn, items: []schema.Entity{e}, index: map[string]int{}, first: row}
	if err := p.check(); err != nil {
		return err
	}
	if s.tn.entities[e.ID] == nil {
		s.suppose(schema.Entity{Account: s.tn.ID, ID: e.ID, Type: e.Type, Parent: p.items[0].Parent})
	}
	s.writes = append(s.writes, p.storeAll)
	return nil
}

func (s *syncTrial) move(e *schema.Entity, parent string) *schema.Error {
	if err := cmp.Or(s.t.checkPlace(s.tn, e, parent, s.would.asking), s.checkBillingDay(e.ID, parent)); err != nil {
		return err
	}
	formerDay := s.t.s.billingDay(s.tn, e.ID)
	next := *e
	next.Parent = parent
	s.suppose(next)
	s.redated[e.ID] = formerDay != s.t.s.billingDay(s.tn, e.ID)
	s.would.parents[e.ID] = parent
	s.arrivals = append(s.arrivals, e.ID)
	s.writes = append(s.writes, func() { s.t.moveEntity(s.tn, MoveEntity{ID: next.ID, Parent: parent}) })
	return nil
}

// checkBillingDay refuses to move an allocation below budgets whose periods this sync changes. The check of allocations
// knows only their present periods, and so might look at another pool.
func (s *syncTrial) checkBillingDay(id, parent string) *schema.Error {
	for m := s.tn.entities[parent]; m != nil; m = s.tn.entities[m.Parent] {
		if s.redated[m.ID] && len(s.tn.allocatedBelow(id)) > 0 {
			return schema.Conflict("Moving %[2]s changes its billing day, so the same sync cannot also move %[1]s under it. Move %[2]s in a separate request first, then retry the sync.", message.Entity(id), message.Entity(m.ID))
		}
	}
	return nil
}

// archiveApart has an archived entity no longer depend on the ancestor that took it along.
func (s *syncTrial) archiveApart(e *schema.Entity) {
	id, along := e.ID, e.ArchivedBy
	if along == id {
		return
	}
	for _, next := range s.tn.rearchived(id, along, id) {
		s.suppose(next)
	}
	s.writes = append(s.writes, func() { s.t.storeRearchived(s.tn, id, along, id) })
}

// restore brings back an entity with its keys. Whatever else is below it comes back only by a step of its own.
func (s *syncTrial) restore(e *schema.Entity) *schema.Error {
	if err := cmp.Or(s.tn.checkUnarchive(e), s.checkView(e.ID)); err != nil {
		return err
	}
	for child := range s.tn.entities[e.ID].children.from("") {
		if child.Type != schema.TypeKey {
			s.archiveApart(&child.Entity)
		}
	}
	for _, id := range s.setArchived(e.ID, e.ID, "", schema.ActionEntityUnarchive) {
		s.would.restored[id] = true
		s.would.asking[id] = true
	}
	s.arrivals = append(s.arrivals, e.ID)
	return nil
}

func (s *syncTrial) archive(id string) *schema.Error {
	e, err := s.changeable(id)
	if err = cmp.Or(err, s.checkView(id)); err != nil {
		return err
	}
	for _, gone := range s.setArchived(id, e.ArchivedBy, id, schema.ActionEntityArchive) {
		s.would.archived[gone] = true
	}
	return nil
}

// setArchived tries txn.setArchived, and returns the entities that it changes.
func (s *syncTrial) setArchived(top, from, to, action string) (ids []string) {
	for _, next := range s.tn.rearchived(top, from, to) {
		s.suppose(next)
		ids = append(ids, next.ID)
	}
	s.writes = append(s.writes, func() { s.t.setArchived(s.tn, &s.tn.entities[top].Entity, from, to, action) })
	return ids
}

func (s *syncTrial) checkView(id string) *schema.Error {
	if !s.t.isByView() {
		return nil
	}
	return s.tn.checkViewArchives(id)
}

// checkAllocations checks what run has collected against the tree as it still is.
func (s *syncTrial) checkAllocations() *schema.Error {
	if err := s.t.redivide(s.would, s.tn.carvedBelow(s.would.archived)).checkAuthority(); err != nil {
		return err
	}
	return s.t.checkDivision(s.would, s.tn.carvedBelow(s.would.asking))
}

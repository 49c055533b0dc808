package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Sync states the tree below an entity. See client.Sync.
type Sync struct {
	Account string
	Under   string
	Rows    []SyncRow

	ArchiveMissing  bool
	RestoreArchived bool
	TakeFromOthers  bool

	// Plan makes the sync a sign-up of Under. If Under does not exist, it becomes a customer with Name and Parent.
	Plan   string
	Name   string
	Parent string
}

// SyncRow is one entity of a Sync. An entity keeps what its row leaves empty.
type SyncRow struct {
	ID       string
	Type     string
	Parent   string
	Name     *string
	Metadata map[string]string // an empty value removes its key
}

// SyncPlan is what differs between a Sync and the tree. Its lists of ids are sorted.
type SyncPlan struct {
	Command SyncEntities

	Created  []string
	Updated  []string // in name or metadata
	Moved    []string
	Restored []string
	Missing  []string // neither listed nor archived; Command archives them if that was asked for

	// Newcomer is the customer of a sign-up if it has never had a plan, or nil. The caller then sets Command.Plan.
	Newcomer *schema.Entity
}

// ChangesNothing reports whether the command need not be proposed.
func (p *SyncPlan) ChangesNothing() bool {
	return len(p.Command.Steps)+len(p.Command.Archive) == 0 && p.Newcomer == nil
}

// syncPlanner compares a Sync with the tree.
type syncPlanner struct {
	Sync
	v    *View
	tn   *accountState
	next map[string]*schema.Entity // the listed entities, as they are to be

	created *schema.Entity // Under, if a sign-up creates it
}

// PlanSync returns what a Sync changes, or why it is refused. It reads only the subtree, and what is to be taken into it.
// The command makes the checks of the single writes.
func (v *View) PlanSync(s Sync) (SyncPlan, *schema.Error) {
	p := &syncPlanner{Sync: s, v: v, tn: v.s.liveAccount(s.Account), next: make(map[string]*schema.Entity, len(s.Rows))}
	switch top := v.Entity(s.Account, s.Under); {
	case top == nil && s.Plan != "" && p.tn != nil:
		p.created = &schema.Entity{Account: s.Account, ID: s.Under, Type: TypeCustomer, Name: s.Name, Parent: cmp.Or(s.Parent, s.Account)}
	case top == nil:
		return SyncPlan{}, schema.NotFound("There is no team or customer with the ID %[2]q.", s.Account, s.Under)
	case top.Archived:
		return SyncPlan{}, schema.Conflict("%s is archived, so nothing under it can be synced. Restore it first.",
			message.Entity(s.Under))
	}
	if err := p.checkSignUp(); err != nil {
		return SyncPlan{}, err
	}
	if err := p.readRows(); err != nil {
		return SyncPlan{}, err
	}
	if err := p.checkParents(); err != nil {
		return SyncPlan{}, err
	}
	plan := SyncPlan{Command: SyncEntities{Account: s.Account, Under: s.Under}}
	p.compare(&plan)
	if err := p.checkAskedFor(&plan); err != nil {
		return SyncPlan{}, err
	}
	p.order(plan.Command.Steps)
	p.signUp(&plan)
	p.findMissing(&plan)
	plan.Command.Read = p.tn.syncDigest(&plan.Command)
	return plan, nil
}

// checkSignUp checks the plan and the customer of a sign-up. It also checks them in a repeat, which changes neither.
func (p *syncPlanner) checkSignUp() *schema.Error {
	if p.Plan == "" {
		return nil
	}
	top := p.afterwards(p.Under)
	isOtherEntity := p.created == nil && !p.v.MayBeCustomer(top)
	switch {
	case p.v.s.allowances(p.Account)(p.Plan) == nil:
		return schema.Invalid("plan", "There is no plan named %q. Check the name, or create a policy with that ID and an allowance.", p.Plan)
	case p.created != nil && p.stored(top.Parent) == nil:
		return schema.Invalid("parent", "The customer's parent %q does not exist. Create it first, or leave the parent out.", top.Parent)
	case isOtherEntity:
		return schema.Conflict("The ID %q already exists with the type %q, so it cannot be signed up as a customer. Choose another ID.", top.ID, top.Type)
	}
	return nil
}

// signUp adds the creation of the customer before all other steps, and notes whether the customer gets its first plan.
func (p *syncPlanner) signUp(plan *SyncPlan) {
	if p.created != nil {
		plan.Command.Steps = slices.Insert(plan.Command.Steps, 0, SyncStep{Row: rowOfCustomer, Entity: *p.created})
		plan.Created = append(plan.Created, p.Under)
		sorting.Strings(plan.Created)
	}
	if p.Plan != "" && p.v.PlanOf(p.Account, p.Under) == nil {
		plan.Newcomer = new(*p.afterwards(p.Under))
	}
}

// isAbove reports whether an existing entity is above Under.
func (p *syncPlanner) isAbove(id string) bool { return p.tn.within(p.afterwards(p.Under).Parent, id) }

// stored returns an entity as it is, or nil.
func (p *syncPlanner) stored(id string) *schema.Entity { return p.v.Entity(p.Account, id) }

// afterwards returns an entity as the sync leaves it, or nil.
func (p *syncPlanner) afterwards(id string) *schema.Entity {
	if id == p.Under {
		return cmp.Or(p.created, p.stored(id))
	}
	return cmp.Or(p.next[id], p.stored(id))
}

// readRows completes each row from its stored entity.
func (p *syncPlanner) readRows() *schema.Error {
	var f schema.Faults
	isBareSignUp := p.Plan != "" && !p.ArchiveMissing
	if len(p.Rows) == 0 && !isBareSignUp {
		f.Add("entities", "The list is empty. List everything that belongs under %s.", message.Entity(p.Under))
	}
	f.Repeats("entities", len(p.Rows), func(i int) string { return p.Rows[i].ID })
	for _, row := range p.Rows {
		p.next[row.ID] = &schema.Entity{Account: p.Account, ID: row.ID}
	}
	for i, row := range p.Rows {
		old := cmp.Or(p.stored(row.ID), &schema.Entity{})
		switch {
		case old.Type == schema.TypeKey:
			f.Add(schema.ItemField("entities", i)+".id", "%s is an API key, so it cannot be synced. Remove it from the list. Keys are moved and archived along with their team or customer.", message.Entity(row.ID))
		case row.ID == p.Under:
			f.Add(schema.ItemField("entities", i)+".id",
				"Remove %[1]s from the list. This sync can change only what is under %[1]s.", message.Entity(p.Under))
		case old.ID != "" && p.isAbove(old.ID):
			f.Add(schema.ItemField("entities", i)+".id", "%q is not under %s, so this sync cannot change it. Leave it out of the list.", row.ID, message.Entity(p.Under))
		case row.Type == "" && old.ID == "":
			f.Add(schema.ItemField("entities", i)+".type",
				"%q is new, so it needs a type. Add its type to the list.", row.ID)
		}
		next := p.next[row.ID]
		next.Type = cmp.Or(row.Type, old.Type)
		next.Name = *cmp.Or(row.Name, &old.Name)
		next.Metadata = withMetadata(old.Metadata, row.Metadata)
		next.Parent = cmp.Or(row.Parent, p.Under)
		if p.mayBeParent(old.Parent) {
			next.Parent = cmp.Or(row.Parent, old.Parent)
		}
	}
	return f.Err()
}

// mayBeParent reports whether an entity is in the list or in the subtree.
func (p *syncPlanner) mayBeParent(id string) bool {
	isListed := id != "" && p.next[id] != nil
	return isListed || p.tn.within(id, p.Under)
}

// withMetadata returns stored metadata with some changes. It does not modify its arguments.
func withMetadata(stored, changes map[string]string) map[string]string {
	if len(changes) == 0 {
		return stored
	}
	all := map[string]string{}
	maps.Copy(all, stored)
	for key, value := range changes {
		all[key] = value
		if value == "" {
			delete(all, key)
		}
	}
	return all
}

// checkParents makes sure that every row ends up below Under. It says the same of a parent elsewhere as of one that does not exist.
func (p *syncPlanner) checkParents() *schema.Error {
	var f schema.Faults
	for i, row := range p.Rows {
		parent := p.next[row.ID].Parent
		isListed := parent == p.Under || p.next[parent] != nil
		switch {
		case !p.mayBeParent(parent):
			f.Add(schema.ItemField("entities", i)+".parent", "The parent %q is neither in the list nor under %s. Add it to the list, or choose another parent.", parent, message.Entity(p.Under))
		case !isListed && p.ArchiveMissing:
			f.Add(schema.ItemField("entities", i)+".parent", "The parent %q is not in the list, so it would be archived. Add it to the list, or choose another parent.", parent)
		case p.level(row.ID) == schema.MaxDepth:
			f.Add(schema.ItemField("entities", i)+".parent", "The parent %q cannot be used, because the hierarchy would either contain a loop or be more than %d levels deep. Choose a parent higher up.", parent, schema.MaxDepth)
		}
	}
	return f.Err()
}

// level returns how far below Under an entity ends up, and at most MaxDepth.
func (p *syncPlanner) level(id string) (level int) {
	for e := p.afterwards(id); e != nil && e.ID != p.Under && level < schema.MaxDepth; e = p.afterwards(e.Parent) {
		level++
	}
	return level
}

// compare adds a step for each row that differs from its entity.
func (p *syncPlanner) compare(plan *SyncPlan) {
	for i, row := range p.Rows {
		old, next := p.stored(row.ID), p.next[row.ID]
		differs := old == nil || old.Type != next.Type // the command refuses another type
		note := func(list *[]string, applies bool) {
			if applies {
				*list = append(*list, row.ID)
				differs = true
			}
		}
		note(&plan.Created, old == nil)
		if old != nil {
			note(&plan.Updated, old.Name != next.Name || !maps.Equal(old.Metadata, next.Metadata))
			note(&plan.Moved, old.Parent != next.Parent)
			note(&plan.Restored, old.Archived)
		}
		if differs {
			plan.Command.Steps = append(plan.Command.Steps, SyncStep{Row: i, Entity: *next})
		}
	}
	for _, ids := range [][]string{plan.Created, plan.Updated, plan.Moved, plan.Restored} {
		sorting.Strings(ids)
	}
}

// changesHands reports whether a row brings its entity in from outside the subtree, or gives it another customer or its first.
func (p *syncPlanner) changesHands(id string) bool {
	old, next := p.stored(id), p.next[id]
	switch {
	case old == nil || next == nil || old.Parent == next.Parent:
		return false
	case !p.tn.within(id, p.Under):
		return true
	}
	former := cmp.Or(p.v.customerIn(p.stored, id), &schema.Entity{})
	later := cmp.Or(p.v.customerIn(p.afterwards, id), &schema.Entity{})
	return former.ID != later.ID
}

// isTaken reports whether a row takes its entity from a customer, or from outside the subtree.
func (p *syncPlanner) isTaken(id string) bool {
	isOthers := !p.tn.within(id, p.Under) || p.v.CustomerOf(p.Account, id) != nil
	return isOthers && p.changesHands(id)
}

// checkAskedFor refuses to take or restore entities unless the Sync says so. It names only what the rows name.
func (p *syncPlanner) checkAskedFor(plan *SyncPlan) *schema.Error {
	var reasons []string
	taken := slices.DeleteFunc(slices.Clone(plan.Moved), func(id string) bool { return !p.isTaken(id) })
	if len(taken) > 0 && !p.TakeFromOthers {
		const format = "These IDs belong to another customer, or are not under %q: %s. Choose other IDs, or set take_from_others to move them."
		reasons = append(reasons, fmt.Sprintf(format, p.Under, someIDs(taken)))
	}
	if len(plan.Restored) > 0 && !p.RestoreArchived {
		const format = "These IDs are archived: %s. Leave them out, or set restore_archived to allow their calls again."
		reasons = append(reasons, fmt.Sprintf(format, someIDs(plan.Restored)))
	}
	if len(reasons) == 0 {
		return nil
	}
	return schema.Conflict("%s", strings.Join(reasons, " "))
}

// someIDs lists the first few of some ids, and counts the others.
func someIDs(ids []string) string {
	const most = 5
	if len(ids) <= most {
		return strings.Join(ids, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(ids[:most], ", "), len(ids)-most)
}

// order puts parents first, so that no move closes a cycle. What changes hands comes last, with all below it.
// So those who stay behind have left it by then, and keep their budgets.
func (p *syncPlanner) order(steps []SyncStep) {
	rank := make(map[string]int, len(steps))
	for i := range steps {
		id := steps[i].Entity.ID
		rank[id] = p.level(id)
		for above := id; above != p.Under; above = p.afterwards(above).Parent {
			if p.changesHands(above) {
				rank[id] += schema.MaxDepth
				break
			}
		}
	}
	slices.SortFunc(steps, func(a, b SyncStep) int {
		return cmp.Or(cmp.Compare(rank[a.Entity.ID], rank[b.Entity.ID]), cmp.Compare(a.Entity.ID, b.Entity.ID))
	})
}

// findMissing looks for what the list lacks, also below the entities that it takes.
func (p *syncPlanner) findMissing(plan *SyncPlan) {
	for _, top := range p.tn.topsOf(&plan.Command) {
		p.tn.walk(top, func(e *schema.Entity, level int) bool {
			isMissing := level > 0 && p.next[e.ID] == nil
			if isMissing && !e.Archived && e.Type != schema.TypeKey {
				plan.Missing = append(plan.Missing, e.ID)
			}
			return true
		})
	}
	sorting.Strings(plan.Missing)
	plan.Missing = slices.Compact(plan.Missing) // one taken entity may be below another
	for _, id := range plan.Missing {
		_, goesAlong := slices.BinarySearch(plan.Missing, p.stored(id).Parent)
		if p.ArchiveMissing && !goesAlong {
			plan.Command.Archive = append(plan.Command.Archive, id)
		}
	}
}

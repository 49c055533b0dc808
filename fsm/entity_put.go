package fsm

import (
	"cmp"
	"maps"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

func (t *txn) applyPutEntities(c PutEntities) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	var f schema.Faults
	f.BulkSize("entities", len(c.Items))
	if err := f.Err(); err != nil {
		return err
	}
	p := entityPut{t: t, tn: tn, items: c.Items, index: make(map[string]int, len(c.Items))}
	if err := p.check(); err != nil {
		return err
	}
	p.storeAll()
	return nil
}

// entityPut is a bulk write of entities.
type entityPut struct {
	t     *txn
	tn    *accountState
	items []schema.Entity
	index map[string]int // index of an item, by its id
	first int            // the place of the first item in the caller's list

	module bool // a module asks; only a module makes and changes entities of type TypeKey
}

// check normalizes the items, and changes nothing else.
func (p *entityPut) check() *schema.Error {
	if err := p.validate(); err != nil {
		return err
	}
	for i := range p.items {
		if err := cmp.Or(p.checkExisting(&p.items[i]), p.checkSwitch(&p.items[i])); err != nil {
			return err
		}
	}
	return nil
}

// storeAll creates and changes the entities. They have been checked.
func (p *entityPut) storeAll() {
	for i := range p.items {
		p.store(&p.items[i])
	}
	p.tn.adoptOrphans()
}

// field names a field of item i.
func (p *entityPut) field(i int, name string) string {
	if p.first == rowOfCustomer {
		return name
	}
	return schema.ItemField("entities", p.first+i) + "." + name
}

// validate normalizes the items. It checks each against the tree as the whole call would leave it.
func (p *entityPut) validate() *schema.Error {
	var f schema.Faults
	f.Repeats("entities", len(p.items), func(i int) string { return p.items[i].ID })
	for i := range p.items {
		e := &p.items[i]
		e.Account = p.tn.ID
		if old := p.tn.entities[e.ID]; e.Parent == "" && old != nil {
			e.Parent = old.Parent // without a parent, the entity stays where it is
		} else if e.Parent == "" {
			e.Parent = p.tn.ID
		}
		p.index[e.ID] = i
		f.ID(p.field(i, "id"), "ID", e.ID)
		f.Name(p.field(i, "name"), "name", e.Name)
		f.Metadata(p.field(i, "metadata"), e.Metadata)
	}
	for i := range p.items {
		if e := &p.items[i]; p.tn.entities[e.ID] == nil {
			p.place(&f, i, e)
		} else if e.Type == "" {
			f.Add(p.field(i, "type"), "The type is missing. To update %[2]s, include its current type, %[1]q.",
				p.tn.entities[e.ID].Type, message.Entity(e.ID))
		}
	}
	return f.Err()
}

// place checks the type, parent and depth of a new entity.
func (p *entityPut) place(f *schema.Faults, i int, e *schema.Entity) {
	typ := p.t.s.types[e.Type]
	switch {
	case e.Type == schema.TypeAccount:
		f.Add(p.field(i, "type"), "Only the account itself has the type %q. Choose another type.", schema.TypeAccount)
		return
	case e.Type == schema.TypeKey && p.module:
		typ = &schema.EntityType{ID: schema.TypeKey}
	case p.t.isKey(e.Type):
		f.Add(p.field(i, "type"), "The type %[1]q is reserved for API keys, which cannot be created here. Create the key under Keys, or choose another type.", schema.TypeKey, p.tn.ID)
		return
	case typ == nil:
		f.Add(p.field(i, "type"), "There is no entity type %q. %s", e.Type, p.t.s.typeAdvice())
		return
	}
	parent := p.lookup(e.Parent)
	if parent == nil {
		f.Add(p.field(i, "parent"), "There is no team or customer with the ID %[1]q. Enter the parent's ID rather than its name, or create the parent first.", e.Parent, p.tn.ID)
		return
	}
	if p.t.isKey(parent.Type) && e.Type != schema.TypeKey { // only a module gets here with a key
		f.Add(p.field(i, "parent"), "The parent %s is an API key, and nothing can be created under a key. Choose the team or customer that the key belongs to.", message.Entity(e.Parent))
		return
	}
	if !typ.AllowsParent(parent.Type) {
		f.Add(p.field(i, "parent"), "The type %[3]q cannot be placed under %[1]s, which has the type %[2]q. Choose a parent of the type %[5]s.", message.Entity(e.Parent), parent.Type, e.Type, typ.Parents, typ.ParentsInWords())
		return
	}
	switch depth := p.depth(e); {
	case depth == 0:
		f.Add(p.field(i, "parent"), "%[2]q cannot have the parent %[1]q, because the parents in your list would form a loop. Choose another parent.", e.Parent, e.ID)
	case depth > schema.MaxDepth:
		f.Add(p.field(i, "parent"), "Under %s, the hierarchy would be %d levels deep, and the limit is %d. Choose a parent higher up.", message.Entity(e.Parent), depth, schema.MaxDepth)
	}
}

// lookup returns an entity as it is or as the call would create it, or nil.
func (p *entityPut) lookup(id string) *schema.Entity {
	if m := p.tn.entities[id]; m != nil {
		return &m.Entity
	}
	if i, ok := p.index[id]; ok {
		return &p.items[i]
	}
	return nil
}

// depth returns the level of a new entity, or 0 if its parents form a circle. A parent that does
// not exist is reported at the entity that names it.
func (p *entityPut) depth(e *schema.Entity) int {
	for above := 0; above <= len(p.items); above++ {
		if p.tn.entities[e.ID] != nil {
			return above + p.tn.depth(e.ID)
		}
		parent := p.lookup(e.Parent)
		if parent == nil {
			return 1
		}
		e = parent
	}
	return 0
}

// checkExisting refuses changes that a PUT must not make to an existing entity, and new entities
// below an archived parent.
func (p *entityPut) checkExisting(e *schema.Entity) *schema.Error {
	old := p.tn.entities[e.ID]
	switch {
	case old == nil:
		if parent := p.tn.entities[e.Parent]; parent != nil && parent.Archived {
			return schema.Conflict("%q cannot be created under %s, which is archived. Restore %s first.", e.ID,
				message.Entity(e.Parent), message.Entity(parent.ArchivedBy))
		}
	case e.ID == p.tn.ID && (e.Type != old.Type || e.Parent != ""):
		return schema.Conflict("The ID %q belongs to the account itself, which has the type %q and no parent. Choose another ID.", e.ID, schema.TypeAccount)
	case e.ID == p.tn.ID && e.Name != old.Name:
		return schema.Conflict("%[1]s is the account itself, so it cannot be renamed like a team or customer. Change the account's name instead.", message.Entity(e.ID), e.ID)
	case p.t.isKey(old.Type) && !p.module && (e.Name != old.Name || !maps.Equal(e.Metadata, old.Metadata)):
		return schema.Conflict("%[1]s is an API key, but this request is for editing teams and customers. Make the change in the key's own settings.", message.Entity(e.ID), p.tn.ID, e.ID)
	case e.Parent != old.Parent && p.customerAt(e.Parent) != p.customerAt(old.Parent):
		// A move would hand the entity, with all that is below it, to another customer.
		return schema.Conflict("The ID %q is already used elsewhere in the account, and all customers share one set of IDs. Choose another, such as %q.", e.ID, cmp.Or(p.customerAt(e.Parent), e.Parent)+"-"+e.ID)
	case e.Type != old.Type:
		return schema.Conflict("The ID %q already exists with the type %q, and a type cannot be changed. Choose another ID.", e.ID, old.Type)
	case e.Parent != old.Parent:
		return schema.Conflict("The ID %[1]q is already used under %[2]s. To create something new, choose another ID. To put the existing %[1]q under %[3]s, move it there.", e.ID, message.Entity(old.Parent), message.Entity(e.Parent), p.tn.ID, e.ID)
	}
	return nil
}

// customerAt returns the id of the customer at or above an entity that exists or that the call would create, or "".
func (p *entityPut) customerAt(id string) (customer string) {
	for e := p.lookup(id); e != nil && p.tn.entities[id] == nil; e = p.lookup(id) { // validate has refused cycles
		if e.Type == TypeCustomer {
			customer = e.ID
		}
		id = e.Parent
	}
	stored := (&View{s: p.t.s}).CustomerOf(p.tn.ID, id)
	if stored == nil {
		return customer
	}
	if customer == "" || stored.Type == TypeCustomer {
		return stored.ID
	}
	return customer
}

// store creates or updates an entity, unless nothing changes.
func (p *entityPut) store(e *schema.Entity) {
	to := &schema.Entity{
		Account: e.Account, ID: e.ID, Type: e.Type, Parent: e.Parent, Name: e.Name, Metadata: e.Metadata,
		CreatedAt: p.t.s.now, UpdatedAt: p.t.s.now,
	}
	p.turnSwitch(to, p.tn.entities[e.ID], e.Observe)
	var from any
	if old := p.tn.entities[e.ID]; old != nil {
		if old.Name == e.Name && maps.Equal(old.Metadata, e.Metadata) && old.Observe == to.Observe {
			return
		}
		from = old.Document()
		to.Archived, to.ArchivedBy, to.CreatedAt = old.Archived, old.ArchivedBy, old.CreatedAt
	}
	p.t.storeEntity(p.tn, to)
	p.t.audit(schema.ActionEntityPut, p.tn.ID, e.ID, from, to.Document())
}

// storeEntity stores e in the tree, in place of the entity that it replaces.
func (t *txn) storeEntity(tn *accountState, e *schema.Entity) {
	old := tn.entities[e.ID]
	changesRoles := old != nil && !t.isKey(e.Type) && e.ChangesRolesOf(&old.Entity)
	tn.addEntity(e)
	t.put(schema.EntityKey(tn.ID, e.ID), e)
	t.changes.tree(tn.ID, e.ID)
	t.welcome(tn, schema.Spender{Entity: e.ID})
	if changesRoles && !t.old(replay.KeysOutliveRoles) {
		t.judgeKeysBelow(tn, e.ID)
	}
}

// entity returns the entity that a command names, or the rejection.
func (tn *accountState) entity(id string) (*schema.Entity, *schema.Error) {
	if m := tn.entities[id]; m != nil {
		return &m.Entity, nil
	}
	return nil, schema.NotFound("There is no team or customer with the ID %[2]q.", tn.ID, id)
}

// depth returns the level of an entity. The root's is 1.
func (tn *accountState) depth(id string) int {
	depth := 1
	for id != tn.ID {
		id = tn.entities[id].Parent
		depth++
	}
	return depth
}

// walk calls f for id and everything below it until f returns false: parents before children,
// siblings by id. level is 0 for id itself.
func (tn *accountState) walk(id string, f func(e *schema.Entity, level int) bool) {
	tn.entities[id].walk(0, f)
}

func (m *treeNode) walk(level int, f func(e *schema.Entity, level int) bool) bool {
	if !f(&m.Entity, level) {
		return false
	}
	for child := range m.children.from("") {
		if !child.walk(level+1, f) {
			return false
		}
	}
	return true
}

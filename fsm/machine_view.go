package fsm

import (
	"fmt"
	"iter"
	"maps"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// View is a consistent read of the hot state. It is valid only inside Machine.View. Its results are
// shared: change nothing, and copy what has to outlive the call.
type View struct {
	s  *state
	st *store.Store
}

// View calls f while the state cannot change. Keep f short, because applying waits for it.
func (m *Machine) View(f func(v *View)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(&View{s: m.s, st: m.store})
}

// Index returns the log index of the view.
func (v *View) Index() uint64 { return v.s.index }

// Settings returns the cluster's settings; ok is false before Init.
func (v *View) Settings() (s schema.Settings, ok bool) {
	if v.s.settings == nil {
		return schema.Settings{}, false
	}
	return *v.s.settings, true
}

// Nodes returns every node, ascending by number, removed ones included.
func (v *View) Nodes() []*schema.Node { return v.s.nodes }

// Node returns the node with the number, or nil.
func (v *View) Node(n lease.NodeNum) *schema.Node { return v.s.node(n) }

// Roster returns membership for lease decisions. Its Leader is zero.
func (v *View) Roster() lease.Roster { return v.s.roster(0) }

// Account returns an account, or nil.
func (v *View) Account(id string) *schema.Account {
	if t := v.s.liveAccount(id); t != nil {
		return &t.Account
	}
	return nil
}

// OnlyAccount returns the id of the cluster's account, or "" if it has none or several.
func (v *View) OnlyAccount() (only string) {
	for id, tn := range v.s.accounts {
		if tn.purging {
			continue
		}
		if only != "" {
			return ""
		}
		only = id
	}
	return only
}

// EntityType returns an entity type, or nil.
func (v *View) EntityType(id string) *schema.EntityType { return v.s.types[id] }

// Capability returns a capability, or nil.
func (v *View) Capability(id string) *schema.Capability { return v.s.caps[id] }

// CapabilityIDs returns the ids of all capabilities, in no order.
func (v *View) CapabilityIDs() iter.Seq[string] { return maps.Keys(v.s.caps) }

// Entity returns an entity of an account, or nil.
func (v *View) Entity(account, id string) *schema.Entity {
	if t := v.s.liveAccount(account); t != nil {
		if m := t.entities[id]; m != nil {
			return &m.Entity
		}
	}
	return nil
}

// Within reports whether an entity is root or somewhere below it now. Every entity is within "".
func (v *View) Within(account, id, root string) bool {
	return v.s.liveAccount(account).within(id, root)
}

// within is View.Within. tn may be nil.
func (tn *accountState) within(id, root string) bool {
	for range schema.MaxDepth {
		if root == "" || id == root {
			return true
		}
		if tn == nil || tn.entities[id] == nil {
			return false
		}
		id = tn.entities[id].Parent
	}
	return false
}

// Assignments returns the assignments of an entity, ascending by Num.
func (v *View) Assignments(account, entity string) []*schema.Assignment {
	if t := v.s.accounts[account]; t != nil {
		return v.s.assignmentsOf(t.entities[entity])
	}
	return nil
}

// EachAssignment calls f for each assignment of a spender, ascending by number, and for the rest of a pool
// right after the pool. Unlike Assignments it allocates nothing.
func (v *View) EachAssignment(account string, sp schema.Spender, f func(num uint64, t *Terms)) {
	if t := v.s.accounts[account]; t != nil {
		for r := range t.records(sp) {
			f(r.num, r.terms)
			if r.terms.Guarantee {
				f(t.rests[r.num].num, t.rests[r.num].terms)
			}
		}
	}
}

// AssignmentByNum returns an assignment by its number, or nil.
func (v *View) AssignmentByNum(num uint64) *schema.Assignment {
	if r := v.s.records.get(num); r != nil {
		return v.s.assignment(r)
	}
	return nil
}

// Tight calls f for every budget that is tight, in no particular order. That may be a budget
// whose period is still to begin. It leaves out periods that ended more than an hour ago.
func (v *View) Tight(f func(*lease.Budget)) {
	for k := range v.s.tight {
		if b, ok := v.s.peek(k); ok {
			f(&b)
		}
	}
}

// Budget returns the budget of a's period that starts at start. If it is not stored, Budget returns
// what a first touch would make, births included. Its slices are never changed in place.
func (v *View) Budget(a *schema.Assignment, start int64) lease.Budget {
	r := v.s.records.get(a.Num)
	if r == nil { // the assignment was deleted meanwhile
		r = newRecord(a)
	}
	return v.budgetOf(r, start)
}

func (v *View) budgetOf(r *assignmentRecord, start int64) lease.Budget {
	k := lease.BudgetKey{Assignment: r.num, Start: start}
	if b, ok := v.s.peek(k); ok {
		v.preview(r, &b)
		return b
	}
	b := v.s.derive(r, start)
	if !v.s.recent(b.end) {
		var old lease.Budget
		if ok, _ := store.Get(v.st.DB, schema.BudgetKey(k), &old); ok { // if the read fails, so does the machine at its next entry
			v.preview(r, &old)
			return old
		}
	}
	v.preview(r, &b.Budget)
	return b.Budget
}

// TokenByDigest returns the token with the digest, or nil.
func (v *View) TokenByDigest(digest [32]byte) *schema.Token { return v.s.tokens[digest] }

// Token returns the token with the id, or nil.
func (v *View) Token(id string) *schema.Token { return v.s.tokenIDs[id] }

// Event reports whether an event is in the ledger, with its body hash and the line's sequence
// number. It reads the store, and may be called outside View. It is called for each event, so
// unlike other readers of the store it does not commit the write buffer.
func (m *Machine) Event(account, id string) (hash [32]byte, seq uint64, ok bool, err error) {
	key := schema.EventKey(account, id)
	var d schema.EventRow
	m.mu.RLock()
	if value := m.writeBuffer.events.find(key); value != nil {
		ok = true
		err = schema.DecodeValue(value, &d)
	}
	sound := !m.writeBuffer.indexed && m.fail.Err() == nil
	isNew := sound && m.writeBuffer.filter.lacks(key)
	pinned := sound && !ok && !isNew
	st := m.store
	if pinned {
		st.Pins.Add(1)
	}
	m.mu.RUnlock()
	switch {
	case pinned:
		ok, err = st.GetAndUnpin(key, &d)
	case !ok && !isNew:
		ok, err = m.get(key, &d)
	}
	return d.Hash, d.Seq, ok && d.Seq != 0, err
}

// ClusterCounts says how many things of each bounded kind a cluster has.
type ClusterCounts struct{ EntityTypes, Capabilities, PriceVersions, PriceRevisions int }

// ClusterCounts returns the present counts.
func (v *View) ClusterCounts() ClusterCounts {
	return ClusterCounts{len(v.s.types), len(v.s.caps), len(v.s.prices), len(v.s.revisions)}
}

func (s *state) amounts(capability string) schema.AmountWriter {
	w := schema.AmountWriter{Capability: capability, AsStored: s.old(replay.RefusalWordsAreSummed)}
	if c := s.caps[capability]; c != nil {
		w.Decimals = int(c.Decimals)
	}
	return w
}

// Amount returns an amount as a message's argument: $1,250.50.
func (v *View) Amount(capability string, n int64) fmt.Stringer {
	return v.s.amounts(capability).Text(n, "")
}

package fsm

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// edit applies a command that names a revision.
func (r *rig) edit(revision schema.Revision, body Body) *schema.Error {
	r.t.Helper()
	data, err := Encode(&Command{At: r.now, Leader: 1, Actor: schema.Actor{Type: "token", ID: "tok_test", Revision: &revision}, Body: body})
	if err != nil {
		r.t.Fatal(err)
	}
	r.index++
	outcomes, err := r.m.Apply([]Entry{{Index: r.index, Term: r.term, Data: data}})
	if err != nil {
		r.t.Fatal(err)
	}
	return outcomes[0].Err
}

func renameUser(id, name string) PutEntities {
	return PutEntities{Account: "acme", Items: []schema.Entity{{ID: id, Type: "user", Name: name}}}
}

func TestAnEditIsRefusedIfWhatItReadHasChanged(t *testing.T) {
	alice := schema.Revision{Account: "acme", Targets: []string{"alice"}}
	alicesBudgets := schema.Revision{Account: "acme", Mentions: []string{"alice"}}
	budget := requestsPer(schema.EveryDay, 5)[0]
	budget.ID, budget.Entity = "asg_1", "alice"
	newBudget := PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: budget}}}
	for name, c := range map[string]struct {
		read    schema.Revision
		between Body
		stale   bool
	}{
		"nothing":                   {alice, Tick{}, false},
		"its target":                {alice, renameUser("alice", "Other"), true},
		"another target":            {alice, renameUser("bob", "Other"), false},
		"the same id elsewhere":     {alice, PutAccount{ID: "alice", Name: "Other"}, false},
		"a refused write":           {alice, Note{Account: "acme", Action: "entity.put", Target: "alice", Reason: "forbidden"}, false},
		"a mention that counts":     {alicesBudgets, newBudget, true},
		"a mention that does not":   {alice, newBudget, false},
		"a longer id is no mention": {alicesBudgets, renameUser("alice2", "Other"), false},
	} {
		r := newRig(t)
		c.read.Index = r.index
		r.must(c.between)
		r.must(renameUser("carol", "Carol"))
		err := r.edit(c.read, renameUser("alice", "Edited"))
		if stale := err != nil && IsStaleRevision(err.Numbers); stale != c.stale || err != nil && !stale {
			t.Errorf("%s: got %v, want stale %v", name, err, c.stale)
		}
		r.m.View(func(v *View) {
			if edited := v.Entity("acme", "alice").Name == "Edited"; edited == c.stale {
				t.Errorf("%s: edited %v, stale %v", name, edited, c.stale)
			}
		})
	}
}

func TestARevisionBeforeTooManyChangesIsStale(t *testing.T) {
	r := newRig(t)
	read := schema.Revision{Index: r.index, Account: "acme", Targets: []string{"alice"}}
	for batch := range maxEntriesSinceRevision/schema.MaxBulk + 1 {
		put := PutEntities{Account: "acme"}
		for i := range schema.MaxBulk {
			put.Items = append(put.Items, schema.Entity{ID: fmt.Sprintf("u%d-%d", batch, i), Type: "user"})
		}
		r.must(put)
	}
	if err := r.edit(read, renameUser("alice", "Edited")); err == nil || !IsStaleRevision(err.Numbers) {
		t.Errorf("got %v", err)
	}
}

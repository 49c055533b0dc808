package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func put(items ...schema.Entity) PutEntities { return PutEntities{Account: "acme", Items: items} }
func archive(id string) ArchiveEntity {
	return ArchiveEntity{Account: "acme", ID: id, Archived: true}
}
func unarchive(id string) ArchiveEntity { return ArchiveEntity{Account: "acme", ID: id} }
func move(id, parent string) MoveEntity { return MoveEntity{Account: "acme", ID: id, Parent: parent} }

// archivedOf returns who is archived by whom, as "alice<a".
func (d *desk) archivedOf() string {
	var out []string
	d.m.View(func(v *View) {
		for id, e := range v.s.accounts["acme"].entities {
			if e.Archived != (e.ArchivedBy != "") {
				d.t.Fatalf("%q: archived %t, by %q", id, e.Archived, e.ArchivedBy)
			}
			if e.Archived {
				out = append(out, id+"<"+e.ArchivedBy)
			}
		}
	})
	slices.Sort(out)
	return strings.Join(out, " ")
}

func TestAnAccountHasARootEntityThatBearsItsName(t *testing.T) {
	d := newAcme(t)
	d.idle(PutAccount{ID: "acme", Name: "Acme"})
	d.must(PutAccount{ID: "acme", Name: "Acme Inc"})
	root := d.entity("acme")
	if root.Type != schema.TypeAccount || root.Parent != "" || root.Name != "Acme Inc" {
		t.Errorf("root %+v", root)
	}
	d.idle(put(schema.Entity{ID: "acme", Type: schema.TypeAccount, Name: "Acme Inc"}))
	d.must(put(schema.Entity{ID: "acme", Type: schema.TypeAccount, Name: "Acme Inc", Metadata: map[string]string{"crm": "1"}}))
	d.refuse(schema.CodeConflict, put(schema.Entity{ID: "acme", Type: schema.TypeAccount, Name: "Other"}))
	d.refuse(schema.CodeConflict, put(schema.Entity{ID: "acme", Type: "org", Name: "Acme Inc"}))
	d.refuse(schema.CodeConflict, put(schema.Entity{ID: "acme", Type: schema.TypeAccount, Parent: "a", Name: "Acme Inc"}))
	d.refuse(schema.CodeConflict, archive("acme"))
	d.refuse(schema.CodeConflict, move("acme", "a"))
}

func TestFreezingAnAccount(t *testing.T) {
	d := newAcme(t)
	d.idle(FreezeAccount{ID: "acme"})
	d.must(FreezeAccount{ID: "acme", Frozen: true})
	if got := d.seen.Config; !slices.Equal(got, []string{"acme"}) {
		t.Errorf("changed accounts %v", got)
	}
	d.idle(FreezeAccount{ID: "acme", Frozen: true})
	d.must(FreezeAccount{ID: "acme"})
}

func TestAPutOfAnEntityThatExistsChangesNameAndMetadataOnly(t *testing.T) {
	d := newAcme(t)
	d.idle(put(ok2("alice", "user", "a"), ok2("o", "org", "acme"), ok2("p", "project", "")))
	d.must(put(schema.Entity{ID: "alice", Type: "user", Name: "Alice", Metadata: map[string]string{"k": "v"}}))
	if e := d.entity("alice"); e.Name != "Alice" || e.Metadata["k"] != "v" || e.Parent != "a" || e.UpdatedAt != d.now || e.CreatedAt >= d.now {
		t.Errorf("%+v", e)
	}
	for _, body := range []Body{
		put(ok2("alice", "user", "b")),
		put(ok2("alice", "team", "a")),
		put(ok2("bob", "user", "a"), ok2("alice", "user", "acme")),
	} {
		err := d.refuse(schema.CodeConflict, body)
		if !strings.Contains(err.Message, "move it there") && !strings.Contains(err.Message, "cannot be changed. Choose another ID.") {
			t.Errorf("the conflict does not say what to do: %s", err.Message)
		}
	}
}

func TestArchivingTakesTheSubtreeAndUnarchivingBringsBackWhatItTook(t *testing.T) {
	d := newAcme(t)
	d.must(put(ok2("bob", "user", "a")))
	for _, step := range []struct {
		do   Body
		want string
		code schema.Code
	}{
		{archive("bob"), "bob<bob", ""},
		{archive("a"), "a<a alice<a bob<bob", ""},
		{archive("p"), "a<a alice<a b<p bob<bob p<p", ""},
		{unarchive("bob"), "a<a alice<a b<p bob<bob p<p", schema.CodeConflict}, // its parent is archived
		{unarchive("b"), "a<a alice<a b<p bob<bob p<p", schema.CodeConflict},   // p took it
		{unarchive("p"), "a<a alice<a bob<bob", ""},
		{unarchive("a"), "bob<bob", ""},
		{unarchive("bob"), "", ""},
		{archive("p"), "a<p alice<p b<p bob<p p<p", ""},
		{archive("a"), "a<a alice<a b<p bob<a p<p", ""}, // now its own
		{unarchive("p"), "a<a alice<a bob<a", ""},
		{unarchive("a"), "", ""},
	} {
		if step.code != "" {
			d.refuse(step.code, step.do)
		} else {
			d.must(step.do)
		}
		if got := d.archivedOf(); got != step.want {
			t.Fatalf("after %+v: %s, want %s", step.do, got, step.want)
		}
	}
	d.idle(unarchive("a"))
	d.must(archive("a"))
	d.idle(archive("a"))
}

func TestAnArchivedEntityTakesNoChildrenAndNoAssignments(t *testing.T) {
	d := newAcme(t)
	d.must(assign("alice", "tokens", 10))
	d.must(archive("a"))
	for _, body := range []Body{
		put(ok2("bob", "user", "a")),
		put(ok2("bob", "user", "carl"), ok2("carl", "user", "alice")),
		move("b", "a"),
		assign("a", "tokens", 10),
		assign("alice", "requests", 10),
	} {
		if err := d.refuse(schema.CodeConflict, body); !strings.Contains(err.Message, `Restore "a" first.`) {
			t.Errorf("the conflict does not say what to do: %s", err.Message)
		}
	}
	d.must(assign("alice", "tokens", 20)) // one that exists may change
	d.must(put(schema.Entity{ID: "alice", Type: "user", Name: "Alice"}))
	if e := d.entity("alice"); !e.Archived || e.ArchivedBy != "a" {
		t.Errorf("a PUT unarchived it: %+v", e)
	}
}

func TestMoveTakesTheSubtreeAlong(t *testing.T) {
	d := newAcme(t)
	d.must(move("a", "b"))
	var parents []string
	d.m.View(func(v *View) {
		parents = []string{v.Entity("acme", "alice").Parent, v.Entity("acme", "a").Parent}
		if got := v.s.plain()["acme"].Children; !slices.Equal(got["p"], []string{"b"}) || !slices.Equal(got["b"], []string{"a"}) {
			t.Errorf("children %v", got)
		}
	})
	if !slices.Equal(parents, []string{"a", "b"}) {
		t.Errorf("parents %v", parents)
	}
	d.idle(move("a", "b"))
	d.must(move("alice", "")) // to the root
	if e := d.entity("alice"); e.Parent != "acme" {
		t.Errorf("%+v", e)
	}
	for name, body := range map[string]MoveEntity{
		"under itself":              move("b", "b"),
		"below itself":              move("b", "a"),
		"under a type not allowed":  move("b", "o"),
		"the root":                  move("acme", "b"),
		"out of an archived parent": move("a", "p"),
	} {
		if name == "out of an archived parent" {
			d.must(archive("b"))
		}
		t.Run(name, func(t *testing.T) { d.refuse(schema.CodeConflict, body) })
	}
}

func TestMoveKeepsTheTreeWithinItsDepth(t *testing.T) {
	d := newAcme(t)
	chain := func(name string, n int) (items []schema.Entity) {
		parent := "acme"
		for i := range n {
			id := fmt.Sprintf("%s%d", name, i+1)
			items = append(items, ok2(id, "user", parent))
			parent = id
		}
		return items
	}
	d.must(put(chain("x", schema.MaxDepth-1)...)) // x31 is on level 32
	d.must(put(chain("y", 3)...))
	d.refuse(schema.CodeInvalid, put(ok2("z", "user", "x31")))
	d.must(move("y1", "x28")) // y3 on level 32
	d.must(move("y1", "acme"))
	err := d.refuse(schema.CodeConflict, move("y1", "x29"))
	wantNumbers(t, err, map[string]int64{"limit": 32, "requested": 33})
}

func TestANarrowedTypeCountsForWhatIsPlacedFromThenOn(t *testing.T) {
	d := newAcme(t)
	d.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "old", Type: "user"}}})
	types := func(parents ...string) Body {
		return PutEntityTypes{Items: []schema.EntityType{{ID: "user", Parents: parents}}}
	}
	d.must(types("team")) // another tenant's tree must not keep the cluster from changing a rule
	if !d.seen.Global {
		t.Error("the observer was not told")
	}
	d.idle(types("team"))
	d.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "old", Type: "user", Name: "Old"}}})
	d.must(archive("old"))
	d.must(unarchive("old"))
	d.refuse(schema.CodeInvalid, PutEntities{Account: "acme", Items: []schema.Entity{{ID: "new", Type: "user"}}})
	d.refuse(schema.CodeConflict, move("old", "o"))
}

func TestWhatACapabilityMeansDoesNotChange(t *testing.T) {
	d := newAcme(t)
	caps := func(items ...schema.Capability) Body { return PutCapabilities{Items: items} }
	d.must(caps(schema.Capability{ID: "images", Unit: "image"}, schema.Capability{ID: "eur", Unit: "EUR", Decimals: 18}))
	d.idle(caps(schema.Capability{ID: "images", Unit: "image"}, schema.Capability{ID: schema.CapUSD, Unit: "USD", Decimals: 9}))
	d.refuse(schema.CodeConflict, caps(schema.Capability{ID: "images", Unit: "picture"}))
	d.refuse(schema.CodeConflict, caps(schema.Capability{ID: "new", Unit: "x"}, schema.Capability{ID: "images", Unit: "image", Decimals: 1}))
	d.refuse(schema.CodeConflict, caps(schema.Capability{ID: schema.CapTokens, Unit: "token", Decimals: 1}))
}

func TestTypesAndCapabilitiesHaveALimitOfTheirNumber(t *testing.T) {
	d := newDesk(t)
	for i := range 3 {
		var types []schema.EntityType
		var caps []schema.Capability
		for j := range 400 {
			types = append(types, schema.EntityType{ID: fmt.Sprintf("t%d-%d", i, j)})
			caps = append(caps, schema.Capability{ID: fmt.Sprintf("c%d-%d", i, j), Unit: "x"})
		}
		if i < 2 {
			d.must(PutEntityTypes{Items: types})
			d.must(PutCapabilities{Items: caps})
			continue
		}
		err := d.refuse(schema.CodeConflict, PutEntityTypes{Items: types})
		wantNumbers(t, err, map[string]int64{"limit": schema.MaxEntityTypes, "have": 800, "requested": 400})
		d.refuse(schema.CodeConflict, PutCapabilities{Items: caps})
	}
}

func TestRowsWalkTheTreeParentsFirst(t *testing.T) {
	d := newAcme(t)
	d.must(put(ok2("c", "team", "a"), ok2("bob", "user", "b")))
	for _, e := range []string{"alice", "c", "b", "a", "o", "acme", "bob"} {
		d.must(assign(e, "tokens", 10))
	}
	d.must(assign("a", "requests", 5, every(schema.EveryNever)))
	rows := func(root string, depth int) (out []string) {
		d.rows(RowQuery{Account: "acme", Root: root, Depth: depth, Now: d.now}, func() { out = nil }, func(r TreeRow) {
			out = append(out, fmt.Sprintf("%s/%d/%s", r.Entity.ID, r.Depth, r.Assignment.Capability))
			if r.Start > d.now || r.End <= d.now || r.Budget.Limit != r.Assignment.Limit || r.Budget.Key.Start != r.Start {
				t.Errorf("row %+v", r)
			}
		})
		return out
	}
	all := []string{"acme/1/tokens", "o/2/tokens", "a/4/tokens", "a/4/requests", "alice/5/tokens", "c/5/tokens", "b/4/tokens", "bob/5/tokens"}
	for _, c := range []struct {
		root  string
		depth int
		want  []string
	}{
		{"", 0, all},
		{"", 100, all},
		{"", 1, all[:1]},
		{"", 4, []string{"acme/1/tokens", "o/2/tokens", "a/4/tokens", "a/4/requests", "b/4/tokens"}},
		{"a", 0, all[2:6]},
		{"a", 1, all[2:4]},
		{"nobody", 0, nil},
	} {
		if diff := cmp.Diff(c.want, rows(c.root, c.depth)); diff != "" {
			t.Errorf("rows of %q, depth %d (-want +got):\n%s", c.root, c.depth, diff)
		}
	}
	d.must(archive("a"))
	if diff := cmp.Diff(slices.Concat(all[:2], all[6:]), rows("", 0)); diff != "" {
		t.Errorf("rows without what is archived (-want +got):\n%s", diff)
	}
}

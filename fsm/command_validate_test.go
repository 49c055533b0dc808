package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// Every fault of an item is reported under its index, and nothing is stored.
func TestInvalidItemsNameTheirField(t *testing.T) {
	d := newAcme(t)
	ents := func(items ...schema.Entity) Body { return PutEntities{Account: "acme", Items: items} }
	ok := schema.Entity{ID: "bob", Type: "user", Parent: "a"}
	deep := make([]schema.Entity, 0, schema.MaxDepth)
	for i := range schema.MaxDepth {
		e := schema.Entity{ID: fmt.Sprintf("t%02d", i), Type: "user", Parent: fmt.Sprintf("t%02d", i-1)}
		if i == 0 {
			e.Parent = "acme"
		}
		deep = append(deep, e)
	}
	many := make([]schema.Entity, schema.MaxBulk+1)
	metadata := func(m map[string]string) Body {
		return ents(schema.Entity{ID: "bob", Type: "user", Metadata: m})
	}
	tooMany := map[string]string{}
	for i := range schema.MaxMetadataPairs + 1 {
		tooMany[fmt.Sprint(i)] = ""
	}
	with := func(edit func(*AssignmentPut)) Body { return assign("a", "tokens", 10, edit) }
	for _, c := range []struct {
		name string
		body Body
		want string
	}{
		{"account id", PutAccount{ID: "a/b"}, "account"},
		{"account name", PutAccount{ID: "x", Name: strings.Repeat("n", schema.MaxNameBytes+1)}, "name"},

		{"no types", PutEntityTypes{}, "entity_types"},
		{"type id", PutEntityTypes{Items: []schema.EntityType{{ID: "x"}, {ID: " "}}}, "entity_types[1].id"},
		{"type name", PutEntityTypes{Items: []schema.EntityType{{ID: "x", Name: "a\tb"}}}, "entity_types[0].name"},
		{"type twice", PutEntityTypes{Items: []schema.EntityType{{ID: "x"}, {ID: "x"}}}, "entity_types[1].id"},
		{"built-in type", PutEntityTypes{Items: []schema.EntityType{{ID: schema.TypeAccount}}}, "entity_types[0].id"},
		{"unknown parent type", PutEntityTypes{Items: []schema.EntityType{{ID: "x", Parents: []string{"org", "nope"}}}}, "entity_types[0].parents[1]"},
		{"parent type twice", PutEntityTypes{Items: []schema.EntityType{{ID: "x", Parents: []string{"x", "x"}}}}, "entity_types[0].parents[1]"},
		{"too many parents", PutEntityTypes{Items: []schema.EntityType{{ID: "x", Parents: make([]string, schema.MaxParents+1)}}}, "entity_types[0].parents"},

		{"no capabilities", PutCapabilities{}, "capabilities"},
		{"capability id", PutCapabilities{Items: []schema.Capability{{ID: "", Unit: "x"}}}, "capabilities[0].id"},
		{"capability twice", PutCapabilities{Items: []schema.Capability{{ID: "x", Unit: "x"}, {ID: "x", Unit: "x"}}}, "capabilities[1].id"},
		{"unit", PutCapabilities{Items: []schema.Capability{{ID: "x"}}}, "capabilities[0].unit"},
		{"decimals", PutCapabilities{Items: []schema.Capability{{ID: "x", Unit: "x", Decimals: 19}}}, "capabilities[0].decimals"},

		{"no entities", ents(), "entities"},
		{"too many entities", ents(many...), "entities"},
		{"entity id", ents(ok, schema.Entity{ID: "a/b", Type: "user"}), "entities[1].id"},
		{"entity twice", ents(ok, ok), "entities[1].id"},
		{"entity name", ents(ok, schema.Entity{ID: "carl", Type: "user", Name: "\x00"}), "entities[1].name"},
		{"entity name not UTF-8", ents(schema.Entity{ID: "carl", Type: "user", Name: "\xff"}), "entities[0].name"},
		{"no type", ents(schema.Entity{ID: "carl"}), "entities[0].type"},
		{"no type of one that exists", ents(schema.Entity{ID: "alice"}), "entities[0].type"},
		{"unknown type", ents(ok, ok2("x", "robot", "a")), "entities[1].type"},
		{"the root's type", ents(ok2("x", schema.TypeAccount, "a")), "entities[0].type"},
		{"unknown parent", ents(ok, ok2("x", "user", "nobody")), "entities[1].parent"},
		{"own parent", ents(ok2("x", "user", "x")), "entities[0].parent"},
		{"parent of a type not allowed", ents(ok2("x", "project", "a")), "entities[0].parent"},
		{"parent in the call of a type not allowed", ents(ok2("x", "project", "y"), ok2("y", "user", "a")), "entities[0].parent"},
		{"a cycle in the call", ents(ok2("x", "user", "y"), ok2("y", "user", "x")), "entities[0].parent"},
		{"level 33", ents(deep...), "entities[31].parent"},
		{"metadata pairs", metadata(tooMany), "entities[0].metadata"},
		{"metadata bytes", metadata(map[string]string{"k": strings.Repeat("v", schema.MaxMetadataBytes)}), "entities[0].metadata"},
		{"metadata key", metadata(map[string]string{"": "v"}), "entities[0].metadata"},
		{"metadata text", metadata(map[string]string{"k": "\x1b[0m"}), "entities[0].metadata"},

		{"no assignments", PutAssignments{Account: "acme"}, "assignments"},
		{"assignment entity", with(func(a *AssignmentPut) { a.Assignment.Entity = "nobody" }), "assignments[0].entity"},
		{"assignment id", with(func(a *AssignmentPut) { a.Assignment.ID = "" }), "assignments[0].id"},
		{"assignment capability", with(func(a *AssignmentPut) { a.Assignment.Capability = "nothing" }), "assignments[0].capability"},
		{"limit below 0", with(func(a *AssignmentPut) { a.Assignment.Limit = -1 }), "assignments[0].limit"},
		{"limit above 10^18", with(func(a *AssignmentPut) { a.Assignment.Limit = schema.MaxAmount + 1 }), "assignments[0].limit"},
		{"cadence", with(func(a *AssignmentPut) { a.Assignment.Cadence.Every = "" }), "assignments[0].cadence.every"},
		{"timezone", with(func(a *AssignmentPut) { a.Assignment.Cadence.Timezone = "CET/Paris" }), "assignments[0].cadence.timezone"},
		{"enforcement", with(func(a *AssignmentPut) { a.Assignment.Enforcement = "firm" }), "assignments[0].enforcement"},
		{"mode", with(func(a *AssignmentPut) { a.Assignment.Mode = "share" }), "assignments[0].mode"},
		{"allocated without a limit", with(func(a *AssignmentPut) { allocated(a); unlimited(a) }), "assignments[0].limit"},
		{"scope too long", with(scoped("1", "2", "3", "4", "5", "6", "7", "8", "9")), "assignments[0].scope"},
		{"scope with an id twice", with(scoped("x", "y", "x")), "assignments[0].scope"},
		{"scope with no id", with(scoped("x", "y z")), "assignments[0].scope"},
		{"scope with the entity", with(scoped("a")), "assignments[0].scope"},
		{"backfill with scope", with(func(a *AssignmentPut) { backfilled(a); scoped("x")(a); every(schema.EveryNever)(a) }), "assignments[0].backfill"},
		{"threshold 0", with(thresholds(0, 50)), "assignments[0].alert_thresholds"},
		{"threshold 1001", with(thresholds(50, 1001)), "assignments[0].alert_thresholds"},
		{"thresholds descending", with(thresholds(80, 50)), "assignments[0].alert_thresholds"},
		{"threshold twice", with(thresholds(50, 50)), "assignments[0].alert_thresholds"},
		{"too many thresholds", with(thresholds(make([]int, schema.MaxThresholds+1)...)), "assignments[0].alert_thresholds"},
		{"identity twice", PutAssignments{Account: "acme", Items: append(
			assign("a", "tokens", 1, scoped("x", "y")).Items,
			assign("a", "tokens", 2, scoped("y", "x"), func(a *AssignmentPut) { a.Assignment.Cadence.Timezone = "UTC" }).Items...)}, "assignments[1]"},

		{"token id", PutToken{schema.Token{Role: schema.RoleRoot, Digest: [32]byte{1}}}, "id"},
		{"token name", PutToken{schema.Token{ID: "t", Name: "\n", Role: schema.RoleRoot, Digest: [32]byte{1}}}, "name"},
		{"token role", PutToken{schema.Token{ID: "t", Role: "god", Digest: [32]byte{1}}}, "role"},
		{"token account", PutToken{schema.Token{ID: "t", Role: schema.RoleRoot, Account: "nope", Digest: [32]byte{1}}}, "account"},
		{"token digest", PutToken{schema.Token{ID: "t", Role: schema.RoleRoot}}, "digest"},
		{"token expired", PutToken{schema.Token{ID: "t", Role: schema.RoleRoot, Digest: [32]byte{1}, ExpiresAt: testNow}}, "expires_at"},

		{"move to an unknown parent", MoveEntity{Account: "acme", ID: "alice", Parent: "nobody"}, "parent"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := d.refuse(schema.CodeInvalid, c.body)
			if got := fieldsOf(err); len(got) == 0 || got[0] != c.want {
				t.Errorf("fields %v, want %s first: %v", got, c.want, err)
			}
			checkMessage(t, err)
		})
	}
}

func ok2(id, typ, parent string) schema.Entity {
	return schema.Entity{ID: id, Type: typ, Parent: parent}
}

func thresholds(percent ...int) func(*AssignmentPut) {
	return func(a *AssignmentPut) { a.Assignment.Thresholds = percent }
}

func TestEveryFaultOfABulkIsReportedUpToABound(t *testing.T) {
	d := newAcme(t)
	items := make([]schema.Entity, 200)
	for i := range items {
		items[i] = schema.Entity{ID: fmt.Sprintf("e%d", i), Type: "robot"}
	}
	err := d.refuse(schema.CodeInvalid, PutEntities{Account: "acme", Items: items})
	if len(err.Fields) != schema.MaxFieldErrors || !strings.Contains(err.Message, "There are 199 more errors.") {
		t.Errorf("%d fields: %s", len(err.Fields), err.Message)
	}
}

func TestWhatIsNotThereIsNotFound(t *testing.T) {
	d := newAcme(t)
	for _, body := range []Body{
		FreezeAccount{ID: "nope", Frozen: true},
		PutEntities{Account: "nope", Items: []schema.Entity{{ID: "x", Type: "user"}}},
		ArchiveEntity{Account: "nope", ID: "x"},
		ArchiveEntity{Account: "acme", ID: "nobody", Archived: true},
		MoveEntity{Account: "acme", ID: "nobody", Parent: "a"},
		MoveEntity{Account: "nope", ID: "alice", Parent: "a"},
		PutAssignments{Account: "nope", Items: assign("a", "tokens", 1).Items},
		DeleteAssignment{Account: "acme", ID: "asg_x"},
		DeleteAssignment{Account: "nope", ID: "asg_x"},
		DeleteToken{ID: "tok_x"},
	} {
		d.refuse(schema.CodeNotFound, body)
	}
}

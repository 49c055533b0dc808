package routetest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	diff "github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

const acmeEntities = "/v1/accounts/acme/entities"

// syncRig has the customers globex, with sales (ada, bo) and ops (cy), and initech, with lab (dan).
type syncRig struct {
	*admintest.Plane
	t *testing.T
}

func newSyncRig(t *testing.T) syncRig {
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"},{"id":"team"},{"id":"user","parents":["team"]}]}`)
	p.Must("PUT", acmeEntities, `{"entities":[
		{"id":"globex","type":"customer"},{"id":"sales","type":"team","parent":"globex"},{"id":"ops","type":"team","parent":"globex"},
		{"id":"ada","type":"user","parent":"sales","name":"Ada","metadata":{"cost_center":"7","desk":"1"},"observe":false},
		{"id":"bo","type":"user","parent":"sales"},{"id":"cy","type":"user","parent":"ops"},
		{"id":"initech","type":"customer"},{"id":"lab","type":"team","parent":"initech"},{"id":"dan","type":"user","parent":"lab"}]}`)
	return syncRig{p, t}
}

// state returns the account's entities, and the number of the last change on the audit trail.
func (r syncRig) state() (tree map[string]schema.Entity, audited uint64) {
	tree = map[string]schema.Entity{}
	r.Machine.EachEntity(fsm.EntityQuery{Account: "acme"}, func(_ *fsm.View, e *schema.Entity) bool {
		tree[e.ID] = *e
		return true
	})
	last, _, err := r.Machine.ListAudit(fsm.AuditFilter{Outcome: schema.OutcomeOK}, 0, 1)
	if err != nil {
		r.t.Fatal(err)
	}
	return tree, last[0].Seq
}

// inert makes a request that must change nothing.
func (r syncRig) inert(token, under, body string) admintest.Reply {
	r.t.Helper()
	before, audited := r.state()
	reply := r.Call(token, "POST", acmeEntities+"/"+under+"/sync", body)
	after, auditedAfter := r.state()
	if d := diff.Diff(before, after); d != "" || audited != auditedAfter {
		r.t.Fatalf("%s gets %s, and has %d audit entries and these changes:\n%s", body, reply.Body, auditedAfter-audited, d)
	}
	return reply
}

// refused checks that a sync and its dry run fail alike. Each word is in the message, or is the field at fault.
func (r syncRig) refused(token, under, fields string, status int, words ...string) (detail string) {
	r.t.Helper()
	for _, dry := range []string{"true", "false"} {
		reply := r.inert(token, under, `{"dry_run":`+dry+`,`+fields+`}`)
		detail, _ = reply.JSON["detail"].(string)
		lacks := func(word string) bool { return !strings.Contains(detail, word) && word != reply.Field() }
		if reply.Status != status || slices.ContainsFunc(words, lacks) {
			r.t.Errorf("%s with dry_run %s: %d %s; want %d with %q", fields, dry, reply.Status, reply.Body, status, words)
		}
	}
	return detail
}

func (r syncRig) sync(under, fields string) client.SyncChanges {
	r.t.Helper()
	return admintest.Decoded[client.SyncChanges](r.t, r.Must("POST", acmeEntities+"/"+under+"/sync", "{"+fields+"}").Body)
}

func isBelow(tree map[string]schema.Entity, id, top string) bool {
	for id != "" && tree[id].Parent != top {
		id = tree[id].Parent
	}
	return id != ""
}

// randomList returns a tree below an entity, in any order. Its ids come from a set that all customers share.
func randomList(dice *rand.Rand, under string) (rows []client.SyncEntity) {
	parents := []string{under}
	for _, n := range dice.Perm(16)[:1+dice.IntN(12)] {
		row := client.SyncEntity{ID: fmt.Sprint("t", n), Type: "team", Parent: parents[dice.IntN(len(parents))]}
		if dice.IntN(2) == 0 {
			row.Name = new([]string{"", "a", "b"}[dice.IntN(3)])
		}
		if dice.IntN(3) == 0 {
			row.Metadata = map[string]string{fmt.Sprint("k", dice.IntN(2)): []string{"", "x", "y"}[dice.IntN(3)]}
		}
		rows = append(rows, row)
		parents = append(parents, row.ID)
	}
	dice.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	return rows
}

// expectSync returns the tree that a sync must leave, and what it must report.
func expectSync(before map[string]schema.Entity, under string, s client.Sync) (map[string]schema.Entity, client.SyncChanges) {
	tree, listed := maps.Clone(before), map[string]bool{}
	for _, row := range s.Entities {
		old := before[row.ID]
		e := schema.Entity{ID: row.ID, Parent: row.Parent, Name: *cmp.Or(row.Name, &old.Name), Metadata: map[string]string{}}
		maps.Copy(e.Metadata, old.Metadata)
		maps.Copy(e.Metadata, row.Metadata)
		maps.DeleteFunc(e.Metadata, func(_, value string) bool { return value == "" })
		tree[row.ID] = e
		listed[row.ID] = true
	}
	var c client.SyncChanges
	for _, id := range slices.Sorted(maps.Keys(tree)) {
		note := func(list *[]string, applies bool) {
			if applies {
				*list = append(*list, id)
			}
		}
		old, existed := before[id]
		e := tree[id]
		isMissing := !listed[id] && !e.Archived && isBelow(tree, id, under)
		isSame := old.Name == e.Name && maps.Equal(old.Metadata, e.Metadata)
		note(&c.Created, !existed)
		note(&c.Updated, existed && !isSame)
		note(&c.Moved, existed && old.Parent != e.Parent)
		note(&c.Restored, old.Archived && listed[id])
		note(&c.Archived, isMissing && s.ArchiveMissing)
		note(&c.Missing, isMissing && !s.ArchiveMissing)
		e.Archived = e.Archived || slices.Contains(c.Archived, id)
		tree[id] = e
	}
	return tree, c
}

func TestAfterASyncTheTreeEqualsTheList(t *testing.T) {
	t.Parallel()
	for seed := range uint64(suite.Size(3, 60)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, dice := newSyncRig(t), rand.New(rand.NewPCG(seed, 0))
			for range 40 {
				r.randomSync(dice)
			}
		})
	}
}

func (r syncRig) randomSync(dice *rand.Rand) {
	r.Call(r.Root, "POST", fmt.Sprintf("%s/t%d/%s", acmeEntities, dice.IntN(16), []string{"archive", "unarchive"}[dice.IntN(2)]), "")
	under := []string{"globex", "initech"}[dice.IntN(2)]
	s := client.Sync{Entities: randomList(dice, under), ArchiveMissing: dice.IntN(2) == 0}
	s.RestoreArchived = dice.IntN(6) > 0
	s.TakeFromOthers = dice.IntN(6) > 0
	before, _ := r.state()
	wantTree, want := expectSync(before, under, s)
	body := string(admintest.MustJSON(r.t, s))

	takes := slices.ContainsFunc(want.Moved, func(id string) bool { return !isBelow(before, id, under) })
	var unasked []string
	if takes && !s.TakeFromOthers {
		unasked = append(unasked, "take_from_others")
	}
	if len(want.Restored) > 0 && !s.RestoreArchived {
		unasked = append(unasked, "restore_archived", want.Restored[0])
	}
	if len(unasked) > 0 {
		r.refused(r.Root, under, body[1:len(body)-1], 409, unasked...)
		return
	}

	dry := r.inert(r.Root, under, `{"dry_run":true,`+body[1:])
	run := r.Must("POST", acmeEntities+"/"+under+"/sync", body)
	got := admintest.Decoded[client.SyncChanges](r.t, run.Body)
	if string(dry.Body) != string(run.Body) || fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Fatalf("%s\ndry run: %s\nrun: %s\nwant: %+v", body, dry.Body, run.Body, want)
	}
	after, _ := r.state()
	brief := func(e schema.Entity) string {
		return fmt.Sprint(e.Parent, " ", e.Name, " ", e.Metadata, " ", e.Archived)
	}
	if !maps.EqualFunc(after, wantTree, func(a, b schema.Entity) bool { return brief(a) == brief(b) }) {
		r.t.Fatalf("%s leaves\n%v\nwant\n%v", body, after, wantTree)
	}
	for id, e := range after { // or nothing could restore it
		isHeldFromAbove := e.Archived && e.ArchivedBy != id
		if isHeldFromAbove && e.ArchivedBy != after[e.Parent].ArchivedBy {
			r.t.Fatalf("%s leaves %s archived along with %s, and its parent as %+v", body, id, e.ArchivedBy, after[e.Parent])
		}
	}

	repeat := func() (entries uint64) {
		index, _ := r.Machine.Applied()
		again := admintest.Decoded[client.SyncChanges](r.t, r.inert(r.Root, under, body).Body)
		if fmt.Sprint(again) != fmt.Sprint(client.SyncChanges{Missing: want.Missing}) {
			r.t.Fatalf("%s again: %+v", body, again)
		}
		later, _ := r.Machine.Applied()
		return later - index
	}
	first := repeat() // it may count the audit entry of an earlier refusal, which is written in the background
	if first > 0 && repeat() > 0 {
		r.t.Fatalf("%s writes to the log each time", body)
	}
}

func TestASyncWithOneBadRowWritesNothing(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t)
	key := r.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"ada"}`).JSON["id"].(string)
	r.refused(r.Root, "globex", `"entities":[],"archive_missing":true`, 400, "entities")
	r.refused(r.Root, "nobody", `"entities":[{"id":"x","type":"team"}]`, 404)
	r.refused(r.Root, "globex", `"entities":[{"id":"ada"}],"archive_missing":true`, 400, "entities[0].parent", "would be archived")
	r.refused(r.Root, "acme", `"entities":[{"id":"dan","parent":"ops"}]`, 409, "dan", "take_from_others")
	const good = `{"id":"a-team","type":"team"},{"id":"bo","parent":"a-team","name":"Bo"},`
	for _, c := range []struct {
		row    string
		status int
		words  string
	}{
		{`{"id":"bo"}`, 400, "is already used by item"},
		{`{"id":"globex"}`, 400, `Remove "globex" from the list. This sync can change only what is under "globex"`},
		{`{"id":"acme"}`, 400, `is not under "globex", so this sync cannot change it`},
		{`{"id":"` + key + `"}`, 400, "API key"},
		{`{"id":"x"}`, 400, "entities[2].type"},
		{`{"id":"x","type":"robot","parent":"bo"}`, 400, "entities[2].type"},
		{`{"id":"x y","type":"team","parent":"bo"}`, 400, "entities[2].id"},
		{`{"id":"x","type":"user","parent":"bo"}`, 400, "entities[2].parent"},
		{`{"id":"x","type":"user","parent":"lab"}`, 400, `neither in the list nor under "globex"`},
		{`{"id":"x","type":"team","parent":"` + key + `"}`, 400, "API key"},
		{`{"id":"sales","parent":"ada"}`, 400, "contain a loop"},
		{`{"id":"cy","parent":"bo"}`, 409, "cannot be moved under"},
		{`{"id":"cy","type":"team"}`, 409, "a type cannot be changed"},
		{`{"id":"cy","archived":true}`, 400, "archived"},
	} {
		r.refused(r.Root, "globex", `"entities":[`+good+c.row+`]`, c.status, c.words)
	}
}

func TestASyncKeepsWhatARowDoesNotNameAndLeavesKeysToTheirEntities(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t)
	key := r.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"ada"}`).JSON["id"].(string)
	r.sync("globex", `"entities":[{"id":"ops"}],"archive_missing":true`)
	if tree, _ := r.state(); !tree[key].Archived {
		t.Error("the key of an archived user is not archived")
	}
	r.sync("globex", `"entities":[{"id":"ops"},{"id":"ada","parent":"ops","metadata":{"desk":""}}],"archive_missing":true,"restore_archived":true`)
	tree, _ := r.state()
	ada := tree["ada"]
	if ada.Name != "Ada" || fmt.Sprint(ada.Metadata) != "map[cost_center:7]" || ada.Observe != schema.SwitchEnforce || tree[key].Archived {
		t.Errorf("ada is %+v, and her key %+v", ada, tree[key])
	}
	actions := r.Must("GET", "/v1/audit?limit=3", "").Items("action")
	if want := []string{"entity.put", "entity.unarchive", "entity.move"}; !slices.Equal(actions, want) {
		t.Errorf("the audit trail ends with %v, want %v", actions, want)
	}
}

func TestASyncChecksAllocationsInTheTreeThatResults(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t)
	for _, b := range []string{dollarsOf("sales", 10, "cap"), dollarsOf("ops", 10, "cap"), dollarsOf("ada", 10, "allocated"), dollarsOf("cy", 8, "allocated")} {
		r.Must("PUT", allBudgets, b)
	}
	wantGuaranteed := func(team string, dollars int64) {
		t.Helper()
		pool := r.Assignment(team, "usd")
		r.Machine.View(func(v *fsm.View) {
			if _, given := v.Unallocated(&pool, v.Now()); given != pool.Limit/10*dollars || !pool.Guarantee {
				t.Errorf("%s has allocated %d of %d, with guarantee %v; want %d tenths", team, given, pool.Limit, pool.Guarantee, dollars)
			}
		})
	}
	r.refused(r.Root, "globex", `"entities":[{"id":"new","type":"team","parent":"ops"},{"id":"ada","parent":"new"}]`, 409, "left to set aside. Set aside less")
	r.sync("globex", `"entities":[{"id":"ada","parent":"ops"},{"id":"cy","parent":"sales"}]`)
	wantGuaranteed("sales", 8)
	r.sync("globex", `"entities":[{"id":"sales"},{"id":"ops"},{"id":"ada","parent":"sales"}],"archive_missing":true`)
	wantGuaranteed("sales", 10)
	r.refused(r.Root, "globex", `"entities":[{"id":"cy"}],"restore_archived":true`, 409, "left to set aside. Set aside less")

	r.Must("PUT", allBudgets, dollarsOf("lab", 10, "cap"))
	r.sync("initech", `"entities":[{"id":"cy","parent":"lab"}],"restore_archived":true,"take_from_others":true`)
	wantGuaranteed("lab", 8)
}

func TestASyncGivesDefaultsAndRestartsOnlyTheBudgetsOfWhoChangesCustomer(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t)
	r.Must("PUT", "/v1/accounts/acme/defaults/seats", `{"under":"initech","type":"user","budgets":[{"capability":"tokens","limit":5,"cadence":"day"}]}`)
	r.Must("PUT", allBudgets, dollarsOf("ada", 10, "cap"))
	r.Must("PUT", allBudgets, dollarsOf("bo", 10, "cap"))
	ada, bo := r.Assignment("ada", "usd"), r.Assignment("bo", "usd")
	rows := `[{"id":"sales","parent":"initech"},{"id":"ada","parent":"ops"},{"id":"eve","type":"user","parent":"sales"}]`
	r.sync("acme", `"take_from_others":true,"entities":`+rows)
	if r.Assignment("ada", "usd").Num != ada.Num || r.Assignment("bo", "usd").Num == bo.Num {
		t.Error("ada, who stays, must keep her budget; bo, who goes along, must get a new one")
	}
	if got := r.Assignment("eve", "tokens"); got.Limit != 5 {
		t.Errorf("the new user has %+v", got)
	}
}

func TestASyncNeedsWhatItsSingleWritesNeed(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t)
	r.Must("PUT", acmeEntities, `{"entities":[{"id":"ops","type":"team","observe":true}]}`)
	r.Must("POST", acmeEntities+"/dan/archive", "")
	view := r.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"globex","permissions":["entity:write"]}`).JSON["token"].(string)
	r.refused(view, "initech", `"entities":[{"id":"x","type":"team"}]`, 403)
	r.refused(view, "globex", `"entities":[{"id":"x","type":"team","parent":"ops"},{"id":"bo","parent":"x"}]`, 403, "not enforced")
	for _, flags := range []string{``, `,"take_from_others":true`, `,"take_from_others":true,"restore_archived":true`} {
		detail := r.refused(view, "globex", `"entities":[{"id":"dan","type":"team"}]`+flags, 403)
		for _, secret := range []string{"lab", "initech", "archived", "user"} {
			if strings.Contains(detail, secret) {
				t.Errorf("the view learns %q from: %s", secret, detail)
			}
		}
	}
	elsewhere := r.refused(view, "globex", `"entities":[{"id":"bo","parent":"lab"}]`, 400)
	if nowhere := r.refused(view, "globex", `"entities":[{"id":"bo","parent":"xyz"}]`, 400); strings.ReplaceAll(nowhere, "xyz", "lab") != elsewhere {
		t.Errorf("the view learns which parent exists: %s\n%s", elsewhere, nowhere)
	}
	admintest.WantStatus(t, "its own tree", r.Call(view, "POST", acmeEntities+"/globex/sync", `{"entities":[{"id":"cy","parent":"sales"}]}`), 200)

	r.Must("PUT", "/v1/accounts/acme/assignments/"+r.CreditBudget("bo")+"/credit-grants/g", `{"amount":5}`)
	r.refused(view, "globex", `"entities":[{"id":"sales"}],"archive_missing":true`, 403, "credits from your vendor")

	reader := r.TokenOf("acme", r.NewMember("acme", people.Grant{Role: people.Owner, Entity: "acme"}), "entity:read")
	r.refused(reader, "globex", `"entities":[{"id":"sales"}]`, 403)
}

func TestASyncComparesAgainAfterAnotherWrite(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t)
	r.Cluster.SetPropose(func() {
		r.Cluster.SetPropose(nil)
		r.Apply(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "eve", Type: "user", Parent: "sales"}}})
	})
	got := r.sync("sales", `"entities":[{"id":"ada"}],"archive_missing":true`)
	if want := []string{"bo", "eve"}; !slices.Equal(got.Archived, want) {
		t.Errorf("archived %v, want %v", got.Archived, want)
	}
}

func TestOneSyncTakesALargeCustomer(t *testing.T) {
	t.Parallel()
	r, users := newSyncRig(t), suite.Size(schema.MaxBulk+1, 20_000)
	if testing.Short() { // the race detector would outlast a request's deadline
		users = schema.MaxBulk + 1
	}
	for _, team := range []string{"sales", "ops"} {
		var s client.Sync
		for n := range users {
			s.Entities = append(s.Entities, client.SyncEntity{ID: fmt.Sprint("user-", n), Type: "user", Parent: team})
		}
		got := r.sync("globex", `"entities":`+string(admintest.MustJSON(t, s.Entities)))
		if changed := len(got.Created) + len(got.Moved); changed != users {
			t.Errorf("%d of %d users came to %s", changed, users, team)
		}
	}
}

func TestAWriteRefusesAStopThatItWouldIgnore(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t)
	r.Must("POST", acmeEntities+"/sales/archive", "")
	r.Must("PUT", "/v1/accounts/cold", `{"name":"Cold"}`)
	r.Must("POST", "/v1/accounts/cold/freeze", "")
	key := "/v1/accounts/acme/keys/" + r.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"cy"}`).JSON["id"].(string)
	user := func(id, fields string) string {
		return `{"entities":[{"id":"` + id + `","type":"user"` + fields + `}]}`
	}
	edit := func(how, body string) string {
		return `{"method":"PUT","path":"` + acmeEntities + `",` + how + `,"body":` + body + `}`
	}
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", acmeEntities, user("cy", `,"archived":true`), 409},
		{"PUT", acmeEntities, user("new", `,"parent":"ops","archived":true`), 409},
		{"PUT", acmeEntities, user("bo", `,"archived":false`), 409},
		{"PUT", acmeEntities, user("bo", `,"archived":true`), 200},
		{"PUT", acmeEntities, user("cy", `,"archived":false`), 200},
		{"POST", "/v1/edit", edit(`"only":["archived"]`, user("cy", `,"archived":true`)), 409},
		{"POST", "/v1/edit", edit(`"only":["archived"]`, user("bo", `,"archived":false`)), 409},
		{"POST", "/v1/edit", edit(`"from":`+user("cy", `,"archived":false`), user("cy", `,"archived":true`)), 409},
		{"POST", "/v1/edit", edit(`"from":`+user("bo", `,"archived":true`), user("bo", `,"archived":false`)), 409},
		{"POST", "/v1/edit", edit(`"from":`+user("bo", `,"archived":true`), user("bo", `,"archived":true,"name":"Bo"`)), 200},
		{"PUT", "/v1/accounts/acme", `{"name":"Acme","frozen":true}`, 409},
		{"PUT", "/v1/accounts/cold", `{"name":"Cold","frozen":true}`, 200},
		{"PUT", "/v1/accounts/cold", `{"name":"Cold"}`, 200},
		{"PUT", key, `{"status":"disabled"}`, 409},
		{"PUT", key, `{"status":"active"}`, 200},
		{"POST", "/v1/accounts/acme/keys", `{"name":"x","entity":"cy","status":"disabled"}`, 400},
	} {
		admintest.WantStatus(t, c.path+" "+c.body, r.Call(r.Root, c.method, c.path, c.body), c.status)
	}

	sdk, err := client.NewAdmin([]string{r.Server.URL}, r.Root)
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()
	stored, err := sdk.PutEntities(t.Context(), "acme", []client.Entity{{ID: "ada", Type: "user", Name: "Ada"}})
	if err != nil || !stored[0].Archived || !strings.Contains(fmt.Sprint(stored[0].Warnings), `To restore it, unarchive "sales"`) {
		t.Errorf("putting an archived user again from Go: %+v, %v", stored, err)
	}
	if _, err := sdk.PutEntities(t.Context(), "acme", []client.Entity{{ID: "cy", Type: "user", Archived: true}}); err == nil {
		t.Error("Archived: true from Go is ignored")
	}
	if _, err := sdk.PutAccount(t.Context(), client.Account{ID: "cold", Name: "Colder"}); err != nil {
		t.Errorf("renaming a frozen account from Go: %v", err)
	}
}

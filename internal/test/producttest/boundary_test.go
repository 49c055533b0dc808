package producttest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// orgOf has the projects of a company with two orgs.
var orgOf = map[string]string{"chatbot": "labs", "search": "labs", "shop": "retail"}

var projects = slices.Sorted(maps.Keys(orgOf))

// worker is somebody who has worked in every project, and has a key in each.
type worker struct {
	*employee
	keyAt map[string]client.Key
	child client.Key // of the key in chatbot

	// What the model expects: who keeps their role at each project, and what else holds.
	source      map[string]string // "hand", "custom", "scim" or "sso"; absent: they have no role
	endsAt      map[string]time.Time
	unconfirmed map[string]bool // the role from SSO has ended, and its keys wait for the next sign-in
	suspended   bool
}

// boundaryGame gives and takes roles in every way, by every kind of admin.
type boundaryGame struct {
	*office
	dice      *rand.Rand
	admins    map[string]*employee // by the entity that they manage
	workers   []*worker
	shared    client.Key
	directory string            // its token
	groups    map[string]string // the directory's ids, by project

	customAllowsKeys bool
	ssoGroup         map[string]string // the mapped group, by project
	steps            []string
}

func newBoundaryGame(t *testing.T, seed uint64) *boundaryGame {
	g := &boundaryGame{
		office: &office{install: newInstall(t, time.Date(2027, 3, 2, 1, 0, 0, 0, time.UTC), 0)}, dice: rand.New(rand.NewPCG(seed, 150)),
		admins: map[string]*employee{}, groups: map[string]string{}, ssoGroup: map[string]string{},
	}
	g.do("PUT "+officePath, object{"name": "Office"})
	g.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "org"}, {"id": "project"}}})
	entities := []object{{"id": "labs", "type": "org"}, {"id": "retail", "type": "org"}}
	var mappings []object
	for _, project := range projects {
		entities = append(entities, object{"id": project, "type": "project", "parent": orgOf[project]})
		mappings = append(mappings, object{"group": project, "role": "member", "entity": project})
		g.ssoGroup[project] = project
	}
	g.put("/entities", object{"entities": entities})
	g.setCustomRole(true)
	g.putProvider()
	g.directory = decoded[client.Directory](g.put("/scim", object{"roles": mappings})).Token
	for place, role := range map[string]string{"office": "owner", "labs": "org_admin", "retail": "org_admin", "chatbot": "project_admin", "shop": "project_admin"} {
		g.admins[place] = g.hire(role, place)
	}
	for _, project := range projects {
		g.groups[project] = decoded[struct{ ID string }](g.scim("POST /Groups", object{"schemas": []string{scimCore + "Group"}, "displayName": project})).ID
	}
	g.shared = decoded[client.Key](g.as(g.admins["chatbot"], "POST /keys", object{"name": "app", "entity": "chatbot"}))
	g.workers = []*worker{g.newWorker(), g.newWorker()}
	return g
}

const scimCore = "urn:ietf:params:scim:schemas:core:2.0:"

func (g *boundaryGame) scim(request string, body object) httpReply {
	method, target, _ := strings.Cut(request, " ")
	return g.expect(httpCall{method: method, target: "/scim/v2" + target, body: body, token: g.directory})
}

func (g *boundaryGame) newWorker() *worker {
	w := &worker{
		employee: &employee{email: fmt.Sprintf("w%d@office.test", len(g.staff))}, keyAt: map[string]client.Key{},
		source: map[string]string{}, endsAt: map[string]time.Time{}, unconfirmed: map[string]bool{},
	}
	g.staff = append(g.staff, w.employee)
	for _, project := range projects {
		w.source[project] = "hand"
	}
	m := decoded[client.Member](g.do("POST "+officePath+"/members", object{"email": w.email, "roles": w.rolesByHand()}))
	accept := object{"token": path.Base(m.Invitation.Link), "password": "correct horse battery staple"}
	w.id, w.session = m.ID, g.expect(httpCall{method: "POST", target: "/v1/invitations/accept", body: accept, cookies: []*http.Cookie{}}).cookies
	adopt := object{"op": "replace", "path": "externalId", "value": w.email}
	g.scim("PATCH /Users/"+w.id, object{"schemas": []string{"urn:ietf:params:scim:api:messages:2.0:PatchOp"}, "Operations": []object{adopt}})
	for _, project := range projects {
		w.keyAt[project] = decoded[client.Key](g.as(w.employee, "POST /keys", object{"name": "own", "entity": project}))
	}
	child := httpCall{plane: holderPlane, method: "POST", target: client.HolderPrefix + "keys", token: w.keyAt["chatbot"].Secret, body: object{"name": "run", "ttl_ms": 86_400_000}}
	w.child = decoded[client.Key](g.expect(child))
	return w
}

func (w *worker) rolesByHand() (roles []object) {
	for _, project := range projects {
		if role := map[string]string{"hand": "member", "custom": "contractor"}[w.source[project]]; role != "" {
			roles = append(roles, object{"role": role, "entity": project})
		}
	}
	return append([]object{}, roles...)
}

func (g *boundaryGame) setCustomRole(allowsKeys bool) {
	g.customAllowsKeys = allowsKeys
	permission := map[bool]string{true: "key:own", false: "request:write"}[allowsKeys]
	g.put("/roles/contractor", object{"name": "Contractor", "tier": "project", "permissions": []string{permission}})
}

// commit writes what the routes of SSO would, which need an identity provider on the network.
func (g *boundaryGame) commit(c people.Command) {
	must(0, g.node.propose(g.t.Context(), people.Body(c)))
}

// The provider's groups give a role of their own, so that the model need not say which of two sources keeps a role.
func (g *boundaryGame) putProvider() {
	g.put("/roles/by_sso", object{"name": "By SSO", "tier": "project", "permissions": []string{"key:own"}})
	p := people.Provider{Account: "office", ID: "idp", Issuer: "https://idp.test", Domains: []string{"office.test"}}
	for _, project := range projects {
		if group := g.ssoGroup[project]; group != "" {
			p.Roles = append(p.Roles, people.GroupRole{Group: group, Role: "by_sso", Entity: project})
		}
	}
	g.commit(people.PutProvider{By: people.Cluster, Provider: p})
}

func (g *boundaryGame) signInBySSO(w *worker, groups []string, tooMany bool) {
	var digest [32]byte
	id := ulid.Make()
	copy(digest[:], id[:])
	ends := time.Now().Add(time.Minute).UnixMilli()
	g.commit(people.SignInOIDC{
		Account: "office", Provider: "idp", Identity: people.Identity{Issuer: "https://idp.test", Subject: w.email}, Email: w.email, Groups: groups, Told: true,
		TooManyGroups: tooMany, Ceremony: people.Ceremony{Digest: digest, EndsAt: ends}, Session: people.Session{Digest: digest, ID: "ses_" + id.String(), ExpiresAt: ends},
	})
}

func manages(place, project string) bool {
	return place == "office" || place == project || place == orgOf[project]
}

// adminOf returns the place of one of the admins who manage a project.
func (g *boundaryGame) adminOf(project string) string {
	places := slices.DeleteFunc(slices.Sorted(maps.Keys(g.admins)), func(place string) bool { return !manages(place, project) })
	return places[g.dice.IntN(len(places))]
}

func (g *boundaryGame) must(r httpReply) httpReply {
	if !r.ok() {
		g.t.Fatalf("%d %s, after: %s", r.status, r.body, strings.Join(g.steps, "; "))
	}
	return r
}

// step makes one change, and has the model follow.
func (g *boundaryGame) step() {
	at := g.dice.IntN(len(g.workers))
	w, project := g.workers[at], projects[g.dice.IntN(len(projects))]
	place := g.adminOf(project)
	admin, member := g.admins[place], "/members/"+w.id
	say := func(what string) {
		g.steps = append(g.steps, fmt.Sprintf("%s %s %s at %s", place, what, w.email, project))
	}
	switch has, kind := w.source[project], g.dice.IntN(10); {
	case kind == 0:
		say("removes")
		g.remove(at, place)
	case kind == 1:
		say("changes the custom role for")
		g.setCustomRole(!g.customAllowsKeys)
	case kind == 2:
		say("edits the mapping for")
		g.ssoGroup[project] = []string{"", project, "other-" + project}[g.dice.IntN(3)]
		g.editMapping(project)
	case kind == 3 && !w.suspended:
		say("has SSO sign in")
		g.followSSO(w)
	case kind == 4:
		say("suspends or resumes")
		g.must(g.as(g.admins["office"], "POST "+member+map[bool]string{false: "/suspend", true: "/resume"}[w.suspended], nil))
		if w.suspended = !w.suspended; !w.suspended {
			time.Sleep(time.Second)
			credentials := object{"email": w.email, "password": "correct horse battery staple"}
			w.session = g.expect(httpCall{method: "POST", target: "/v1/session", body: credentials, cookies: []*http.Cookie{}}).cookies
		}
	case has == "scim" || has == "" && kind == 5:
		say("has the directory change")
		operation := object{"op": map[string]string{"": "add", "scim": "remove"}[has], "path": "members", "value": []object{{"value": w.id}}}
		g.scim("PATCH /Groups/"+g.groups[project], object{"schemas": []string{"urn:ietf:params:scim:api:messages:2.0:PatchOp"}, "Operations": []object{operation}})
		w.source[project] = map[string]string{"": "scim"}[has]
	case has == "" && kind == 6 && w.hasRole():
		say("lends a role to")
		w.source[project], w.endsAt[project] = "hand", time.Now().Add(time.Minute)
		g.must(g.as(admin, "POST /members", object{"email": w.email, "roles": []object{{"role": "member", "entity": project}}, "ends_at": w.endsAt[project]}))
	case has == "":
		say("gives a role to")
		w.source[project] = []string{"hand", "custom"}[g.dice.IntN(2)]
		role := map[string]string{"hand": "member", "custom": "contractor"}[w.source[project]]
		g.must(g.as(admin, "POST /members", object{"email": w.email, "roles": []object{{"role": role, "entity": project}}}))
	case has != "sso":
		say("takes the role of")
		w.source[project] = ""
		delete(w.endsAt, project)
		own := slices.DeleteFunc(w.rolesByHand(), func(role object) bool { return !manages(place, role["entity"].(string)) })
		g.must(g.as(admin, "PUT "+member+"/roles", object{"roles": own}))
	}
	time.Sleep(25 * time.Second)
	for _, w := range g.workers {
		for project, ends := range w.endsAt {
			if time.Now().After(ends) {
				w.source[project] = ""
				delete(w.endsAt, project)
			}
		}
	}
}

func (w *worker) hasRole() bool {
	return slices.ContainsFunc(projects, func(project string) bool { return w.source[project] != "" })
}

// editMapping saves the provider after the group of a project has changed, or has not.
func (g *boundaryGame) editMapping(project string) {
	var before string
	g.node.machine.View(func(v *fsm.View) {
		for _, r := range people.Of(v).Provider("office", "idp").Roles {
			if r.Entity == project {
				before = r.Group
			}
		}
	})
	g.putProvider()
	for _, w := range g.workers {
		hadRole := w.source[project] == "sso"
		if hadRole && before != g.ssoGroup[project] {
			w.source[project], w.unconfirmed[project] = "", true
		}
		w.unconfirmed[project] = w.unconfirmed[project] && g.ssoGroup[project] != ""
	}
}

// followSSO signs somebody in with some groups, or with the marker for too many.
func (g *boundaryGame) followSSO(w *worker) {
	tooMany := g.dice.IntN(4) == 0
	var groups []string
	for _, project := range projects {
		hadRole := w.source[project] == "sso"
		w.unconfirmed[project] = tooMany && (hadRole || w.unconfirmed[project])
		if hadRole {
			w.source[project] = ""
		}
		if !tooMany && w.source[project] == "" && g.ssoGroup[project] != "" && g.dice.IntN(3) > 0 {
			groups, w.source[project] = append(groups, g.ssoGroup[project]), "sso"
		}
	}
	g.signInBySSO(w, groups, tooMany)
}

// remove has an admin choose Remove. Only one who manages all of a worker's roles ends the membership.
func (g *boundaryGame) remove(at int, place string) {
	w := g.workers[at]
	var own []string
	hasOthers, ownsGroupRole := false, false
	for _, project := range projects {
		switch source := w.source[project]; {
		case !manages(place, project):
			hasOthers = hasOthers || source != "" || w.unconfirmed[project]
		case source != "":
			own, ownsGroupRole = append(own, project), ownsGroupRole || source == "scim" || source == "sso"
		}
	}
	mayEndAll := !hasOthers && (place == "office" || len(own) > 0 && !w.suspended)
	want := map[bool]int{true: http.StatusNoContent, false: http.StatusForbidden}[mayEndAll]
	if hasOthers && len(own) > 0 {
		want = map[bool]int{true: http.StatusConflict, false: http.StatusOK}[ownsGroupRole]
	}
	r := g.as(g.admins[place], "DELETE /members/"+w.id, nil)
	namesOtherPlace := slices.ContainsFunc(projects, func(p string) bool { return !manages(place, p) && strings.Contains(string(r.body), p) })
	if r.status != want || namesOtherPlace || want == http.StatusOK && !strings.Contains(string(r.body), "keeps their other access") {
		g.t.Errorf("the removal should get %d, and gets %d %s", want, r.status, r.body)
	}
	switch want {
	case http.StatusNoContent:
		for _, k := range w.keyAt {
			g.wantCode("a removed member's key", k, client.CodeKeyDisabled)
		}
		g.workers[at] = g.newWorker()
	case http.StatusOK:
		for _, project := range own {
			w.source[project] = ""
			delete(w.endsAt, project)
		}
	}
}

// judge makes a call with each key.
func (g *boundaryGame) judge() {
	g.wantCode("the shared key", g.shared, "")
	for _, w := range g.workers {
		roles := map[string]bool{}
		for _, held := range decoded[client.Member](g.do("GET "+officePath+"/members/"+w.id, nil)).Roles {
			roles[held.Entity] = true
		}
		for project, k := range w.keyAt {
			source := w.source[project]
			hasRole := source != "" && (source != "custom" || g.customAllowsKeys) || w.unconfirmed[project]
			d := g.call(k, "eu", "small")
			if d.Allowed != (hasRole && !w.suspended) || roles[project] != (source != "") {
				g.t.Errorf("%s at %s should have the role %q, and spend: %v. They have one: %v, and a call gets %s", w.email, project, source, hasRole, roles[project], d.Code)
			}
			if !hasRole && !w.suspended && !strings.Contains(d.Message, "no longer has a role") {
				g.t.Errorf("the refusal at %s says %q", project, d.Message)
			}
			if project == "chatbot" && g.call(w.child, "eu", "small").Allowed != d.Allowed {
				g.t.Errorf("the child key of %s does not follow its parent", w.email)
			}
			if seen := g.as(w.employee, "GET /keys/"+k.ID, nil); !w.suspended && (!seen.ok() || decoded[client.Key](seen).OwnerWithoutRole == hasRole) {
				g.t.Errorf("%s reads their key at %s as %d %s", w.email, project, seen.status, seen.body)
			}
		}
	}
	if g.t.Failed() {
		g.t.Fatalf("after: %s", strings.Join(g.steps, "; "))
	}
}

func TestAKeySpendsExactlyWhereItsOwnerHasARole(t *testing.T) {
	for seed := range uint64(suite.Size(1, 25)) {
		synctest.Test(t, func(t *testing.T) {
			g := newBoundaryGame(t, seed)
			g.steps = []string{fmt.Sprint("seed ", seed)}
			g.remove(0, "chatbot")
			for i := range 60 {
				g.judge()
				if g.step(); i == 30 {
					g.restartAt(time.Now(), false)
				}
			}
		})
	}
}

func TestAKeyWithoutARoleStopsAtTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &office{install: newInstall(t, time.Date(2027, 3, 2, 1, 0, 0, 0, time.UTC), schema.Version11)}
		o.do("PUT "+officePath, object{"name": "Office"})
		o.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}}})
		o.put("/entities", object{"entities": []object{{"id": "web", "type": "team"}, {"id": "data", "type": "team"}}})
		ada := o.hire("member", "web")
		key := ada.keys[0]
		holdAt := func(team string) {
			o.put("/members/"+ada.id+"/roles", object{"roles": []object{{"role": "member", "entity": team}}})
		}
		holdAt("data")
		o.version = schema.Version12
		o.restartAt(time.Now(), true)
		o.wantCode("at version 12", key, "")
		o.version = schema.LatestVersion
		o.restartAt(time.Now(), true)
		o.wantCode("after the upgrade", key, client.CodeKeyDisabled)
		holdAt("web")
		o.wantCode("with the role again", key, "")
		o.put("/members/"+ada.id+"/roles", object{"roles": []object{}})
		o.wantCode("after the role has gone", key, client.CodeKeyDisabled)
		listed := decoded[client.List[client.Key]](o.as(ada, "GET /keys", nil)).Items
		if len(listed) != 1 || o.as(ada, "POST /keys/"+key.ID+"/rotate", object{}).ok() || !o.as(ada, "DELETE /keys/"+key.ID, nil).ok() {
			t.Errorf("without a role she should list and revoke her key, and not rotate it; she lists %+v", listed)
		}
	})
}

func TestALeadsRemovalSparesAKeyThatWorksElsewhereWithoutARole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &office{install: newInstall(t, time.Date(2027, 3, 2, 1, 0, 0, 0, time.UTC), schema.Version11)}
		o.do("PUT "+officePath, object{"name": "Office"})
		o.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}}})
		o.put("/entities", object{"entities": []object{{"id": "web", "type": "team"}, {"id": "data", "type": "team"}}})
		ada, lead := o.hire("member", "web"), o.hire("project_admin", "data")
		o.put("/members/"+ada.id+"/roles", object{"roles": []object{{"role": "member", "entity": "data"}}})
		o.version = schema.Version12
		o.restartAt(time.Now(), true)
		if r := o.as(lead, "DELETE /members/"+ada.id, nil); !strings.Contains(string(r.body), "keeps their other access") {
			t.Errorf("the removal gets %d %s", r.status, r.body)
		}
		o.wantCode("after the lead's removal", ada.keys[0], "")
		o.do("DELETE "+officePath+"/members/"+ada.id, nil)
		o.wantCode("after an owner's removal", ada.keys[0], client.CodeKeyDisabled)
	})
}

func TestThePreviewNamesTheKeysThatLoseTheirRole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBoundaryGame(t, 0)
		w := g.workers[0]
		g.put("/members/"+w.id+"/roles", object{"roles": []object{{"role": "contractor", "entity": "chatbot"}}})
		g.signInBySSO(w, []string{"search"}, false)
		join := object{"op": "add", "path": "members", "value": []object{{"value": w.id}}}
		g.scim("PATCH /Groups/"+g.groups["shop"], object{"schemas": []string{"urn:ietf:params:scim:api:messages:2.0:PatchOp"}, "Operations": []object{join}})
		for _, c := range []struct {
			by, request string
			body        object
			want        string
		}{
			{"chatbot", "PUT /members/" + w.id + "/roles", object{"roles": []object{}}, "has no role in chatbot"},
			{"chatbot", "DELETE /members/" + w.id, nil, "has no role in chatbot"},
			{"chatbot", "DELETE /members/" + w.id, nil, "keeps their other access"},
			{"labs", "PUT /members/" + w.id + "/roles", object{"roles": []object{}}, "personal keys in that team. Keys that stop working immediately: 1."},
			{"office", "PUT /roles/contractor", object{"name": "C", "tier": "project", "permissions": []string{"request:write"}}, "has no role in chatbot"},
			{"office", "DELETE /identity-providers/idp", nil, "has no role in search"},
			{"office", "DELETE /identity-providers/idp", nil, "lose a role at once: 1 (" + w.email},
			{"office", "PUT /scim", object{"roles": []object{{"group": "chatbot", "role": "member", "entity": "chatbot"}}}, "has no role in shop"},
			{"office", "DELETE /scim", nil, "has no role in shop"},
		} {
			method, target, _ := strings.Cut(c.request, " ")
			write := object{"method": method, "path": officePath + target}
			if c.body != nil {
				write["body"] = c.body
			}
			r := g.send(httpCall{method: "POST", target: "/v1/preview", body: write, cookies: g.admins[c.by].session})
			if !strings.Contains(string(r.body), c.want) {
				t.Errorf("%s by %s should warn %q: %s", c.request, c.by, c.want, r.body)
			}
		}
		g.wantCode("after previews", w.keyAt["chatbot"], "")
	})
}

func TestAnImportNamesTheKeysThatItStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		lead := o.staff[0]
		o.put("/roles/viewer", object{"name": "Viewer", "tier": "team", "permissions": []string{"ledger:read"}})
		for _, isDryRun := range []bool{true, false} {
			o.wantCode("before the import", lead.keys[0], "")
			sheet := object{"dry_run": isDryRun, "members": []object{{"email": lead.email, "team": lead.team, "role": "viewer"}}}
			notes := decoded[client.ImportedMembers](o.do("POST "+officePath+"/member-imports", sheet)).Notes
			if len(notes) != 1 || !strings.Contains(notes[0], lead.keys[0].Name+" of "+lead.email) {
				t.Errorf("the notes are %q", notes)
			}
		}
		o.wantCode("after the import", lead.keys[0], client.CodeKeyDisabled)
	})
}

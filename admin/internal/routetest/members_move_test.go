package routetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func addTeams(p *admintest.Plane) {
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"project"},{"id":"team"},{"id":"user"}]}`)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"dev","type":"project"},{"id":"web","type":"team"},{"id":"app","type":"team"}]}`)
}

// ownKey gives a member a key with the id key_NAME.
func ownKey(p *admintest.Plane, member, name, entity string) {
	p.Apply(access.Body(access.NewSignInKey("acme", member, entity, "key_"+name, api.TokenDigest(name), access.Seed{name[0]})))
}

// wantPlace checks where a key is, in its own row and in the tree.
func wantPlace(t *testing.T, p *admintest.Plane, id, want string) {
	t.Helper()
	p.Machine.View(func(v *fsm.View) {
		if got := access.Of(v).Key("acme", id).Entity; got != want || !v.Within("acme", id, want) {
			t.Errorf("%s is of %q, and in the tree below %q; want %q", id, got, v.Entity("acme", id).Parent, want)
		}
	})
}

func move(from, to string) string { return fmt.Sprintf(`{"from":%q,"to":%q}`, from, to) }

const movePath = "/v1/accounts/acme/members/mem_test/move"

func TestAMemberMovesWithTheirOwnKeysAndNoOthers(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	addTeams(p)
	p.Ada("member", "dev")
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"ada@acme.test","type":"user","parent":"dev"}]}`)
	p.Must("PUT", "/v1/accounts/acme/members/mem_test/roles", `{"roles":[{"role":"member","entity":"dev"},{"role":"member","entity":"app"}]}`)
	ownKey(p, "mem_test", "laptop", "dev")
	ownKey(p, "mem_test", "personal", "ada@acme.test")
	ownKey(p, "mem_test", "other", "app")
	p.Apply(access.Body(access.MakeChild{Parent: api.TokenDigest("laptop"), ID: "key_child", Name: "child", Digest: api.TokenDigest("child")}))
	shared := p.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"dev"}`).JSON["id"].(string)

	for range 2 { // a repeated request changes nothing
		m := admintest.Decoded[client.Member](t, []byte(p.Must("POST", movePath, move("dev", "web")).Body))
		if got := fmt.Sprint(m.Roles); len(m.Roles) != 2 || m.Roles[0].Entity != "app" || m.Roles[1].Entity != "web" {
			t.Errorf("her roles are %s", got)
		}
	}
	for id, want := range map[string]string{"key_laptop": "web", "key_child": "web", "key_personal": "ada@acme.test", "key_other": "app", shared: "dev"} {
		wantPlace(t, p, id, want)
	}
	if parent := p.Must("GET", "/v1/accounts/acme/entities/ada@acme.test", "").JSON["parent"]; parent != "web" {
		t.Errorf("the entity that stands for her is below %v", parent)
	}
	for token, want := range map[string]string{p.Root: `"outside":[{"entity":"app","keys":1}]`, p.Holding("team_lead", "web"): `"outside":[{"keys":1}]`} {
		if r := p.Call(token, "GET", "/v1/accounts/acme/entities/web/members", ""); !strings.Contains(string(r.Body), want) {
			t.Errorf("the team's list lacks %s: %s", want, r.Body)
		}
	}
}

func TestAMoveThatIsRefusedMovesNothing(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	addTeams(p)
	ada := p.Ada("member", "web")
	ownKey(p, "mem_test", "laptop", "web")
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"ada@acme.test","type":"user","parent":"web"}]}`)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"user","parents":["team"]}]}`)
	for _, c := range []struct {
		why, token, body string
		status           int
	}{
		{"by herself", ada, move("web", "app"), 403},
		{"by the lead of the new team", p.Holding("team_lead", "app"), move("web", "app"), 403},
		{"by the lead of the old team", p.Holding("team_lead", "web"), move("web", "app"), 403},
		{"from where she is not", p.Root, move("dev", "app"), 409},
		{"to nowhere", p.Root, move("web", "nowhere"), 400},
		{"to the account", p.Root, move("web", "acme"), 400},
		{"to where only her key could go", p.Root, move("web", "dev"), 409},
	} {
		admintest.WantStatus(t, c.why, p.Call(c.token, "POST", movePath, c.body), c.status)
		wantPlace(t, p, "key_laptop", "web")
	}
}

func TestAMoveBetweenTeamsWithTheirOwnDefaultsGivesNoFreshAllowance(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	addTeams(p)
	p.Ada("member", "web")
	ownKey(p, "mem_test", "laptop", "web")
	for _, team := range []string{"web", "app"} {
		p.Must("PUT", "/v1/accounts/acme/defaults/"+team, `{"under":"`+team+`","subject":"member","budgets":[{"capability":"tokens","limit":20,"cadence":"never"}]}`)
	}
	p.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "web", Subject: "member:ada@acme.test"}}, Called: true})
	for i, step := range []struct {
		from, to   string
		uses, left int64
	}{{"web", "app", 15, 5}, {"app", "web", 3, 2}, {"web", "app", 1, 1}} {
		var budget schema.Assignment
		p.Machine.View(func(v *fsm.View) {
			budget = *v.BudgetsOf("acme", schema.Spender{Entity: step.from, Subject: "member:ada@acme.test"})[0]
		})
		p.Settle(fmt.Sprint("call-", i), budget, step.uses)
		p.Must("POST", movePath, move(step.from, step.to))
		got := admintest.Decoded[client.Activity](t, []byte(p.Must("GET", "/v1/accounts/acme/members/mem_test/activity", "").Body))
		if len(got.Budgets) != 1 || *got.Budgets[0].Remaining != step.left || got.Limits[0].Entity != step.to {
			t.Errorf("after move %d she has %s, want %d left in %s", i+1, admintest.MustJSON(t, got.Budgets), step.left, step.to)
		}
	}
}

func TestNoMoveLiftsAMembersOwnLimitOrForgetsTheirUsage(t *testing.T) {
	t.Parallel()
	const ada = "member:ada@acme.test"
	for own, want := range map[int]int64{0: 15, 5: 0, 8: 3, 50: 15} {
		p := admintest.NewPlane(t)
		addTeams(p)
		p.Ada("member", "web")
		ownKey(p, "mem_test", "laptop", "web")
		for _, team := range []string{"web", "app"} {
			p.Must("PUT", "/v1/accounts/acme/defaults/"+team, `{"under":"`+team+`","subject":"member","budgets":[{"capability":"tokens","limit":20,"cadence":"never"}]}`)
		}
		p.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "web", Subject: ada}}, Called: true})
		if own > 0 {
			p.Must("PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(`{"assignments":[{"entity":"web","subject":%q,"capability":"tokens","limit":%d,"cadence":"never"}]}`, ada, own))
		}
		var budget schema.Assignment
		p.Machine.View(func(v *fsm.View) { budget = *v.BudgetsOf("acme", schema.Spender{Entity: "web", Subject: ada})[0] })
		p.Settle("call", budget, 5)
		p.Must("POST", movePath, move("web", "dev")) // which has no default
		p.Must("POST", movePath, move("dev", "app"))
		got := admintest.Decoded[client.Activity](t, []byte(p.Must("GET", "/v1/accounts/acme/members/mem_test/activity", "").Body))
		if len(got.Budgets) != 1 || *got.Budgets[0].Remaining != want || got.Limits[0].Moved != 5 {
			t.Errorf("with her own limit of %d she has %s and %+v, want %d left", own, admintest.MustJSON(t, got.Budgets), got.Limits, want)
		}
	}
}

func TestKeysFollowADirectorysGroupsWhereTheAccountChoosesThat(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		moves, joinsFirst bool
		want              string
	}{{false, true, "web"}, {true, true, "app"}, {true, false, "app"}} {
		d := admintest.NewDirectory(t, "")
		addTeams(d.Plane)
		d.Must("PUT", "/v1/accounts/acme/scim", fmt.Sprintf(
			`{"roles":[{"group":"Web","role":"member","entity":"web","move_keys":%[1]v},{"group":"App","role":"member","entity":"app","move_keys":%[1]v}]}`, c.moves))
		id := d.Create("ada@acme.test")
		group := func(name string) string {
			return "/Groups/" + d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"`+name+`","members":[{"value":"`+id+`"}]}`).JSON["id"].(string)
		}
		d.Must("PUT", "/v1/accounts/acme/members/"+id+"/roles", `{"roles":[{"role":"member","entity":"dev"}]}`)
		ownKey(d.Plane, id, "laptop", map[bool]string{false: "web", true: "dev"}[c.moves]) // joining brings it from dev
		web := group("Web")
		wantPlace(t, d.Plane, "key_laptop", "web")
		if c.joinsFirst {
			group("App")
			wantPlace(t, d.Plane, "key_laptop", "web")
		}
		d.Patch(web, `{"op":"remove","path":"members[value eq \"`+id+`\"]"}`)
		if !c.joinsFirst {
			group("App")
		}
		wantPlace(t, d.Plane, "key_laptop", c.want)
	}
}

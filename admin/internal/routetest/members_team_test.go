package routetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/testclock"
)

// teams is an account with the teams web and app, and the project dev. Ada is a member of web.
type teams struct {
	*admintest.Plane
	t *testing.T
}

const (
	adaEmail     = "ada@acme.test"
	tieredLimits = `{"subject":"member","budgets":[{"capability":"tokens","limit":20,"cadence":"year"}],"team_limits":[
		{"entity":"web","capability":"tokens","limit":5,"cadence":"year"},{"entity":"app","capability":"tokens","limit":50,"cadence":"year"}]}`
)

func newTeams(t *testing.T) teams {
	t.Parallel()
	testclock.SameDay(20 * time.Second)
	p := teams{admintest.NewPlane(t), t}
	addTeams(p.Plane)
	p.Ada("member", "web")
	return p
}

// budgetsAt returns the budgets that a member's next call at a place meets.
func (p teams) budgetsAt(email, place string) (chain []string, all []*schema.Assignment) {
	p.Machine.View(func(v *fsm.View) { chain = access.Chain(v, "acme", place) })
	for _, id := range chain {
		sp := schema.Spender{Entity: id, Subject: "member:" + email}
		p.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{sp}, Called: true})
		p.Machine.View(func(v *fsm.View) { all = append(all, v.BudgetsOf("acme", sp)...) })
	}
	return chain, all
}

// use records tokens of Ada's at a place.
func (p teams) use(place string, tokens int64) {
	chain, all := p.budgetsAt(adaEmail, place)
	id, now := fmt.Sprint(place, tokens), api.Now()
	e := schema.Event{
		Account: "acme", ID: id, Hash: api.TokenDigest(id), Member: adaEmail, Chain: chain, Usage: []schema.Quantity{{Capability: "tokens", Amount: tokens}},
		At: now, ReceivedAt: now, Node: 1,
	}
	for _, a := range all {
		start, _ := period.Newest().Period(a.Cadence, now)
		e.Charges = append(e.Charges, lease.Charge{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: tokens})
	}
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{e}}}})
}

func (p teams) wantLeft(when, email, place string, want int64) {
	p.t.Helper()
	_, all := p.budgetsAt(email, place)
	left := int64(schema.MaxAmount)
	p.Machine.View(func(v *fsm.View) {
		for _, a := range all {
			start, _ := period.Newest().Period(a.Cadence, api.Now())
			left = min(left, max(0, new(v.Budget(a, start)).Left()))
		}
	})
	if left != want {
		p.t.Errorf("%s, %s has %d left at %s, want %d", when, email, left, place, want)
	}
}

func (p teams) defaultAt(place string, limit int, cadence string) {
	p.Must("PUT", "/v1/accounts/acme/defaults/"+place, fmt.Sprintf(`{"under":%q,"subject":"member","budgets":[{"capability":"tokens","limit":%d,"cadence":%s}]}`, place, limit, cadence))
}

// ownLimit gives Ada a limit of her own, and returns its path.
func (p teams) ownLimit(place string, limit int, cadence string) string {
	p.Must("PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(`{"assignments":[{"entity":%q,"subject":"member:ada@acme.test","capability":"tokens","limit":%d,"cadence":%q}]}`, place, limit, cadence))
	return p.budgetPath(place)
}

func (p teams) budgetPath(place string) string {
	_, all := p.budgetsAt(adaEmail, place)
	return "/v1/accounts/acme/assignments/" + all[0].ID
}

func (p teams) previewOf(method, path, body string) client.Preview {
	return admintest.Decoded[client.Preview](p.t, []byte(p.Must("POST", "/v1/preview", fmt.Sprintf(`{"method":%q,"path":%q,"body":%s}`, method, path, body)).Body))
}

func TestAMembersLimitIsTheirOwnElseTheirTeamsElseEverybodys(t *testing.T) {
	p := newTeams(t)
	p.Must("PUT", "/v1/accounts/acme/defaults/all", tieredLimits)
	p.use("web", 4)
	p.wantLeft("at first", adaEmail, "web", 1)
	p.wantLeft("at first", "stranger@acme.test", "app", 20)
	p.Must("POST", movePath, move("web", "app"))
	p.wantLeft("after a move", adaEmail, "web", 46)
	own := p.ownLimit("acme", 7, "year")
	p.Must("POST", movePath, move("app", "dev"))
	p.wantLeft("with an exception", adaEmail, "dev", 3)
	p.Must("DELETE", own, "")
	p.wantLeft("without it", adaEmail, "dev", 16)
	p.Must("POST", "/v1/accounts/acme/entities/dev/move", `{"parent":"app"}`)
	p.wantLeft("below a team with a limit", adaEmail, "dev", 46)
	p.Must("PUT", "/v1/accounts/acme/defaults/all", `{"subject":"member","budgets":[{"capability":"tokens","limit":30,"cadence":"year"}]}`)
	p.wantLeft("after an older program's write", adaEmail, "dev", 46)
}

func TestOnlyAMoveChangesAMembersTeam(t *testing.T) {
	p := newTeams(t)
	p.Must("PUT", "/v1/accounts/acme/defaults/all", tieredLimits)
	leads := map[string]string{"web": p.Holding("team_lead", "web"), "app": p.Holding("team_lead", "app")}
	invite := func(token, email, team string) {
		admintest.WantStatus(t, "inviting "+email, p.Call(token, "POST", "/v1/accounts/acme/members", `{"email":"`+email+`","roles":[{"role":"member","entity":"`+team+`"}]}`), 200)
	}
	invite(leads["app"], adaEmail, "app")
	p.wantLeft("with a second role", adaEmail, "app", 5)
	p.Ada("member", "app")
	p.wantLeft("without her first role", adaEmail, "app", 5)
	admintest.WantStatus(t, "a move by one lead", p.Call(leads["app"], "POST", movePath, move("web", "app")), 403)
	p.Must("POST", movePath, move("web", "app"))
	p.wantLeft("after a move", adaEmail, "app", 50)

	invite(leads["web"], "bo@acme.test", "web")
	p.wantLeft("until he accepts a lead's invitation", "bo@acme.test", "dev", 20)
	var bo *people.Member
	p.Machine.View(func(v *fsm.View) { bo = people.Of(v).MemberByAnyAddress("acme", "bo@acme.test") })
	signIn := people.SignIn{Proof: people.Proof{Person: bo.Person}}
	p.Apply(people.Body(people.AcceptInvitation{Invitation: bo.Invitation.Digest, SignIn: signIn}))
	p.wantLeft("once he has accepted it", "bo@acme.test", "dev", 5)
	p.Must("PUT", "/v1/accounts/acme/members/"+bo.ID+"/roles", `{"roles":[{"role":"member","entity":"app"}]}`)
	p.wantLeft("with another role from an owner", "bo@acme.test", "app", 5)
	p.Must("POST", "/v1/accounts/acme/members", `{"email":"cy@acme.test","roles":[{"role":"finance","entity":"acme"}]}`)
	invite(p.Root, "cy@acme.test", "web")
	p.wantLeft("by an owner's invitation", "cy@acme.test", "dev", 5)
	p.Must("DELETE", "/v1/accounts/acme/members/mem_test", "")
	invite(p.Root, adaEmail, "dev")
	p.wantLeft("hired again", adaEmail, "dev", 20)

	admintest.WantStatus(t, "a lead's own team limit", p.Call(leads["web"], "PUT", "/v1/accounts/acme/defaults/all", tieredLimits), 403)
	if seen := string(p.Call(leads["web"], "GET", "/v1/accounts/acme/defaults?inherited=true", "").Body); !strings.Contains(seen, `"web"`) || strings.Contains(seen, `"app"`) {
		t.Errorf("the lead of web sees %s", seen)
	}
}

func TestALeadsInvitationPlacesANewcomerAndNobodyOfAnotherTeam(t *testing.T) {
	p := newTeams(t)
	lead := p.Holding("team_lead", "app")
	p.Ada("member", "app")
	admintest.WantStatus(t, "her removal", p.Call(lead, "DELETE", "/v1/accounts/acme/members/mem_test", ""), 204)
	for email, want := range map[string]string{adaEmail: "web", "bo@acme.test": "app"} {
		admintest.WantStatus(t, email, p.Call(lead, "POST", "/v1/accounts/acme/members", `{"email":"`+email+`","roles":[{"role":"member","entity":"app"}]}`), 200)
		var m *people.Member
		p.Machine.View(func(v *fsm.View) { m = people.Of(v).MemberByAnyAddress("acme", email) })
		p.Apply(people.Body(people.AcceptInvitation{Invitation: m.Invitation.Digest, SignIn: people.SignIn{Proof: people.Proof{Person: m.Person}}}))
		if got := p.Must("GET", "/v1/accounts/acme/members/"+m.ID, "").JSON["team"]; got != want {
			t.Errorf("the team of %s is %v, want %s", email, got, want)
		}
	}
}

func TestAnOwnersEditCreatesAPolicy(t *testing.T) {
	p := newTeams(t)
	edit := writeRequest(t, "PUT", "accounts/acme/policies/new", `{"models_except":["app"]}`, "models_except")
	admintest.WantStatus(t, "the edit", p.Call(p.Holding("owner", "acme"), "POST", "/v1/edit", edit), 200)
}

func TestAGroupThatMovesKeysChangesTheTeam(t *testing.T) {
	t.Parallel()
	for moves, want := range map[bool]string{false: "web", true: "app"} {
		d := admintest.NewDirectory(t, "")
		addTeams(d.Plane)
		d.Must("PUT", "/v1/accounts/acme/scim", fmt.Sprintf(`{"roles":[{"group":"Web","role":"member","entity":"web"},{"group":"App","role":"member","entity":"app","move_keys":%v}]}`, moves))
		id := d.Create(adaEmail)
		for _, name := range []string{"Web", "App"} {
			d.Do(201, "POST", "/Groups", `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"`+name+`","members":[{"value":"`+id+`"}]}`)
		}
		if got := d.Must("GET", "/v1/accounts/acme/members/"+id, "").JSON["team"]; got != want {
			t.Errorf("with move_keys %v her team is %v, want %s", moves, got, want)
		}
	}
}

// Each of web and app has its own default of 5. Ada has no key.
func TestAMoveBetweenDefaultsLosesNothingOrIsRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before  func(p teams)
		route   string
		left    int64
		refusal string
	}{
		"an own limit":                    {func(p teams) { p.ownLimit("web", 2, "year") }, "web app", 2, ""},
		"usage":                           {func(p teams) { p.use("web", 4) }, "web dev app", 1, ""},
		"usage where no budget counts it": {func(p teams) { p.use("dev", 3) }, "web app", 2, ""},
		"usage in other periods":          {func(p teams) { p.defaultAt("web", 5, `{"every":"day","timezone":"Europe/Berlin"}`); p.use("web", 4) }, "web app", 1, ""},
		"an own limit, past a team that gives less": {func(p teams) { p.ownLimit("web", 2, "year"); p.defaultAt("dev", 1, `"year"`) }, "web dev app", 1, ""},
		"an own limit, up to the team's project": {func(p teams) {
			p.Must("POST", "/v1/accounts/acme/entities/web/move", `{"parent":"dev"}`)
			p.ownLimit("web", 3, "year")
			p.use("web", 2)
		}, "web dev", 1, ""},
		"an own limit that was deleted after a move": {func(p teams) {
			p.ownLimit("web", 1, "year")
			p.Must("POST", movePath, move("web", "app"))
			p.Must("DELETE", p.budgetPath("app"), "")
		}, "app web", 5, ""},
		"a lowered limit": {func(p teams) {
			p.defaultAt("app", 50, `"year"`)
			p.use("web", 1)
			p.Must("POST", p.budgetPath("web")+"/raises", `{"amount":-2}`)
		}, "web app web app", 2, ""},
		"a lowered limit, to a place without one": {func(p teams) { p.Must("POST", p.budgetPath("web")+"/raises", `{"amount":-2}`) }, "web dev", 3, "is temporarily lowered"},
		"credits that are used up": {func(p teams) {
			p.Must("DELETE", "/v1/accounts/acme/defaults/web", "")
			p.Must("PUT", p.ownLimit("web", 0, "never")+"/credit-grants/paid", `{"amount":3}`)
			p.use("web", 3)
		}, "web dev", 0, `their credits in \"web\" would be left behind`},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTeams(t)
			p.defaultAt("web", 5, `"year"`)
			p.defaultAt("app", 5, `"year"`)
			c.before(p)
			route := strings.Fields(c.route)
			for i, to := range route[1:] {
				r := p.Call(p.Root, "POST", movePath, move(route[i], to))
				if (r.Status == 200) != (c.refusal == "") || !strings.Contains(string(r.Body), c.refusal) {
					t.Fatalf("the move to %s: %d %s", to, r.Status, r.Body)
				}
			}
			p.wantLeft("in the end", adaEmail, p.Must("GET", "/v1/accounts/acme/members/mem_test", "").JSON["team"].(string), c.left)
		})
	}
}

func TestAMovesPreviewHasTheLimitsAndModelsBeforeAndAfter(t *testing.T) {
	p := newTeams(t)
	p.Must("PUT", "/v1/accounts/acme/defaults/all", tieredLimits)
	p.Must("PUT", "/v1/accounts/acme/policies/opus", `{"default":true,"models":{"block":["*opus*"]},"models_except":["app"]}`)
	p.Must("POST", movePath, move("web", "app"))
	p.use("app", 30)
	got := p.previewOf("POST", movePath, move("app", "web"))
	if want := "[{yearly tokens budget 50 tokens, 20 tokens remaining 5 tokens, 0 tokens remaining} {models all all except *opus*}]"; fmt.Sprint(got.Move) != want {
		t.Errorf("got %v, want %s", got.Move, want)
	}
	if len(got.Warnings) != 2 || got.Warnings[0].Code != "stops_callers" || got.Warnings[1].Code != "changes_models" {
		t.Errorf("warnings: %v", got.Warnings)
	}
	if got := p.previewOf("PUT", "/v1/accounts/acme/defaults/all", strings.Replace(tieredLimits, "20", "10", 1)); len(got.Warnings) > 0 {
		t.Errorf("a change of everybody's limit concerns a member with a team limit: %v", got.Warnings)
	}
	p.wantLeft("after the previews", adaEmail, "app", 20)
}

func TestARuleThatCannotTakeEffectWarnsWhicheverComesFirst(t *testing.T) {
	t.Parallel()
	type write struct{ path, body string }
	atApp := func(limit string) write {
		return write{"defaults/app", `{"under":"app","subject":"member","budgets":[{"capability":"tokens","limit":` + limit + `,"cadence":"year"}]}`}
	}
	tiers, allowlist := write{"defaults/all", tieredLimits}, write{"policies/allow/bindings", `{"entities":["app"]}`}
	for _, c := range []struct {
		a, b write
		want string
	}{
		{tiers, atApp("60"), "cannot reach their limit of 60 tokens. The default budget all also applies to them, and has a lower limit of 50 tokens"},
		{tiers, atApp("9"), "cannot reach their limit of 50 tokens. The default budget app also applies"},
		{tiers, atApp("50"), ""},
		{write{"policies/block", `{"default":true,"models":{"block":["*4o*"]}}`}, allowlist, "Policy allow allows gpt-4o for app, but"},
		{write{"policies/block", `{"default":true,"models":{"block":["*4o*"]},"models_except":["app"]}`}, allowlist, ""},
		{write{"policies/block", `{"default":true,"models":{"block":["o3"]},"models_except":["app"]}`}, allowlist, "Policy block allows o3 for app, but"},
	} {
		for _, order := range [][2]write{{c.a, c.b}, {c.b, c.a}} {
			p := teams{admintest.NewPlane(t), t}
			addTeams(p.Plane)
			p.Must("PUT", "/v1/accounts/acme/policies/allow", `{"models":{"allow":["gpt-4o"]}}`)
			p.Must("PUT", "/v1/accounts/acme/"+order[0].path, order[0].body)
			got := ""
			for _, w := range p.previewOf("PUT", "/v1/accounts/acme/"+order[1].path, order[1].body).Warnings {
				if w.Code == "no_effect" {
					got += w.Detail
				}
			}
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("%v: %q, want %q", order, got, c.want)
			}
		}
	}
}

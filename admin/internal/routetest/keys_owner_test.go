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
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestAMemberMakesNoKeyOnAColleaguesEntity(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ada := w.Ada(people.Ordinary, "search")
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"ada@acme.test","type":"user","parent":"search"},
		{"id":"u-7","type":"user","parent":"search","metadata":{"email":"Ada@acme.test"}},{"id":"intern","type":"user","parent":"u-7"},
		{"id":"elsewhere","type":"user","parent":"zebra","metadata":{"email":"ada@acme.test"}}]}`)
	for entity, want := range map[string]int{"search": 200, "ada@acme.test": 200, "u-7": 200, "alice": 403, "intern": 403, "elsewhere": 403, "eng": 403} {
		r := w.Call(ada, "POST", "/v1/accounts/acme/keys", fmt.Sprintf(`{"name":"mine","entity":%q}`, entity))
		if r.Status != want || want == 200 && fmt.Sprint(r.JSON["owner"]) != "map[email:ada@acme.test id:mem_test name:Ada]" {
			t.Errorf("for %s: %d %s, want %d", entity, r.Status, r.Body, want)
		}
	}
	if r := w.Call(ada, "POST", "/v1/accounts/acme/keys", `{"name":"mine","entity":"alice"}`); !strings.Contains(string(r.Body), `You can create a personal key in \"search\" instead`) {
		t.Errorf("the refusal does not say where: %s", r.Body)
	}
}

func TestAnAdminSaysWhetherAKeyIsTheirOwn(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ada := w.Ada(people.ProjectAdmin, "search")
	for own, want := range map[bool]any{true: "mem_test", false: nil} {
		if r := w.Call(ada, "POST", "/v1/accounts/acme/keys", fmt.Sprintf(`{"name":"k","entity":"alice","own":%v}`, own)); r.Status != 200 || r.JSON["member"] != want {
			t.Errorf("own %v: %d %s", own, r.Status, r.Body)
		}
	}
	if r := w.Call(w.Root, "POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"alice","own":true}`); r.Status != 400 || r.Field() != "own" {
		t.Errorf("an access token's own: %d %s", r.Status, r.Body)
	}
}

func TestExplainKnowsPersonalTokens(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	token := ada.Must(0, "POST", "/v1/me/tokens", `{"name":"x","account":"acme","permissions":["key:read"]}`).JSON["id"].(string)
	for action, want := range map[string]string{"key:read": "true role", "ledger:read": "false token"} {
		question := fmt.Sprintf(`{"token":%q,"action":%q,"entity":"acme"}`, token, action)
		for _, r := range []admintest.Reply{f.Must("POST", "/v1/accounts/acme/explain", question), ada.Must(0, "POST", "/v1/accounts/acme/explain", question)} {
			if got := fmt.Sprint(r.JSON["allowed"], " ", r.JSON["decided_by"]); got != want || !strings.Contains(string(r.Body), "ada@acme.test") {
				t.Errorf("%s: %s, want %s and its owner", action, r.Body, want)
			}
		}
	}
	f.Must("PUT", "/v1/accounts/other", `{"name":"Other"}`)
	admintest.WantStatus(t, "in another account", f.Call(f.Root, "POST", "/v1/accounts/other/explain", fmt.Sprintf(`{"token":%q,"action":"key:read","entity":"other"}`, token)), 404)
}

func TestAKeyOnAColleaguesEntityNeedsTheRightToWriteKeys(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.Join("boss@acme.test")
	f.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"project"},{"id":"person"}]}`)
	f.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"search","type":"project"},{"id":"bo","type":"person","parent":"search"},
		{"id":"u-7","type":"person","parent":"search","metadata":{"email":"ada@acme.test"}}]}`)
	ada := f.Join("ada@acme.test").Must(0, "GET", "/v1/accounts/acme/me", "").JSON["member"].(map[string]any)["id"].(string)
	for i, entity := range []string{"search", "u-7", "bo"} {
		f.Apply(access.Body(access.MakeKey{Key: access.Key{ID: "key_" + entity, Account: "acme", Entity: entity, Member: ada, Secrets: []access.Secret{{Digest: [32]byte{9, byte(i)}}}}}))
	}
	for role, want := range map[string]string{people.ProjectAdmin: "", people.Ordinary: "bo"} {
		f.Must("PUT", "/v1/accounts/acme/members/"+ada+"/roles", `{"roles":[{"role":"`+role+`","entity":"search"}]}`)
		got := ""
		for _, k := range admintest.Decoded[client.List[client.Key]](t, f.Must("GET", "/v1/accounts/acme/keys", "").Body).Items {
			if k.OwnerWithoutRole && k.Status == "disabled" {
				got += k.Entity
			}
		}
		if got != want {
			t.Errorf("as %s: stopped on %q, want %q", role, got, want)
		}
	}
}

func TestAKeyStopsWhenSCIMDeactivatesItsOwnerAndCanBeHandedOver(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	ada := d.Create("ada@acme.test")
	d.Activate(ada)
	d.Must("PUT", "/v1/accounts/acme/members/"+ada+"/roles", `{"roles":[{"role":"project_admin","entity":"team-a"}]}`)
	secret, digest := api.NewKeySecret()
	d.Apply(access.Body(access.MakeKey{Key: access.Key{ID: "key_ada", Account: "acme", Entity: "alice", Member: ada, Secrets: []access.Secret{{Digest: digest}}}}))
	want := func(when, want string) {
		t.Helper()
		k := admintest.Decoded[client.Key](t, d.Must("GET", "/v1/accounts/acme/keys/key_ada", "").Body)
		m := admintest.Decoded[client.Member](t, d.Must("GET", "/v1/accounts/acme/members/"+ada, "").Body)
		opens := false
		d.Machine.View(func(v *fsm.View) { _, opens = api.KeyCaller(v, secret) })
		if got := fmt.Sprintf("%s, owned %t %q, opens %t, she has %d", k.Status, k.Owner != nil, k.OwnerStatus, opens, m.ActiveKeys); got != want {
			t.Errorf("%s: %s, want %s", when, got, want)
		}
	}
	want("at first", `active, owned true "", opens true, she has 1`)
	d.Patch("/Users/"+ada, `{"op":"replace","value":{"active":false}}`)
	want("deactivated", `disabled, owned true "suspended", opens false, she has 0`)
	if r := d.Must("GET", "/v1/accounts/acme/leavers", ""); strings.Contains(string(r.Body), "key_ada") {
		t.Errorf("a stopped key is listed as working: %s", r.Body)
	}
	d.Must("POST", "/v1/accounts/acme/keys/key_ada/hand-over", "")
	want("handed over", `active, owned false "", opens true, she has 0`)
	if r := d.Must("GET", "/v1/audit?action=key.hand_over", ""); !strings.Contains(string(r.Body), ada) {
		t.Errorf("the audit trail lacks the former owner: %s", r.Body)
	}
}

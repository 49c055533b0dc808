package admin

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestEverybodyGetsTheNamesOfTheirPart(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"eng","type":"org","name":"Engineering"}]}`)
	w.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":9,"cadence":"day"}]}`)
	w.must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","name":"Ada","roles":[{"role":"member","entity":"search"}]}`)
	member := holding(people.Ordinary, "search")
	own := w.call(member, "POST", "/v1/accounts/acme/keys", `{"name":"laptop","entity":"search"}`).json["id"].(string)
	budget := w.assignment("eng", "usd").ID
	body, _ := json.Marshal(client.NamesQuery{IDs: []string{
		"eng", "eng", "alice", "zebra", "nobody", own, budget, "ada@acme.test", "tok_zebra", w.victims["assignments"], w.victims["keys"], w.victims["members"],
	}})
	for who, c := range map[string]struct{ token, want string }{
		"a member":        {member, "budget Engineering, entity Engineering, key laptop"},
		"a project admin": {holding(people.ProjectAdmin, "search"), "member Ada, entity alice, budget Engineering, entity Engineering, key laptop"},
		"the root token":  {w.root, "member Ada, entity alice, budget quagga, budget Engineering, entity Engineering, key quagga, key laptop, member quagga, token quagga, entity quagga"},
	} {
		var list client.List[client.Name]
		decode(t, w.call(c.token, "POST", "/v1/accounts/acme/names", string(body)), &list)
		got, want := map[string]int{}, map[string]int{}
		for _, n := range list.Items {
			got[n.Kind+" "+n.Name]++
			if n.ID == budget && (n.Entity != "eng" || n.Capability != "usd" || n.Every != "day") {
				t.Errorf("%s: the budget is %+v", who, n)
			}
		}
		for name := range strings.SplitSeq(c.want, ", ") {
			want[name]++
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", who, diff)
		}
	}
}

func TestAnInvitationSaysWhatItIsForAndTheActorOfASignInHasAName(t *testing.T) {
	f := newFront(t)
	ada := f.join("ada@acme.test")
	link := ada.must(0, "POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"auditor","entity":"acme"}]}`).json["invitation"].(map[string]any)["link"].(string)
	query := client.InvitationQuery{Token: link[strings.LastIndexByte(link, '/')+1:]}
	got, err := query.Inspect(t.Context(), []string{f.nodes[1].URL})
	want := client.InvitationDetails{Email: "bob@acme.test", Account: got.Account, InvitedBy: "Ada", Roles: []client.InvitedRole{{Role: "Auditor", Entity: got.Account}}, ExpiresAt: got.ExpiresAt}
	if diff := cmp.Diff(want, got); err != nil || diff != "" || !strings.EqualFold(got.Account, "acme") {
		t.Errorf("%v, account %q (-want +got)\n%s", err, got.Account, diff)
	}
	f.browser().must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, query.Token, goodPassword))
	if r := f.browser().do(0, "POST", "/v1/invitations/inspect", fmt.Sprintf(`{"token":%q}`, query.Token)); r.status != 404 {
		t.Errorf("a used invitation: %d %s", r.status, r.body)
	}

	sdk, err := client.NewAdmin([]string{f.server.URL}, f.root)
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()
	person := ada.must(0, "GET", "/v1/me", "").json["person"].(map[string]any)["id"].(string)
	names, err := sdk.Names(t.Context(), "acme", person)
	if diff := cmp.Diff([]client.Name{{ID: person, Kind: "member", Name: "Ada", Email: "ada@acme.test"}}, names); err != nil || diff != "" {
		t.Errorf("%v (-want +got)\n%s", err, diff)
	}
	if h, err := sdk.Health(t.Context()); err != nil || !h.Leader || h.Nodes != 2 {
		t.Errorf("health: %+v, %v", h, err)
	}
}

func TestListsSayWhatTheCallerMayNotChange(t *testing.T) {
	w := newWalk(t)
	admin := holding(people.ProjectAdmin, "search")
	w.must("PUT", "/v1/accounts/acme/policies/all", `{"default":true}`)
	w.call(admin, "PUT", "/v1/accounts/acme/policies/own", `{}`)
	w.must("POST", "/v1/accounts/acme/members", `{"email":"one@acme.test","roles":[{"role":"member","entity":"search"}]}`)
	w.must("POST", "/v1/accounts/acme/members", `{"email":"two@acme.test","roles":[{"role":"member","entity":"search"},{"role":"member","entity":"zebra"}]}`)
	var policies client.List[client.Policy]
	var members client.List[client.Member]
	decode(t, w.call(admin, "GET", "/v1/accounts/acme/policies", ""), &policies)
	decode(t, w.call(admin, "GET", "/v1/accounts/acme/members", ""), &members)
	got := map[string]bool{}
	for _, p := range policies.Items {
		got[p.ID] = p.ReadOnly
	}
	for _, m := range members.Items {
		got[m.Email] = m.ReadOnly
	}
	if diff := cmp.Diff(map[string]bool{"all": true, "own": false, "one@acme.test": false, "two@acme.test": true}, got); diff != "" {
		t.Errorf("read_only (-want +got)\n%s", diff)
	}
}

func TestBindingsThatTheCallerCannotReadStay(t *testing.T) {
	w := newWalk(t)
	const path = "/v1/accounts/acme/policies/common/bindings"
	w.must("PUT", "/v1/accounts/acme/policies/common", `{}`)
	w.must("PUT", path, fmt.Sprintf(`{"entities":["eng","alice"],"keys":[%q]}`, w.victims["keys"]))
	sameJSON(t, w.call(holding(people.ProjectAdmin, "search"), "PUT", path, `{"entities":["search"]}`), `{"keys":[],"entities":["search"]}`)
	sameJSON(t, w.must("GET", path, ""), fmt.Sprintf(`{"keys":[%q],"entities":["eng","search"]}`, w.victims["keys"]))
}

func TestTakingTheLastVisibleRoleSucceeds(t *testing.T) {
	f := newFront(t)
	f.must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"project"}]}`)
	f.must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"search","type":"project"}]}`)
	admin := f.browser()
	admin.must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, f.invite("ada@acme.test", "project_admin", "search"), goodPassword))
	id := f.must("POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"member","entity":"search"}]}`).json["id"]
	if r := admin.must(0, "PUT", fmt.Sprintf("/v1/accounts/acme/members/%s/roles", id), `{"roles":[]}`); r.json["email"] != "bob@acme.test" || len(r.json["roles"].([]any)) != 0 {
		t.Errorf("%s", r.body)
	}
}

func TestHealthCountsVotersAndNeedsALeader(t *testing.T) {
	node := func(status string) client.ClusterNode { return client.ClusterNode{Voter: true, Status: status} }
	for _, c := range []struct {
		nodes         []client.ClusterNode
		leader, ready bool
		want          string
	}{
		{[]client.ClusterNode{node("live"), node("removed"), {Status: "dead"}}, true, true, "ok 1/1"},
		{[]client.ClusterNode{node("live"), node("live"), node("dead")}, true, true, "degraded 2/3"},
		{[]client.ClusterNode{node("live"), node("live"), node("drained")}, true, true, "degraded 2/3"},
		{[]client.ClusterNode{node("live"), node("dead"), node("dead")}, false, false, "unavailable 1/3"},
		{[]client.ClusterNode{node("live")}, true, false, "unavailable 1/1"},
	} {
		if h := healthOf(c.nodes, c.leader, c.ready); fmt.Sprintf("%s %d/%d", h.Status, h.Live, h.Nodes) != c.want {
			t.Errorf("%+v, want %s", h, c.want)
		}
	}
}

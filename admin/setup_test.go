package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// setupLink has a node offer a link, and returns its secret.
func (f *front) setupLink(node string) string {
	link, offer := NewSetupLink(node, "")
	f.apply(offer)
	return strings.TrimPrefix(link, "/console/#/setup/")
}

func TestSetupLinksWorkOnceOnAllNodesTogether(t *testing.T) {
	f := newFront(t)
	secrets := []string{f.setupLink("n1"), f.setupLink("n2")}
	var made atomic.Int32
	var all sync.WaitGroup
	for i := range 3 {
		all.Go(func() {
			switch r := f.browser().do(i, "POST", "/v1/setup", setupOf(secrets[i%2], fmt.Sprintf("ada%d@initech.test", i))); r.status {
			case http.StatusOK:
				made.Add(1)
			case http.StatusNotFound:
			default:
				t.Errorf("node %d: %d %s", i, r.status, r.body)
			}
		})
	}
	all.Wait()
	if members := f.must("GET", "/v1/accounts/initech/members", "").items("email"); made.Load() != 1 || len(members) != 1 {
		t.Errorf("%d setups have succeeded, members %q", made.Load(), members)
	}
	_, offer := NewSetupLink("n1", "")
	if _, err := f.cluster.Propose(t.Context(), fsm.Actor{Type: fsm.ActorNode, ID: "n1"}, offer); err == nil {
		t.Error("a cluster with an owner has taken another link")
	}
	if trail := string(f.must("GET", "/v1/audit", "").body); !strings.Contains(trail, "setup.complete") || strings.Contains(trail+f.logs.String(), secrets[0]) {
		t.Errorf("the trail or the log has a secret, or the trail lacks the setup: %s", trail)
	}
}

func TestASetupThatIsRefusedCreatesNothing(t *testing.T) {
	f := newFront(t)
	replaced, secret := f.setupLink("n1"), f.setupLink("n1")
	good := setupOf(secret, "ada@initech.test")
	for _, c := range []struct {
		token, body string
		status      int
		field       string
	}{
		{"", setupOf(replaced, "ada@initech.test"), 404, ""},
		{"", setupOf("bs_unknown", "ada@initech.test"), 404, ""},
		{"", setupOf("", "ada@initech.test"), 401, ""},
		{f.token(fsm.RoleAdmin, "acme"), setupOf("", "ada@initech.test"), 403, ""},
		{f.token(fsm.RoleAuditor, ""), setupOf("", "ada@initech.test"), 403, ""},
		{"", setupOf(secret, "ada"), 400, "email"},
		{"", strings.Replace(good, goodPassword, "short", 1), 400, "password"},
		{"", strings.Replace(good, `"initech"`, `"a b"`, 1), 400, "account"},
		{"", strings.Replace(good, `"name"`, `"timezone":"Mars/Olympus","name"`, 1), 400, "timezone"},
	} {
		if r := f.call(c.token, "POST", "/v1/setup", c.body); r.status != c.status || r.field() != c.field {
			t.Errorf("%s: %d %s, want %d about %q", c.body, r.status, r.body, c.status, c.field)
		}
	}
	if got := f.must("GET", "/v1/accounts", "").items("id"); !slices.Equal(got, []string{"acme"}) {
		t.Errorf("accounts %q", got)
	}
	opens := func(at time.Time) (ok bool) {
		f.machine.View(func(v *fsm.View) { ok = people.Of(v).OpensSetup(TokenDigest(secret), at.UnixMilli()) })
		return ok
	}
	if !opens(time.Now()) || opens(time.Now().Add(SetupTTL)) {
		t.Errorf("the link opens now: %v, after its time: %v", opens(time.Now()), opens(time.Now().Add(SetupTTL)))
	}
	f.join("owner@acme.test")
	if r := f.call("", "POST", "/v1/setup", good); r.status != 404 {
		t.Errorf("once another account has an owner: %d %s", r.status, r.body)
	}
	if r := f.call(f.root, "POST", "/v1/setup", setupOf("", "ada@initech.test")); r.status != 409 {
		t.Errorf("the same with a root token: %d %s", r.status, r.body)
	}
}

func TestTheSetupHasUnpricedModelsRefused(t *testing.T) {
	f := newFront(t)
	f.must("POST", "/v1/setup", setupOf("", "ada@initech.test"))
	const path = "/v1/accounts/initech/policies/priced-models"
	policy, bindings := f.must("GET", path, ""), f.must("GET", path+"/bindings", "")
	if policy.json["refuse_unpriced"] != true || !strings.Contains(string(bindings.body), `"entities":["initech"]`) {
		t.Errorf("the policy is %s, and bound to %s", policy.body, bindings.body)
	}
}

func TestOnlyOwnersOfTheFirstAccountOperateTheCluster(t *testing.T) {
	f := newFront(t)
	f.must("POST", "/v1/setup", setupOf("", "ada@initech.test"))
	ada := f.browser()
	ada.must(1, "POST", "/v1/session", credentialsOf("ada@initech.test", goodPassword, ""))
	ada.must(1, "PUT", "/v1/providers/demo", `{"kind":"demo"}`)
	ada.must(2, "PUT", "/v1/prices/overrides/m", `{"input_cost_per_token":1}`)
	ada.must(0, "GET", "/v1/cluster", "")
	ada.must(0, "PUT", "/v1/accounts/initech/entities", `{"entities":[{"id":"hq","type":"org"}]}`)
	if me := ada.must(0, "GET", "/v1/me", ""); me.json["operator"] != true {
		t.Errorf("me: %s", me.body)
	}
	for path, want := range map[string]int{"/v1/cluster/backup": 403, "/v1/accounts/acme/freeze": 404, "/v1/tokens": 400} {
		if r := ada.do(0, "POST", path, map[string]string{"/v1/tokens": `{"name":"x","role":"admin"}`}[path]); r.status != want {
			t.Errorf("POST %s: %d %s, want %d", path, r.status, r.body, want)
		}
	}
	personal := ada.must(0, "POST", "/v1/me/tokens", `{"name":"x","account":"initech","permissions":["provider:write"]}`).json["token"].(string)
	if r := f.call(personal, "GET", "/v1/providers", ""); r.status != 403 {
		t.Errorf("a personal token: %d %s", r.status, r.body)
	}
	if r := f.join("owner@acme.test").do(0, "GET", "/v1/providers", ""); r.status != 403 {
		t.Errorf("the owner of another account: %d %s", r.status, r.body)
	}

	// Every built-in role can be held, and only an owner's reaches the cluster.
	link := ada.must(0, "POST", "/v1/accounts/initech/members", `{"email":"bo@initech.test","roles":[{"role":"auditor","entity":"initech"},
		{"role":"org_admin","entity":"hq"},{"role":"project_admin","entity":"general"},{"role":"member","entity":"general"}]}`)
	secret := link.json["invitation"].(map[string]any)["link"].(string)
	bo, roles := f.browser(), "/v1/accounts/initech/members/"+link.json["id"].(string)+"/roles"
	bo.must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, secret[strings.LastIndexByte(secret, '/')+1:], goodPassword))
	for _, step := range []struct {
		role string
		want int
	}{{"", 403}, {"owner", 200}, {"auditor", 403}} {
		if step.role != "" {
			ada.must(0, "PUT", roles, `{"roles":[{"role":"`+step.role+`","entity":"initech"}]}`)
		}
		if r := bo.do(1, "GET", "/v1/cluster", ""); r.status != step.want {
			t.Errorf("as %q: %d %s, want %d", step.role, r.status, r.body, step.want)
		}
	}
}

func TestASetupDoesNotHandTheClusterToATenant(t *testing.T) {
	f := newFront(t)
	f.must("PUT", "/v1/accounts/initech", `{"name":"A tenant"}`)
	setup := setupOf(f.setupLink("n1"), "ada@initech.test")
	invite := func(email string) string {
		return "/v1/accounts/initech/members/" + f.must("POST", "/v1/accounts/initech/members", `{"email":"`+email+`","roles":[{"role":"owner","entity":"initech"}]}`).json["id"].(string)
	}
	token := func() string {
		return "/v1/tokens/" + f.must("POST", "/v1/tokens", `{"name":"theirs","role":"admin","account":"initech"}`).json["id"].(string)
	}
	for _, give := range []func() string{token, func() string { return invite("tenant@initech.test") }} {
		path := give()
		if r := f.call("", "POST", "/v1/setup", setup); r.status != 409 || !strings.Contains(string(r.body), path[strings.LastIndexByte(path, '/')+1:]) {
			t.Fatalf("with %s: %d %s", path, r.status, r.body)
		}
		wantStatus(t, "without a link", f.call("", "POST", "/v1/setup", setupOf("bs_unknown", "ada@initech.test")), 404)
		f.must("DELETE", path, "")
	}
	invite("ada@initech.test")
	wantStatus(t, "with her own invitation alone", f.call("", "POST", "/v1/setup", setup), 200)
}

func TestSetupConfinesObjectsUnlessTheAccountHasKeys(t *testing.T) {
	for _, inUse := range []bool{false, true} {
		f := newFront(t)
		if inUse {
			f.must("PUT", "/v1/accounts/initech", `{"name":"Initech"}`)
			f.must("POST", "/v1/accounts/initech/keys", `{"name":"k","entity":"initech"}`)
		}
		f.must("POST", "/v1/setup", setupOf("", "ada@initech.test"))
		for path, want := range map[string]string{
			"/policies/private-objects": `"confine_objects":true`, "/policies/private-objects/bindings": `"entities":["initech"]`, "/audit": `"confine_objects":true`,
		} {
			if body := f.call(f.root, "GET", "/v1/accounts/initech"+path, "").body; strings.Contains(string(body), want) == inUse {
				t.Errorf("with keys: %v: %s has %s", inUse, path, body)
			}
		}
	}
}

package routetest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/signin"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// setupLink has a node offer a link, and returns its secret.
func setupLink(f *admintest.Front, node string) string {
	link, offer := signin.NewSetupLink(node, "")
	f.Apply(offer)
	return strings.TrimPrefix(link, "/console/#/setup/")
}

func TestSetupLinksWorkOnceOnAllNodesTogether(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	secrets := []string{setupLink(f, "n1"), setupLink(f, "n2")}
	var made atomic.Int32
	var all sync.WaitGroup
	for i := range 3 {
		all.Go(func() {
			switch r := f.NewBrowser().Do(i, "POST", "/v1/setup", admintest.SetupOf(secrets[i%2], fmt.Sprintf("ada%d@initech.test", i))); r.Status {
			case http.StatusOK:
				made.Add(1)
			case http.StatusNotFound:
			default:
				t.Errorf("node %d: %d %s", i, r.Status, r.Body)
			}
		})
	}
	all.Wait()
	if members := f.Must("GET", "/v1/accounts/initech/members", "").Items("email"); made.Load() != 1 || len(members) != 1 {
		t.Errorf("%d setups have succeeded, members %q", made.Load(), members)
	}
	_, offer := signin.NewSetupLink("n1", "")
	if _, err := f.Cluster.Propose(t.Context(), schema.Actor{Type: fsm.ActorNode, ID: "n1"}, offer); err == nil {
		t.Error("a cluster with an owner has taken another link")
	}
	if trail := string(f.Must("GET", "/v1/audit", "").Body); !strings.Contains(trail, "setup.complete") || strings.Contains(trail+f.Logs.String(), secrets[0]) {
		t.Errorf("the trail or the log has a secret, or the trail lacks the setup: %s", trail)
	}
}

func TestASetupThatIsRefusedCreatesNothing(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	replaced, secret := setupLink(f, "n1"), setupLink(f, "n1")
	good := admintest.SetupOf(secret, "ada@initech.test")
	for _, c := range []struct {
		token, body string
		status      int
		field       string
	}{
		{"", admintest.SetupOf(replaced, "ada@initech.test"), 404, ""},
		{"", admintest.SetupOf("bs_unknown", "ada@initech.test"), 404, ""},
		{"", admintest.SetupOf("", "ada@initech.test"), 401, ""},
		{f.Token(schema.RoleAdmin, "acme"), admintest.SetupOf("", "ada@initech.test"), 403, ""},
		{f.Token(schema.RoleAuditor, ""), admintest.SetupOf("", "ada@initech.test"), 403, ""},
		{"", admintest.SetupOf(secret, "ada"), 400, "email"},
		{"", strings.Replace(good, admintest.GoodPassword, "short", 1), 400, "password"},
		{"", strings.Replace(good, `"initech"`, `"a b"`, 1), 400, "account"},
		{"", strings.Replace(good, `"name"`, `"timezone":"Mars/Olympus","name"`, 1), 400, "timezone"},
	} {
		if r := f.Call(c.token, "POST", "/v1/setup", c.body); r.Status != c.status || r.Field() != c.field {
			t.Errorf("%s: %d %s, want %d about %q", c.body, r.Status, r.Body, c.status, c.field)
		}
	}
	if got := f.Must("GET", "/v1/accounts", "").Items("id"); !slices.Equal(got, []string{"acme"}) {
		t.Errorf("accounts %q", got)
	}
	opens := func(at time.Time) (ok bool) {
		f.Machine.View(func(v *fsm.View) { ok = people.Of(v).OpensSetup(api.TokenDigest(secret), at.UnixMilli()) })
		return ok
	}
	if !opens(time.Now()) || opens(time.Now().Add(signin.SetupTTL)) {
		t.Errorf("the link opens now: %v, after its time: %v", opens(time.Now()), opens(time.Now().Add(signin.SetupTTL)))
	}
	f.Join("owner@acme.test")
	if r := f.Call("", "POST", "/v1/setup", good); r.Status != 404 {
		t.Errorf("once another account has an owner: %d %s", r.Status, r.Body)
	}
	if r := f.Call(f.Root, "POST", "/v1/setup", admintest.SetupOf("", "ada@initech.test")); r.Status != 409 {
		t.Errorf("the same with a root token: %d %s", r.Status, r.Body)
	}
}

func TestOnlyOwnersOfTheFirstAccountOperateTheCluster(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.Must("POST", "/v1/setup", admintest.SetupOf("", "ada@initech.test"))
	ada := f.NewBrowser()
	ada.Must(1, "POST", "/v1/session", admintest.CredentialsOf("ada@initech.test", admintest.GoodPassword, ""))
	ada.Must(1, "PUT", "/v1/providers/demo", `{"kind":"demo"}`)
	ada.Must(2, "PUT", "/v1/prices/overrides/m", `{"input_cost_per_token":1}`)
	ada.Must(0, "GET", "/v1/cluster", "")
	ada.Must(0, "PUT", "/v1/accounts/initech/entities", `{"entities":[{"id":"hq","type":"org"}]}`)
	ada.Must(0, "PUT", "/v1/accounts/initech/entities", `{"entities":[{"id":"globex","type":"customer"},{"id":"globex-apollo","type":"project","parent":"globex"}]}`)
	if me := ada.Must(0, "GET", "/v1/me", ""); me.JSON["operator"] != true {
		t.Errorf("me: %s", me.Body)
	}
	for path, want := range map[string]int{"/v1/cluster/backup": 403, "/v1/accounts/acme/freeze": 404, "/v1/tokens": 400} {
		if r := ada.Do(0, "POST", path, map[string]string{"/v1/tokens": `{"name":"x","role":"admin"}`}[path]); r.Status != want {
			t.Errorf("POST %s: %d %s, want %d", path, r.Status, r.Body, want)
		}
	}
	personal := ada.Must(0, "POST", "/v1/me/tokens", `{"name":"x","account":"initech","permissions":["provider:write"]}`).JSON["token"].(string)
	if r := f.Call(personal, "GET", "/v1/providers", ""); r.Status != 403 {
		t.Errorf("a personal token: %d %s", r.Status, r.Body)
	}
	if r := f.Join("owner@acme.test").Do(0, "GET", "/v1/providers", ""); r.Status != 403 {
		t.Errorf("the owner of another account: %d %s", r.Status, r.Body)
	}

	// Every built-in role can be held, and only an owner's reaches the cluster.
	link := ada.Must(0, "POST", "/v1/accounts/initech/members", `{"email":"bo@initech.test","roles":[{"role":"auditor","entity":"initech"},
		{"role":"org_admin","entity":"hq"},{"role":"project_admin","entity":"general"},{"role":"member","entity":"general"}]}`)
	secret := link.JSON["invitation"].(map[string]any)["link"].(string)
	bo, roles := f.NewBrowser(), "/v1/accounts/initech/members/"+link.JSON["id"].(string)+"/roles"
	bo.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, secret[strings.LastIndexByte(secret, '/')+1:], admintest.GoodPassword))
	for _, step := range []struct {
		role string
		want int
	}{{"", 403}, {"owner", 200}, {"auditor", 403}} {
		if step.role != "" {
			ada.Must(0, "PUT", roles, `{"roles":[{"role":"`+step.role+`","entity":"initech"}]}`)
		}
		if r := bo.Do(1, "GET", "/v1/cluster", ""); r.Status != step.want {
			t.Errorf("as %q: %d %s, want %d", step.role, r.Status, r.Body, step.want)
		}
	}
}

func TestASetupDoesNotHandTheClusterToATenant(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.Must("PUT", "/v1/accounts/initech", `{"name":"A tenant"}`)
	setup := admintest.SetupOf(setupLink(f, "n1"), "ada@initech.test")
	invite := func(email string) string {
		return "/v1/accounts/initech/members/" + f.Must("POST", "/v1/accounts/initech/members", `{"email":"`+email+`","roles":[{"role":"owner","entity":"initech"}]}`).JSON["id"].(string)
	}
	token := func() string {
		return "/v1/tokens/" + f.Must("POST", "/v1/tokens", `{"name":"theirs","role":"admin","account":"initech"}`).JSON["id"].(string)
	}
	for _, give := range []func() string{token, func() string { return invite("tenant@initech.test") }} {
		path := give()
		if r := f.Call("", "POST", "/v1/setup", setup); r.Status != 409 || !strings.Contains(string(r.Body), path[strings.LastIndexByte(path, '/')+1:]) {
			t.Fatalf("with %s: %d %s", path, r.Status, r.Body)
		}
		admintest.WantStatus(t, "without a link", f.Call("", "POST", "/v1/setup", admintest.SetupOf("bs_unknown", "ada@initech.test")), 404)
		f.Must("DELETE", path, "")
	}
	invite("ada@initech.test")
	admintest.WantStatus(t, "with her own invitation alone", f.Call("", "POST", "/v1/setup", setup), 200)
}

func TestANewAccountHasPseudonymsAndNeedsNoPolicy(t *testing.T) {
	t.Parallel()
	setup := admintest.SetupOf("", "ada@initech.test")
	declined := strings.Replace(setup, "{", `{"pseudonyms":false,`, 1)
	const both = "[end_user member]"
	for name, c := range map[string]struct{ put, setup, want string }{
		"by the setup":               {setup: setup, want: both},
		"by the setup, declined":     {setup: declined, want: "<nil>"},
		"by the API":                 {put: `{"name":"I"}`, want: both},
		"by the API, declined":       {put: `{"name":"I","pseudonymize":[]}`, want: "<nil>"},
		"declined before the setup":  {put: `{"name":"I","pseudonymize":[]}`, setup: setup, want: "<nil>"},
		"declined only by the setup": {put: `{"name":"I"}`, setup: declined, want: "<nil>"},
	} {
		f := admintest.NewFront(t)
		if c.put != "" {
			f.Must("PUT", "/v1/accounts/initech", c.put)
		}
		if c.setup != "" {
			f.Must("POST", "/v1/setup", c.setup)
		}
		account := f.Must("PUT", "/v1/accounts/initech", `{"name":"Renamed"}`)
		if got := fmt.Sprint(account.JSON["pseudonymize"]); got != c.want {
			t.Errorf("%s: pseudonyms for %s, want %s", name, got, c.want)
		}
		if policies := f.Must("GET", "/v1/accounts/initech/policies", ""); len(policies.Items("id")) > 0 {
			t.Errorf("%s: the account has the policies %s", name, policies.Body)
		}
	}
}

func TestTheSetupOfAnExistingAccountAppliesEachChoiceOrRefusesIt(t *testing.T) {
	t.Parallel()
	with := func(choices string) string {
		return strings.Replace(admintest.SetupOf("", "ada@initech.test"), `"name"`, choices+`,"name"`, 1)
	}
	f := admintest.NewFront(t)
	f.Must("PUT", "/v1/accounts/initech", `{"name":"Old","pseudonymize":["session"]}`)
	f.Must("POST", "/v1/setup", with(`"timezone":"Europe/Berlin","pseudonyms":true`))
	got := f.Must("GET", "/v1/accounts/initech", "")
	if got.JSON["name"] == "Old" || got.JSON["timezone"] != "Europe/Berlin" || !strings.Contains(string(got.Body), `["end_user","member","session"]`) {
		t.Errorf("the account is %s", got.Body)
	}

	f = admintest.NewFront(t)
	f.Must("PUT", "/v1/accounts/initech", `{"name":"Old","pseudonymize":[]}`)
	f.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "initech", ID: "call", Chain: []string{"initech"}, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 7}}, At: api.Now(),
		ReceivedAt: api.Now(), Node: 1,
	}}}}})
	for field, choice := range map[string]string{"timezone": `"timezone":"Europe/Berlin"`, "pseudonyms": `"pseudonyms":true`} {
		if r := f.Call(f.Root, "POST", "/v1/setup", with(choice)); r.Field() != field {
			t.Errorf("%s after the first call: %d %s", choice, r.Status, r.Body)
		}
	}
	f.Must("POST", "/v1/setup", with(`"timezone":"UTC"`))
}

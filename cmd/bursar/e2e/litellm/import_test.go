package litellm

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/vault"
)

const exitUsage = 2

// exported copies the sample export, with resets that are ahead and the pairs of texts replaced.
func exported(t *testing.T, providerURL string, changes ...string) (files []string) {
	t.Helper()
	reset := time.Now().UTC().Add(49 * time.Hour).Format(time.RFC3339)
	replacer := strings.NewReplacer(append(changes, "2027-01-01T00:00:00Z", reset, "2026-12-28T00:00:00Z", reset,
		"os.environ/PROVIDER_URL", providerURL, "os.environ/PROVIDER_KEY", "sk-provider")...)
	dir := t.TempDir()
	names, _ := filepath.Glob("../../litellm/testdata/*.*")
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err == nil {
			files = append(files, filepath.Join(dir, filepath.Base(name)))
			err = os.WriteFile(files[len(files)-1], []byte(replacer.Replace(string(text))), e2e.ModePrivate)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func TestImportedKeysWorkWithTheirRemainingBudgets(t *testing.T) {
	t.Parallel()
	p, gateway, masterKey := newProvider(t), e2e.Loopback(e2e.FreePorts(t, 1)), filepath.Join(t.TempDir(), "master")
	if err := os.WriteFile(masterKey, vault.NewMasterKey(), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.NeedsPrices = true
		n.ExtraArgs = append(n.ExtraArgs, "--gateway-addr", gateway, "--master-key-file", masterKey, "--outbound-allow", "127.0.0.0/8")
	})
	admin, files := adminOf(t, c), exported(t, p.url)
	run := func(wantCode int, want string, args ...string) {
		t.Helper()
		out, bad, code := c.Bursar(0, append([]string{"import", "litellm"}, args...)...)
		if code != wantCode || !strings.Contains(strings.Join(strings.Fields(out+bad), " "), want) {
			t.Fatalf("exit code %d, want %d and %q:\n%s%s", code, wantCode, want, out, bad)
		}
	}
	writes := func() int {
		t.Helper()
		all, err := client.Collect(admin.Audit(t.Context(), client.AuditFilter{Account: "acme"}))
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	check := func(key, user string, usd int64) (d client.CheckResponse) {
		t.Helper()
		c.Decided(0, "/v1/check", client.CheckRequest{Key: secretOf(key), Model: "gpt-4o-mini", Usage: client.Usage{"usd": usd}, Subjects: endUser(user), Explain: true}, &d)
		return d
	}
	c.MustBursar(0, "entity-type", "set", "org", "--parents", "account")
	c.MustBursar(0, "entity-type", "set", "team", "--parents", "account")

	run(e2e.ExitDone, `no counterpart for metadata.tags`, append([]string{"acme", "--dry-run"}, files...)...)
	run(exitUsage, `row 3 (key "ada-own"): max_budget is -2`, append([]string{"acme"}, exported(t, p.url, `"max_budget":2.0`, `"max_budget":-2`)...)...)
	if n := writes(); n != 0 {
		t.Fatalf("a dry run and a refused one made %d writes", n)
	}

	// The connection is lost after two budgets have their spend.
	var raises atomic.Int32
	relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Nodes[0].Admin})
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/raises") && raises.Add(1) > 2 {
			panic(http.ErrAbortHandler)
		}
		recorded := httptest.NewRecorder()
		relay.ServeHTTP(recorded, r.WithContext(t.Context())) // so that Close waits for the writes under way
		maps.Copy(w.Header(), recorded.Header())
		w.WriteHeader(recorded.Code)
		w.Write(recorded.Body.Bytes())
	}))
	run(e2e.ExitFailed, "The import is incomplete", append([]string{"acme", "--admin", failing.URL}, files...)...)
	failing.Close()
	if d := check("search-ada", "", 1); d.Code != client.CodeKeyDisabled {
		t.Fatalf("a key of an incomplete import: %+v", d)
	}
	run(e2e.ExitDone, "keys 0 4", append([]string{"acme"}, files...)...)

	for _, x := range []struct {
		key, endUser string
		remaining    int64
	}{
		{"search-ada", "", dollar * 3 / 4}, {"search-ci", "", dollar * 5 / 2}, {"ada-own", "", 0},
		{"search-ci", "u-17", dollar * 5 / 2}, {"search-ci", "u-18", dollar * 3 / 4}, {"search-ci", "u-19", 0}, {"search-ci", "new", dollar},
	} {
		if fits, over := check(x.key, x.endUser, x.remaining), check(x.key, x.endUser, x.remaining+1); !fits.Allowed && x.remaining > 0 || over.DeniedBy == nil {
			t.Errorf("%+v: all of it: %+v; one more: %+v", x, fits, over)
		}
	}
	if team, err := admin.Entity(t.Context(), "acme", "team:search"); err != nil || team.Type != "litellm-team" {
		t.Errorf("where the type team may not hang under org: %+v, %v", team, err)
	}
	for entity, want := range map[string]int64{"org:eng": 600 * dollar, "team:search": 60 * dollar, "team:search:user:ada": 18 * dollar, "user:ada": 4 * dollar} {
		b, err := client.Collect(admin.Balances(t.Context(), "acme", client.AssignmentFilter{Entity: entity}))
		if err != nil || len(b) != 1 || *b[0].Available != want {
			t.Errorf("%s has %+v, %v; want %d remaining", entity, b, err, want)
		}
	}
	for key, want := range map[string]client.Code{"blocked": client.CodeKeyDisabled, "old": client.CodeKeyUnknown, "reader": client.CodeKeyUnknown, "session": client.CodeKeyUnknown} {
		if d := check(key, "", 1); d.Code != want {
			t.Errorf("key %s: %s, want %s", key, d.Code, want)
		}
	}

	// A later export takes off what was spent since. Another run changes nothing, and enables no key that was disabled here.
	later := exported(t, p.url, `"spend":1.5`, `"spend":3`)
	run(e2e.ExitDone, "Imported", append([]string{"acme"}, later...)...)
	if !check("search-ci", "", dollar).Allowed || check("search-ci", "", dollar+1).Allowed {
		t.Error("search-ci does not have exactly a dollar left")
	}
	c.MustBursar(0, "key", "disable", "acme", check("search-ci", "", 1).Key)
	before := writes()
	run(e2e.ExitDone, "keys 0 4 entities 0 5 budgets 0 14 policies 0 3 providers 0 1", append([]string{"acme"}, later...)...)
	run(exitUsage, "in account acme, and a key cannot belong to two accounts", append([]string{"globex"}, files...)...)
	if after := writes(); after != before {
		t.Errorf("running it again made %d writes", after-before)
	}

	secret := secretOf("search-ada")
	for _, x := range []struct {
		model   string
		headers []string
		want    int
	}{
		{"fast", []string{"Authorization", "Bearer " + secret, "X-Api-Key", "sk-ant-from-the-environment"}, http.StatusOK},
		{"fast", []string{"X-Litellm-Api-Key", "Bearer " + secret}, http.StatusOK},
		{"fast", []string{"X-Api-Key", secret}, http.StatusOK},
		{"gpt-4o", []string{"X-Api-Key", secret}, http.StatusForbidden},
		{"fast", []string{"X-Api-Key", secret, "Bursar-Metadata", "note=" + secret}, http.StatusBadRequest},
		{"fast", []string{"X-Api-Key", secretOf("ada-own")}, http.StatusTooManyRequests},
		{"fast", []string{"X-Api-Key", secretOf("nobody")}, http.StatusUnauthorized},
	} {
		response, err := post(t, "http://"+gateway+"/v1/chat/completions", chat(x.model, "KEY="+secret, 10, false), x.headers...)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		if response.Body.Close(); response.StatusCode != x.want {
			t.Errorf("%+v: %d %s", x, response.StatusCode, body)
		}
	}
	if prompts, _ := p.seen(); len(prompts) != 3 || strings.Count(fmt.Sprint(prompts), "KEY=sk-REDACTED_BY_BURSAR*") != 3 {
		t.Errorf("the provider saw %q", prompts)
	}
	c.MustBursar(0, "ingest", "--key", secret, "--usage", "usd=0.5", "--endpoint", c.Nodes[0].HTTP)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if lines, err := client.Collect(admin.Ledger(t.Context(), "acme", client.LedgerFilter{Entity: "team:search:user:ada"})); len(lines) != 4 {
			return fmt.Errorf("the ledger has %d lines, want 4 (%v)", len(lines), err)
		}
		return nil
	})
	if strings.Contains(c.Nodes[0].Logged(), secret) {
		t.Error("the node has logged a secret")
	}
}

func endUser(id string) (s client.Subjects) {
	if id != "" {
		s = client.Subjects{"end_user": id}
	}
	return s
}

func TestARepeatedImportOpensNothingToTheKeysOfTheFirst(t *testing.T) {
	t.Parallel()
	masterKey := filepath.Join(t.TempDir(), "master")
	if err := os.WriteFile(masterKey, vault.NewMasterKey(), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.ExtraArgs = append(n.ExtraArgs, "--master-key-file", masterKey) })
	admin := adminOf(t, c)
	run := func(guarded, more string) (report string, code int) {
		const service = `guardrail: generic_guardrail_api, mode: pre_call, api_base: "https://scan.example.com"`
		sections := "guardrails:\n  - {guardrail_name: all, litellm_params: {" + service + ", default_on: true}}\n  - {guardrail_name: cards, litellm_params: {" + service + "}}\n"
		files := exported(t, "https://models.example.com/v1", "litellm_settings:", sections+more+"litellm_settings:", "model: "+guarded+"\n", "model: "+guarded+"\n      guardrails: [cards]\n")
		out, bad, code := c.Bursar(0, append([]string{"import", "litellm", "acme"}, files...)...)
		return out + bad, code
	}
	if report, code := run("none", ""); code != e2e.ExitDone {
		t.Fatal(report)
	}
	report, code := run("openai/gpt-4o-mini", "mcp_servers: {wiki: {url: 'https://wiki.example.com/mcp'}}\n")
	servers, err := client.Collect(admin.MCPServers(t.Context(), "acme"))
	if err != nil || code != e2e.ExitDone || len(servers) != 1 || servers[0].NeedsPolicy == nil {
		t.Fatalf("a server that no key was granted must need a policy: %+v, %v:\n%s", servers, err, report)
	}
	bound := false
	for p, err := range admin.Policies(t.Context(), "acme") {
		bindings, bindingsErr := admin.Bindings(t.Context(), "acme", p.ID)
		if err = cmp.Or(err, bindingsErr); err != nil {
			t.Fatal(err)
		}
		bound = bound || slices.Contains(p.Guardrails, "cards.models") && slices.Contains(bindings.Entities, "acme")
	}
	if !bound {
		t.Error("the model's new guardrail is not bound to the account")
	}
	if report, code = run("openai/gpt-4o", ""); code != exitUsage || !strings.Contains(report, "would not scan calls to all of the imported providers") {
		t.Errorf("a guardrail that exists for other providers: exit code %d\n%s", code, report)
	}
}

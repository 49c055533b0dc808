package guarantees

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/vault"
)

// rig is a cluster whose account acme has the project search, and whose provider repeats orders of package demo.
type rig struct {
	*e2e.Cluster
	root     *client.Admin
	gateways []string
	prompt   *e2e.LockedBuffer // all bodies that the provider has got
	secrets  *[]string         // that no log may have
}

func start(t *testing.T, nodes int, logLevel string) *rig {
	e2e.NotShort(t)
	r := &rig{prompt: &e2e.LockedBuffer{}, secrets: new([]string)}
	model := demo.New(demo.Options{Orders: true, Key: "sk-company"})
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		q.Body = io.NopCloser(io.TeeReader(q.Body, r.prompt))
		model.ServeHTTP(w, q)
	}))
	t.Cleanup(provider.Close)
	master := filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(master, vault.NewMasterKey(), node.ModePrivate); err != nil {
		t.Fatal(err)
	}
	r.Cluster = e2e.StartCluster(t, nodes, func(n *e2e.Node) {
		addr := e2e.Loopback(e2e.FreePorts(t, 1))
		r.gateways = append(r.gateways, "http://"+addr)
		n.ExtraArgs = []string{"--master-key-file", master, "--outbound-allow", "127.0.0.0/8", "--gateway-addr", addr, "--log-level", logLevel}
	})
	r.root = must(client.NewAdmin([]string{"http://" + r.Nodes[0].Admin}, r.Token))(t)
	t.Cleanup(r.root.Close)
	r.Put(0, "/v1/providers/company", map[string]any{"kind": "openai", "base_url": provider.URL + "/v1", "credential": "sk-company"})
	r.Put(0, "/v1/prices", json.RawMessage(`{"m":{"input_cost_per_token":1e-06,"output_cost_per_token":1e-06}}`))
	r.Put(0, "/v1/entity-types", client.EntityTypes{EntityTypes: []client.EntityType{{ID: "project"}}})
	r.Put(0, "/v1/accounts/acme", client.Account{Name: "Acme", Pseudonymize: &[]string{}})
	r.Put(0, "/v1/accounts/acme/entities", client.Entities{Entities: []client.Entity{{ID: "search", Type: "project"}}})
	t.Cleanup(func() {
		for _, n := range r.Nodes {
			for _, secret := range *r.secrets {
				if strings.Contains(n.Logged(), secret) {
					t.Errorf("the log of %s has a token", n.Name)
				}
			}
		}
	})
	return r
}

func (r *rig) run(name string, test func(r *rig)) {
	r.T.Run(name, func(t *testing.T) {
		sub := *r
		sub.Cluster = r.In(t)
		test(&sub)
	})
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

type response struct {
	status int
	body   string
	event  string
}

// send makes a request with a credential, and with headers as names and values in turn.
func (r *rig) send(method, address, credential, body string, headers ...string) response {
	r.T.Helper()
	q := must(http.NewRequestWithContext(r.T.Context(), method, address, strings.NewReader(body)))(r.T)
	if credential != "" {
		*r.secrets = append(*r.secrets, credential[len(credential)-20:])
		q.Header.Set("Authorization", "Bearer "+credential)
	}
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	a := must(e2e.Send(r.HTTP, q))(r.T)
	defer a.Body.Close()
	return response{a.StatusCode, string(must(io.ReadAll(a.Body))(r.T)), a.Header.Get(client.HeaderEvent)}
}

func chat(prompt string) string {
	return `{"model":"m","max_tokens":10,"messages":[{"role":"user","content":"` + prompt + `"}]}`
}

// calls checks the status of a call at each gateway, and returns the last response.
func (r *rig) calls(credential string, status int, headers ...string) (last response) {
	r.T.Helper()
	for _, gateway := range r.gateways {
		if last = r.send(http.MethodPost, gateway+"/v1/chat/completions", credential, chat("Hello"), headers...); last.status != status {
			r.T.Fatalf("%s: %d %s, want %d", gateway, last.status, last.body, status)
		}
	}
	return last
}

// line waits for the ledger line of a call.
func (r *rig) line(call response) (line client.LedgerLine) {
	r.T.Helper()
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		lines := r.Ledger(0)[call.event]
		if len(lines) != 1 {
			return os.ErrNotExist
		}
		line = lines[0]
		return nil
	})
	return line
}

// join makes a member with a role, who is signed in.
func (r *rig) join(email, role, entity string) (*client.Admin, client.Member) {
	r.T.Helper()
	m := must(r.root.InviteMember(r.T.Context(), "acme", client.Member{Email: email, Roles: []client.HeldRole{{Role: role, Entity: entity}}}))(r.T)
	person, _, err := client.Acceptance{Token: path.Base(m.Invitation.Link), Password: "a password that nobody guesses"}.Accept(r.T.Context(), []string{"http://" + r.Nodes[1].Admin})
	if err != nil {
		r.T.Fatal(err)
	}
	r.T.Cleanup(person.Close)
	return person, m
}

func (r *rig) form(address string, values url.Values) response {
	r.T.Helper()
	return r.send(http.MethodPost, address, "", values.Encode(), "Content-Type", "application/x-www-form-urlencoded")
}

func (r *rig) wants(got response, status int, text string) {
	r.T.Helper()
	if got.status != status || !strings.Contains(got.body, text) {
		r.T.Errorf("%d %s, want %d and %q", got.status, got.body, status, text)
	}
}

func TestSigningIn(t *testing.T) {
	t.Parallel()
	r := start(t, 3, "debug")
	r.run("a token acts as a key", tokenActsAsAKey)
	r.run("a stream outlives its token", streamOutlivesItsToken)
	r.run("an owner's token meets their budget", ownersTokenMeetsTheirBudget)
	r.run("a subject of a token gets a budget that resets", subjectOfATokenGetsABudgetThatResets)
	r.run("the device flow", deviceFlow)
	r.run("a new login begins no new limit", newLoginBeginsNoNewLimit)
	r.run("a member cannot replace their sign-in key", memberCannotReplaceTheirSignInKey)
	r.run("signing out everywhere ends logins", signingOutEverywhereEndsLogins)
	r.run("the CLI", commandsUseTheLogin)
	r.run("a dry run", dryRunShowsWhatApplyChanges)
}

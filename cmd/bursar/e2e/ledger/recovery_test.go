package ledger

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// recovery is a node with a gateway, whose provider, webhook, sink and mail server are the test's.
type recovery struct {
	*e2e.Cluster
	key, gateway string

	url, smtp             string
	calls, others, dialed *atomic.Int64 // requests of the provider; of the webhook and the sink; connections for mail
}

const accountPath = "/v1/accounts/" + e2e.Account

func newRecovery(t *testing.T) *recovery {
	r := &recovery{calls: new(atomic.Int64), others: new(atomic.Int64), dialed: new(atomic.Int64)}
	outside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if t.Log(req.Method, req.URL); !strings.HasPrefix(req.URL.Path, "/v1/") {
			r.others.Add(1)
			return
		}
		r.calls.Add(1)
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"model":"gpt-4o-mini","choices":[{"message":{"content":"hi"},"finish_reason":"stop"}],"usage":{"prompt_tokens":1,"completion_tokens":1}}`)
	}))
	t.Cleanup(outside.Close)
	mail := httptest.NewUnstartedServer(nil)
	mail.Config.ConnState = func(c net.Conn, _ http.ConnState) { r.dialed.Add(1); c.Close() }
	mail.Start()
	t.Cleanup(mail.Close)
	r.url, r.smtp = outside.URL, "smtp://"+mail.Listener.Addr().String()
	return r
}

// start starts a cluster of one node. With arguments for `bursar restore`, it returns what that has said.
func (r *recovery) start(t *testing.T, masterKey byte, restore ...string) (said string) {
	keyFile := filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(keyFile, slices.Repeat([]byte{masterKey}, 32), 0o600); err != nil {
		t.Fatal(err)
	}
	r.gateway = e2e.Loopback(e2e.FreePorts(t, 1))
	r.Cluster = e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.NeedsPrices = true
		n.ExtraArgs = []string{"--master-key-file", keyFile, "--gateway-addr", r.gateway, "--outbound-allow", "127.0.0.1/32", "--smtp-url", r.smtp, "--mail-from", "bursar@acme.test"}
		if restore != nil {
			said = (&e2e.Cluster{T: t}).Must(append([]string{"restore", "--node-id", n.Name, "--data-dir", n.Dir, "--in-doubt", "free"}, restore...)...)
		}
	})
	return said
}

func (r *recovery) post(path string, body, answer any) {
	r.T.Helper()
	if err := r.Insist(http.MethodPost, "http://"+r.Nodes[0].Admin+path, body, answer); err != nil {
		r.T.Fatal(err)
	}
}

func (r *recovery) enterSecrets() {
	r.Put(0, "/v1/providers/openai", map[string]any{"kind": "openai", "base_url": r.url + "/v1", "credential": "invented"})
	r.Put(0, accountPath+"/sinks/logs", map[string]any{"type": "http", "url": r.url + "/sink", "headers": map[string]string{"X-Key": "invented"}})
}

// backUp gives the cluster secrets, a key and channels, and stops it.
func (r *recovery) backUp() (backup string) {
	r.Put(0, accountPath, map[string]any{"name": "Acme"})
	var key struct{ Secret, Key string }
	r.post(accountPath+"/keys", map[string]any{"name": "app", "entity": e2e.Account}, &key)
	r.key = key.Secret + key.Key
	r.enterSecrets()
	r.Put(0, accountPath+"/channels/hook", map[string]any{"type": "webhook", "url": r.url + "/hook", "events": []string{"key.*"}})
	r.Put(0, accountPath+"/retention", map[string]any{"days": 400})
	backup = takeBackup(r.Cluster, 0)
	r.StopAll()
	return backup
}

const chatRequest = "POST /v1/chat/completions"

func (r *recovery) chat() (status int, body string) { return r.ask(chatRequest, "gpt-4o-mini") }

// ask sends the gateway a request, which is a method and a path.
func (r *recovery) ask(request, model string) (status int, body string) {
	caller := *r.Cluster
	caller.Token = r.key
	method, path, _ := strings.Cut(request, " ")
	status, answer, err := caller.Do(r.T.Context(), method, "http://"+r.gateway+path,
		map[string]any{"model": model, "messages": []map[string]string{{"role": "user", "content": "hi"}}})
	return status, fmt.Sprint(string(answer), err)
}

func (r *recovery) wantAnswer(request, model string, want int, text string) {
	r.T.Helper()
	if status, body := r.ask(request, model); status != want || !strings.Contains(body, text) {
		r.T.Errorf("%s for %s: %d %s; want %d with %q", request, model, status, body, want, text)
	}
}

// awaitAttempt raises an alert, and waits for an attempt of a channel that has ended with a text.
func (r *recovery) awaitAttempt(channel, text string) {
	r.T.Helper()
	r.post(accountPath+"/keys", map[string]any{"name": channel, "entity": e2e.Account}, nil)
	e2e.Eventually(r.T, time.Minute, func() error {
		var got json.RawMessage
		if err := r.Get(0, accountPath+"/channels/"+channel+"/deliveries", &got); err != nil || !strings.Contains(string(got), text) {
			return fmt.Errorf("no attempt has ended with %q: %s, %v", text, got, err)
		}
		return nil
	})
}

func (r *recovery) says(text string, wants ...string) {
	r.T.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			r.T.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}

func TestWithoutTheMasterKeyOnlyItsSecretsAreLostAndNothingFailsOpen(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	r := newRecovery(t)
	r.start(t, 1)
	lost := []string{"the credential of provider openai", "the headers of sink logs", "the signing secret of channel hook"}
	r.says(r.start(t, 2, "--discard-secrets", r.backUp()), append(lost, "The restore paused the automatic deletion")...)
	r.says(r.MustBursar(0, "cluster", "status"), append(lost, "paused the deletion of old ledger lines in these accounts: "+e2e.Account)...)
	doctor, _, _ := r.Bursar(0, "doctor", "--admin", r.Nodes[0].Admin)
	r.says(doctor, "Restoring the cluster from a backup discarded", "old usage records are no longer deleted automatically")
	var audit json.RawMessage
	if err := r.Get(0, "/v1/audit?action=cluster.discard_secrets", &audit); err != nil {
		t.Fatal(err)
	}
	r.says(string(audit), `"provider":1`)

	status, body := r.chat()
	r.says(body, "A restore from backup has discarded the secrets of provider openai.")
	r.awaitAttempt("hook", "discarded")
	if status != http.StatusServiceUnavailable || r.calls.Load()+r.others.Load() != 0 {
		t.Errorf("the call gets %d; the provider has had %d requests, and the receivers %d", status, r.calls.Load(), r.others.Load())
	}

	r.enterSecrets()
	r.Put(0, accountPath+"/channels/hook", map[string]any{"type": "webhook", "url": r.url + "/hook", "events": []string{"key.*"}})
	r.MustBursar(0, "channel", "rotate", e2e.Account, "hook")
	r.MustBursar(0, "retention", "set", e2e.Account, "--days", "400")
	r.awaitAttempt("hook", `"delivered"`)
	if status, body := r.chat(); status != http.StatusOK {
		t.Errorf("with the secrets entered again: %d %s", status, body)
	}
	if said := r.MustBursar(0, "cluster", "status"); strings.Contains(said, "A restore") {
		t.Errorf("something is left to do:\n%s", said)
	}
}

func TestADiscardedSecretRefusesOnlyTheCallsThatNeedIt(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	r := newRecovery(t)
	r.start(t, 1)
	r.MustBursar(0, "account", "create", e2e.Account, "Acme")
	r.Put(0, "/v1/providers/local", map[string]any{"kind": "openai", "base_url": r.url + "/v1", "models": []string{"gpt-4o"}, "priority": -1})
	r.Put(0, "/v1/providers/spare", map[string]any{"kind": "openai", "base_url": r.url + "/v1", "priority": 1})
	r.Put(0, "/v1/mcp-servers/tools", map[string]any{"url": r.url + "/mcp", "credential": "invented"})
	r.Put(0, accountPath+"/guardrails/scan", map[string]any{"type": "http", "url": r.url + "/scan", "credential": "invented", "fail_open": true})
	r.start(t, 2, "--discard-secrets", r.backUp())

	r.wantAnswer(chatRequest, "gpt-4o", http.StatusOK, "hi")
	r.wantAnswer(chatRequest, "gpt-4o-mini", http.StatusServiceUnavailable, "secrets of provider openai") // spare does not stand in
	r.wantAnswer("POST /mcp/tools", "", http.StatusServiceUnavailable, "secrets of MCP server tools")

	r.Put(0, accountPath+"/policies/scanned", map[string]any{"guardrails": []string{"scan"}})
	var key struct{ Secret, Key string }
	r.post(accountPath+"/keys", map[string]any{"name": "scanned", "entity": e2e.Account, "policies": []string{"scanned"}}, &key)
	r.key = key.Secret + key.Key
	r.wantAnswer(chatRequest, "gpt-4o", http.StatusServiceUnavailable, "secrets of guardrail scan")
	if r.StopAll(); r.calls.Load() != 1 || r.others.Load() != 0 {
		t.Errorf("the providers have had %d requests, and the other services %d; want 1 and 0", r.calls.Load(), r.others.Load())
	}
}

func TestADrillSaysSoAndSendsNothing(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	r := newRecovery(t)
	r.start(t, 1)
	r.says(r.start(t, 1, "--drill", r.backUp()), "The new cluster is a test copy (--drill)")
	r.says(r.MustBursar(0, "cluster", "status"), "is a DRILL")
	doctor, _, _ := r.Bursar(0, "doctor", "--admin", r.Nodes[0].Admin)
	r.says(doctor, "This cluster was restored with --drill")
	r.calls.Store(0) // its connection test has listed the provider's models
	_, refusal, _ := r.Bursar(0, "backup", filepath.Join(t.TempDir(), "backup"))
	r.says(refusal, "is a restore drill")

	for _, request := range []string{"POST /v1/chat/completions", "DELETE /v1/files/file-1", "POST /v1/batches/batch_1/cancel", "POST /mcp/tools"} {
		r.wantAnswer(request, "gpt-4o-mini", http.StatusServiceUnavailable, "is a test copy (restored with --drill)")
	}
	r.Put(0, accountPath+"/channels/mail", map[string]any{"type": "email", "to": []string{"ada@acme.test"}, "events": []string{"key.*"}})
	r.awaitAttempt("hook", "is a drill")
	r.awaitAttempt("mail", "is a test copy (restored with --drill)")
	if r.StopAll(); r.calls.Load()+r.others.Load()+r.dialed.Load() != 0 { // a gateway that stops sends what its sinks have left
		t.Errorf("the provider has had %d requests, the receivers %d, and the mail server %d connections", r.calls.Load(), r.others.Load(), r.dialed.Load())
	}
}

func TestEveryFieldOfAnAccountSurvivesAnExportOrIsNamed(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	unusual := map[string]any{ // no default among them
		"name": "Shop", "timezone": "Asia/Tokyo", "sign_in": map[string]any{"require": "second_factor"}, "detect_subjects": false,
		"end_user_header": "X-User", "member_header": "X-Member", "pseudonymize": []any{"end_user"}, "embed_origins": []any{"https://app.example"},
		"help_text": "Ask in #ai-help.", "help_url": "https://wiki.example/ai", "refuse_unknown_entities": true, "days": 400.0, "require_export": true,
	}
	named := []string{"sign_in"} // all others must come back
	old, fresh, dir := e2e.StartCluster(t, 1, nil), e2e.StartCluster(t, 1, nil), filepath.Join(t.TempDir(), "export")
	paths, types := []string{accountPath, accountPath + "/retention"}, []reflect.Type{reflect.TypeFor[client.Account](), reflect.TypeFor[client.Retention]()}
	settings := []map[string]any{{}, {}}
	for i, path := range paths {
		for field := range types[i].Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); field.Tag.Get("readOnly") == "" {
				if settings[i][name] = unusual[name]; unusual[name] == nil {
					t.Fatalf("%s.%s is new: give it a value in this test", types[i], field.Name)
				}
			}
		}
		old.Put(0, path, settings[i])
	}
	var manifest struct {
		NotApplied []string `json:"not_applied"`
	}
	if err := json.Unmarshal([]byte(old.MustBursar(0, "account", "export", e2e.Account, dir, "-o", "json")), &manifest); err != nil {
		t.Fatal(err)
	}
	fresh.MustBursar(0, "apply", "-f", filepath.Join(dir, "account.yaml"))
	for i, path := range paths {
		var got map[string]any
		if err := fresh.Get(0, path, &got); err != nil {
			t.Fatal(err)
		}
		for name, want := range settings[i] {
			isNamed := strings.Contains(strings.Join(manifest.NotApplied, "\n"), name)
			if isNamed != slices.Contains(named, name) || !isNamed && !cmp.Equal(got[name], want) {
				t.Errorf("%s was %v and is %v; the manifest names %q", name, want, got[name], manifest.NotApplied)
			}
		}
	}
}

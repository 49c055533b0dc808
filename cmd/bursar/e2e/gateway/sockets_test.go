package gateway

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/socketmock"
)

// socketRig is two gateways whose provider, which only the cluster knows, serves WebSockets.
type socketRig struct {
	*twoGateways
	mock *socketmock.Provider
}

func startSocketRig(t *testing.T) *socketRig {
	r := &socketRig{startTwoGateways(t), &socketmock.Provider{Key: "sk-company", Pause: 2 * time.Millisecond}}
	server := httptest.NewServer(r.mock)
	t.Cleanup(server.Close)
	r.MustBursar(0, "prices", "set", "m", "--in", "1", "--out", "10")
	r.MustBursar(0, "provider", "set", "sockets", "--kind", "openai", "--base-url", server.URL+"/v1", "--credential-file", writeFile(t, "key", r.mock.Key),
		"--websockets", "responses,realtime", "--priority=-1")
	return r
}

// keyWith returns the secret of a new key with a budget.
func (r *gatewayRig) keyWith(budget string) string {
	r.T.Helper()
	printed := r.MustBursar(0, "key", "create", "acme", "acme", fmt.Sprint("key-", time.Now().UnixNano()), "--budget", budget)
	words := strings.Fields(printed)
	return words[slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "bk_") })]
}

// equalsBooks holds the ledger to the provider's books, amount by amount and estimates to a tenth, and returns the dollars of all lines.
func (r *socketRig) equalsBooks() (usd int64) {
	r.T.Helper()
	show := func(usage map[string]int64) (shown []string) {
		for name, n := range usage {
			if n > 0 && name != "usd" && name != "tokens" {
				shown = append(shown, fmt.Sprint(name, "=", n))
			}
		}
		slices.Sort(shown)
		return shown
	}
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		var booked, billed []string
		usd = 0
		bills := r.mock.Bills()
		for _, l := range r.lines() {
			i := slices.IndexFunc(bills, func(b socketmock.Bill) bool { return b.ID == l.Metadata["answer"] })
			for _, name := range []string{"input_tokens", "output_tokens"} { // a response that is cut and not stored never reports them
				if l.Basis == client.BasisCounted && i >= 0 && max(l.Usage[name]-bills[i].Usage[name], bills[i].Usage[name]-l.Usage[name]) <= l.Usage[name]/10 {
					l.Usage[name] = bills[i].Usage[name]
				}
			}
			if booked, usd = append(booked, fmt.Sprint(*l.Model, show(l.Usage))), usd+l.Usage["usd"]; l.Unpriced || l.Metadata["bursar.transport"] != "websocket" {
				r.T.Fatalf("%+v", l)
			}
		}
		for _, b := range bills {
			billed = append(billed, fmt.Sprint(b.Model, show(b.Usage)))
		}
		slices.Sort(booked)
		if slices.Sort(billed); !slices.Equal(booked, billed) {
			return fmt.Errorf("the ledger has\n%s\nand the provider bills\n%s", strings.Join(booked, "\n"), strings.Join(billed, "\n"))
		}
		return nil
	})
	return usd
}

func TestOpenAIsSDKWorksOverSocketsUntilItsBudgetEnds(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	python := cmp.Or(os.Getenv("BURSAR_PYTHON"), "python3")
	if exec.Command(python, "-c", "import importlib.util as u, sys; sys.exit(not (u.find_spec('openai') and u.find_spec('websockets')))").Run() != nil {
		e2e.NotInstalled(t, "OpenAI's SDK: enforcer/gateway/testdata/clients/requirements.txt and BURSAR_PYTHON")
	}
	r := startSocketRig(t)
	var before int64
	for _, c := range []struct {
		api, want string
		cents     int64
	}{{"responses", "still open error", 1}, {"realtime", "refused", 10}} {
		script := exec.CommandContext(t.Context(), python, filepath.Join("testdata", "sockets.py"), c.api)
		script.Env = []string{"OPENAI_BASE_URL=http://" + r.inside + "/v1", "OPENAI_API_KEY=" + r.keyWith(fmt.Sprintf("usd=0.%02d/never", c.cents))}
		out, err := script.CombinedOutput()
		if err != nil || !strings.Contains(string(out), "Budget exceeded") || !strings.Contains(string(out), c.want) {
			t.Fatalf("%s: %v\n%s", c.api, err, out)
		}
		const cent = 10_000_000
		spent := r.equalsBooks() - before
		if before += spent; spent > c.cents*cent || spent < c.cents*cent/2 {
			t.Errorf("%s has spent %s of %d cents", c.api, client.Dollars(spent), c.cents)
		}
	}
}

func TestATurnOutlivesItsGatewayAndNotItsKey(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	r := startSocketRig(t)
	dial := func() (conn *websocket.Conn) {
		e2e.Eventually(t, e2e.ReadyWithin, func() (err error) {
			conn, _, err = websocket.Dial(t.Context(), "ws://"+r.addr+"/v1/responses", &websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {"Bearer " + r.keys["globex"]}}})
			return err
		})
		t.Cleanup(func() { conn.CloseNow() })
		return conn
	}
	// turn returns once so many messages have had a text.
	turn := func(conn *websocket.Conn, input, text string, times int) error {
		err := conn.Write(t.Context(), websocket.MessageText, fmt.Appendf(nil, `{"type":"response.create","model":"m","input":%q}`, input))
		for err == nil && times > 0 {
			var message []byte
			if _, message, err = conn.Read(t.Context()); strings.Contains(string(message), text) {
				times--
			} else if strings.Contains(string(message), `"response.completed"`) || strings.Contains(string(message), `"error"`) {
				return fmt.Errorf("got %s, want %s", message, text)
			}
		}
		return err
	}
	revoked := dial()
	r.MustBursar(0, "key", "revoke", "globex", r.key.ID, "--yes")
	e2e.Eventually(t, e2e.ReadyWithin, func() error { return turn(revoked, "x", `"status":401`, 1) })
	sent := len(r.mock.Bills())
	if err := turn(revoked, "x", `"status":401`, 1); err != nil || len(r.mock.Bills()) > sent {
		t.Errorf("a revoked key goes on: %v", err)
	}

	r.keys["globex"] = r.keyWith("usd=100/never")
	if err := turn(dial(), "[[out=100000]]", "delta", 100); err != nil {
		t.Fatal(err)
	}
	r.process.Kill()
	r.startGateway()
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		billed := r.mock.Bills()[sent]
		for _, l := range r.lines() {
			if billed.Ended && l.Usage["output_tokens"] == billed.Usage["output_tokens"] && l.Usage["input_tokens"] == billed.Usage["input_tokens"] {
				return nil
			}
		}
		return fmt.Errorf("the provider bills %+v, and the ledger has %+v", billed, r.lines())
	})
}

// BURSAR_CODEX names the program, of npm's @openai/codex. It is too large for .ci/run to install.
func TestCodexWorksOverSocketsUntilItsBudgetEnds(t *testing.T) {
	t.Parallel()
	program := os.Getenv("BURSAR_CODEX")
	if program == "" {
		t.Skip("BURSAR_CODEX is not set")
	}
	r := startSocketRig(t)
	home, key := t.TempDir(), r.keyWith("usd=0.05/never")
	config := fmt.Sprintf(`model = "m"
model_provider = "bursar"
check_for_update_on_startup = false
analytics.enabled = false
feedback.enabled = false
otel = {exporter = "none", metrics_exporter = "none", trace_exporter = "none"}
features = {plugins = false, remote_plugin = false, apps = false, daemon_auto_start = false, daemon_updates = false, in_app_updates = false}
model_providers.bursar = {name = "Bursar", base_url = "http://%s/v1", env_key = "BURSAR_KEY", supports_websockets = true}
`, r.inside)
	if err := os.WriteFile(filepath.Join(home, "config.toml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ prompt, want string }{{"Hello", "the the the"}, {"[[out=50000]]", "The response ends here"}, {"Hello", "Budget exceeded"}} {
		codex := exec.CommandContext(t.Context(), program, "exec", "--skip-git-repo-check", c.prompt)
		codex.Dir, codex.Env = t.TempDir(), []string{"HOME=" + home, "CODEX_HOME=" + home, "BURSAR_KEY=" + key}
		if out, _ := codex.CombinedOutput(); !strings.Contains(string(out), c.want) || strings.Contains(string(out), "Reconnecting") {
			t.Errorf("%s: want %q at once, got\n%s", c.prompt, c.want, out)
		}
	}
	if spent := r.equalsBooks(); spent > 50_000_000 {
		t.Errorf("%s of 5 cents are spent", client.Dollars(spent))
	}
}

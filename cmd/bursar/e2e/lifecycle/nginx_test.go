package lifecycle

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// startNginx runs the real nginx with the configuration that users are given, between callers and a server, and returns its base URL.
// Without nginx on this machine the test is skipped.
func startNginx(c *e2e.Cluster, token, behind string) string {
	c.T.Helper()
	program, err := exec.LookPath("nginx")
	if err != nil {
		e2e.NotInstalled(c.T, "nginx is not installed")
	}
	config, err := os.ReadFile("../../../../deploy/nginx.conf")
	if err != nil {
		c.T.Fatal(err)
	}
	addr := e2e.Loopback(e2e.FreePorts(c.T, 1))
	text := strings.NewReplacer(
		"127.0.0.1:7070", c.Nodes[0].HTTP, "127.0.0.1:7071", c.Nodes[1].HTTP, "127.0.0.1:7072", c.Nodes[2].HTTP,
		"127.0.0.1:8080", behind, "127.0.0.1:8000", addr, "bt_replace_me", token).Replace(string(config))
	file := filepath.Join(c.Dir, "nginx.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		c.T.Fatal(err)
	}
	cmd := exec.Command(program, "-c", file, "-p", c.Dir, "-e", filepath.Join(c.Dir, "nginx.log"),
		"-g", "daemon off; pid "+filepath.Join(c.Dir, "nginx.pid")+"; master_process off;")
	cmd.SysProcAttr = e2e.DieWithParent()
	if err := cmd.Start(); err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
		if said, err := os.ReadFile(filepath.Join(c.Dir, "nginx.log")); err == nil && c.T.Failed() {
			c.T.Logf("nginx: %s", said)
		}
	})
	base := "http://" + addr
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		response, err := http.Get(base)
		if err == nil {
			response.Body.Close()
		}
		return err
	})
	return base
}

// The configuration in deploy/ is what users start from: through the real nginx, every refusal keeps its status.
func TestNginxAsksBeforeItPassesARequestOn(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	c := e2e.StartCluster(t, 3, e2e.WithPrices)
	c.MakeTeam("team", 1_000_000)
	var passed atomic.Int64
	var seen atomic.Value // what stands behind nginx saw last
	seen.Store(http.Header{})
	behind := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		passed.Add(1)
		seen.Store(r.Header)
		io.WriteString(w, "done")
	}))
	defer behind.Close()
	admin, err := client.NewAdmin([]string{"http://" + c.Nodes[0].Admin}, c.Token)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	make := func(entity string, budgets ...client.Budget) client.Key {
		t.Helper()
		k, err := admin.CreateKey(t.Context(), e2e.Account, client.Key{Name: "test", Entity: entity, Budgets: budgets})
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	one := int64(0)
	good, poor, fast, dead := make("team"), make("team", client.Budget{Capability: "requests", Limit: &one, Cadence: client.Cadence{Every: "day"}}), make("team"), make("team")
	_, err = admin.PutPolicy(t.Context(), e2e.Account, client.Policy{ID: "models", Default: true, Models: client.ModelLists{Block: []string{"gpt-4o"}}})
	if err == nil {
		_, err = admin.PutPolicy(t.Context(), e2e.Account, client.Policy{ID: "slow", RateLimits: []client.RateLimit{{Capability: "requests", Limit: 1, Every: "hour"}}})
	}
	if err == nil {
		_, err = admin.BindPolicy(t.Context(), e2e.Account, "slow", client.Bindings{Keys: []string{fast.ID}})
	}
	if err == nil {
		err = admin.RevokeKey(t.Context(), e2e.Account, dead.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
	base := startNginx(c, c.Token, strings.TrimPrefix(behind.URL, "http://"))

	try := func(name, method, path, secret string, want int, code string) error {
		t.Helper()
		before := passed.Load()
		request, err := http.NewRequestWithContext(t.Context(), method, base+path, strings.NewReader(`{"prompt":"hello"}`))
		if err != nil {
			t.Fatal(err)
		}
		if secret != "" {
			request.Header.Set("Authorization", "Bearer "+secret)
		}
		// What a caller says of himself counts for nothing.
		request.Header.Set("X-Bursar-Model", "claude")
		request.Header.Set("X-Bursar-Usage", "requests=0")
		response, err := (&http.Client{Timeout: 10 * time.Second}).Do(request)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if response.StatusCode == http.StatusServiceUnavailable && passed.Load() == before {
			return fmt.Errorf("%s: %s", name, body) // no node can know, as between two leaders
		}
		if response.StatusCode != want || response.Header.Get("X-Bursar-Code") != code || (passed.Load() > before) != (want == 200) {
			t.Errorf("%s: %d %q %s, passed on: %v; want %d %q", name, response.StatusCode, response.Header.Get("X-Bursar-Code"), body, passed.Load() > before, want, code)
		}
		if want == 429 && response.Header.Get("Retry-After") == "" {
			t.Errorf("%s: no Retry-After", name)
		}
		return nil
	}
	ask := func(name, method, path, secret string, want int, code string) {
		t.Helper()
		e2e.Eventually(t, e2e.ReadyWithin, func() error { return try(name, method, path, secret, want, code) })
	}
	ask("a good key", "POST", "/models/claude/chat", good.Secret, 200, "")
	if h := seen.Load().(http.Header); h.Get("Authorization") != "" || h.Get("X-Bursar-Entity") != "team" {
		t.Errorf("what went on: %v", h)
	}
	ask("no key", "GET", "/models/claude/chat", "", 401, "key_unknown")
	ask("a revoked key", "POST", "/", dead.Secret, 401, "key_revoked")
	ask("no money", "POST", "/", poor.Secret, 402, "exceeds_limit")
	ask("a blocked model", "POST", "/models/gpt-4o/chat", good.Secret, 403, "model_blocked")
	ask("a blocked model, written otherwise", "POST", "/models/GPT%2D4o/chat", good.Secret, 403, "model_blocked")
	ask("once", "POST", "/", fast.Secret, 200, "")
	ask("too fast", "POST", "/", fast.Secret, 429, "rate_limited")

	two := make("team", client.Budget{Capability: "requests", Limit: new(int64(2)), Cadence: client.Cadence{Every: "never"}})
	ask("the first of two", "POST", "/", two.Secret, 200, "")
	ask("the second of two", "POST", "/", two.Secret, 200, "")
	ask("a third", "POST", "/", two.Secret, 402, "budget_exhausted")

	c.Nodes[0].Kill()
	for range 6 {
		ask("with a node less", "POST", "/", good.Secret, 200, "")
	}
}

package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestChildKeys(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	r := newGatewayRig(t, 3)
	r.Put(0, "/v1/prices", json.RawMessage(`{"m":{"input_cost_per_token":1e-6,"output_cost_per_token":1e-5}}`))
	h, err := client.NewHolder([]string{"http://" + r.addr}, r.key.Secret)
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	run := func(t *testing.T, args ...string) *e2e.Process {
		return e2e.Launch(t, filepath.Join(t.TempDir(), "log"), []string{"BURSAR_KEY=" + r.key.Secret, "BURSAR_GATEWAY_URL=" + r.addr, "AS_AGENT=1"}, args...)
	}

	t.Run("work and stop on every node at once", func(t *testing.T) {
		everywhere := func(secret string, want client.Code) {
			t.Helper()
			for i := range r.Nodes {
				var d client.CheckResponse
				if r.Decided(i, "/v1/check", client.CheckRequest{Key: secret, Usage: client.Usage{"requests": 1}}, &d); d.Code != want {
					t.Errorf("node %d: %s, want %s", i, d.Code, want)
				}
			}
		}
		for range 5 {
			child, err := h.CreateChild(t.Context(), client.ChildKey{Budgets: []client.Budget{{Capability: "requests", Limit: new(int64(1)), Cadence: client.Cadence{Every: "never"}}}})
			if err != nil {
				t.Fatal(err)
			}
			everywhere(child.Secret, client.CodeOK)
			if err := h.RevokeChild(t.Context(), child.ID); err != nil {
				t.Fatal(err)
			}
			everywhere(child.Secret, client.CodeKeyRevoked)
		}
	})

	t.Run("cap a run and say what it cost", func(t *testing.T) {
		p := run(t, "run", "--budget", "0.0035", "--", os.Args[0], "-test.run=^TestAsAgent$")
		// Three calls of 100 tokens in and 100 out cost $0.0033, and a fourth does not fit.
		if code := p.Wait(e2e.CommandWithin); code != 3 || !strings.Contains(p.Logged(), "this run cost $0.0033 of $0.0035") {
			t.Errorf("exit code %d, want the agent's 3 calls\n%s%s", code, p.Stdout, p.Logged())
		}
	})

	t.Run("pass a signal on", func(t *testing.T) {
		p := run(t, "run", "--", "sh", "-c", "env; exec sleep 60")
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if !strings.Contains(p.Stdout.String(), "OPENAI_API_KEY=bk_") {
				return errors.New("the command has not begun: " + p.Logged())
			}
			return nil
		})
		if code := p.Stop(syscall.SIGTERM, e2e.CommandWithin); code != 128+int(syscall.SIGTERM) || strings.Contains(p.Stdout.String(), r.key.Secret) {
			t.Errorf("exit code %d\n%s%s", code, p.Stdout, p.Logged())
		}
	})

	t.Run("leave none behind", func(t *testing.T) {
		if code := run(t, "run", "--", "no-such-command").Wait(e2e.CommandWithin); code != 127 {
			t.Errorf("exit code %d, want 127", code)
		}
		if live, err := h.Children(t.Context()); len(live) != 0 || err != nil {
			t.Errorf("%v, %v", live, err)
		}
	})
}

// TestAsAgent is the command of a run. It calls until it is refused, and exits with the number of calls.
func TestAsAgent(t *testing.T) {
	if os.Getenv("AS_AGENT") == "" {
		t.Skip("only as the command of bursar run")
	}
	for calls := range 10 {
		body := `{"model":"m","max_tokens":100,"messages":[{"role":"user","content":"[[demo in=100 out=100]]"}]}`
		q, _ := http.NewRequest(http.MethodPost, os.Getenv("OPENAI_BASE_URL")+"/chat/completions", strings.NewReader(body))
		q.Header.Set("Authorization", "Bearer "+os.Getenv("OPENAI_API_KEY"))
		a, err := e2e.Send(http.DefaultClient, q)
		if err != nil {
			t.Fatal(err)
		}
		if a.Body.Close(); a.StatusCode != http.StatusOK {
			fmt.Println(a.Status)
			os.Exit(calls)
		}
	}
}

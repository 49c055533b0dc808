package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// peakMemory returns the most resident memory that a process has had, in bytes. ok is false except on Linux.
func peakMemory(p *e2e.Process) (bytes int64, ok bool) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	_, after, found := strings.Cut(string(status), "VmHWM:")
	if err != nil || !found {
		return 0, false
	}
	kib, err := strconv.ParseInt(strings.Fields(after)[0], 10, 64)
	return kib << 10, err == nil
}

// send makes one call at the standalone gateway, and returns its status, or 0.
func (g *twoGateways) send(account, path, body string) int {
	q, _ := http.NewRequestWithContext(g.T.Context(), http.MethodPost, "http://"+g.addr+path, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer "+g.keys[account])
	q.Header.Set("Content-Type", "application/json")
	a, err := new(http.Client).Do(q)
	if err != nil {
		return 0
	}
	defer a.Body.Close()
	io.Copy(io.Discard, a.Body)
	return a.StatusCode
}

func TestOneAccountsBrokenServicesFailNoCallOfAnother(t *testing.T) {
	if !e2e.Long() {
		t.Skip("moves gigabytes; runs with BURSAR_LONG=1")
	}
	t.Parallel()
	const chat, mcp, atOnce, memoryCap = "/v1/chat/completions", "/mcp/s", 16, 1_000_000_000
	const masks, result = `{"action":"GUARDRAIL_INTERVENED","texts":[`, `{"jsonrpc":"2.0","id":1,"result":{`
	const list, call = `{"jsonrpc":"2.0","id":1,"method":"tools/list"}`, `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"t"}}`
	prompt := func(text string, copies int) string {
		message := `{"role":"user","content":"` + text + `"}`
		return `{"model":"m","max_tokens":5,"messages":[` + strings.Repeat(message+",", copies-1) + message + `]}`
	}
	long := prompt(strings.Repeat("x ", 1<<20), 1)

	g := startTwoGateways(t)
	g.post("acme", g.addr+chat, prompt("Hi", 1), http.StatusOK)
	for _, c := range []struct {
		name, path, request string
		head, piece, tail   string // the reply repeats piece up to its size
		megabytes           int
	}{
		{"a verdict with too many texts", chat, long, masks, `"",`, `""]}`, 16},
		{"a verdict that is no UTF-8", chat, long, masks + `"`, "\xff", `"]}`, 16},
		{"a mask eight times its text", chat, long, masks + `"`, "y", `"]}`, 16},
		{"a mask for a text with many copies", chat, prompt("a", 5000), masks + `"`, "y", `"]}`, 1},
		{"a verdict over its limit", chat, long, masks + `"`, "y", `"]}`, 64},
		{"a result over its limit", mcp, call, result + `"text":"`, "y", `"}}`, 64},
		{"a list that repeats a member", mcp, list, result, `"cacheScope":0,`, `"tools":[]}}`, 16},
		{"a stream whose event never ends", mcp, call, "data: ", "y", "", 64},
		{"a result that is nested too deep", mcp, call, result + `"a":`, "[", "", 30},
	} {
		megabyte := []byte(strings.Repeat(c.piece, (1<<20-100)/len(c.piece)))
		asked := make(chan struct{}, 1)
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			select {
			case asked <- struct{}{}:
			default:
			}
			if c.head == "data: " {
				w.Header().Set("Content-Type", "text/event-stream")
			}
			io.WriteString(w, c.head)
			for range c.megabytes {
				w.Write(megabyte)
			}
			io.WriteString(w, c.tail)
		}))
		g.Put(0, "/v1/accounts/globex/guardrails/g", map[string]any{"type": "http", "url": service.URL, "timeout_ms": 60_000})
		g.Put(0, "/v1/accounts/globex/policies/all", map[string]any{"default": true, "guardrails": []string{"g"}})
		g.Put(0, "/v1/accounts/globex/mcp-servers/s", map[string]any{"url": service.URL})
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if status := g.send("globex", c.path, c.request); len(asked) == 0 {
				return fmt.Errorf("%s: status %d, and the service was not asked", c.name, status)
			}
			return nil
		})

		var calls sync.WaitGroup
		for range atOnce {
			calls.Go(func() { g.send("globex", c.path, c.request) })
		}
		done := make(chan struct{})
		go func() { calls.Wait(); close(done) }()
		for running := true; running; {
			if status := g.send("acme", chat, prompt(strings.Repeat("Hi ", 50_000), 1)); status != http.StatusOK {
				t.Errorf("%s: another account gets %d", c.name, status)
			}
			select {
			case <-done:
				running = false
			case <-time.After(200 * time.Millisecond):
			}
		}
		service.Close()
		peak, known := peakMemory(g.process)
		if t.Logf("%s: the peak so far is %d MB", c.name, peak/1e6); known && peak > memoryCap {
			t.Fatalf("%s: the gateway has taken %d bytes", c.name, peak)
		}
	}
}

package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// These tests need programs that CI lacks. One runs the official conformance suite at the Go SDK's reference server,
// directly and through two gateways, and compares every check; it needs Node.js 24 or later. The other has Claude Code
// spend one budget on a mock model and a priced tool.
//
//	npm install --prefix /tmp/agents @anthropic-ai/claude-code
//	npm install --prefix /tmp/mcp @modelcontextprotocol/conformance@0.2.0-alpha.12
//	GOBIN=/tmp/mcp go install github.com/modelcontextprotocol/go-sdk/conformance/everything-server@v1.9.1
//	BURSAR_MCP_DIR=/tmp/mcp BURSAR_AGENTS_DIR=/tmp/agents go test -v ./cmd/bursar/e2e/gateway -run 'MCPConformance|ClaudeCode'

func TestTheMCPConformanceSuiteGivesTheSameResultsAsDirectly(t *testing.T) {
	dir := os.Getenv("BURSAR_MCP_DIR")
	if dir == "" {
		t.Skip("no conformance suite here: BURSAR_MCP_DIR")
	}
	g := startTwoGateways(t)
	for revision, stateless := range map[string]bool{"2026-07-28": true, "2025-11-25": false} {
		t.Run(revision, func(t *testing.T) {
			addr := e2e.Loopback(e2e.FreePorts(t, 1))
			server := exec.CommandContext(t.Context(), filepath.Join(dir, "everything-server"), "-http", addr, fmt.Sprint("-stateless=", stateless))
			server.Env = []string{}
			if err := server.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { server.Wait() })
			e2e.Eventually(t, e2e.ReadyWithin, func() error {
				conn, err := net.Dial("tcp", addr)
				if err == nil {
					conn.Close()
				}
				return err
			})
			g.MustBursar(0, "mcp-server", "set", revision, "--url", "http://"+addr, "--price", "*=0.001", "--open-to", "acme")
			direct := conformance(t, dir, revision, "http://"+addr)

			// The suite cannot send a key, so a proxy adds it. It takes turns between the two gateways.
			var turn atomic.Int64
			proxy := httptest.NewServer(&httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) {
				r.Out.URL = &url.URL{Scheme: "http", Host: []string{g.addr, g.inside}[turn.Add(1)%2], Path: "/mcp/" + revision}
				r.Out.Header.Set("Authorization", "Bearer "+g.keys["acme"])
				if r.Out.Body != nil { // the server closes it when the response begins, which can end the proxy's connection
					body, _ := io.ReadAll(r.Out.Body)
					r.Out.Body = io.NopCloser(bytes.NewReader(body))
				}
			}})
			defer proxy.Close()
			through := conformance(t, dir, revision, proxy.URL)
			if diff := cmp.Diff(direct, through); diff != "" || len(direct) < 30 {
				t.Errorf("of %d scenarios (-directly +through Bursar):\n%s", len(direct), diff)
			}
			failing := slices.DeleteFunc(slices.Sorted(maps.Keys(through)), func(name string) bool { return !strings.Contains(fmt.Sprint(through[name]), "FAILURE") })
			t.Logf("%d scenarios; %d checks succeed; these scenarios fail: %v", len(through), strings.Count(fmt.Sprint(through), "SUCCESS"), failing)
		})
	}
}

// conformance runs the scenarios of a revision, and returns the outcomes of their checks.
func conformance(t *testing.T, dir, revision, url string) map[string][]struct{ ID, Status string } {
	out := t.TempDir()
	suite := exec.CommandContext(t.Context(), filepath.Join(dir, "node_modules/.bin/conformance"), "server", "--url", url, "--requirements", revision, "-o", out)
	suite.Env = []string{"HOME=" + out, "PATH=" + os.Getenv("PATH")}
	printed, _ := suite.CombinedOutput() // the server itself fails some
	files, _ := filepath.Glob(filepath.Join(out, "*", "checks.json"))
	if len(files) == 0 {
		t.Fatalf("%s", printed)
	}
	results := map[string][]struct{ ID, Status string }{}
	for _, file := range files {
		var checks []struct{ ID, Status string }
		if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &checks) != nil {
			t.Fatalf("%s cannot be read: %v", file, err)
		}
		name := filepath.Base(filepath.Dir(file))
		results[name[:len(name)-len("-2026-01-02T03-04-05-678Z")]] = checks
	}
	return results
}

// searchingModel is a model of the Messages API that always calls the tool search. It counts its own calls.
type searchingModel struct {
	calls   atomic.Int64
	refused atomic.Bool // it has read a refusal of the tool
}

const searchingModelCost = 20_000*1_000 + 20*2_000 // nano-dollars for each call

func (m *searchingModel) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if r.URL.Path != "/v1/messages" {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	if strings.Contains(string(body), "udget exceeded") {
		m.refused.Store(true)
	}
	n := m.calls.Add(1)
	w.Header().Set("Content-Type", "text/event-stream")
	for _, e := range [][2]string{
		{"message_start", fmt.Sprintf(`,"message":{"id":"msg_%d","type":"message","role":"assistant","model":"m","content":[],"usage":{"input_tokens":20000,"output_tokens":1}}`, n)},
		{"content_block_start", fmt.Sprintf(`,"index":0,"content_block":{"type":"tool_use","id":"toolu_%d","name":"mcp__exa__search","input":{}}`, n)},
		{"content_block_stop", `,"index":0`},
		{"message_delta", `,"delta":{"stop_reason":"tool_use"},"usage":{"output_tokens":20}`},
		{"message_stop", ""},
	} {
		fmt.Fprintf(w, "event: %s\ndata: {\"type\":%[1]q%s}\n\n", e[0], e[1])
	}
}

func TestClaudeCodeSpendsOneBudgetOnAModelAndATool(t *testing.T) {
	agents := os.Getenv("BURSAR_AGENTS_DIR")
	programs, _ := filepath.Glob(filepath.Join(agents, "node_modules/@anthropic-ai/claude-code-*/claude"))
	if agents == "" || len(programs) == 0 {
		t.Skip("no agent here: BURSAR_AGENTS_DIR")
	}
	g, tools, model := startTwoGateways(t), startToolServer(t), new(searchingModel)
	provider := httptest.NewServer(model)
	defer provider.Close()
	g.MustBursar(0, "provider", "set", "anthropic", "--kind", "anthropic", "--base-url", provider.URL)
	g.MustBursar(0, "prices", "set", "m", "--in", "1", "--out", "2")
	g.MustBursar(0, "mcp-server", "set", "exa", "--url", tools.url, "--credential-file", writeFile(t, "key", toolServerKey), "--price", "search=1.20", "--open-to", "acme")

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	home := t.TempDir()
	run := exec.CommandContext(ctx, e2e.Program(t), "run", "--budget", "5", "--mcp", "exa", "--gateway-url", "http://"+g.inside, "--",
		programs[0], "-p", "Search until you find it.", "--model", "m", "--allowedTools", "mcp__exa__search")
	run.Dir, run.WaitDelay = t.TempDir(), time.Second
	run.Env = []string{
		"HOME=" + home, "TMPDIR=" + home, "CLAUDE_CODE_TMPDIR=" + home, "PATH=" + os.Getenv("PATH"), "BURSAR_KEY=" + g.keys["acme"],
		"CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1", "DISABLE_TELEMETRY=1", "DISABLE_ERROR_REPORTING=1", "DISABLE_AUTOUPDATER=1",
		"CLAUDE_CODE_DISABLE_OFFICIAL_MARKETPLACE_AUTOINSTALL=1", "AWS_EC2_METADATA_DISABLED=true", "METADATA_SERVER_DETECTION=none",
	}
	out, _ := run.CombinedOutput() // it ends with a refusal
	t.Logf("%d calls of the model and %d of the tool:\n%s", model.calls.Load(), tools.calls.Load(), out)
	if tools.calls.Load() != 4 || !model.refused.Load() || !strings.Contains(string(out), "udget exceeded") {
		t.Errorf("want four calls of the tool, a refusal that the model reads, and then one of the model")
	}
	g.awaitSpend(map[string][2]int64{
		"m":              {model.calls.Load(), model.calls.Load() * searchingModelCost},
		"mcp/exa/search": {tools.calls.Load(), tools.calls.Load() * 1_200_000_000},
	})
}

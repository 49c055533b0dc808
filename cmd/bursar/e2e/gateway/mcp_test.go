package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

const toolServerKey = "tool-server-key"

// toolServer is an MCP server of revision 2025-11-25, with one session. It counts the calls of its tools.
type toolServer struct {
	url   string
	calls atomic.Int64
}

func startToolServer(t *testing.T) *toolServer {
	s := new(toolServer)
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.url = server.URL + "/mcp"
	return s
}

func (s *toolServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m struct {
		ID     json.RawMessage
		Method string
	}
	status, result := http.StatusOK, `{}`
	switch err := json.NewDecoder(r.Body).Decode(&m); {
	case r.Header.Get("Authorization") != "Bearer "+toolServerKey:
		status = http.StatusUnauthorized
	case r.Method != http.MethodPost:
		status = http.StatusMethodNotAllowed
	case m.Method == "initialize":
		w.Header().Set("Mcp-Session-Id", "session-1")
		result = `{"protocolVersion":"2025-11-25","capabilities":{"tools":{}},"serverInfo":{"name":"mock","version":"1"}}`
	case err != nil, r.Header.Get("Mcp-Session-Id") != "session-1":
		status = http.StatusBadRequest
	case m.ID == nil:
		status = http.StatusAccepted
	case m.Method == "tools/list":
		const schema = `"inputSchema":{"type":"object"}`
		result = `{"tools":[{"name":"search",` + schema + `},{"name":"delete_all",` + schema + `},{"name":"fetch",` + schema + `}]}`
	case m.Method == "tools/call":
		s.calls.Add(1)
		result = `{"content":[{"type":"text","text":"Nothing was found."}]}`
	}
	w.Header().Set("Content-Type", "application/json")
	if w.WriteHeader(status); status == http.StatusOK {
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,"result":%s}`, m.ID, result)
	}
}

// mcpClient sends messages to the server exa.
type mcpClient struct {
	*twoGateways
	key, session string
}

// expect sends a message to a gateway, again only while the gateway has not heard of the server or cannot decide.
func (c *mcpClient) expect(gateway, method, name string, status int, text string) {
	c.T.Helper()
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		message := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q,"params":{"name":%q}}`, method, name)
		q, _ := http.NewRequest(http.MethodPost, "http://"+gateway+"/mcp/exa", strings.NewReader(message))
		q.Header = http.Header{"Authorization": {"Bearer " + c.key}, "Content-Type": {"application/json"}, "Mcp-Session-Id": {c.session}, "Bursar-Subjects": {"task=7"}}
		a, err := c.HTTP.Do(q)
		if err != nil {
			c.T.Fatal(err)
		}
		defer a.Body.Close()
		body, _ := io.ReadAll(a.Body)
		if a.Header.Get(client.HeaderCode) == string(client.CodeUnavailable) || strings.Contains(string(body), "no MCP server") {
			return fmt.Errorf("%s", body)
		}
		if a.StatusCode != status || !strings.Contains(string(body), text) {
			c.T.Errorf("%s %s: %d %s, want %d and %s", method, name, a.StatusCode, body, status, text)
		}
		if method == "initialize" {
			c.session = a.Header.Get("Mcp-Session-Id")
		}
		return nil
	})
}

// awaitSpend waits until acme's ledger has so many calls and nano-dollars under each name, and no others.
func (g *twoGateways) awaitSpend(want map[string][2]int64) {
	g.T.Helper()
	e2e.Eventually(g.T, e2e.ReadyWithin, func() error {
		got := map[string][2]int64{}
		for _, lines := range g.Ledger(0) {
			for _, l := range lines {
				if l.Usage["requests"] > 0 {
					got[*l.Model] = [2]int64{got[*l.Model][0] + l.Usage["requests"], got[*l.Model][1] + l.Usage["usd"]}
				}
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("the ledger has %v, and the servers' books %v", got, want)
		}
		return nil
	})
}

func TestToolsUnderPoliciesAndBudgetsAtAnyGateway(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g, server, issuer := startTwoGateways(t), startToolServer(t), testissuer.New(t)
	file := writeFile(t, "bursar.yaml", fmt.Sprintf(`
mcp_servers: [{id: exa, url: %q, credential: %s, accounts: [acme, globex], prices: {search: 0.005, "delete_*": 0}}]
accounts:
  - id: acme
    assignments:
      - {entity: acme, capability: usd, limit: 0.015, cadence: never}
      - {entity: acme, capability: requests, limit: 0, cadence: never, models: ["s*"]}
    policies: [{id: agents, default: true, models: {allow: [demo]}, tools: {allow: [exa/search, exa/fetch, exa/delete_all], block: ["*/delete_*"]}}]
    keys: [{name: ci, entity: acme}]
    trusts: [{id: ci, issuer: %q, audience: bursar, claims: {sub: "repo:acme/*"}, key: acme/ci}]
`, server.url, toolServerKey, issuer.URL))
	g.MustBursar(0, "apply", "-f", file)
	if out := g.MustBursar(0, "apply", "-f", file, "--dry-run"); !strings.Contains(out, "0 to create, 0 to change") {
		t.Errorf("the file differs from what it has written:\n%s", out)
	}
	if _, refusal, _ := g.Bursar(0, "mcp-server", "set", "exa", "--url", server.url+"/other"); !strings.Contains(refusal, "a stored credential is never sent to a new address") {
		t.Errorf("a server that moves with its credential: %q", refusal)
	}
	if _, refusal, _ := g.Bursar(0, "policy", "set", "acme", "p", "--block-tool", "mcp/exa/delete_all"); !strings.Contains(refusal, `Write "exa/delete_all" instead`) {
		t.Errorf("a policy with a tool's name in the ledger: %q", refusal)
	}

	c := &mcpClient{twoGateways: g, key: g.keys["acme"]}
	c.expect(g.inside, "initialize", "", http.StatusOK, "serverInfo")
	for _, gateway := range []string{g.addr, g.inside} {
		c.expect(gateway, "tools/list", "", http.StatusOK, `"search","inputSchema":{"type":"object"}},{"name":"fetch"`)
		c.expect(gateway, "tools/call", "search", http.StatusOK, "Nothing was found")
	}
	c.expect(g.addr, "tools/call", "delete_all", http.StatusOK, `"code":-32602`)
	c.expect(g.addr, "tools/call", "added_later", http.StatusOK, "not among the allowed tools")
	c.expect(g.addr, "resources/read", "", http.StatusOK, "exa/method:resources/read")
	c.expect(g.addr, "tools/call", "fetch", http.StatusOK, "has no price")
	(&mcpClient{g, g.keys["globex"], c.session}).expect(g.addr, "tools/call", "search", http.StatusNotFound, "no such session")

	for path, body := range map[string]string{
		"/v1/responses":              `{"model":"demo","input":"x","tools":[{"type":"mcp","server_url":"https://mcp.example.com"}]}`,
		"/v1/responses/input_tokens": `{"model":"demo","input":"x","tools":[{"type":"mcp","server_url":"https://mcp.example.com"}]}`,
		"/v1/chat/completions":       `{"model":"demo","messages":[],"mcp_servers":[{"url":"https://mcp.example.com"}]}`,
	} {
		if _, refusal := g.post("acme", g.addr+path, body, http.StatusForbidden); !strings.Contains(string(refusal), client.HostedMCP) {
			t.Errorf("%s with a hosted MCP tool: %s", path, refusal)
		}
	}

	job := &mcpClient{twoGateways: g, key: issuer.Token(testissuer.Claims{})}
	job.expect(g.addr, "initialize", "", http.StatusOK, "serverInfo")
	job.expect(g.inside, "tools/call", "search", http.StatusOK, "Nothing was found")
	g.awaitSpend(map[string][2]int64{"mcp/exa/search": {3, 15_000_000}})
	c.expect(g.addr, "tools/call", "search", http.StatusOK, `"isError":true`)
	c.expect(g.addr, "tools/list", "", http.StatusOK, "search")
	g.MustBursar(0, "policy", "set", "acme", "halt", "--rate", "requests=0/minute")
	g.MustBursar(0, "policy", "bind", "acme", "halt", "acme")
	c.expect(g.addr, "tools/call", "search", http.StatusOK, `The policy \"halt\" refuses`)
	c.expect(g.addr, "ping", "", http.StatusOK, `"result":{}`)
	if calls := server.calls.Load(); calls != 3 {
		t.Errorf("the server has run %d calls, want 3", calls)
	}

	if all := g.MustBursar(0, "audit", "list", "-o", "json") + g.MustBursar(0, "mcp-server", "get", "exa", "-o", "json") + g.Nodes[0].Logged(); strings.Contains(all, toolServerKey) {
		t.Error("the audit trail, the API or a log has the server's credential")
	}
}

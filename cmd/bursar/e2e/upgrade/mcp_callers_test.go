package upgrade

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const toolResult = "the company's data"

func serveTool(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"jsonrpc":"2.0","id":1,"result":{"content":[{"type":"text","text":%q}]}}`, toolResult)
}

// callTool returns a gateway's response to a call of exa/search. It calls again only while the node cannot decide.
func callTool(t *testing.T, gateway, key string) (text string) {
	t.Helper()
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		const call = `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"search"}}`
		request, _ := http.NewRequest(http.MethodPost, "http://"+gateway+"/mcp/exa", strings.NewReader(call))
		request.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		text = string(body)
		if response.Header.Get(client.HeaderCode) == string(client.CodeUnavailable) {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return err
	})
	return text
}

func TestRollingUpgradeFromTheReleaseStopsNoCallerOfAnMCPServer(t *testing.T) {
	t.Parallel()
	eachReleasedProgram(t, func(t *testing.T, released string) {
		server := httptest.NewServer(http.HandlerFunc(serveTool))
		t.Cleanup(server.Close)
		master := writeFile(t, filepath.Join(t.TempDir(), "master.key"), strings.Repeat("k", 32))
		var gateways []string
		c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
			gateway := e2e.Loopback(e2e.FreePorts(t, 1))
			gateways = append(gateways, gateway)
			n.Program = released
			n.ExtraArgs = []string{"--master-key-file", master, "--outbound-allow", "127.0.0.0/8", "--gateway-addr", gateway}
		})
		if !clusterVersion(c).Old(replay.MCPServersAreOpen) {
			t.Skip("this release closes MCP servers by itself")
		}
		c.Put(0, "/v1/entity-types", client.EntityTypes{EntityTypes: []client.EntityType{{ID: "customer"}}})
		keys := map[string]string{}
		for _, holder := range []string{"acme/acme", "acme/globex", "acme/initech", "other/other", "idle/idle"} {
			account, entity, _ := strings.Cut(holder, "/")
			if entity == account {
				c.Put(0, "/v1/accounts/"+account, client.Account{Name: account})
			} else {
				c.Put(0, "/v1/accounts/acme/entities", client.Entities{Entities: []client.Entity{{ID: entity, Type: "customer"}}})
			}
			var key client.Key
			url := "http://" + c.Nodes[0].Admin + "/v1/accounts/" + account + "/keys"
			if err := c.Insist(http.MethodPost, url, client.Key{Name: "agent", Entity: entity}, &key); err != nil {
				t.Fatal(err)
			}
			keys[entity] = key.Secret
		}
		c.Put(0, "/v1/mcp-servers/exa", client.MCPServer{URL: server.URL, Credential: "invented", Prices: map[string]int64{"*": 0}})
		c.Put(0, "/v1/accounts/acme/policies/tools", client.Policy{Tools: &client.ToolLists{Allow: []string{"exa/search"}}})
		c.Put(0, "/v1/accounts/acme/policies/tools/bindings", client.Bindings{Entities: []string{"acme"}})

		callersAreServed := func(when string) {
			for i, gateway := range gateways {
				for _, holder := range []string{"acme", "globex", "other"} {
					if text := callTool(t, gateway, keys[holder]); !strings.Contains(text, toolResult) {
						t.Errorf("%s, %s gets at node %d: %s", when, holder, i+1, text)
					}
				}
			}
		}
		for i := range c.Nodes {
			e2e.Eventually(t, e2e.ReadyWithin, func() error { return c.Get(i, "/v1/accounts/acme/policies/tools", new(client.Policy)) })
		}
		callersAreServed("before the upgrade")
		for i := range c.Nodes {
			replaceNode(c, i)
			callersAreServed(fmt.Sprintf("with %d new nodes", i+1))
		}
		for i := range c.Nodes {
			awaitVersion(c, i, schema.LatestVersion)
		}
		callersAreServed("after the upgrade")
		for holder, remedy := range map[string]string{"initech": "--allow-tool", "idle": "--open-to"} {
			if text := callTool(t, gateways[0], keys[holder]); !strings.Contains(text, remedy) {
				t.Errorf("%s has never called, and gets: %s", holder, text)
			}
		}
		report, _, _ := c.Bursar(0, "doctor")
		for _, named := range []string{"open to these accounts: acme, other.", "keeps that open to them: globex."} {
			if !strings.Contains(report, named) {
				t.Errorf("the doctor does not say %q:\n%s", named, report)
			}
		}
		replicasAgree(c)
	})
}

package litellm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestAnMCPServerKeepsItsCredentialAndPrices(t *testing.T) {
	for settings, want := range map[string]string{
		"auth_type: bearer_token, auth_value: Bearer t":                             "wiki t map[] map[*:0]",
		"auth_type: api_key, authentication_token: os.environ/PROVIDER_KEY":         "wiki  map[X-API-Key:sk-provider-secret] map[*:0]",
		"auth_type: basic, auth_value: 'a:b', alias: docs":                          "docs  map[Authorization:Basic YTpi] map[*:0]",
		"auth_type: token, auth_value: t, static_headers: {X-Team: red}":            "wiki  map[Authorization:token t X-Team:red] map[*:0]",
		"mcp_info: {mcp_server_cost_info: {tool_name_to_cost_per_query: {a: 0.5}}}": "wiki  map[] map[*:0 a:500000000]",
	} {
		p := planOf(map[string]string{"config.yaml": "mcp_servers: {wiki: {url: 'https://h/mcp', " + settings + "}}"})
		if len(p.Problems) > 0 || len(p.MCPServers) != 1 {
			t.Fatal(settings, p.Problems, p.Notes)
		}
		if s := p.MCPServers[0]; fmt.Sprintln(s.ID, s.Credential, s.Headers, s.Prices) != want+"\n" {
			t.Errorf("%s: %+v, want %s", settings, s, want)
		}
	}
}

func TestAKeyReachesOnlyTheToolsThatLiteLLMGrants(t *testing.T) {
	const config = `
mcp_servers:
  open: {url: "https://a/mcp", allow_all_keys: true}
  wiki: {url: "https://b/mcp", allowed_tools: [find, edit]}
  jira: {url: "https://c/mcp", access_groups: [staff]}
`
	const wiki = " wiki/edit wiki/find wiki/method:*"
	for _, c := range []struct{ key, team, org, want string }{
		{want: "open/*"},
		{key: `"mcp_servers": ["wiki"]`, want: "open/*" + wiki},
		{key: `"mcp_servers": ["no-mcp-servers"]`, team: `"mcp_servers": ["wiki"]`},
		{key: `"mcp_tool_permissions": {"wiki": ["wiki-find", "drop"]}`, want: "open/* wiki/find wiki/method:*"},
		{team: `"mcp_access_groups": ["staff"]`, want: "jira/* open/*"},
		{team: `"mcp_servers": ["all-proxy-mcpservers"]`, want: "jira/* open/*" + wiki},
		{key: `"mcp_servers": ["wiki", "jira"]`, team: `"mcp_tool_permissions": {"jira": ["read"]}`, want: "jira/read jira/method:* open/*"},
		{key: `"mcp_servers": ["wiki", "jira"]`, org: `"mcp_servers": ["jira"]`, want: "jira/* open/*"},
		{key: `"mcp_servers": ["wiki"]`, team: `"mcp_toolsets": ["in-the-database"]`, want: "open/*"},
	} {
		p := planOf(map[string]string{"config.yaml": config, "rows.json": fmt.Sprintf(`[{"token": %q, "team_id": "t", "object_permission": {%s}},
			{"team_id": "t", "organization_id": "o", "object_permission": {%s}}, {"organization_id": "o", "object_permission": {%s}}]`, strings.Repeat("a", 64), c.key, c.team, c.org)})
		i := slices.IndexFunc(p.Policies, func(x client.Policy) bool { return slices.Contains(p.Keys[0].Policies, x.ID) })
		if len(p.Problems) > 0 || i < 0 || !p.Keys[0].LimitsTools {
			t.Fatal(c, p.Problems, p.Policies)
		}
		if got := strings.Join(p.Policies[i].Tools.Allow, " "); got != strings.TrimSpace("hosted:mcp "+c.want) {
			t.Errorf("%+v: allowed are %s", c, got)
		}
	}
}

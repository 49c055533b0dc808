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
		if len(p.Problems) > 0 || i < 0 {
			t.Fatal(c, p.Problems, p.Policies)
		}
		if got := strings.Join(p.Policies[i].Tools.Allow, " "); got != strings.TrimSpace("hosted:mcp "+c.want) {
			t.Errorf("%+v: allowed are %s", c, got)
		}
	}
}

func TestALaterKeyReachesOnlyWhatLiteLLMGrantsToAllKeysOrToItsTeam(t *testing.T) {
	const config = `
mcp_servers:
  open: {url: "https://a/mcp", allow_all_keys: true}
  wiki: {url: "https://b/mcp", allow_all_keys: true, allowed_tools: [find]}
  jira: {url: "https://c/mcp", disallowed_tools: [drop]}
`
	const team = `{"team_id": "t", "object_permission": {"mcp_servers": ["jira"]}}`
	for _, c := range []struct{ settings, rows, ofTeam string }{
		{rows: team, ofTeam: "&{[hosted:mcp jira/* open/* wiki/find wiki/method:*] [jira/drop]}"},
		{rows: team, settings: "general_settings: {require_key_mcp_access_defined: true}"},
		{rows: team + `, {"user_id": "u", "object_permission": {"mcp_servers": ["open"]}}`},
		{rows: `{"team_id": "t"}`},
	} {
		p := planOf(map[string]string{"config.yaml": config + c.settings, "rows.json": "[" + c.rows + "]"})
		listsAt := func(entity string) string {
			if i := slices.IndexFunc(p.Policies, func(x client.Policy) bool { return x.ID == p.Bound[entity] }); i >= 0 {
				return fmt.Sprint(p.Policies[i].Tools)
			}
			return ""
		}
		for _, s := range p.MCPServers {
			if isOpen := s.NeedsPolicy == nil; isOpen != (s.ID == "open") {
				t.Errorf("%s is open without a policy: %v", s.ID, isOpen)
			}
		}
		if got := listsAt("acme"); got != "&{[* wiki/find wiki/method:*] [jira/drop]}" || len(p.Problems) > 0 {
			t.Errorf("%+v: the account has the lists %s, %v", c, got, p.Problems)
		}
		if got := listsAt("team:t"); got != c.ofTeam {
			t.Errorf("%+v: the team has the lists %s", c, got)
		}
	}
}

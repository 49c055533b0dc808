package litellm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

const (
	guardrailName = "cards"
	forbiddenText = "FORBIDDEN"
)

var (
	// singleNames have one deployment each, so that a call in either API has one place to go.
	singleNames = []string{"single-1", "single-2", "single-3"}
	tools       = []string{"find", "edit", "drop"}
)

// addServices adds a guardrail and MCP servers to the main file.
func (g *generator) addServices() {
	main, _ := g.files["config.yaml"].(object)
	params := object{}
	for i, value := range some(g, []any{"2.10", 2.5, 7, false, "False", "12345678901234567890", []any{"en", 1}, object{"deep": g.indirect("north")}, g.indirect("True")}, 5) {
		params[fmt.Sprint("p", i)] = value
	}
	main["guardrails"] = []any{object{"guardrail_name": guardrailName, "litellm_params": object{
		"guardrail": "generic_guardrail_api", "mode": "pre_call", "api_base": g.indirect(g.mock + "/scan"), "additional_provider_specific_params": params,
		"default_on": pick(g, []any{false, false, false, true, "os.environ/SCAN_ALL", "os.environ/SCAN_ALL"}),
	}}}
	g.env["SCAN_ALL"] = pick(g, []string{"True", "false"})

	servers := object{}
	for _, name := range []string{"wiki", "jira", "crm"} {
		server, transport, alias := object{"url": g.mock + "/" + name + "/mcp", "allow_all_keys": g.oneIn(3)}, "MCPTransport.http", ""
		if g.oneIn(2) {
			transport, server["transport"] = "http", "http"
		}
		if g.oneIn(3) {
			alias = name + "_alias"
			server["alias"] = alias
		}
		for _, list := range some(g, []string{"allowed_tools", "disallowed_tools"}, 2) {
			server[list] = some(g, tools, 2)
		}
		server["access_groups"], servers[name] = some(g, accessGroups, 1), server
		id := fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%s|%s|%s||%s", name, server["url"], transport, alias)))
		g.mcpNames, g.mcpIDs = append(g.mcpNames, name, id, cmp.Or(alias, id)), append(g.mcpIDs, cmp.Or(alias, name))
	}
	main["mcp_servers"] = servers
}

func (g *generator) permission() object {
	permission := object{"object_permission_id": "p", "mcp_servers": some(g, g.mcpNames, 3), "mcp_access_groups": some(g, accessGroups, 1)}
	if g.oneIn(2) {
		permission["mcp_tool_permissions"] = object{pick(g, g.mcpNames): some(g, tools, 2)}
	}
	return permission
}

// addServiceCalls adds calls in both of OpenAI's APIs, calls that a guardrail may block, and calls of tools. The first key has no limits.
func (g *generator) addServiceCalls(keys []virtualKey) {
	for _, name := range singleNames {
		inResponses := newCall(name, keys[0])
		inResponses.Responses = true
		g.calls = append(g.calls, newCall(name, keys[0]), inResponses)
	}
	for _, name := range slices.Concat(g.names, singleNames) {
		if c := newCall(name, keys[0]); !strings.HasPrefix(name, "deployment-") { // an id gets its whole group's guardrails here
			c.Forbidden = true
			g.calls = append(g.calls, c)
		}
	}
	for _, server := range g.mcpIDs {
		for _, tool := range tools {
			c := newCall(server, pick(g, []virtualKey{keys[0], keys[1], keys[1]}))
			c.Tool = tool
			g.calls = append(g.calls, c)
		}
	}
}

package litellm

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// In LiteLLM a key reaches an MCP server only if it is granted. So an imported server needs a policy, unless all keys may
// call all its tools. A key's allowlist opens what the key was granted. For later keys, a team's allowlist opens what
// the team was granted, and the account's policy opens what all keys were granted.

const maxMCPSeconds = 3600

// mcpServer has what decides who may call an imported server's tools.
type mcpServer struct {
	id           string
	names        []string // by which a permission may refer to it
	accessGroups []string
	forAllKeys   bool
	allowed      []string // its tools; nil: all
	blocked      []string
}

// needsPolicy reports whether a key without a permission is kept from any of the server's tools.
func (s *mcpServer) needsPolicy() bool {
	return !s.forAllKeys || s.allowed != nil || len(s.blocked) > 0
}

// permission is the object_permission of a key, team, user or organization.
type permission struct {
	Servers      []string            `json:"mcp_servers"`
	AccessGroups []string            `json:"mcp_access_groups"`
	Tools        map[string][]string `json:"mcp_tool_permissions"` // by server
	Toolsets     []string            `json:"mcp_toolsets"`         // they are in LiteLLM's database
}

// readMCPServers imports the section mcp_servers.
func (p *planner) readMCPServers() {
	for _, item := range p.members(p.config.top.get("mcp_servers")) {
		file, _ := item.locate()
		item.where = fmt.Sprintf("%s, MCP server %.60q", file, item.name)
		if why := p.mcpLeftOut(item); why != "" {
			p.leaveOut(Refused, item, "This MCP server is left out. %s", why)
			continue
		}
		x := client.MCPServer{
			ID: cmp.Or(p.text(item.get("alias")), item.name), URL: p.text(item.get("url")), Headers: p.textsByName(item.get("static_headers")),
			Prices: p.toolPrices(item.get("mcp_info", "mcp_server_cost_info")), TimeoutMS: p.timeoutMS(item.get("timeout"), maxMCPSeconds),
		}
		p.mcpCredential(&x, item)
		p.checkMCPServer(item.where, &x)
		dismiss(item.get("description"), item.get("mcp_info", "description"), item.get("mcp_info", "server_name"), item.get("mcp_info", "logo_url"))
		server := p.mcpAccess(x.ID, item)
		if server.needsPolicy() {
			x.NeedsPolicy = new(true)
		}
		p.MCPServers = append(p.MCPServers, x)
		p.mcpServers = append(p.mcpServers, server)
	}
	if len(p.MCPServers) > stored.MaxMCPServers {
		p.problem(p.config.file, "This file has %d MCP servers, but an account can have at most %d. Remove some from mcp_servers.", len(p.MCPServers), stored.MaxMCPServers)
	}
	if len(p.MCPServers) > 0 {
		p.note(Refused, p.config.file, "Update your MCP clients to call each server at /mcp/ID, with that server's own tool names. Bursar has no shared /mcp endpoint.")
	}
}

// authHeaders has, for each auth_type with a fixed credential, the header and what stands before the credential.
var authHeaders = map[string]struct{ name, scheme string }{
	"none": {}, "bearer_token": {"Authorization", "Bearer "}, "api_key": {"X-API-Key", ""},
	"basic": {"Authorization", "Basic "}, "token": {"Authorization", "token "}, "authorization": {"Authorization", ""},
}

// mcpLeftOut says why a server cannot be imported, or "". A server whose restriction has no counterpart is not opened wider.
func (p *planner) mcpLeftOut(item *setting) string {
	if p.NoProviders {
		return "Only Bursar's gateway serves MCP servers."
	}
	transport, auth := cmp.Or(p.text(item.get("transport")), "http"), cmp.Or(p.text(item.get("auth_type")), "none")
	_, isFixed := authHeaders[auth]
	switch {
	case transport != "http":
		return fmt.Sprintf("Bursar has no counterpart for the transport %.20q, and supports only Streamable HTTP.", transport)
	case item.get("spec_path") != nil:
		return "Bursar cannot make tools from an OpenAPI document."
	case item.get("url") == nil:
		return "It has no url."
	case !isFixed:
		return fmt.Sprintf("Bursar has no counterpart for the auth_type %.40q, and supports only one fixed credential for all callers.", auth)
	case item.get("allowed_params") != nil:
		return "Bursar has no counterpart for allowed_params. To add the server without that restriction, use `bursar mcp-server set`."
	case !p.flag(item.get("available_on_public_internet"), true):
		return "Bursar has no counterpart for available_on_public_internet. Add the server with `bursar mcp-server set`, and limit its callers with a policy."
	}
	return ""
}

func (p *planner) mcpCredential(x *client.MCPServer, item *setting) {
	header := authHeaders[p.text(item.get("auth_type"))]
	if header.name == "" {
		return
	}
	value := strings.TrimSpace(p.text(firstOf(item.get("authentication_token"), item.get("auth_value"))))
	if n := len(header.scheme); len(value) > n && strings.EqualFold(value[:n], header.scheme) {
		value = value[n:]
	}
	if value == "" {
		p.note(Changed, item.where, "This MCP server has no auth_value, so it gets no credential. Bursar does not pass on callers' own credentials.")
		return
	}
	if header.scheme == "Basic " && strings.Contains(value, ":") {
		value = base64.StdEncoding.EncodeToString([]byte(value))
	}
	switch {
	case slices.ContainsFunc(slices.Collect(maps.Keys(x.Headers)), func(name string) bool { return strings.EqualFold(name, header.name) }):
		p.note(Changed, item.where, "The header %s in static_headers replaces auth_value, as in LiteLLM.", header.name)
	case header.scheme == "Bearer ":
		x.Credential = value
	case x.Headers == nil:
		x.Headers = map[string]string{header.name: header.scheme + value}
	default:
		x.Headers[header.name] = header.scheme + value
	}
}

// toolPrices reads mcp_server_cost_info. A tool without a price is free in LiteLLM, and would be refused here under a hard budget.
func (p *planner) toolPrices(costs *setting) map[string]int64 {
	usual, _ := p.number(costs.get("default_cost_per_query"), 0)
	prices := map[string]int64{"*": nanos(usual)}
	for _, tool := range p.members(costs.get("tool_name_to_cost_per_query")) {
		dollars, _ := p.number(tool, 0)
		prices[tool.name] = nanos(dollars)
	}
	return prices
}

// checkMCPServer finds what the cluster would refuse, so that an import does not stop halfway.
func (p *planner) checkMCPServer(where string, x *client.MCPServer) {
	var faults schema.Faults
	faults.ID("name", "name", x.ID)
	if slices.ContainsFunc(p.MCPServers, func(o client.MCPServer) bool { return o.ID == x.ID }) {
		faults.Add("alias", "Another MCP server already has this name or alias.")
	}
	(&stored.MCPServer{ID: x.ID, URL: x.URL, TimeoutMS: x.TimeoutMS, Prices: stored.ToolPrices(x.Prices)}).Check(&faults)
	p.checkService(where, &faults, x.Headers)
}

func (p *planner) mcpAccess(id string, item *setting) *mcpServer {
	s := &mcpServer{id: id, accessGroups: p.texts(item.get("access_groups")), forAllKeys: p.flag(item.get("allow_all_keys"), false)}
	parts := []string{item.name}
	for _, name := range []string{"url", "transport", "auth_type", "alias"} {
		parts = append(parts, p.text(item.get(name)))
	}
	parts[2] = cmp.Or(parts[2], "MCPTransport.http")                                 // as Python prints the default
	derived := fmt.Sprintf("%.16x", sha256.Sum256([]byte(strings.Join(parts, "|")))) // the id that LiteLLM's UI stores in a permission
	s.names = []string{item.name, id, cmp.Or(p.text(item.get("server_id")), derived)}
	s.allowed, s.blocked = s.spellings(p.texts(item.get("allowed_tools"))), s.spellings(p.texts(item.get("disallowed_tools")))
	return s
}

// spellings returns the names that a list of tools may stand for: LiteLLM also takes SERVER-TOOL.
func (s *mcpServer) spellings(tools []string) (all []string) {
	for _, tool := range tools {
		all = append(all, tool)
		for _, name := range s.names {
			if bare, ok := strings.CutPrefix(tool, name+"-"); ok && bare != "" {
				all = append(all, bare)
			}
		}
	}
	return slices.Compact(sorting.Collect(slices.Values(all)))
}

// listsServers reports whether a row limits or grants servers. A permission that the export lacks grants none.
func (r *row) listsServers() bool {
	if r == nil || r.Permission == nil {
		return r != nil && r.PermissionID != ""
	}
	x := r.Permission
	return len(x.Servers)+len(x.AccessGroups)+len(x.Tools)+len(x.Toolsets) > 0
}

func (x *permission) names(name string) bool { return x != nil && slices.Contains(x.Servers, name) }

// grants reports whether a permission has a server.
func (x *permission) grants(s *mcpServer) bool {
	if x == nil {
		return false
	}
	byName := func(name string) bool { _, hasTools := x.Tools[name]; return hasTools || x.names(name) }
	byGroup := func(group string) bool { return slices.Contains(x.AccessGroups, group) }
	return slices.ContainsFunc(s.names, byName) || slices.ContainsFunc(s.accessGroups, byGroup)
}

// reaches reports whether a key may use a server. Its own permission or its team's must grant the server, and every permission
// of its owners that lists servers must have it.
func (p *planner) reaches(s *mcpServer, key, team *row, ceilings []*row) bool {
	if key.Permission.names("no-mcp-servers") {
		return false
	}
	lacks := func(r *row) bool {
		takesAllOfTeam := r == team && r != nil && r.Permission.names("all-proxy-mcpservers")
		return r.listsServers() && !takesAllOfTeam && !r.Permission.grants(s)
	}
	isScoped := key.listsServers() || team.listsServers()
	if s.forAllKeys && !(isScoped && p.flag(p.config.top.get("general_settings", "mcp_allow_all_keys_respects_mcp_scope"), false)) {
		return true
	}
	if !key.listsServers() && p.flag(p.config.top.get("general_settings", "require_key_mcp_access_defined"), false) {
		return false
	}
	return isScoped && !slices.ContainsFunc(append([]*row{key, team}, ceilings...), lacks)
}

// tools returns the tools of a server that all rows allow. limited is false if that is all of them.
func (s *mcpServer) tools(rows []*row) (tools []string, limited bool) {
	tools, limited = slices.Clone(s.allowed), s.allowed != nil
	for _, r := range rows {
		if r == nil || r.Permission == nil {
			continue
		}
		for _, name := range s.names {
			listed, ok := r.Permission.Tools[name]
			switch listed = s.spellings(listed); {
			case ok && limited:
				tools = slices.DeleteFunc(tools, func(tool string) bool { return !slices.Contains(listed, tool) })
			case ok:
				tools, limited = listed, true
			}
		}
	}
	return tools, limited
}

// toolLists returns the lists of tools for the policy of a key or a team, or nil if the row needs none.
func (p *planner) toolLists(r *row) *client.ToolLists {
	switch {
	case len(p.mcpServers) == 0:
		return nil
	case r.Token != "":
		return p.toolListsOfKey(r)
	case p.grantsToLaterKeys(r):
		return p.toolListsOfKey(&row{TeamID: r.TeamID, where: r.where})
	}
	return nil
}

// grantsToLaterKeys reports whether a row is a team whose permission alone decides what a new key of the team reaches.
// Such a key then reaches all that any key of the team does.
func (p *planner) grantsToLaterKeys(r *row) bool {
	team := p.export.rows[kindTeam][r.TeamID]
	isTeam := team != nil && team.where == r.where // r may be a copy, and a project's row names its team too
	if !isTeam || !r.listsServers() {
		return false
	}
	if p.flag(p.config.top.get("general_settings", "require_key_mcp_access_defined"), false) {
		return false
	}
	for _, user := range p.export.rows[kindUser] {
		if user.listsServers() { // that would limit the user's new keys, of which Bursar does not know the user
			return false
		}
	}
	for _, key := range p.export.rows[kindKey] {
		hasOtherOrg := cmp.Or(key.KeyOrgID, key.OrgID, r.OrgID) != r.OrgID
		if key.TeamID == r.TeamID && hasOtherOrg { // the team's lists have the limits of the team's organization
			return false
		}
	}
	return true
}

func (p *planner) toolListsOfKey(key *row) *client.ToolLists {
	rows := p.export.rows
	team, org := rows[kindTeam][key.TeamID], cmp.Or(key.KeyOrgID, key.OrgID)
	if team != nil {
		org = cmp.Or(org, team.OrgID)
	}
	ceilings := []*row{rows[kindUser][key.UserID], rows[kindOrg][org]}
	all := append([]*row{key, team}, ceilings...)
	lists := client.ToolLists{Allow: []string{access.HostedMCP}} // LiteLLM passes providers' own MCP tools
	limitsAny := false
	for _, s := range p.mcpServers {
		if !p.reaches(s, key, team, ceilings) {
			limitsAny = true
			continue
		}
		tools, limited := s.tools(all)
		limitsAny = limitsAny || limited
		s.addTo(&lists, tools, limited)
	}
	if !limitsAny {
		if !slices.ContainsFunc(p.mcpServers, (*mcpServer).needsPolicy) {
			return nil
		}
		lists.Allow[0] = anyOpenTool
	}
	p.checkToolLists(key.where, &lists)
	return &lists
}

// anyOpenTool makes an allowlist refuse nothing, so that its other items only open servers.
const anyOpenTool = "*"

// toolListsOfAccount returns the lists that hold for every key, including later ones, or nil if none are needed.
func (p *planner) toolListsOfAccount() *client.ToolLists {
	lists := client.ToolLists{Allow: []string{anyOpenTool}}
	for _, s := range p.mcpServers {
		if s.forAllKeys && s.needsPolicy() {
			s.addTo(&lists, s.allowed, s.allowed != nil)
		} else {
			s.addBlocked(&lists)
		}
	}
	if len(lists.Allow) == 1 {
		lists.Allow = nil
	}
	if len(lists.Allow)+len(lists.Block) == 0 {
		return nil
	}
	p.checkToolLists(p.config.file, &lists)
	return &lists
}

// addTo allows some tools of the server, or all tools unless limited is set, and blocks those that nobody may call.
func (s *mcpServer) addTo(lists *client.ToolLists, tools []string, limited bool) {
	allowed := []string{"*"}
	if limited {
		allowed = append(slices.Clone(tools), "method:*")
	}
	for _, tool := range allowed {
		lists.Allow = append(lists.Allow, s.id+"/"+tool)
	}
	s.addBlocked(lists)
}

func (s *mcpServer) addBlocked(lists *client.ToolLists) {
	for _, tool := range s.blocked {
		lists.Block = append(lists.Block, s.id+"/"+tool)
	}
}

func (p *planner) checkToolLists(where string, lists *client.ToolLists) {
	var faults schema.Faults
	access.CheckTools(&faults, access.Lists{Allow: lists.Allow, Block: lists.Block})
	isTooLong := func(tool string) bool { return len(tool) > access.MaxPatternBytes }
	if every := slices.Concat(lists.Allow, lists.Block); faults.Err() != nil || len(every) > access.MaxListed || slices.ContainsFunc(every, isTooLong) {
		p.problem(where, "This list of MCP tools is too long or has an invalid name. Change the list to have at most %d tools, with names of 1 to %d bytes.", access.MaxListed, access.MaxPatternBytes)
	}
}

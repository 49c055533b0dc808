package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// HostedMCP stands in a policy's lists of tools for every MCP server that a provider calls by itself.
const HostedMCP = "hosted:mcp"

// MaxGuardrails bounds the guardrails of one policy.
const MaxGuardrails = 8

// gatewayModule is the ID of package gateway, which has the guardrails and imports this package.
const gatewayModule = 3

// ToolLists returns the lists of tools, which are empty if the policy has none.
func (p *Policy) ToolLists() Lists {
	if p.Tools == nil {
		return Lists{}
	}
	return *p.Tools
}

// NamesMCPServer reports whether an item of a list of tools names a server by its ID. Only such an item of an allowlist
// opens a server that is closed: a pattern such as * or */search was written without that server in mind.
func NamesMCPServer(item, server string) bool { return modelname.ToolServer(item) == server }

// CheckTools adds what is wrong with the form of a policy's lists of tools.
func CheckTools(f *schema.Faults, l Lists) {
	check := func(field string, items []string) {
		for i, x := range items[:min(len(items), MaxListed)] {
			if server, tool, _ := strings.Cut(x, "/"); (server == "" || tool == "") && x != "*" && x != HostedMCP {
				f.Add(fmt.Sprintf("%s[%d]", field, i), "%.40q is not a valid tool name. Use the form SERVER/TOOL, with * for any text. Examples of valid entries: exa/search, exa/*, */delete_* and %s.", x, HostedMCP)
			}
		}
	}
	check("tools.allow", l.Allow)
	check("tools.block", l.Block)
}

func checkGuardrails(f *schema.Faults, p *Policy, v fsm.ModuleView) {
	if len(p.Guardrails) > MaxGuardrails {
		f.Add("guardrails", "The policy has %d guardrails. Keep at most %d.", len(p.Guardrails), MaxGuardrails)
		return
	}
	stored, _ := v.Module(gatewayModule).(interface{ HasGuardrail(account, id string) bool })
	for i, id := range p.Guardrails {
		if field := fmt.Sprintf("guardrails[%d]", i); stored == nil || !stored.HasGuardrail(p.Account, id) {
			f.Add(field, "There is no guardrail with the ID %.40q. Check the ID, or create the guardrail first.", id)
		} else if slices.Index(p.Guardrails, id) < i {
			f.Add(field, "The guardrail %q is in the list twice. Keep only one.", id)
		}
	}
}

// NamingGuardrail returns the policies that name a guardrail, ascending by id.
func (s *State) NamingGuardrail(account, guardrail string) (policies []string) {
	if s == nil {
		return nil
	}
	for id, p := range s.policies {
		if id.Account == account && slices.Contains(p.Guardrails, guardrail) {
			policies = append(policies, id.ID)
		}
	}
	sorting.Strings(policies)
	return policies
}

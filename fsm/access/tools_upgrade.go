package access

import (
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// MCPCallersPrefix begins the ID of each policy by which the upgrade to cluster version 14 keeps MCP servers open.
const MCPCallersPrefix = "mcp-callers-"

// KeepMCPCallers implements fsm.MCPCallerKeeper. Customers that have called the same servers share a policy, so each
// customer gets one binding. The upgrade cannot be refused, so MaxBound and MaxPolicies do not apply.
func (s *State) KeepMCPCallers(t *fsm.Txn, v fsm.ModuleView, callers fsm.MCPCallers) {
	account := callers.Account
	alike := map[string][]string{} // customers by their servers
	for _, customer := range sorting.Keys(callers.Customers) {
		servers := strings.Join(callers.Customers[customer], "/")
		alike[servers] = append(alike[servers], customer)
	}
	for _, servers := range sorting.Keys(alike) {
		customers := alike[servers]
		// With *, the allowlist refuses nothing that passed before, such as a provider's hosted MCP tool.
		tools := &Lists{Allow: []string{"*"}}
		for _, server := range callers.Customers[customers[0]] {
			tools.Allow = append(tools.Allow, server+"/*")
		}
		p := &Policy{
			ID: s.unusedCallersID(account), Account: account, Name: "MCP servers that customers have called", Tools: tools,
			Version: v.Index(), CreatedAt: v.Now(), UpdatedAt: v.Now(),
		}
		s.storePolicy(t, p)
		for _, customer := range customers {
			s.bind(t, account, Binding{Policy: p.ID, Entity: customer, Since: v.Now(), SetAt: account})
		}
		t.Audit("policy.bind", account, p.ID, bindingsDocument{}, bindingsDocument{Count: len(customers), Bound: customers})
	}
}

func (s *State) unusedCallersID(account string) string {
	for n := 1; ; n++ {
		if id := fmt.Sprint(MCPCallersPrefix, n); s.Policy(account, id) == nil {
			return id
		}
	}
}

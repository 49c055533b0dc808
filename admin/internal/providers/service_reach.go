package providers

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// changedReach returns who may use an MCP server after a put, or nil if the put does not change that. old is nil for a
// new server.
func (h *Handlers) changedReach(account string, old *stored.MCPServer, x *client.MCPServer) *stored.MCPReach {
	var before stored.MCPReach
	if old != nil {
		before = old.MCPReach
	}
	after := before
	isNewAndShared := old == nil && account == ""
	if x.Accounts != nil {
		after.Accounts = slices.Compact(sorting.Collect(slices.Values(*x.Accounts)))
	} else if isNewAndShared {
		after.Accounts = h.inPlaceOfOperators()
	}
	if x.NeedsPolicy != nil {
		after.NeedsPolicy = *x.NeedsPolicy
	}
	if slices.Equal(after.Accounts, before.Accounts) && after.NeedsPolicy == before.NeedsPolicy {
		return nil
	}
	return &after
}

// inPlaceOfOperators returns the only account of a cluster that has no operators' account, as one that is run with the
// root token alone. A new shared server can be meant for nobody else.
func (h *Handlers) inPlaceOfOperators() (accounts []string) {
	h.ClusterMachine().View(func(v *fsm.View) {
		lacksOperators := people.Of(v).Operators() == "" && !v.Old(replay.MCPServersAreOpen)
		if only := v.OnlyAccount(); lacksOperators && only != "" {
			accounts = []string{only}
		}
	})
	return accounts
}

// warnOfMCPAccounts warns of a shared server that nobody can use, and of each listed account that does not exist. Such
// an account is accepted, because a configuration file creates its accounts after the shared servers.
func (h *Handlers) warnOfMCPAccounts(account string, x *client.MCPServer) {
	if account != "" {
		return
	}
	h.ClusterMachine().View(func(v *fsm.View) {
		if x.Accounts == nil {
			if people.Of(v).Operators() == "" && !v.Old(replay.MCPServersAreOpen) {
				remedy := input.Command("mcp-server set %s --open-to ACCOUNT", x.ID)
				x.Warnings = append(x.Warnings, fmt.Sprintf("No account can use the shared MCP server %s, because the "+
					"cluster has no operators' account. Open it with `%s`.", x.ID, remedy))
			}
			return
		}
		for _, id := range *x.Accounts {
			if id != stored.AllAccounts && v.Account(id) == nil {
				x.Warnings = append(x.Warnings, fmt.Sprintf("There is no account %q. "+
					"An account that is created with this ID can use the MCP server %s.", id, x.ID))
			}
		}
	})
}

package enforcer

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// The hazard: an MCP server shows the company's data to every caller, and customers have keys in the company's account.
// So a server is closed to a customer's key, and a server that needs a policy is closed to every key. A policy of the
// key's own chain opens the tools that its allowlist names with the server's ID.
//
// A customer's admin can bind policies too. So a binding opens a server only if its author stood above the customer, or
// at the root for a server that needs a policy.

// mcpAccess says which keys of an account may use an MCP server without a policy.
type mcpAccess uint8

const (
	// mcpUnguarded is a server that Bursar does not store, or any server before cluster version 14.
	mcpUnguarded mcpAccess = iota
	mcpOpenOutsideCustomers
	mcpNeedsPolicy
	// mcpClosedToAccount is a shared server that no policy of the account can open.
	mcpClosedToAccount
)

// mcpAccessOf returns who may use a server in an account. A change of a server drops the account's plans, and their
// cache with them.
func (e *Enforcer) mcpAccessOf(ap *accountPlans, server string) mcpAccess {
	if known := ap.mcpServers.Load(); known != nil {
		return (*known)[server]
	}
	servers := map[string]mcpAccess{}
	e.m.View(func(v *fsm.View) {
		if v.Old(replay.MCPServersAreOpen) {
			return
		}
		for _, m := range gateway.Of(v).MCPServersFor(ap.id) {
			switch {
			case !m.IsOpenTo(v, ap.id):
				servers[m.ID] = mcpClosedToAccount
			case m.NeedsPolicy:
				servers[m.ID] = mcpNeedsPolicy
			default:
				servers[m.ID] = mcpOpenOutsideCustomers
			}
		}
	})
	ap.mcpServers.Store(&servers)
	return servers[server]
}

// refusesMCPServer reports whether a call names a tool that is closed to its key, and then writes the refusal to d. A
// check without a key reaches no server, so it is judged only if a person asks what would happen.
func (e *Enforcer) refusesMCPServer(c *Call, d *Decision, sc *scratch, ap *accountPlans) bool {
	tool := view(c.Tool)
	server := modelname.ToolServer(tool)
	if server == "" {
		return false
	}
	mayReachServer := sc.beginsWithKey() || c.asked
	if !mayReachServer {
		return false
	}
	chain := sc.keyChain()
	customer := outermostCustomer(chain)
	openers := mcpOpeners{chain: chain, server: server, ofCustomer: customer >= 0}
	switch e.mcpAccessOf(ap, server) {
	case mcpUnguarded:
		return false
	case mcpClosedToAccount:
		d.Code = CodeToolBlocked
		remedy := input.Command("mcp-server set %s --open-to %s", server, ap.id)
		d.Detail = fmt.Sprintf("the MCP server %q is not open to this account. An operator can open it with `%s`", server, remedy)
		return true
	case mcpNeedsPolicy:
		openers.leastRank = len(chain) - 1
	case mcpOpenOutsideCustomers:
		if !openers.ofCustomer {
			return false
		}
		openers.leastRank = customer + 1
	}
	if !openers.open(tool) {
		d.Code = CodeToolBlocked
		d.Detail = openers.remedy(tool)
		return true
	}
	if policy.NamesServer(tool) {
		// The gateway leaves the tools that stay closed out of the server's list.
		d.ToolLists = append(d.ToolLists, &access.Lists{Allow: slices.Collect(openers.items)})
	}
	return false
}

// outermostCustomer returns the index of a chain's highest entity of the type customer, or -1.
func outermostCustomer(chain []*compiled) int {
	for n, at := range slices.Backward(chain) {
		if at.kind == fsm.TypeCustomer {
			return n
		}
	}
	return -1
}

// mcpOpeners finds the policies of a key's chain that open a closed server.
type mcpOpeners struct {
	chain  []*compiled
	server string
	// ofCustomer is set if the key is below a customer. The root's policies then open nothing, because they were written
	// for the company's own keys.
	ofCustomer bool
	// leastRank is the lowest index in chain from which a binding may have been set; see access.Binding.Rank.
	leastRank int
}

// open reports whether a policy opens a tool. For SERVER/ alone, any tool of the server counts.
func (o mcpOpeners) open(tool string) bool {
	for item := range o.items {
		if policy.NamesServer(tool) || modelname.MatchCase(item, tool) {
			return true
		}
	}
	return false
}

// items yields the items of the allowlists that open tools of the server.
func (o mcpOpeners) items(yield func(item string) bool) {
	root := len(o.chain) - 1
	for n, at := range o.chain {
		isVendorsRoot := n == root && o.ofCustomer
		if at.guard == nil || isVendorsRoot {
			continue
		}
		for _, b := range at.guard.bound {
			if o.rank(b, n) >= o.leastRank && !o.itemsOf(b, yield) {
				return
			}
		}
		if floor := at.guard.floor; floor != nil && !o.itemsOf(floor, yield) {
			return
		}
	}
}

// itemsOf yields the items of one policy, and reports whether yield wants more.
func (o mcpOpeners) itemsOf(b *bound, yield func(item string) bool) bool {
	if b.rules.Observe {
		return true
	}
	for _, item := range b.rules.ToolLists().Allow {
		if access.NamesMCPServer(item, o.server) && !yield(item) {
			return false
		}
	}
	return true
}

// rank is access.Binding.Rank for a binding at the chain's nth level, as an index in the whole chain.
func (o mcpOpeners) rank(b *bound, n int) int {
	for above := n; above < len(o.chain); above++ {
		if o.chain[above].id == b.setAt {
			return above
		}
	}
	return min(n+1, len(o.chain)-1)
}

// remedy returns the detail of a refusal.
func (o mcpOpeners) remedy(tool string) string {
	closed := fmt.Sprintf("the tool %q", tool)
	if policy.NamesServer(tool) {
		closed = fmt.Sprintf("the MCP server %q", o.server)
	}
	who, where := "An admin of the whole account", "this key or its team"
	if o.ofCustomer {
		who, where = "The vendor", "this customer"
	}
	return fmt.Sprintf("%s is not open to this key. %s can open it by binding a policy with --allow-tool '%s/*' to %s",
		closed, who, o.server, where)
}

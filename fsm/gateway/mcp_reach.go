package gateway

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: an MCP server shows its data to every caller, with one credential, and its ID is easy to guess. So a
// server is open only to its own account, which for a shared server is the operators' account. This file decides
// about accounts. The enforcer decides about the keys within an account, such as those of customers.

// AllAccounts stands in MCPReach.Accounts for every account, including later ones.
const AllAccounts = "*"

// MCPReach says who may use an MCP server.
type MCPReach struct {
	// Accounts lists the accounts to which a shared server is open besides the operators' account, in ascending order.
	Accounts []string `msgpack:"ac,omitempty"`
	// NeedsPolicy closes the server to every key without a policy that names the server, as it is to customers' keys.
	NeedsPolicy bool `msgpack:"np,omitempty"`
}

// IsOpenTo reports whether an account may use the server.
func (m *MCPServer) IsOpenTo(v fsm.ModuleView, account string) bool {
	switch {
	case m.Account != "":
		return account == m.Account
	case v.Old(replay.MCPServersAreOpen), account == people.Of(v).Operators():
		return true
	}
	return slices.Contains(m.Accounts, account) || slices.Contains(m.Accounts, AllAccounts)
}

// MCPServersFor returns an account's own servers, and then the shared servers that they do not replace. A shared server
// may be closed to the account.
func (s *State) MCPServersFor(account string) []*MCPServer {
	if s == nil {
		return nil
	}
	isReplaced := func(m *MCPServer) bool { return s.MCPServer(account, m.ID) != nil }
	return append(s.MCPServers(account), slices.DeleteFunc(s.MCPServers(""), isReplaced)...)
}

func (m *MCPServer) checkAccounts(f *schema.Faults) {
	if m.Account != "" && len(m.Accounts) > 0 {
		f.Add("accounts", "An account's own MCP server cannot be opened to other accounts. "+
			"Remove the list of accounts, or ask an operator to add a shared server.")
		return
	}
	for i, id := range m.Accounts {
		if id != AllAccounts {
			f.ID(fmt.Sprintf("accounts[%d]", i), "account's ID", id)
		}
	}
}

// changingReach returns a plan that also makes nodes read again which servers an account's keys may use. The account
// "" stands for all accounts.
func changingReach(p fsm.Plan, account string) fsm.Plan {
	return fsm.Plan{Do: func(t *fsm.Txn) {
		p.Do(t)
		if account == "" {
			t.TouchAllAccounts()
		} else {
			t.TouchAccount(account)
		}
	}}
}

// MCPServerIDs implements fsm.MCPServerLister.
func (s *State) MCPServerIDs(account string) (ids []string) {
	for _, m := range s.MCPServersFor(account) {
		ids = append(ids, m.ID)
	}
	return ids
}

// KeepMCPCallers implements fsm.MCPCallerKeeper. Accounts come in ascending order.
func (s *State) KeepMCPCallers(t *fsm.Txn, v fsm.ModuleView, callers fsm.MCPCallers) {
	account := callers.Account
	for _, m := range s.MCPServersFor(account) {
		if !slices.Contains(callers.Servers, m.ID) || m.IsOpenTo(v, account) {
			continue
		}
		next := *m
		next.Accounts = append(slices.Clone(m.Accounts), account)
		next.UpdatedAt = v.Now()
		at := s.replaceMCPServer(&next)
		t.Put(at.row(rowMCPServer), &next)
		t.Audit("mcp_server.put", m.Account, m.ID, m.document(), next.document())
	}
}

// replaceMCPServer puts a changed copy of a server into memory. The caller writes the row of the returned place.
func (s *State) replaceMCPServer(m *MCPServer) place {
	at := place{m.Account, m.ID}
	s.mcpServers[at] = m
	s.changes++
	return at
}

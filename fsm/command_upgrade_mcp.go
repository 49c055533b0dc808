package fsm

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: when replay.MCPServersAreOpen ends, shared servers close to other accounts, and all servers close to
// customers. The agents that use those servers would stop. So the upgrade finds the callers in the ledger, and the
// modules write ordinary settings for them.

// MCPCallers says which stored MCP servers an account has called.
type MCPCallers struct {
	Account string
	// Servers has the IDs of the servers that anybody in the account has called, in ascending order.
	Servers []string
	// Customers maps a customer to the servers that its keys have called, in ascending order. A key counts for its
	// nearest customer.
	Customers map[string][]string
}

// MCPCallerKeeper is a module that keeps MCP servers open to their callers; see replay.MCPServersAreOpen.
type MCPCallerKeeper interface {
	// KeepMCPCallers is called in the upgrade's entry, once for each account that has called a server.
	KeepMCPCallers(t *Txn, v ModuleView, callers MCPCallers)
}

// MCPServerLister is the module that has the MCP servers.
type MCPServerLister interface {
	// MCPServerIDs returns the IDs of an account's own servers and of the shared servers.
	MCPServerIDs(account string) []string
}

func (t *txn) keepMCPCallers() {
	t.touchAllAccounts()
	for _, account := range sorting.Keys(t.s.accounts) {
		var stored []string
		notify(t, func(l MCPServerLister, _ *Txn, _ ModuleView) { stored = l.MCPServerIDs(account) })
		if len(stored) == 0 {
			continue
		}
		if callers := t.findMCPCallers(account, stored); len(callers.Servers) > 0 {
			notify(t, func(k MCPCallerKeeper, t *Txn, v ModuleView) { k.KeepMCPCallers(t, v, callers) })
		}
	}
}

// findMCPCallers reads an account's monthly sums by entity. Those sums are never sealed or dropped, so every replica
// has all of them.
func (t *txn) findMCPCallers(account string, stored []string) MCPCallers {
	callers := MCPCallers{Account: account, Customers: map[string][]string{}}
	month, err := schema.BucketCode(schema.BucketMonth)
	t.fail(err)
	series := schema.RollupPrefix(nil, account, month, schema.DimEntity)
	lower, upper := schema.PrefixRange(series)
	t.foldRange(lower, upper)
	_ = t.Scan(lower, upper, false, func(key, _ []byte) (bool, error) { // an error fails the whole Apply call
		_, entity, model, ok := schema.SplitRollupRow(key[len(series):])
		if !ok {
			return false, fmt.Errorf("key %q: %w", key, schema.ErrDamagedRollup)
		}
		tool, isTool := modelname.Tool(model)
		server := modelname.ToolServer(tool)
		if !isTool || !slices.Contains(stored, server) {
			return true, nil
		}
		callers.Servers = withServer(callers.Servers, server)
		if customer := t.customerOfKey(account, entity); customer != "" {
			callers.Customers[customer] = withServer(callers.Customers[customer], server)
		}
		return true, nil
	})
	return callers
}

// withServer adds an ID to an ascending list that may already have the ID.
func withServer(servers []string, id string) []string {
	at, found := slices.BinarySearch(servers, id)
	if found {
		return servers
	}
	return slices.Insert(servers, at, id)
}

// customerOfKey returns the nearest entity of the type customer above a key. It returns "" for an entity that is no
// key, because a customer's own sum also has the calls that the vendor has made in the customer's name.
func (t *txn) customerOfKey(account, id string) string {
	v := &View{s: t.s}
	e := v.Entity(account, id)
	if e == nil || !t.isKey(e.Type) {
		return ""
	}
	for ; e != nil; e = v.Entity(account, e.Parent) {
		if e.Type == TypeCustomer {
			return e.ID
		}
	}
	return ""
}

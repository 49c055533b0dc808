package gateway

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// PurgeRules implements fsm.AccountPurger.
func (s *State) PurgeRules() []fsm.PurgeRule {
	rules := []fsm.PurgeRule{
		purgePlaces(s, rowProvider, s.providers),
		purgePlaces(s, rowSink, s.sinks),
		purgePlaces(s, rowMCPServer, s.mcpServers).Then(s.closeSharedMCPServers),
		purgePlaces(s, rowGuardrail, s.guardrails),
		purgePlaces(s, rowExposed, s.exposed),
		fsm.PurgeRows(rowSettings, func(p *fsm.Purge, _ string, _ *Settings) { delete(s.settings, p.Account) }),
		fsm.PurgeInOrder(rowResponse, s.responses.purge),
	}
	for _, kind := range ObjectKinds {
		rules = append(rules, fsm.PurgeInOrder(s.objects[kind].row, s.objects[kind].purge))
	}
	return rules
}

// purgePlaces is the rule for rows that a map has by their place.
func purgePlaces[T any](s *State, kind string, all map[place]*T) fsm.PurgeRule {
	return fsm.PurgeRows(kind, func(p *fsm.Purge, key string, _ *T) {
		delete(all, place{p.Account, key[len(p.Account)+1:]})
		s.changes++
	})
}

// closeSharedMCPServers takes the purged account off the lists of accounts to which shared MCP servers are open.
func (s *State) closeSharedMCPServers(p *fsm.Purge) {
	for _, m := range s.MCPServers("") {
		i := slices.Index(m.Accounts, p.Account)
		if i < 0 {
			continue
		}
		next := *m
		next.Accounts = slices.Concat(m.Accounts[:i], m.Accounts[i+1:])
		at := s.replaceMCPServer(&next)
		p.Put(at.row(rowMCPServer), &next)
	}
}

// purge forgets an account's objects, the oldest first.
func (rs *responses) purge(p *fsm.Purge) (finished bool) {
	order := rs.order[p.Account]
	for ; len(order) > 0 && p.Next(); order = order[1:] {
		at := place{p.Account, order[0]}
		rs.set(at, nil)
		p.Delete(at.row(rs.row))
	}
	if rs.order[p.Account] = order; len(order) == 0 {
		delete(rs.order, p.Account)
	}
	return len(order) == 0
}

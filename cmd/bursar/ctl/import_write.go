package ctl

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/litellm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	importWriters = 16 // a write waits for every node, so several share that wait

	// spentReason marks the raises that take LiteLLM's spend off a limit. Events would put that spend on
	// statements a second time, and would charge a key's spend of all time to its team's month.
	spentReason = "Spent in LiteLLM before the import"
)

func (m *migration) write(ctx context.Context) error {
	if m.newAccount {
		if _, err := m.conn.PutAccount(ctx, client.Account{ID: m.account, Name: m.account}); err != nil {
			return err
		}
		m.newAccount = false
	}
	// Guardrails come first, so that a cluster that refuses one gets no provider whose calls it would have scanned. Then come the
	// others that a cluster without a master key refuses.
	for _, step := range []func(context.Context) error{m.writeGuardrails, m.writeUserHeader, m.writePrices, m.writeProviders, m.writeMCPServers, m.writeTree, m.writePolicies, m.writeKeys, m.writeSpend, m.enableKeys} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// writeEach writes items concurrently, and stops at the first error.
func writeEach[T any](ctx context.Context, m *migration, what string, items []T, write func(context.Context, T) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(importWriters)
	for i := 0; i < len(items) && ctx.Err() == nil; i++ {
		m.live.Step("%s: %d of %d", what, i+1, len(items))
		g.Go(func() error { return write(ctx, items[i]) })
	}
	stopped := ctx.Err()
	if err := g.Wait(); err != nil {
		return err
	}
	return stopped
}

func about(what string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func (m *migration) writeUserHeader(ctx context.Context) error {
	if m.userHeader == "" {
		return nil
	}
	return about("the end user's header", apply.PutAccount(ctx, m.conn, client.Account{ID: m.account, EndUserHeader: &m.userHeader}))
}

func (m *migration) writePrices(ctx context.Context) error {
	return writeEach(ctx, m, "prices", m.prices, func(ctx context.Context, e price.Entry) error {
		_, err := m.conn.PutPriceOverride(ctx, e.Name, e.AppendJSON(nil), time.Time{})
		return about("the prices of "+e.Name, err)
	})
}

func (m *migration) writeProviders(ctx context.Context) error {
	for _, p := range m.providers {
		account := m.account
		if litellm.IsShared(p) {
			account = ""
		}
		if _, err := m.conn.PutProvider(ctx, account, p); err != nil {
			return about("provider "+p.ID, err)
		}
	}
	return nil
}

func (m *migration) writeGuardrails(ctx context.Context) error {
	for _, g := range m.guardrails {
		if _, err := m.conn.PutGuardrail(ctx, m.account, g); err != nil {
			return about("guardrail "+g.ID, err)
		}
	}
	return nil
}

func (m *migration) writeMCPServers(ctx context.Context) error {
	for _, s := range m.mcpServers {
		if _, err := m.conn.PutMCPServer(ctx, m.account, s); err != nil {
			return about("MCP server "+s.ID, err)
		}
	}
	return nil
}

func (m *migration) writeTree(ctx context.Context) error {
	if len(m.types) > 0 {
		if _, err := m.conn.PutEntityTypes(ctx, m.types); err != nil {
			return about("entity types", err)
		}
	}
	for batch := range slices.Chunk(m.entities, apply.MaxBulk) {
		if _, err := apply.PutEntities(ctx, m.conn, m.account, batch); err != nil {
			return about("entities", err)
		}
	}
	if m.endUsers != nil {
		if _, err := m.conn.PutDefault(ctx, m.account, *m.endUsers); err != nil {
			return about("the default budget of end users", err)
		}
	}
	for batch := range slices.Chunk(m.budgets, apply.MaxBulk) {
		if _, err := m.conn.PutAssignments(ctx, m.account, cli.Mapped(batch, func(b litellm.Budget) client.Assignment { return b.Assignment })); err != nil {
			return about("budgets", err)
		}
	}
	return nil
}

// writePolicies binds each entity that has no imported policy yet. The account's policy has only guardrails and
// tools, so it is bound beside an earlier one, which may lack some.
func (m *migration) writePolicies(ctx context.Context) error {
	if err := writeEach(ctx, m, "policies", m.policies, func(ctx context.Context, p client.Policy) error {
		_, err := m.conn.PutPolicy(ctx, m.account, p)
		return about("policy "+p.Name, err)
	}); err != nil {
		return err
	}
	unbound, bindings := maps.Clone(m.plan.Bound), map[string]client.Bindings{}
	for p, err := range m.conn.Policies(ctx, m.account) {
		if err == nil && strings.HasPrefix(p.ID, litellm.PolicyPrefix) {
			bindings[p.ID], err = m.conn.Bindings(ctx, m.account, p.ID)
		}
		if err != nil {
			return about("policies", err)
		}
		for _, entity := range bindings[p.ID].Entities {
			if entity != m.account || unbound[entity] == p.ID {
				delete(unbound, entity)
			}
		}
	}
	for entity, policy := range unbound {
		b := bindings[policy]
		b.Entities = append(b.Entities, entity)
		bindings[policy] = b
	}
	return writeEach(ctx, m, "bindings", slices.Compact(sorting.Collect(maps.Values(unbound))), func(ctx context.Context, policy string) error {
		_, err := m.conn.BindPolicy(ctx, m.account, policy, bindings[policy])
		return about("policy "+policy, err)
	})
}

func (m *migration) writeKeys(ctx context.Context) error {
	var mu sync.Mutex
	return writeEach(ctx, m, "keys", m.newKeys, func(ctx context.Context, k *litellm.Key) error {
		x := k.KeyImport
		x.Disabled = true
		made, err := m.conn.ImportKey(ctx, x)
		mu.Lock()
		defer mu.Unlock()
		m.keys[k.SHA256] = made
		return about(k.Where, err)
	})
}

// writeSpend lowers each limit by what LiteLLM has counted and no earlier run has taken off, until it resets.
func (m *migration) writeSpend(ctx context.Context) error {
	balances, err := m.ownBalances(ctx)
	if err != nil {
		return about("budgets", err)
	}
	return writeEach(ctx, m, "spend", m.allBudgets(), func(ctx context.Context, b litellm.Budget) error {
		balance := balances[litellm.Identity(b.Assignment)]
		if b.Spent == 0 || balance.Limit == nil || inUse(balance) {
			return nil
		}
		for r, err := range m.conn.Raises(ctx, m.account, balance.Assignment) {
			if err != nil {
				return about(b.Where, err)
			}
			if r.Reason == spentReason {
				b.Spent += r.Amount
			}
		}
		amount := min(b.Spent, *balance.Limit)
		if amount <= 0 || !b.Until.After(time.Now()) {
			return nil
		}
		_, err := m.conn.Raise(ctx, m.account, balance.Assignment, client.Raise{Amount: -amount, Until: &b.Until, Reason: spentReason})
		return about(b.Where, err)
	})
}

func (m *migration) enableKeys(ctx context.Context) error {
	return writeEach(ctx, m, "enabling keys", m.plan.Keys, func(ctx context.Context, k litellm.Key) error {
		key := m.keys[k.SHA256]
		if k.Disabled || key.Status != string(access.Disabled) || !key.UpdatedAt.Equal(*key.CreatedAt) {
			return nil
		}
		_, err := m.conn.EnableKey(ctx, m.account, key.ID)
		return about(k.Where, err)
	})
}

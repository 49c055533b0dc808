package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/litellm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// migration is one run of an import. compare finds what the cluster lacks and whatever would stop a write;
// write adds it.
//
// Invariant: a key is created disabled, and is enabled only when all budgets, spend and policies are in place.
// A key that is disabled and was never changed is one that a run has not finished.
type migration struct {
	conn    *cli.Conn
	account string
	plan    *litellm.Plan
	live    *cli.Progress
	counts  []importCount

	newAccount bool
	userHeader string // that the account is to get; empty: none
	prices     []price.Entry
	types      []client.EntityType
	providers  []client.Provider
	guardrails []client.Guardrail
	mcpServers []client.MCPServer
	entities   []client.Entity
	policies   []client.Policy
	budgets    []litellm.Budget
	endUsers   *client.Default
	newKeys    []*litellm.Key
	keys       map[string]client.Key // by digest
}

func (m *migration) problem(where, format string, args ...any) {
	m.plan.Problems = append(m.plan.Problems, litellm.Remark{Where: where, What: fmt.Sprintf(format, args...)})
}

func (m *migration) note(c litellm.Consequence, where, format string, args ...any) {
	m.plan.Notes = append(m.plan.Notes, litellm.Remark{Consequence: c, Where: where, What: fmt.Sprintf(format, args...)})
}

// stored reads a list of the account into a map.
func stored[T any](m *migration, list iter.Seq2[T, error], id func(T) string) (map[string]T, error) {
	all := map[string]T{}
	if m.newAccount {
		return all, nil
	}
	for item, err := range list {
		if err != nil {
			return nil, err
		}
		all[id(item)] = item
	}
	return all, nil
}

// missing returns and counts the planned items that the account does not have, and returns those that it has.
func missing[T any](m *migration, what string, planned []T, list iter.Seq2[T, error], id func(T) string) ([]T, map[string]T, error) {
	have, err := stored(m, list, id)
	lacks := slices.DeleteFunc(slices.Clone(planned), func(x T) bool { _, ok := have[id(x)]; return ok })
	m.counts = append(m.counts, importCount{what, len(lacks), len(planned) - len(lacks)})
	return lacks, have, err
}

func (m *migration) compare(ctx context.Context) error {
	account, err := m.conn.Account(ctx, m.account)
	if m.newAccount = errors.Is(err, client.ErrNotFound); err != nil && !m.newAccount {
		return err
	}
	if wanted := m.plan.EndUserHeader; account.EndUserHeader == nil {
		m.userHeader = wanted
	} else if wanted != "" && !strings.EqualFold(wanted, *account.EndUserHeader) {
		m.note(litellm.Unlimited, "the account", "already identifies end users by the header %s, so LiteLLM's header %s is ignored. To switch headers, use `bursar account set --end-user-header`", *account.EndUserHeader, wanted)
	}
	for _, step := range []func(context.Context) error{m.compareKeys, m.compareEntities, m.compareBudgets, m.comparePolicies, m.compareProviders, m.compareGuardrails, m.compareMCPServers, m.comparePrices} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (m *migration) comparePrices(ctx context.Context) error {
	if len(m.plan.Prices) == 0 {
		return nil
	}
	m.prices = slices.Clone(m.plan.Prices)
	for have, err := range m.conn.ModelPrices(ctx, client.ModelPriceFilter{Search: "litellm/", Source: client.SourceOverride}) {
		if err != nil {
			return err
		}
		m.prices = slices.DeleteFunc(m.prices, func(e price.Entry) bool { return e.Name == have.Model })
	}
	m.counts = append(m.counts, importCount{"prices", len(m.prices), len(m.plan.Prices) - len(m.prices)})
	return nil
}

func (m *migration) compareKeys(ctx context.Context) error {
	found := map[string]client.KeyMatch{}
	for batch := range slices.Chunk(m.plan.Keys, apply.MaxBulk) {
		matches, err := m.conn.LookUpKeys(ctx, cli.Mapped(batch, func(k litellm.Key) string { return k.SHA256 }))
		if err != nil {
			return message.New("Importing keys needs an admin token for all accounts: %w", err)
		}
		for _, match := range matches {
			found[match.SHA256] = match
		}
	}
	have, err := stored(m, m.conn.Keys(ctx, m.account, ""), func(k client.Key) string { return k.ID })
	m.keys = map[string]client.Key{}
	for i := range m.plan.Keys {
		k := &m.plan.Keys[i]
		switch match, ok := found[k.SHA256]; {
		case !ok:
			m.newKeys = append(m.newKeys, k)
		case match.Account != m.account:
			m.problem(k.Where, "already exists as key %s in account %s, and a key cannot belong to two accounts. Remove the key from the files that you are importing", match.Key, match.Account)
		default:
			if m.keys[k.SHA256] = have[match.Key]; k.Disabled && have[match.Key].Status == string(access.Active) {
				m.note(litellm.Unlimited, k.Where, "is blocked in LiteLLM, but still active in Bursar. To disable it, run `%s`", input.Command("key disable %s %s", m.account, match.Key))
			}
		}
	}
	m.counts = append(m.counts, importCount{"keys", len(m.newKeys), len(m.keys)})
	return err
}

func (m *migration) compareEntities(ctx context.Context) error {
	lacks, have, err := missing(m, "entities", m.plan.Entities, m.conn.Entities(ctx, m.account), func(e client.Entity) string { return e.ID })
	if err != nil {
		return err
	}
	m.entities = lacks
	for _, e := range m.plan.Entities {
		if have[e.ID].Archived {
			m.problem("entity "+e.ID, "is archived in Bursar. Restore it with `bursar entity unarchive`, or remove it from the files that you are importing")
		}
	}
	types, err := client.Collect(m.conn.EntityTypes(ctx))
	for _, usual := range litellm.EntityTypes {
		m.chooseType(usual, types, have)
	}
	return err
}

// chooseType gives the new entities of one type a type that may hang where they do. All accounts share the
// types, so one that exists is never changed.
func (m *migration) chooseType(usual string, types []client.EntityType, have map[string]client.Entity) {
	for _, e := range m.entities {
		have[e.ID] = e
	}
	var parents []string
	for _, e := range m.entities {
		if e.Type == usual && e.Parent == nil {
			parents = append(parents, schema.TypeAccount)
		} else if e.Type == usual {
			parents = append(parents, have[*e.Parent].Type)
		}
	}
	if len(parents) == 0 {
		return
	}
	for _, id := range []string{usual, "litellm-" + usual} {
		at := slices.IndexFunc(types, func(t client.EntityType) bool { return t.ID == id })
		if at < 0 {
			m.types = append(m.types, client.EntityType{ID: id, Name: strings.ToUpper(usual[:1]) + usual[1:]})
		} else if allowed := types[at].Parents; len(allowed) > 0 && slices.ContainsFunc(parents, func(p string) bool { return !slices.Contains(allowed, p) }) {
			continue
		}
		if id != usual {
			m.note(litellm.Changed, "entity type "+usual, "cannot be nested the way it is in LiteLLM, so the imported entities get the type %s instead", id)
		}
		for i := range m.entities {
			if m.entities[i].Type == usual {
				m.entities[i].Type = id
			}
		}
		return
	}
	m.problem("entity type litellm-"+usual, "cannot be nested the way your LiteLLM setup needs. Allow any parent for this type with `bursar entity-type set`, then import again")
}

// ownBalances returns the account's budgets in usd that an import could have made, by litellm.Identity.
func (m *migration) ownBalances(ctx context.Context) (map[string]client.Balance, error) {
	return stored(m, m.conn.Balances(ctx, m.account, client.AssignmentFilter{Capability: schema.CapUSD}), func(b client.Balance) string {
		if b.Policy != "" || b.Default != "" || len(b.Scope) > 0 {
			return ""
		}
		return litellm.Identity(client.Assignment{Entity: b.Entity, Subject: b.Subject, Capability: b.Capability, Cadence: b.Cadence, Models: b.Models})
	})
}

func (m *migration) compareBudgets(ctx context.Context) error {
	have, err := m.ownBalances(ctx)
	if err != nil {
		return err
	}
	count := importCount{What: "budgets"}
	for _, k := range m.newKeys {
		count.New += len(k.Budgets)
	}
	for i, b := range m.allBudgets() {
		if balance, ok := have[litellm.Identity(b.Assignment)]; ok {
			if count.Existing++; inUse(balance) && b.Spent > 0 && balance.Raised == 0 {
				m.note(litellm.Unlimited, b.Where, "the amount spent in LiteLLM is not imported, because Bursar is already counting spend against this budget")
			}
		} else if i < len(m.plan.Budgets) { // those of a key are made only with the key
			m.budgets = append(m.budgets, b)
			count.New++
		}
	}
	if d := m.plan.EndUsers; d != nil {
		if _, err = m.conn.Default(ctx, m.account, d.ID); errors.Is(err, client.ErrNotFound) {
			m.endUsers, err = d, nil
			count.New += len(d.Budgets)
		} else {
			count.Existing += len(d.Budgets)
		}
	}
	m.counts = append(m.counts, count)
	return err
}

// inUse reports whether Bursar counts a budget's spend itself. LiteLLM's figure may include the same calls then.
func inUse(b client.Balance) bool { return b.Used > 0 || b.Reserved > 0 }

// allBudgets returns the plan's budgets, then those of the keys that exist and are not revoked.
func (m *migration) allBudgets() []litellm.Budget {
	all := slices.Clone(m.plan.Budgets)
	for _, k := range m.plan.Keys {
		if key, ok := m.keys[k.SHA256]; ok && key.Status != string(access.Revoked) {
			for _, b := range k.Spending {
				b.Entity = key.ID
				all = append(all, b)
			}
		}
	}
	return all
}

func (m *migration) comparePolicies(ctx context.Context) error {
	lacks, have, err := missing(m, "policies", m.plan.Policies, m.conn.Policies(ctx, m.account), func(p client.Policy) string { return p.ID })
	if m.policies = lacks; len(have)+len(lacks) > access.MaxPolicies {
		m.problem("account "+m.account, "would have %d policies, but the limit is %d", len(have)+len(lacks), access.MaxPolicies)
	}
	return err
}

func (m *migration) compareProviders(ctx context.Context) error {
	id := func(p client.Provider) string { return p.ID }
	have, err := stored(m, m.conn.Providers(ctx, m.account), id)
	if err != nil || len(m.plan.Providers) == 0 {
		m.counts = append(m.counts, importCount{What: "providers"})
		return err
	}
	shared, err := client.Collect(m.conn.Providers(ctx, ""))
	var others []string
	for _, p := range shared {
		if slices.ContainsFunc(m.plan.Providers, func(x client.Provider) bool { return x.ID == p.ID && litellm.IsShared(x) }) {
			have[p.ID] = p
		} else {
			others = append(others, p.ID)
		}
	}
	m.providers = slices.DeleteFunc(slices.Clone(m.plan.Providers), func(p client.Provider) bool { return have[p.ID].ID != "" })
	m.counts = append(m.counts, importCount{"providers", len(m.providers), len(m.plan.Providers) - len(m.providers)})
	if n := len(have) + len(m.providers); n > gateway.MaxProviders {
		m.problem("account "+m.account, "would have %d providers, but the limit is %d", n, gateway.MaxProviders)
	}
	for _, p := range m.plan.Providers {
		where := "provider " + p.ID
		switch old, ok := have[p.ID]; {
		case !ok:
		case !old.AliasesOnly:
			m.note(litellm.Unlimited, where, "already exists and is left unchanged. It does not have --aliases-only set, so keys can call models that are not in LiteLLM's config.yaml. "+
				"If this provider was imported by an earlier version of Bursar, delete the imported providers and policies, then import again")
		case old.BaseURL != p.BaseURL || !maps.Equal(old.Aliases, p.Aliases) || old.Priority != p.Priority || old.Weight != p.Weight || !slices.Equal(old.APIs, p.APIs):
			m.note(litellm.Ignored, where, "already exists with a different address, priority, weight, APIs or aliases, and is left unchanged. "+
				"Calls may therefore go to a different provider than they did in LiteLLM. To use LiteLLM's settings, delete this provider and import again")
		}
	}
	if len(others) > 0 {
		m.note(litellm.Unlimited, "the cluster", "has providers that every account can use (%s). Through them, imported keys can call models that LiteLLM did not allow",
			strings.Join(others, ", "))
	}
	return err
}

func (m *migration) compareGuardrails(ctx context.Context) error {
	if len(m.plan.Guardrails) == 0 {
		return nil
	}
	lacks, have, err := missing(m, "guardrails", m.plan.Guardrails, m.conn.Guardrails(ctx, m.account), func(g client.Guardrail) string { return g.ID })
	if m.guardrails = lacks; len(have)+len(lacks) > gateway.MaxGuardrails {
		m.problem("account "+m.account, "would have %d guardrails, but the limit is %d", len(have)+len(lacks), gateway.MaxGuardrails)
	}
	for _, g := range m.plan.Guardrails {
		old, ok := have[g.ID]
		isSame := secreturl.MayBeSame(old.URL, g.URL) && sameJSON(old.Params, g.Params)
		if ok && len(old.Providers) > 0 && !containsAll(old.Providers, g.Providers) {
			m.problem("guardrail "+g.ID, "already exists, but would not scan calls to all of the imported providers. Add the providers %s to it with `bursar guardrail set`, then import again", strings.Join(g.Providers, ", "))
		} else if ok && !isSame {
			m.note(litellm.Ignored, "guardrail "+g.ID, "exists with another address or other parameters, and is left unchanged; change it with `bursar guardrail set`")
		}
	}
	return err
}

func containsAll(have, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(item string) bool { return !slices.Contains(have, item) })
}

func sameJSON(a, b map[string]any) bool {
	first, _ := json.Marshal(a) // both are JSON
	second, _ := json.Marshal(b)
	return bytes.Equal(first, second)
}

func (m *migration) compareMCPServers(ctx context.Context) error {
	if len(m.plan.MCPServers) == 0 {
		return nil
	}
	lacks, have, err := missing(m, "MCP servers", m.plan.MCPServers, m.conn.MCPServers(ctx, m.account), func(s client.MCPServer) string { return s.ID })
	if m.mcpServers = lacks; len(have)+len(lacks) > gateway.MaxMCPServers {
		m.problem("account "+m.account, "would have %d MCP servers, but the limit is %d", len(have)+len(lacks), gateway.MaxMCPServers)
	}
	return err
}

package litellm

import (
	"slices"

	"github.com/bursar-dev/bursar/client"
)

const subjectProvider = "bursar_provider"

// providerBudgets plans provider_budget_config. LiteLLM has one budget for all its deployments at a provider such as azure.
// If they become several providers, each gets an equal part, so that their sum stays within the limit.
func (p *planner) providerBudgets() {
	all := client.Default{ID: "litellm-providers", Subject: subjectProvider}
	for _, s := range p.members(p.config.top.get("router_settings", "provider_budget_config")) {
		ids := p.providerIDs[s.name]
		limit, _ := p.number(firstOf(s.get("budget_limit"), s.get("max_budget")), 0)
		duration := p.text(firstOf(s.get("time_period"), s.get("budget_duration")))
		if len(ids) == 0 || limit == 0 || duration == "" { // LiteLLM enforces none of these
			p.note(Ignored, p.config.file, "the budget of the provider %.60q has no limit, no period, or no imported deployment", s.name)
			continue
		}
		field := "provider_budget_config." + printable(s.name)
		b, ok := p.budget(p.config.file, field, window{MaxBudget: &limit, Duration: duration}, 0)
		if !ok {
			continue
		}
		p.note(Unlimited, p.config.file, "%s starts at zero: the export does not have its spend", field)
		if len(ids) > 1 {
			p.note(Changed, p.config.file, "%s is divided equally among the providers %v, since a budget is for one provider", field, ids)
		}
		b.Entity = p.Account
		b.Limit = new(*b.Limit / int64(len(ids)))
		for _, id := range ids {
			b.Subject = subjectProvider + ":" + id
			p.Budgets = append(p.Budgets, b)
		}
		b.Limit = nil // the default only makes the account count each provider
		if !slices.ContainsFunc(all.Budgets, func(other client.Budget) bool { return other.Cadence.Period() == b.Cadence.Period() }) {
			all.Budgets = append(all.Budgets, b.terms())
		}
	}
	if len(all.Budgets) > 0 {
		p.Defaults = append(p.Defaults, all)
	}
}

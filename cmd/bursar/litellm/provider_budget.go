package litellm

import "github.com/bursar-dev/bursar/client"

// providerBudgets plans provider_budget_config. LiteLLM has one budget for all its deployments at a provider such as azure.
// If they become several providers, each gets an equal part, so that their sum stays within the limit.
func (p *planner) providerBudgets() {
	for _, s := range p.members(p.config.top.get("router_settings", "provider_budget_config")) {
		ids := p.providerIDs[s.name]
		limit, _ := p.number(firstOf(s.get("budget_limit"), s.get("max_budget")), 0)
		duration := p.text(firstOf(s.get("time_period"), s.get("budget_duration")))
		if len(ids) == 0 || limit == 0 || duration == "" { // LiteLLM enforces none of these
			p.note(Ignored, p.config.file, "The budget of the provider %.60q is not imported. A provider's budget needs a limit, a period, and at least one imported deployment of that provider.", s.name)
			continue
		}
		field := "provider_budget_config." + printable(s.name)
		b, ok := p.budget(p.config.file, field, window{MaxBudget: &limit, Duration: duration}, 0)
		if !ok {
			continue
		}
		p.note(Unlimited, p.config.file, "The budget from %s starts with nothing spent, because the export does not include its spend.", field)
		if len(ids) > 1 {
			p.note(Changed, p.config.file, "The budget from %s is divided equally among the providers %v, because a budget in Bursar covers only one provider.", field, ids)
		}
		b.Entity = p.Account
		b.Limit = new(*b.Limit / int64(len(ids)))
		for _, id := range ids {
			b.Subject = client.SubjectProvider + ":" + id
			p.Budgets = append(p.Budgets, b)
		}
	}
}

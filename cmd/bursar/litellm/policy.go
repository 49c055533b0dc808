package litellm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// PolicyPrefix begins the id of every imported policy.
const PolicyPrefix = "litellm-"

// maxBindings leaves a policy room for what a later import binds to it.
const maxBindings = access.MaxBindings / 2

// policy returns the id of the policy with a row's models and rate limits, or "" if it has none. Rows with the
// same limits share a policy; each binding counts for itself.
func (p *planner) policy(r *row) string {
	x := client.Policy{Models: client.ModelLists{Allow: p.models(r.where, r.Models)}}
	words := slices.Clone(x.Models.Allow)
	for _, l := range []struct {
		field, capability, every string
		limit                    *float64
	}{
		{"rpm_limit", fsm.CapRequests, "minute", r.RPM}, {"tpm_limit", fsm.CapTokens, "minute", r.TPM},
		{"tpd_limit", fsm.CapTokens, "day", r.TPD}, {"max_parallel_requests", fsm.CapRequests, "second", r.Parallel},
	} {
		switch {
		case l.limit == nil || *l.limit > float64(fsm.MaxAmount): // the largest integer stands for no limit
		case *l.limit < 0 || *l.limit != math.Trunc(*l.limit):
			p.problem(r.where, "%s is %v; it must be a whole number, 0 or more", l.field, *l.limit)
		case l.limit == r.Parallel && *l.limit > 0:
			x.Concurrent, words = new(int64(*l.limit)), append(words, fmt.Sprintf("%.0f concurrent", *l.limit))
		default:
			x.RateLimits = append(x.RateLimits, client.RateLimit{Capability: l.capability, Limit: int64(*l.limit), Every: l.every})
			words = append(words, fmt.Sprintf("%.0f %s/%s", *l.limit, l.capability, l.every))
		}
	}
	if len(words) == 0 {
		return ""
	}
	content, _ := json.Marshal(x) // it has only strings and integers
	count := p.bindings[string(content)]
	p.bindings[string(content)]++
	x.ID = fmt.Sprintf("%s%.6x", PolicyPrefix, sha256.Sum256(fmt.Append(content, count/maxBindings)))
	if count%maxBindings == 0 {
		x.Name = displayName(strings.Join(words, ", "))
		p.Policies = append(p.Policies, x)
	}
	return x.ID
}

func (p *planner) checkPolicies() {
	if n := len(p.Policies); n > access.MaxPolicies {
		p.problem("the export", "has %d combinations of models and rate limits, and an account has at most %d policies; split it over several accounts", n, access.MaxPolicies)
	}
}

// models translates LiteLLM's model names, patterns and access groups into the providers' names, by which
// policies and budgets judge. nil means all models.
func (p *planner) models(where string, listed []string) (models []string) {
	c := &p.export.config
	for _, name := range listed {
		if name == "all-proxy-models" || name == "all-team-models" || name == "*" {
			return nil
		}
		known := false
		for i := range c.deployments {
			d := &c.deployments[i]
			provider, model := d.split()
			matches := func(own string) bool { return modelname.Match(modelname.Fold(name), own) }
			switch {
			case slices.ContainsFunc(c.names(d), matches) || slices.Contains(d.info.list("access_groups"), any(name)):
				if model == "*" {
					model = provider + "/*"
				}
				models, known = append(models, model), true
			case model == "*" && d.name == provider+"/*" && strings.HasPrefix(name, provider+"/") && !strings.Contains(name, "*"):
				models, known = append(models, strings.TrimPrefix(name, provider+"/")), true
			}
		}
		if !known {
			models = append(models, name)
		}
	}
	slices.Sort(models)
	models = slices.Compact(models)
	if len(models) > access.MaxListed || slices.ContainsFunc(models, func(m string) bool { return m == "" || m != displayName(m) }) {
		p.problem(where, "models must be at most %d names of 1 to %d printable bytes", access.MaxListed, access.MaxPatternBytes)
	}
	return models
}

package litellm

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// PolicyPrefix begins the id of every imported policy.
const PolicyPrefix = "litellm-"

// maxBindings leaves a policy room for what a later import binds to it.
const maxBindings = access.MaxBindings / 2

// policy returns the id of the policy with a row's models, rate limits, guardrails and tools, or "" if it has none. Rows with
// the same limits share a policy; each binding counts for itself.
func (p *planner) policy(r *row) string {
	x := client.Policy{Models: p.lists(r)}
	var words []string
	if len(x.Models.Allow)+len(x.Models.Block) > 0 {
		words = sorting.Collect(slices.Values(r.Models))
	}
	for _, l := range []struct {
		field, capability, every string
		limit                    *float64
	}{
		{"rpm_limit", schema.CapRequests, "minute", r.RPM}, {"tpm_limit", schema.CapTokens, "minute", r.TPM},
		{"tpd_limit", schema.CapTokens, "day", r.TPD}, {"max_parallel_requests", schema.CapRequests, "second", r.Parallel},
	} {
		switch {
		case l.limit == nil || *l.limit > float64(schema.MaxAmount): // the largest integer stands for no limit
		case *l.limit < 0 || *l.limit != math.Trunc(*l.limit):
			p.problem(r.where, "%s is %v, but must be a whole number, 0 or more.", l.field, *l.limit)
		case l.limit == r.Parallel && *l.limit > 0:
			x.Concurrent, words = new(int64(*l.limit)), append(words, fmt.Sprintf("%.0f concurrent", *l.limit))
		default:
			x.RateLimits = append(x.RateLimits, client.RateLimit{Capability: l.capability, Limit: int64(*l.limit), Every: l.every})
			words = append(words, fmt.Sprintf("%.0f %s/%s", *l.limit, l.capability, l.every))
		}
	}
	if x.Guardrails, _ = p.guardrailsOf(r); len(x.Guardrails) > 0 {
		words = append(words, "guardrails "+strings.Join(x.Guardrails, " and "))
	}
	if x.Tools = p.toolLists(r); x.Tools != nil {
		words = append(words, "MCP tools")
	}
	if len(words) == 0 {
		return ""
	}
	return p.sharedPolicy(x, words)
}

// bindAccountPolicy gives the account the guardrails and the lists of tools that hold for all its keys.
func (p *planner) bindAccountPolicy(guardrails []string) {
	x := client.Policy{Guardrails: guardrails, Tools: p.toolListsOfAccount()}
	var words []string
	if len(guardrails) > 0 {
		words = append(words, "guardrails "+strings.Join(guardrails, " and "))
	}
	if x.Tools != nil {
		words = append(words, "MCP tools")
	}
	if len(words) > 0 {
		p.Bound[p.Account] = p.sharedPolicy(x, words)
	}
}

// sharedPolicy counts one more binding of a policy with x's content, and returns its id. The words become its name.
func (p *planner) sharedPolicy(x client.Policy, words []string) string {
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
		p.problem("the export", "The import needs %d policies, one for each combination of models and rate limits, but an account can have at most %d. Split the export over several accounts.", n, access.MaxPolicies)
	}
}

const (
	allTeamModels = "all-team-models"
	noIDs         = "(no ids)" // in a list of models: allTeamModels does not grant deployments' ids
)

// grant is a row's list of models, in Bursar's terms. All of it is empty if the row may use every model.
type grant struct {
	models  []string // the providers' names, by which budgets and calls without an alias are judged
	allow   []string // names and patterns that clients may send
	block   []string // those among them that belong to another group
	refused []string // names that LiteLLM allows, and the lists do not
	leaked  []string // names that LiteLLM allows by the access group of a deployment that does not serve them
}

// lists returns the model lists of a policy.
func (p *planner) lists(r *row) client.ModelLists {
	listed, where := r.Models, r.where
	if r.Token == "" && slices.Contains(listed, allTeamModels) { // except on a key, it has the names of model_list and no ids
		listed = append(slices.Clone(listed), noIDs)
	}
	g := p.grant(where, listed)
	lists := client.ModelLists{Allow: slices.Clone(g.models)}
	if len(p.Providers) == 0 { // no call comes by an alias
		return lists
	}
	for _, name := range g.allow {
		lists.Allow = append(lists.Allow, client.AliasPrefix+name)
	}
	for _, name := range g.block {
		lists.Block = append(lists.Block, client.AliasPrefix+name)
	}
	for _, name := range g.refused {
		p.note(Refused, where, "Calls to %.60q will be refused, because this row allows only some of that model's deployments or names. To allow these calls, add the model's model_name to this row's \"models\" list.", name)
	}
	for _, name := range g.leaked {
		p.note(Refused, where, "Calls to %.60q will be refused, although LiteLLM allowed them through an access group. To allow these calls, add that name to this row's \"models\" list.", name)
	}
	if all := slices.Concat(lists.Allow, lists.Block); len(all) > access.MaxListed || slices.ContainsFunc(all, func(m string) bool { return len(m) > access.MaxPatternBytes }) {
		p.problem(where, "The models list is too large to import. It can cover at most %d names, each of up to %d bytes. Shorten it with patterns or access groups.", access.MaxListed, access.MaxPatternBytes)
	}
	return lists
}

// grant translates LiteLLM's names, patterns and access groups.
func (p *planner) grant(where string, listed []string) grant {
	if len(listed) == 0 || slices.ContainsFunc(listed, func(name string) bool { return name == "all-proxy-models" || name == "*" }) {
		return grant{}
	}
	if slices.ContainsFunc(listed, func(m string) bool { return m == "" || m != strings.TrimSpace(displayName(m)) }) {
		p.problem(where, "This row's \"models\" list has an invalid name. Use names of 1 to %d bytes, with no control characters and no spaces at either end.", access.MaxPatternBytes)
		return grant{}
	}
	key := strings.Join(listed, "\x00")
	if _, known := p.grants[key]; !known {
		p.grants[key] = p.translate(listed)
	}
	return p.grants[key]
}

func (p *planner) translate(listed []string) grant {
	if slices.Contains(listed, allTeamModels) {
		return p.translateAll(listed)
	}
	g := grant{allow: slices.Clone(listed)}
	reached := map[string]bool{} // the items of listed that stand for a deployment
	var others []string
	routes := maps.Clone(p.routes)
	for name := range knownModels() { // openai/* grants gpt-4o, whichever pattern serves it
		byMaker := func(item string) bool { return matches(item, name) && !modelname.MatchCase(item, name) }
		if r, ok := p.routeOf(name); ok && r.matched != "*" && r.target == "" && slices.ContainsFunc(listed, byMaker) {
			r.byMaker = true
			routes[name] = r
		}
	}
	for _, name := range sorting.Keys(routes) {
		r := routes[name]
		by, whole := r.grantedBy(name, listed)
		for _, item := range by {
			reached[item] = true
		}
		if !whole {
			if others = append(others, name); len(by) > 0 {
				g.refused = append(g.refused, name)
			} else if anyInAccessGroup(r.lookalikes, listed) {
				g.leaked = append(g.leaked, name)
			}
			continue
		}
		g.allow = append(g.allow, name)
		if i := slices.IndexFunc(by, isPattern); i >= 0 && r.byMaker && covers(by[i], name) {
			g.models = append(g.models, by[i])
		} else if !r.byMaker || slices.Contains(by, name) { // otherwise its pattern's models are listed
			g.models = append(g.models, r.models()...)
		}
	}
	for _, item := range listed {
		if r, ok := p.routeOf(item); ok && !reached[item] {
			g.models = append(g.models, r.models()...)
		} else if !reached[item] {
			g.models = append(g.models, item)
		}
	}
	g.allow, g.models = slices.Compact(sorting.Collect(slices.Values(g.allow))), slices.Compact(sorting.Collect(slices.Values(g.models)))
	g.blockOthers(others)
	return g
}

// translateAll is translate for a list that has allTeamModels.
func (p *planner) translateAll(listed []string) (g grant) {
	_, catchAll := p.routes["*"]
	for _, name := range sorting.Keys(p.routes) {
		r := p.routes[name]
		if r.byID && slices.Contains(listed, noIDs) && !catchAll && !slices.Contains(listed, name) {
			if g.block = append(g.block, name); anyInAccessGroup(r.lookalikes, listed) {
				g.leaked = append(g.leaked, name)
			}
		} else if _, whole := r.grantedBy(name, append([]string{"*"}, listed...)); !whole {
			g.block, g.refused = append(g.block, name), append(g.refused, name)
		}
	}
	return g
}

// blockOthers blocks the names that an allowed pattern covers although they have deployments of their own. A block
// wins over all that is allowed.
func (g *grant) blockOthers(others []string) {
	for _, name := range others {
		if !slices.ContainsFunc(g.allow, func(allowed string) bool { return modelname.MatchCase(allowed, name) }) {
			continue
		}
		g.block = append(g.block, name)
		for _, allowed := range g.allow {
			if covers(name, allowed) {
				g.refused = append(g.refused, allowed)
			}
		}
	}
}

// grantedBy returns the items of a list that let a caller use a route. Unless the list has the model_name itself, an
// access group narrows the route to the deployments that are in it. whole says whether that leaves all of them.
// An access group does not grant an id, but takes it away if it has only other deployments of the same model_name.
func (r route) grantedBy(name string, listed []string) (by []string, whole bool) {
	inGroups := map[*deployment]bool{}
	for _, item := range listed {
		grouped := false
		for _, d := range r.group {
			if !r.byID && d.inAccessGroup(item) {
				inGroups[d], grouped = true, true
			}
		}
		if grouped || matches(item, name) || r.target != "" && matches(item, r.target) {
			by = append(by, item)
		}
	}
	if r.byID && !slices.Contains(listed, cmp.Or(r.target, name)) && anyInAccessGroup(r.siblings, listed) && !anyInAccessGroup(r.group, listed) {
		return by, false
	}
	narrowed := len(inGroups) > 0 && (isPattern(name) || !slices.Contains(listed, cmp.Or(r.target, name))) &&
		slices.ContainsFunc(r.group, func(d *deployment) bool { return !inGroups[d] && !d.blocked })
	return by, len(by) > 0 && !narrowed
}

func anyInAccessGroup(deployments []*deployment, listed []string) bool {
	return slices.ContainsFunc(deployments, func(d *deployment) bool { return d.inAccessGroup(listed...) })
}

// matches reports whether an item of a list of models has a name, or the name with its maker, as in openai/*.
func matches(item, name string) bool {
	maker := knownModels()[name]
	return modelname.MatchCase(item, name) || maker != "" && strings.Contains(item, "*") && modelname.MatchCase(item, maker+"/"+name)
}

// models returns the providers' names for a route's models.
func (r route) models() (models []string) {
	for _, d := range r.group {
		if model := r.model(d); model == "*" {
			models = append(models, d.provider+"/*")
		} else if model != "" {
			models = append(models, model)
		}
	}
	return models
}

package litellm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Rows that LiteLLM makes for itself.
const (
	dashboardTeam = "litellm-dashboard"    // of the keys that are sessions of its UI
	proxyUser     = "litellm-proxy-budget" // has the spend of the whole proxy
)

// EntityTypes are the types of a plan's entities. Each hangs only under the root and those before it.
var EntityTypes = []string{string(kindOrg), string(kindTeam), string(kindProject), string(kindUser)}

var plainID = regexp.MustCompile(`^[A-Za-z0-9._@+|=-]{1,56}$`)

// entityID returns the id of the entity for one of LiteLLM's ids. The Python callback computes the same.
func entityID(k kind, id string) string {
	if !plainID.MatchString(id) {
		id = fmt.Sprintf("~%.16x", sha256.Sum256([]byte(id)))
	}
	return string(k) + ":" + id
}

// node is an entity of the plan.
type node struct {
	id      string
	parent  *node // nil: the account
	limited bool  // it has budgets or a policy of its own
	blocked bool
}

func (n *node) below(other *node) bool { return n != nil && (n == other || n.parent.below(other)) }

func (p *planner) tree() {
	e := p.export
	p.proxyBudget()
	for _, k := range []kind{kindOrg, kindTeam, kindProject} {
		for _, id := range e.sorted(k) {
			if id != dashboardTeam {
				p.group("", k, id)
			}
		}
	}
	for _, id := range e.sorted(kindUser) {
		if r := e.rows[kindUser][id]; id != proxyUser && (r.MaxBudget != nil || len(r.Windows) > 0) {
			p.user(id)
		}
	}
	for _, id := range e.sorted(kindKey) {
		p.key(id, e.rows[kindKey][id])
	}
	p.endUsers()
}

func (p *planner) add(id string, k kind, name string, parent *node, r *row) *node {
	n := &node{id: id, parent: parent, blocked: r.Blocked || parent != nil && parent.blocked}
	x := client.Entity{ID: id, Type: string(k), Name: displayName(name)}
	if parent != nil {
		x.Parent = &parent.id
	}
	p.made[id], p.Entities = n, append(p.Entities, x)
	r = p.withTable(r)
	for _, b := range p.budgets(r) {
		b.Entity, n.limited = id, true
		p.Budgets = append(p.Budgets, b)
	}
	if policy := p.policy(r); policy != "" {
		p.Bound[id], n.limited = policy, true
	}
	p.noteUnused(r)
	return n
}

func (p *planner) noteUnused(r *row) {
	_, imported := p.guardrailsOf(r)
	losesGuardrail := slices.Contains(r.unused, "metadata.guardrails") && !imported
	if !p.NoProviders && (losesGuardrail || slices.Contains(r.unused, "policies")) {
		p.problem(r.where, "This row uses a guardrail that cannot be imported, so calls would pass unscanned. "+
			"Remove that guardrail from the row's metadata.guardrails. If the row has a \"policies\" field, remove that field.")
	}
	if unused := slices.DeleteFunc(slices.Clone(r.unused), func(name string) bool { return imported && name == "metadata.guardrails" }); len(unused) > 0 {
		p.note(consequenceOf(unused...), r.where, "Bursar has no counterpart for %s.", printable(strings.Join(unused, ", ")))
	}
}

// noteLeftovers reports the shared budgets that nothing imported refers to, and the metadata that is not looked at.
func (p *planner) noteLeftovers() {
	for _, id := range p.export.sorted(kindBudget) {
		r := p.export.rows[kindBudget][id]
		if p.referred[id] {
			p.noteUnused(r)
		} else if !reflect.DeepEqual(r.limits, limits{}) {
			p.note(Unlimited, r.where, "This budget is left out, because nothing that is imported uses it. It may belong to a tag, an access group or an app.")
		}
	}
	others := map[string]bool{}
	for _, rows := range p.export.rows {
		for _, r := range rows {
			for name, value := range r.Metadata {
				if isSet(value) && !slices.Contains(usedMetadata, name) && !slices.Contains(unusedMetadata, name) {
					others[name] = true
				}
			}
		}
	}
	if len(others) > 0 {
		p.note(Ignored, "the export", "This metadata is left out: %.2000s.", printable(strings.Join(sorting.Keys(others), ", ")))
	}
}

// group returns the entity of an organization, team or project that the row at from refers to, or nil.
func (p *planner) group(from string, k kind, id string) *node {
	if n := p.made[entityID(k, id)]; n != nil || id == "" {
		return n
	}
	r := p.export.rows[k][id]
	if r == nil {
		p.problem(from, "This row belongs to %s %.60q, which is not in the export. Export /%s/list from LiteLLM, and add that file to the import.", k, id, strings.Replace(string(k), "org", "organization", 1))
		return nil
	}
	var parent *node
	switch k {
	case kindTeam:
		parent = p.group(r.where, kindOrg, r.OrgID)
	case kindProject:
		parent = p.group(r.where, kindTeam, r.TeamID)
	}
	_, name := r.identity(k)
	n := p.add(entityID(k, id), k, name, parent, r)
	if k == kindTeam {
		if r.Members == nil {
			p.note(Unlimited, r.where, "This team has no team_memberships, so its members' own budgets are left out. Export /team/list, not /v2/team/list.")
		}
		for _, m := range r.Members {
			if m != nil && m.UserID != "" {
				p.member(id, m.UserID)
			}
		}
	}
	return n
}

func (p *planner) userName(id string) string {
	if r := p.export.rows[kindUser][id]; r != nil {
		_, id = r.identity(kindUser)
	}
	return id
}

// user returns the entity for a user's keys outside teams. As in LiteLLM, the user's own limits apply to those alone.
func (p *planner) user(id string) *node {
	if n := p.made[entityID(kindUser, id)]; n != nil {
		return n
	}
	r := p.export.rows[kindUser][id]
	if r == nil {
		r = &row{}
		p.note(Unlimited, fmt.Sprintf("user %.60q", id), "This user is not in the export, and so gets no budget. Export /user/list from LiteLLM, and add that file to the import.")
	}
	return p.add(entityID(kindUser, id), kindUser, p.userName(id), nil, r)
}

// member returns the entity for a user's keys in a team that has been planned.
func (p *planner) member(teamID, userID string) *node {
	id := entityID(kindTeam, teamID) + ":" + entityID(kindUser, userID)
	if n := p.made[id]; n != nil {
		return n
	}
	team, m := p.export.rows[kindTeam][teamID], row{}
	if at := slices.IndexFunc(team.Members, func(m *row) bool { return m != nil && m.UserID == userID }); at >= 0 {
		m = *team.Members[at]
	}
	m.where = fmt.Sprintf("%s, member %.60q", team.where, p.userName(userID))
	m = *p.withTable(&m)
	m.BudgetID, _ = team.Metadata["team_member_budget_id"].(string)
	if m.Table = nil; m.MaxBudget != nil {
		m.BudgetID = "" // the team's default is for members without a budget of their own
	}
	if usual := p.export.rows[kindBudget][m.BudgetID]; usual != nil && usual.MaxBudget != nil && *usual.MaxBudget == 0 {
		unlimited := *usual // as LiteLLM reads a default of 0
		unlimited.MaxBudget, m.Table = nil, &unlimited
	}
	return p.add(id, kindUser, p.userName(userID), p.made[entityID(kindTeam, teamID)], &m)
}

// skipped says why a key is not imported, or "".
func (p *planner) skipped(r *row) string {
	switch {
	case !r.DeletedAt.IsZero():
		return "was deleted"
	case !r.Expires.IsZero() && !r.Expires.After(p.Now.Add(minLifetime)):
		return "has expired, or is about to"
	case r.KeyName == "sk-...":
		return "has fewer than 16 characters"
	case len(r.Routes) > 0 && !slices.ContainsFunc(r.Routes, callsModels.MatchString):
		return "may not call models (allowed_routes)"
	}
	return ""
}

var callsModels = regexp.MustCompile(`^(llm_api|openai|anthropic|google)_routes$|completions|embeddings|responses|messages|^/(v1/)?\*$`)

func (p *planner) key(digest string, r *row) {
	if r.TeamID == dashboardTeam {
		return
	}
	if why := p.skipped(r); why != "" {
		p.note(Refused, r.where, "This key is left out, because it %s.", why)
		return
	}
	if len(r.Routes) > 0 && !slices.Contains(r.Routes, "llm_api_routes") {
		p.note(Unlimited, r.where, "Bursar has no counterpart for allowed_routes, so this key can use every API of the gateway.")
	}
	if isSet(r.Metadata["end_user_budget_id"]) {
		p.note(Unlimited, r.where, "This key's end_user_budget_id is not imported, so its customers do not get that budget. To give a budget to the customers of all keys, use `bursar default set`.")
	}
	_, name := r.identity(kindKey)
	k := Key{
		Where:   r.where,
		Account: p.Account, SHA256: digest, EndsWith: r.end(), Name: displayName(name), Entity: p.Account, Disabled: r.Blocked,
	}
	owners := p.owners(r)
	for _, n := range owners {
		k.Entity, k.Disabled = owners[0].id, k.Disabled || n.blocked
		if n.limited && !owners[0].below(n) {
			p.note(Unlimited, r.where, "In Bursar, this key belongs only to %s, so the limits of %s do not apply to it.", owners[0].id, n.id)
		}
	}
	if k.Disabled {
		p.note(Refused, r.where, "This key stays disabled, because the key, its team or its project is blocked in LiteLLM.")
	}
	if !r.Expires.IsZero() {
		k.ExpiresAt = &r.Expires.Time
	}
	r = p.withTable(r)
	k.Spending = p.budgets(r)
	for _, b := range k.Spending {
		k.Budgets = append(k.Budgets, b.terms())
	}
	if policy := p.policy(r); policy != "" {
		k.Policies = []string{policy}
	}
	p.noteUnused(r)
	p.Keys = append(p.Keys, k)
}

// owners returns the entities whose limits LiteLLM applies to a key. The key goes under the first.
func (p *planner) owners(r *row) []*node {
	team := p.group(r.where, kindTeam, r.TeamID)
	var user *node
	switch {
	case r.UserID != "" && team != nil:
		user = p.member(r.TeamID, r.UserID)
		if u := p.export.rows[kindUser][r.UserID]; u != nil && (u.RPM != nil || u.TPM != nil || u.Parallel != nil) {
			p.note(Unlimited, u.where, "Unlike in LiteLLM, this user's rpm_limit, tpm_limit and max_parallel_requests do not apply to their keys in teams.")
		}
	case r.UserID != "":
		user = p.user(r.UserID)
	}
	all := []*node{p.group(r.where, kindProject, r.ProjectID), user, team, p.group(r.where, kindOrg, cmp.Or(r.KeyOrgID, r.OrgID))}
	return slices.DeleteFunc(all, func(n *node) bool { return n == nil })
}

// dollarsSetting returns an amount in litellm_settings, or nil.
func (p *planner) dollarsSetting(name string) *float64 {
	if amount, ok := p.number(p.setting(name), 0); ok {
		return &amount
	}
	return nil
}

func (p *planner) proxyBudget() {
	r := row{where: p.config.file}
	if stored := p.export.rows[kindUser][proxyUser]; stored != nil {
		r = *stored
	}
	if limit := p.dollarsSetting("max_budget"); limit != nil && *limit != 0 { // 0 is LiteLLM's default, and no limit
		r.MaxBudget, r.Duration = limit, cmp.Or(p.text(p.setting("budget_duration")), r.Duration)
	}
	for _, b := range p.budgets(&r) {
		b.Entity = p.Account
		p.Budgets = append(p.Budgets, b)
	}
}

// endUsers plans a default budget for the subject end_user, and an exception for each that differs from it or has spent.
func (p *planner) endUsers() {
	usual := p.withTable(&row{where: p.config.file, BudgetID: p.text(p.setting("max_end_user_budget_id"))})
	if limit := p.dollarsSetting("max_end_user_budget"); limit != nil && usual.MaxBudget == nil {
		usual.MaxBudget = limit
		p.note(Changed, p.config.file, "Bursar will enforce litellm_settings.max_end_user_budget as a hard limit, which LiteLLM 1.114 does not. "+
			"Calls from customers who are already over this limit will be refused. If you do not want the limit, remove the setting before you import.")
	}
	defaults := p.budgets(usual)
	if len(defaults) > 0 {
		p.EndUsers = &client.Default{ID: "litellm-end-users", Subject: "end_user"}
		for _, b := range defaults {
			p.EndUsers.Budgets = append(p.EndUsers.Budgets, b.terms())
		}
	}
	for _, id := range p.export.sorted(kindEndUser) {
		r := p.withTable(p.export.rows[kindEndUser][id])
		if r.RPM != nil || r.TPM != nil || r.TPD != nil || r.Parallel != nil || len(r.Models) > 0 {
			p.note(Unlimited, r.where, "This end user's rate limits and list of allowed models are not imported, and will no longer apply.")
		}
		if r.listsServers() {
			p.note(Unlimited, r.where, "This end user's restrictions on MCP servers and tools are not imported, and will no longer apply.")
		}
		p.noteUnused(r)
		switch {
		case r.Blocked:
			r.limits = limits{MaxBudget: new(0.0)}
		case r.MaxBudget == nil && r.Spend > 0:
			r.limits = r.or(usual.limits)
		}
		own := p.budgets(r)
		if err := schema.CheckSubjectValue([]byte(id)); err != nil && len(own) > 0 {
			p.problem(r.where, "user_id: %v", err)
		}
		for _, d := range defaults { // an exception replaces only the default's budget of the same period
			if r.MaxBudget != nil && !slices.ContainsFunc(own, func(b Budget) bool { return Identity(b.Assignment) == Identity(d.Assignment) }) {
				d.Limit = nil
				own = append(own, d)
			}
		}
		for _, b := range own {
			b.Entity, b.Subject = p.Account, "end_user:"+id
			p.Budgets = append(p.Budgets, b)
		}
	}
}

package litellm

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Options say where and how an export is imported.
type Options struct {
	Account     string
	Now         time.Time
	Getenv      func(string) string // for os.environ/NAME in config.yaml
	NoProviders bool                // model_list only translates the names of models

	// NoSharedProviders leaves out the deployments that would become providers of the cluster; see IsShared.
	NoSharedProviders bool
}

// Plan is everything that an import writes. It may be written only if it has no Problems.
type Plan struct {
	Providers  []client.Provider
	Guardrails []client.Guardrail
	MCPServers []client.MCPServer
	Entities   []client.Entity // parents first
	Policies   []client.Policy
	Bound      map[string]string // the policy of an entity
	Budgets    []Budget          // of entities and end users
	EndUsers   *client.Default   // nil: end users have no default budget
	Keys       []Key

	Prices        []price.Entry // overrides for the deployments that have their own prices
	EndUserHeader string        // empty: none
	report
}

// Budget is a budget in usd, and what LiteLLM has counted against it.
type Budget struct {
	client.Assignment
	Spent int64
	Until time.Time // when Spent stops counting
	Where string
}

// Key is an API key. Its Disabled says whether LiteLLM has blocked it, or its team.
type Key struct {
	client.KeyImport
	Spending []Budget // the same as Budgets, without an entity
	Where    string
}

// Remark is a note or a problem.
type Remark struct {
	Where string `json:"where"`
	What  string `json:"what"`

	Consequence Consequence `json:"consequence,omitempty"` // of a note
}

func (r Remark) String() string { return r.Where + ": " + r.What }

type report struct {
	Notes    []Remark // what is left out or changed
	Problems []Remark // what must be fixed first
}

func (r *report) note(c Consequence, where, format string, args ...any) {
	r.Notes = append(r.Notes, Remark{where, fmt.Sprintf(format, args...), c})
}

func (r *report) problem(where, format string, args ...any) {
	r.Problems = append(r.Problems, Remark{Where: where, What: fmt.Sprintf(format, args...)})
}

func place(file, list string, n int, name string) string {
	return fmt.Sprintf("%s, %s item %d (%.60q)", file, list, n, name)
}

// planner makes a Plan.
type planner struct {
	*Plan
	Options
	export   *Export
	timezone string

	config      config
	deployments []*deployment
	routes      map[string]route // by name or pattern
	alike       map[string][]int // the indexes of the providers that differ only in their aliases
	grants      map[string]grant // by a row's list of models
	referred    map[string]bool  // the ids of the shared budgets that are imported

	providerIDs map[string][]string // by LiteLLM's name for a provider

	namedGuardrails  []namedGuardrail
	lostGuardrails   map[string]bool            // the names of those that cannot be imported
	guardrailIDs     map[string][]string        // by LiteLLM's name
	guardedProviders map[string]map[string]bool // by that name, the ids of the providers whose deployments list it
	mcpServers       []*mcpServer

	made     map[string]*node // by entity id
	bindings map[string]int   // by a policy's content
}

// Plan translates what has been read.
func (e *Export) Plan(o Options) *Plan {
	p := &planner{
		Plan:    &Plan{Bound: map[string]string{}, report: report{slices.Clone(e.Notes), slices.Clone(e.Problems)}},
		Options: o, export: e, made: map[string]*node{}, bindings: map[string]int{},
		alike: map[string][]int{}, grants: map[string]grant{}, referred: map[string]bool{}, guardrailIDs: map[string][]string{},
		lostGuardrails: map[string]bool{}, guardedProviders: map[string]map[string]bool{}, providerIDs: map[string][]string{},
	}
	if len(p.Problems) > 0 { // a row that could not be read would be reported again by all that refer to it
		return p.Plan
	}
	p.parseConfigs()
	p.mergeConfig()
	p.readProxySettings()
	p.readUserHeaders()
	p.readGuardrails()
	p.readDeployments()
	p.nameRoutes()
	p.checkComplete()
	p.timezone = p.text(p.setting("timezone"))
	schema.Cadence{Every: "day", Timezone: p.timezone}.Check(func(_, format string, args ...any) {
		p.problem(p.config.file, "litellm_settings.timezone: "+format, args...)
	})
	if o.NoProviders {
		for _, d := range p.deployments { // LiteLLM goes on calling them
			dismiss(d.item)
		}
	} else {
		p.providers()
		p.providerBudgets()
	}
	guardrails := p.planGuardrails()
	p.readMCPServers()
	p.bindAccountPolicy(guardrails)
	p.tree()
	p.checkPolicies()
	p.noteLeftovers()
	p.noteUnpriced()
	p.noteUnread()
	p.Notes, p.Problems = distinct(p.Notes), distinct(p.Problems)
	return p.Plan
}

func (p *planner) checkComplete() {
	e := p.export
	for _, k := range []kind{kindKey, kindTeam, kindUser} {
		if have := len(e.rows[k]); have < e.totals[k] {
			p.problem("the export", "The files have only %d of LiteLLM's %d %ss. Export every page of /%s/list.", have, e.totals[k], k, k)
		}
	}
	const customerPage = 50 // that list does not say how long it is
	if n := len(e.rows[kindEndUser]); n > 0 && n%customerPage == 0 {
		p.note(Unlimited, "the export", "The export has exactly %d customers, so it may be missing a page. Check whether /customer/list has another page, and if so, export that page too.", n)
	}
	if len(e.configs) == 0 {
		p.note(Changed, "the export", "You gave no config.yaml, so no providers are imported, and lists of allowed models are copied as they are. To import providers, add config.yaml to the command line.")
	}
}

// distinct removes the repetitions of a remark. A deployment is read once for each of its names.
func distinct(all []Remark) []Remark {
	seen := map[Remark]bool{}
	return slices.DeleteFunc(all, func(r Remark) (again bool) {
		again, seen[r] = seen[r], true
		return again
	})
}

// displayName makes any text a name that Bursar accepts.
func displayName(s string) string {
	s = printable(s)
	return strings.ToValidUTF8(s[:min(len(s), schema.MaxNameBytes)], "")
}

func printable(s string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, s)
}

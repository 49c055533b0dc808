package litellm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// Options say where and how an export is imported.
type Options struct {
	Account     string
	Now         time.Time
	Getenv      func(string) string // for os.environ/NAME in config.yaml
	NoProviders bool                // model_list only translates the names of models
}

// Plan is everything that an import writes. It may be written only if it has no Problems.
type Plan struct {
	Providers  []client.Provider
	Guardrails []client.Guardrail
	Entities   []client.Entity // parents first
	Policies   []client.Policy
	Bound      map[string]string // the policy of an entity
	Budgets    []Budget          // of entities and end users
	EndUsers   *client.Default   // nil: end users have no default budget
	Keys       []Key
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
}

func (r Remark) String() string { return r.Where + ": " + r.What }

type report struct {
	Notes    []Remark // what is left out or changed
	Problems []Remark // what must be fixed first
}

func (r *report) note(where, format string, args ...any) {
	r.Notes = append(r.Notes, Remark{where, fmt.Sprintf(format, args...)})
}

func (r *report) problem(where, format string, args ...any) {
	r.Problems = append(r.Problems, Remark{where, fmt.Sprintf(format, args...)})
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

	guardrailIDs map[string][]string // by LiteLLM's name

	made     map[string]*node // by entity id
	bindings map[string]int   // by a policy's content
}

// Plan translates what has been read.
func (e *Export) Plan(o Options) *Plan {
	p := &planner{
		Plan:    &Plan{Bound: map[string]string{}, report: report{slices.Clone(e.Notes), slices.Clone(e.Problems)}},
		Options: o, export: e, made: map[string]*node{}, bindings: map[string]int{},
		alike: map[string][]int{}, grants: map[string]grant{}, referred: map[string]bool{}, guardrailIDs: map[string][]string{},
	}
	if len(p.Problems) > 0 { // a row that could not be read would be reported again by all that refer to it
		return p.Plan
	}
	p.mergeConfig()
	p.readDeployments()
	p.nameRoutes()
	p.checkComplete()
	p.timezone = p.setting("timezone")
	fsm.Cadence{Every: "day", Timezone: p.timezone}.Check(func(_, format string, args ...any) {
		p.problem(p.config.file, "litellm_settings.timezone "+format, args...)
	})
	if !o.NoProviders {
		p.providers()
	}
	p.guardrails()
	p.tree()
	p.checkPolicies()
	p.noteLeftovers()
	p.noteUnpriced()
	p.Notes, p.Problems = distinct(p.Notes), distinct(p.Problems)
	return p.Plan
}

func (p *planner) checkComplete() {
	e := p.export
	for _, k := range []kind{kindKey, kindTeam, kindUser} {
		if have := len(e.rows[k]); have < e.totals[k] {
			p.problem("the export", "has %d of LiteLLM's %d %ss; export every page of /%s/list", have, e.totals[k], k, k)
		}
	}
	const customerPage = 50 // that list does not say how long it is
	if n := len(e.rows[kindEndUser]); n > 0 && n%customerPage == 0 {
		p.note("the export", "has %d customers, which fills its last page; check that /customer/list has no further page", n)
	}
	if len(e.configs) == 0 {
		p.note("the export", "has no config.yaml, so no providers are imported, and allowed models keep LiteLLM's names")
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

// value returns a value of config.yaml, or that of the variable which it refers to. missing names that
// variable if it is not set.
func (p *planner) value(text string) (value, missing string) {
	name, ok := strings.CutPrefix(text, "os.environ/")
	if !ok {
		return text, ""
	}
	if value = p.variable(name); value == "" {
		return "", name
	}
	return value, ""
}

// resolve is value, and makes a missing variable a problem.
func (p *planner) resolve(where, field, text string) string {
	value, missing := p.value(text)
	if missing != "" {
		p.problem(where, "%s: the environment variable %.60q is not set; run this with LiteLLM's environment", field, missing)
	}
	return value
}

func (p *planner) variable(name string) string {
	value := p.config.top.section("environment_variables").text(name)
	if other, ok := strings.CutPrefix(value, "os.environ/"); ok {
		return p.Getenv(other)
	}
	return cmp.Or(value, p.Getenv(name))
}

func (p *planner) setting(name string) string {
	c := &p.config
	return p.resolve(c.file, "litellm_settings."+name, c.top.section("litellm_settings").text(name))
}

// displayName makes any text a name that Bursar accepts.
func displayName(s string) string {
	s = printable(s)
	return strings.ToValidUTF8(s[:min(len(s), fsm.MaxNameBytes)], "")
}

func printable(s string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, s)
}

package producttest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// generator draws the steps of one account. It has only some of the features, so that those meet often.
type generator struct {
	*rand.Rand
	script   *Script // of both accounts
	account  string
	features []feature
	acts     []func(*generator) // of the features, each as often as its weight
	metric   string             // of most budgets
	scale    int64              // multiplies limits other than those on requests
	models   []string           // that gateways' clients ask for

	// What the script has made so far:
	count    int // of names
	keys     []string
	children []string
	budgets  []step
	pool     step   // the budget that allocations are taken from
	reserved []step // that have not ended
	running  []step // batches
}

// Generate returns the script of a seed.
func Generate(seed uint64) (script Script) {
	random := rand.New(rand.NewPCG(seed, 0))
	a, b := newGenerator(random, &script, "a"), newGenerator(random, &script, "b")
	minutes := 1
	if a.chance(5) { // few, since the idle time between the ends of two minutes costs as much as four runs
		minutes = 2
	}
	for minute := range minutes {
		end := time.Duration(minute+1) * time.Minute
		for _, offset := range []time.Duration{-4 * time.Second, -1500 * time.Millisecond, 200 * time.Millisecond, 2500 * time.Millisecond} {
			script = append(script, newStep("at", end+offset))
			for range 4 + random.IntN(12) {
				g := pick(a, a, b)
				if pick(g, g.acts...)(g); g.chance(12) {
					script = append(script, newStep("wait", pick(g, "20ms", "150ms", "400ms")))
				}
			}
		}
	}
	return script
}

// newGenerator draws an account's features, and adds the steps that set it up.
func newGenerator(random *rand.Rand, script *Script, account string) *generator {
	g := &generator{Rand: random, script: script, account: account, scale: 1, models: []string{"large", "large", "small"}}
	g.metric = pick(g, oracle.Metrics...)
	for !slices.ContainsFunc(g.features, func(f feature) bool { return f.calls }) {
		g.features = slices.DeleteFunc(slices.Clone(features), func(f feature) bool { return !g.chance(f.percent) })
	}
	for _, f := range g.features {
		g.acts = append(g.acts, slices.Repeat([]func(*generator){f.act}, f.weight)...)
	}
	g.setUp()
	return g
}

func (g *generator) setUp() {
	g.keys = []string{"k1", "k2"}
	g.add(newStep("key", "k1", "kim"))
	g.add(newStep("key", "k2", pick(g, "lee", "max")))
	for _, f := range g.features {
		if f.setUp != nil {
			f.setUp(g)
		}
	}
	for range 1 + g.IntN(3) {
		g.addBudget(g.budget())
	}
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// take removes one of the steps at random, and returns it.
func take(g *generator, from *[]step) (_ step, ok bool) {
	if len(*from) == 0 {
		return step{}, false
	}
	i := g.IntN(len(*from))
	s := (*from)[i]
	*from = slices.Delete(*from, i, i+1)
	return s, true
}

// add appends a step, after each feature has had its say.
func (g *generator) add(s step) step {
	for _, f := range g.features {
		if slices.Contains(f.verbs, s.verb) {
			f.vary(g, s)
		}
	}
	return g.addAsIs(s)
}

func (g *generator) addAsIs(s step) step {
	if g.account != "a" {
		s.set("account", g.account)
	}
	*g.script = append(*g.script, s)
	return s
}

func (g *generator) name(prefix string) string {
	g.count++
	return fmt.Sprint(prefix, g.count)
}

// typical is what a usual call uses of each metric.
var typical = map[string]int64{"requests": 1, "tokens": 22, "usd": 320_000, "credits": 32}

// amount returns an amount of a metric that is worth some calls.
func (g *generator) amount(metric string, calls ...int64) int64 {
	if metric == "requests" {
		return pick(g, calls...)
	}
	return pick(g, calls...) * typical[metric] * g.scale
}

// limit returns a metric and a limit: mostly one that is reached, and now and then one that nodes get leases of.
func (g *generator) limit() (metric string, limit int64) {
	metric = pick(g, g.metric, g.metric, g.metric, pick(g, oracle.Metrics...))
	return metric, g.amount(metric, 1, 2, 2, 3, 3, 5, 5, 8, 12, 30, 100)
}

func (g *generator) budget() step {
	metric, limit := g.limit()
	return newStep("budget", pick(g, oracle.Root, "web", "web", "web", "app", "kim", "k1"), metric, limit)
}

func (g *generator) addBudget(s step) { g.budgets = append(g.budgets, g.add(s)) }

func (g *generator) budgetOfRoot() step {
	return newStep("budget", oracle.Root, g.metric, g.amount(g.metric, 6, 10))
}

// allocate adds a pool, and one or two allocations from it.
func (g *generator) allocate(pool step) {
	g.pool = g.add(pool)
	g.budgets = append(g.budgets, pool)
	for range pick(g, 1, 1, 2) {
		s := about(pool, "budget", g.amount(g.metric, 2, 4)).set("allocated", "")
		s.args[0] = pick(g, "web", "app", "app", "kim", "lee")
		g.budgets = append(g.budgets, g.addAsIs(s))
	}
}

// guaranteedPool adds a pool that guarantees its allocations, unless the account has a pool.
func (g *generator) guaranteedPool() {
	if g.pool.verb == "" {
		g.allocate(g.budgetOfRoot().set("guarantee", ""))
	}
}

// actInRole adds a write by a member with a built-in role, whether or not the role allows it.
func (g *generator) actInRole() {
	b, amount := pick(g, g.budgets...), g.amount(g.metric, 1, 2, 4)
	part := about(g.pool, "budget", amount)
	part.args[0] = pick(g, "web", "app", "kim", "kim", "lee", "k1")
	allocation := part.clone().set("allocated", "")
	s := pick(g, allocation, allocation, allocation, part, about(b, "raise", g.amount(b.args[1], 1, 3, -1)), about(b, "delete"),
		about(b, "guarantee").set("off", ""), about(b, "guarantee"), newStep("decide"), newStep("default", "user", g.metric, amount).set("under", "web"),
		newStep("move", pick(g, "kim", "max", "web"), pick(g, "web", "app", "lee", oracle.Root)), newStep("trespass", pick(g, "app", "max", oracle.Root)))
	if s.verb == "budget" {
		g.budgets = append(g.budgets, s.clone())
	}
	g.addAsIs(s.set("as", pick(g, "owner", "owner", "org_admin", "project_admin", "project_admin", "project_admin", "member", "auditor", "finance")))
}

// about returns a step about the budget of another step.
func about(budget step, verb string, args ...any) step {
	s := newStep(verb, append([]any{budget.args[0], budget.args[1]}, args...)...)
	for _, option := range []string{"every", "model", "subject", "scope"} {
		if budget.has(option) {
			s.set(option, budget.text(option, ""))
		}
	}
	return s
}

func (g *generator) key() string { return pick(g, append([]string{"k1", "k1"}, g.keys...)...) }

func (g *generator) node() string { return pick(g, nodeNames...) }

// victim returns a node for a fault.
func (g *generator) victim() string { return pick(g, "n2", "n3") }

// directCall returns a reservation or an event in tokens.
func (g *generator) directCall(verb string) step {
	s := newStep(verb, g.name("r"), pick(g, "kim", "kim", "lee", "max", g.key()))
	return s.set("node", g.node()).set("model", pick(g, "large", "large", "small")).set("input", 10).set("output", g.scale*pick[int64](g, 1, 10, 10, 25))
}

// end ends one of the open reservations.
func (g *generator) end(verb string) {
	if r, ok := take(g, &g.reserved); ok {
		g.add(newStep(verb, r.args[0]).set("node", g.node()))
	}
}

func (g *generator) chat() step {
	s := newStep("chat", g.name("c"), g.key(), pick(g, g.models...))
	return s.set("gateway", pick(g, "g1", ownGateway, "g2")).set("times", pick(g, 1, 1, 2, 5)).set("takes", pick(g, "10ms", "10ms", "1s", "3s"))
}

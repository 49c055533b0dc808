package producttest

import (
	"strings"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// feature is something that touches a budget. It takes part in a script in up to three ways.
type feature struct {
	name    string
	percent int  // of the accounts have it
	calls   bool // it makes calls; each account has such a feature

	setUp func(*generator) // adds steps before any call

	act    func(*generator) // adds steps between the calls
	weight int              // of act among those of the other features

	verbs []string
	vary  func(*generator, step) // changes each step with one of verbs, whichever feature adds it
}

var (
	budgetVerbs = strings.Fields("budget default child")
	callVerbs   = strings.Fields("reserve record chat tool batch")
	// anyNames are what callers name beside their keys: every kind of entity, and one that does not exist.
	anyNames = []string{"app", "app", "lee", "max", "web", oracle.Root, "k2", "ghost"}
)

// sometimes returns a vary that sets an option to one of the values.
func sometimes(percent int, option string, values ...string) func(*generator, step) {
	return func(g *generator, s step) {
		if g.chance(percent) {
			s.set(option, pick(g, values...))
		}
	}
}

// defaultFor returns a step of a default for one of the types or subjects.
func defaultFor(kinds ...string) func(*generator) {
	return func(g *generator) {
		metric, limit := g.limit()
		g.add(newStep("default", pick(g, kinds...), metric, limit).set("under", pick(g, oracle.Root, oracle.Root, "web")))
	}
}

// subject returns the feature of a subject: a default for its values, exceptions, and calls that name it.
func subject(name string) feature {
	return feature{name: name, percent: 25, setUp: defaultFor(name), verbs: callVerbs, vary: sometimes(80, name, oracle.Subjects[name]...), weight: 1, act: func(g *generator) {
		if metric, limit := g.limit(); g.chance(50) {
			g.addBudget(newStep("budget", oracle.Root, metric, limit).set("subject", name+":"+oracle.Subjects[name][0]))
		} else {
			defaultFor(name)(g)
		}
	}}
}

// features has a row for everything that touches a budget. Rows that vary a step do so in this order.
var features = []feature{
	// Ways to call.
	{name: "reservations", percent: 60, calls: true, weight: 10, act: func(g *generator) {
		if g.chance(55) {
			g.reserved = append(g.reserved, g.add(g.directCall("reserve")))
		} else {
			g.end(pick(g, "settle", "settle", "settle", "release"))
		}
	}},
	{name: "chat", percent: 50, calls: true, weight: 6, act: func(g *generator) { g.add(g.chat()) }},
	{name: "streams", percent: 15, calls: true, setUp: func(g *generator) { g.scale = 6 }, weight: 3, act: func(g *generator) {
		s := g.chat().set("stream", pick(g, 30, 100, 200)).set("takes", "10ms").set("times", pick(g, 1, 2))
		if sometimes(15, "hangup", "350ms", "1250ms")(g, s); !s.has("hangup") {
			sometimes(25, "pause", "1s", "5s")(g, s)
		}
		sometimes(50, "style", "usage_within", "usage_between", "summary", "preamble", "unasked")(g, s)
		g.add(s)
	}},
	{name: "streams that outgrow their first reservation", percent: 4, calls: true, setUp: func(g *generator) { g.scale = 25 }, weight: 2, act: func(g *generator) {
		g.add(g.chat().set("stream", 450).set("takes", "10ms").set("times", 1))
	}},
	{name: "providers that finish", percent: 6, calls: true, setUp: func(g *generator) { g.scale = 100 }, weight: 4, act: func(g *generator) {
		s := g.chat().set("output", pick(g, 1500, 3000))
		s.args[2] = finisher
		sometimes(15, "hangup", "350ms")(g, s)
		g.add(s)
	}},
	{name: "tool calls", percent: 30, calls: true, weight: 5, act: func(g *generator) {
		s := g.chat()
		s.verb, s.args[2] = "tool", pick(g, "large", "large", "small", "free")
		sometimes(40, "reply", "tool_error", "input_required", "error")(g, s)
		sometimes(50, "events", "")(g, s)
		sometimes(10, "hangup", "350ms")(g, s)
		g.add(s)
	}},
	{name: "batches", percent: 20, calls: true, weight: 3, act: func(g *generator) {
		if g.chance(60) {
			s := newStep("batch", g.name("b"), g.key(), pick(g, "large", "small"))
			g.running = append(g.running, g.add(s.set("times", pick(g, 1, 2, 4)).set("gateway", pick(g, gatewayNames...))))
		} else if b, ok := take(g, &g.running); ok {
			g.add(newStep("finish", b.args[0]))
		}
	}},
	{name: "usage without a reservation", percent: 15, weight: 1, act: func(g *generator) { g.add(g.directCall("record")) }},

	// Reservations.
	{name: "long reservations", percent: 50, verbs: []string{"reserve"}, vary: sometimes(70, "ttl", "48h")},
	{name: "credits", percent: 20, setUp: func(g *generator) { g.metric = "credits" }},
	{name: "amounts in dollars or credits", percent: 40, verbs: []string{"reserve", "record"}, vary: func(g *generator, s step) {
		if metric := pick(g, "usd", "usd", "credits"); g.chance(70) {
			delete(s.options, "input")
			delete(s.options, "output")
			if s.set(metric, g.amount(metric, 1, 2, 3)/2+1); metric == "credits" || g.chance(70) {
				delete(s.options, "model")
			}
		}
	}},
	{name: "priced features", percent: 20, setUp: func(g *generator) { g.metric = "credits" }, verbs: []string{"reserve", "record"}, vary: sometimes(70, "images", "1", "2", "5")},
	{name: "growth", percent: 40, weight: 4, act: func(g *generator) {
		if len(g.reserved) == 0 {
			g.reserved = append(g.reserved, g.add(g.directCall("reserve")))
		}
		r := pick(g, g.reserved...)
		s := newStep("grow", r.args[0]).set("times", pick(g, 1, 3, 12)).set("node", g.node())
		for _, option := range []string{"output", "usd", "credits", "images"} {
			if r.has(option) {
				s.set(option, r.text(option, ""))
			}
		}
		g.add(s)
	}},
	{name: "growth in tokens", percent: 25, verbs: []string{"grow"}, vary: func(g *generator, s step) {
		if s.has("output") && g.chance(50) {
			s.set("tokens", s.text("output", ""))
			delete(s.options, "output")
		}
	}},
	{name: "totals of tokens", percent: 20, verbs: []string{"reserve", "record"}, vary: func(g *generator, s step) {
		if s.has("output") && g.chance(50) {
			s.set("tokens", s.text("output", ""))
			delete(s.options, "input")
			delete(s.options, "output")
		}
	}},
	{name: "expiry", percent: 25, verbs: []string{"reserve"}, vary: sometimes(50, "ttl", "1s", "2s", "4s"), weight: 2, act: func(g *generator) {
		if r, ok := take(g, &g.reserved); ok && r.duration("ttl", longestLeased) < longestLeased {
			g.add(pick(g, newStep("abandon", r.args[0]), newStep("extend", r.args[0], "5s").set("node", g.node())))
		}
	}},
	{name: "expiry in the log", percent: 1, weight: 2, act: func(g *generator) {
		g.add(newStep("abandon", g.addAsIs(g.directCall("reserve").set("ttl", "61s").set("on_expiry", "")).args[0]))
	}},
	{name: "on_expiry", percent: 35, verbs: []string{"reserve"}, vary: sometimes(70, "on_expiry", "")},
	{name: "usage below the reservation", percent: 40, verbs: []string{"settle"}, vary: sometimes(50, "percent", "10", "50")},
	{name: "usage beyond the reservation", percent: 15, verbs: []string{"settle"}, vary: sometimes(30, "percent", "200")},
	{name: "events that omit fields", percent: 25, verbs: []string{"settle"}, vary: sometimes(70, "bare", "")},
	{name: "events that add a subject", percent: 15, verbs: []string{"settle"}, vary: sometimes(50, "end_user", "u1")},

	// Budgets.
	{name: "short periods", percent: 60, verbs: budgetVerbs, vary: sometimes(80, "every", "minute")},
	{name: "carry-over", percent: 30, verbs: []string{"budget", "default"}, vary: func(g *generator, s step) {
		if !s.has("subject") && g.chance(80) {
			s.set("every", "minute").set("carry", g.amount(s.args[1], 1, 3, 100))
			sometimes(20, "debt", "")(g, s)
		}
	}},
	{name: "models' budgets", percent: 35, verbs: budgetVerbs, vary: sometimes(60, "model", "large", "large", "large", "small")},
	{name: "budgets that count their period so far", percent: 40, verbs: []string{"budget"}, vary: sometimes(70, "backfill", "")},
	{name: "soft limits", percent: 10, verbs: []string{"budget", "default"}, vary: sometimes(40, "soft", "")},
	{name: "several entities", percent: 15, verbs: callVerbs, vary: sometimes(50, "also", anyNames...)},
	{name: "scopes", percent: 10, verbs: []string{"budget"}, vary: sometimes(40, "scope", "app", "lee")},
	{name: "allocations", percent: 10, setUp: func(g *generator) { g.allocate(g.budgetOfRoot()) }},
	{name: "guaranteed allocations", percent: 20, setUp: func(g *generator) { g.allocate(g.budgetOfRoot().set("guarantee", "")) }, weight: 1, act: func(g *generator) {
		if g.chance(30) {
			s := g.pool.clone()
			delete(s.options, "guarantee")
			sometimes(60, "guarantee", "")(g, s)
			g.addAsIs(s)
		}
	}},
	{name: "defaults", percent: 25, setUp: defaultFor("user", "project", "key"), weight: 1, act: defaultFor("user", "key")},
	subject("end_user"),
	subject("member"),
	{name: "pseudonyms", percent: 30, setUp: func(g *generator) { g.add(newStep("pseudonymize")) }, weight: 1, act: func(g *generator) {
		g.add(pick(g, newStep("pseudonymize"), newStep("pseudonymize").set("off", "")))
	}},
	{name: "erasures", percent: 15, verbs: callVerbs, vary: sometimes(70, "end_user", oracle.Subjects["end_user"]...), weight: 1,
		setUp: func(g *generator) {
			metric, limit := g.limit()
			g.addBudget(newStep("budget", oracle.Root, metric, limit).set("subject", "end_user:u1"))
		},
		act: func(g *generator) {
			g.add(newStep("erase", pick(g, "end_user:u1", "end_user:u1", "end_user:u2", "member:ada@example.com")))
		}},
	{name: "child keys", percent: 25, weight: 2, act: func(g *generator) {
		if len(g.children) < 3 && g.chance(70) {
			metric, limit := g.limit()
			name := g.add(newStep("child", g.name("child"), g.key(), metric, limit)).args[0]
			g.keys, g.children = append(g.keys, name, name), append(g.children, name)
		} else if len(g.children) > 0 {
			g.add(newStep("revoke", pick(g, g.children...)))
		}
	}},

	// Changes while calls run.
	{name: "moves", percent: 25, weight: 2, act: func(g *generator) {
		g.add(pick(g, newStep("move", "kim", "app"), newStep("move", "kim", "web"), newStep("move", "max", "web"), newStep("move", "web", "app")))
	}},
	{name: "members who move", percent: 20, weight: 3,
		setUp: func(g *generator) {
			g.keys = append(g.keys, g.add(newStep("own_key", "k3")).args[0], "k3")
			if g.chance(75) {
				g.add(newStep("default", "member", g.metric, g.amount(g.metric, 2, 3, 30)))
				g.add(newStep("team_limit", "app", g.metric, g.amount(g.metric, 1, 5, 100)))
			}
		},
		act: func(g *generator) {
			move := newStep("move_member", "k3", pick(g, "app", "app", "web"))
			g.add(pick(g, move, move, move, newStep("team_limit", pick(g, "app", "web"), g.metric, g.amount(g.metric, 1, 2, 8))))
		}},
	{name: "changed limits", percent: 25, weight: 2, act: func(g *generator) {
		s := pick(g, g.budgets...).clone()
		s.args[2] = newStep("", g.amount(s.args[1], 1, 2, 5, 12)).args[0]
		g.addAsIs(s)
	}},
	{name: "changed enforcement", percent: 10, weight: 2, act: func(g *generator) {
		s := pick(g, g.budgets...).clone()
		delete(s.options, "soft")
		sometimes(50, "soft", "")(g, s)
		g.addAsIs(s)
	}},
	{name: "new budgets", percent: 20, weight: 1, act: func(g *generator) { g.addBudget(g.budget()) }},
	{name: "plans", percent: 20, setUp: (*generator).addPlan, weight: 3, act: (*generator).addPlan},
	{name: "deleted budgets", percent: 10, weight: 1, act: func(g *generator) { g.add(about(pick(g, g.budgets...), "delete")) }},
	{name: "raises", percent: 25, weight: 2, act: func(g *generator) {
		b := pick(g, g.budgets...)
		s := about(b, "raise", g.amount(b.args[1], 1, 3, 3, -1))
		sometimes(50, "for", "1s", "4s")(g, s)
		g.add(s)
	}},
	{name: "credit grants", percent: 30, setUp: (*generator).prepay, weight: 3, act: (*generator).actOnCredits},
	{name: "a plan with an allowance", percent: 15, setUp: (*generator).subscribe, weight: 4, act: (*generator).actOnPlan},
	{name: "calls that outlive their credits", percent: 15, setUp: (*generator).prepayBriefly, weight: 6, act: (*generator).actAcrossCredits},

	// Rights.
	{name: "roles", percent: 20, setUp: (*generator).guaranteedPool, weight: 3, act: (*generator).actInRole},
	{name: "names that could loosen", percent: 15, weight: 2, verbs: callVerbs, vary: sometimes(30, "also", anyNames...),
		setUp: func(g *generator) {
			g.guaranteedPool()
			g.add(newStep("lenient", pick(g, "app", "lee", "k2")))
		},
		act: func(g *generator) {
			s := newStep("compare", g.key(), pick(g, anyNames...)).set("node", g.node())
			sometimes(50, "model", "large")(g, s)
			sometimes(50, "member", oracle.Subjects["member"]...)(g, s)
			sometimes(50, "end_user", oracle.Subjects["end_user"]...)(g, s)
			g.add(s)
		}},
	{name: "names that a policy refuses", percent: 10, setUp: func(g *generator) { g.add(newStep("own_names")) },
		verbs: callVerbs, vary: sometimes(40, "also", anyNames...)},
	{name: "keys that charge other teams", percent: 35, setUp: func(g *generator) { g.add(newStep("any_names")) },
		verbs: callVerbs, vary: sometimes(30, "also", anyNames...)},
	{name: "prepaid customers who name each other", percent: 10, setUp: (*generator).prepayCustomers,
		verbs: callVerbs, vary: sometimes(40, "also", "app", "max", "web", "lee")},

	// The gateway.
	{name: "aliases", percent: 20, setUp: func(g *generator) { g.models = append(g.models, "fast") }, verbs: budgetVerbs, vary: sometimes(10, "model", "fast")},
	{name: "deployment names", percent: 25, setUp: func(g *generator) { g.models = append(g.models, "prod-chat", "prod-chat") }},
	{name: "costly reasoning", percent: 20, setUp: func(g *generator) { g.models = append(g.models, thinker, thinker) }, verbs: []string{"chat"}, vary: sometimes(60, "effort", "none", "none", "high")},
	{name: "fallbacks", percent: 20, setUp: func(g *generator) { g.add(newStep("policy").set("fallback", "")) }, verbs: budgetVerbs, vary: sometimes(50, "model", "large")},
	{name: "full holds", percent: 15, setUp: func(g *generator) { g.add(newStep("policy").set("full_holds", "")) }, verbs: []string{"policy"}, vary: sometimes(100, "full_holds", "")},
	{name: "strict policies", percent: 15, setUp: func(g *generator) { g.add(newStep("policy").set("strict", "")) }, verbs: []string{"policy"}, vary: sometimes(100, "strict", "")},
	{name: "waiting for approval", percent: 20, verbs: []string{"policy"}, vary: sometimes(100, "wait", "5s", "40s"), weight: 2,
		setUp: func(g *generator) { g.add(newStep("policy").set("wait", "40s")) },
		act: func(g *generator) {
			g.add(pick(g, newStep("decide"), newStep("decide"), newStep("decide").set("deny", "")))
		}},
	{name: "guardrails", percent: 20, setUp: func(g *generator) { g.add(newStep("policy")) }, verbs: []string{"policy", "chat"}, vary: func(g *generator, s step) {
		if s.verb == "policy" {
			s.set("guardrail", "")
		} else {
			sometimes(60, "finding", "masked", "masked", "blocked", "unscanned", "response")(g, s)
		}
	}},
	{name: "provider errors", percent: 15, verbs: []string{"chat"}, vary: sometimes(25, "fails", "")},
	{name: "translation", percent: 30, verbs: []string{"chat"}, vary: sometimes(70, "api", "responses", "messages", "messages")},
	{name: "sockets", percent: 25, verbs: []string{"chat"}, vary: func(g *generator, s step) {
		if s.has("stream") && s.args[2] != finisher && s.args[2] != thinker {
			sometimes(70, "api", apiSocket)(g, s)
		}
	}},
	{name: "bookings", percent: 20, weight: 2, verbs: []string{"book"}, vary: sometimes(30, "exempt", ""), act: func(g *generator) {
		g.add(newStep("book", g.name("f"), pick(g, oracle.Root, "web", "kim")).set("usd", g.amount("usd", 1, 3)))
	}},

	// Faults.
	{name: "killed nodes", percent: 10, weight: 1, act: func(g *generator) { g.add(newStep("kill", g.victim(), pick(g, "100ms", "1s", "4s"))) }},
	{name: "lost checks", percent: 8, verbs: []string{"chat", "tool"}, vary: sometimes(20, "kills", "100ms", "4s")},
	{name: "crashed gateways", percent: 10, weight: 1, act: func(g *generator) { g.add(newStep("crash", pick(g, "g1", "g1", "g2"))) }},
	{name: "partitions", percent: 7, weight: 1, act: func(g *generator) { g.add(newStep("cut", g.victim(), pick(g, "500ms", "3s", "12s"))) }},
	{name: "lost nodes", percent: 10, weight: 2, act: func(g *generator) {
		g.add(pick(g, newStep("lose", g.victim()), newStep("forfeit")))
	}, verbs: []string{"lose"}, vary: sometimes(70, "charge", "")},
}

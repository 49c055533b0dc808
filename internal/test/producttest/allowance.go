package producttest

import (
	"fmt"
	"net/http"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// subscribe puts the whole account on a plan, or moves it to another. Its budget has to exist,
// with a limit of 0 and no other grant before the first plan.
func (t *tenant) subscribe(s step) {
	b := budgetOf(oracle.Root, s.args[0], s)
	balance, exists := t.balances()[b]
	w, g := t.grantNamed(oracle.PlanGrant)
	isFirst := g == nil && t.Wallets[b] == nil && t.Setup().Written[b] == termsOf("0", s)
	isMove := g != nil && w == t.Wallets[b]
	if isFit := isFirst || isMove; !exists || !isFit || t.dividesCredits(t.Setup(), b) {
		return
	}
	if isFirst {
		g = &oracle.CreditGrant{ID: oracle.PlanGrant, Priority: 10, Expires: oracle.Never, Renews: true, Anchor: s.duration("renews", 0)}
		w = &oracle.Wallet{ID: balance.Assignment, Number: t.budgetNumber(balance.Assignment), Grants: []*oracle.CreditGrant{g}}
	}
	move := &oracle.PlanMove{ID: fmt.Sprint("tier-", len(w.Moves)), Amount: number(s.args[1])}
	cadence := object{"every": "minute", "count": int(oracle.PlanPeriod.Minutes())}
	t.insist(http.MethodPut, t.path("/policies/"+move.ID), object{"allowance": object{"capability": b.Metric, "amount": move.Amount, "cadence": cadence}}, nil)

	var made bool
	body := object{"plan": move.ID, "anchor": t.midnight.Add(g.Anchor)}
	if move.Written, made = t.decidedTwice(http.MethodPut, "/entities/"+t.id(oracle.Root)+"/plan", body); !made {
		return
	}
	w.Moves = append(w.Moves, move)
	if isFirst {
		g.Written = move.Written
		t.keepWallet(b, w, g.Written)
	}
}

// subscribe gives the account a plan.
func (g *generator) subscribe() {
	g.addAsIs(newStep("budget", oracle.Root, g.metric, 0))
	g.addAsIs(newStep("subscribe", g.metric, g.amount(g.metric, 4, 20, 100)).set("renews", pick(g, "60s", "57s", "62s")))
}

// actOnPlan upgrades or downgrades, or buys a pack.
func (g *generator) actOnPlan() {
	metric := g.earlier("subscribe")[0].args[0]
	if g.chance(25) {
		g.addAsIs(newStep("credit", oracle.Root, metric, g.name("g"), g.amount(metric, 1, 3)))
		return
	}
	g.addAsIs(newStep("subscribe", metric, g.amount(metric, 0, 1, 2, 8, 100)))
}

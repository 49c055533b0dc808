package producttest

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// budgetOf returns the budget that a step names.
func budgetOf(entity, metric string, s step) oracle.Budget {
	return oracle.Budget{
		Entity: entity, Metric: metric, Every: s.text("every", "never"), Subject: s.text("subject", ""), Model: s.text("model", ""), Scope: s.text("scope", ""),
	}
}

func termsOf(limit string, s step) oracle.Terms {
	return oracle.Terms{
		Limit: number(limit), Soft: s.has("soft"), CarryMax: s.number("carry", 0), Debt: s.has("debt"), Allocated: s.has("allocated"), Guarantee: s.has("guarantee"),
		Backfill: s.has("backfill"),
	}
}

// budgetBody returns the fields that budgets, defaults and keys share.
func budgetBody(b oracle.Budget, terms oracle.Terms) object {
	body := object{"capability": b.Metric, "cadence": b.Every, "limit": terms.Limit}
	if b.Model != "" {
		body["models"] = []string{b.Model}
	}
	if terms.Soft {
		body["enforcement"] = "soft"
	}
	body["carry_over"] = nil // a PUT that leaves it out keeps it
	if terms.CarryMax > 0 || terms.Debt {
		body["carry_over"] = object{"max": terms.CarryMax, "debt": terms.Debt}
	}
	return body
}

// change makes a write that can be repeated, and tells the oracle of it. The product may refuse it, as it does an
// allocation that does not fit; then nothing changes.
func (t *tenant) change(method, path string, body any, apply func(oracle.Setup)) {
	next := t.Setup().Clone()
	apply(next)
	if t.Revives(next) || t.dividesCredits(next, oracle.Budget{}) {
		return
	}
	var status int
	span := t.timed(func() {
		t.await(method+" "+path+" is decided", func() bool {
			status = t.write(method, path, body)
			return status < http.StatusInternalServerError
		})
	})
	if status < http.StatusBadRequest || method == http.MethodDelete && status == http.StatusNotFound { // an earlier try has deleted it
		t.WriteAs(t.actor.reach, next, span)
	}
}

// dividesCredits reports whether a setup has an allocation that resets below a balance, or below a budget that is about
// to become one. The oracle of scripts judges a pool period by period, so allocated_credits_test.go has those.
func (t *tenant) dividesCredits(setup oracle.Setup, credited oracle.Budget) bool {
	for b, terms := range setup.Written {
		if !terms.Allocated || b.Every == "never" {
			continue
		}
		for _, entity := range setup.Chain(b.Entity)[1:] {
			balance := b
			balance.Entity = entity
			balance.Every = "never"
			if t.Wallets[balance] != nil || balance == credited {
				return true
			}
		}
	}
	return false
}

func (t *tenant) putBudget(s step) {
	b, terms := budgetOf(s.args[0], s.args[1], s), termsOf(s.args[2], s)
	if !t.exists(b.Entity) {
		return
	}
	body := budgetBody(b, terms)
	body["entity"] = t.id(b.Entity)
	terms.Backfill = terms.Backfill && b.Every != "never"
	if !terms.Backfill {
		body["backfill"] = false
	}
	if b.Subject != "" {
		body["subject"] = b.Subject
	}
	if b.Scope != "" {
		body["scope"] = []string{b.Scope}
	}
	if terms.Allocated {
		body["mode"] = "allocated"
	}
	body["guarantee_allocations"] = terms.Guarantee
	terms.Guarantee = terms.Guarantee && !terms.Soft // it ends with the hard limit, also if the write repeats it
	t.change(http.MethodPut, "/assignments", object{"assignments": []object{body}}, func(setup oracle.Setup) { setup.Written[b] = terms })
}

func (t *tenant) deleteBudget(s step) {
	b := budgetOf(s.args[0], s.args[1], s)
	if _, written := t.Setup().Written[b]; written {
		t.change(http.MethodDelete, "/assignments/"+t.balances()[b].Assignment, nil, func(setup oracle.Setup) { delete(setup.Written, b) })
	}
}

// switchGuarantee uses the route for those who may allocate from a budget, and may not change it otherwise.
func (t *tenant) switchGuarantee(s step) {
	b := budgetOf(s.args[0], s.args[1], s)
	if terms, written := t.Setup().Written[b]; written {
		terms.Guarantee = !s.has("off")
		t.change(http.MethodPut, "/assignments/"+t.balances()[b].Assignment+"/guarantee", object{"guarantee_allocations": terms.Guarantee},
			func(setup oracle.Setup) { setup.Written[b] = terms })
	}
}

func (t *tenant) raise(s step) {
	raise := oracle.Raise{Budget: budgetOf(s.args[0], s.args[1], s), Amount: number(s.args[2])}
	balance, exists := t.balances()[raise.Budget]
	if !exists {
		return
	}
	body := object{"amount": raise.Amount}
	if s.has("for") {
		raise.Until = (t.now() + s.duration("for", 0)).Truncate(time.Millisecond)
		body["until"] = t.midnight.Add(raise.Until)
	}
	t.postRaise("/assignments/"+balance.Assignment+"/raises", body, raise)
}

// postRaise makes a request that raises a budget, and tells the oracle if it may have.
func (t *tenant) postRaise(path string, body object, raise oracle.Raise) {
	var status int
	raise.Author = t.actor.reach
	raise.Written = t.timed(func() { status = t.write(http.MethodPost, path, body) })
	if status >= http.StatusInternalServerError {
		t.unavailable("a raise", raise.Written, status)
		raise.Written.To = oracle.Never
	} else if status >= http.StatusBadRequest {
		return
	}
	t.Raises = append(t.Raises, raise)
}

func (t *tenant) putDefault(s step) {
	b, terms := budgetOf("", s.args[1], s), termsOf(s.args[2], s)
	d := oracle.Default{Under: s.text("under", oracle.Root), Metric: b.Metric, Every: b.Every, Model: b.Model}
	body := object{"under": t.id(d.Under), "budgets": []object{budgetBody(b, terms)}, "backfill": false}
	if oracle.Subjects[s.args[0]] != nil {
		d.Subject, body["subject"] = s.args[0], s.args[0]
	} else {
		d.Type, body["type"] = s.args[0], s.args[0]
	}
	t.change(http.MethodPut, "/defaults/"+defaultID(d), body, func(setup oracle.Setup) { setup.Defaults[d] = terms })
}

func defaultID(d oracle.Default) string {
	return fmt.Sprintf("%s-%s-%s-%s-%s", d.Type+d.Subject, d.Under, d.Metric, d.Model, d.Every)
}

func (t *tenant) move(s step) {
	name, parent := s.args[0], s.args[1]
	if !t.exists(parent) || slices.Contains(t.Setup().Chain(parent), name) {
		return
	}
	if t.restartsBudgets(name, parent) {
		return
	}
	t.change(http.MethodPost, "/entities/"+name+"/move", object{"parent": t.id(parent)}, func(setup oracle.Setup) {
		setup.Entities[name] = oracle.Entity{Type: setup.Entities[name].Type, Parent: parent}
	})
}

// restartsBudgets reports whether a move takes budgets to another customer. They begin anew, which one_customer_test.go judges.
func (t *tenant) restartsBudgets(name, parent string) bool {
	customer := t.Setup().CustomerOf(parent)
	isArrival := customer != "" && !slices.Contains(t.Setup().Chain(name), customer)
	for b := range t.Setup().Budgets() {
		if isArrival && slices.Contains(t.Setup().Chain(b.Entity), name) {
			return true
		}
	}
	return false
}

// createKey may leave keys behind whose responses were lost. Nobody uses those.
func (t *tenant) createKey(s step) {
	var key apiKey
	span := t.timed(func() {
		t.insist(http.MethodPost, t.path("/keys"), object{"name": s.args[0], "entity": t.id(s.args[1])}, &key)
	})
	next := t.Setup().Clone()
	next.Entities[s.args[0]], t.keys[s.args[0]] = oracle.Entity{Type: "key", Parent: s.args[1]}, key
	t.Account.Write(next, span)
}

// asHolder sends a key holder's request to a gateway until it is decided.
func (t *tenant) asHolder(key, method, path string, body, out any) oracle.Span {
	return t.timed(func() {
		t.await(method+" "+path+" succeeds", func() bool {
			return t.serve(t.gateways["g1"], newRequest(method, path, t.keys[key].Secret, body), out).Code < http.StatusBadRequest
		})
	})
}

func (t *tenant) createChild(s step) {
	name, parent := s.args[0], s.args[1]
	if !t.exists(parent) {
		return
	}
	b, terms := budgetOf(name, s.args[2], s), termsOf(s.args[3], s)
	if b.Metric == "usd" { // a key under a credit budget cannot give dollars
		b.Metric, terms.Limit = "credits", terms.Limit/oracle.CreditPrice
	}
	var key apiKey
	span := t.asHolder(parent, http.MethodPost, "/bursar/v1/keys", object{"name": name, "budgets": []object{budgetBody(b, terms)}}, &key)
	next := t.Setup().Clone()
	next.Entities[name], next.Written[b], t.keys[name] = oracle.Entity{Type: "child", Parent: parent}, terms, key
	t.Account.Write(next, span)
}

func (t *tenant) revokeChild(s step) {
	name, next := s.args[0], t.Setup().Clone()
	if !t.exists(name) {
		return
	}
	child := next.Entities[name]
	child.Revoked = true
	next.Entities[name] = child
	t.Account.Write(next, t.asHolder(child.Parent, http.MethodDelete, "/bursar/v1/keys/"+t.id(name), nil, nil))
}

func (t *tenant) putPolicy(s step) {
	body := object{"default": true}
	if s.has("fallback") {
		body["fallbacks"], t.fallsBack = []object{{"from": "large", "to": "small"}}, true
	}
	if t.fullHolds = s.has("full_holds"); t.fullHolds {
		body["holds"] = "full"
	}
	if t.strict = s.has("strict"); t.strict {
		body["strict"], t.fullHolds = true, true
	}
	if s.has("wait") {
		body["wait_for_approval_ms"], t.waits = s.duration("wait", 0).Milliseconds(), true
	}
	if t.guarded = s.has("guardrail"); t.guarded {
		t.insist(http.MethodPut, t.path("/guardrails/"+guardrail.ID), guardrail, nil)
		body["guardrails"] = []string{guardrail.ID}
	}
	t.insist(http.MethodPut, t.path("/policies/p"), body, nil)
}

// decide approves or denies the requests that waiting calls have filed. An approval is a raise.
func (t *tenant) decide(s step) {
	var pending client.List[client.Request]
	t.insist(http.MethodGet, t.path("/requests?state=pending"), nil, &pending)
	for budget, balance := range t.balances() {
		for _, r := range pending.Items {
			if r.Assignment != balance.Assignment {
				continue
			}
			if s.has("deny") {
				t.write(http.MethodPost, "/requests/"+r.ID+"/deny", nil)
			} else {
				t.postRaise("/requests/"+r.ID+"/approve", object{}, oracle.Raise{Budget: budget, Amount: r.Amount})
			}
		}
	}
}

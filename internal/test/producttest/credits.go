package producttest

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// decided repeats a write until the product has made or refused it, and reports whether it was made.
func (t *tenant) decided(method, path string, body any) (span oracle.Span, made bool) {
	var status int
	span = t.timed(func() {
		t.await(method+" "+path+" is decided", func() bool {
			status = t.write(method, path, body)
			return status < http.StatusInternalServerError
		})
	})
	return span, status < http.StatusBadRequest
}

// grantCredits sends each grant twice, as a payment provider may send its webhook.
func (t *tenant) grantCredits(s step) {
	b := budgetOf(s.args[0], s.args[1], s)
	balance, exists := t.balances()[b]
	if !exists || t.dividesCredits(t.Setup(), b) {
		return
	}
	g := &oracle.CreditGrant{ID: s.args[2], Amount: number(s.args[3]), Priority: s.number("priority", 50), Expires: oracle.Never, Renews: s.has("renews")}
	body := object{"amount": g.Amount, "priority": g.Priority}
	if s.has("for") {
		g.Expires = (t.now() + s.duration("for", 0)).Truncate(time.Millisecond)
		body["expires_at"] = t.midnight.Add(g.Expires)
	}
	if g.Renews {
		g.Anchor = s.duration("renews", 0)
		body["renews"] = object{"every": "minute", "anchor": t.midnight.Add(g.Anchor)}
	}
	path, made := "/assignments/"+balance.Assignment+"/credit-grants/"+g.ID, false
	if g.Written, made = t.decided(http.MethodPut, path, body); !made {
		return
	}
	if t.Wallets[b] == nil {
		t.keepWallet(b, &oracle.Wallet{ID: balance.Assignment, Number: t.budgetNumber(balance.Assignment)}, g.Written)
	}
	if _, again := t.decided(http.MethodPut, path, body); !again {
		t.fail(oracle.WrongAnswer, "account %s: the repetition of credit grant %s was refused", t.name, g.ID)
	}
	t.Wallets[b].Grants = append(t.Wallets[b].Grants, g)
}

// keepWallet notes a budget's first grant.
func (t *tenant) keepWallet(b oracle.Budget, w *oracle.Wallet, written oracle.Span) {
	next := t.Setup().Clone()
	next.Prepaid = append(next.Prepaid, b)
	t.Account.Write(next, written)
	if t.Wallets == nil {
		t.Wallets = map[oracle.Budget]*oracle.Wallet{}
	}
	t.Wallets[b] = w
}

// grantNamed returns a grant that was made, with its wallet; or nil.
func (t *tenant) grantNamed(id string) (*oracle.Wallet, *oracle.CreditGrant) {
	for _, w := range t.Wallets {
		if i := slices.IndexFunc(w.Grants, func(g *oracle.CreditGrant) bool { return g.ID == id }); i >= 0 {
			return w, w.Grants[i]
		}
	}
	return nil, nil
}

// decidedTwice is decided for a write that has to be safe to repeat.
func (t *tenant) decidedTwice(method, path string, body any) (span oracle.Span, made bool) {
	if span, made = t.decided(method, path, body); made {
		if _, again := t.decided(method, path, body); !again {
			t.fail(oracle.WrongAnswer, "account %s: the repetition of %s %s was refused", t.name, method, path)
		}
	}
	return span, made
}

func (t *tenant) voidCredits(s step) {
	if w, g := t.grantNamed(s.args[0]); g != nil && g.Voided == (oracle.Span{}) {
		g.Voided, _ = t.decidedTwice(http.MethodDelete, "/assignments/"+w.ID+"/credit-grants/"+g.ID, nil)
	}
}

func (t *tenant) endCredits(s step) {
	if w, g := t.grantNamed(s.args[0]); g != nil && g.Ended == (oracle.Span{}) && g.Renews {
		g.Ended, _ = t.decidedTwice(http.MethodPost, "/assignments/"+w.ID+"/credit-grants/"+g.ID+"/end", nil)
	}
}

// debitCredits takes credits from the wallet that has a grant.
func (t *tenant) debitCredits(s step) {
	w, g := t.grantNamed(s.args[1])
	if g == nil {
		return
	}
	d, made := &oracle.CreditDebit{ID: s.args[0], Amount: number(s.args[2])}, false
	body := object{"amount": d.Amount}
	if s.has("named") {
		d.Grant, body["grant"] = g.ID, g.ID
	}
	if d.Written, made = t.decidedTwice(http.MethodPut, "/assignments/"+w.ID+"/credit-debits/"+d.ID, body); made {
		w.Debits = append(w.Debits, d)
	}
}

const refundReason = "refund"

// refund voids the event of a call that was made with the Go client, or lowers it to a percentage.
func (t *tenant) refund(s step) {
	i := slices.IndexFunc(t.reservations, func(r *reservation) bool { return r.Name == s.args[0] && r.event != nil && !r.Refunded })
	lines := t.ledger()[s.args[0]]
	if i < 0 || len(lines) != 1 {
		return
	}
	body := object{"id": "refund-" + s.args[0], "event_id": lines[0].EventID, "kind": "void", "reason": refundReason}
	if s.has("percent") {
		usage := object{}
		for _, metric := range oracle.Metrics {
			usage[metric] = lines[0].Usage[metric] * s.number("percent", 0) / 100
		}
		body["kind"], body["usage"] = "adjust", usage
	}
	t.reservations[i].Refunded = true
	t.decided(http.MethodPost, "/adjustments", body)
}

// readWallets gives the oracle the order of what happened to credits, and what the product makes of it.
func (t *tenant) readWallets() {
	if len(t.Wallets) == 0 {
		return
	}
	for range 3 { // after a fault an optional line may still come
		lines := t.readCreditSteps()
		for b := range t.Wallets {
			t.readCreditFigures(b)
		}
		if len(t.faults) == 0 || lines == t.readCreditSteps() {
			return
		}
	}
}

// readCreditSteps returns how many steps it has found.
func (t *tenant) readCreditSteps() (count int) {
	type entry struct {
		Action, Target string
		Index          uint64
		At             time.Time
		To             struct{ ID, Plan string }
	}
	var trail, debits, plans struct{ Items []entry }
	t.insist(http.MethodGet, t.path("/audit?action=credit_grant.&outcome=ok&order=asc&limit=1000"), nil, &trail)
	t.insist(http.MethodGet, t.path("/audit?action=credit_debit.&outcome=ok&order=asc&limit=1000"), nil, &debits)
	t.insist(http.MethodGet, t.path("/audit?action=entity_plan.&outcome=ok&order=asc&limit=1000"), nil, &plans)
	lines := list[struct {
		ledgerLine
		Index uint64
		At    time.Time
	}](t, "/ledger")
	for _, w := range t.Wallets {
		var steps []oracle.CreditStep
		for _, e := range slices.Concat(trail.Items, debits.Items) {
			if e.Target == w.ID {
				steps = append(steps, oracle.CreditStep{Index: e.Index, At: e.At.Sub(t.midnight), Action: e.Action, ID: e.To.ID})
			}
		}
		for _, e := range plans.Items { // a wallet without a plan passes over them
			steps = append(steps, oracle.CreditStep{Index: e.Index, At: e.At.Sub(t.midnight), Action: e.Action, ID: e.To.Plan})
		}
		for _, l := range slices.Backward(lines) { // oldest first, since one entry may have several
			for _, charge := range l.Charges {
				if charge.Number == w.Number {
					steps = append(steps, oracle.CreditStep{
						Index: l.Index, At: l.SettledAt.Sub(t.midnight), ID: l.EventID, Used: charge.Amount, Bill: l.bill(), Reserved: l.Reservation != "",
						Dated: l.At.Sub(t.midnight),
					})
				}
			}
		}
		slices.SortStableFunc(steps, func(x, y oracle.CreditStep) int { return cmp.Compare(x.Index, y.Index) })
		w.Steps, count = steps, count+len(steps)
	}
	return count
}

func (t *tenant) readCreditFigures(b oracle.Budget) {
	type statement struct {
		oracle.CreditFigures
		Assignment string
		Deleted    bool
		Closing    int64
	}
	w := t.Wallets[b]
	w.ReadAt = t.timed(func() {
		for _, s := range list[statement](t, "/credit-statements") {
			if s.Assignment != w.ID || s.Deleted {
				continue
			}
			w.Books, w.Figures = s.CreditFigures, map[string]oracle.CreditFigures{}
			w.Books.Remaining = s.Closing
			for _, g := range list[struct {
				oracle.CreditFigures
				ID string
			}](t, "/assignments/"+w.ID+"/credit-grants") {
				w.Figures[g.ID] = g.CreditFigures
			}
		}
		// A statement lists the budgets that have had a balance or a movement.
		hadCredits := slices.ContainsFunc(w.Grants, func(g *oracle.CreditGrant) bool { return g.Amount > 0 })
		hadAllowance := slices.ContainsFunc(w.Moves, func(m *oracle.PlanMove) bool { return m.Amount > 0 })
		_, exists := t.Balances[b]
		wasFunded := hadCredits || hadAllowance
		isListed := exists && wasFunded
		if isListed && w.Figures == nil {
			t.fail(oracle.WrongBalance, "account %s has no credit statement of %v", t.name, b)
		}
	})
}

// prepay adds a budget that never resets, with a first credit grant.
func (g *generator) prepay() {
	wallet := newStep("budget", pick(g, oracle.Root, "web", "web", "kim", "k1"), g.metric, g.amount(g.metric, 0, 0, 0, 1))
	g.budgets = append(g.budgets, g.addAsIs(wallet))
	g.addCredits(wallet)
}

// prepayCustomers gives each project a wallet.
func (g *generator) prepayCustomers() {
	for _, customer := range []string{"web", "app"} {
		wallet := g.addAsIs(newStep("budget", customer, g.metric, 0))
		g.budgets = append(g.budgets, wallet)
		g.addAsIs(about(wallet, "credit", g.name("g"), g.amount(g.metric, 8, 100)))
	}
}

// addCredits adds a grant for the budget of another step.
func (g *generator) addCredits(budget step) {
	s := about(budget, "credit", g.name("g"), g.amount(budget.args[1], 1, 2, 3, 8, 100))
	sometimes(50, "for", "1s", "2s", "4s", "59s")(g, s)
	sometimes(35, "renews", "0s", "0s", "57s", "2s")(g, s)
	sometimes(40, "priority", "10", "90")(g, s)
	g.addAsIs(s)
}

// earlier returns the account's steps so far that have one of some verbs.
func (g *generator) earlier(verbs ...string) []step {
	return slices.DeleteFunc(slices.Clone(*g.script), func(s step) bool { return !slices.Contains(verbs, s.verb) || s.text("account", "a") != g.account })
}

// actOnCredits mostly tops up the first wallet. Other budgets may refuse a grant.
func (g *generator) actOnCredits() {
	grants := g.earlier("credit")
	switch grant := pick(g, grants...); {
	case g.chance(60):
		g.addCredits(pick(g, grants[0], grants[0], grants[0], pick(g, g.budgets...)))
	case g.chance(40):
		g.addAsIs(newStep("void", grant.args[2]))
	case grant.has("renews") && g.chance(60):
		g.addAsIs(newStep("end", grant.args[2]))
	default:
		s := newStep("debit", g.name("d"), grant.args[2], g.amount(grant.args[1], 1, 2, 5))
		sometimes(50, "named", "")(g, s)
		g.addAsIs(s)
	}
}

// prepayBriefly gives a project an allowance that renews during the run, beside a pack.
func (g *generator) prepayBriefly() {
	wallet := g.addAsIs(newStep("budget", "web", g.metric, 0))
	g.budgets = append(g.budgets, wallet)
	g.addAsIs(about(wallet, "credit", g.name("g"), g.amount(g.metric, 4, 8, 20)).set("renews", pick(g, "0s", "57s", "2s")))
	g.addCredits(wallet)
}

// actAcrossCredits lets reservations begin and end among changes of credits, and refunds calls.
func (g *generator) actAcrossCredits() {
	calls, settled := g.earlier("reserve"), g.earlier("settle", "record")
	switch {
	case len(calls) == 0 || g.chance(30):
		s := newStep("reserve", g.name("r"), pick(g, "kim", "lee")).set("model", "large").set("input", 12).set("output", 10).set("node", g.node())
		sometimes(50, "ttl", "10m")(g, s)
		g.addAsIs(s)
	case g.chance(35):
		g.addAsIs(newStep("settle", pick(g, calls...).args[0]).set("percent", pick(g, 50, 100, 150)))
	case len(settled) > 0 && g.chance(50):
		s := newStep("refund", pick(g, settled...).args[0])
		sometimes(40, "percent", "50")(g, s)
		g.addAsIs(s)
	default:
		g.actOnCredits()
	}
}

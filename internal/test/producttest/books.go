package producttest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// budgetFields identify a budget in balances and refusals.
type budgetFields struct {
	Entity, Subject, Capability string
	Models, Scope               []string
	Cadence                     client.Cadence
}

type balance struct {
	budgetFields
	Assignment     string
	PeriodStart    time.Time `json:"period_start"`
	Used, Reserved int64
	Leased         map[string]int64
}

type ledgerLine struct {
	EventID     string `json:"event_id"`
	Kind, Basis string
	Reservation string
	Reason      string
	SettledAt   time.Time `json:"settled_at"`
	Usage       map[string]int64
	Metadata    map[string]string
	Member      string
	Subjects    map[string]string
	Names       map[string]string // by pseudonym
	Charges     []struct {
		Assignment  string // empty once the budget is deleted
		Number      uint64 `json:"assignment_number"`
		Amount      int64
		PeriodStart time.Time `json:"period_start"`
	}
}

func (l ledgerLine) isRefund() bool { return l.Reason == refundReason }

// bill returns the name of the bill that the line is for.
func (l ledgerLine) bill() string {
	if l.Usage["booked_usd"] != 0 {
		return l.Metadata["provider"]
	}
	return cmp.Or(l.Metadata["custom_id"], l.Metadata["call"], strings.TrimSuffix(l.EventID, "-late"))
}

func (t *tenant) budget(f budgetFields) oracle.Budget {
	return oracle.Budget{
		Entity: t.nameOf(f.Entity), Subject: f.Subject, Metric: f.Capability, Every: f.Cadence.Period(),
		Model: strings.Join(f.Models, ","), Scope: strings.Join(f.Scope, ","),
	}
}

func list[T any](t *tenant, path string) []T {
	var page struct{ Items []T }
	t.insist(http.MethodGet, t.path(path+"?limit=1000"), nil, &page)
	return page.Items
}

// balances returns the account's balances, with those of subjects' values.
func (t *tenant) balances() map[oracle.Budget]balance {
	all := list[balance](t, "/balances")
	for _, d := range list[struct{ ID, Subject string }](t, "/defaults") {
		if d.Subject != "" {
			for _, value := range list[struct{ Balances []balance }](t, "/defaults/"+d.ID+"/subjects") {
				all = append(all, value.Balances...)
			}
		}
	}
	found := map[oracle.Budget]balance{}
	for _, each := range all {
		if b := t.budget(each.budgetFields); !strings.HasPrefix(b.Entity, "key_") { // a key whose creation got no response
			found[b] = each
		}
	}
	return found
}

// ledger returns the lines that have amounts and are not void, as they were before any refund. Those without amounts cancel
// reservations.
func (t *tenant) ledger() map[string][]ledgerLine {
	lines := map[string][]ledgerLine{}
	all, void := slices.DeleteFunc(list[ledgerLine](t, "/ledger"), ledgerLine.isRefund), map[string]bool{}
	for _, l := range all {
		void[l.EventID] = void[l.EventID] || l.Kind == "void"
	}
	for _, l := range all {
		if !void[l.EventID] && slices.ContainsFunc(slices.Collect(maps.Values(l.Usage)), func(amount int64) bool { return amount != 0 }) {
			lines[l.bill()] = append(lines[l.bill()], l)
		}
	}
	return lines
}

// noneReplaced fails if a reservation was charged on expiry although its call was reported later.
func (t *tenant) noneReplaced(step) {
	for _, l := range list[ledgerLine](t, "/ledger") {
		if l.Kind == "void" && !l.isRefund() {
			t.fail(oracle.WrongLedger, "account %s was charged the reservation of %s before its usage", t.name, l.EventID)
		}
	}
}

// noneReserved fails if a budget has a reservation.
func (t *tenant) noneReserved(step) {
	for budget, balance := range t.balances() {
		if balance.Reserved != 0 {
			t.fail(oracle.WrongBalance, "account %s: %v has %d reserved", t.name, budget, balance.Reserved)
		}
	}
}

// awaitExpiry waits until the reservation of a call has expired that its gateway's crash kept from being sent. Only
// then does it show that the call costs nothing.
func (c *chat) awaitExpiry() {
	if c.gateway.crashedIn(c.span) && c.t.provider.books(c.prompt, nil).arrived == 0 {
		time.Sleep(oracle.Time(c.gateway.crashed.Load()) + 70*time.Second - c.t.now())
	}
}

// awaitLedger waits until the ledger has the lines that are due. The oracle names those that do not come.
func (t *tenant) awaitLedger() {
	const poll = 250 * time.Millisecond
	for _, c := range t.chats {
		c.awaitExpiry()
		c.bill()
	}
	for _, c := range t.toolCalls {
		c.awaitExpiry()
		c.bill()
	}
	const batchPoll = time.Minute // how long a gateway takes to notice the end of a batch that nobody asks for
	for deadline := t.now() + batchPoll + patience; t.now() < deadline; time.Sleep(poll) {
		lines, whole := t.ledger(), true
		for _, c := range t.Calls {
			for id, bill := range c.Bills {
				whole = whole && (bill.Optional || lines[id] != nil)
			}
		}
		if whole {
			return
		}
	}
}

// readBooks completes the oracle's account of the calls, and gives it the ledger and the balances.
func (t *tenant) readBooks() {
	balances, lines := t.balances(), t.ledger()
	if len(t.faults) > 0 && !maps.EqualFunc(balances, t.balances(), func(x, y balance) bool { return x.Used == y.Used }) { // an optional line has come
		balances, lines = t.balances(), t.ledger()
	}
	for _, r := range t.reservations {
		r.complete()
	}
	for _, c := range t.chats {
		c.complete(lines[c.Name])
	}
	for _, c := range t.toolCalls {
		c.complete(lines[c.Name])
	}
	for _, b := range t.batches {
		b.complete(lines)
	}
	t.checkNames(lines)
	budgets := map[string]oracle.Budget{}
	t.Balances = map[oracle.Budget]oracle.Balance{}
	for b, each := range balances {
		budgets[each.Assignment] = b
		t.Balances[b] = oracle.Balance{PeriodStart: each.PeriodStart.Sub(t.midnight), Used: each.Used, Reserved: each.Reserved}
	}
	for _, id := range slices.Sorted(maps.Keys(lines)) {
		for _, l := range lines[id] {
			line := oracle.Line{Bill: id, Amounts: l.Usage, Charges: map[oracle.Budget]oracle.Charge{}}
			for _, charge := range l.Charges {
				if b, exists := budgets[charge.Assignment]; exists && charge.Amount != 0 {
					line.Charges[b] = oracle.Charge{Amount: line.Charges[b].Amount + charge.Amount, PeriodStart: charge.PeriodStart.Sub(t.midnight)}
				}
			}
			t.note("account %s, line %s (%s): %v, charged %v", t.name, id, l.Basis, l.Usage, line.Charges)
			t.Lines = append(t.Lines, line)
		}
	}
	t.readWallets()
	// This covers the periods that have ended, which balances do not show.
	var verification struct {
		Valid  bool
		Faults []object
	}
	if t.insist(http.MethodGet, t.path("/ledger/verify"), nil, &verification); !verification.Valid {
		t.fail(oracle.WrongBalance, "account %s does not verify: %v", t.name, verification.Faults)
	}
}

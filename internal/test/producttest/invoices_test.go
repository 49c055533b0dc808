package producttest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

const (
	billedAccount = "/v1/accounts/acme"
	nanoPerCent   = 10_000_000
	privateReason = "our private note"
)

// markupPercent has the markup of each project. The project "lab" is under a policy with allow_unpriced.
var markupPercent = map[string]int64{"web": 20, "data": -10, "lab": 0}

// billedCall is a call, with the cost that the test has worked out for it.
type billedCall struct {
	id, project, model string
	at                 time.Time
	tokens, cents      int64

	isUnpriced, isAdjusted, isVoid, isInvoiced bool
}

type datedDiscount struct {
	from    time.Time
	percent int64
}

// billing makes calls and corrections, and keeps its own books of them.
type billing struct {
	*install
	t     *testing.T
	dice  *rand.Rand
	began time.Time
	calls []*billedCall
	// discounts apply to the model "listed", whose list price is $1 a token.
	discounts []datedDiscount
	// ownCents is the price of a token of the model "own", at all times. It is 0 until the model has a price.
	ownCents int64
	// invoiced sums each project's amounts on the invoices, in nano-dollars.
	invoiced map[string]int64
	// lacking counts the unpriced calls on each project's invoice for each month, by the invoice's path.
	lacking map[string]int64
}

func newBilling(t *testing.T, seed uint64) *billing {
	began := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC)
	b := &billing{t: t, dice: rand.New(rand.NewPCG(seed, 0)), began: began, invoiced: map[string]int64{}}
	b.lacking = map[string]int64{}
	b.install = newInstall(t, began.AddDate(0, 0, 9), schema.LatestVersion)
	b.do("PUT "+billedAccount, object{"name": "Acme"})
	b.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}}})
	var markups []object
	for project, percent := range markupPercent {
		b.do("PUT "+billedAccount+"/entities", object{"entities": []object{{"id": project, "type": "team"}}})
		markups = append(markups, object{"entity": project, "percent": fmt.Sprint(percent)})
	}
	b.do("PUT "+billedAccount+"/invoice", object{"markups": markups})
	b.do("PUT "+billedAccount+"/policies/lax", object{"allow_unpriced": true})
	b.do("PUT "+billedAccount+"/policies/lax/bindings", object{"entities": []string{"lab"}})
	b.do("PUT /v1/prices?effective_at="+began.Format(time.RFC3339), object{"listed": object{"input_cost_per_token": 1, "litellm_provider": "openai"}})
	return b
}

// listCost returns what a call costs by the prices that are known now.
func (b *billing) listCost(c *billedCall) (cents int64) {
	if c.model == "own" {
		return c.tokens * b.ownCents
	}
	var percent int64
	for _, d := range b.discounts {
		if !d.from.After(c.at) {
			percent = d.percent
		}
	}
	return c.tokens * (100 - percent)
}

func (b *billing) record(project, model string, at time.Time) {
	c := &billedCall{id: fmt.Sprint("call-", len(b.calls)), project: project, model: model, at: at, tokens: 1 + b.dice.Int64N(50)}
	c.cents = b.listCost(c)
	c.isUnpriced = c.cents == 0
	b.calls = append(b.calls, c)
	b.ingest(object{
		"id": c.id, "account": "acme", "entities": []string{project}, "model": model, "at": at, "usage": object{"input_tokens": c.tokens},
	})
	time.Sleep(time.Second)
}

func (b *billing) correct(c *billedCall, kind string) {
	if c.isVoid {
		return
	}
	body := object{"event_id": c.id, "kind": kind, "reason": privateReason}
	switch kind {
	case "void":
		c.isVoid = true
		c.cents = 0
	case "adjust":
		c.isAdjusted = true
		for was := c.cents; c.cents == was; {
			c.cents = 10 * b.dice.Int64N(500)
		}
		body["usage"] = object{"usd": c.cents * nanoPerCent}
	}
	c.isUnpriced = false
	b.do("POST "+billedAccount+"/adjustments", body)
}

func (b *billing) reprice(model string) {
	var changed, kept int
	for _, c := range b.calls {
		cents := b.listCost(c)
		switch {
		case c.model != model, c.isVoid, cents == 0, cents == c.cents:
		case c.isAdjusted:
			kept++
		default:
			changed++
			c.cents = cents
			c.isUnpriced = false
		}
	}
	got := decoded[client.Repriced](b.do("POST "+billedAccount+"/adjustments/reprice", object{"model": model, "reason": privateReason}))
	if len(got.Items) != changed || got.Kept != kept {
		b.t.Errorf("repricing %s changes %d calls and keeps %d, want %d and %d", model, len(got.Items), got.Kept, changed, kept)
	}
}

func (b *billing) priceOwnModel() {
	b.ownCents += 100
	b.do("PUT /v1/prices/overrides/own?effective_at="+b.began.Format(time.RFC3339), object{"input_cost_per_token": b.ownCents / 100})
	time.Sleep(time.Second)
}

// step does one thing that changes what will be billed.
func (b *billing) step() {
	project := anyOf(b.dice, "web", "data", "lab")
	model := anyOf(b.dice, "listed", "own")
	switch n := b.dice.IntN(10); {
	case n < 3 || len(b.calls) == 0:
		b.record(project, model, time.Now().Truncate(time.Millisecond))
	case n < 5: // a late event, at the start of an earlier day
		days := b.dice.IntN(int(time.Since(b.began).Hours() / 24))
		b.record(project, model, b.began.AddDate(0, 0, days))
	case n < 8:
		b.correct(anyOf(b.dice, b.calls...), anyOf(b.dice, "adjust", "adjust", "void"))
	case n < 9:
		b.reprice(model)
	default:
		percent := 10 * (1 + b.dice.Int64N(5))
		b.discounts = append(b.discounts, datedDiscount{time.Now(), percent})
		b.do("PUT /v1/prices/discounts/openai", object{"percent": fmt.Sprint(percent)})
		time.Sleep(time.Second)
	}
}

// finalize closes a month, with a choice only if the month needs one, and adds its invoice to invoiced.
func (b *billing) finalize(month time.Time, storesChoice bool) {
	id := month.Format("2006-01")
	invoiceOf := func(project string) string { return billedAccount + "/statements/" + id + "?entity=" + project }
	for project := range markupPercent {
		b.lacking[invoiceOf(project)] = 0
	}
	var want client.UnpricedCalls
	for _, c := range b.calls {
		if c.isInvoiced || !c.at.Before(month.AddDate(0, 1, 0)) {
			continue
		}
		c.isInvoiced = true
		if c.isUnpriced {
			want.Calls++
			b.lacking[invoiceOf(c.project)]++
		}
		if c.isUnpriced && c.project == "lab" {
			want.Allowed++
		}
	}
	body := object{"month": id}
	if want.Calls > want.Allowed {
		refusal := b.send(httpCall{method: "POST", target: billedAccount + "/statements", body: body})
		reason := fmt.Sprintf("without a price (calls: %d; models: ", want.Calls-want.Allowed)
		if refusal.status != http.StatusConflict || !strings.Contains(string(refusal.body), reason) {
			b.t.Fatalf("%s has unpriced calls, %+v, and finalizing it gets %d %s", id, want, refusal.status, refusal.body)
		}
		body["accept_unpriced"] = !storesChoice
		b.storeChoice(storesChoice)
	}
	s := decoded[client.Statement](b.do("POST "+billedAccount+"/statements", body))
	b.storeChoice(false)
	var got client.UnpricedCalls
	if s.Unpriced != nil {
		got = *s.Unpriced
	}
	if got.Calls != want.Calls || got.Allowed != want.Allowed {
		b.t.Errorf("%s lacks %+v, want %+v", id, got, want)
	}

	invoice := string(b.do("GET "+billedAccount+"/statements/"+id+"?format=html", nil).body)
	if strings.Contains(invoice, privateReason) || strings.Contains(invoice, "had no price") != (want.Calls > 0) {
		b.t.Errorf("the invoice of %s, which lacks %d calls, is\n%s", id, want.Calls, invoice)
	}
	var sum int64
	for _, subtotal := range s.Subtotals {
		sum += subtotal.Amount
		b.invoiced[*subtotal.Group] += subtotal.Amount
		heading := fmt.Sprintf(`>%s</td><td class="n">%.2f<`, *subtotal.Group, float64(subtotal.Amount)/1e9)
		if !strings.Contains(strings.ReplaceAll(invoice, ",", ""), heading) {
			b.t.Errorf("the invoice of %s lacks %s:\n%s", id, heading, invoice)
		}
	}
	if due := s.Invoice.Payable.Due; due != sum {
		b.t.Errorf("%d is due for %s, and its projects come to %d", due, id, sum)
	}
}

// checkProjectsInvoices checks that each project's invoices count the calls that lacked a cost when they were finalized.
func (b *billing) checkProjectsInvoices() {
	for path, want := range b.lacking {
		var got int64
		if s := decoded[client.Statement](b.do("GET "+path, nil)); s.Unpriced != nil {
			got = s.Unpriced.Calls
		}
		if got != want {
			b.t.Errorf("%s lacks %d calls, want %d", path, got, want)
		}
	}
}

func (b *billing) storeChoice(accepts bool) {
	settings := decoded[object](b.do("GET "+billedAccount+"/invoice", nil))
	b.do("PUT "+billedAccount+"/invoice", object{"markups": settings["markups"], "accept_unpriced": accepts})
}

// checkUnpricedSums compares the count that reports show with the calls, between two times.
func (b *billing) checkUnpricedSums(from, to time.Time) {
	var got, want int64
	for _, c := range b.calls {
		if c.isUnpriced && !c.at.Before(from) && c.at.Before(to) {
			want++
		}
	}
	span := "?from=" + from.Format(time.RFC3339) + "&to=" + to.Format(time.RFC3339)
	for _, sum := range decoded[client.Uncertain](b.do("GET "+billedAccount+"/uncertain"+span, nil)).UnpricedModels {
		got += sum.Events
	}
	if got != want {
		b.t.Errorf("%s has %d unpriced calls, want %d", span, got, want)
	}
}

func TestThreeMonthsOfInvoicesSumToWhatTheCallsCost(t *testing.T) {
	t.Parallel()
	for seed := range suite.Size[uint64](2, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := newBilling(t, seed)
				for i := range 3 {
					month := b.began.AddDate(0, i, 0)
					b.record("web", "own", b.began)
					for range 30 {
						b.step()
					}
					for _, since := range []time.Duration{30 * time.Minute, 5 * time.Hour, 9*24*time.Hour + 10*time.Second} {
						b.checkUnpricedSums(b.began, month.Add(since))
						b.checkUnpricedSums(month.Add(since), month.AddDate(0, 1, 0))
					}
					if i > 0 { // in the second month, the model has a price and its calls are not yet repriced
						b.priceOwnModel()
					}
					if i == 2 {
						b.reprice("own")
						b.reprice("listed")
					}
					b.restartAt(month.AddDate(0, 1, 9), true)
					b.finalize(month, seed%2 == 0)
					b.checkProjectsInvoices()
				}
				want := map[string]int64{}
				for _, c := range b.calls {
					want[c.project] += c.cents * nanoPerCent * (100 + markupPercent[c.project]) / 100
				}
				for project := range markupPercent {
					if b.invoiced[project] != want[project] {
						t.Errorf("%s was invoiced %d, and its calls come to %d", project, b.invoiced[project], want[project])
					}
				}
				if v := b.verify("acme"); v.FaultCount != 0 {
					t.Errorf("the ledger has faults: %+v", v.Faults)
				}
			})
		})
	}
}

func TestAModelWhosePriceIsZeroNeedsNoChoice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBilling(t, 0)
		b.record("web", "own", b.began)
		b.do("PUT /v1/prices/overrides/own", object{"input_cost_per_token": 0, "output_cost_per_token": 0})
		b.restartAt(b.began.AddDate(0, 1, 9), true)
		if s := decoded[client.Statement](b.do("POST "+billedAccount+"/statements", object{})); s.Unpriced != nil {
			t.Errorf("the statement lacks %+v", s.Unpriced)
		}
	})
}

func TestWaivingClosedOverageLeavesTheNextPeriodAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const plan = billedAccount + "/entities/web/plan"
		b := newBilling(t, 0)
		allowance := object{"capability": "tokens", "amount": 1000, "cadence": "month", "price": 20, "overage_price": 0.02}
		b.do("PUT "+billedAccount+"/policies/pro", object{"allowance": allowance})
		b.do("PUT "+plan, object{"plan": "pro", "overage_limit": 500})
		b.ingest(object{"id": "much", "account": "acme", "entities": []string{"web"}, "usage": object{"tokens": 1150}})
		time.Sleep(time.Second)
		b.restartAt(time.Now().AddDate(0, 1, 1), true)
		time.Sleep(3 * time.Minute) // the period waits for late usage

		balance := func() client.Balance {
			return decoded[client.List[client.Balance]](b.do("GET "+billedAccount+"/balances", nil)).Items[0]
		}
		before := balance()
		budget := billedAccount + "/assignments/" + before.Assignment
		overage := func() client.CreditGrant {
			for _, grant := range decoded[client.List[client.CreditGrant]](b.do("GET "+budget+"/credit-grants", nil)).Items {
				if grant.OverageUntil != nil {
					return grant
				}
			}
			t.Fatal("no grant pays the overage")
			return client.CreditGrant{}
		}
		sold := overage()
		debit := b.send(httpCall{method: "PUT", target: budget + "/credit-debits/waiver", body: object{"amount": 150, "grant": sold.ID}})
		if debit.status != http.StatusConflict {
			t.Errorf("a debit of the overage gets %d %s", debit.status, debit.body)
		}
		b.do("PUT "+plan+"/total", object{"at": sold.OverageUntil.Add(-time.Millisecond), "overage_total": 0})
		if waived := overage(); sold.Price != "3" || waived.Price != "0" {
			t.Errorf("the overage was sold for %s, and is waived to %s; want 3 and 0", sold.Price, waived.Price)
		}
		if after := balance(); *after.CreditRemaining != 1000 || *before.CreditRemaining != 1000 {
			t.Errorf("the balance goes from %d to %d, want 1000", *before.CreditRemaining, *after.CreditRemaining)
		}
	})
}

package producttest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

const (
	ampleTokens = "key k1 kim\nbudget web output_tokens 100000000"
	manyCalls   = 40 // more than a gateway settles at once, one after another
)

// askFor makes a call that uses all of its output limit.
func (t *tenant) askFor(gateway string, tokens int, stream bool) *httptest.ResponseRecorder {
	return t.ask(context.Background(), t.gateways[gateway], clientAPIs["chat"], &order{relentless: true}, object{"stream": stream, "max_tokens": tokens})
}

// keepBusy makes calls that each use 10 output tokens, and reserve 100.
func (t *tenant) keepBusy(gateway string, calls int) {
	for i := range calls {
		w := t.ask(context.Background(), t.gateways[gateway], clientAPIs["chat"], &order{relentless: true, beyondLimit: -90}, object{"max_tokens": 100})
		if w.Code != http.StatusOK {
			t.fail(oracle.WrongAnswer, "call %d at %s got %d %s", i, gateway, w.Code, w.Body)
		}
	}
}

func (t *tenant) ledgerLines() int { return len(list[ledgerLine](t, "/ledger")) }

func (t *tenant) play(line string) {
	s := must(Parse(line))[0]
	verbs[s.verb].do(t, s)
}

func TestANodesOwnGatewayChecksAndQuotesWithoutJSON(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 3000000", func(a *tenant) { // 150 output tokens
		w := a.askFor(ownGateway, 100, false)
		if typed := a.gateways[ownGateway].typed.Load(); typed != 2 || w.Header().Get(client.HeaderCost) != client.Dollars(a.provider.billed()) {
			t.Errorf("%d typed responses, and %d %v", typed, w.Code, w.Header())
		}
		if w := a.askFor(ownGateway, 100, false); w.Header().Get(client.HeaderCode) != string(client.CodeBudgetExhausted) {
			t.Errorf("a call beyond the budget gets %d %s", w.Code, w.Body)
		}
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "models": object{"block": []string{"large"}}}, nil)
		if w := a.askFor(ownGateway, 1, false); w.Header().Get(client.HeaderCode) != string(client.CodeModelBlocked) {
			t.Errorf("a call of a blocked model gets %d %s", w.Code, w.Body)
		}
	})
}

func TestSettlementsWaitOnlyAtABusyGatewayAndFarFromAnyLimit(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		policy object
		calls  int
		waits  bool
	}{
		"ample":              {script: ampleTokens, calls: manyCalls, waits: true},
		"request rate limit": {ampleTokens, object{"rate_limits": []object{{"capability": "requests", "limit": 100_000, "every": "day"}}}, manyCalls, true},
		"few calls":          {script: ampleTokens, calls: 10},
		"tight":              {script: "key k1 kim\nbudget web output_tokens 90000", calls: manyCalls},
		"tight above":        {script: ampleTokens + "\nbudget root requests 900", calls: manyCalls},
		"much reserved":      {script: ampleTokens + "\nreserve r1 kim output=20000000 ttl=2m", calls: manyCalls},
		"concurrency limit":  {ampleTokens, object{"concurrent": 1000}, manyCalls, false},
		"token rate limit":   {ampleTokens, object{"rate_limits": []object{{"capability": "tokens", "limit": 100_000_000, "every": "day"}}}, manyCalls, false},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, c.script, func(a *tenant) {
				if c.policy != nil {
					c.policy["default"] = true
					a.insist(http.MethodPut, a.path("/policies/p"), c.policy, nil)
				}
				a.keepBusy(ownGateway, c.calls-1)
				time.Sleep(10 * time.Millisecond)
				a.keepBusy(ownGateway, 1)
				time.Sleep(20 * time.Millisecond)
				soon := a.ledgerLines()
				time.Sleep(100 * time.Millisecond)
				if later := a.ledgerLines(); (soon < c.calls) != c.waits || later != c.calls {
					t.Errorf("of %d calls, the ledger has %d at once and %d later", c.calls, soon, later)
				}
			})
		})
	}
}

// The budget is lowered while settlements wait, so that the next call fits only once they have arrived.
func TestASettlementThatWaitsRefusesNobody(t *testing.T) {
	const used, rest = manyCalls * 10, 500
	for name, fits := range map[string]func(a *tenant) bool{
		"a call at another gateway and node": func(a *tenant) bool { return a.askFor("g2", rest, false).Code == http.StatusOK },
		"a call, without waiting for them": func(a *tenant) bool {
			began := time.Now()
			return a.askFor(ownGateway, rest, false).Code == http.StatusOK && time.Since(began) < 25*time.Millisecond
		},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, ampleTokens, func(a *tenant) {
				a.keepBusy(ownGateway, manyCalls)
				a.play(fmt.Sprint("budget web output_tokens ", used+rest))
				if lines := a.ledgerLines(); lines == manyCalls {
					t.Error("no settlement waits")
				}
				if !fits(a) {
					t.Error("it does not pass")
				}
			})
		})
	}
}

func TestAStreamReservesAheadOnlyWhileItsBudgetsAreAmple(t *testing.T) {
	within(t, ampleTokens, func(a *tenant) {
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "rate_limits": []object{{"capability": "requests", "limit": 5, "every": "day"}}}, nil)
		const usual, ahead = 256, 2048
		for i, c := range []struct{ limit, reserves int64 }{{0, usual}, {0, ahead}, {5000, usual}, {100_000_000, usual}, {2000, usual}} {
			if c.limit > 0 {
				a.play(fmt.Sprint("budget web output_tokens ", c.limit))
			}
			a.calls.Go(func() {
				o := &order{relentless: true, beyondLimit: -3990, takes: 1200 * time.Millisecond}
				body := object{"stream": true, "max_tokens": 4000, "reasoning_effort": "none"}
				if w := a.ask(context.Background(), a.gateways[ownGateway], clientAPIs["chat"], o, body); w.Code != http.StatusOK {
					t.Errorf("call %d: %d %s", i, w.Code, w.Body)
				}
			})
			time.Sleep(1100 * time.Millisecond) // what a balance shows as reserved may be a second old
			if reserved := list[balance](a, "/balances")[0].Reserved; reserved != c.reserves {
				t.Errorf("call %d has reserved %d tokens, want %d", i, reserved, c.reserves)
			}
			a.calls.Wait()
			time.Sleep(time.Second)
		}
	})
}

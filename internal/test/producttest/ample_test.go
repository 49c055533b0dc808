package producttest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/gather"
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

// reserveInFull sets the default policy. Without it, a gateway learns to reserve just what the calls use.
func (t *tenant) reserveInFull(more object) {
	policy := object{"default": true, "holds": "full"}
	maps.Copy(policy, more)
	t.insist(http.MethodPut, t.path("/policies/p"), policy, nil)
}

// keepBusy makes calls for two end users in turn, right after a moment at which settlements are sent.
func (t *tenant) keepBusy(gateway string, calls int) { t.callInTurn(gateway, calls, 2) }

// callInTurn makes calls that each use 10 output tokens, and reserve up to 100.
func (t *tenant) callInTurn(gateway string, calls, users int) {
	time.Sleep(time.Until(time.Now().Truncate(gather.Every).Add(gather.Every)))
	for i := range calls {
		body := object{"max_tokens": 100, "user": fmt.Sprint("u", i%users)}
		w := t.ask(context.Background(), t.gateways[gateway], clientAPIs["chat"], &order{relentless: true, beyondLimit: -90}, body)
		if w.Code != http.StatusOK {
			t.fail(oracle.WrongAnswer, "call %d at %s got %d %s", i, gateway, w.Code, w.Body)
		}
		time.Sleep(5 * time.Millisecond) // a settlement that does not wait arrives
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
		"ordinary":           {script: "key k1 kim\nbudget web output_tokens 6000", calls: manyCalls, waits: true},
		"no budget":          {script: "key k1 kim", calls: manyCalls, waits: true},
		"tight":              {script: "key k1 kim\nbudget web output_tokens 1300", calls: manyCalls},
		"tight above":        {script: ampleTokens + "\nbudget root requests 48", calls: manyCalls},
		"much reserved":      {script: ampleTokens + "\nreserve r1 kim output=20000000 ttl=2m", calls: manyCalls},
		"concurrency limit":  {ampleTokens, object{"concurrent": 1000}, manyCalls, false},
		"token rate limit":   {ampleTokens, object{"rate_limits": []object{{"capability": "tokens", "limit": 100_000_000, "every": "day"}}}, manyCalls, false},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, c.script, func(a *tenant) {
				a.reserveInFull(c.policy)
				a.keepBusy(ownGateway, c.calls-2)
				time.Sleep(gather.Every)
				a.keepBusy(ownGateway, 2)
				time.Sleep(20 * time.Millisecond)
				soon := a.ledgerLines()
				time.Sleep(gather.Every)
				if later := a.ledgerLines(); (soon < c.calls) != c.waits || later != c.calls {
					t.Errorf("of %d calls, the ledger has %d at once and %d later", c.calls, soon, later)
				}
			})
		})
	}
}

// Fifty calls a second come to two gateways, under a budget that is not ample.
func TestOrdinaryCallsShareEntries(t *testing.T) {
	within(t, "key k1 kim\nbudget web output_tokens 60000", func(a *tenant) {
		const calls = 50
		a.reserveInFull(nil)
		gateways := []string{ownGateway, "g2"}
		for _, g := range gateways {
			a.keepBusy(g, manyCalls)
		}
		time.Sleep(2 * gather.Every)
		index := func() uint64 { return a.decision("n1", "/v1/check", object{"key": a.keys["k1"].Secret}).Index }
		before := index()
		for i := range calls {
			body := object{"max_tokens": 100, "user": fmt.Sprint("u", i/2%2)}
			a.ask(context.Background(), a.gateways[gateways[i%2]], clientAPIs["chat"], &order{relentless: true, beyondLimit: -90}, body)
			time.Sleep(time.Second / calls)
		}
		time.Sleep(2 * gather.Every)
		if entries, lines := index()-before, a.ledgerLines(); entries == 0 || entries > calls/4 || lines != 2*manyCalls+calls {
			t.Errorf("%d calls took %d entries, and the ledger has %d lines", calls, entries, lines)
		}
	})
}

func TestALoneCallerFindsEachCallInTheLedgerAtOnce(t *testing.T) {
	within(t, ampleTokens, func(a *tenant) {
		a.keepBusy(ownGateway, manyCalls)
		a.calls.Go(func() { // somebody else's call is open all the while
			o := &order{relentless: true, takes: 10 * time.Second}
			a.ask(context.Background(), a.gateways[ownGateway], clientAPIs["chat"], o, object{"max_tokens": 10})
		})
		defer a.calls.Wait()
		time.Sleep(2 * time.Second)
		for made, calls := manyCalls, 1; calls < 100; calls *= 4 {
			a.callInTurn(ownGateway, calls, 1)
			time.Sleep(20 * time.Millisecond)
			if made += calls; a.ledgerLines() != made {
				t.Errorf("the ledger has %d of %d calls", a.ledgerLines(), made)
			}
		}
	})
}

// decision sends a request of the data API to a node, once.
func (t *tenant) decision(node, path string, body object) (d client.CheckResponse) {
	response := must(t.nodes[node].Load().RoundTrip(newRequest(http.MethodPost, "http://balancer"+path, rootToken, body)))
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&d); err != nil {
		t.fail(oracle.WrongAnswer, "%s: %v", path, err)
	}
	return d
}

// The next call needs all that is left, so it fits only once the waiting settlements have arrived.
func TestASettlementThatWaitsRefusesNobody(t *testing.T) {
	const taken, rest = manyCalls*10 + 1, 3900
	check := func(node string, ttl int) func(a *tenant) bool {
		return func(a *tenant) bool {
			return a.decision(node, "/v1/check", object{"key": a.keys["k1"].Secret, "usage": object{"output_tokens": rest}, "reserve_ttl_ms": ttl}).Allowed
		}
	}
	for name, fits := range map[string]func(a *tenant) bool{
		"a call at another gateway and node": func(a *tenant) bool { return a.askFor("g2", rest, false).Code == http.StatusOK },
		"a call, without waiting for them": func(a *tenant) bool {
			began := time.Now()
			return a.askFor(ownGateway, rest, false).Code == http.StatusOK && time.Since(began) < 25*time.Millisecond
		},
		"a check at one node":      check("n1", 0),
		"a reservation at another": check("n2", 1000),
		"a growth": func(a *tenant) bool {
			path := "/v1/reservations/" + a.reservations[0].handle.ID() + "/extend"
			return a.decision("n3", path, object{"ttl_ms": 1000, "add": object{"output_tokens": rest}}).Allowed
		},
	} {
		for cause, limit := range map[string]int{"a lowered limit": 100_000_000, "a large call": taken + rest} {
			t.Run(name+"/"+cause, func(t *testing.T) {
				within(t, fmt.Sprintf("key k1 kim\nbudget web output_tokens %d\nreserve r1 kim output=1 node=n3", limit), func(a *tenant) {
					a.reserveInFull(nil)
					a.keepBusy(ownGateway, manyCalls-2)
					time.Sleep(gather.Every)
					a.keepBusy(ownGateway, 2)
					a.play(fmt.Sprint("budget web output_tokens ", taken+rest))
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
}

func TestAStreamReservesAheadOnlyWhileItsBudgetsAreAmple(t *testing.T) {
	within(t, ampleTokens, func(a *tenant) {
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "rate_limits": []object{{"capability": "requests", "limit": 5, "every": "day"}}}, nil)
		const usual, ahead = 256, 2048
		const wholeLimit, halvedHold = 4000, 1646 // near a limit
		for i, c := range []struct{ limit, reserves int64 }{{0, usual}, {0, ahead}, {5000, wholeLimit}, {100_000_000, usual}, {2000, halvedHold}} {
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

// streamAhead starts a stream that reserves 2,048 output tokens, and runs until ctx ends.
func (t *tenant) streamAhead(ctx context.Context) {
	body := object{"stream": true, "max_tokens": 4000, "reasoning_effort": "none"}
	t.ask(ctx, t.gateways[ownGateway], clientAPIs["chat"], &order{relentless: true, beyondLimit: -3990}, body) // shows that the budgets are ample
	t.calls.Go(func() {
		if w := t.ask(ctx, t.gateways[ownGateway], clientAPIs["chat"], &order{}, body); ctx.Err() == nil {
			t.fail(oracle.WrongAnswer, "the stream has ended: %d %s", w.Code, w.Body)
		}
	})
	time.Sleep(1100 * time.Millisecond)
	if reserved := list[balance](t, "/balances")[0].Reserved; reserved != 2048 {
		t.fail(oracle.WrongAnswer, "the stream has reserved %d tokens, want 2048", reserved)
	}
}

func TestAReservationAheadRefusesNobody(t *testing.T) {
	const lower = "budget web output_tokens 2900"
	for name, c := range map[string]struct {
		script, shrinks, gateway string
		waits                    time.Duration // at most
	}{
		"a lowered limit":                    {ampleTokens, lower, ownGateway, 100 * time.Millisecond},
		"a lowered limit at another gateway": {ampleTokens, lower, "g2", 4 * time.Second},
		"a raise that ends":                  {"key k1 kim\n" + lower + "\nraise web output_tokens 100000000 for=3s", "wait 2s", "g2", 4 * time.Second},
		"a grant that is void":               {"key k1 kim\n" + lower + "\ncredit web output_tokens g1 100000000", "void g1", ownGateway, 100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, c.script, func(a *tenant) {
				ctx, hangUp := context.WithCancel(context.Background())
				a.streamAhead(ctx)
				a.play(c.shrinks)
				began := time.Now()
				if w := a.askFor(c.gateway, 1000, false); w.Code != http.StatusOK || time.Since(began) > c.waits {
					t.Errorf("after %v: %d %s", time.Since(began), w.Code, w.Body)
				}
				time.Sleep(1100 * time.Millisecond)
				if reserved := list[balance](a, "/balances")[0].Reserved; reserved < 256 || reserved > 1890 {
					t.Errorf("the stream keeps %d tokens", reserved)
				}
				hangUp()
				a.calls.Wait()
				time.Sleep(2 * time.Second)
				if reserved := list[balance](a, "/balances")[0].Reserved; reserved != 0 {
					t.Errorf("in the end %d tokens are reserved", reserved)
				}
			})
		})
	}
}

func TestARefusalShowsAKeyNothingOfAStranger(t *testing.T) {
	within(t, "any_names\nkey k0 root\nkey k1 kim\nbudget app requests 0", func(a *tenant) {
		namesMax := func(key string) *httptest.ResponseRecorder {
			body := object{"model": "large", "max_tokens": 1, "messages": messages("")}
			request := a.gatewayRequest(newStep("chat", "c", key).set("also", "max"), http.MethodPost, "/v1/chat/completions", body)
			w := httptest.NewRecorder()
			a.gateways[ownGateway].ServeHTTP(w, request)
			return w
		}
		for key, reads := range map[string]bool{"k0": true, "k1": false} {
			if w := namesMax(key); w.Code != http.StatusTooManyRequests || strings.Contains(w.Body.String(), "project app") != reads {
				t.Errorf("%s gets %d %s", key, w.Code, w.Body)
			}
		}
		a.play("own_names")
		if w := namesMax("k1"); w.Code != http.StatusForbidden || w.Header().Get(client.HeaderCode) != string(client.CodeEntityBlocked) {
			t.Errorf("with named_entities, k1 gets %d %s", w.Code, w.Body)
		}
	})
}

func TestAReservationShrinksOnceForEachStep(t *testing.T) {
	within(t, "key k1 kim\nbudget web output_tokens 100000\nreserve r1 kim output=900 node=n1", func(a *tenant) {
		r := a.reservations[0]
		for i, c := range []struct {
			body             object
			status, reserved int64
		}{
			{object{"remove": object{"output_tokens": 500}, "step": 1}, http.StatusOK, 400},
			{object{"remove": object{"output_tokens": 500}, "step": 1}, http.StatusOK, 400},
			{object{"remove": object{"output_tokens": 500}, "step": 2}, http.StatusBadRequest, 400},
			{object{"remove": object{"output_tokens": 1}}, http.StatusBadRequest, 400},
			{object{"add": object{"output_tokens": 50}, "step": 2}, http.StatusOK, 450},
			{object{"remove": object{"output_tokens": 400}, "step": 3}, http.StatusOK, 50},
		} {
			c.body["ttl_ms"] = 60_000
			request := newRequest(http.MethodPost, "http://balancer/v1/reservations/"+r.handle.ID()+"/extend", rootToken, c.body)
			response := must(a.nodes[nodeNames[i%len(nodeNames)]].Load().RoundTrip(request))
			response.Body.Close()
			time.Sleep(1100 * time.Millisecond)
			if reserved := list[balance](a, "/balances")[0].Reserved; int64(response.StatusCode) != c.status || reserved != c.reserved {
				t.Errorf("%v: %d, and %d are reserved; want %d and %d", c.body, response.StatusCode, reserved, c.status, c.reserved)
			}
		}
	})
}

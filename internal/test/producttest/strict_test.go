package producttest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// within runs f on a cluster that has played a script.
func within(t *testing.T, text string, f func(*tenant)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRun()
		if r.start() {
			for _, s := range must(Parse(text)) {
				verbs[s.verb].do(r.tenant("a"), s)
			}
			f(r.tenant("a"))
		}
		r.stop()
		if t.Failed() || len(r.violations) > 0 {
			t.Error(describe(Result{Violations: r.violations, Log: r.log.String()}))
		}
	})
}

// ask makes one call of the key k1, and returns its response.
func (t *tenant) ask(ctx context.Context, g *gatewayProcess, api clientAPI, o *order, body object) *httptest.ResponseRecorder {
	body["model"], body[api.history] = "large", messages(t.provider.expect(o))
	w := httptest.NewRecorder()
	defer func() {
		if cause := recover(); cause != nil && cause != http.ErrAbortHandler {
			panic(cause)
		}
	}()
	g.ServeHTTP(w, newRequest(http.MethodPost, api.path, t.keys["k1"].Secret, body).WithContext(ctx))
	return w
}

// billed returns the nano-dollars in the provider's books, all for the model large.
func (p *provider) billed() (usd int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, o := range p.orders {
		usd += int64(o.requests)*promptTokens*oracle.Prices["large"].Input + o.output*oracle.Prices["large"].Output
	}
	return usd
}

// spendAll has nine agents call a provider that reasons up to each output limit, until their budget refuses them.
func (t *tenant) spendAll(seed uint64, faults bool) {
	var gateways [2]atomic.Pointer[gatewayProcess]
	for i, name := range gatewayNames {
		gateways[i].Store(t.gateways[name])
	}
	var agents sync.WaitGroup
	for agent := range uint64(9) {
		agents.Go(func() {
			random := rand.New(rand.NewPCG(seed, agent))
			api := clientAPIs[[]string{"chat", "responses", "messages"}[agent%3]]
			for call := range 100 {
				body := object{"stream": random.IntN(3) > 0}
				if limit := []int{0, 4000, 32_000}[random.IntN(3)]; limit > 0 || api.limit == "max_tokens" && agent%3 > 0 {
					body[api.limit] = cmp.Or(limit, 64_000)
				}
				patience := time.Hour
				if faults && call%3 == 0 && agent < 6 { // it leaves a stream, so that no usage is reported
					body["stream"], patience = true, 300*time.Millisecond
				}
				ctx, leave := context.WithTimeout(context.Background(), patience)
				takes := time.Duration(1200+random.IntN(800)) * time.Millisecond
				w := t.ask(ctx, gateways[random.IntN(2)].Load(), api, &order{relentless: true, takes: takes}, body)
				leave()
				if w.Code == http.StatusTooManyRequests {
					return
				} else if w.Code != http.StatusOK && !faults {
					t.fail(oracle.WrongAnswer, "agent %d got %d %s", agent, w.Code, w.Body)
				} else if w.Code != http.StatusOK {
					time.Sleep(time.Second)
				}
			}
			t.fail(oracle.Overspend, "agent %d is never refused", agent)
		})
	}
	if random := rand.New(rand.NewPCG(seed, 9)); faults {
		for range 2 {
			time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
			t.crash(newStep("crash", "g1").set("down", "1s"))
			gateways[0].Store(t.gateways["g1"])
		}
		pause := []time.Duration{5 * time.Second, 70 * time.Second}[seed%2] // the longer outlasts a reservation
		gateways[1].Load().resumes.Store(time.Now().Add(pause).UnixNano())
	}
	agents.Wait()
	time.Sleep(3 * time.Second)
}

func TestAProviderThatReasonsUpToItsLimitCannotPassAStrictBudget(t *testing.T) {
	const limit = 10_000_000_000
	for seed, faults := range []bool{false, true, true} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			within(t, fmt.Sprintf("key k1 kim\nbudget web usd %d", limit), func(a *tenant) {
				a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "strict": true}, nil)
				a.spendAll(uint64(seed), faults)
				billed, used := a.provider.billed(), list[balance](a, "/balances")[0].Used
				t.Logf("the provider bills %s and the ledger has %s, of %s", client.Dollars(billed), client.Dollars(used), client.Dollars(limit))
				if billed > used || used > limit || !faults && (billed != used || billed < limit/1000*999) {
					t.Fail()
				}
			})
		})
	}
}

func TestAStrictStreamWaitsForApprovalInsteadOfGettingALowLimit(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 100000000", func(a *tenant) { // 5,000 tokens
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "strict": true, "wait_for_approval_ms": 20_000}, nil)
		for _, decision := range []step{newStep("decide"), newStep("decide").set("deny", "")} {
			a.calls.Go(func() {
				time.Sleep(2 * time.Second)
				a.decide(decision)
			})
			w := a.ask(context.Background(), a.gateways["g1"], clientAPIs["chat"], &order{relentless: true}, object{"stream": true, "max_tokens": 16_000})
			if a.calls.Wait(); (w.Code == http.StatusOK) == decision.has("deny") || w.Header().Get(client.HeaderOutputLimit) != "" {
				t.Errorf("after %v: %d %v %s", decision, w.Code, w.Header(), w.Body)
			}
		}
	})
}

func TestAConcurrencyLimitRefusesNoSequentialCaller(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "concurrent": 1}, nil)
		call := func(gateway int, o *order, stream bool) *httptest.ResponseRecorder {
			return a.ask(context.Background(), a.gateways[gatewayNames[gateway]], clientAPIs["chat"], o, object{"stream": stream, "max_tokens": 1})
		}
		for i := range 60 {
			o := &order{fails: i%7 == 0}
			if w := call(i/3%2, o, i%2 == 0); w.Code == http.StatusTooManyRequests {
				t.Fatalf("call %d: %s", i, w.Body)
			}
		}
		a.calls.Go(func() { call(0, &order{takes: time.Second}, false) })
		time.Sleep(200 * time.Millisecond)
		if w := call(1, new(order), false); !strings.Contains(w.Body.String(), "concurrency limit") {
			t.Errorf("a second call beside a running one gets %d %s", w.Code, w.Body)
		}
		a.calls.Wait()
	})
}

func TestATokenLimitRefusesNoSequentialCaller(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		limit := object{"capability": "tokens", "limit": 1000, "every": "day"}
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "rate_limits": []object{limit}}, nil)
		for i := range 6 {
			o := &order{relentless: true, beyondLimit: -590}
			if w := a.ask(context.Background(), a.gateways[gatewayNames[i/2%2]], clientAPIs["chat"], o, object{"max_tokens": 600}); w.Code != http.StatusOK {
				t.Fatalf("call %d: %s", i, w.Body)
			}
		}
	})
}

func TestOverspendIsMeasuredWithItsCause(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 3000000", func(a *tenant) { // 150 output tokens
		a.ask(context.Background(), a.gateways["g1"], clientAPIs["chat"], &order{relentless: true, beyondLimit: 100}, object{"max_tokens": 100})
		time.Sleep(time.Second)
		a.record(must(Parse("record r1 kim usd=500"))[0])
		time.Sleep(time.Second)
		var got client.Overspend
		a.insist(http.MethodGet, a.path("/assignments/"+list[balance](a, "/balances")[0].Assignment+"/overspend"), nil, &got)
		var ledger struct{ Items []ledgerLine }
		a.insist(http.MethodGet, a.path("/ledger?order=asc"), nil, &ledger)
		overrun, _ := client.OverrunOf(ledger.Items[0].Metadata)
		passed := a.provider.billed() - 3_000_000
		want := []client.OverspendCause{{Cause: "output", Calls: 1, Overrun: overrun.USD, Passed: passed}, {Cause: "unreserved", Calls: 1, Passed: 500}}
		if overrun.USD < 1_900_000 || overrun.USD > 2_000_000 || got.Passed != passed+500 || !got.Complete || !slices.Equal(got.Causes, want) {
			t.Errorf("%+v, want %+v", got, want)
		}
		counted := map[enforcer.Overspent]float64{}
		for _, n := range a.nodes {
			for of, amount := range n.Load().enforcer.Overspent() {
				counted[of] += amount
			}
		}
		if !maps.Equal(counted, map[enforcer.Overspent]float64{{Capability: "usd", Cause: "output"}: float64(passed), {Capability: "usd", Cause: "unreserved"}: 500}) {
			t.Errorf("the nodes count %v", counted)
		}
	})
}

func TestRateLimitsCountAStrictCallOnceAndWithItsUsualOutput(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 100000000", func(a *tenant) { // 5,000 tokens
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "strict": true, "rate_limits": []object{
			{"capability": "requests", "limit": 2, "every": "day"}, {"capability": "tokens", "limit": 3000, "every": "day"},
		}}, nil)
		for i, c := range []struct {
			limit   int
			lowered bool
			code    client.Code
		}{{100, false, ""}, {64_000, true, ""}, {100, false, client.CodeRateLimited}} {
			w := a.ask(context.Background(), a.gateways["g1"], clientAPIs["chat"], new(order), object{"max_tokens": c.limit})
			lowered, code := w.Header().Get(client.HeaderOutputLimit) != "", client.Code(w.Header().Get("Bursar-Code"))
			if lowered != c.lowered || code != c.code || (w.Code == http.StatusOK) != (c.code == "") {
				t.Errorf("call %d: %d %v %.200s", i, w.Code, w.Header(), w.Body)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestARateLimitCountsACallThatFallsBackOnce(t *testing.T) {
	for name, policy := range map[string]object{"strict": {"strict": true}, "full holds": {"holds": "full"}} {
		t.Run(name, func(t *testing.T) {
			within(t, "key k1 kim", func(a *tenant) {
				// 5,000 tokens pay for a call's estimate, but not for its output limit.
				budget := object{"entity": "web", "capability": "usd", "limit": 100_000_000, "cadence": "never", "models": []string{"large"}}
				a.insist(http.MethodPut, a.path("/assignments"), object{"assignments": []object{budget}}, nil)
				policy["default"] = true
				policy["fallbacks"] = []object{{"from": "large", "to": "small"}}
				policy["rate_limits"] = []object{{"capability": "requests", "limit": 3, "every": "day"}}
				a.insist(http.MethodPut, a.path("/policies/p"), policy, nil)
				for i, want := range []string{"small", "small", "small", string(client.CodeRateLimited)} {
					w := a.ask(context.Background(), a.gateways["g1"], clientAPIs["chat"], new(order), object{"max_tokens": 8000, "stream": true})
					if got := cmp.Or(w.Header().Get("Bursar-Code"), w.Header().Get(client.HeaderFallback)); got != want {
						t.Errorf("call %d: %d %v %.200s", i, w.Code, w.Header(), w.Body)
					}
					time.Sleep(time.Second)
				}
			})
		})
	}
}

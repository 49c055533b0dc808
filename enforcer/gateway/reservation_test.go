package gateway

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const chatPath = "/v1/chat/completions"

func TestCallIsChargedAtTheTimeOfItsGrant(t *testing.T) {
	t.Parallel()
	for _, nodeAhead := range []time.Duration{0, 4 * time.Second, -4 * time.Second} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(chatReply, "m", ""))
			r.node.with(func() { r.node.ahead, r.node.holds["another call"] = nodeAhead, dollar })
			freed := time.Now().Add(6 * time.Second)
			time.AfterFunc(time.Until(freed), func() { r.node.with(func() { delete(r.node.holds, "another call") }) })
			r.post(chatPath, `{"model":"m",`+hello+`}`)
			if at, granted := r.node.lines(t, 1)[0].At, time.Now().Add(nodeAhead); at.Before(freed.Add(nodeAhead)) || granted.Sub(at).Abs() > 100*time.Millisecond {
				t.Errorf("with the node's clock %v ahead, a call granted at %v is charged at %v", nodeAhead, granted, at)
			}
		})
	}
}

// namesServed reports whether the latest check lets the budgets of a model see the call, and the policies not.
func (n *node) namesServed(model string) (named bool) {
	n.with(func() {
		named = slices.ContainsFunc(n.lastCheck.Alternatives, func(p client.Part) bool { return p.Model == "" && slices.Contains(p.PriceAs, model) })
	})
	return named
}

func TestCheckNamesTheModelsThatHaveServedItsRoute(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 1000*dollar, nil)
		for i, step := range []struct {
			key, more    string
			served, want string
		}{
			{"acme", `"models":["advisor"],`, "advisor", ""},
			{"acme", "", "pro", ""}, // the request had chosen that fallback
			{"globex", "", "m", ""},
			{"acme", "", "opus", "pro"},
			{"acme", "", "opus", "pro opus"},
		} {
			r.follow(says(chatReply, step.served, ""))
			r.post(chatPath, `{"model":"m",`+step.more+hello+`}`, "Authorization", "Bearer "+step.key)
			got := slices.DeleteFunc([]string{"advisor", "pro", "opus"}, func(model string) bool { return !r.node.namesServed(model) })
			if strings.Join(got, " ") != step.want {
				t.Errorf("call %d names %v, want %q", i, got, step.want)
			}
		}
	})
}

func TestTheBudgetOfAServedModelWithoutAPriceRefusesItsDeployment(t *testing.T) {
	t.Parallel()
	for served, want := range map[string]int{"new": http.StatusForbidden, "opus": http.StatusOK} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(chatReply, served, ""))
			r.node.with(func() { r.node.dollars, r.node.dollarsOf = false, served })
			for i, want := range []int{http.StatusOK, want} {
				if status, _, body := r.post(chatPath, `{"model":"deployment","max_tokens":20,`+hello+`}`); status != want {
					t.Errorf("call %d, served by %s: %d %s, want %d", i, served, status, body, want)
				}
				r.node.lines(t, 1)
			}
		})
	}
}

func TestACallThatEndsEarlyIsChargedAsTheModelThatServes(t *testing.T) {
	t.Parallel()
	chunks := func(model string) script {
		return func(w http.ResponseWriter, q *http.Request, _ string) {
			for i := 0; i < 50 && q.Context().Err() == nil; i++ {
				if lasts(q, 100*time.Millisecond); model != "" {
					send(w, `{"id":"c","model":"`+model+`","choices":[{"delta":{"content":"Hi"}}]}`)
				}
			}
		}
	}
	for _, c := range []struct {
		name, named, want string
		crash, full       bool
	}{
		{"a disconnect before any output", "", "", false, false}, // the model that served last, which is the requested one
		{"the same under full holds", "", "pro", false, true},
		{"a crash before any output", "", "pro", true, false},
		{"a crash in the stream", "opus", "opus", true, false},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 100*dollar, says(chatReply, "pro", ""))
			r.post(chatPath, `{"model":"m",`+hello+`}`)
			if !c.crash { // which knows no prices
				r.follow(says(chatReply, "m", ""))
			}
			r.post(chatPath, `{"model":"m",`+hello+`}`)
			before := r.node.lines(t, 2)
			r.follow(chunks(c.named))
			r.node.with(func() { r.node.full = c.full })
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			q, _ := http.NewRequestWithContext(ctx, http.MethodPost, r.url+chatPath, strings.NewReader(`{"model":"m","stream":true,"reasoning_effort":"high",`+hello+`}`))
			q.Header.Set("Authorization", "Bearer acme")
			go func() {
				if a, err := r.http.Do(q); err == nil {
					io.Copy(io.Discard, a.Body)
					a.Body.Close()
				}
			}()
			if time.Sleep(3 * time.Second); c.crash {
				r.restart()
			} else {
				hangUp()
			}
			for _, e := range r.node.lines(t, 3) {
				if e.ID != before[0].ID && e.ID != before[1].ID && (e.ServedModel != c.want || !slices.Contains(e.PriceAs, cmp.Or(c.want, "m")) || e.Basis == client.BasisTold) {
					t.Errorf("%s: %+v, want an estimate for %s", c.name, e, c.want)
				}
			}
		})
	}
}

func TestDearerServedModelCannotPassAHardLimit(t *testing.T) {
	t.Parallel()
	for _, failover := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T, on network) {
			const budget, each = 10 * cent, 10*30_000 + 20*180_000
			r := newScripted(t, on, budget, func(w http.ResponseWriter, q *http.Request, _ string) {
				if strings.HasPrefix(q.URL.Path, "/busy") {
					w.WriteHeader(http.StatusTooManyRequests)
					return
				}
				fmt.Fprintf(w, chatReply, "pro", "")
			})
			if second := r.gateway.opts.Providers.(Fixed)[0]; failover {
				busy := Provider{ID: "busy", Kind: KindOpenAI, BaseURL: strings.Replace(second.BaseURL, "/v1", "/busy", 1), Priority: -1}
				r.open(t.TempDir(), Fixed{busy, second})
			}
			calls := 0
			for ; calls < 100; calls++ {
				r.node.lines(t, calls)
				r.gateway.opts.Providers.(Fixed)[0].Credential = fmt.Sprint(calls) // so the first provider is never paused
				if !succeeds(r.post(chatPath, `{"model":"m","max_tokens":20,`+hello+`}`)) {
					break
				}
			}
			if r.node.lines(t, calls); calls != budget/each {
				t.Errorf("failover %v: %d calls spend $%s of $0.10, want %d", failover, calls, client.Dollars(r.node.spent()), budget/each)
			}
		})
	}
}

func succeeds(status int, _ http.Header, _ string) bool { return status == http.StatusOK }

func TestFullHoldsRequireAPriceAndALimitOfHostedTools(t *testing.T) {
	t.Parallel()
	const search = `"tools":[{"type":"web_search_20250305","name":"web_search"`
	for _, c := range []struct {
		path, body string
		status     int
		held       int64
	}{
		{"/v1/messages", search + `}]`, 400, 0},
		{"/v1/messages", search + `,"max_uses":5}]`, 200, 5 * cent},
		{"/v1/messages", search + `,"max_uses":5},{"type":"web_search_20250305"}]`, 400, 0},
		{"/v1/messages", search + `,"max_uses":500}]`, 429, 0},
		{"/v1/messages", `"tools":[{"type":"advisor_20260301","model":"advisor","max_tokens":100}]`, 400, 0},
		{"/v1/messages", `"tools":[{"type":"advisor_20260301","model":"advisor","max_tokens":100,"max_uses":3}]`, 200, 3 * 100 * 40_000},
		{"/v1/responses", `"tools":[{"type":"web_search","max_uses":5}]`, 400, 0},
		{"/v1/responses", `"max_tool_calls":7,"tools":[{"type":"web_search"}]`, 200, 7 * cent},
		{"/v1/responses", `"max_tool_calls":7,"tools":[{"type":"x_search"}]`, 403, 0},
		{"/v1/responses", `"tools":[{"type":"function","name":"f"},{"type":"mcp"}]`, 200, 0},
		{chatPath, `"web_search_options":{}`, 200, cent},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(`{"id":"r","usage":{"input_tokens":1,"output_tokens":1}}`))
			r.node.with(func() { r.node.full = true })
			status, _, body := r.post(c.path, `{"model":"m","max_tokens":10,`+hello+`,`+c.body+`}`)
			remedy := map[string]string{"/v1/messages": "max_uses", "/v1/responses": "max_tool_calls"}[c.path]
			if r.node.lines(t, int(r.posts.Load())); status != c.status || r.node.peak() < c.held || status == 400 && !strings.Contains(body, remedy) {
				t.Errorf("%s: %d %s, with %d reserved; want %d and %d", c.body, status, body, r.node.peak(), c.status, c.held)
			}
		})
	}
}

// reasons answers after a silence, in which it makes 100 tokens a second.
func reasons(d time.Duration) script {
	return func(w http.ResponseWriter, q *http.Request, _ string) {
		if lasts(q, d) == d {
			send(w, fmt.Sprintf(`{"choices":[{"delta":{"content":"Hi"},"finish_reason":"stop"}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, int(d.Seconds()*100)), "[DONE]")
		}
	}
}

const reasoningCall = `{"model":"m","stream":true,"reasoning_effort":"high",` + hello + `}`

func TestAMinuteOfReasoningTakesAtMost15Extensions(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 100*dollar, reasons(time.Minute))
		r.post(chatPath, reasoningCall)
		e := r.node.lines(t, 1)[0]
		r.node.with(func() {
			t.Logf("%d extensions", r.node.extensions)
			if r.node.extensions > 15 || e.Basis != client.BasisTold || r.node.most < 6000*5000 {
				t.Errorf("%d extensions reserve %d for %+v", r.node.extensions, r.node.most, e)
			}
		})
	})
}

func TestLargeStepsEndNoStreamThatItsBudgetCovers(t *testing.T) {
	t.Parallel()
	for _, streams := range []int64{1, 10} {
		inVirtualTime(t, func(t *testing.T, on network) {
			const each = 40*125 + 200 // tokens: 40 s at the assumed pace, and a small step ahead
			r := newScripted(t, on, streams*each*5000, reasons(40*time.Second))
			var calls sync.WaitGroup
			for range streams {
				calls.Go(func() {
					if status, _, body := r.post(chatPath, reasoningCall); status != 200 || !strings.Contains(body, "[DONE]") {
						t.Errorf("one of %d streams gets %d %s", streams, status, body)
					}
				})
			}
			calls.Wait()
			r.node.lines(t, int(streams))
		})
	}
}

// writesAhead streams words at 100 a second, whether or not the gateway reads them. made counts them.
func writesAhead(words int64, made *atomic.Int64) script {
	return func(w http.ResponseWriter, q *http.Request, _ string) {
		events := make(chan string, words+2)
		go func() {
			defer close(events)
			for ; made.Load() < words; made.Add(1) {
				if lasts(q, 10*time.Millisecond); q.Context().Err() != nil {
					return
				}
				events <- `{"choices":[{"delta":{"content":" word"}}]}`
			}
			events <- fmt.Sprintf(`{"choices":[{"delta":{},"finish_reason":"stop"}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, words)
			events <- "[DONE]"
		}()
		for e := range events {
			send(w, e)
		}
	}
}

func TestAStreamThatAnOutageEndsIsChargedWhatArrivedMeanwhile(t *testing.T) {
	t.Parallel()
	for words, basis := range map[int64]string{300: client.BasisTold, 5000: client.BasisCounted} {
		inVirtualTime(t, func(t *testing.T, on network) {
			var made atomic.Int64
			r := newScripted(t, on, dollar, writesAhead(words, &made))
			time.AfterFunc(time.Second, func() { r.node.with(func() { r.node.away = true }) })
			_, _, body := r.post(chatPath, `{"model":"m","stream":true,`+hello+`}`)
			r.node.with(func() { r.node.away = false })
			e, shown := r.node.lines(t, 1)[0], int64(strings.Count(body, " word"))
			if charged := e.Usage["output_tokens"]; e.Basis != basis || made.Load() < 300 || charged < made.Load()-1 || charged > made.Load() || shown != charged {
				t.Errorf("the provider has made %d tokens, the client has %d, and the ledger %d, %s", made.Load(), shown, charged, e.Basis)
			}
			if strings.Contains(body, "[DONE]") != (basis == client.BasisTold) || strings.Contains(body, "could not decide") == (basis == client.BasisTold) {
				t.Errorf("of %d words, the stream ends with %s", words, body[len(body)-200:])
			}
			time.Sleep(time.Minute) // the growths that were under way end
		})
	}
}

func TestAStreamWhoseNodeHasCrashedIsReservedAnewAndChargedThere(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var made atomic.Int64
		r := newScripted(t, on, dollar, writesAhead(1000, &made))
		time.AfterFunc(time.Second, func() {
			r.node.with(func() { r.node.crashed = slices.Collect(maps.Keys(r.node.holds))[0] })
		})
		began := time.Now()
		_, _, body := r.post(chatPath, streamCall)
		time.Sleep(time.Minute)
		lines := r.node.lines(t, 2)
		slices.SortFunc(lines, func(a, b client.Event) int { return int(a.Usage["requests"] - b.Usage["requests"]) })
		cancel, e := lines[0], lines[1]
		r.node.with(func() {
			if cancel.Reservation != r.node.crashed || !maps.Equal(cancel.Usage, client.Usage{"requests": 0}) || r.node.checks[e.Reservation].OnExpiry.EventID != e.ID {
				t.Errorf("%+v does not leave the spare reservation as the only one that can expire", cancel)
			}
			held := r.node.checks[e.Reservation].Usage
			if !strings.Contains(body, "[DONE]") || e.Reservation == r.node.crashed || e.At.Sub(began) < time.Second || held["output_tokens"] < 1000 || held["input_tokens"] == 0 {
				t.Errorf("%+v settles a reservation of %v", e, held)
			}
		})
	})
}

func TestAGrowthThatItsSettlementOvertakesReservesNothingAnew(t *testing.T) {
	t.Parallel()
	overtaken := 0
	for tokens := 200; tokens < 260; tokens += 10 {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, writesAhead(int64(tokens), new(atomic.Int64)))
			r.node.with(func() { r.node.growthTakes = time.Second })
			r.post(chatPath, streamCall)
			r.node.lines(t, 1)
			var before int
			r.node.with(func() { before = r.node.extensions })
			time.Sleep(time.Minute)
			r.node.with(func() {
				if overtaken += r.node.extensions - before; len(r.node.checks) != 1 {
					t.Errorf("a stream of %d tokens has had %d reservations", tokens, len(r.node.checks))
				}
			})
		})
	}
	if overtaken == 0 {
		t.Error("no growth was overtaken")
	}
}

func TestReasoningThatALimitEndsIsChargedAtTheModelsPace(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var took atomic.Int64
		r := newScripted(t, on, 2000*perToken, func(_ http.ResponseWriter, q *http.Request, _ string) { took.Store(lasts(q, time.Hour).Milliseconds()) })
		r.post(chatPath, reasoningCall)
		charged := r.node.lines(t, 1)[0].Usage["output_tokens"]
		if synctest.Wait(); charged < took.Load()/10 || charged > took.Load()/10+10 {
			t.Errorf("%d tokens are charged for %d ms", charged, took.Load())
		}
	})
}

func TestSilenceIsNotChargedAsReasoningThatWasNotReserved(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, reasons(time.Minute))
		r.giveUp(chatPath, streamCall, 4*time.Second)
		if u := r.node.lines(t, 1)[0].Usage; u["output_tokens"] == 0 || u["reasoning_tokens"] != 0 {
			t.Error(u)
		}
	})
}

func TestTheBudgetOfAnyFallbackOrAdvisorWithoutAPriceRefusesTheCall(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		path, body, budgetOf string
		want                 int
	}{
		{chatPath, `"model":"new","models":["newer"]`, "newer", 403},
		{chatPath, `"model":"m","models":["new","newer"]`, "newer", 403},
		{"/v1/messages", `"model":"new","tools":[{"type":"advisor_20260301","model":"newer"}]`, "newer", 403},
		{chatPath, `"model":"new","models":["opus"]`, "opus", 200},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(chatReply, "m", ""))
			r.node.with(func() { r.node.dollars, r.node.dollarsOf = false, c.budgetOf })
			if status, _, body := r.post(c.path, `{"max_tokens":20,`+c.body+`,`+hello+`}`); status != c.want {
				t.Errorf("%s: %d %s, want %d", c.body, status, body, c.want)
			}
			r.node.lines(t, int(r.posts.Load()))
		})
	}
}

func TestACallThatOutrunsItsReservationInAnOutageEndsAndIsChargedForThatTime(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 2000*perToken, reasons(time.Hour))
		time.AfterFunc(time.Second, func() { r.node.with(func() { r.node.away = true }) })
		time.AfterFunc(35*time.Second, func() { r.node.with(func() { r.node.away = false }) })
		began := time.Now()
		status, _, _ := r.post(chatPath, `{"model":"m","reasoning_effort":"high",`+hello+`}`)
		made := time.Since(began).Milliseconds() / 10
		time.Sleep(time.Minute)
		if charged := r.node.lines(t, 1)[0].Usage["output_tokens"]; status != http.StatusServiceUnavailable || made > 2000 || charged < made-10 || charged > made+10 {
			t.Errorf("%d: %d tokens are charged for %d", status, charged, made)
		}
		time.Sleep(time.Minute) // the lost checks are released
	})
}

func TestACallWhoseIDIsTakenAsksOnceToReplaceThatLine(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, reasons(5*time.Second))
		r.node.with(func() { r.node.idsTaken = true })
		r.post(chatPath, reasoningCall)
		time.Sleep(time.Minute)
		r.node.with(func() {
			if sent := r.node.conflicts; len(sent) != 2 || sent[0].ID != sent[1].ID || sent[1].Metadata["bursar.supersedes"] != "held" || sent[1].Usage["output_tokens"] != 500 {
				t.Errorf("%+v", sent)
			}
		})
	})
}

func TestAStreamKeepsItsReservationThroughAnElection(t *testing.T) {
	t.Parallel()
	for begins := time.Second / 10; begins < 3*time.Second; begins += time.Second / 2 {
		for takes, kept := range map[time.Duration]bool{1800 * time.Millisecond: true, time.Hour: false} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newScripted(t, on, dollar, writesAhead(1000, new(atomic.Int64)))
				var first string
				time.AfterFunc(begins, func() {
					r.node.with(func() { r.node.elected, first = time.Now().Add(takes), slices.Collect(maps.Keys(r.node.holds))[0] })
				})
				_, h, body := r.post(chatPath, streamCall)
				time.Sleep(time.Minute)
				if e := r.node.line(h.Get(client.HeaderEvent)); e.Reservation == first != kept || !strings.Contains(body, "[DONE]") {
					t.Errorf("without a leader from %v for %v, %s is followed by %+v", begins, takes, first, e)
				}
			})
		}
	}
}

func TestReasoningIsChargedForTheElectionBeforeItsRefusal(t *testing.T) {
	t.Parallel()
	for begins := time.Second; begins < 4*time.Second; begins += time.Second / 4 {
		inVirtualTime(t, func(t *testing.T, on network) {
			var took atomic.Int64
			r := newScripted(t, on, 300*perToken, func(_ http.ResponseWriter, q *http.Request, _ string) { took.Store(lasts(q, time.Hour).Milliseconds()) })
			time.AfterFunc(begins, func() { r.node.with(func() { r.node.elected = time.Now().Add(1800 * time.Millisecond) }) })
			r.post(chatPath, reasoningCall)
			time.Sleep(time.Minute)
			if charged := r.node.lines(t, 1)[0].Usage["output_tokens"]; charged < took.Load()/10-1 || charged > took.Load()/8+1 {
				t.Errorf("without a leader from %v, %d tokens are charged for %d ms", begins, charged, took.Load())
			}
		})
	}
}

func TestAStreamDoesNotLeaveABudgetThatIsInDoubt(t *testing.T) {
	t.Parallel()
	for _, why := range []string{"timeout", "lease_unreachable"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, writesAhead(1000, new(atomic.Int64)))
			r.node.with(func() { r.node.undecided = why })
			_, _, body := r.post(chatPath, streamCall)
			time.Sleep(time.Minute)
			if lines := r.node.lines(t, 1); len(lines) != 1 || !strings.Contains(body, "could not decide") {
				t.Errorf("%s: %+v", why, lines)
			}
		})
	}
}

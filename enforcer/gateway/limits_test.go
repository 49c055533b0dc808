package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const (
	withAdvisor  = `{"model":"m","max_tokens":100,` + hello + `,"tools":[{"type":"advisor_20260301","name":"advisor","model":"advisor"}]`
	advisorReply = `{"id":"msg_1","model":"m","content":[{"type":"text","text":"Hi"}],"usage":{"input_tokens":50,"output_tokens":20,"iterations":[` +
		`{"type":"message","input_tokens":50,"output_tokens":20},{"type":"advisor_message","model":"advisor","input_tokens":1000,"output_tokens":20000}]}}`
	advisedCall = 50*1000 + 20*5000 + 1000*8000 + 20_000*40_000 // $0.80815
)

func TestAdvisorIsJudgedHeldAndCharged(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, blocks string
		budget       int64
		calls        int64
		code         string
	}{
		{"the policy refuses it", "advisor", 100 * dollar, 0, "model_blocked"},
		{"the budget has no room for one run", "", 5 * cent, 0, "budget_exhausted"},
		{"the budget has room for some", "", 5 * dollar, 6, "budget_exhausted"},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, c.budget, says(advisorReply))
			r.node.with(func() { r.node.blocks = c.blocks })
			status, h := http.StatusOK, http.Header{}
			for i := 0; status == http.StatusOK && i < 333; i++ {
				if status, h, _ = r.post("/v1/messages", withAdvisor+"}"); status == http.StatusOK && h.Get(client.HeaderCost) != "0.80815" {
					t.Errorf("%s: the cost is %q, want 0.80815", c.name, h.Get(client.HeaderCost))
				}
			}
			r.node.lines(t, int(c.calls))
			if got := r.node.spent(); r.posts.Load() != c.calls || got != c.calls*advisedCall || got > c.budget || h.Get(client.HeaderCode) != c.code {
				t.Errorf("%s: %d calls for $%s, then %s; want %d, then %s", c.name, r.posts.Load(), client.Dollars(got), h.Get(client.HeaderCode), c.calls, c.code)
			}
		})
	}
}

func TestStreamEndsWhenItsAdvisorRunsOnceTooOften(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 2*dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
			send(w, fmt.Sprintf(messageFrom, 50, 0, 0), messageText)
			for i := 0; i < 50 && q.Context().Err() == nil; i++ {
				send(w, `{"type":"content_block_start","content_block":{"type":"server_tool_use","name":"advisor"}}`)
				lasts(q, time.Second)
			}
		})
		time.AfterFunc(2500*time.Millisecond, func() {
			r.node.with(func() {
				if len(r.node.holds) != 1 { // another one could be of another period or tree, and counts as a call
					t.Errorf("three runs are reserved as %v", r.node.holds)
				}
			})
		})
		_, _, body := r.post("/v1/messages", withAdvisor+`,"stream":true}`)
		time.Sleep(5 * time.Second)
		// Three runs of 16,384 tokens hold $1.97. The fourth has begun when it is refused.
		if e := r.node.lines(t, 1)[0]; !strings.Contains(body, "The response ends here") || len(e.Parts) != 4 || len(e.Uncertain) == 0 {
			t.Errorf("%+v after …%s", e, body[max(0, len(body)-200):])
		}
	})
}

func TestHoldCoversTheDearestFallbackOfARequest(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 10*cent, says(chatReply, "opus", ""))
		for fallback, want := range map[string]int{"opus": 200, "pro": 429, "unknown": 403} { // 1,000 tokens: $0.025, $0.18, no price
			if status, _, body := r.post("/v1/chat/completions", `{"model":"m","max_tokens":1000,"models":["`+fallback+`"],`+hello+`}`); status != want {
				t.Errorf("%s: %d %s, want %d", fallback, status, body, want)
			}
		}
		if e := r.node.lines(t, 1)[0]; e.Model != "m" || e.ServedModel != "opus" || r.node.spent() != 10*5000+20*25_000 {
			t.Errorf("%+v for %d", e, r.node.spent())
		}
	})
}

const proReasons = `{"model":"pro","stream":true,"reasoning_effort":"high","max_tokens":60000,` + hello + `}`

// silentCalls make 60,000 tokens of reasoning in ten minutes: $10.80.
var silentCalls = []struct{ name, path, body, first string }{
	{"no byte arrives", "/v1/chat/completions", `{"model":"pro","stream":true,"reasoning_effort":"high","max_tokens":60000,` + hello + `}`, ""},
	{"reasoning is the model's default", "/v1/chat/completions", `{"model":"pro","stream":true,"max_tokens":60000,` + hello + `}`, `{"choices":[{"delta":{"role":"assistant"}}]}`},
	{"a reasoning item is open", "/v1/responses", `{"model":"pro","stream":true,"store":false,"max_output_tokens":60000,"input":"x"}`, `{"type":"response.output_item.added","item":{"type":"reasoning"}}`},
	{"thinking is omitted", "/v1/messages", `{"model":"pro","stream":true,"max_tokens":60000,` + hello + `}`, `{"type":"content_block_start","content_block":{"type":"thinking","thinking":""}}`},
	{"a summary has come", chatPath, proReasons, `{"choices":[{"delta":{"reasoning":"Hm"}}]}`},
	{"a summary has come unasked", chatPath, `{"model":"pro","stream":true,"max_tokens":60000,` + hello + `}`, `{"choices":[{"delta":{"reasoning_details":[{"text":"Hm"}]}}]}`},
	{"text has come", chatPath, proReasons, `{"choices":[{"delta":{"content":"Let me see."}}]}`},
	{"the first chunk has usage", chatPath, proReasons, `{"choices":[{"delta":{"role":"assistant"}}],"usage":{"prompt_tokens":8,"completion_tokens":0}}`},
	{"a summary has usage", chatPath, proReasons, `{"choices":[{"delta":{"reasoning":"Hm"}}],"usage":{"prompt_tokens":8,"completion_tokens":5}}`},
	{"the response comes in one piece", "/v1/chat/completions", `{"model":"pro","max_tokens":60000,` + hello + `}`, ""},
}

func TestHardLimitEndsSilentReasoning(t *testing.T) {
	t.Parallel()
	const budget, perSecond = 50 * cent, 100 * 180_000
	for _, c := range silentCalls {
		inVirtualTime(t, func(t *testing.T, on network) {
			var billed atomic.Int64
			r := newScripted(t, on, budget, func(w http.ResponseWriter, q *http.Request, _ string) {
				if c.first != "" {
					send(w, c.first)
				}
				billed.Store(lasts(q, 10*time.Minute).Milliseconds() * perSecond / 1000)
			})
			_, _, body := r.post(c.path, c.body)
			e := r.node.lines(t, 1)[0]
			synctest.Wait()
			due, charged := billed.Load(), r.node.spent()
			if !strings.Contains(body, "Monthly budget exceeded for team team-a") || due > budget || due < budget*2/3 || charged > budget || charged < due-perSecond || e.Basis != client.BasisCounted {
				t.Errorf("%s: $%s due and $%s charged (%s) of $0.50; the client gets %s", c.name, client.Dollars(due), client.Dollars(charged), e.Basis, body)
			}
		})
	}
}

func TestFullHoldsCoverStreams(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 10*cent, says(""))
		r.node.with(func() { r.node.full = true })
		for _, c := range silentCalls {
			if status, _, body := r.post(c.path, c.body); status != 429 || r.posts.Load() > 0 {
				t.Errorf("%s: %d %s", c.name, status, body)
			}
		}
		r.node.lines(t, 0)
	})
}

func TestFullHoldsCoverACacheWrite(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/v1/messages", "/v1/chat/completions"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(`{"error":{"message":"busy"}}`))
			r.node.with(func() { r.node.full = true })
			r.post(path, `{"model":"m","max_tokens":1,"cache_control":{"type":"ephemeral"},"messages":[{"role":"user","content":"`+strings.Repeat("a ", 10_000)+`"}]}`)
			if held := r.node.peak(); held < 10_000*1250 {
				t.Errorf("%s: %d are held for 10,000 tokens that cost 1,250 each to write", path, held)
			}
		})
	}
}

func TestFullHoldsCoverTheDearestCacheLifetime(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(`{"error":{"message":"busy"}}`))
		r.node.with(func() { r.node.full = true })
		r.post("/v1/messages", `{"model":"m","max_tokens":1,"system":[{"type":"text","text":"`+strings.Repeat("a ", 10_000)+
			`","cache_control":{"type":"ephemeral","ttl":"1h"}}],"cache_control":{"type":"ephemeral"},`+hello+`}`)
		if held := r.node.peak(); held < 10_000*2000 {
			t.Errorf("%d are held for 10,000 tokens that cost 2,000 each to write for an hour", held)
		}
	})
}

func TestStreamThatCannotBeStoppedIsReadToItsEnd(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ input, output, seconds int64 }{
		"more input than estimated":    {200_000, 500, 5},
		"more output than it may hold": {10, 60_000, 600},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 10*cent, func(w http.ResponseWriter, q *http.Request, _ string) {
				send(w, fmt.Sprintf(messageFrom, c.input, 0, 0))
				lasts(q, time.Duration(c.seconds)*time.Second)
				send(w, messageText, fmt.Sprintf(messageTo, c.output), messageStop)
			}, func(p *Provider) { p.OnHangup = OnHangupFinish })
			r.post("/v1/messages", `{"model":"m","stream":true,`+hello+`}`)
			if e, due := r.node.lines(t, 1)[0], c.input*1000+c.output*5000; e.Basis != client.BasisTold || r.node.spent() != due {
				t.Errorf("%s: %d of %d are charged: %+v", name, r.node.spent(), due, e)
			}
		})
	}
}

func TestAResponseInOnePieceThatCannotBeStoppedReservesItsOutputLimit(t *testing.T) {
	t.Parallel()
	const limit, calls, fit = 5000, 8, 2
	inVirtualTime(t, func(t *testing.T, on network) {
		const budget = (fit*limit + limit/2) * perToken
		r := newScripted(t, on, budget, func(w http.ResponseWriter, q *http.Request, _ string) {
			lasts(q, time.Second)
			fmt.Fprintf(w, `{"choices":[{"message":{"content":"Hi"}}],"usage":{"prompt_tokens":1,"completion_tokens":%d}}`, limit)
		}, func(p *Provider) { p.OnHangup = OnHangupFinish })
		var running sync.WaitGroup
		for range calls {
			running.Go(func() { r.post(chatPath, fmt.Sprintf(`{"model":"m","max_tokens":%d,%s}`, limit, hello)) })
		}
		running.Wait()
		if r.node.lines(t, fit); r.posts.Load() != fit || r.node.spent() > budget {
			t.Errorf("the provider got %d calls, want %d; %d of %d are spent", r.posts.Load(), fit, r.node.spent(), budget)
		}
	})
}

func TestATimeoutInFrontOfAProviderThatFinishesIsChargedTheUsualOutput(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status   int
		onHangup string
		charged  bool
	}{{408, OnHangupFinish, true}, {504, OnHangupFinish, true}, {524, OnHangupFinish, true}, {500, OnHangupFinish, false}, {504, OnHangupDrain, false}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r, _ := withSpare(t, on, failsWith(c.status, "Timeout"), func(p *Provider) { p.OnHangup = c.onHangup })
			var want []int64
			if c.charged {
				want = []int64{usualAtFirst}
			} else if c.status == 500 { // it is no timeout, so the spare provider serves the call
				want, c.status = []int64{20}, 200
			}
			status, _, body := r.post(messagesPath, messageCall)
			var got []int64
			for _, e := range r.node.lines(t, len(want)) {
				got = append(got, e.Usage["output_tokens"])
			}
			if status != c.status || !slices.Equal(got, want) {
				t.Errorf("%+v: %d %s; the lines have %v output tokens, want %v", c, status, body, got, want)
			}
		})
	}
}

func TestACallThatFailsOverToAProviderThatFinishesWaitsForItsOutputLimit(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 30_000*perToken, func(w http.ResponseWriter, q *http.Request, body string) {
			if lasts(q, time.Second); !strings.HasPrefix(q.URL.Path, "/spare") {
				failsWith(529, "Overloaded")(w, q, body)
				return
			}
			fmt.Fprint(w, `{"id":"msg_1","content":[{"type":"text","text":"Done."}],"usage":{"input_tokens":10,"output_tokens":20}}`)
		})
		first := r.gateway.opts.Providers.(Fixed)[1]
		r.open(t.TempDir(), Fixed{first, {ID: "spare", Kind: KindAnthropic, BaseURL: first.BaseURL + "/spare", Priority: 1, OnHangup: OnHangupFinish}})
		var running sync.WaitGroup
		for range 2 { // only one output limit fits at a time
			running.Go(func() {
				if status, _, body := r.post(messagesPath, messageCall); status != http.StatusOK {
					t.Errorf("%d %s", status, body)
				}
			})
		}
		running.Wait()
	})
}

// What a first call of two seconds reports decides the estimate of a second one that is left after a second.
func TestSilenceIsEstimatedByTheSpeedOfOneChoiceAtThatProvider(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, key      string
		own            bool
		output, before int64 // tokens and choices of the first call
		choices, want  int64
	}{
		{"a shared provider", "acme", false, 1000, 1, 1, 500},
		{"another account at a shared provider", "globex", false, 1000, 1, 1, 100},
		{"its own provider", "acme", true, 1000, 1, 1, 500},
		{"another account's own provider", "globex", true, 1000, 1, 1, 100},
		{"after many choices", "acme", false, 10_000, 10, 1, 500},
		{"with many choices", "acme", false, 1000, 1, 4, 2000},
		{"after a cached response", "acme", false, 100_000, 1, 1, 3000},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 1000*dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
				lasts(q, 2*time.Second)
				fmt.Fprintf(w, `{"choices":[{"message":{"content":"Hi"}}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, c.output)
			}, func(p *Provider) { p.Own = c.own })
			r.post("/v1/chat/completions", fmt.Sprintf(`{"model":"m","n":%d,%s}`, c.before, hello), "Authorization", "Bearer "+c.key)
			r.giveUp("/v1/chat/completions", fmt.Sprintf(`{"model":"m","n":%d,"stream":true,"reasoning_effort":"high",%s}`, c.choices, hello), time.Second)
			r.node.lines(t, 2)
			if got := (r.node.spent() - 10*1000 - c.output*5000) / 5000; got < c.want || got > c.want+5 { // its input costs a little, too
				t.Errorf("%s: %d tokens are charged, want %d", c.name, got, c.want)
			}
		})
	}
}

func TestLargeCallDoesNotGetOrdinaryOnesRefused(t *testing.T) {
	t.Parallel()
	for choices, output := range map[int]int64{1: 9_000_000_000, 100: 100_000} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 100_000*dollar, says(`{"choices":[{"message":{"content":"Hi"}}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, output))
			r.post("/v1/chat/completions", fmt.Sprintf(`{"model":"m","n":%d,%s}`, choices, hello))
			r.node.lines(t, 1)
			r.node.with(func() { r.node.limit = r.node.used + cent })
			r.follow(says(chatReply, "m", ""))
			if status, _, body := r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`); status != 200 {
				t.Errorf("after %d tokens in %d choices: %d %s", output, choices, status, body)
			}
		})
	}
}

func TestDisconnectBeforeTheFirstByteIsChargedAnEstimate(t *testing.T) {
	t.Parallel()
	const off, high = `"reasoning_effort":"none",`, `"reasoning_effort":"high",`
	for _, c := range []struct {
		reasoning string
		full      bool
		want      int64
	}{{off, false, 0}, {off, true, 200}, {"", true, 200}, {high, true, 300}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, func(_ http.ResponseWriter, q *http.Request, _ string) { lasts(q, time.Hour) })
			r.node.with(func() { r.node.full = c.full })
			r.giveUp("/v1/chat/completions", `{"model":"m","stream":true,`+c.reasoning+hello+`}`, 3*time.Second)
			if e := r.node.lines(t, 1)[0]; e.Usage["output_tokens"] != c.want || e.Usage["input_tokens"] == 0 || e.Basis != client.BasisCounted {
				t.Errorf("%+v after 3 s: %+v", c, e)
			}
		})
	}
}

func TestHoldIsForTheProviderThatIsTried(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var busy atomic.Bool
		r := newScripted(t, on, 2*cent, func(w http.ResponseWriter, q *http.Request, body string) {
			if busy.Load() && strings.Contains(body, `"model":"m"`) {
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			send(w, `{"choices":[{"delta":{"content":"Hi"},"finish_reason":"stop"}],"usage":{"prompt_tokens":10,"completion_tokens":20}}`, "[DONE]")
		})
		first := r.gateway.opts.Providers.(Fixed)[0]
		spare := Provider{ID: "spare", Kind: KindOpenAI, BaseURL: first.BaseURL, Priority: 1, OnHangup: OnHangupFinish, Aliases: map[string]string{"m": "opus"}}
		r.open(t.TempDir(), Fixed{first, spare})
		const call, atSpare = `{"model":"m","stream":true,` + hello + `}`, 16_384 * 25_000
		if status, _, body := r.post("/v1/chat/completions", call); status != 200 {
			t.Errorf("a spare provider that is not asked stands in the way: %d %s", status, body)
		}
		busy.Store(true)
		if status, h, _ := r.post("/v1/chat/completions", call); status != 429 || h.Get("X-Should-Retry") == "false" || r.posts.Load() != 2 {
			t.Errorf("without room for the spare one: %d, and %d calls", status, r.posts.Load())
		}
		r.node.with(func() { r.node.limit = dollar })
		status, h, _ := r.post("/v1/chat/completions", call)
		r.node.lines(t, 2)
		if e := r.node.line(h.Get(client.HeaderEvent)); status != 200 || e.Model != "opus" || r.node.peak() < atSpare {
			t.Errorf("%d %+v; at most %d were held, want %d", status, e, r.node.peak(), atSpare)
		}
	})
}

// agent is a conversation of 105,000 tokens, whose turns cost $0.065 while it is cached.
type agent struct {
	*scripted
	miss atomic.Bool
	long atomic.Bool // its responses have 900 tokens, not 40
}

const (
	agentTurn = 5*5000 + 103_000*500 + 2000*6250 + 40*25_000 // $0.065025
	agentMiss = 5*5000 + 105_000*6250 + 40*25_000            // $0.657275
)

func newAgent(t *testing.T, on network, budget int64) *agent {
	a := new(agent)
	a.scripted = newScripted(t, on, budget, func(w http.ResponseWriter, q *http.Request, _ string) {
		lasts(q, time.Second)
		if a.miss.Load() {
			send(w, fmt.Sprintf(messageFrom, 5, 0, 105_000))
		} else {
			send(w, fmt.Sprintf(messageFrom, 5, 103_000, 2000))
		}
		lasts(q, time.Second)
		tokens := 40
		for ; a.long.Load() && tokens < 900 && q.Context().Err() == nil; tokens++ {
			send(w, messageText)
			lasts(q, 10*time.Millisecond)
		}
		send(w, messageText, fmt.Sprintf(messageTo, tokens), messageStop)
	})
	return a
}

// turn sends the conversation with n exchanges after its long beginning.
func (a *agent) turn(n int, more ...string) int {
	status, _, _ := a.post("/v1/messages", `{"model":"opus","stream":true,"max_tokens":1000,"messages":[{"role":"user","content":"`+strings.Repeat("a ", 105_000)+`"}`+
		strings.Repeat(`,{"role":"assistant","content":"Done."},{"role":"user","content":"Go on."}`, n)+`],"cache_control":{"type":"ephemeral"}}`, more...)
	return status
}

func TestCachedConversationUsesItsBudget(t *testing.T) {
	t.Parallel()
	for full, turns := range map[bool]int{false: 30, true: 20} {
		inVirtualTime(t, func(t *testing.T, on network) {
			a := newAgent(t, on, 2*dollar)
			a.node.with(func() { a.node.full = full })
			n := 0
			for n < 40 && a.turn(n) == http.StatusOK {
				n++
			}
			a.node.lines(t, n)
			if spent := a.node.spent(); n != turns || spent != int64(n)*agentTurn {
				t.Errorf("full holds %t: %d turns for $%s of $2.00, want %d", full, n, client.Dollars(spent), turns)
			}
		})
	}
}

func TestAStreamThatWasReservedUncachedIsNotCutWhileItsCacheHolds(t *testing.T) {
	t.Parallel()
	for _, miss := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T, on network) {
			a := newAgent(t, on, 10*dollar)
			a.turn(0)
			a.turn(1)
			a.node.lines(t, 2)
			a.node.with(func() { a.node.limit = a.node.used + a.node.worst(a.node.lastCheck) + 200*25_000 })
			a.long.Store(true)
			a.miss.Store(miss)
			a.turn(2)
			e := a.node.lines(t, 3)[2]
			if whole := e.Usage["output_tokens"] == 900; whole == miss || a.node.lastCheck.Usage["cached_tokens"] > 0 {
				t.Errorf("miss %t: %v, after a reservation of %v", miss, e.Usage, a.node.lastCheck.Usage)
			}
		})
	}
}

func TestAStreamThatHasNotReportedAHitIsCutAtTheUncachedPrice(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var made atomic.Int64
		r := newScripted(t, on, 10*dollar, func(w http.ResponseWriter, q *http.Request, body string) {
			if strings.Contains(body, "stream") {
				writesAhead(5000, &made)(w, q, body)
			} else {
				says(`{"choices":[{"message":{"content":"Hi"}}],"usage":{"prompt_tokens":20000,"completion_tokens":1}}`)(w, q, body)
			}
		})
		prompt := `{"model":"opus","messages":[{"role":"user","content":"` + strings.Repeat("a ", 20_000) + `"}]`
		r.post(chatPath, prompt+`}`)
		r.node.lines(t, 1)
		r.node.with(func() { r.node.limit = r.node.used + 22_000*5000 + 1000*25_000 })
		if _, _, body := r.post(chatPath, prompt+`,"stream":true}`); made.Load() < 256 || made.Load() > 1500 {
			t.Errorf("%d tokens are made: …%s", made.Load(), body[max(0, len(body)-300):])
		}
	})
}

func TestACallWaitsForRunningOnesIfASessionCountsOnTheCache(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		a := newAgent(t, on, 10*dollar)
		a.turn(0)
		a.node.lines(t, 1)
		voice, _ := provider.ReadRealtime([]byte(`{"model":"gpt-realtime"}`), provider.Session{Audio: 40_000, SpeechBytes: 48_000, CachedAudio: 40_000})
		voice.Standing = "idle"
		a.node.with(func() { a.node.limit, a.node.holds["call"] = dollar, 50*cent })
		standing, err := a.gateway.transport.AdmitTo(t.Context(), voice, client.CheckRequest{Account: "acme"}, client.Route{Model: voice.Model})
		if err != nil || !standing.CountsOnCache() {
			t.Fatal(err)
		}
		defer standing.ReleaseNow()
		time.AfterFunc(2*time.Second, func() { a.node.with(func() { delete(a.node.holds, "call") }) })
		status, _, body := a.post("/v1/messages", `{"model":"opus","stream":true,"max_tokens":60,"messages":[{"role":"user","content":"`+strings.Repeat("a ", 105_000)+`"}],"cache_control":{"type":"ephemeral"}}`)
		if status != http.StatusOK || a.node.lastCheck.Usage["cached_tokens"] > 0 {
			t.Errorf("%d %s after a reservation of %v", status, body, a.node.lastCheck.Usage)
		}
	})
}

func TestKnownPrefixIsOfOneAccountAndExpires(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		a := newAgent(t, on, dollar)
		a.turn(0)
		a.node.with(func() { a.node.limit = 40 * cent })
		if own, other := a.turn(1), a.turn(1, "Authorization", "Bearer globex"); own != 200 || other != 429 {
			t.Errorf("its own account gets %d, another %d", own, other)
		}
		time.Sleep(5 * time.Minute)
		if status := a.turn(2); status != 429 {
			t.Errorf("after the cache's lifetime: %d", status)
		}
	})
}

func TestBudgetIsPassedByOneCacheMissAtMost(t *testing.T) {
	t.Parallel()
	for miss, want := range map[bool]int64{false: 4, true: 1} {
		inVirtualTime(t, func(t *testing.T, on network) {
			const budget = 40 * cent
			a := newAgent(t, on, dollar)
			a.turn(0)
			a.node.lines(t, 1)
			a.node.with(func() { a.node.limit = budget })
			a.miss.Store(miss)
			var all sync.WaitGroup
			for range 4 {
				all.Go(func() { a.turn(1) })
			}
			all.Wait()
			a.node.lines(t, 1+int(want))
			if made := a.posts.Load() - 1; made != want || a.node.spent() > budget+agentMiss {
				t.Errorf("miss %t: %d of 4 calls at once were made, want %d; $%s spent of $0.40", miss, made, want, client.Dollars(a.node.spent()))
			}
		})
	}
}

func TestTheCallsOfManyEndUsersMissTheCacheOneAtATime(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		a := newAgent(t, on, dollar)
		a.turn(0)
		a.node.lines(t, 1)
		a.node.with(func() { a.node.limit, a.node.perUser = 40*cent, true })
		a.miss.Store(true)
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() { a.turn(1) })
		}
		if all.Wait(); a.posts.Load() != 2 {
			t.Errorf("%d of 4 calls at once have missed the cache", a.posts.Load()-1)
		}
	})
}

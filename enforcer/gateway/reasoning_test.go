package gateway

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// withReasoning adds a token of reasoning to each usage in a response, in the forms of all APIs.
var withReasoning = strings.NewReplacer(`"usage":{`,
	`"usage":{"completion_tokens_details":{"reasoning_tokens":1},"output_tokens_details":{"reasoning_tokens":1,"thinking_tokens":1},`)

// holdsReasoning reports whether any reservation so far has had reasoning tokens.
func (n *node) holdsReasoning() (held bool) {
	n.with(func() {
		for _, c := range n.checks {
			held = held || slices.ContainsFunc(append(c.Parts, client.Part{Usage: c.Usage}), func(p client.Part) bool { return p.Usage["reasoning_tokens"] > 0 })
		}
	})
	return held
}

func TestAModelThatHasReasonedInTheBackgroundReservesReasoning(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 100*dollar, nil)
		for _, want := range []bool{false, true} {
			r.follow(says(queued))
			r.post("/v1/responses", inBackground)
			r.follow(says("%s", withReasoning.Replace(completed)))
			if time.Sleep(time.Minute); r.node.holdsReasoning() != want {
				t.Errorf("reasoning is reserved: %t", !want)
			}
		}
	})
}

func TestAModelThatHasReasonedInABatchReservesReasoning(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.rewrite(withReasoning)
		for _, want := range []bool{false, true} {
			r.submit("a")
			if r.node.holdsReasoning() != want {
				t.Errorf("reasoning is reserved: %t", !want)
			}
			r.mock.End()
			time.Sleep(2 * lastBatchLook)
		}
	})
}

func TestAnAdvisorReservesReasoning(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 100*dollar, says(advisorReply))
		if r.post("/v1/messages", withAdvisor+"}"); !r.node.holdsReasoning() {
			t.Error("it does not")
		}
	})
}

func TestReasoningThatCostsMoreThanTextIsReservedUnlessItIsOff(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]bool{
		`"model":"opus"`: true, `"model":"opus","reasoning_effort":"none"`: false, `"model":"m"`: false, `"model":"m","enable_thinking":true`: true,
		`"model":"m","reasoning":{"max_tokens":2000}`: true,
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(chatReply, "m", ""))
			r.node.with(func() { r.node.policy.Priced, r.node.policy.CostlyReasoning = true, strings.Contains(fields, "opus") })
			if status, _, body := r.post(chatPath, `{`+fields+`,`+hello+`}`); status != 200 || r.node.holdsReasoning() != want {
				t.Errorf("%s: %d %s; reasoning is reserved: %t", fields, status, body, r.node.holdsReasoning())
			}
		})
	}
}

func TestReasoningThatAStreamShowsIsReservedAndChargedAsSuch(t *testing.T) {
	t.Parallel()
	const text = `" the the the the"`
	for _, c := range []struct{ path, body, reasoning, text string }{
		{chatPath, streamCall, `{"choices":[{"delta":{"reasoning_content":` + text + `}}]}`, `{"choices":[{"delta":{"content":` + text + `,"reasoning_content":null}}]}`},
		{chatPath, streamCall, `{"choices":[{"delta":{"reasoning":` + text + `,"reasoning_details":[{"text":` + text + `}]}}]}`, `{"choices":[{"delta":{"content":` + text + `}}]}`},
		{"/v1/responses", `{"model":"m","stream":true,"store":false,"input":"x"}`, `{"type":"response.reasoning_text.delta","delta":` + text + `}`, `{"type":"response.output_text.delta","delta":` + text + `}`},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
				send(w, c.reasoning, c.reasoning, c.reasoning, c.text, c.text)
				lasts(q, time.Hour)
			})
			r.giveUp(c.path, c.body, time.Second/2)
			if u := r.node.lines(t, 1)[0].Usage; u["reasoning_tokens"] != 12 || u["output_tokens"] != 20 || !r.node.holdsReasoning() {
				t.Errorf("%s: %v; reasoning is reserved: %t", c.reasoning, u, r.node.holdsReasoning())
			}
		})
	}
}

func TestAHardLimitEndsReasoningThatTheOutputLimitDoesNotCover(t *testing.T) {
	t.Parallel()
	const budget, lesson = 3000, 500
	for _, c := range []struct {
		model, first string
		taught       int64
	}{
		{"grok-4", `{}`, 0},
		{"m", `{"model":"qwen-plus","choices":[{"delta":{"reasoning_content":"Hm"}}]}`, 0},
		{"m", `{}`, lesson},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, budget*perToken, says(`{"choices":[{}],"usage":{"prompt_tokens":1,"completion_tokens":%d,"completion_tokens_details":{"reasoning_tokens":400}}}`, lesson))
			call := `"model":"` + c.model + `","max_tokens":200,` + hello + `}`
			if c.taught > 0 {
				r.post(chatPath, `{`+call)
			}
			var made atomic.Int64
			r.follow(func(w http.ResponseWriter, q *http.Request, _ string) {
				send(w, c.first)
				made.Store(lasts(q, time.Minute).Milliseconds() / 10)
			})
			r.post(chatPath, `{"stream":true,`+call)
			var charged int64
			for _, e := range r.node.lines(t, int(r.posts.Load())) {
				charged += e.Usage["output_tokens"]
			}
			if synctest.Wait(); c.taught+made.Load() > charged || charged > budget {
				t.Errorf("%+v: %d more tokens are made, and %d charged in all", c, made.Load(), charged)
			}
		})
	}
}

func TestFullHoldsTrustAnOutputLimitUnlessAModelThatMayServeReasonsPastIt(t *testing.T) {
	t.Parallel()
	const tooMuch = `{"model":"opus","choices":[{}],"usage":{"prompt_tokens":1,"completion_tokens":90}}`
	for _, c := range []struct {
		earlier []script
		fields  string
		want    int
	}{
		{nil, `"model":"m"`, 200},
		{nil, `"model":"qwen3"`, 429},
		{nil, `"model":"qwen3","enable_thinking":false`, 200},
		{nil, `"model":"m","models":["grok-4"]`, 429},
		{[]script{says(chatReply, "grok-4", ""), says(chatReply, "m", "")}, `"model":"m"`, 429},
		{nil, `"model":"qwen3","chat_template_kwargs":{"enable_thinking":false}`, 429},
		{[]script{says(tooMuch)}, `"model":"opus"`, 429},
		{[]script{says(tooMuch)}, `"model":"m","reasoning_effort":"none"`, 429},
		{[]script{says(tooMuch)}, `"model":"m","thinking_budget":4096`, 429},
		{[]script{streams(`{"choices":[{"delta":{"content":"` + strings.Repeat(" the", 90) + `"}}]}`)}, `"model":"m"`, 429},
		{[]script{streams(`{"choices":[{"delta":{"reasoning_content":"` + strings.Repeat(" the", 90) + `"}}]}`)}, `"model":"m"`, 429},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 3000*perToken, nil)
			for _, earlier := range c.earlier {
				r.follow(earlier)
				r.post(chatPath, `{"model":"m","max_tokens":20,`+hello+`}`)
			}
			r.follow(says(chatReply, "m", ""))
			r.node.with(func() { r.node.full = true })
			if status, _, body := r.post(chatPath, `{"max_tokens":20,`+c.fields+`,`+hello+`}`); status != c.want {
				t.Errorf("%s after %d calls: %d %s", c.fields, len(c.earlier), status, body)
			}
		})
	}
}

// rewrite changes the provider's responses.
func (r *batchRig) rewrite(by *strings.Replacer) {
	r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
		got := httptest.NewRecorder()
		r.serve(got, q, body)
		maps.Copy(w.Header(), got.Header())
		w.Header().Del("Content-Length")
		w.WriteHeader(got.Code)
		io.WriteString(w, by.Replace(got.Body.String()))
	})
}

func TestAModelThatHasPassedItsOutputLimitInABatchReservesMore(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.node.with(func() { r.node.limit = 100 * dollar })
		r.rewrite(strings.NewReplacer(`"completion_tokens":`, `"completion_tokens":900`, `"output_tokens":`, `"output_tokens":900`))
		for _, want := range []bool{false, true} {
			r.submit("a")
			r.node.with(func() {
				var most int64
				for _, c := range r.node.checks {
					most = max(most, c.Usage["output_tokens"])
				}
				if most > 16_384 != want {
					t.Errorf("%d tokens are reserved; more than the limit is wanted: %t", most, want)
				}
			})
			r.mock.End()
			time.Sleep(2 * lastBatchLook)
		}
	})
}

func TestEachRequestOfABatchReservesReasoningByItsOwnSetting(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.node.with(func() { r.node.prices, r.node.limit = testPrices, 100*dollar })
		on := strings.Replace(r.entry("b", "m"), `"model"`, `"thinking":{"type":"adaptive"},"model"`, 1)
		off := strings.Replace(r.entry("a", "m"), `"model"`, `"thinking":{"type":"disabled"},"model"`, 1)
		if status, _, body := r.send(off, on); status != 200 || !r.node.holdsReasoning() {
			t.Errorf("%d %s, and no reasoning is reserved", status, body)
		}
		r.node.with(func() {
			for _, c := range r.node.checks {
				if reasoning := c.Usage["reasoning_tokens"]; reasoning > 0 && reasoning != c.Usage["output_tokens"] {
					t.Errorf("one reservation has both requests: %v", c.Usage)
				}
			}
		})
	})
}

func TestDeepSeekIsTrustedOnlyWithTheOlderNameOfTheOutputLimit(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]int{"max_tokens": 200, "max_completion_tokens": 429} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 500*perToken, says(chatReply, "deepseek", ""))
			if status, _, body := r.post(chatPath, `{"model":"deepseek","`+name+`":20,`+hello+`}`); status != want {
				t.Errorf("%s: %d %s", name, status, body)
			}
		})
	}
}

func TestCostlyReasoningOfAModelThatHasServedIsReserved(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(chatReply, "thinker", ""))
		for _, want := range []bool{false, true} {
			if status, _, body := r.post(chatPath, `{"model":"m",`+hello+`}`); status != 200 || r.node.holdsReasoning() != want {
				t.Errorf("%d %s; reasoning is reserved: %t", status, body, r.node.holdsReasoning())
			}
		}
	})
}

func TestAModelThatBillsNoReasoningReservesNone(t *testing.T) {
	t.Parallel()
	const usage = `{"choices":[{"finish_reason":"stop"}],"usage":{"prompt_tokens":1,"completion_tokens":900}}`
	for _, reply := range []script{says(usage), streams(`{"choices":[{"delta":{"content":"`+strings.Repeat(" the", 900)+`"}}]}`, usage)} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, reply)
			for range 2 {
				if status, _, body := r.post(chatPath, `{"model":"m","max_tokens":20,`+hello+`}`); status != 200 || r.node.holdsReasoning() {
					t.Errorf("%d %s; reasoning is reserved: %t", status, body, r.node.holdsReasoning())
				}
			}
		})
	}
}

func TestAHardLimitEndsAModelThatHasReasonedAlthoughThatIsOff(t *testing.T) {
	t.Parallel()
	const budget, lesson, call = 3000, 500, `"model":"m","reasoning_effort":"none",` + hello + `}`
	for _, first := range []string{`{}`, `{"choices":[{"delta":{"content":"Hm"}}]}`} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, budget*perToken, says(`{"choices":[{}],"usage":{"prompt_tokens":1,"completion_tokens":%d,"completion_tokens_details":{"reasoning_tokens":400}}}`, lesson))
			r.post(chatPath, `{`+call)
			var made atomic.Int64
			r.follow(func(w http.ResponseWriter, q *http.Request, _ string) {
				send(w, first)
				made.Store(lasts(q, time.Minute).Milliseconds() / 10)
			})
			r.post(chatPath, `{"stream":true,`+call)
			charged := r.node.lines(t, 2)[1].Usage["output_tokens"]
			if synctest.Wait(); made.Load() > charged || lesson+charged > budget {
				t.Errorf("after %s, %d tokens are made and %d charged", first, made.Load(), charged)
			}
		})
	}
}

func TestUnaskedReasoningGoesOnForAsLongAsItFits(t *testing.T) {
	t.Parallel()
	const limit = 250 // less than a first call reserves as text
	for tokens, finishes := range map[int]bool{20: true, 1000: false} {
		inVirtualTime(t, func(t *testing.T, on network) {
			var made atomic.Int64
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
				for i := 0; i < tokens && q.Context().Err() == nil; i++ {
					made.Add(1)
					send(w, `{"choices":[{"delta":{"reasoning_content":" the"}}]}`)
					lasts(q, 10*time.Millisecond)
				}
				send(w, `{"choices":[{"finish_reason":"stop"}]}`, "[DONE]")
			})
			r.node.with(func() { r.node.reasoningLimit = limit })
			_, _, body := r.post(chatPath, streamCall)
			charged := r.node.lines(t, 1)[0].Usage["reasoning_tokens"]
			if synctest.Wait(); strings.Contains(body, `"stop"`) != finishes || charged < made.Load() || charged > limit {
				t.Errorf("of %d tokens, %d are made and %d charged", tokens, made.Load(), charged)
			}
		})
	}
}

func TestTheWorstCaseIsCostlyReasoningEvenIfThatIsOff(t *testing.T) {
	t.Parallel()
	const off = `"thinking":{"type":"disabled"},"model"`
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(chatReply, "m", ""))
		r.node.with(func() { r.node.full, r.node.policy.Priced, r.node.policy.CostlyReasoning = true, true, true })
		if status, _, body := r.post(chatPath, `{`+off+`:"m","max_tokens":20,`+hello+`}`); status != 200 || !r.node.holdsReasoning() {
			t.Errorf("%d %s, and no reasoning is reserved", status, body)
		}
	})
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.node.with(func() { r.node.prices, r.node.limit, r.node.policy.CostlyReasoning = testPrices, 100*dollar, true })
		turnedOff := func(id string) string { return strings.Replace(r.entry(id, "m"), `"model"`, off, 1) }
		if status, _, body := r.send(turnedOff("a"), turnedOff("b"), r.entry("c", "m")); status != 200 {
			t.Errorf("%d %s", status, body)
		}
		r.node.with(func() {
			for _, c := range r.node.checks {
				if c.Usage["reasoning_tokens"] != c.Usage["output_tokens"] {
					t.Errorf("a batch reserves %v", c.Usage)
				}
			}
		})
	})
}

func TestFullHoldsChargeTheSilenceOfACallThatIsNotExpectedToReason(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{``, `"reasoning_effort":"none",`} {
		for _, first := range []string{`{}`, `{"choices":[{"delta":{"content":"Hm"}}]}`} {
			inVirtualTime(t, func(t *testing.T, on network) {
				const plain = 6
				r, call := newScripted(t, on, dollar, says(chatReply, "m", "")), setting+`"model":"m","max_tokens":2000,`+hello+`}`
				r.node.with(func() { r.node.full = true })
				for range plain {
					r.post(chatPath, `{`+call)
				}
				r.follow(func(w http.ResponseWriter, q *http.Request, _ string) {
					send(w, first)
					lasts(q, time.Hour)
				})
				r.giveUp(chatPath, `{"stream":true,`+call, 10*time.Second)
				if charged := r.node.lines(t, plain+1)[plain].Usage["output_tokens"]; charged < 875 || charged > 925 {
					t.Errorf("%s %s: %d tokens are charged, want those of all seconds but the first", setting, first, charged)
				}
			})
		}
	}
}

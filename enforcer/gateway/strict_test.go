package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// limited is a rig under a strict policy, whose provider makes a share of each output limit.
type limited struct {
	*scripted
	mu     sync.Mutex
	limits []int64 // that the provider got
}

func newLimited(t *testing.T, on network, tokens int64, percent int64, takes time.Duration, change ...func(*Provider)) *limited {
	r := new(limited)
	r.scripted = newScripted(t, on, tokens*perToken, func(w http.ResponseWriter, q *http.Request, body string) {
		var asked struct {
			Old int64 `json:"max_tokens"`
			New int64 `json:"max_completion_tokens"`
		}
		if err := json.Unmarshal([]byte(body), &asked); err != nil {
			t.Error(err)
		}
		limit := max(asked.Old, asked.New)
		r.mu.Lock()
		r.limits = append(r.limits, limit)
		r.mu.Unlock()
		lasts(q, takes)
		if made := limit * percent / 100; q.URL.Path == messagesPath {
			fmt.Fprintf(w, `{"id":"msg_1","type":"message","content":[{"type":"text","text":"Hi"}],"stop_reason":"max_tokens","usage":{"input_tokens":10,"output_tokens":%d}}`, made)
		} else {
			fmt.Fprintf(w, `{"id":"c","choices":[{"message":{"content":"Hi"},"finish_reason":"length"}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, made)
		}
	}, change...)
	r.node.with(func() { r.node.strict = true })
	return r
}

func TestAStrictCallGetsTheOutputLimitThatItsBudgetCanPay(t *testing.T) {
	t.Parallel()
	const input = 10 // in output tokens, at most
	for _, c := range []struct {
		name, path, fields string
		budget, want       int64
		header             bool
	}{
		{"a limit that fits", chatPath, `"max_tokens":64000,`, 100_000, 64_000, false},
		{"a fair part", chatPath, `"max_tokens":64000,`, 18_000, 17_192, true},
		{"the rest of the money", chatPath, `"max_completion_tokens":64000,`, 5000, 5000, true},
		{"less than a call usually reserves", messagesPath, `"max_tokens":64000,`, 100, 100, true},
		{"the model's maximum", chatPath, ``, 100_000, 64_000, true},
		{"two choices", chatPath, `"max_tokens":64000,"n":2,`, 5000, 2500, true},
		{"less than the budget for thinking", messagesPath, `"max_tokens":64000,"thinking":{"type":"enabled","budget_tokens":6000},`, 5000, 0, false},
		{"less than any response", chatPath, `"max_tokens":64000,`, 10, 0, false},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newLimited(t, on, c.budget, 100, 0)
			status, h, body := r.post(c.path, `{"model":"m",`+c.fields+hello+`}`)
			if c.want == 0 {
				if status != 429 || len(r.limits) > 0 {
					t.Errorf("%s: %d %s; the provider got %v", c.name, status, body, r.limits)
				}
				return
			}
			if status != 200 || r.limits[0] > c.want || r.limits[0] < c.want-2*input {
				t.Fatalf("%s: %d %s; the provider got %v, want %d", c.name, status, body, r.limits, c.want)
			}
			want := ""
			if c.header {
				want = strconv.FormatInt(r.limits[0], 10)
			}
			e := r.node.lines(t, 1)[0]
			if reached := e.Metadata["bursar.output_limit_reached"]; h.Get(client.HeaderOutputLimit) != want || reached != want && c.name != "two choices" {
				t.Errorf("%s: the header is %q and the line has %v, want %q", c.name, h.Get(client.HeaderOutputLimit), e.Metadata, want)
			}
		})
	}
}

func TestParallelStrictCallsThatAskForMuchAndUseLittleAllSucceed(t *testing.T) {
	t.Parallel()
	const calls, budget = 8, 200_000 // $5 at $25 a million
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, budget, 1, 20*time.Second)
		var running sync.WaitGroup
		for range calls {
			running.Go(func() {
				if status, _, body := r.post(chatPath, `{"model":"m","max_tokens":64000,`+hello+`}`); status != 200 {
					t.Errorf("%d %s", status, body)
				}
			})
		}
		running.Wait()
		for _, limit := range r.limits {
			if limit < 16_384 || r.node.peak() > budget*perToken {
				t.Errorf("the limits are %v, and the peak is %d tokens", r.limits, r.node.peak()/perToken)
			}
		}
	})
}

func TestATranslatedStrictCallIsLimitedAtItsProvider(t *testing.T) {
	t.Parallel()
	for _, fields := range []string{``, `"max_tokens":64000,`} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newLimited(t, on, 3000, 100, 0, func(p *Provider) {
				if p.Translate = p.Kind == KindAnthropic; !p.Translate {
					p.Models = []string{"other"}
				}
			})
			status, h, body := r.post(chatPath, `{"model":"m",`+fields+hello+`}`)
			if status != 200 || h.Get(client.HeaderTranslated) == "" || r.limits[0] > 3000 || h.Get(client.HeaderOutputLimit) != fmt.Sprint(r.limits[0]) || !strings.Contains(body, `"length"`) {
				t.Errorf("%d %v %s; the provider got %v", status, h, body, r.limits)
			}
		})
	}
}

func TestAStrictCallThatFailsOverIsLimitedAgain(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, _ := withSpare(t, on, failsWith(529, "Overloaded"), nil)
		r.node.with(func() { r.node.strict, r.node.limit = true, 3000*perToken })
		status, h, body := r.post(messagesPath, messageCall)
		if limit, _ := strconv.Atoi(h.Get(client.HeaderOutputLimit)); status != 200 || limit < 2900 || limit > 3000 || len(r.node.lines(t, 1)) != 1 {
			t.Errorf("%d %v %s", status, h, body)
		}
	})
}

func TestAStrictStreamThatReasonsUpToItsLimitIsEndedByItsProvider(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, 500, 0, 0)
		r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
			var asked struct {
				Limit int `json:"max_tokens"`
			}
			json.Unmarshal([]byte(body), &asked)
			for range asked.Limit {
				send(w, `{"choices":[{"delta":{"reasoning_content":" the"}}]}`)
				lasts(q, 20*time.Millisecond)
			}
			send(w, fmt.Sprintf(`{"choices":[{"delta":{},"finish_reason":"length"}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, asked.Limit), "[DONE]")
		})
		if _, _, body := r.post(chatPath, streamCall); !strings.Contains(body, `"length"`) || r.node.lines(t, 1)[0].Basis != client.BasisTold {
			t.Errorf("it ends with %s", body[max(0, len(body)-300):])
		}
	})
}

func TestAStrictCallGetsALimitForItsHostedTools(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]int64{``: 10, `"max_tool_calls":3,`: 3} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newLimited(t, on, 100_000, 0, 0)
			r.node.with(func() { r.node.policy.Priced, r.node.policy.AllowUnpriced = true, true })
			var sent struct {
				Uses int64 `json:"max_tool_calls"`
			}
			r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
				json.Unmarshal([]byte(body), &sent)
				says("%s", completed)(w, q, body)
			})
			status, _, body := r.post("/v1/responses", `{"model":"m",`+fields+`"input":"Hi","tools":[{"type":"web_search"}]}`)
			e := r.node.lines(t, 1)[0]
			r.node.with(func() {
				if reserved := r.node.checks[e.Reservation].Usage["search_queries"]; status != 200 || sent.Uses != want || reserved != want {
					t.Errorf("%d %s; %d uses are sent and %d reserved, want %d", status, body, sent.Uses, reserved, want)
				}
			})
		})
	}
}

func TestAnAddedLimitLeavesRoomForThePrompt(t *testing.T) {
	t.Parallel()
	const prompt = 10
	for _, c := range []struct {
		name, fields  string
		window        int64
		status, sends int
	}{
		{"the model's maximum is its context window", ``, 64_000, 200, 2},
		{"the server has a smaller window", ``, 20_000, 200, 4},
		{"only a small limit fits", ``, 300, 200, 8},
		{"no limit fits", ``, 5, 400, 10},
		{"the client's own limit", `"max_tokens":64000,`, 64_000, 400, 1},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newLimited(t, on, 100_000, 0, 0)
			r.follow(func(w http.ResponseWriter, _ *http.Request, body string) {
				var asked struct {
					Limit int64 `json:"max_tokens"`
				}
				json.Unmarshal([]byte(body), &asked)
				if r.limits = append(r.limits, asked.Limit); prompt+asked.Limit > c.window {
					w.WriteHeader(http.StatusBadRequest)
					fmt.Fprintf(w, `{"error":{"message":"The context is too short for %d in the completion."}}`, asked.Limit)
					return
				}
				fmt.Fprint(w, `{"id":"c","choices":[{"message":{"content":"Hi"},"finish_reason":"stop"}]}`)
			})
			status, h, body := r.post(chatPath, `{"model":"m",`+c.fields+hello+`}`)
			if status != c.status || len(r.limits) != c.sends {
				t.Fatalf("%s: %d %s; the provider got %v", c.name, status, body, r.limits)
			}
			if last := r.limits[c.sends-1]; status == 200 {
				if charged := r.node.lines(t, 1)[0].Usage["output_tokens"]; h.Get(client.HeaderOutputLimit) != fmt.Sprint(last) || charged != last {
					t.Errorf("%s: the provider got %v, the client %v, and %d tokens are charged", c.name, r.limits, h, charged)
				}
			}
		})
	}
}

func TestACallerCannotClaimAnOverrunAndIsNotRefusedForTrying(t *testing.T) {
	t.Parallel()
	r, _ := http.NewRequest(http.MethodPost, chatPath, nil)
	r.Header.Set(headerMetadata, "bursar_overrun=mine,"+client.MetadataOverrun+"=input usd=1 tokens=1")
	if m, err := metadata(r); err != nil || len(m) != 1 || m["bursar_overrun"] != "mine" {
		t.Error(m, err)
	}
}

// picky makes the provider reject what rejects has a status for, and returns the limits that it gets, each with its name.
func (r *limited) picky(rejects func(name string, limit, prompt int64) (int, string)) *[]string {
	var got []string
	r.follow(func(w http.ResponseWriter, _ *http.Request, body string) {
		var fields map[string]json.RawMessage
		json.Unmarshal([]byte(body), &fields)
		name := "max_tokens"
		if fields[name] == nil {
			name = "max_completion_tokens"
		}
		limit, _ := strconv.ParseInt(string(fields[name]), 10, 64)
		got = append(got, fmt.Sprint(name, "=", limit))
		if status, message := rejects(name, limit, int64(len(fields["messages"])/5)); status != 0 {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"error":{"message":%q}}`, message)
			return
		}
		fmt.Fprintf(w, chatReply, "m", "")
	})
	return &got
}

func TestAnAddedLimitIsFittedToItsProviderAndRemembered(t *testing.T) {
	t.Parallel()
	when := func(rejected bool, status int, format string, a ...any) (int, string) {
		if !rejected {
			return 0, ""
		}
		return status, fmt.Sprintf(format, a...)
	}
	for name, c := range map[string]struct {
		rejects       func(name string, limit, prompt int64) (int, string)
		first, second string // what the provider gets of two calls
	}{
		"Groq's tokens a minute": {func(_ string, limit, prompt int64) (int, string) {
			return when(limit+prompt > 8000, 413, "Request too large on tokens per minute (TPM): Limit 8000, Requested %d, please reduce your message size", limit+prompt)
		}, "max_tokens=64000 max_tokens=7993", "max_tokens=79"},
		"the rest of this minute": {func(_ string, limit, prompt int64) (int, string) {
			return when(limit+prompt > 30_000, 429, "Rate limit reached on tokens per minute (TPM): Limit 70000, Used 40000, Requested ~%d.", limit+prompt)
		}, "max_tokens=64000", "max_tokens=64000"},
		"OpenRouter's credit": {func(_ string, limit, _ int64) (int, string) {
			return when(limit > 900, 402, "This request requires more credits, or fewer max_tokens. You requested up to %d tokens, but can only afford 900.", limit)
		}, "max_tokens=64000 max_tokens=900", "max_tokens=64000 max_tokens=900"},
		"OpenAI's maximum": {func(_ string, limit, _ int64) (int, string) {
			return when(limit > 4096, 400, "max_tokens is too large: %d. This model supports at most 4096 completion tokens, whereas you provided %[1]d.", limit)
		}, "max_tokens=64000 max_tokens=4096", "max_tokens=4096"},
		"Groq's maximum": {func(name string, limit, _ int64) (int, string) {
			return when(limit > 16_384, 400, "`%s` must be less than or equal to `16384`", name)
		}, "max_tokens=64000 max_tokens=16384", "max_tokens=16384"},
		"vLLM's window": {func(_ string, limit, prompt int64) (int, string) {
			return when(limit+prompt > 4096, 400, "'max_tokens' or 'max_completion_tokens' is too large: %d. This model's maximum context length is 4096 tokens", limit)
		}, "max_tokens=64000 max_tokens=40", "max_tokens=40"},
		"the other name": {func(name string, _, _ int64) (int, string) {
			return when(name == "max_tokens", 400, "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead.")
		}, "max_tokens=64000 max_completion_tokens=64000", "max_completion_tokens=64000"},
		"neither name": {func(name string, _, _ int64) (int, string) {
			return 400, "Unrecognized request argument supplied: " + name
		}, "max_tokens=64000 max_completion_tokens=64000", "max_tokens=64000 max_completion_tokens=64000"},
		"a model that has run": {func(name string, _, _ int64) (int, string) {
			return 400, "Could not finish the message because max_tokens or model output limit was reached. Please try again with higher max_tokens."
		}, "max_tokens=64000", "max_tokens=64000"},
		"another fault, with a copy of the request": {func(name string, limit, _ int64) (int, string) {
			return 400, fmt.Sprintf("[{'type': 'value_error', 'loc': ('body',), 'msg': 'Value error, `tools` must be set.', 'input': {'model': 'm', '%s': %d}}]", name, limit)
		}, "max_tokens=64000", "max_tokens=64000"},
		"another fault, with a copy in JSON": {func(name string, limit, _ int64) (int, string) {
			return 422, fmt.Sprintf(`[{"type":"missing","loc":["body","tools"],"input":{"%s":%d}}]`, name, limit)
		}, "max_tokens=64000", "max_tokens=64000"},
		"a body that is too large": {func(string, int64, int64) (int, string) { return 413, "Request Entity Too Large" }, "max_tokens=64000", "max_tokens=64000"},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newLimited(t, on, 1_000_000, 0, 0)
			got := r.picky(c.rejects)
			for _, want := range []string{c.first, c.second} {
				r.post(chatPath, `{"model":"m",`+hello+`}`)
				// A limit beside an estimated prompt is given by its first digits.
				if sent := strings.Join(*got, " "); !strings.HasPrefix(sent, want) || len(sent) > len(want)+2 {
					t.Errorf("%s: the provider got %s, want %s", name, sent, want)
				}
				*got = nil
			}
		})
	}
}

func TestALongPromptDoesNotShortenLaterResponses(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		const window = 20_000
		r := newLimited(t, on, 1_000_000, 0, 0)
		r.picky(func(_ string, limit, prompt int64) (int, string) {
			if limit+prompt > window {
				return 400, "max_tokens is too large"
			}
			return 0, ""
		})
		r.post(chatPath, `{"model":"m","messages":[{"role":"user","content":"`+strings.Repeat("word ", window-600)+`"}]}`)
		status, h, _ := r.post(chatPath, `{"model":"m",`+hello+`}`)
		if limit, _ := strconv.Atoi(h.Get(client.HeaderOutputLimit)); status != 200 || limit < window/2 {
			t.Errorf("a short prompt gets %d, with the limit %d", status, limit)
		}
	})
}

func TestTheLimitOfAWholeResponseDoesNotShortenStreams(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, 1_000_000, 0, 0)
		r.picky(func(_ string, limit, _ int64) (int, string) {
			if limit > 4096 {
				return 400, "Requests with max_tokens > 4096 must have stream=true"
			}
			return 0, ""
		})
		if status, _, body := r.post(chatPath, `{"model":"m",`+hello+`}`); status != 200 {
			t.Fatal(status, body)
		}
		got := r.picky(func(string, int64, int64) (int, string) { return 0, "" })
		if r.post(chatPath, `{"model":"m","stream":true,`+hello+`}`); fmt.Sprint(*got) != "[max_tokens=64000]" {
			t.Errorf("the provider got %v", *got)
		}
	})
}

func TestAStrictCallThatHasRunToItsLimitIsCharged(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, 5000, 0, 0)
		r.picky(func(string, int64, int64) (int, string) {
			return 400, "max completion tokens reached before generating a valid document"
		})
		status, h, _ := r.post(chatPath, `{"model":"m","max_tokens":3000,`+hello+`}`)
		if e := r.node.lines(t, 1)[0]; status != 400 || h.Get(client.HeaderEvent) != e.ID || e.Usage["output_tokens"] != 3000 || len(e.Uncertain) == 0 {
			t.Errorf("%d: %+v", status, e)
		}
	})
}

func TestAStrictPolicyNeverRaisesALimitOfZero(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		path   string
		budget int64
		status int
	}{
		{messagesPath, 100, 200},
		{chatPath, 100_000, 200},
		{chatPath, 5000, 429}, // the server may take 0 for no limit
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newLimited(t, on, c.budget, 0, 0)
			status, h, body := r.post(c.path, `{"model":"m","max_tokens":0,`+hello+`}`)
			if status != c.status || h.Get(client.HeaderOutputLimit) != "" || status == 200 && r.limits[0] != 0 {
				t.Errorf("%+v: %d %s; the provider got %v", c, status, body, r.limits)
			}
		})
	}
}

func TestAStrictCallCannotHideALimitInCapitals(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, 100_000, 0, 0)
		for _, c := range []struct{ path, fields, fix string }{
			{chatPath, `"MAX_TOKENS":900000,` + hello, "max_tokens"},
			{chatPath, `"max_completion_tokens":20,"Max_tokens":900000,` + hello, "max_tokens"},
			{"/v1/responses", `"input":"x","tools":[{"type":"web_search"}],"MAX_TOOL_CALLS":900`, "max_tool_calls"},
		} {
			status, _, body := r.post(c.path, `{"model":"m",`+c.fields+`}`)
			if status != 400 || !strings.Contains(body, c.fix) || len(r.limits) > 0 {
				t.Errorf("%s: %d %s; the provider got %v", c.fields, status, body, r.limits)
			}
		}
		// No server reads these as the limit, and the refused calls have left the whole budget.
		status, _, body := r.post(chatPath, `{"model":"m","max_tokens":99000,"maxTokens":5,"metadata":{"MAX_TOKENS":"5"},`+hello+`}`)
		if status != 200 || fmt.Sprint(r.limits) != "[99000]" {
			t.Errorf("%d %s; the provider got %v", status, body, r.limits)
		}
	})
}

func TestTheLimitsNameNeedsNoTranslation(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, 100_000, 0, 0, func(p *Provider) {
			if p.Quirks = map[string]string{"output_limit_field": "max_completion_tokens"}; p.Validate() != nil {
				t.Error(p.Validate())
			}
		})
		got := r.picky(func(string, int64, int64) (int, string) { return 0, "" })
		if r.post(chatPath, `{"model":"m",`+hello+`}`); fmt.Sprint(*got) != "[max_completion_tokens=64000]" {
			t.Errorf("the provider got %v", *got)
		}
	})
}

package gateway

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func TestAHostedToolsResultIsNotCountedAsOutput(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"advisor_tool_result", "mcp_tool_result"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
				send(w, messageText, `{"type":"content_block_start","content_block":{"type":"`+kind+`","content":{"text":"`+strings.Repeat(" word", 2000)+`"}}}`)
			})
			r.giveUp(messagesPath, messageStream, time.Second)
			if e := r.node.lines(t, 1)[0]; e.Usage["output_tokens"] > 10 {
				t.Errorf("%s: %v", kind, e.Usage)
			}
		})
	}
}

func TestInterimUsageIsNotTheBillOfAStreamThatItsProviderFinishes(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, _ := withSpare(t, on, func(w http.ResponseWriter, q *http.Request, _ string) {
			send(w, `{"choices":[{"delta":{"content":"Hi"}}],"usage":{"prompt_tokens":10,"completion_tokens":1,"cost_in_usd_ticks":1000}}`)
			lasts(q, time.Hour)
		}, func(p *Provider) { p.Kind, p.OnHangup = KindOpenAI, OnHangupFinish })
		r.node.with(func() { r.node.policy.Priced = true })
		time.AfterFunc(time.Second, r.gateway.transport.Interrupt)
		r.post(chatPath, `{"max_tokens":500,`+streamCall[1:])
		if e := r.node.lines(t, 1)[0]; e.Basis != client.BasisCounted || e.Usage["output_tokens"] != usualAtFirst || e.Usage["usd"] != 100+(usualAtFirst-1)*perToken || !slices.Contains(e.Uncertain, "response.cut") {
			t.Errorf("%+v", e)
		}
	})
}

func TestACrashKeepsTheTierThatAStreamStatesOrElseTheLastOne(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ last, stated string }{{"default", "priority"}, {"priority", "auto"}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(`{"model":"m","service_tier":%q,"choices":[{"message":{"content":"Hi"}}],"usage":{"prompt_tokens":10,"completion_tokens":1}}`, c.last))
			r.post(chatPath, `{"model":"m",`+hello+`}`)
			r.node.lines(t, 1)
			dir, crashed := r.gateway.opts.Dir, t.TempDir()
			r.follow(func(w http.ResponseWriter, q *http.Request, _ string) {
				send(w, `{"model":"m","service_tier":"`+c.stated+`","choices":[{"delta":{"content":"Hi"}}]}`)
				lasts(q, 1200*time.Millisecond)
				if err := os.CopyFS(crashed, os.DirFS(dir)); err != nil {
					t.Error(err)
				}
			})
			r.giveUp(chatPath, streamCall, 2*time.Second)
			r.node.lines(t, 2)
			r.node = newNode(t, on, 0)
			r.open(crashed, r.gateway.opts.Providers)
			if e := r.node.lines(t, 1)[0]; e.ServiceTier != "priority" {
				t.Errorf("%+v: %+v", c, e)
			}
		})
	}
}

func TestAStreamWhoseChoicesHaveFinishedIsChargedItsUsageWithoutItsLastEvent(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, _ := withSpare(t, on, streams(
			`{"choices":[{"delta":{"content":"Hi"},"finish_reason":"stop"}]}`,
			`{"choices":[{"delta":{},"finish_reason":null}],"usage":{"prompt_tokens":10,"completion_tokens":5}}`,
		), func(p *Provider) { p.Kind, p.OnHangup = KindOpenAI, OnHangupFinish })
		r.node.with(func() { r.node.full = true })
		r.giveUp(chatPath, `{"max_tokens":500,`+streamCall[1:], time.Second)
		if e := r.node.lines(t, 1)[0]; e.Basis != client.BasisTold || e.Usage["output_tokens"] != 5 {
			t.Errorf("%+v", e)
		}
	})
}

func TestAHardLimitEndsAStreamThatSeemsToEndWithEachPiece(t *testing.T) {
	t.Parallel()
	const usage, budget = `"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, 1000
	const chatText, blockText = `{"choices":[{"delta":{"content":" the the the the the"}`, `{"type":"content_block_delta","delta":{"text":" the the the the the"}}`
	for _, c := range []struct{ path, body, first, each string }{
		{chatPath, streamCall, "{}", chatText + `}]}|{"choices":[],` + usage},
		{chatPath, streamCall, "{}", chatText + `,"finish_reason":"stop"}],` + usage},
		{messagesPath, messageStream, `{"type":"message_start","message":{"usage":{"input_tokens":10}}}`, blockText + `|{"type":"message_delta","delta":{"stop_reason":null},"usage":{"output_tokens":%d}}`},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			var made atomic.Int64
			r := newScripted(t, on, budget*perToken, func(w http.ResponseWriter, q *http.Request, _ string) {
				for send(w, c.first); made.Load() < 2*budget && lasts(q, time.Second/10) == time.Second/10; {
					send(w, strings.ReplaceAll(fmt.Sprintf(c.each, made.Add(5)), "|", "\n\ndata: "))
				}
			})
			r.post(c.path, c.body)
			charged := r.node.lines(t, 1)[0].Usage["output_tokens"]
			if synctest.Wait(); made.Load() > budget || charged != made.Load() {
				t.Errorf("%s: %d tokens are made and %d charged, of %d", c.each, made.Load(), charged, budget)
			}
		})
	}
}

func TestSlowTextAfterReasoningIsNotChargedByTime(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
			send(w, `{"choices":[{"delta":{"reasoning":" the"}}]}`)
			for range 100 {
				send(w, `{"choices":[{"delta":{"content":" the"}}]}`)
				lasts(q, 400*time.Millisecond)
			}
			send(w, "[DONE]")
		})
		r.post(chatPath, reasoningCall)
		if u := r.node.lines(t, 1)[0].Usage; u["output_tokens"] != 101 {
			t.Error(u)
		}
	})
}

func TestTheUsageOfOneChoiceIsNotTheBillOfSeveral(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"null", `"stop"`} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
				for i, tokens := range []int{10, 30} {
					send(w, fmt.Sprintf(`{"choices":[{"index":%d,"delta":{"content":%q},"finish_reason":%s}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`,
						i, strings.Repeat(" the", tokens), reason, tokens))
				}
				lasts(q, time.Hour)
			})
			r.giveUp(chatPath, `{"n":2,`+streamCall[1:], time.Second)
			if u := r.node.lines(t, 1)[0].Usage; u["output_tokens"] != 40 {
				t.Errorf("finish_reason %s: %v", reason, u)
			}
		})
	}
}

func TestEachPieceOfAStreamThatIsCutOffIsCharged(t *testing.T) {
	t.Parallel()
	for delta, each := range map[string]int64{
		`"tool_calls":[{"custom":{"input":" the the"}}]`: 2,
		`"tool_calls":[{"new":{"source":" the"}}]`:       1,
		`"content":"\n"`: 1,
		`"content":" "`:  1,
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, streams(slices.Repeat([]string{`{"choices":[{"delta":{` + delta + `}}]}`}, 100)...))
			r.giveUp(chatPath, streamCall, time.Second)
			if u := r.node.lines(t, 1)[0].Usage; u["output_tokens"] != 100*each {
				t.Errorf("%s: %v", delta, u)
			}
		})
	}
}

func TestSearchesKeepTheirReservationWhenRoomIsShort(t *testing.T) {
	t.Parallel()
	const (
		brought = 250_000
		search  = `{"model":"m","max_tokens":99,"tools":[{"type":"web_search_20250305","name":"web_search"}],` + hello + `}`
		found   = `{"content":[{}],"usage":{"input_tokens":%d,"output_tokens":9,"server_tool_use":{"web_search_requests":5}}}`
	)
	// A budget that cannot cover one search admits one, since its tool may not run.
	for room, want := range map[int64]int{1_150_000: 4, 300_000: 1, 200_000: 1, 30_000: 1} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newRigOn(t, on, brought+room, demo.Options{}, nil)
			url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				lasts(q, 4*time.Second)
				fmt.Fprintf(w, found, brought)
			}))
			r.open(t.TempDir(), Fixed{{ID: "claude", Kind: KindAnthropic, BaseURL: url}})
			r.post(messagesPath, search)
			r.node.lines(t, 1)
			var burst sync.WaitGroup
			for range 10 {
				burst.Go(func() { r.post(messagesPath, search) })
			}
			burst.Wait()
			if served := len(r.node.lines(t, 1)) - 1; served != want {
				t.Errorf("%d tokens have admitted %d searches, want %d", room, served, want)
			}
		})
	}
}

func TestTheUsualInputOfSearchesRefusesNoCallForGood(t *testing.T) {
	t.Parallel()
	const (
		usual  = 250_000
		calls  = 4
		search = `{"model":"m","max_tokens":99,"tools":[{"type":"web_search_20250305","name":"web_search"}],` + hello + `}`
		found  = `{"content":[{}],"usage":{"input_tokens":%d,"output_tokens":9,"server_tool_use":{"web_search_requests":5}}}`
	)
	// The guess, or its half, fits before the first call of the burst has ended, and not afterwards.
	for _, c := range []struct{ room, brought, served int64 }{
		{260_000, 15_000, calls},
		{140_000, 15_000, calls},
		{300_000, usual, 1},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newRigOn(t, on, usual+c.room, demo.Options{}, nil)
			var brought, served atomic.Int64
			url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				lasts(q, 2*time.Second)
				fmt.Fprintf(w, found, brought.Load())
			}))
			r.open(t.TempDir(), Fixed{{ID: "claude", Kind: KindAnthropic, BaseURL: url}})
			brought.Store(usual)
			r.post(messagesPath, search)
			r.node.lines(t, 1)

			brought.Store(c.brought)
			var burst sync.WaitGroup
			for range calls {
				burst.Go(func() {
					status, header, body := r.post(messagesPath, search)
					isFinal := header.Get("X-Should-Retry") == "false" || header.Get("Retry-After") == ""
					if status == http.StatusOK {
						served.Add(1)
					} else if isFinal {
						t.Errorf("%+v: a search is refused for good: %d %s", c, status, body)
					}
				})
			}
			burst.Wait()
			if got := served.Load(); got != c.served {
				t.Errorf("%+v: %d searches were served", c, got)
			}
		})
	}
}

package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
)

const (
	messagesPath  = "/v1/messages"
	messageCall   = `{"model":"m","max_tokens":20000,` + hello + `}`
	messageStream = `{"model":"m","max_tokens":20000,"stream":true,` + hello + `}`
	overloaded    = `{"type":"error","error":{"type":"overloaded_error","message":"Overloaded"}}`
)

// withSpare returns a rig whose first provider follows a script and counts its calls. Its spare one works.
func withSpare(t *testing.T, on network, s script, change func(*Provider)) (*scripted, *atomic.Int64) {
	asked := new(atomic.Int64)
	r := newScripted(t, on, 100*dollar, func(w http.ResponseWriter, q *http.Request, body string) {
		switch {
		case !strings.HasPrefix(q.URL.Path, "/spare"):
			asked.Add(1)
			s(w, q, body)
		case strings.Contains(body, `"stream":true`):
			send(w, fmt.Sprintf(messageFrom, 10, 0, 0), messageText, fmt.Sprintf(messageTo, 20), messageStop)
		default:
			fmt.Fprint(w, `{"id":"msg_1","content":[{"type":"text","text":"Done."}],"usage":{"input_tokens":10,"output_tokens":20}}`)
		}
	})
	first := r.gateway.opts.Providers.(Fixed)[1]
	if change != nil {
		change(&first)
	}
	r.open(t.TempDir(), Fixed{first, {ID: "spare", Kind: KindAnthropic, BaseURL: first.BaseURL + "/spare", Priority: 1}})
	return r, asked
}

func streams(events ...string) script {
	return func(w http.ResponseWriter, _ *http.Request, _ string) { send(w, events...) }
}

func failsWith(status int, message string) script {
	return func(w http.ResponseWriter, _ *http.Request, _ string) {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"type":"error","error":{"type":"invalid_request_error","message":%q}}`, message)
	}
}

func hangs(_ http.ResponseWriter, q *http.Request, _ string) { lasts(q, 24*time.Hour) }

func TestAProviderThatFailsUnbilledIsReplacedAndPaused(t *testing.T) {
	t.Parallel()
	const calls = 8
	opened := fmt.Sprintf(messageFrom, 90_000, 0, 0)
	for _, c := range []struct {
		name, body    string
		first         script
		served, asked int // of the calls, by the spare provider and at the first
		lines         int
	}{
		{"an error as the first event", messageStream, streams(overloaded), calls, routing.PauseAfter, calls},
		{"an error after the start", messageStream, streams(opened, `{"type":"ping"}`, overloaded), calls, routing.PauseAfter, calls},
		{"an empty stream", messageStream, streams(), calls, routing.PauseAfter, calls},
		{"an empty body", messageStream, says(""), calls, routing.PauseAfter, calls},
		{"an end after the start", messageStream, streams(opened), calls, routing.PauseAfter, calls},
		{"an end after output", messageStream, streams(opened, messageText), calls - routing.PauseAfter, routing.PauseAfter, calls},
		{"an error with status 200", messageCall, says(overloaded), calls, routing.PauseAfter, calls},
		{"empty credit", messageCall, failsWith(400, "Your credit balance is too low to access the Anthropic API."), calls, routing.PauseAfter, calls},
		{"payment required", messageCall, failsWith(402, "Pay."), calls, routing.PauseAfter, calls},
		{"a server error", messageCall, failsWith(500, "Broken."), calls, routing.PauseAfter, calls},
		{"a bad gateway", messageStream, failsWith(502, "Broken."), calls, routing.PauseAfter, calls},
		{"a rejected credential", messageCall, failsWith(401, "Who?"), calls, routing.PauseAfter, calls},
		{"a missing model", messageCall, failsWith(404, "No such model."), calls, calls, calls},
		{"a timeout, which may be billed", messageCall, failsWith(504, "Late."), calls - routing.PauseAfter, routing.PauseAfter, calls - routing.PauseAfter},
		{"an error after output", messageStream, streams(opened, strings.Replace(messageText, "Done.", "Half", 1), overloaded), calls - routing.PauseAfter, routing.PauseAfter, calls},
		{"an error after a long silence", messageStream, func(w http.ResponseWriter, q *http.Request, _ string) {
			send(w, opened)
			lasts(q, 5*time.Second)
			send(w, overloaded)
		}, calls - routing.PauseAfter, routing.PauseAfter, calls - routing.PauseAfter},
		{"a wrong request", messageCall, failsWith(400, "Unknown field: Your credit balance is too low"), 0, calls, 0},
		{"a wrong request, told in the stream", messageStream, streams(`{"type":"error","error":{"type":"invalid_request_error"}}`), 0, calls, 0},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r, asked := withSpare(t, on, c.first, nil)
			served := 0
			for range calls {
				if _, _, body := r.post(messagesPath, c.body); strings.Contains(body, "Done.") && !strings.Contains(body, "error") && !strings.Contains(body, "90000") {
					served++
				}
			}
			if lines := r.node.lines(t, c.lines); served != c.served || asked.Load() != int64(c.asked) || len(lines) != c.lines {
				t.Errorf("%s: the spare provider serves %d calls, the first gets %d, and %d are charged; want %d, %d and %d", c.name, served, asked.Load(), len(lines), c.served, c.asked, c.lines)
			}
		})
	}
}

func TestAWithheldStreamArrivesWhole(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		events := []string{fmt.Sprintf(messageFrom, 10, 0, 0), `{"type":"ping"}`, messageText, fmt.Sprintf(messageTo, 20), messageStop}
		for _, pause := range []time.Duration{0, 1500 * time.Millisecond, time.Minute} {
			r, _ := withSpare(t, on, func(w http.ResponseWriter, q *http.Request, _ string) {
				for _, e := range events {
					send(w, e)
					lasts(q, pause)
				}
			}, nil)
			_, _, body := r.post(messagesPath, messageStream)
			if pause > defaultPings.every {
				body = strings.ReplaceAll(body, messagesPing, "")
			}
			if e := r.node.lines(t, 1)[0]; body != "data: "+strings.Join(events, "\n\ndata: ")+"\n\n" || e.Basis != client.BasisTold {
				t.Errorf("with pauses of %v: %s, charged as %+v", pause, body, e)
			}
		}
	})
}

func TestASilentProviderFailsAtItsFirstByteTimeout(t *testing.T) {
	t.Parallel()
	onlyHeader := func(w http.ResponseWriter, q *http.Request, body string) { send(w); hangs(w, q, body) }
	for _, c := range []struct {
		body      string
		first     script
		timeoutMS int64
		want      time.Duration
	}{
		{messageCall, hangs, 3000, 3 * time.Second},
		{messageStream, hangs, 3000, 3 * time.Second},
		{messageStream, onlyHeader, 3000, 3 * time.Second},
		{messageStream, hangs, 0, headersWithin},
		{messageStream, onlyHeader, 0, 15 * time.Minute},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r, _ := withSpare(t, on, c.first, func(p *Provider) { p.FirstByteTimeoutMS = c.timeoutMS })
			began := time.Now()
			status, _, body := r.post(messagesPath, c.body)
			took, lines := time.Since(began), r.node.lines(t, 2)
			silent := lines[slices.IndexFunc(lines, func(e client.Event) bool { return e.Metadata["provider"] == "claude" })]
			if status != 200 || !strings.Contains(body, "Done.") || took != c.want || !slices.Contains(silent.Uncertain, "usage.estimated") || silent.Usage["output_tokens"] > int64(took.Seconds()*100) {
				t.Errorf("%d after %v, want 200 after %v; the silent attempt is charged %+v", status, took, c.want, silent)
			}

			r.open(t.TempDir(), r.gateway.opts.Providers.(Fixed)[:1])
			status, _, body = r.post(messagesPath, c.body)
			hasFailed := status == 502
			if c.want > defaultPings.first {
				hasFailed = status == 200 && strings.Contains(body, commentPing+"event: error\n")
			}
			if !hasFailed || !strings.Contains(body, "did not respond in time") {
				t.Errorf("without a spare provider: %d %s", status, body)
			}
		})
	}
}

func TestAHungProviderIsWaitedForBrieflyOnceTheClientHasLeft(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		body, onHangup string
		first          string
		want           time.Duration
	}{
		{messageCall, OnHangupCancel, "", abandonedSilence},
		{messageCall, OnHangupDrain, "", drainedSilence},
		{messageStream, OnHangupDrain, messageText, drainedSilence},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			waited := make(chan time.Duration, 1)
			r, _ := withSpare(t, on, func(w http.ResponseWriter, q *http.Request, _ string) {
				if c.first != "" {
					send(w, c.first)
				}
				waited <- lasts(q, 24*time.Hour)
			}, func(p *Provider) { p.OnHangup = c.onHangup })
			r.giveUp(messagesPath, c.body, 2*time.Second)
			took, e := <-waited, r.node.lines(t, 1)[0]
			if took != 2*time.Second+c.want || r.posts.Load() != 1 || !slices.Contains(e.Uncertain, "usage.estimated") {
				t.Errorf("%s, %s: %d requests, the first for %v, charged as %+v", c.body, c.onHangup, r.posts.Load(), took, e)
			}
		})
	}
}

func TestOnlyUnderFullHoldsACallThatIsGivenUpIsChargedWhatMayBeBilledUnseen(t *testing.T) {
	t.Parallel()
	const call = `{"model":"m","max_tokens":50000,"messages":[{"role":"user","content":[{"type":"text","text":"Hello","cache_control":{"type":"ephemeral"}}]}]}`
	for _, c := range []struct {
		onHangup        string
		full, allOutput bool
	}{{OnHangupDrain, false, false}, {OnHangupDrain, true, true}, {OnHangupFinish, false, false}, {OnHangupFinish, true, true}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r, _ := withSpare(t, on, func(_ http.ResponseWriter, q *http.Request, _ string) { lasts(q, 24*time.Hour) }, func(p *Provider) { p.OnHangup = c.onHangup })
			r.node.with(func() { r.node.full = c.full })
			r.giveUp(messagesPath, call, 2*time.Second)
			time.Sleep(drainedSilence)
			if used := r.node.lines(t, 1)[0].Usage; (used["output_tokens"] == 50_000) != c.allOutput || (used["cache_creation_tokens"] == used["input_tokens"]) != c.full {
				t.Errorf("%+v: %v", c, used)
			}
		})
	}
}

func TestAnEstimateIsBoundedByItsOwnAccountsCallsAndByTime(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		teacher, effort string
		silence         time.Duration
		most            int64
	}{
		{"globex", "high", time.Second, 110},
		{"acme", "none", time.Second, 10},
		{"acme", "high", time.Second, 135}, // and not its usual 20,000
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 1000*dollar, says(`{"choices":[{"message":{"content":"Hi"}}],"usage":{"prompt_tokens":10,"completion_tokens":20500,"completion_tokens_details":{"reasoning_tokens":20000}}}`))
			const lessons = 25
			for range lessons {
				r.post(chatPath, `{"model":"m","reasoning_effort":"high",`+hello+`}`, "Authorization", "Bearer "+c.teacher)
			}
			r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
				lasts(q, c.silence)
				send(w, `{"choices":[{"delta":{"content":"Hi there"}}]}`)
				hangs(w, q, body)
			})
			r.giveUp(chatPath, `{"model":"m","stream":true,"reasoning_effort":"`+c.effort+`",`+hello+`}`, time.Minute)
			lines := r.node.lines(t, lessons+1)
			if e := lines[slices.IndexFunc(lines, func(e client.Event) bool { return e.Basis == client.BasisCounted })]; e.Usage["output_tokens"] > c.most || !slices.Contains(e.Uncertain, "usage.estimated") {
				t.Errorf("%+v: %v, marked %v", c, e.Usage, e.Uncertain)
			}
		})
	}
}

func TestAzureIsChargedThePromptOfErrorsThatItBills(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind, code    string
		status, lines int
	}{
		{KindAzure, "content_filter", 400, 1},
		{KindAzure, "Timeout", 408, 1},
		{KindAzure, "invalid_value", 400, 0},
		{KindOpenAI, "content_filter", 400, 0},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			reply := fmt.Sprintf(`{"error":{"code":%q}}`, c.code)
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
				w.WriteHeader(c.status)
				fmt.Fprint(w, reply)
			}, func(p *Provider) { p.Kind = c.kind })
			status, _, body := r.post(chatPath, `{"model":"m",`+hello+`}`)
			lines := r.node.lines(t, c.lines)
			if status != c.status || body != reply || len(lines) != c.lines {
				t.Fatalf("%+v: %d %s, and %+v", c, status, body, lines)
			}
			for _, e := range lines {
				if e.Usage["input_tokens"] == 0 || e.Usage["output_tokens"] != 0 || !slices.Contains(e.Uncertain, "response.error") {
					t.Errorf("%+v is charged %+v", c, e)
				}
			}
		})
	}
}

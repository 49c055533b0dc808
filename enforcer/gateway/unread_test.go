package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

const (
	streamCall = `{"model":"m","stream":true,` + hello + `}`
	perToken   = 5000 // nano-dollars of m's output
)

// endsAtItsLimit checks a stream of words that a budget of so many tokens has ended.
func (r *scripted) endsAtItsLimit(body string, made, budget int64) {
	r.Helper()
	charged := r.node.lines(r.T, 1)[0].Usage["output_tokens"]
	if made > budget || made < budget*9/10 || charged < made-1 || charged > made {
		r.Errorf("the provider has made %d tokens of %d, and the ledger has %d", made, budget, charged)
	}
	if shown := int64(strings.Count(body, " word")); shown != charged || !strings.Contains(body, "budget exceeded") {
		r.Errorf("the client has %d of %d words, and then %s", shown, charged, body[max(0, len(body)-200):])
	}
}

func TestAHardLimitEndsAStreamDuringAScan(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var made atomic.Int64
		r := newScripted(t, on, 1500*perToken, writesAhead(5000, &made))
		r.guard(client.Guardrail{Type: "http", Scan: "responses"}, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			time.Sleep(4 * time.Second)
			fmt.Fprint(w, `{"action":"NONE"}`)
		}))
		_, _, body := r.post(chatPath, streamCall)
		r.endsAtItsLimit(body, made.Load(), 1500)
	})
}

func TestAHardLimitEndsAStreamThatItsClientDoesNotRead(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var made atomic.Int64
		r := newScripted(t, on, 2500*perToken, writesAhead(5000, &made))
		q, _ := http.NewRequest(http.MethodPost, r.url+chatPath, strings.NewReader(streamCall))
		q.Header.Set("Authorization", "Bearer acme")
		resp, err := r.http.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		time.Sleep(writeWait - time.Second)
		body, _ := io.ReadAll(resp.Body)
		r.endsAtItsLimit(string(body), made.Load(), 2500)
		if time.Sleep(time.Second); r.gateway.bodies.Used() != 0 {
			t.Errorf("%d bytes are still counted", r.gateway.bodies.Used())
		}
	})
}

// writes streams a piece of text every 30 ms, until it has billed so many tokens, each for a piece.
func writes(piece string, each, tokens int64, billed *atomic.Int64) script {
	return func(w http.ResponseWriter, q *http.Request, _ string) {
		for billed.Store(0); billed.Load() < tokens; billed.Add(each) {
			if lasts(q, 30*time.Millisecond); q.Context().Err() != nil {
				return
			}
			send(w, `{"choices":[{"delta":{"content":"`+piece+`"}}]}`)
		}
		send(w, fmt.Sprintf(`{"choices":[{"delta":{},"finish_reason":"stop"}],"usage":{"prompt_tokens":10,"completion_tokens":%d}}`, tokens), "[DONE]")
	}
}

func TestAStreamIsCountedAsItsModelHasCountedEarlierOnes(t *testing.T) {
	t.Parallel()
	const budget, first = 1800, 300
	inVirtualTime(t, func(t *testing.T, on network) {
		var billed atomic.Int64
		r := newScripted(t, on, budget*perToken, writes(" word word", 3, first, &billed))
		r.post(chatPath, streamCall)
		r.follow(writes(" word word", 3, 6000, &billed))
		r.post(chatPath, streamCall)
		charged := r.node.lines(t, 2)[1].Usage["output_tokens"]
		if made := billed.Load(); first+made > budget || first+made < budget*9/10 || charged < made-3 || charged > made+3 {
			t.Errorf("the provider has made %d tokens of %d, and the ledger has %d", made, budget-first, charged)
		}
	})
}

func TestALearnedRatioCountsNothingBeyondTheOutputLimit(t *testing.T) {
	t.Parallel()
	const limited = `{"model":"m","stream":true,"max_tokens":1000,` + hello + `}`
	inVirtualTime(t, func(t *testing.T, on network) {
		var billed atomic.Int64
		r := newScripted(t, on, 1320*perToken, writes(" word word", 3, 300, &billed))
		r.post(chatPath, streamCall)
		r.follow(writes(" word word", 2, 1000, &billed))
		if _, _, body := r.post(chatPath, limited); !strings.Contains(body, "[DONE]") {
			t.Errorf("it ends after %d tokens", billed.Load())
		}
		r.node.with(func() { r.node.limit = dollar })
		r.giveUp(chatPath, limited, 14*time.Second)
		if charged := r.node.lines(t, 3)[2].Usage["output_tokens"]; charged < billed.Load() || charged > 1000 {
			t.Errorf("the provider has made %d tokens, and the ledger has %d", billed.Load(), charged)
		}
	})
}

func TestUnusualTextEndsAtItsLimit(t *testing.T) {
	t.Parallel()
	const budget = 800
	for _, piece := range []string{" እንደምን", "gattacaggctt", "🦔🪼"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			var billed atomic.Int64
			each := count("m", strings.Repeat(piece, 100)) / 100
			r := newScripted(t, on, budget*perToken, writes(piece, each, 6000, &billed))
			r.post(chatPath, streamCall)
			if charged := r.node.lines(t, 1)[0].Usage["output_tokens"]; billed.Load() > budget || charged > budget || charged < budget*3/4 {
				t.Errorf("%s: the provider has made %d tokens, and the ledger has %d", piece, billed.Load(), charged)
			}
		})
	}
}

func TestAStreamThatEndsEarlyIsChargedItsPrediction(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var billed atomic.Int64
		r := newScripted(t, on, 2000*perToken, writes(" word word", 2, 6000, &billed))
		r.post(chatPath, fmt.Sprintf(`{"model":"m","stream":true,"prediction":{"type":"content","content":%q},%s}`, strings.Repeat(" word", 1200), hello))
		if charged := r.node.lines(t, 1)[0].Usage["output_tokens"]; charged < billed.Load()+1200 || charged > 2000 {
			t.Errorf("%d tokens have shown, and the ledger has %d", billed.Load(), charged)
		}
	})
}

func TestAPredictionIsReservedAsOutput(t *testing.T) {
	t.Parallel()
	for _, stream := range []bool{false, true} {
		for budget, want := range map[int64]int{1000: http.StatusTooManyRequests, 4000: http.StatusOK} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newScripted(t, on, budget*perToken, says(chatReply, "m", ""))
				call := fmt.Sprintf(`{"model":"m","stream":%t,"prediction":{"type":"content","content":%q},%s}`, stream, strings.Repeat(" word", 1200), hello)
				if status, _, body := r.post(chatPath, call); status != want {
					t.Errorf("with room for %d tokens: %d %s", budget, status, body)
				}
			})
		}
	}
}

// Whenever a client leaves during a wait for the cluster, its line has what the provider has made, but for the last moment.
func TestWhatCameDuringAWaitIsChargedAlthoughTheClientLeaves(t *testing.T) {
	t.Parallel()
	for leaves := 5 * time.Second; leaves < 9*time.Second; leaves += 500 * time.Millisecond {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newRigOn(t, on, 100_000, demo.Options{}, nil)
			r.node.elected = time.Now().Add(8 * time.Second)
			r.giveUp("/v1/chat/completions", `{"model":"m","stream":true,"messages":[{"role":"user","content":"[[demo out=5000 rate=50]]"}]}`, leaves)
			time.Sleep(time.Minute)
			var charged int64
			for _, e := range r.node.lines(t, 1) { // a reservation that a spare has replaced has an empty line
				charged += e.Usage["output_tokens"]
			}
			if made := r.company.Calls()[0].Usage.Output; charged > made || charged < made-8 {
				t.Errorf("the client has left after %v: %d tokens are charged, and %d were made", leaves, charged, made)
			}
		})
	}
}

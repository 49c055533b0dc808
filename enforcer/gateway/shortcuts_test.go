package gateway

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
)

const shortAnswer = `{"choices":[{"message":{"content":"a"}}],"usage":{"prompt_tokens":1,"completion_tokens":1}}`

func TestASettlementThatWaitsCutsNoStream(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, goOn := newRigOn(t, on, 1e9, demo.Options{}, nil), make(chan struct{})
		r.node.policy.Ample, r.node.policy.Headroom = true, 1000
		r.open(t.TempDir(), Fixed{{ID: "p", Kind: KindOpenAI, BaseURL: on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if body, _ := io.ReadAll(q.Body); !bytes.Contains(body, []byte(`"stream":true`)) {
				io.WriteString(w, shortAnswer)
				return
			}
			send(w, `{"choices":[{"delta":{"content":"a"}}]}`)
			<-goOn
			send(w, `{"choices":[{"delta":{"content":"`+strings.Repeat(" word", 500)+`"}}]}`)
			time.Sleep(time.Second)
			send(w, `{"choices":[{"delta":{"content":"The end"},"finish_reason":"stop"}]}`)
		}))}})
		var stream sync.WaitGroup
		stream.Go(func() {
			if _, _, body := r.post("/v1/chat/completions", `{"model":"m","stream":true,`+hello+`}`); !strings.Contains(body, "The end") {
				t.Errorf("the stream ends with %s", body[max(0, len(body)-400):])
			}
		})
		synctest.Wait()
		for user := range journal.PromptCalls + 10 { // each reserves over 1,000 tokens, and uses 2
			r.post("/v1/chat/completions", `{"model":"m","messages":[{"role":"user","content":"`+strings.Repeat(" word", 1000)+`"}]}`, "Bursar-Member", fmt.Sprint("u", user))
			time.Sleep(3 * time.Millisecond)
		}
		r.node.mu.Lock()
		if r.node.limit = r.node.used + r.node.held(); len(r.node.holds) < 5 {
			t.Errorf("only %d reservations are open", len(r.node.holds))
		}
		r.node.mu.Unlock()
		close(goOn)
		stream.Wait()
	})
}

// The budget has room for a stream's usual reservation at the dearer provider, but not for one ahead.
func TestAStreamThatHasReservedAheadFailsOverLikeAnyOther(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		r.node.inDollars(15 * cent)
		r.node.policy.Ample = true
		var calls atomic.Int64
		cheap := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if calls.Add(1) > 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			shortStream(w, q)
		}))
		r.open(t.TempDir(), Fixed{
			{ID: "cheap", Kind: KindOpenAI, BaseURL: cheap},
			{ID: "dear", Kind: KindOpenAI, BaseURL: on.serve(t, http.HandlerFunc(shortStream)), PriceAs: map[string]string{"m": "pro"}},
		})
		r.mustStream(t)
		r.mustStream(t)
		r.node.with(func() {
			if c := r.node.lastCheck; calls.Load() != 2 || !c.Repeated {
				t.Errorf("%d calls at the first provider; rate limits count the last check: %t", calls.Load(), !c.Repeated)
			}
		})
	})
}

func TestAStreamGivesItsReservationAheadBackWithoutALeader(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 1e9, demo.Options{}, nil)
		r.node.policy.Ample = true
		r.open(t.TempDir(), Fixed{{ID: "p", Kind: KindOpenAI, BaseURL: on.serve(t, http.HandlerFunc(shortStream))}})
		r.mustStream(t)
		r.node.with(func() { r.node.policy.Ample, r.node.releasesFail = false, true })
		began := time.Now()
		if r.mustStream(t); time.Since(began) > time.Second {
			t.Errorf("the call took %s", time.Since(began))
		}
		time.Sleep(time.Second)
		r.node.with(func() {
			if r.node.releasesFail = false; len(r.node.holds) != 1 {
				t.Errorf("%d reservations are open, want the one ahead", len(r.node.holds))
			}
		})
		time.Sleep(20 * time.Second)
		r.node.with(func() {
			if len(r.node.holds) != 0 || len(r.node.ledger) != 2 {
				t.Errorf("with a leader, %d reservations stay open, and the ledger has %d lines", len(r.node.holds), len(r.node.ledger))
			}
		})
	})
}

func shortStream(w http.ResponseWriter, _ *http.Request) {
	send(w, `{"choices":[{"delta":{"content":"The end"},"finish_reason":"stop"}],"usage":{"prompt_tokens":1,"completion_tokens":2}}`)
	send(w, "[DONE]")
}

func (r *rig) mustStream(t *testing.T) {
	t.Helper()
	if status, _, body := r.post("/v1/chat/completions", `{"model":"m","stream":true,"reasoning_effort":"none",`+hello+`}`); !strings.Contains(body, "The end") {
		t.Fatalf("%d %s", status, body)
	}
}

func TestAKnownConversationIsJudgedAtEachCall(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s := newStore(t, on)
		s.must("acme", `POST /v1/files --x`)
		time.Sleep(time.Second)
		call := `POST /v1/responses {"model":"m","input":[{"role":"user","content":[{"type":"input_file","file_id":"file-1"}]}` +
			strings.Repeat(`,{"role":"user","content":"`+strings.Repeat("word ", 600)+`"}`, 20) + `]}`
		refuses := func(why, account string, want int) {
			t.Helper()
			for range 2 {
				if status, body, asked := s.as(account, call); status != want || len(asked) > 0 {
					t.Errorf("%s: %d %.200s, and the provider was asked %v", why, status, body, asked)
				}
			}
		}
		block := func(model string) {
			s.node.mu.Lock()
			defer s.node.mu.Unlock()
			s.node.blocks = model
		}
		s.must("acme", call)
		s.must("acme", call)
		refuses("another key", "globex", http.StatusNotFound)
		block("m")
		refuses("a new policy", "acme", http.StatusForbidden)
		block("")
		s.must("acme", `DELETE /v1/files/file-1`)
		time.Sleep(time.Second)
		refuses("a deleted file", "acme", http.StatusNotFound)
	})
}

func TestLargeRequestsOfManyAccountsReachTheProviderWhole(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		prompt := func(letter byte) string {
			return `{"model":"m","messages":[{"role":"user","content":"` + strings.Repeat(string(letter), 100_000+int(letter)) + `"}]}`
		}
		r.open(t.TempDir(), Fixed{{ID: "p", Kind: KindOpenAI, BaseURL: on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if body, _ := io.ReadAll(q.Body); string(body) != prompt(body[100]) {
				t.Errorf("the provider got a mixed body of %d bytes", len(body))
			}
			io.WriteString(w, shortAnswer)
		}))}})
		var callers sync.WaitGroup
		for letter := byte('a'); letter < 'i'; letter++ {
			callers.Go(func() {
				for range 5 {
					if status, _, body := r.post("/v1/chat/completions", prompt(letter), "Authorization", fmt.Sprint("Bearer account-", letter)); status != http.StatusOK {
						t.Errorf("%d %s", status, body)
					}
				}
			})
		}
		callers.Wait()
	})
}

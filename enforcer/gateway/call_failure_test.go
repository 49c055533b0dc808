package gateway

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
)

func newWithSoundSpare(t *testing.T, on network, first script) *scripted {
	return newWithSpare(t, on, first, says(chatReply, "m", ""))
}

func newWithSpare(t *testing.T, on network, first, spare script) *scripted {
	r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, body string) {
		if strings.Contains(q.URL.Path, "spare") {
			spare(w, q, body)
		} else {
			first(w, q, body)
		}
	})
	main := r.gateway.opts.Providers.(Fixed)[0]
	r.open(t.TempDir(), Fixed{main, {ID: "spare", Kind: KindOpenAI, BaseURL: main.BaseURL + "/spare", Priority: 1}})
	return r
}

func TestFewStatusesBlameTheRequest(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		failures := make(chan script, 1)
		r := newWithSoundSpare(t, on, func(w http.ResponseWriter, q *http.Request, body string) { (<-failures)(w, q, body) })
		failsOver := func(status int, code string) bool {
			failures <- func(w http.ResponseWriter, _ *http.Request, _ string) {
				w.WriteHeader(status)
				io.WriteString(w, `{"error":{"message":"No.","code":"`+code+`"}}`)
			}
			got, _, _ := r.post(chatPath, `{"model":"m",`+hello+`}`)
			return got == http.StatusOK
		}
		for status := 404; status < 500; status++ {
			if slices.Contains([]int{408, 429, 498}, status) { // they have rows, and change the order
				continue
			}
			if blames := slices.Contains([]int{409, 413, 415, 422, 451}, status); failsOver(status, "new") == blames {
				t.Errorf("a %d goes to another provider: %v", status, blames)
			}
		}
		if failsOver(400, "new") || failsOver(446, "content_filter") || !failsOver(400, "organization_restricted") {
			t.Error("a code is misread")
		}
	})
}

func TestRetryAfterShortensOnlyTheRateLimitsPause(t *testing.T) {
	t.Parallel()
	for code, requests := range map[string]int{"rate_limit_exceeded": 2, "insufficient_quota": 1} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newWithSoundSpare(t, on, func(w http.ResponseWriter, _ *http.Request, _ string) {
				w.Header().Set("Retry-After", "2")
				w.WriteHeader(http.StatusTooManyRequests)
				io.WriteString(w, `{"error":{"code":"`+code+`"}}`)
			})
			call := func() int {
				r.posts.Store(0)
				r.post(chatPath, `{"model":"m",`+hello+`}`)
				return int(r.posts.Load())
			}
			for range routing.PauseAfter {
				call()
			}
			during := call()
			time.Sleep(3 * time.Second)
			if after := call(); during != 1 || after != requests {
				t.Errorf("%s: a call takes %d requests at once and %d later, want 1 and %d", code, during, after, requests)
			}
		})
	}
}

func TestTheClientGetsTheErrorThatHelpsIt(t *testing.T) {
	t.Parallel()
	with := func(name, value string, s script) script {
		return func(w http.ResponseWriter, q *http.Request, body string) {
			w.Header().Set(name, value)
			s(w, q, body)
		}
	}
	stalls := func(status int) script {
		return func(w http.ResponseWriter, q *http.Request, _ string) {
			w.WriteHeader(status)
			w.(http.Flusher).Flush()
			hangs(w, q, "")
		}
	}
	wrong, down := failsWith(400, "Invalid schema."), failsWith(503, "Down.")
	for name, c := range map[string]struct {
		first, spare script
		status       int
	}{
		"a rejected key":  {failsWith(401, "No."), wrong, 400},
		"no credit":       {failsWith(429, "Your credit balance is too low."), wrong, 400},
		"a timeout":       {hangs, wrong, 400},
		"a daily quota":   {with("Retry-After", "40000", failsWith(429, "No.")), down, 503},
		"a final error":   {with("X-Should-Retry", "false", failsWith(500, "No.")), down, 503},
		"an outage":       {down, failsWith(402, "No."), 503},
		"a stalled error": {stalls(503), failsWith(402, "No."), 502},
		"a stalled limit": {stalls(429), says(chatReply, "m", ""), 200},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newWithSpare(t, on, c.first, c.spare)
			for call := range routing.PauseAfter + 2 {
				began := time.Now()
				status, _, body := retryingClient{timeout: time.Hour}.try(r.rig, r.url+chatPath, `{"model":"m",`+hello+`}`)
				if status != c.status || call > 0 && time.Since(began) > silenceInError {
					t.Errorf("%s, call %d: %d after %v, want %d: %s", name, call, status, time.Since(began), c.status, body)
				}
			}
		})
	}
}

func TestTheOnlyProvidersSlowErrorArrivesWhole(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusBadRequest)
			w.(http.Flusher).Flush()
			time.Sleep(2 * silenceInError)
			w.Write([]byte(`{"error":{"message":"The prompt is too long."}}`))
		})
		status, _, body := retryingClient{timeout: time.Hour}.try(r.rig, r.url+chatPath, `{"model":"m",`+hello+`}`)
		if status != http.StatusBadRequest || !strings.Contains(body, "too long") {
			t.Errorf("%d: %s", status, body)
		}
	})
}

func TestNoHeaderOfAnErrorRepeatsTheCredential(t *testing.T) {
	t.Parallel()
	r := newScripted(t, ports{}, dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
		w.Header().Set("X-Request-Id", q.Header.Get("Authorization"))
		w.WriteHeader(http.StatusForbidden)
	}, func(p *Provider) { p.Credential = companyKey })
	if status, h, _ := r.post(chatPath, `{"model":"m",`+hello+`}`); status != 403 || h.Get("X-Request-Id") != "" {
		t.Errorf("%d %v", status, h)
	}
}

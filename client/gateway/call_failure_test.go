package gateway

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client/internal/routing"
)

// newWithSoundSpare returns a gateway whose first provider follows a script.
func newWithSoundSpare(t *testing.T, on network, first script) *scripted {
	r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, body string) {
		if strings.Contains(q.URL.Path, "spare") {
			says(chatReply, "m", "")(w, q, body)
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

package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
)

func orderOf(session string, all ...Provider) (ids []string) {
	var to []route
	for i := range all {
		to = append(to, route{Provider: &all[i]})
	}
	routing.Spread(to, route.rank, "acme", session)
	for _, t := range to {
		ids = append(ids, t.ID)
	}
	return ids
}

func TestSessionsAreSharedByWeightAndStay(t *testing.T) {
	t.Parallel()
	a, b, c, spare := Provider{ID: "a", Weight: 6}, Provider{ID: "b", Weight: 3}, Provider{ID: "c"}, Provider{ID: "spare", Priority: 1, Weight: 1000}
	const sessions = 10_000
	first := map[string]int{}
	for i := range sessions {
		session := fmt.Sprint(i)
		order := orderOf(session, a, b, c, spare)
		first[order[0]]++
		if other := orderOf(session, c, b, a, spare); !slices.Equal(other, order) || order[3] != "spare" {
			t.Fatalf("session %d goes to %v at one gateway and to %v at another", i, order, other)
		}
		if rest := orderOf(session, a, b); order[0] != "c" && rest[0] != order[0] {
			t.Fatalf("session %d moves from %s to %s when c goes", i, order[0], rest[0])
		}
	}
	for id, percent := range map[string]int{"a": 60, "b": 30, "c": 10} {
		if got := first[id] * 100 / sessions; got < percent-2 || got > percent+2 {
			t.Errorf("%s gets %d %% of the sessions, want %d", id, got, percent)
		}
	}
	seen := map[string]bool{}
	for range 1_000 {
		seen[orderOf("", a, b)[0]] = true
		if order := orderOf("", Provider{ID: "z"}, c); order[0] != "z" {
			t.Fatalf("providers without weights are asked in the order %v", order)
		}
	}
	if len(seen) != 2 {
		t.Errorf("calls without a session go only to %v", seen)
	}
}

func TestAProviderThatFailsIsTriedLastForAWhile(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var broken atomic.Bool
		var asked atomic.Int64
		r := newScripted(t, on, 0, func(w http.ResponseWriter, q *http.Request, body string) {
			if strings.HasPrefix(q.URL.Path, "/v1") {
				if asked.Add(1); broken.Load() {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
			}
			says(chatReply, "m", "")(w, q, body)
		})
		r.node.with(func() { r.node.dollars = false }) // any model will do
		first := r.gateway.opts.Providers.Providers("")[0]
		spare := Provider{ID: "spare", Kind: KindOpenAI, BaseURL: strings.TrimSuffix(first.BaseURL, "/v1") + "/spare", Priority: 1}
		r.open(t.TempDir(), Fixed{first, spare})
		calls := func(n int, model string, wantAsked int64) {
			t.Helper()
			for range n {
				if status, _, body := r.post("/v1/chat/completions", `{"model":"`+model+`",`+hello+`}`); status != http.StatusOK {
					t.Fatalf("%d %s", status, body)
				}
			}
			if got := asked.Swap(0); got != wantAsked {
				t.Errorf("the first provider got %d of %d calls, want %d", got, n, wantAsked)
			}
		}
		broken.Store(true)
		calls(10, "m", routing.PauseAfter)
		calls(1, "other", 1)
		time.Sleep(routing.FirstPause)
		calls(5, "m", 1)
		broken.Store(false)
		time.Sleep(routing.FirstPause)
		calls(5, "m", 0) // the second pause is twice as long
		time.Sleep(routing.FirstPause)
		calls(5, "m", 5)

		r.open(t.TempDir(), Fixed{first})
		broken.Store(true)
		for range routing.PauseAfter {
			r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`)
		}
		broken.Store(false)
		calls(1, "m", routing.PauseAfter+1) // a pause refuses nothing
	})
}

package gateway

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const providerTakes = 100 * time.Millisecond

// ownBudget resets at the Unix time 4000000000.
func ownBudget(used, limit int64, every string, models ...string) client.Allowance {
	b := client.Allowance{Of: client.OfMember, Capability: "usd", Used: &used, Limit: &limit, Remaining: new(limit - used), Every: every, Models: models}
	if every != "never" {
		b.ResetsAt = new(time.Unix(4e9, 0))
	}
	return b
}

func (r *rig) setBalance(budgets ...client.Allowance) {
	r.node.set(func(n *node) { n.balances = map[string][]client.Allowance{"acme": budgets} })
}

// codexSees makes a call, and returns the values of all headers about limits.
func (r *rig) codexSees(headers ...string) string {
	r.Helper()
	status, h, body := r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`, append([]string{"Originator", "codex_cli_rs"}, headers...)...)
	if status != http.StatusOK {
		r.Fatalf("%d %s", status, body)
	}
	return strings.Join(slices.Concat(h[headerCodexUsed], h[headerCodexWindow], h[headerCodexReset], h["X-Codex-Secondary-Used-Percent"]), " ")
}

func tellsItsOwnLimits(w http.ResponseWriter, q *http.Request, body string) {
	time.Sleep(providerTakes)
	for _, name := range []string{headerCodexUsed, headerCodexWindow, headerCodexReset, "X-Codex-Secondary-Used-Percent"} {
		w.Header().Set(name, "7")
	}
	says(chatReply, "m", "")(w, q, body)
}

func TestCodexIsShownItsOwnTightestBudget(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 0, tellsItsOwnLimits)
		shows := func(what, want string, budgets ...client.Allowance) {
			r.setBalance(budgets...)
			time.Sleep(balanceFresh)
			if got := r.codexSees(); got != want {
				t.Errorf("%s: %q, want %q", what, got, want)
			}
		}
		daily, past := ownBudget(829, 1000, "day"), ownBudget(1, 2, "day")
		past.ResetsAt = new(time.Now())
		shows("no budget", "")
		shows("a shared one is tighter", "", daily, client.Allowance{Of: client.OfShared, Capability: "usd", Remaining: new(int64(1))})
		shows("an ended period", "", past)
		shows("two budgets", "82 1440 4000000000", ownBudget(9000, 10000, "month"), daily)
		shows("a raise", "41 1440 4000000000", ownBudget(829, 2000, "day"))
		shows("models", "10 300 4000000000", daily, ownBudget(1, 10, "5h", "m*"), ownBudget(1, 1, "day", "opus"))
		shows("overspent", "100", ownBudget(3, 2, "never"))
		shows("a huge limit", "50", ownBudget(4e18, 8e18, "never"))
		if got := r.codexSees("Originator", "app") + r.codexSees("Authorization", "Bearer globex"); got != "" {
			t.Errorf("another client or key sees %q", got)
		}
	})
}

func TestASlowBalanceDelaysNoCall(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 0, tellsItsOwnLimits)
		r.setBalance(ownBudget(1, 2, "never"))
		r.node.set(func(n *node) { n.balanceTakes = time.Second })
		for range 5 {
			began := time.Now()
			if got := r.codexSees(); got != "" || time.Since(began) >= 2*providerTakes {
				t.Errorf("%q after %v", got, time.Since(began))
			}
		}
		time.Sleep(time.Second)
		if got := r.codexSees(); got != "50" {
			t.Errorf("after the read: %q", got)
		}
		time.Sleep(balanceUsable)
		if got := r.codexSees(); got != "" {
			t.Errorf("an old balance is shown: %q", got)
		}
		time.Sleep(balanceWait)
		r.node.with(func() {
			if r.node.balanceReads != 2 {
				t.Errorf("%d reads, want 2", r.node.balanceReads)
			}
		})
	})
}

func TestBalancesAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBalances(nil, nil)
		begin := func(key int) *keyBalance { return b.beginRead(sha256.Sum256(fmt.Append(nil, key))) }
		for key := range maxBalances + 1 {
			if known := begin(key); known != nil {
				known.reading = false
				b.reads--
			}
		}
		if len(b.byKey) != maxBalances {
			t.Errorf("%d keys", len(b.byKey))
		}
		time.Sleep(2 * balanceUsable)
		for key := range 2 * maxBalanceReads {
			begin(key)
		}
		if len(b.byKey) != maxBalanceReads || b.reads != maxBalanceReads {
			t.Errorf("after a pause, %d keys and %d reads", len(b.byKey), b.reads)
		}
	})
}

func TestCodexIsShownItsBudgetOnASocket(t *testing.T) {
	t.Parallel()
	withSockets(t, 0, func(t *testing.T, r *socketRig) {
		r.setBalance(ownBudget(3, 4, "week"))
		p := r.dial("/v1/responses", "Originator", "codex_cli_rs")
		p.turn(`"model":"m","input":"Hi"`)
		p.expect("response.completed")
		p.turn(`"model":"m","input":"Hi"`)
		const want = `{"primary":{"used_percent":75,"window_minutes":10080,"reset_at":4000000000}}`
		if got := p.next(eventCodexLimits, "response.created").Limits; string(got) != want {
			t.Errorf("limits %s, want %s", got, want)
		}
		p.expect("response.completed")
		r.equalsBooks()
	})
	w := &turnWriter{refusalRecorder: newRefusalRecorder(), lane: &lane{}}
	if got := w.edit([]byte(`{"type":"codex.rate_limits","rate_limits":{"primary":{"used_percent":7}}}`)); strings.Contains(string(got), "7") {
		t.Errorf("a provider's limits pass: %s", got)
	}
}

package guarantees

import (
	"flag"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

var cpuRounds = flag.Int("rounds", 0, "compare the CPU time of calls with a token and with a key, in this many rounds")

// TestCPUOfATokenAgainstAKey measures, and judges only that every call passes. The node runs the gateway, so
// its time is all that a call costs.
//
// A node verifies a token's signature once a minute, and otherwise recognizes it by its digest.
//
//	go test ./cmd/bursar/e2e/guarantees -v -run TestCPUOfATokenAgainstAKey -rounds 7
func TestCPUOfATokenAgainstAKey(t *testing.T) {
	if *cpuRounds == 0 {
		t.Skip("a measurement, on Linux: give -rounds")
	}
	r, ctx, issuer := start(t, 1, "warn"), t.Context(), testissuer.New(t)
	budgets := []client.Budget{{Capability: "usd", Limit: new(int64(1e15)), Cadence: client.Cadence{Every: "never"}}}
	key := must(r.root.CreateKey(ctx, "acme", client.Key{Name: "ci", Entity: "search", Budgets: budgets}))(t)
	must(r.root.PutTrust(ctx, "acme", client.Trust{ID: "ci", Issuer: issuer.URL, Audience: "bursar", Claims: map[string]string{"sub": "*"}, Key: key.ID}))(t)
	token := issuer.Token(testissuer.Claims{"other_claims": strings.Repeat("x", 800)})
	r.cpuPerCall(token) // warms up
	var ratios []float64
	var withKeys []time.Duration
	for range *cpuRounds { // in this order, a drift counts for both alike
		withKey, withToken := r.cpuPerCall(key.Secret), r.cpuPerCall(token)+r.cpuPerCall(token)
		withKey += r.cpuPerCall(key.Secret)
		ratios, withKeys = append(ratios, float64(withToken)/float64(withKey)), append(withKeys, withKey/2)
	}
	slices.Sort(ratios)
	slices.Sort(withKeys)
	t.Logf("a call with a key takes %v; one with a token of %d bytes takes %.2f times that (%.2f to %.2f)",
		withKeys[len(ratios)/2], len(token), ratios[len(ratios)/2], ratios[0], ratios[len(ratios)-1])
}

// cpuPerCall makes small calls, and returns the first node's CPU time for each.
func (r *rig) cpuPerCall(credential string) time.Duration {
	const callers, calls = 32, 50
	before := r.Nodes[0].CPU()
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for range calls {
				q, _ := http.NewRequestWithContext(r.T.Context(), http.MethodPost, r.gateways[0]+"/v1/chat/completions", strings.NewReader(chat("Hello")))
				q.Header.Set("Authorization", "Bearer "+credential)
				a, err := r.HTTP.Do(q)
				if err != nil {
					r.T.Error(err)
					return
				}
				body, _ := io.ReadAll(a.Body)
				if a.Body.Close(); a.StatusCode != http.StatusOK {
					r.T.Errorf("%d %s", a.StatusCode, body)
					return
				}
			}
		})
	}
	all.Wait()
	return (r.Nodes[0].CPU() - before) / (callers * calls)
}

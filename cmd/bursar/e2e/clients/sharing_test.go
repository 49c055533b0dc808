//go:build unix

package clients

import (
	"fmt"
	"net/http"
	"os"
	"strconv"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// TestWhatSharingGains is run on demand: BURSAR_COMPARE=rounds. It prints the medians of Go's client, and those of one
// that has its own HTTP client, and so shares nothing. It asserts only that no operation has failed.
func TestWhatSharingGains(t *testing.T) {
	rounds, _ := strconv.Atoi(os.Getenv("BURSAR_COMPARE"))
	if rounds < 1 {
		t.Skip("runs with BURSAR_COMPARE=rounds")
	}
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("none", 1e15)
	c.MakeTeam("rate", 1e15)
	admin, err := client.NewAdmin([]string{"http://" + c.Nodes[0].Admin}, c.Token)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	// A plan is a policy that is bound to a customer. This one refuses nothing.
	plan := client.Policy{ID: "plan", RateLimits: []client.RateLimit{{Capability: "requests", Limit: 1_000_000, Every: "minute"}}}
	if _, err := admin.PutPolicy(t.Context(), e2e.Account, plan); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.BindPolicy(t.Context(), e2e.Account, plan.ID, client.Bindings{Entities: []string{"rate"}}); err != nil {
		t.Fatal(err)
	}
	var token client.Token
	create(c, "/v1/tokens", client.Token{Name: "bench", Role: "service", Account: new(e2e.Account)}, &token)
	job := step{Token: token.Token}
	for _, node := range c.Nodes {
		job.Endpoints = append(job.Endpoints, "http://"+node.HTTP)
	}
	fmt.Println("| limit | at once | operation | a second, alone | shared | gain | p99 in ms, alone | shared |")
	fmt.Println("|---|--:|---|--:|--:|--:|--:|--:|")
	for _, limit := range []string{"none", "rate"} {
		job.Request = &client.CheckRequest{Account: e2e.Account, Entities: []string{limit + "-user"}, Usage: client.Usage{"requests": 1}}
		for _, load := range []struct{ workers, times int }{{1, 1_000}, {256, 30_000}} {
			job.Workers = load.workers
			job.Times = load.times
			for _, job.Do = range []string{"check", "call"} {
				alone, shared := measureSharing(t, job, rounds)
				rate := func(c cost) float64 { return float64(job.Times) / c.Seconds }
				p99 := func(c cost) float64 { return c.P99MS }
				fmt.Printf("| %s | %d | %s | %.0f | %.0f | %.1f | %.2f | %.2f |\n", limit, job.Workers, job.Do,
					median(alone, rate), median(shared, rate), median(shared, rate)/median(alone, rate), median(alone, p99), median(shared, p99))
			}
		}
	}
}

// measureSharing runs both clients in each round, so that a change of the machine's load meets both.
func measureSharing(t *testing.T, job step, rounds int) (alone, shared []cost) {
	own := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * job.Workers}}
	defer own.CloseIdleConnections()
	once := func(h *http.Client) cost {
		got, err := measureGoWith(h, job)
		if err != nil || got.Errors > 0 {
			t.Fatalf("%d at once: %d of %d times %s has failed: %v %s", job.Workers, got.Errors, job.Times, job.Do, err, got.Error)
		}
		return got.cost
	}
	for range rounds {
		alone = append(alone, once(own))
		shared = append(shared, once(nil))
	}
	return alone, shared
}

package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// node is a cluster in a box for the examples: it has room for one call. The function Example
// needs a real node, and the tests of cmd/bursar/e2e/manual run it.
func node() *httptest.Server {
	admitted := 0
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.URL.Path == "/v1/ingest":
			fmt.Fprintf(w, `{"accepted":%d,"duplicates":0,"rejected":[],"durability":"quorum"}`, strings.Count(string(body), `"usage"`))
		case r.URL.Path == "/v1/quote":
			fmt.Fprint(w, `{"usd":1500,"priced":true,"price_version":1}`)
		case r.URL.Path == "/v1/check" && admitted == 0:
			admitted++
			fmt.Fprint(w, `{"allowed":true,"code":"ok","reservation":"rsv_1","expires_at":"2026-11-22T10:01:00Z","remaining":{"tokens":8800}}`)
		case r.URL.Path == "/v1/check":
			fmt.Fprint(w, `{"allowed":false,"code":"budget_exhausted","denied_by":{"entity":"team-a","type":"team","capability":"tokens","scope":[],
				"cadence":{"every":"month","timezone":"UTC"},"limit":10000,"used":9900,"reserved":0,"requested":1200,"resets_at":"2026-12-01T00:00:00Z"}}`)
		case strings.HasSuffix(r.URL.Path, "/assignments"):
			fmt.Fprint(w, `{"assignments":[{"id":"asg_1","entity":"team-a","capability":"usd","limit":250000000000,"cadence":{"every":"month"},"enforcement":"hard"}]}`)
		case r.URL.Path == "/v1/accounts":
			fmt.Fprint(w, `{"items":[{"id":"acme","name":"Acme","frozen":false},{"id":"globex","name":"Globex","frozen":true}],"next":null}`)
		}
	}))
}

// Reserve an estimate, call the model, and commit what it has used.
func Example() {
	ctx := context.Background()
	c, err := client.New(client.Options{Endpoints: []string{"http://127.0.0.1:7070"}, Token: os.Getenv("BURSAR_TOKEN")})
	if err != nil {
		panic(err)
	}
	defer c.Close()

	r, err := c.Reserve(ctx, client.CheckRequest{
		Account: "acme", Entities: []string{"alice"},
		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 500},
	}, time.Minute)
	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
		fmt.Println(denied.Decision.Code, denied)
		return
	}
	if err != nil {
		fmt.Println("no decision, so no call:", err)
		return
	}
	defer r.Release(ctx) // does nothing after a Commit
	// call the model
	if err := r.Commit(ctx, client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 400}); err != nil {
		fmt.Println("cannot record usage:", err)
	}
}

// A Recorder takes events off the path of the call.
func ExampleClient_NewRecorder() {
	bursar := node()
	defer bursar.Close()
	ctx := context.Background()
	c, err := client.New(client.Options{Endpoints: []string{bursar.URL}, Token: "bt_…"})
	if err != nil {
		panic(err)
	}
	defer c.Close()

	rec := c.NewRecorder(client.RecorderOptions{
		OnRejected: func(e client.Event, why client.Rejection) { fmt.Println("rejected", e.ID, why.Code) },
	})
	for range 3 {
		err := rec.Record(ctx, client.Event{Account: "acme", Entities: []string{"alice"}, Usage: client.Usage{"requests": 1}})
		if err != nil {
			panic(err)
		}
	}
	if err := rec.Close(ctx); err != nil {
		panic(err)
	}
	fmt.Println("recorded", rec.Stats().Accepted)
	// Output: recorded 3
}

// With FailOpen a call goes ahead while Bursar is away, and says so.
func ExampleOptions_failOpen() {
	bursar := node()
	bursar.Close() // it is down
	c, err := client.New(client.Options{Endpoints: []string{bursar.URL}, Token: "bt_…", WhenAway: client.FailOpen})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	d, err := c.Check(context.Background(), client.CheckRequest{
		Account: "acme", Entities: []string{"alice"},
		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 500},
	})
	fmt.Println(d.Allowed, d.Degraded, d.Code, err)
	// Output: true true unavailable <nil>
}

// OnDecision feeds your metrics, and TokenSource reads a token that is replaced while the program runs.
func ExampleOptions_onDecision() {
	bursar := node()
	defer bursar.Close()
	c, err := client.New(client.Options{
		Endpoints:   []string{bursar.URL},
		TokenSource: func() (string, error) { return "bt_…", nil }, // from a file, or a store of secrets
		OnDecision: func(r client.DecisionReport) {
			if r.Err == nil {
				fmt.Println(r.Operation, r.Decision.Code) // and r.Duration
			}
		},
	})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	for range 2 {
		if _, err := c.Check(context.Background(), client.CheckRequest{Account: "acme", Entities: []string{"alice"}}); err != nil {
			panic(err)
		}
	}
	fmt.Println("queued commits:", c.Stats().QueuedCommits)
	// Output:
	// check ok
	// check budget_exhausted
	// queued commits: 0
}

// Give a team $250 a month.
func ExampleAdmin_PutAssignments() {
	bursar := node()
	defer bursar.Close()
	a, err := client.NewAdmin([]string{bursar.URL}, "bt_…")
	if err != nil {
		panic(err)
	}
	defer a.Close()
	limit := int64(250_000_000_000) // nano-dollars
	stored, err := a.PutAssignments(context.Background(), "acme", []client.Assignment{
		{Entity: "team-a", Capability: "usd", Limit: &limit, Cadence: client.Cadence{Every: "month"}, Enforcement: "hard"},
	})
	if err != nil {
		panic(err)
	}
	fmt.Println(stored[0].ID, *stored[0].Limit)
	// Output: asg_1 250000000000
}

// Lists are read page by page as the loop goes.
func ExampleAdmin_Accounts() {
	bursar := node()
	defer bursar.Close()
	a, err := client.NewAdmin([]string{bursar.URL}, "bt_…")
	if err != nil {
		panic(err)
	}
	defer a.Close()
	for account, err := range a.Accounts(context.Background()) {
		if err != nil {
			panic(err)
		}
		fmt.Println(account.ID, account.Frozen)
	}
	// Output:
	// acme false
	// globex true
}

package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// quoter is a node that prices a token at a nano-dollar.
type quoter struct {
	batchStatus      int
	first            time.Duration // that its first request takes; the others take a millisecond
	singles, batches atomic.Int64
}

func (n *quoter) RoundTrip(r *http.Request) (*http.Response, error) {
	var in struct {
		QuoteRequest
		Items []QuoteRequest
	}
	json.NewDecoder(r.Body).Decode(&in)
	took, w := time.Millisecond, httptest.NewRecorder()
	if r.URL.Path == "/v1/quote" {
		if n.singles.Add(1) == 1 {
			took = n.first
		}
		json.NewEncoder(w).Encode(Quote{USD: in.Usage["tokens"]})
	} else if n.batches.Add(1); n.batchStatus == http.StatusOK {
		var out List[Quote]
		for _, q := range in.Items {
			out.Items = append(out.Items, Quote{USD: q.Usage["tokens"]})
		}
		json.NewEncoder(w).Encode(out)
	} else {
		w.Header().Set("Content-Type", typeProblem)
		w.WriteHeader(n.batchStatus)
		json.NewEncoder(w).Encode(map[int]*Problem{404: ErrNotFound, 400: ErrInvalidRequest}[n.batchStatus])
	}
	time.Sleep(took)
	return w.Result(), nil
}

func TestQuotesOfOneMomentGoTogetherAndEachGetsItsOwn(t *testing.T) {
	for name, c := range map[string]struct {
		callers, status  int
		first, later     time.Duration
		singles, batches int64 // of two rounds
	}{
		"a quiet gateway":          {0, 200, time.Millisecond, 0, 2, 0},
		"a busy one":               {30, 200, time.Millisecond, 0, 2, 2},
		"more than a batch takes":  {maxQueuedQuotes + 5, 200, time.Millisecond, 0, 12, 2},
		"a fault in one":           {30, 400, time.Millisecond, 0, 62, 2},
		"behind a node that hangs": {30, 200, time.Second, 2 * quoteOverdue, 32, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := &quoter{batchStatus: c.status, first: c.first}
			client, err := New(Options{Endpoints: []string{"http://node"}, Token: "bt_x", HTTPClient: &http.Client{Transport: node}})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			var queue quoteQueue
			for round := range 2 {
				var all sync.WaitGroup
				for n := range int64(1 + c.callers) {
					all.Go(func() {
						if q, err := queue.ask(context.Background(), client, QuoteRequest{Usage: Usage{"tokens": n}}); q.USD != n || err != nil {
							t.Errorf("%s: caller %d got %+v, %v", name, n, q, err)
						}
					})
					if synctest.Wait(); n == 0 && round == 0 {
						time.Sleep(c.later)
					}
				}
				all.Wait()
				synctest.Wait()
			}
			if node.singles.Load() != c.singles || node.batches.Load() != c.batches {
				t.Errorf("%s: %d single quotes and %d batches, want %d and %d", name, node.singles.Load(), node.batches.Load(), c.singles, c.batches)
			}
		})
	}
}

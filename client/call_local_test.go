package client

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// hungNode is a node in this process whose disk hangs until the channel is closed.
type hungNode chan struct{}

func (hungNode) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("not by HTTP")
}

func (n hungNode) Post(path, _, _ string, _ []byte) (int, string, string, []byte) {
	if path != pathQuote {
		<-n
	}
	return http.StatusOK, typeJSON, "", []byte(`{"usd":7}`)
}

func TestANodeInThisProcessThatHangsHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := make(hungNode)
		defer close(node)
		c, err := New(Options{Endpoints: []string{"http://node"}, Token: "bt_x", HTTPClient: &http.Client{Transport: node}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if q, err := c.Quote(t.Context(), QuoteRequest{}); q.USD != 7 || err != nil {
			t.Errorf("a quote: %+v, %v", q, err)
		}
		began := time.Now()
		if _, err := c.Reserve(t.Context(), CheckRequest{}, time.Minute); !errors.Is(err, ErrOutcomeUnknown) || time.Since(began) > defaultTimeout {
			t.Errorf("a reservation, after %v: %v", time.Since(began), err)
		}
		began = time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Ingest(ctx, []Event{{}}); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > time.Second {
			t.Errorf("an ingest, after %v: %v", time.Since(began), err)
		}
	})
}

package client_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
)

// inVirtualTime runs a test of how long something takes with a fake cluster that needs no network.
func inVirtualTime(t *testing.T, count int, test func(t *testing.T, nodes []*fakeNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &wire{nodes: map[string]*fakeNode{}}
		t.Cleanup(w.serving.Wait)
		c, _ := newFakeCluster(t, 0)
		c.wire = w
		nodes := make([]*fakeNode, count)
		for i := range nodes {
			host := fmt.Sprint("node-", i)
			nodes[i] = &fakeNode{Server: &httptest.Server{URL: "http://" + host}, cluster: c, number: i}
			nodes[i].ready.Store(true)
			w.nodes[host] = nodes[i]
		}
		test(t, nodes)
	})
}

// wire hands requests to fake nodes. As over a network, a node goes on when its caller has left.
type wire struct {
	nodes   map[string]*fakeNode // by host
	serving sync.WaitGroup
}

func (w *wire) RoundTrip(r *http.Request) (*http.Response, error) {
	received := r.Clone(r.Context())
	if received.Body == nil {
		received.Body = http.NoBody
	}
	answer := make(chan *http.Response, 1)
	w.serving.Go(func() {
		defer close(answer)
		defer func() {
			if p := recover(); p != nil && p != http.ErrAbortHandler {
				panic(p)
			}
		}()
		recorder := httptest.NewRecorder()
		w.nodes[r.URL.Host].serve(recorder, received)
		answer <- recorder.Result()
	})
	select {
	case response, ok := <-answer:
		if !ok {
			return nil, io.ErrUnexpectedEOF
		}
		return response, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

package node

import (
	"bytes"
	"errors"
	"io"
	"net/http"
)

// maxOwnResponse bounds what is kept of a response to the control plane's test call.
const maxOwnResponse = 1 << 20 // bytes

// ownGateway calls the node's gateway through memory, whatever its port's address and certificate are.
type ownGateway struct{ n *Node }

// RoundTrip implements http.RoundTripper. A call outlives a caller that gives up, so that it is recorded.
func (o ownGateway) RoundTrip(r *http.Request) (*http.Response, error) {
	s := o.n.gateway.Load()
	if s == nil {
		return nil, errors.New("the gateway is starting or stopping")
	}
	w, ended := &keptResponse{header: http.Header{}, status: http.StatusOK}, make(chan any, 1)
	go func() {
		defer func() { ended <- recover() }() // a handler aborts a broken response by panicking
		s.ServeHTTP(w, r)
	}()
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case aborted := <-ended:
		if aborted != nil {
			o.n.log.Warn("a test call was cut off", "reason", aborted)
			w.status = http.StatusBadGateway
		}
		return &http.Response{StatusCode: w.status, Header: w.header, Body: io.NopCloser(&w.body)}, nil
	}
}

// keptResponse is an http.ResponseWriter that keeps the beginning of a response.
type keptResponse struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (k *keptResponse) Header() http.Header    { return k.header }
func (k *keptResponse) WriteHeader(status int) { k.status = status }
func (k *keptResponse) Flush()                 {}

func (k *keptResponse) Write(p []byte) (int, error) {
	k.body.Write(p[:min(len(p), maxOwnResponse-k.body.Len())])
	return len(p), nil
}

package client

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/stack"
)

// LocalTransport is a transport of Options.HTTPClient that leads to a node in the same process. The client hands it
// requests without HTTP.
type LocalTransport interface {
	http.RoundTripper
	// Post returns the node's response. It does not change body.
	Post(path, token, contentType string, body []byte) (status int, responseType, retryAfter string, response []byte)
}

// typedTransport is a LocalTransport that takes checks and quotes without JSON.
type typedTransport interface {
	// Prepare copies a request, or returns nil if that must go to Post. post sends the copy, once. Its results are
	// those of Post, unless value has the response.
	Prepare(token string, request any) (post func() (status int, responseType, retryAfter string, response []byte, value any))
}

// takesTyped reports whether a request's body need not be encoded before it is sent.
func (c *Client) takesTyped(body any) bool {
	switch body.(type) {
	case *CheckRequest, *QuoteRequest:
		return c.caller.typed != nil && c.opts.Encoding == JSON
	}
	return false
}

// decode reads a response, which may have come as a Go value.
func decode[T any](a *answer, into *T) error {
	if typed, ok := a.value.(*T); ok {
		*into = *typed
		return nil
	}
	return unmarshal(a.contentType, a.body, into)
}

// prepare returns what sends r. That refers to nothing that r's sender may change after giving up.
func (c *caller) prepare(r *request) (post func() *answer, err error) {
	a, token := new(answer), cmp.Or(r.token, c.token)
	if r.value != nil {
		if typed := c.typed.Prepare(token, r.value); typed != nil {
			return func() *answer {
				a.status, a.contentType, a.retryAfter, a.body, a.value = typed()
				return a
			}, nil
		}
		if r.body, err = marshalJSON(r.value); err != nil {
			return nil, err
		}
		r.value = nil
	}
	return func() *answer {
		a.status, a.contentType, a.retryAfter, a.body = c.local.Post(r.path, token, r.contentType, r.body)
		return a
	}, nil
}

// exchangeLocally is exchange. A handler may wait for a disk and cannot be interrupted, so it has a goroutine, and a
// caller that gives up loses the response, as over a network.
func (c *caller) exchangeLocally(ctx context.Context, timeout time.Duration, r *request) (a *answer, over connection, err error) {
	if err := ctx.Err(); err != nil {
		return nil, noConnection, err
	}
	if timeout <= 0 {
		return nil, noConnection, context.DeadlineExceeded
	}
	post, err := c.prepare(r)
	if err != nil {
		return nil, noConnection, err
	}
	if r.path == pathQuote { // it writes nothing and asks no other node
		return post(), unknownConnection, nil
	}
	done, late := make(chan *answer, 1), time.NewTimer(timeout)
	defer late.Stop()
	go func() {
		stack.Grow[stack.KiB16]()
		done <- post()
	}()
	select {
	case a = <-done:
		return a, unknownConnection, nil
	case <-late.C:
		err = context.DeadlineExceeded
	case <-ctx.Done():
		err = ctx.Err()
	}
	if r.safety == holding {
		c.releaser.late(done, r.ttl)
	}
	return nil, unknownConnection, err
}

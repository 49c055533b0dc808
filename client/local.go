package client

import (
	"context"
	"net/http"
)

// LocalTransport is a transport of Options.HTTPClient that leads to a node in the same process. The client hands it
// requests without HTTP. Timeouts do not apply to them: the node bounds its own waits.
type LocalTransport interface {
	http.RoundTripper
	// Post returns the node's response. It keeps nothing of body.
	Post(path, token, contentType string, body []byte) (status int, responseType, retryAfter string, response []byte)
}

func (c *caller) exchangeLocally(ctx context.Context, r *request) (a *answer, unsent bool, err error) {
	if err := ctx.Err(); err != nil {
		return nil, true, err
	}
	a = new(answer)
	a.status, a.contentType, a.retryAfter, a.body = c.local.Post(r.path, c.token, r.contentType, r.body)
	return a, false, ctx.Err() // a caller that has left loses the response, as over a network
}

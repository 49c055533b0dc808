package gateway

import (
	"bytes"
	"io"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client/gateway/credential"
)

// The hazard: a provider's error goes to the caller, and some quote the request's credential. AWS does when
// it refuses a signature, and Google when a key is suspended.

const (
	minSecret    = 8        // bytes; anything shorter is a placeholder, and would match ordinary text
	maxErrorHead = 64 << 10 // bytes of an error that are searched
)

var secretHeaders = []string{"Authorization", "Api-Key", "X-Api-Key", "X-Goog-Api-Key", credential.SessionHeader}

// discreet takes a request's credentials out of an error response.
type discreet struct{ over http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (d discreet) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := d.over.RoundTrip(r)
	if err == nil && resp.StatusCode >= http.StatusBadRequest {
		resp.Body = &discreetBody{ReadCloser: resp.Body, sent: r.Header}
		resp.Header.Del("Content-Length")
	}
	return resp, err
}

// discreetBody reads nothing before it is asked to, so that a failover does not wait for it.
type discreetBody struct {
	io.ReadCloser
	sent http.Header
	from io.Reader
}

func (b *discreetBody) Read(p []byte) (int, error) {
	if b.from == nil {
		var rest io.Reader = b.ReadCloser
		head, err := io.ReadAll(io.LimitReader(rest, maxErrorHead))
		if err != nil {
			rest = failingReader{err}
		}
		for _, name := range secretHeaders {
			if secret := strings.TrimPrefix(b.sent.Get(name), "Bearer "); len(secret) >= minSecret {
				head = bytes.ReplaceAll(head, []byte(secret), []byte("…"))
			}
		}
		b.from = io.MultiReader(bytes.NewReader(head), rest)
	}
	return b.from.Read(p)
}

package gateway

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// query returns the client's parameters that a provider gets. Others might choose a model or an account.
func query(in *http.Request) string {
	if in.URL.Query().Get("beta") == "true" {
		return "beta=true"
	}
	return ""
}

// outgoing makes the request for a provider, without its body. Send it with Gateway.base, which adds tokens
// and signatures.
func outgoing(ctx context.Context, in *http.Request, to route) (*http.Request, error) {
	return hop{in: in, to: to}.outgoing(ctx)
}

func (h hop) outgoing(ctx context.Context) (*http.Request, error) {
	if err := h.to.missingSecrets(); err != nil {
		return nil, err
	}
	k := h.to.kind()
	address, kept := k.address(h)
	out, err := http.NewRequestWithContext(ctx, h.in.Method, address, nil)
	if err != nil {
		return nil, err
	}
	out.URL.RawQuery = kept
	for _, name := range forwarded {
		if values := h.in.Header[name]; len(values) > 0 {
			out.Header[name] = values
		}
	}
	if h.to.Credential != "" && !h.to.signsIn() {
		out.Header.Set(k.key(h))
	}
	for name, value := range h.to.Headers {
		out.Header.Set(name, value)
	}
	if h.request != nil {
		h.request.Rewrite = nil // that of the provider before
		if a, ok := k.(adapter); ok && !h.to.external {
			a.adapt(h, out.Header)
		}
	}
	return out, nil
}

// restore puts a provider's response into the form that the client reads.
func (h hop) restore(resp *http.Response) {
	if a, ok := h.to.kind().(adapter); ok && !h.to.external {
		a.restore(h, resp)
	}
}

// rewriteBody replaces a short body, such as an error's.
func rewriteBody(resp *http.Response, change func(body []byte) []byte) {
	const maxShortBody = 64 << 10
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxShortBody)) // what has come is all that can be passed on
	resp.Body.Close()
	body = change(body)
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	resp.Header.Del("Content-Length")
}

func asAnthropicError(resp *http.Response) {
	rewriteBody(resp, func(body []byte) []byte { return provider.AsAnthropicError(resp.StatusCode, body) })
	resp.Header.Set("Content-Type", "application/json")
}

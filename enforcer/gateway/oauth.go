package gateway

import (
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/origin"
)

// isOAuth reports whether a path is one at which programs log in or exchange a token. A node serves them.
func isOAuth(path string) bool {
	return path == "/.well-known/oauth-authorization-server" || strings.HasPrefix(path, "/v1/oauth/")
}

// oauthTarget returns the address of such a request as its sender has it, from which the node makes its links.
func oauthTarget(r *http.Request) string {
	base, _ := origin.Of("", r) // the node knows the configured URL
	return base + r.URL.EscapedPath()
}

// isAgentTelemetry reports whether a request is one that Claude Code sends to the gateway that it has logged in to.
func isAgentTelemetry(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == "/v1/metrics" || r.URL.Path == "/v1/logs" || r.URL.Path == "/v1/traces")
}

// discardTelemetry accepts an OTLP request and keeps nothing of it. An error would have the client retry.
func discardTelemetry(w http.ResponseWriter, r *http.Request) {
	const maxRead = 1 << 20 // bytes; beyond it the connection is closed
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(holderBodyWithin))
	_, _ = io.CopyN(io.Discard, r.Body, maxRead)
	if r.Header.Get("Content-Type") == "application/x-protobuf" { // in which an empty message has no bytes
		w.Header().Set("Content-Type", "application/x-protobuf")
		return
	}
	sendJSON(w, struct{}{})
}

package api

import (
	"net/http"
	"strings"
)

// ConsolePath is where the console is served; its own routes are below it.
const ConsolePath = "/console/"

// The paths of OAuth 2.0, which the control plane and every gateway serve.
const (
	OAuthMetadataPath = "/.well-known/oauth-authorization-server"
	OAuthDevicePath   = "/v1/oauth/device"
	OAuthTokenPath    = "/v1/oauth/token"
	OAuthRevokePath   = "/v1/oauth/revoke"
)

func isOAuth(path string) bool {
	return path == OAuthMetadataPath || path == OAuthDevicePath || path == OAuthTokenPath || path == OAuthRevokePath
}

// isProbe reports whether a path must be answered however busy the node is.
func isProbe(path string) bool {
	return path == "/healthz" || path == "/readyz" || path == "/metrics"
}

// isOpen reports whether a path is answered without a token.
func isOpen(path string) bool {
	return isProbe(path) || path == documentPath || isOAuth(path) || strings.HasPrefix(path, ConsolePath)
}

// isLost reports whether a browser has been sent to the node's bare address.
func isLost(r *http.Request) bool {
	return r.Method == http.MethodGet && r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html")
}

// LeadTo redirects to a relative address, which http.Redirect would make absolute: a proxy may have taken a prefix off.
func LeadTo(w http.ResponseWriter, place string) {
	w.Header().Set("Location", place)
	w.WriteHeader(http.StatusFound)
}

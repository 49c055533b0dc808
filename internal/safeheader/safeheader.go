package safeheader

import (
	"net/http"
	"slices"
)

const policy = "Content-Security-Policy"

// ownPolicy lets a page load nothing. It has no sandbox, in which a browser would not follow the pages of a sign-in.
const ownPolicy = "default-src 'none'; base-uri 'none'; frame-ancestors 'none'"

// SandboxPolicy also gives a page an origin of its own. It is for content that others have written.
const SandboxPolicy = ownPolicy + "; sandbox"

// Header is a header in canonical form.
type Header struct{ Name, Value string }

// Own is for the control plane, and Sandboxed for every other listener.
var (
	Own       = []Header{{"X-Content-Type-Options", "nosniff"}, {"Cache-Control", "no-store"}, {policy, ownPolicy}}
	Sandboxed = []Header{Own[0], Own[1], {policy, SandboxPolicy}}
)

// Set sets headers. overHTTPS says that callers reach the listener by HTTPS, which browsers then insist on for a year.
func Set(h http.Header, headers []Header, overHTTPS bool) {
	for _, x := range headers {
		h.Set(x.Name, x.Value)
	}
	if overHTTPS {
		h.Set("Strict-Transport-Security", "max-age=31536000")
	}
}

// Has reports whether a canonical name is that of one of these headers, which a relayed response must not replace.
func Has(name string) bool {
	return slices.ContainsFunc(Own, func(x Header) bool { return x.Name == name })
}

// Handler returns a handler that sets headers before it calls next.
func Handler(headers []Header, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		Set(w.Header(), headers, false)
		next.ServeHTTP(w, r)
	})
}

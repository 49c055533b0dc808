package gateway

import (
	"bytes"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// An imported key has the secret that LiteLLM issued. It looks like any provider's key and has no checksum,
// so the gateway can keep from providers only the one that the request itself presents.
const headerLiteLLMKey = "X-Litellm-Api-Key"

// keyOf returns the caller's key. Of several, one that Bursar issued counts, then the one that LiteLLM would take,
// then a token.
func keyOf(r *http.Request) string {
	key := provider.Key(r.Header.Get, r.URL.RawQuery, keyPrefix)
	if strings.HasPrefix(key, keyPrefix) {
		return key
	}
	for _, name := range [...]string{headerLiteLLMKey, "Authorization"} {
		if value := lastWord(r.Header.Get(name)); secretscan.MayBeImported(value) || strings.HasPrefix(value, keyPrefix) {
			return value
		}
	}
	if bearer := lastWord(r.Header.Get("Authorization")); !secretscan.MayBeImported(key) && !isToken(key) && isToken(bearer) {
		return bearer
	}
	return key
}

// lastWord returns what follows the last space. It searches forwards, which is many times faster in a long token.
func lastWord(s string) string {
	for {
		_, rest, found := strings.Cut(s, " ")
		if !found {
			return s
		}
		s = rest
	}
}

// headersHaveOwnKey reports whether a header that goes out, or into the ledger, contains the caller's imported key or token.
func headersHaveOwnKey(r *http.Request) bool {
	key := keyOf(r)
	if !secretscan.MayBeImported(key) && !isToken(key) {
		return false
	}
	for name, values := range r.Header {
		kept := strings.HasPrefix(name, "Bursar-") || name == "Tracestate" ||
			slices.ContainsFunc(forwarded, func(f string) bool { return strings.EqualFold(f, name) })
		if kept && slices.ContainsFunc(values, func(value string) bool { return strings.Contains(value, key) }) {
			return true
		}
	}
	return false
}

// maskOwnKey overwrites the caller's imported key in a body, and has its owner alerted.
func (g *Gateway) maskOwnKey(r *http.Request, body []byte) {
	key := keyOf(r)
	if isToken(key) {
		g.maskOwnToken(key, body)
	}
	if !secretscan.MayBeImported(key) {
		return
	}
	secret := []byte(key)
	for at := bytes.Index(body, secret); at >= 0; at = bytes.Index(body, secret) {
		g.exposed.seen(secret)
		g.metrics.masked.Inc()
		rest := body[at+len(secretscan.ImportedPrefix) : at+len(secret)]
		for i := copy(rest, maskText); i < len(rest); i++ {
			rest[i] = '*'
		}
		body = body[at+len(secret):]
	}
}

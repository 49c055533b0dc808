package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
)

// Issuer starts an identity provider that has a discovery document and nothing else, which is enough to be
// saved. It returns its URL, on loopback.
func Issuer(t testing.TB) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		self := "http://" + r.Host
		json.NewEncoder(w).Encode(map[string]string{"issuer": self, "authorization_endpoint": self + "/authorize", "token_endpoint": self + "/token"})
	}))
	t.Cleanup(s.Close)
	return s.URL
}

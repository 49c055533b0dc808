package apply

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

const gitHubIssuer = "https://token.actions.githubusercontent.com"

// withUnsafeTrust has the trust old, which any repository's main branch passes.
func withUnsafeTrust(t *testing.T, warnings *strings.Builder) *cli.Conn {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/accounts/acme/trusts/old" {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"status":404,"code":"not_found"}`)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"id":"old","issuer":%q,"audience":"a","claims":{"ref":"refs/heads/main"},"key":"key_1","unsafe":"claims leave the owner open"}`, gitHubIssuer)
	}))
	t.Cleanup(server.Close)
	a, err := client.NewAdmin([]string{server.URL}, "bt_test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return &cli.Conn{Admin: a, Warnings: warnings}
}

func TestAFileMayNotHaveAnUnsafeTrust(t *testing.T) {
	s := withUnsafeTrust(t, new(strings.Builder))
	for _, c := range []struct {
		id, claim, pattern string
		refused            bool
	}{
		{"old", "ref", "refs/heads/main", true},
		{"old", "ref", "refs/heads/*", true},
		{"new", "ref", "refs/heads/main", true},
		{"new", "repository_owner_id", "123", false},
	} {
		check := &fileCheck{conn: s}
		check.part = sectionOf(&accountEntry{ID: "acme"})
		check.trust(t.Context(), "trust", &trustEntry{ID: c.id, Issuer: gitHubIssuer, Audience: "a", Key: "key_1", Claims: map[string]string{c.claim: c.pattern}})
		if got := fmt.Sprint(check.problems); strings.Contains(got, "whose tokens to accept") != c.refused {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAFilesNewTrustWithAKeyNeedsAClaim(t *testing.T) {
	s := withUnsafeTrust(t, new(strings.Builder))
	for id, refused := range map[string]bool{"old": false, "new": true} {
		check := &fileCheck{conn: s}
		check.part = sectionOf(&accountEntry{ID: "acme"})
		check.trust(t.Context(), "trust", &trustEntry{ID: id, Issuer: "https://ci.example", Audience: "a", Key: "key_1"})
		if got := fmt.Sprint(check.problems); strings.Contains(got, "needs a claim") != refused {
			t.Errorf("%s: %s", id, got)
		}
	}
}

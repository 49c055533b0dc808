package apply

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// A file that is applied twice makes its keys once, and leaves alone what it does not say.
func TestPoliciesAndKeysAreAppliedAgainWithoutAChange(t *testing.T) {
	var writes []string
	keys := []client.Key{{ID: "key_0", Name: "ci", Entity: "alice", Status: "revoked"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := strings.TrimPrefix(r.URL.Path, "/v1/accounts/acme/")
		w.Header().Set("Content-Type", "application/json")
		var k client.Key
		switch {
		case r.Method == http.MethodGet && path == "keys":
			json.NewEncoder(w).Encode(client.List[client.Key]{Items: keys})
			return
		case r.Method == http.MethodGet:
			fmt.Fprint(w, `{"keys":["key_9"],"entities":["old"]}`)
			return
		case path == "keys":
			json.NewDecoder(r.Body).Decode(&k)
			k.ID, k.Secret, k.Status = "key_1", "bk_secret", "active"
			keys = append(keys, k)
			json.NewEncoder(w).Encode(k)
		case strings.HasSuffix(path, "/bindings"):
			var b client.Bindings
			json.NewDecoder(r.Body).Decode(&b)
			path += fmt.Sprint(b.Keys, b.Entities)
			fmt.Fprint(w, "{}")
		default:
			fmt.Fprint(w, "{}")
		}
		writes = append(writes, r.Method+" "+path)
	}))
	defer server.Close()
	a, err := client.NewAdmin([]string{server.URL}, "bt_test")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	for run, want := range []struct {
		writes []string
		said   string
	}{
		{[]string{"PUT policies/careful", "PUT policies/careful/bindings[key_9] [team-a]", "POST keys"}, "policies 1, keys 1.\nNew key ci of alice in acme: bk_secret"},
		{[]string{"PUT policies/careful", "PUT policies/careful/bindings[key_9] [team-a]", "PUT keys/key_1"}, "policies 1, keys 1."},
	} {
		file, err := decodeText(t, offline(), `accounts:
  - id: acme
    policies: [{id: careful, models: {allow: [gpt-*]}, rates: [requests=60/minute], budgets: [usd=5.00/month], bind: [team-a]}]
    keys: [{name: ci, entity: alice, policies: [careful]}]
`)
		if err != nil {
			t.Fatal(err)
		}
		writes = nil
		done := &applied{}
		if err := file.apply(t.Context(), &cli.Conn{Admin: a}, done); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(writes, want.writes) || !strings.HasSuffix(done.String(), want.said) {
			t.Errorf("run %d: %q, %q; want %q, %q", run, writes, done, want.writes, want.said)
		}
	}
}

package apply

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func TestProvidersAreAppliedWithSecretsFromTheEnvironment(t *testing.T) {
	t.Setenv("TEST_SECRET", "s3")
	puts := map[string]string{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		puts[r.URL.Path] = string(body)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, "{}")
	}))
	defer server.Close()
	a, err := client.NewAdmin([]string{server.URL}, "bt_test")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	apply := func(text string) (*applied, error) {
		file, err := decodeText(t, offline(), text)
		if err != nil {
			t.Fatal(err)
		}
		done := &applied{}
		return done, file.apply(t.Context(), &cli.Conn{Admin: a}, done)
	}
	done, err := apply(`
providers:
  - {id: all, kind: openai, credential: $TEST_SECRET, price_prefix: azure/eu, price_as: {prod: gpt-4o}, price_factor: 1.10, headers: {X-W: $TEST_SECRET}}
accounts:
  - {id: acme, providers: [{id: cleared, kind: demo, headers: {}}, {id: kept, kind: demo}]}
`)
	if err != nil || !strings.HasSuffix(done.String(), "providers 3.") {
		t.Fatal(done, err)
	}
	for _, want := range []string{`"credential":"s3"`, `"price_prefix":"azure/eu"`, `"price_as":{"prod":"gpt-4o"}`, `"price_factor":"1.10"`, `"headers":{"X-W":"s3"}`} {
		if got := puts["/v1/providers/all"]; !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
	if cleared, kept := puts["/v1/accounts/acme/providers/cleared"], puts["/v1/accounts/acme/providers/kept"]; !strings.Contains(cleared, `"headers":{}`) || strings.Contains(kept, "headers") {
		t.Errorf("with no headers: %s; without the field: %s", cleared, kept)
	}
	if _, err := apply("providers: [{id: a, kind: demo, headers: {X-W: $TEST_UNSET}}]"); err == nil || !strings.Contains(err.Error(), "X-W: $TEST_UNSET is not set") {
		t.Errorf("a variable that is not set: %v", err)
	}
}

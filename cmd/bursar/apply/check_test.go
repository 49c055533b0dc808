package apply

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

// readOnlyCluster has the account old with the entity there and the policy kept. It fails the test on a write.
func readOnlyCluster(t *testing.T) *cli.Conn {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("%s %s", r.Method, r.URL)
		}
		body, ok := map[string]string{
			"/v1/accounts/old": `{"id":"old"}`, "/v1/accounts/old/entities/there": `{"id":"there"}`, "/v1/accounts/old/entities": `{"items":[{"id":"there"}]}`,
			"/v1/accounts/old/policies": `{"items":[{"id":"kept"}]}`, "/v1/entity-types": `{"items":[]}`, "/v1/capabilities": `{"items":[]}`,
		}[r.URL.Path]
		if w.Header().Set("Content-Type", "application/json"); !ok {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			body = `{"status":404,"code":"not_found"}`
		}
		fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	a, err := client.NewAdmin([]string{server.URL}, "bt_test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return &cli.Conn{Admin: a, Warnings: io.Discard}
}

func decodeText(t testing.TB, s *cli.Conn, text string) (*configuration, error) {
	doc, err := input.Tree([]byte(text))
	if err != nil {
		return nil, err
	}
	return DecodeConfiguration(t.Context(), s, doc)
}

func TestTheWholeFileIsCheckedFirst(t *testing.T) {
	const good = `entity_types: [{id: team}]
capabilities: [{id: audio, unit: second, decimals: 3}]
accounts:
- {id: new, name: New, timezone: Europe/Paris, entities: [{id: b, type: team, parent: a}, {id: a, type: team}]}
- id: old
  assignments: [{entity: there, capability: audio, limit: 1.5, cadence: day, enforcement: soft}]
  defaults: [{id: d, subject: member, budgets: [usd=20/day]}]
  policies: [{id: p, rates: [requests=60/minute], ips: {allow: [10.0.0.0/8]}, bind: [old]}]
  keys: [{name: k, entity: there, policies: [p, kept], budgets: [usd=5/week]}]
providers: [{id: x, kind: openai, base_url: "https://example.com/v1"}]
`
	s := readOnlyCluster(t)
	for _, c := range [][3]string{
		{"", "", "<nil>"},
		{"1.5", "1.5555", "line 6: \"1.5555\" has 4 decimals"}, {"cadence: day", "cadence: daily", "daily"}, {"soft", "gentle", "must be hard or soft"},
		{"capability: audio", "capability: video", `There is no metric "video"`}, {"entity: there, cap", "entity: gone, cap", `The entity "gone" is neither`},
		{"parent: a", "parent: c", `The parent "c"`}, {"{id: a, type: team}", "{id: a, type: tribe}", `The entity type "tribe"`}, {"Paris", "Parys", "Parys"},
		{"20/day", "20,5/day", "default d"}, {"60/minute", "60/week", "Use second, minute, hour or day"}, {"/8", "/80", "is not an IP address or range"},
		{"p, kept", "p, lost", `The policy "lost"`}, {"5/week", "5/fortnight", "fortnight"}, {"name: New, ", "", "account new: This account does not exist"},
		{"https://", "", "base_url"}, {"kind: openai", "kind: openai, credential: $BURSAR_TEST_UNSET", "is not set"},
	} {
		file, err := decodeText(t, s, strings.Replace(good, c[0], c[1], 1))
		if err == nil {
			err = file.check(t.Context(), s)
		}
		if !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("with %s: %v\nwant %s", c[1], err, c[2])
		}
	}
	lines := filepath.Join(t.TempDir(), "a.ndjson")
	text := `{"account":{"id":"new","name":"New"}}` + "\n" + `{"assignment":{"entity":"new","capability":"tokens","limit":0.5}}`
	if err := os.WriteFile(lines, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := checkLines(t.Context(), s, lines, 1); !strings.Contains(fmt.Sprint(err), "line 2: ") {
		t.Errorf("half a token in line 2: %v", err)
	}
}

package apply

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func TestALimitThatMayBeInThousandsIsADecimalWithAWarning(t *testing.T) {
	var lock sync.Mutex
	var sent, warned strings.Builder
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lock.Lock()
		defer lock.Unlock()
		io.Copy(&sent, r.Body)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, "{}")
	}))
	defer server.Close()
	a, err := client.NewAdmin([]string{server.URL}, "bt_test")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	s := &cli.Conn{Admin: a, Warnings: &warned}
	s.KnownCapabilities()["audio"] = client.Capability{ID: "audio", Decimals: 3}

	file, err := decodeText(t, s, `accounts:
- id: acme
  assignments:
  - {capability: usd, limit: 12.000}
  - {capability: usd, limit: 12.00, carry_over: {max: 100.000}}
  - {capability: audio, limit: 13.000}
  - {capability: usd, limit: 1200.000, carry_over: {max: 0.500}}
  defaults: [{id: d, budgets: [usd=1.250/day]}]
  policies: [{id: p, budgets: [usd=2.500/day, audio=2.500/day]}]
  keys: [{name: k, entity: acme, budgets: [usd=3.000/day]}]
`)
	if err != nil {
		t.Fatal(err)
	}
	if err := file.apply(t.Context(), s, &applied{}); err != nil {
		t.Fatal(err)
	}
	lines := `{"account": {"id": "acme"}}` + "\n" + `{"assignment": {"capability": "usd", "limit": 4.000}}`
	if err := applyLines(t.Context(), s, strings.NewReader(lines), 1, cli.NewProgress(io.Discard), &applied{}); err != nil {
		t.Fatal(err)
	}
	if got, err := s.ParseBudgets(t.Context(), []string{"usd=5.000/day"}); err != nil || *got[0].Limit != 5e9 {
		t.Errorf("--budget usd=5.000/day: %+v, %v", got, err)
	}

	want := `warning: line 4: 12.000 is read as 12, because a dot marks decimals. If you meant thousands, write 12_000. Otherwise, write 12 to avoid this warning.
warning: line 5: 100.000 is read as 100, because a dot marks decimals. If you meant thousands, write 100_000. Otherwise, write 100 to avoid this warning.
warning: line 8: 1.250 is read as 1.25, because a dot marks decimals. If you meant thousands, write 1_250. Otherwise, write 1.25 to avoid this warning.
warning: line 9: 2.500 is read as 2.5, because a dot marks decimals. If you meant thousands, write 2_500. Otherwise, write 2.5 to avoid this warning.
warning: line 10: 3.000 is read as 3, because a dot marks decimals. If you meant thousands, write 3_000. Otherwise, write 3 to avoid this warning.
warning: line 2: 4.000 is read as 4, because a dot marks decimals. If you meant thousands, write 4_000. Otherwise, write 4 to avoid this warning.
warning: --budget usd=5.000/day: 5.000 is read as 5, because a dot marks decimals. If you meant thousands, write 5_000. Otherwise, write 5 to avoid this warning.
`
	if warned.String() != want {
		t.Errorf("got\n%swant\n%s", &warned, want)
	}
	lock.Lock()
	defer lock.Unlock()
	for _, limit := range []int64{12e9, 13e3, 1.25e9, 2.5e9, 3e9, 4e9} {
		if !strings.Contains(sent.String(), fmt.Sprintf(`"limit":%d,`, limit)) {
			t.Errorf("no limit %d in %s", limit, &sent)
		}
	}
}

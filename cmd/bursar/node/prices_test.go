package node

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
)

// oneReplica is a state machine whose log is whatever is proposed to it.
type oneReplica struct {
	*fsm.Machine
	proposed []fsm.Body
}

func newReplica(t *testing.T, version schema.Version) *oneReplica {
	m, err := fsm.Open(t.TempDir(), fsm.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	r := &oneReplica{Machine: m}
	if err := r.propose(t.Context(), fsm.Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(), Version: version}); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *oneReplica) propose(_ context.Context, body fsm.Body) error {
	r.proposed = append(r.proposed, body)
	index := uint64(len(r.proposed))
	data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint(index), At: time.Now().UnixMilli(), Body: body})
	if err != nil {
		return err
	}
	outcomes, err := r.Apply([]fsm.Entry{{Index: index, Term: 1, Data: data}})
	if err == nil && outcomes[0].Err != nil {
		return outcomes[0].Err
	}
	return err
}

func TestTheCatalogEntersAndLeavesTheLogOnce(t *testing.T) {
	r := newReplica(t, schema.LatestVersion)
	step := func(wanted bool, wantEntries int) {
		t.Helper()
		err := newBuiltinPrices(r.Machine, wanted, nil).ensure(t.Context(), r.propose)
		if err != nil || len(r.proposed) != wantEntries {
			t.Fatalf("%v, %d entries; want %d", err, len(r.proposed), wantEntries)
		}
	}
	step(false, 1)
	step(true, 2)
	step(true, 2)
	step(false, 3)
}

func TestRefreshKeepsTheOldPricesIfTheFileIsBad(t *testing.T) {
	models := func(n int, usd string) string {
		list := make([]string, n)
		for i := range list {
			list[i] = fmt.Sprintf(`"m%d": {"input_cost_per_token": %s}`, i, usd)
		}
		return "{" + strings.Join(list, ",\n") + "}"
	}
	files := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if file := <-files; file != "" {
			io.WriteString(w, file)
			return
		}
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer server.Close()
	u, err := input.PricesURL(strings.Replace(server.URL, "//", "//user:secret@", 1) + "/prices.json?key=secret")
	if err != nil {
		t.Fatal(err)
	}
	r := newReplica(t, schema.LatestVersion)
	var log strings.Builder
	refresh := priceRefresh{url: u, machine: r.Machine, log: slog.New(slog.NewTextHandler(&log, nil))}
	for _, step := range []struct {
		file     string
		versions int
		cause    string
	}{
		{`{"error": {"message": "busy"}}`, 0, "has no prices"},
		{models(20, "1"), 1, ""},
		{models(20, "1"), 1, ""},
		{"", 1, "status 502"},
		{models(20, "2")[:100], 1, "line 3"},
		{models(17, "2"), 1, "drops 3 of 20"},
		{models(18, "2"), 2, ""},
	} {
		files <- step.file
		ok := refresh.once(t.Context(), r.propose)
		note := r.proposed[len(r.proposed)-1].(fsm.Note)
		versions := 0
		r.View(func(v *fsm.View) { versions = len(v.PriceVersions()) })
		if ok != (step.cause == "") || ok != (note.Reason == "") || versions != step.versions || !strings.Contains(string(note.Detail), step.cause) {
			t.Errorf("%.40q: ok %v, %d versions, %s", step.file, ok, versions, note.Detail)
		}
		if strings.Contains(log.String()+string(note.Detail), "secret") {
			t.Fatalf("a secret is shown: %s %s", &log, note.Detail)
		}
	}
}

func TestPricesURLNeedsTLSBeyondLoopback(t *testing.T) {
	for text, ok := range map[string]bool{"https://example.com/p": true, "http://localhost/p": true, "http://example.com/p": false, "file:///p": false, "p.json": false} {
		if _, err := input.PricesURL(text); (err == nil) != ok {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestTheClustersRefreshKeepsPricesAndReportsLargeChanges(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"same":{"input_cost_per_token":1},"empty":{},"dearer":{"input_cost_per_token":3},
			"free":{"input_cost_per_token":0},"mine":{"input_cost_per_token":5},"new":{"input_cost_per_token":1}}`)
	}))
	defer server.Close()
	const both = `{"input_cost_per_token":1,"cache_read_input_token_cost":2}`
	m, err := price.ParseMap([]byte(`{"same":` + both + `,"empty":` + both + `,"dearer":` + both + `,"free":` + both + `,"mine":` + both + `}`))
	for i := range m.Entries {
		if m.Entries[i].Name != "mine" {
			m.Entries[i].Origin = price.FromRefresh
		}
	}
	r := newReplica(t, schema.LatestVersion)
	if err != nil || r.propose(t.Context(), fsm.PutPrices{Entries: m.Entries}) != nil || r.propose(t.Context(), fsm.PutPriceSetting{RefreshURL: &server.URL}) != nil {
		t.Fatal(err)
	}
	refresh := priceRefresh{machine: r.Machine, log: slog.New(slog.DiscardHandler)}.withSetting()
	ok := refresh.once(t.Context(), r.propose)
	_, book, _ := refresh.present()
	for model, want := range map[string]int{"same": 2, "empty": 2, "mine": 2, "free": 2, "dearer": 1, "new": 1} {
		if e := book.Exactly(model); !ok || e == nil || len(e.Prices) != want {
			t.Errorf("%s has %+v, want %d prices", model, e, want)
		}
	}
	const want = "prices at least doubled or halved for dearer; some prices were removed for dearer (cache_read_input_token_cost); " +
		"a new price of zero was not applied for free"
	if note := r.proposed[len(r.proposed)-1].(fsm.Note); !strings.Contains(string(note.Detail), want) {
		t.Errorf("the audit trail has %s", note.Detail)
	}
}

func TestWaitingLinesBringARefreshAtOnceAndThenHourly(t *testing.T) {
	for succeeds, want := range map[bool]string{true: "[0 10 70 130 1440]", false: "[0 10 70 130 190]"} {
		var s refreshSchedule
		var minutes []int
		for minute := 0; len(minutes) < 5; minute++ {
			linesWait := minute >= 10 && minute < 150
			s.runIfDue(time.Unix(int64(minute)*60, 0), 0, linesWait, func(bool) bool {
				minutes = append(minutes, minute)
				return succeeds
			})
		}
		if got := fmt.Sprint(minutes); got != want {
			t.Errorf("succeeds=%v: it runs in the minutes %s, want %s", succeeds, got, want)
		}
	}
}

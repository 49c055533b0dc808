package clickhouse

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// awkward is an end user's name that would break out of a pasted text.
const awkward = `o'brien\n') OR 1 = 1 -- {é}`

var now = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC).UnixMilli()

func must[T any](x T, err error) T {
	if err != nil {
		panic(err)
	}
	return x
}

// sealedLedger returns a machine with three segments and some unsealed lines, and the directory that is its archive.
func sealedLedger(t *testing.T) (*fsm.Machine, string) {
	dir := filepath.Join(t.TempDir(), "state")
	m := must(fsm.Open(dir, fsm.Options{Logger: slog.New(slog.DiscardHandler)}))
	t.Cleanup(func() { m.Close() })
	index, archive := uint64(0), filepath.Join(dir, "segments")
	apply := func(body fsm.Body) {
		index++
		data := must(fsm.Encode(&fsm.Command{At: now, Version: schema.LatestVersion, Body: body}))
		if o := must(m.Apply([]fsm.Entry{{Index: index, Term: 1, Data: data}})); o[0].Err != nil {
			t.Fatalf("%T: %v", body, o[0].Err)
		}
	}
	apply(fsm.Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
	apply(fsm.PutAccount{ID: "acme", Timezone: "Asia/Kolkata"})
	apply(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "team"}}})
	apply(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "a", Type: "team", Metadata: map[string]string{"cc": "4711"}}, {ID: "b", Type: "team"}}})
	dice := rand.New(rand.NewPCG(1, 2))
	for batch := range 4 {
		events := make([]schema.Event, 300)
		for i := range events {
			events[i] = randomEvent(dice, fmt.Sprint("evt-", batch, "-", i))
		}
		apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: events}}})
		if batch == 3 {
			break
		}
		apply(fsm.Correct{Account: "acme", Items: []fsm.Correction{{ID: fmt.Sprint("c-", batch), Event: events[7].ID, Kind: schema.KindVoid}}})
		s := must(m.BuildSegment(t.Context(), "acme"))
		apply(fsm.SealLines{Segment: *s})
		apply(fsm.MarkArchived{File: s.File, Archive: archive})
		apply(fsm.EvictLines{Account: "acme", Through: uint64(256 * (batch + 1))})
	}
	return m, archive
}

func randomEvent(dice *rand.Rand, id string) schema.Event {
	pick := func(of ...string) string { return of[dice.IntN(len(of))] }
	e := schema.Event{
		Account: "acme", ID: id, Node: 1, At: now - dice.Int64N(3*24*3600_000), ReceivedAt: now, Chain: []string{pick("a", "b"), "acme"},
		Member: pick("", "ada", "bob"), Model: pick("", "small", "large"),
		Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: 100 + dice.Int64N(1e15)}},
	}
	if dice.IntN(4) > 0 {
		e.Subjects = must(schema.NewSubjects(map[string]string{"end_user": pick("u-1", "u:2", awkward), "tag": pick("x", "y")}))
	}
	if dice.IntN(9) == 0 && e.Model != "" {
		e.Billing = &schema.Billing{Parts: []schema.CallPart{
			{
				Model: e.Model, Usage: []schema.Quantity{
					{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: e.Usage[1].Amount - 70},
				},
			},
			{Model: "judge", Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 70}}},
		}}
	}
	return e
}

// startEngines starts testdata/engines.py, and returns its URL.
func startEngines(t *testing.T) string {
	python := os.Getenv("BURSAR_SQL_PYTHON")
	if python == "" && os.Getenv("BURSAR_REQUIRE_TOOLS") == "" || testing.Short() {
		t.Skip("set BURSAR_SQL_PYTHON to a Python with testdata/requirements.txt")
	}
	cmd := exec.Command(python, must(filepath.Abs("testdata/engines.py")))
	cmd.Dir, cmd.Stderr = t.TempDir(), os.Stderr
	cmd.Env = []string{"HOME=" + cmd.Dir, "TMPDIR=" + cmd.Dir}
	in, out := must(cmd.StdinPipe()), must(cmd.StdoutPipe())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); cmd.Wait() })
	return strings.TrimSpace(must(bufio.NewReader(out).ReadString('\n')))
}

func allRows(t *testing.T, r *report.Reader, q ledger.UsageQuery) (all []ledger.UsageRow, err error) {
	q.Limit = ledger.MaxPage
	for source := r.Source(t.Context(), "acme", q); ; {
		rows, next, err := source(q)
		if all, q.After = append(all, rows...), next; next == "" || err != nil {
			return all, err
		}
	}
}

func TestTheEnginesAddUpAsANodeDoes(t *testing.T) {
	server := startEngines(t)
	m, archive := sealedLedger(t)
	local, remote := report.NewReader(m, nil), report.NewReader(m, must(New(server, archive, archive)))
	remote.EngineLines, remote.MaxLines = 1, 1 // so it reads no sealed line itself
	by := func(d ...schema.Dimension) []schema.Dimension { return d }
	for _, q := range []ledger.UsageQuery{
		{Bucket: schema.BucketMinute, From: now - 24*3600_000, GroupBy: by(ledger.ByEntity, ledger.ByModel)},
		{Bucket: schema.BucketHour, From: now - 50*3600_000, Entity: "a", GroupBy: by("subject:end_user", ledger.ByCapability)},
		{Bucket: schema.BucketDay, Subject: "end_user:" + awkward, GroupBy: by("metadata:cc")},
		{Bucket: schema.BucketDay, Subject: "end_user:u:2", Member: "ada", GroupBy: by(ledger.ByModel)},
		{Bucket: schema.BucketMonth, Subject: "tag:x", GroupBy: by(ledger.ByMember, ledger.ByModel)},
		{Bucket: schema.BucketMonth, Subject: "tag:y", Model: "judge", GroupBy: by(ledger.ByEntityType)},
		{Bucket: schema.BucketMonth, Subject: "tag:y", GroupBy: by("subject:end_user")},
	} {
		q.To = now
		got, err := allRows(t, remote, q)
		if want := must(allRows(t, local, q)); err != nil || len(want) == 0 || !cmp.Equal(want, got) {
			t.Errorf("%+v: %v; (-node +ClickHouse):\n%.2000s", q, err, cmp.Diff(want, got))
		}
	}

	list, _, _ := m.ListSegments("acme", 0, 10)
	t.Run("views", func(t *testing.T) { compareViews(t, server, archive, m, list[2].File.Through) })
	if err := os.Remove(filepath.Join(archive, list[1].File.Name())); err != nil {
		t.Fatal(err)
	}
	if _, err := allRows(t, remote, ledger.UsageQuery{Bucket: schema.BucketDay, To: now, Entity: "a", Subject: "tag:x"}); !errors.As(err,
		new(*report.EngineError)) {
		t.Errorf("while the archive lacks a segment: %v", err)
	}
}

// compareViews compares the views of `bursar ledger sql` with the lines up to one.
func compareViews(t *testing.T, server, archive string, m *fsm.Machine, through uint64) {
	var events, usd, judged int64
	for _, l := range must2(m.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, int(through))) {
		events, usd = events+map[string]int64{schema.KindUsage: 1, schema.KindVoid: -1}[l.Kind], usd+l.Event.Usage[1].Amount
		for _, p := range l.Event.Parts() {
			if p.Model == "judge" {
				judged += p.Usage[0].Amount
			}
		}
	}
	for engine, url := range map[string]string{"clickhouse": server, "duckdb": server + "/duckdb"} {
		ask := func(query string) string {
			response := must(http.Post(url, "text/plain", strings.NewReader(query)))
			defer response.Body.Close()
			return string(must(io.ReadAll(response.Body)))
		}
		var views strings.Builder
		k := must(kong.New(new(ctl.LedgerSQLCmd), kong.Writers(&views, &views)))
		if err := must(k.Parse([]string{"--engine", engine, "--archive", "file://" + archive})).Run(); err != nil {
			t.Fatal(err)
		}
		made := ask(views.String())
		got := ask("SELECT count(*), sum(events), sum(usd), sum(usage['usd']) FROM bursar_ledger") +
			ask("SELECT sum(usd), sum(if(model = 'judge', usd, 0)) FROM bursar_ledger_models")
		if want := fmt.Sprintf("%d\t%d\t%d\t%[3]d\n%[3]d\t%d\n", through, events, usd, judged); got != want {
			t.Errorf("%s has\n%swant\n%s%s", engine, got, want, made)
		}
	}
}

func must2[T, U any](x T, _ U, err error) T { return must(x, err) }

func TestWithoutAnEngineALongQueryIsRefusedWithAdvice(t *testing.T) {
	m, _ := sealedLedger(t)
	r := report.NewReader(m, nil)
	r.MaxLines = 500
	_, err := allRows(t, r, ledger.UsageQuery{Bucket: schema.BucketDay, To: now, Entity: "a", Subject: "tag:x"})
	if !errors.Is(err, schema.ErrInvalid) || !strings.Contains(err.Error(), "--clickhouse-url") {
		t.Errorf("a query that reads 900 sealed lines: %v", err)
	}
	if _, err := allRows(t, r, ledger.UsageQuery{Bucket: schema.BucketDay, To: now, GroupBy: []schema.Dimension{"metadata:cc"}}); err != nil {
		t.Errorf("cost centers, which have no limit: %v", err)
	}
}

func TestAWrongResponseIsAnErrorWithoutThePassword(t *testing.T) {
	request := &report.Request{
		Account: "acme", Bucket: schema.BucketDay, Files: []segment.File{{Account: "acme", From: 1, Through: 2}}, Filter: ledger.Filter{Member: awkward},
	}
	const counted = `{"wanted":0,"lines":"2"}` + "\n"
	for response, want := range map[string]string{
		counted:                         "<nil>",
		"":                              "read 0 ledger lines instead of the expected 2",
		counted + counted:               "read 4 ledger lines instead of the expected 2",
		counted + `{"exception":"oom"}`: "oom",
		counted + "__exception__":       "stopped at row 2",
		`{"wanted":1,"lines":2}`:        "a row of",
		"status":                        "status 403",
		`{"wanted":1,"amounts":["1"]}`:  "the number of amounts differs",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, password, _ := r.BasicAuth()
			if query := string(must(io.ReadAll(r.Body))); query != fromBucket || password != "hunter2" || r.URL.Query().Get("param_member") != escaper.Replace(awkward) {
				t.Errorf("%s with the password %q: %s", r.URL, password, query)
			}
			if response == "status" {
				w.WriteHeader(http.StatusForbidden)
			}
			io.WriteString(w, response)
		}))
		e := must(New(strings.Replace(server.URL, "//", "//bursar:hunter2@", 1)+"?password=hunter2", "s3://b/", server.URL+"/b"))
		answered := fmt.Sprint(e.Subtotals(t.Context(), request, nil))
		server.Close()
		if unanswered := e.Subtotals(t.Context(), request, nil); !strings.Contains(answered, want) || unanswered == nil || strings.Contains(answered+unanswered.Error(), "hunter2") {
			t.Errorf("%q: %s, want %q; without a server: %v", response, answered, want, unanswered)
		}
	}
}

func TestARoleTravelsAsAParameter(t *testing.T) {
	const role = "arn:aws:iam::111122223333:role/ledger-reader"
	var asked string
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked = r.URL.Query().Get("param_role") + " " + string(must(io.ReadAll(r.Body)))
	}))
	defer server.Close()
	e := must(New(server.URL, "s3://b/", server.URL+"/b"))
	if e.AssumeRole("x'); DROP") == nil || must(New(server.URL, "/mnt", "/mnt")).AssumeRole(role) == nil || e.AssumeRole(role) != nil {
		t.Fatal("a wrong role is taken, or the right one is not")
	}
	_ = e.Subtotals(t.Context(), &report.Request{Account: "acme", Files: []segment.File{{Account: "acme", From: 1, Through: 1}}}, nil)
	if asked != role+" "+fromBucketAsRole {
		t.Errorf("the request is %s", asked)
	}
}

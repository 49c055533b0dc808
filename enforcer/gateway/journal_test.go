package gateway

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
)

// restart opens another gateway on a copy of the journal, as a crash would leave it, and ends the first.
func (r *rig) restart() {
	r.Helper()
	left, err := os.ReadFile(filepath.Join(r.gateway.opts.Dir, journal.FileName))
	if err != nil {
		r.Fatal(err)
	}
	r.gateway.transport.Close(r.Context())
	r.open(dirWithJournal(r.T, string(left)), r.gateway.opts.Providers)
}

func dirWithJournal(t *testing.T, text string) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, journal.FileName), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestJournalOfVersion1OpensWhole(t *testing.T) {
	t.Parallel()
	const journal = `{"begin":{"id":"a","account":"acme","key":"key_1","usage":{"output_tokens":256},"model":"m","service_tier":"flex","member":"ada","at":"2026-12-01T10:00:00Z","reservation":"r","metadata":{"provider":"open"}}}
{"begin":{"id":"b","account":"acme","usage":{"output_tokens":256}}}
{"progress":"b","usage":{"output_tokens":7},"answer":"chatcmpl-1"}
{"settle":{"id":"c","account":"acme","usage":{"output_tokens":9},"basis":"told"}}
{"begin":{"id":"d","account":"acme","usage":{"output_tokens":256}}}
{"end":"d"}
`
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		r.open(dirWithJournal(t, journal), Fixed{})
		got := map[string]int64{}
		for _, e := range r.node.lines(t, 3) {
			got[e.ID+" "+e.Basis] = e.Usage["output_tokens"]
		}
		if want := map[string]int64{"a held": 256, "b counted": 7, "c told": 9}; !maps.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	})
}

func TestJournalOfANewerGatewayStopsThisOne(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`{"version":4}`,
		`{"version":2}` + "\n" + `{"refund":{"id":"a"}}`,
		`{"settle":{"id":"a","usage":{},"surcharge":1}}`,
		`{"begin":"a"}`,
		`{}`,
	} {
		dir := dirWithJournal(t, text+"\n")
		_, err := New(Options{Providers: Fixed{}, Dir: dir, Logger: slog.New(slog.DiscardHandler)})
		if left, _ := os.ReadFile(filepath.Join(dir, journal.FileName)); err == nil || !strings.Contains(err.Error(), "run that version here") || string(left) != text+"\n" {
			t.Errorf("%s: %v; the file is now %s", text, err, left)
		}
	}
}

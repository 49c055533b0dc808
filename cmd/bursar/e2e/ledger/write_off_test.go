package ledger

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

func TestALostSegmentStaysLocalAndIsWrittenOff(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	archive := t.TempDir()
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.ExtraArgs = []string{"--seal-after", "2s", "--id-window", "2s", "--archive", "file://" + archive}
	})
	c.MakeTeam("team", 1000)
	at := time.Now().Add(-time.Hour)
	event := func(i int, at time.Time) client.Event {
		return client.Event{ID: fmt.Sprint("evt-", i), Account: e2e.Account, Entities: []string{"team"}, At: at, Usage: client.Usage{"requests": 1}}
	}
	send := func(events ...client.Event) (answer client.IngestResponse) {
		c.Decided(0, "/v1/ingest", map[string]any{"events": events}, &answer)
		return answer
	}
	var events []client.Event
	for i := range 130 {
		events = append(events, event(i, at))
	}
	send(events...)
	lost := awaitArchived(c, 130)[0].Name
	e2e.Eventually(t, time.Minute, func() error {
		var found client.LedgerVerification
		if err := json.Unmarshal([]byte(c.MustBursar(0, "ledger", "verify", e2e.Account, "-o", "json")), &found); err != nil || found.Checked.Events > 64 {
			return fmt.Errorf("the state has %d event IDs: %v", found.Checked.Events, err)
		}
		return nil
	})
	says := func(code int, text string, args ...string) {
		t.Helper()
		if stdout, stderr, got := c.Bursar(0, args...); got != code || !strings.Contains(stdout+stderr, text) {
			t.Errorf("%v exits with %d, want %d and %q:\n%s%s", args, got, code, text, stdout, stderr)
		}
	}
	writeOff := []string{"ledger", "write-off", lost, "--reason", "the bucket was emptied", "--yes"}
	says(e2e.ExitFailed, "Bursar found an intact copy", writeOff...)

	c.StopAll()
	content, err := os.ReadFile(filepath.Join(archive, lost))
	if err != nil {
		t.Fatal(err)
	}
	indexes, _ := fs.Glob(os.DirFS(archive), e2e.Account+"/*.index") // one would tell that an ID is new
	loseSegment(t, c, archive, append(indexes, lost)...)
	// While the file is away, as during a restore, its events and a new one of their time are kept. They count once when it is back.
	now := time.Now()
	if got := send(events[0], event(198, at), event(199, now)); got.Accepted != 3 || len(got.Rejected) != 0 {
		t.Errorf("two old events and a new one: %+v", got)
	}
	e2e.Eventually(t, time.Minute, func() error {
		if got := send(event(199, now)); got.Duplicates != 1 || got.Durability != client.DurabilityQuorum {
			return fmt.Errorf("the new event waits for the old ones: %+v", got)
		}
		return nil
	})
	if err := os.WriteFile(filepath.Join(archive, lost), content, 0o600); err != nil {
		t.Fatal(err)
	}
	c.Settles("team", 132, time.Minute)

	c.StopAll()
	loseSegment(t, c, archive, lost)
	store, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
	public, _, _ := c.Bursar(0, "backups", "keygen", key)
	says(e2e.ExitIncomplete, lost, "backups", "run", "--to", store, "--encrypt-to", strings.TrimSpace(public))
	says(e2e.ExitIncomplete, lost, "restore", "--check", "--backup-key-file", key, store)
	says(e2e.ExitDone, lost, "restore", "--check", "--allow-missing", "--backup-key-file", key, store)
	says(e2e.ExitIncomplete, lost, "restore", "--segments-only", "--segment", lost, "--archive", "file://"+t.TempDir(), "--backup-key-file", key, store)
	file := filepath.Join(t.TempDir(), "backup")
	says(e2e.ExitIncomplete, lost, "backup", file)
	says(e2e.ExitDone, lost, "restore", "--node-id", "n1", "--data-dir", t.TempDir(), file)

	says(e2e.ExitDone, "is written off", writeOff...)
	says(e2e.ExitDone, file, "backup", "--force", file)
	if got := send(events[1], event(201, time.Now())); got.Accepted != 1 || len(got.Rejected) != 1 || got.Rejected[0].Index != 0 {
		t.Errorf("an event of the written-off segment and a new one: %+v", got)
	}
	c.Settles("team", 133, time.Minute)
	month := at.UTC().Format("2006-01")
	for _, args := range [][]string{
		{"ledger", "list", e2e.Account}, {"ledger", "verify", e2e.Account}, {"ledger", "segments", e2e.Account},
		{"statement", "preview", e2e.Account, month},
		{"statement", "preview", e2e.Account, month, "--format", "csv"},
		{"statement", "preview", e2e.Account, month, "--format", "html"},
		{"statement", "preview", e2e.Account, month, "--format", "focus"},
	} {
		says(e2e.ExitDone, "written off", args...)
	}
}

// loseSegment deletes both copies of a segment's files, and starts the stopped node.
func loseSegment(t *testing.T, c *e2e.Cluster, archive string, names ...string) {
	t.Helper()
	for _, dir := range []string{archive, filepath.Join(c.Nodes[0].Dir, node.StateDir, "segments")} {
		for _, name := range names {
			if err := os.Remove(filepath.Join(dir, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.Start(0)
	c.WaitReady(0)
}

package ledger

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/test/s3mock"
)

// awaitArchived waits until the archive has all of so many lines, and returns the segments.
func awaitArchived(c *e2e.Cluster, lines int64) []client.LedgerSegment {
	c.T.Helper()
	var list client.List[client.LedgerSegment]
	e2e.Eventually(c.T, 2*time.Minute, func() error {
		err := c.Get(0, "/v1/accounts/"+e2e.Account+"/ledger/segments", &list)
		if n := len(list.Items); err == nil && (n == 0 || list.Items[n-1].Through < uint64(lines) || !list.Items[n-1].Archived) {
			return fmt.Errorf("of %d lines these are sealed: %+v", lines, list.Items)
		}
		return err
	})
	return list.Items
}

// Leaders are killed and the bucket fails while lines are sealed. Then every disk loses its segments.
func TestSealedLinesSurviveKillsAnArchiveOutageAndSalvage(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	bucket := s3mock.Start(t, "")
	credentials := []string{"env", "AWS_ACCESS_KEY_ID=" + s3mock.KeyID, "AWS_SECRET_ACCESS_KEY=" + s3mock.Secret, "AWS_SESSION_TOKEN="}
	archive := []string{"--archive", "s3://ledger/bursar", "--s3-endpoint", bucket.URL}
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
		n.Within, n.ExtraArgs = credentials, append([]string{"--seal-after", "2s", "--id-window", "2s"}, archive...)
	})
	c.MakeTeam("team", 1_000_000)
	l := &e2e.Load{C: c, Team: "team", Limit: 1_000_000}
	l.Pick = l.AnyNode
	l.During(t.Context(), e2e.Callers{Number: 4, Most: 5000, TTL: 30 * time.Second, Pause: 40 * time.Millisecond}, func(context.Context) {
		awaitArchived(c, 150)
		for _, outage := range []bool{false, true} {
			bucket.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
				if outage {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
				return outage
			})
			leader := c.Leader()
			c.Nodes[leader].Kill()
			c.Start(leader)
			c.WaitReady(leader)
		}
		e2e.Eventually(t, time.Minute, func() error {
			_, metrics, err := c.Do(t.Context(), http.MethodGet, "http://"+c.Nodes[c.Leader()].Admin+"/metrics", nil)
			if !strings.Contains(string(metrics), "\nbursar_ledger_archive_failing 1") {
				return fmt.Errorf("the outage is not in the leader's metrics: %v", err)
			}
			if said, _, _ := c.Bursar(c.Leader(), "doctor"); !strings.Contains(said, "this node cannot write to the archive") {
				return fmt.Errorf("doctor does not tell of the outage:\n%s", said)
			}
			return nil
		})
		bucket.Intercept(nil)
	})
	l.Faults()
	segments := awaitArchived(c, l.Settled.Load())
	loseFiles := func() {
		for _, n := range c.Nodes {
			if err := os.RemoveAll(filepath.Join(n.Dir, node.StateDir, "segments", e2e.Account)); err != nil {
				t.Fatal(err)
			}
		}
	}
	loseFiles()
	c.CheckLedger(l)
	c.MustBursar(1, "ledger", "verify", e2e.Account)
	if listed := c.MustBursar(2, "ledger", "segments", e2e.Account); !strings.Contains(listed, segments[0].Name) {
		t.Errorf("the list lacks %s:\n%s", segments[0].Name, listed)
	}

	for _, n := range c.Nodes {
		n.Kill()
	}
	loseFiles()
	file := filepath.Join(t.TempDir(), "salvaged")
	salvage := []string{"salvage", file, "--data-dir", c.Nodes[0].Dir, "--data-dir", c.Nodes[1].Dir}
	if code, output := c.Command(salvage...); code != e2e.ExitIncomplete || !strings.Contains(output, segments[0].Name) {
		t.Errorf("salvage without the archive: exit code %d\n%s", code, output)
	}
	p := e2e.Launch(t, filepath.Join(t.TempDir(), "log"), credentials[1:], slices.Concat(salvage, archive, []string{"--force"})...)
	if code := p.Wait(e2e.CommandWithin); code != e2e.ExitDone {
		t.Fatalf("salvage: exit code %d\n%s", code, p.Logged())
	}
	restored := startRestored(t, 1, c.Token, file)
	restored.CheckLedger(l)
	restored.MustBursar(0, "ledger", "verify", e2e.Account)
}

func TestAnEventOlderThanTheIDWindowCountsOnce(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.ExtraArgs = []string{"--seal-after", "2s", "--id-window", "2s", "--archive", "file://" + t.TempDir()}
	})
	c.MakeTeam("team", 1000)
	at := time.Now().Add(-time.Hour)
	send := func(from, to int) {
		var events []client.Event
		for i := from; i < to; i++ {
			events = append(events, client.Event{ID: fmt.Sprint("evt-", i), Account: e2e.Account, Entities: []string{"team"}, At: at, Usage: client.Usage{"requests": 1}})
		}
		var answer any
		c.Decided(0, "/v1/ingest", map[string]any{"events": events}, &answer)
	}
	send(0, 200)
	awaitArchived(c, 200)
	e2e.Eventually(t, time.Minute, func() error {
		var found client.LedgerVerification
		if err := json.Unmarshal([]byte(c.MustBursar(0, "ledger", "verify", e2e.Account, "-o", "json")), &found); err != nil || found.Checked.Events > 64 {
			return fmt.Errorf("the state has %d event IDs: %v", found.Checked.Events, err)
		}
		return nil
	})
	send(0, 210)
	c.Settles("team", 210, time.Minute)
	c.MustBursar(0, "ledger", "void", e2e.Account, "evt-3", "--reason", "test")
	c.Settles("team", 209, time.Minute)
	c.MustBursar(0, "ledger", "verify", e2e.Account)

	// A cluster that is restored from a scheduled backup knows the old events, too.
	store, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
	public := regexp.MustCompile(`age1\w+`).FindString(c.Must("backups", "keygen", key))
	c.MustBursar(0, "backups", "run", "--to", store, "--encrypt-to", public)
	if copies, _ := filepath.Glob(store + "/segments-*/*.age"); len(copies) == 0 {
		t.Error("the backup has no segment apart from the state")
	}
	c.StopAll()
	c.Nodes[0].Dir, c.Nodes[0].ExtraArgs = filepath.Join(t.TempDir(), "restored"), nil
	c.Must("restore", "--node-id", c.Nodes[0].Name, "--data-dir", c.Nodes[0].Dir, "--in-doubt", "free", "--backup-key-file", key, store)
	c.Start(0)
	c.WaitReady(0)
	send(0, 220)
	c.Settles("team", 219, time.Minute)
}

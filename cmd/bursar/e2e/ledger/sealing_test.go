package ledger

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/s3mock"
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
		n.Within, n.ExtraArgs = credentials, append([]string{"--seal-after", "2s"}, archive...)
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
	if code, output := c.Command(salvage...); code == e2e.ExitDone || !strings.Contains(output, segments[0].Name) {
		t.Errorf("salvage without the archive: exit code %d\n%s", code, output)
	}
	p := e2e.Launch(t, filepath.Join(t.TempDir(), "log"), credentials[1:], slices.Concat(salvage, archive)...)
	if code := p.Wait(e2e.CommandWithin); code != e2e.ExitDone {
		t.Fatalf("salvage: exit code %d\n%s", code, p.Logged())
	}
	restored := startRestored(t, 1, c.Token, file)
	restored.CheckLedger(l)
	restored.MustBursar(0, "ledger", "verify", e2e.Account)
}

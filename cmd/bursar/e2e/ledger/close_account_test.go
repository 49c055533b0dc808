package ledger

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/filesearch"
)

// One node is down during the purge, and another is killed when it has begun. Events of another account go on.
func TestAPurgedAccountLeavesEveryDiskAndTheArchive(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const gone, marker = "leaving", "marked-person@example.com"
	archive := t.TempDir()
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
		n.ExtraArgs = []string{"--seal-after", "2s", "--id-window", "2s", "--purge-after", "2s", "--archive", "file://" + archive}
	})
	c.MakeTeam("team", 1_000_000)
	c.MakeTeamIn(gone, "team", 1_000_000)
	sent := 0
	send := func(node int, account, text string) (result client.IngestResponse) {
		sent++
		event := client.Event{
			ID: fmt.Sprint(text, sent), Account: account, Entities: []string{"team"}, Member: text,
			Subjects: map[string]string{"end_user": text}, Metadata: map[string]string{"note": text}, Usage: client.Usage{"requests": 1},
		}
		c.Decided(node, "/v1/ingest", map[string]any{"events": []client.Event{event}}, &result)
		return result
	}
	for i := range c.Nodes {
		send(i, gone, marker)
		c.Decided(i, "/v1/check", client.CheckRequest{Account: gone, Entities: []string{"team"}, Member: marker, ReserveTTLMS: 1000}, nil)
	}
	others := int64(1)
	send(0, e2e.Account, "other@example.com")
	head := awaitArchived(c, others)[0]
	e2e.Eventually(t, 20*time.Second, func() error {
		if found, err := filesearch.Find(vfs.Default, archive, marker); len(found) == 0 {
			return fmt.Errorf("the archive lacks the marker: %v", err)
		}
		return nil
	})

	if code, said := c.Command("account", "delete", gone, "--yes", "--admin", "http://"+c.Nodes[0].Admin); code == e2e.ExitDone || !strings.Contains(said, "before you delete it. Freezing stops") {
		t.Errorf("deleting an account that is not frozen: exit code %d\n%s", code, said)
	}
	c.MustBursar(0, "account", "freeze", gone)
	c.Nodes[2].Kill()
	e2e.Eventually(t, 20*time.Second, func() error { // an attempt whose outcome is unknown may have done it
		_, _, _ = c.Do(t.Context(), http.MethodDelete, "http://"+c.Nodes[0].Admin+"/v1/accounts/"+gone, nil)
		return c.Get(0, "/v1/deletions/"+gone, nil)
	})
	awaitDeletion := func(done func(client.Deletion) bool) {
		t.Helper()
		e2e.Eventually(t, 20*time.Second, func() error {
			others++
			send(0, e2e.Account, "other@example.com")
			var d client.Deletion
			if err := c.Get(0, "/v1/deletions/"+gone, &d); err != nil || !done(d) {
				return fmt.Errorf("the deletion is %+v, error %v", d, err)
			}
			return nil
		})
	}
	awaitDeletion(func(d client.Deletion) bool { return d.Status != "scheduled" })
	c.Nodes[1].Kill()
	c.Start(1)
	c.WaitReady(1)
	awaitDeletion(func(d client.Deletion) bool { return len(d.PendingNodes) == 1 && !d.PendingArchive })
	if said := c.MustBursar(0, "account", "deletions"); !strings.Contains(said, "scrubbing") || !strings.Contains(said, c.Nodes[2].Name) {
		t.Errorf("the list does not wait for the node that is down:\n%s", said)
	}
	if late := send(0, gone, marker); len(late.Rejected) != 1 || !strings.Contains(late.Rejected[0].Detail, "was deleted on") {
		t.Errorf("a late event gets %+v", late)
	}
	c.Start(2)
	c.WaitReady(2)
	awaitDeletion(func(d client.Deletion) bool { return d.Status == "purged" })
	c.MustBursar(2, "cluster", "scrub")

	if now := awaitArchived(c, others)[0]; now.Name != head.Name {
		t.Errorf("the other account's first segment was %s, and is %s", head.Name, now.Name)
	}
	for i := range c.Nodes {
		c.MustBursar(i, "ledger", "verify", e2e.Account)
		if lines := c.Ledger(i); int64(len(lines)) != others {
			t.Errorf("node %d has %d events of the other account, want %d", i, len(lines), others)
		}
	}
	c.MustBursar(0, "audit", "verify")
	for _, n := range c.Nodes {
		n.Kill() // a graceful stop would tidy up
	}
	for _, dir := range []string{archive, c.Nodes[0].Dir, c.Nodes[1].Dir, c.Nodes[2].Dir} {
		if found, err := filesearch.Find(vfs.Default, dir, marker); len(found) > 0 || err != nil {
			t.Errorf("the marker is still in %s: %q, error %v", filepath.Base(dir), found, err)
		}
	}
	for i := range c.Nodes {
		c.Start(i)
	}
	c.WaitReady(2)
	if lines := c.Ledger(2); int64(len(lines)) != others {
		t.Errorf("after a restart there are %d events of the other account, want %d", len(lines), others)
	}
}

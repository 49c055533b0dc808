package ledger

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Two of three nodes are lost for good. What the third has on its disk, with the
// events that it took when nobody could lead any more, becomes a new cluster:
// every acknowledged event is in it once, and what is left of the budget is
// spendable to exactly the limit.
func TestOneDiskOfThreeBecomesANewCluster(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const (
		team  = "team"
		limit = 300
		spent = 100
		late  = 8 // recorded by the last node alone
	)
	old := e2e.StartCluster(t, 3, nil)
	old.MakeTeam(team, limit)
	l := &e2e.Load{C: old, Team: team, Limit: limit}
	l.Pick = l.AnyNode
	var reservations []string
	for i := range spent {
		reservation, _ := l.Reserve(t.Context(), time.Minute, true)
		if i < spent-late {
			l.Ingest(t.Context(), fmt.Sprintf("evt-%d", i), reservation)
		} else {
			reservations = append(reservations, reservation)
		}
	}
	old.Nodes[1].Kill()
	old.Nodes[2].Kill()
	l.Pick = func() int { return 0 }
	var all sync.WaitGroup
	for i, reservation := range reservations {
		all.Go(func() { l.Ingest(t.Context(), fmt.Sprintf("late-%d", i), reservation) })
	}
	all.Wait()
	l.Faults()
	file := filepath.Join(t.TempDir(), "salvaged")
	salvage := []string{"salvage", file, "--data-dir", old.Nodes[0].Dir}
	if code, output := old.Command(salvage...); code != e2e.ExitFailed || !strings.Contains(output, "in use by another bursar process") {
		t.Fatalf("salvaging from a running node: exit code %d\n%s", code, output)
	}
	old.Nodes[0].Kill()
	t.Log(strings.TrimSpace(old.Must(salvage...)))
	if code, output := old.Command(salvage...); code != cli.ExitUsage || !strings.Contains(output, "--force") {
		t.Errorf("over a file: exit code %d\n%s", code, output)
	}
	old.Must(append(salvage, "--force", "--data-dir", old.Nodes[1].Dir, "--data-dir", old.Nodes[2].Dir)...)
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(file), ".*")); len(left) > 0 {
		t.Errorf("salvaging left %v", left)
	}

	c := startRestored(t, 1, old.Token, file, "--in-doubt", "free")
	lines := c.Ledger(0)
	for _, id := range l.Acked {
		if len(lines[id]) != 1 {
			t.Errorf("%s was acknowledged and is %d times in the ledger", id, len(lines[id]))
		}
	}
	if b, err := c.Balance(0, team); err != nil || b.Used != spent || b.InDoubt != 0 {
		t.Errorf("%+v (%v), want %d used and no doubt", b, err, spent)
	}
	after := &e2e.Load{C: c, Team: team, Limit: limit}
	after.Pick = after.AnyNode
	spendRoom(after, t, limit-spent)
	after.Faults()
	c.StopAll()
}

func TestSalvageRefusesWhatIsNoNodes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := e2e.Launch(t, filepath.Join(t.TempDir(), "log"), nil, "salvage", filepath.Join(dir, "file"), "--data-dir", dir)
	if code := p.Wait(e2e.CommandWithin); code != e2e.ExitFailed || !strings.Contains(p.Logged(), "is not a node's") {
		t.Errorf("exit code %d\n%s", code, p.Logged())
	}
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		t.Errorf("it left %v", entries)
	}
}

package lifecycle

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Three nodes that form a cluster, work and stop have nothing to warn of: an
// operator who is shown warnings of what is in order learns to look away.
//
// A machine that stands still makes nodes warn of each other, and rightly. So what
// is seen then proves nothing, and a fresh cluster tries again; but what every one of ten
// clusters warns of does not come from that. To repeat whenever there is a warning would
// be simpler, and let pass what one normal stop in two warns of.
func TestNormalStartRunAndStopLogNoWarning(t *testing.T) {
	e2e.NotShort(t) // with the race detector, nodes are silent for as long as dead ones
	const (
		attempts = 10
		silence  = 500 * time.Millisecond // after which raft stands for election
	)
	var always map[string]string
	for range attempts {
		var seen map[string]string
		var queued time.Duration
		gap := longestGap(t, func() { seen, queued = warningsOfALife(t) })
		wasCalm := gap < silence/5 && queued < silence
		if always == nil || wasCalm {
			always = seen
		}
		maps.DeleteFunc(always, func(what, _ string) bool { return seen[what] == "" })
		if len(always) == 0 || wasCalm {
			break
		}
		t.Logf("the machine stood still for %v, and a node lacked a processor for %v; warned of: %v", gap, queued, seen)
	}
	for _, line := range always {
		t.Error(line)
	}
}

// warningsOfALife starts, uses and stops a cluster. It returns what was warned of, whoever did, with one example each.
// queued is the longest that one node has waited for processors, in all.
func warningsOfALife(t *testing.T) (seen map[string]string, queued time.Duration) {
	seen = map[string]string{}
	c := e2e.StartCluster(t, 3, e2e.WithPrices)
	c.MakeTeam("team", 1_000)
	for i := range c.Nodes {
		if status, allowed := c.CheckOn(i, "team"); status != http.StatusOK || !allowed {
			seen["check"] = fmt.Sprintf("%s: a check answers %d, allowed %v", c.Nodes[i].Name, status, allowed)
		}
	}
	for _, node := range c.Nodes {
		queued = max(queued, node.Queued())
	}
	c.StopAll()
	for _, node := range c.Nodes {
		lines := 0
		for line := range strings.Lines(node.Logged()) {
			lines++
			var entry struct {
				Level slog.Level
				Msg   string
			}
			if err := json.Unmarshal([]byte(line), &entry); err != nil {
				t.Errorf("%s logged what is no entry: %s", node.Name, line)
				continue
			}
			asked := strings.Contains(entry.Msg, "--insecure-peers") // what the test's own command line asks for
			if entry.Level >= slog.LevelWarn && !asked {
				seen[entry.Msg] = node.Name + ": " + line
			}
		}
		if lines < 5 {
			t.Errorf("%s logged %d lines: the test shows nothing", node.Name, lines)
		}
	}
	return seen, queued
}

// longestGap runs f and returns for how long, at most, a goroutine could not do what nodes have to:
// run every few milliseconds, and write to their disk.
func longestGap(t *testing.T, f func()) (longest time.Duration) {
	const every = 10 * time.Millisecond
	probe, err := os.Create(filepath.Join(e2e.DataDir(t), "probe"))
	if err != nil {
		t.Fatal(err)
	}
	defer probe.Close()
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for last := time.Now(); ; {
			select {
			case <-stop:
				return
			case <-ticker.C:
				if _, err := probe.WriteString("."); errors.Join(err, probe.Sync()) != nil {
					t.Errorf("%s cannot be written", probe.Name())
				}
				now := time.Now()
				longest = max(longest, now.Sub(last)-every)
				last = now
			}
		}
	}()
	defer func() { close(stop); <-done }()
	f()
	return
}

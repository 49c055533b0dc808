package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// poisonedProgram builds the program with the further module of testdata/poison.go.txt.
func poisonedProgram(t *testing.T) string {
	dir := t.TempDir()
	modules, _ := filepath.Abs("../../../../fsm/modules/doc.go")
	source, err := os.ReadFile(modules)
	poison, unread := os.ReadFile("testdata/poison.go.txt")
	changed := strings.NewReplacer("import (", `import ("os"; "github.com/bursar-dev/bursar/fsm/schema"`, "return map[uint8]fsm.Module{", "return map[uint8]fsm.Module{31: poison{},").Replace(string(source))
	overlay, _ := json.Marshal(map[string]any{"Replace": map[string]string{modules: dir + "/doc.go"}})
	err = errors.Join(err, unread, os.WriteFile(dir+"/doc.go", append([]byte(changed), poison...), 0o600), os.WriteFile(dir+"/overlay", overlay, 0o600))
	out, unbuilt := exec.Command("go", "build", "-ldflags=-w", "-overlay", dir+"/overlay", "-o", dir+"/bursar", e2e.Package).CombinedOutput()
	if err != nil || unbuilt != nil {
		t.Fatal(err, unbuilt, string(out))
	}
	return dir + "/bursar"
}

// sendPoison returns without an answer.
func sendPoison(c *e2e.Cluster, i int) {
	ctx, cancel := context.WithTimeout(c.T.Context(), 3*time.Second)
	defer cancel()
	c.Do(ctx, http.MethodPost, "http://"+c.Nodes[i].Admin+"/v1/accounts/"+e2e.Account+"/keys", client.Key{Name: "k", Entity: "team"})
}

// namedEntry waits until a node's probes name the entry, and returns its index.
func namedEntry(c *e2e.Cluster, i int, how string) (index string) {
	t, n := c.T, c.Nodes[i]
	named := regexp.MustCompile(`entry (\d+) \(access.MakeKey\) ` + how)
	for _, addr := range []string{n.Admin, n.HTTP} {
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			status, body, err := c.Do(t.Context(), http.MethodGet, "http://"+addr+"/readyz", nil)
			if status != http.StatusServiceUnavailable || !named.Match(body) || strings.Contains(string(body), e2e.Account) {
				return fmt.Errorf("/readyz: %d %s %v", status, body, err)
			}
			index = string(named.FindSubmatch(body)[1])
			return nil
		})
	}
	probesAnswer(c, i)
	if log := n.Logged(); !named.MatchString(log) || !strings.Contains(log, "poison.Alerted") {
		t.Errorf("the log lacks the entry or its stack:\n%s", n.Tail())
	}
	return index
}

func probesAnswer(c *e2e.Cluster, i int) {
	n := c.Nodes[i]
	for url, want := range map[string]string{n.HTTP + "/healthz": "", n.Admin + "/healthz": "", n.Admin + "/metrics": "bursar_entry_applying_seconds"} {
		if status, body, err := c.Do(c.T.Context(), http.MethodGet, "http://"+url, nil); status != http.StatusOK || !strings.Contains(string(body), want) {
			c.T.Errorf("%s: %d %.200s %v", url, status, body, err)
		}
	}
}

func TestAnEntryThatStopsNodesNamesItself(t *testing.T) {
	if e2e.NotShort(t); !suite.Full() {
		t.Skip("builds another program; runs with " + suite.FullEnv)
	}
	program := poisonedProgram(t)
	t.Parallel()
	for _, how := range []string{"is stuck", "has panicked"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.Program, n.Within = program, []string{"env", "POISON=" + how} })
			c.MakeTeam("team", 10)
			spend(c, 0, "before")
			sendPoison(c, 0)
			probesAnswer(c, 0)
			index := namedEntry(c, 0, how)
			c.Nodes[0].Stop(syscall.SIGTERM, e2e.StopWithin)
			c.Start(0)
			if again := namedEntry(c, 0, how); again != index {
				t.Errorf("entry %s was skipped for %s", index, again)
			}
			c.Nodes[0].Kill()
			file := filepath.Join(t.TempDir(), "salvaged")
			salvage := []string{"POISON=has panicked", program, "salvage", file, "--data-dir", c.Nodes[0].Dir}
			if out, err := exec.Command("env", salvage...).CombinedOutput(); err == nil || !strings.Contains(string(out), "--before "+index) {
				t.Errorf("a plain salvage: %v\n%s", err, out)
			}
			if out, err := exec.Command("env", append(salvage, "--before", index)...).CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			startRestored(t, 1, c.Token, file, "--in-doubt", "free").Settles("team", 1, e2e.ReadyWithin)
		})
	}
	t.Run("on the leader alone", func(t *testing.T) {
		t.Parallel()
		onlyTheLeaderPanics(t, program)
	})
}

func spend(c *e2e.Cluster, i int, id string) {
	event := client.Event{ID: id, Account: e2e.Account, Entities: []string{"team"}, Usage: client.Usage{"requests": 1}}
	c.Decided(i, "/v1/ingest", client.IngestRequest{Events: []client.Event{event}}, nil)
}

// The others go on, so the node's log has later entries: a revocation, and an event.
func onlyTheLeaderPanics(t *testing.T, program string) {
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
		if n.Name == "node-1" {
			n.Program, n.Within = program, []string{"env", "POISON=has panicked"}
		}
	})
	c.MakeTeam("team", 10)
	var key client.Key
	keys := "http://" + c.Nodes[1].Admin + "/v1/accounts/" + e2e.Account + "/keys"
	if err := c.Insist(http.MethodPost, keys, client.Key{Name: "leaked", Entity: "team-user"}, &key); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		return c.Call(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/cluster/transfer-leadership", client.TransferLeadership{To: "node-1"}, nil)
	})
	sendPoison(c, 0)
	index := namedEntry(c, 0, "has panicked")
	c.WaitReady(1)
	c.HTTP.Timeout = e2e.ReadyWithin // a write waits for the silent node's staleness bound
	spend(c, 1, "after")
	if err := c.Insist(http.MethodDelete, keys+"/"+key.ID, nil, nil); err != nil {
		t.Fatal(err)
	}
	c.Nodes[1].Stop(syscall.SIGTERM, e2e.StopWithin) // so that its state on disk has all that it has applied
	for _, n := range c.Nodes {
		n.Kill()
	}
	file := filepath.Join(t.TempDir(), "salvaged")
	salvage := []string{"salvage", file, "--data-dir", c.Nodes[0].Dir, "--before"}
	for want, args := range map[string][]string{"has already applied": {index, "--data-dir", c.Nodes[1].Dir}, "is not an entry in the Raft log, which ends at": {"99999"}} {
		if code, out := c.Command(append(salvage, args...)...); code == e2e.ExitDone || !strings.Contains(out, want) {
			t.Errorf("%v: exit code %d\n%s", args, code, out)
		}
	}
	if out := c.Must(append(salvage, index, "--drop-event", e2e.Account+"/after")...); !strings.Contains(out, "includes 0 usage events") {
		t.Errorf("the event is not left out:\n%s", out)
	}
	out := c.Must(append(salvage, index, "--force")...)
	if t.Log(out); !strings.Contains(out, fmt.Sprintf("access.RevokeKey Account=%q ID=%q", e2e.Account, key.ID)) {
		t.Error("the revocation is not listed")
	}
	restored := startRestored(t, 1, c.Token, file, "--in-doubt", "free")
	restored.Settles("team", 1, e2e.ReadyWithin)
	restored.MustBursar(0, "ledger", "verify")
}

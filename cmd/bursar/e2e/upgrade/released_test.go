package upgrade

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// testdata/released has what the binary of each release wrote (record_test.go): three data
// directories after a graceful stop and after kill -9, a backup, exports, and what the API answered.
// All of it is invented, the secrets too.
const (
	releasedDir    = "testdata/released"
	stopped        = "stopped"
	killed         = "killed"
	spareAccount   = "spare"
	recordedEvents = 70 // more than a block of the ledger's index
)

// recordings names the folders of releasedDir, oldest first.
var recordings = []string{
	"d183be8", "b732b6f", "c68beef", "9cba5b3f", "9d4bf186", "3dc6333a", "67e7324f", "053da88a", "daeb57ed", "29bb91a0", "18e267ff",
	"70de4778", "version-14",
}

// lastRelease is the one from which a rolling upgrade works.
const lastRelease = "70de4778"

var (
	endings        = []string{stopped, killed}
	outboxEvent    = client.Event{ID: "in-the-outbox", Account: spareAccount, Entities: []string{spareAccount}, Usage: client.Usage{"requests": 1}}
	recordedPerson = client.SignIn{Email: "ann@north.test", Password: "seven invented ledgers walk"}
)

// recording is what a release answered, and the credentials that it gave out.
type recording struct {
	Service   string
	Key       string `json:",omitempty"` // empty: it had no keys, members or checkpoints
	Responses map[string]json.RawMessage
}

// eachRecording runs f for each directory below releasedDir with one of the endings.
// The small case has only the last release.
func eachRecording(t *testing.T, endings []string, f func(t *testing.T, dir string)) {
	if found, err := os.ReadDir(releasedDir); err != nil || len(found) != len(recordings) {
		t.Fatalf("%s has %d recordings, and the list has %d: %v", releasedDir, len(found), len(recordings), err)
	}
	eachOf(t, suite.Size([]string{lastRelease}, recordings), endings, f)
}

// eachOf is eachRecording for some recordings, however long the run is.
func eachOf(t *testing.T, names, endings []string, f func(t *testing.T, dir string)) {
	for _, name := range names {
		for _, ending := range endings {
			t.Run(name+"/"+ending, func(t *testing.T) { f(t, filepath.Join(releasedDir, name, ending)) })
		}
	}
}

// releasedCluster makes the places of three nodes, with the master key of all recordings.
func releasedCluster(t *testing.T) *e2e.Cluster {
	c := goldenCluster(t)
	key := writeFile(t, filepath.Join(t.TempDir(), "master.key"), strings.Repeat("k", 32))
	for _, n := range c.Nodes {
		n.ExtraArgs = append(n.ExtraArgs, "--master-key-file", key, "--outbound-allow", "127.0.0.0/8")
	}
	return c
}

func TestDirectoriesOfEveryReleaseOpenWholeAndTakeANewNode(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	releases := suite.Size([]string{recordings[0], lastRelease}, recordings)
	eachOf(t, releases, suite.Size([]string{killed}, endings), func(t *testing.T, dir string) {
		t.Parallel()
		c := releasedCluster(t)
		unpack(t, filepath.Join(dir, "nodes.tar.gz"), c.Dir)
		for i := range c.Nodes {
			c.Start(i)
		}
		c.AddNode().ExtraArgs = c.Nodes[0].ExtraArgs
		c.Start(3)
		for i := range c.Nodes {
			awaitVersion(c, i, schema.LatestVersion)
		}
		const wasBehind, wasAhead, hadNothing = 0, 2, 3
		for _, i := range suite.Size([]int{wasBehind, hadNothing}, []int{wasBehind, wasAhead, hadNothing}) {
			compareResponses(c, i, dir)
		}
		awaitOutboxEvent(c)
		useAsBefore(c, dir)
		replicasAgree(c)
	})
}

// awaitOutboxEvent waits until the ledger has the event that a recording has in an outbox, and has it once.
func awaitOutboxEvent(c *e2e.Cluster) {
	c.T.Helper()
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		var lines client.List[client.LedgerLine]
		err := c.Get(0, "/v1/accounts/"+spareAccount+"/ledger", &lines)
		if err == nil && (len(lines.Items) != 1 || lines.Items[0].EventID != outboxEvent.ID) {
			err = fmt.Errorf("the event of the outbox is not in the ledger once: %+v", lines.Items)
		}
		return err
	})
}

func TestAnOldClusterThatHasLostANodeServesOnceThatIsRemoved(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	releases := []string{"29bb91a0"}
	if suite.Full() {
		releases = recordings[:slices.Index(recordings, lastRelease)]
	}
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			c := releasedCluster(t)
			unpack(t, filepath.Join(releasedDir, release, killed, "nodes.tar.gz"), c.Dir)
			const lost = 1
			c.Start(0)
			c.Start(2)
			e2e.Eventually(t, e2e.ReadyWithin, func() error {
				_, body, err := c.Do(t.Context(), http.MethodGet, "http://"+c.Nodes[0].Admin+"/readyz", nil)
				if err == nil && !strings.Contains(string(body), "bursar cluster remove") {
					err = fmt.Errorf("/readyz does not give the way forward: %s", body)
				}
				return err
			})
			clusterVersion(c) // waits for a leader
			c.MustBursar(0, "cluster", "remove", c.Nodes[lost].Name, "--yes")
			for _, i := range []int{0, 2} {
				c.WaitReady(i)
				awaitVersion(c, i, schema.LatestVersion)
			}
			awaitOutboxEvent(c)
			c.MustBursar(0, "ledger", "verify")
		})
	}
}

func TestBackupsOfEveryReleaseRestoreWhole(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	eachRecording(t, []string{stopped}, func(t *testing.T, dir string) {
		t.Parallel()
		c := releasedCluster(t)
		c.Nodes = c.Nodes[:1]
		c.Must("restore", "--node-id", c.Nodes[0].Name, "--data-dir", c.Nodes[0].Dir, "--in-doubt", "free", filepath.Join(dir, "backup.bursar"))
		c.Start(0)
		awaitVersion(c, 0, schema.LatestVersion)
		compareResponses(c, 0, dir)
		useAsBefore(c, dir)
	})
}

func TestTheLedgerOfEveryReleaseIsSealedWhole(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	eachRecording(t, []string{stopped}, func(t *testing.T, dir string) {
		t.Parallel()
		c := releasedCluster(t)
		c.Nodes = c.Nodes[:1]
		c.Nodes[0].ExtraArgs = append(c.Nodes[0].ExtraArgs, "--seal-after", "2s", "--id-window", "2s")
		c.Must("restore", "--node-id", c.Nodes[0].Name, "--data-dir", c.Nodes[0].Dir, "--in-doubt", "free", filepath.Join(dir, "backup.bursar"))
		c.Start(0)
		awaitVersion(c, 0, schema.LatestVersion)
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			var list client.List[client.LedgerSegment]
			err := c.Get(0, "/v1/accounts/north/ledger/segments", &list)
			if n := len(list.Items); err == nil && (n == 0 || list.Items[n-1].Through < recordedEvents) {
				err = fmt.Errorf("only these lines are sealed: %+v", list.Items)
			}
			return err
		})
		compareResponses(c, 0, dir)
		c.MustBursar(0, "ledger", "verify", "north")
		useAsBefore(c, dir)
	})
}

// The state is left out, as after a crash before it was written: all of the log has to be applied.
func TestSalvageOfEveryReleaseKeepsEveryValue(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	eachRecording(t, []string{killed}, func(t *testing.T, dir string) {
		t.Parallel()
		lost, c := t.TempDir(), releasedCluster(t)
		unpack(t, filepath.Join(dir, "nodes.tar.gz"), lost)
		lost, backup := filepath.Join(lost, "node-3"), filepath.Join(lost, "backup")
		if err := errors.Join(os.RemoveAll(filepath.Join(lost, node.StateDir)), openState(t, lost).Close()); err != nil {
			t.Fatal(err)
		}
		c.Nodes = c.Nodes[:1]
		c.Must("salvage", "--data-dir", lost, backup)
		c.Must("restore", "--node-id", c.Nodes[0].Name, "--data-dir", c.Nodes[0].Dir, "--in-doubt", "free", backup)
		c.Start(0)
		awaitVersion(c, 0, schema.LatestVersion)
		compareResponses(c, 0, dir)
		auditChainsHold(c)
	})
}

func TestExportsOfEveryReleaseVerifyUnlessChanged(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	eachRecording(t, []string{stopped}, func(t *testing.T, dir string) {
		c := &e2e.Cluster{T: t}
		export := filepath.Join(dir, "ledger.ndjson")
		c.Must("ledger", "verify", "--export", export)
		changed := strings.Replace(string(readFile(t, export)), `"output_tokens":9`, `"output_tokens":8`, 1)
		if code, said := c.Command("ledger", "verify", "--export", writeFile(t, filepath.Join(t.TempDir(), "x"), changed)); code == e2e.ExitDone || !strings.Contains(said, "1 fault") {
			t.Errorf("a changed export: exit code %d\n%s", code, said)
		}
		if readRecording(t, dir).Key != "" {
			c.Must("audit", "verify", "--checkpoint", filepath.Join(dir, "checkpoint"), "--key", filepath.Join(dir, "checkpoint.key"), "--trail", filepath.Join(dir, "audit.ndjson"))
		}
	})
}

// Replicas compare checksums of what they write. So this program can only run beside a release, or
// finish its log, if it writes the same bytes for the same entries.
func TestTheLogOfEveryReleaseIsAppliedAsThatReleaseDid(t *testing.T) {
	t.Parallel()
	eachOf(t, recordings, []string{stopped}, func(t *testing.T, recorded string) {
		dir := t.TempDir()
		unpack(t, filepath.Join(recorded, "nodes.tar.gz"), dir)
		theirs, ours := openState(t, filepath.Join(dir, "node-3")), openState(t, t.TempDir())
		eventsKeepTheirHashes(t, theirs, recorded)
		index, want := theirs.Checksum()
		logs := openLog(t, filepath.Join(dir, "node-3"))
		defer logs.Close()
		entries := make([]fsm.Entry, index)
		for i := range entries {
			var l raft.Log
			if err := logs.GetLog(uint64(i+1), &l); err != nil {
				t.Fatal(err)
			}
			if entries[i] = (fsm.Entry{Index: l.Index, Term: l.Term}); l.Type == raft.LogCommand {
				entries[i].Data = l.Data
			}
		}
		for i := range slices.IndexFunc(entries, func(e fsm.Entry) bool { return fsm.IsLegacy(e.Data) }) {
			if fsm.MayBeLegacy(entries[i].Data) {
				entries[i].Data = fsm.RelabelLegacy(entries[i].Data)
			}
		}
		if _, err := ours.Apply(entries); err != nil {
			t.Fatal(err)
		}
		if _, got := ours.Checksum(); got != want || index < 30 {
			t.Errorf("after %d entries the checksum is %016x, and the release had %016x", index, got, want)
		}
	})
}

func openState(t *testing.T, dataDir string) *fsm.Machine {
	t.Helper()
	m, err := fsm.Open(filepath.Join(dataDir, node.StateDir), fsm.Options{Logger: slog.New(slog.DiscardHandler), Modules: modules.All()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

func openLog(t *testing.T, dataDir string) *raftboltdb.BoltStore {
	t.Helper()
	logs, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dataDir, "raft", "raft.db"), MsgpackUseNewTimeFormat: true})
	if err != nil {
		t.Fatal(err)
	}
	return logs
}

// awaitVersion waits until node i is ready, at a cluster version.
func awaitVersion(c *e2e.Cluster, i int, want schema.Version) {
	c.T.Helper()
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		var status client.Cluster
		if err := c.Ready(i); err != nil {
			return err
		}
		if err := c.Get(i, "/v1/cluster", &status); err != nil || status.Version == int(want) {
			return err
		}
		return fmt.Errorf("%s is at cluster version %d, want %d", c.Nodes[i].Name, status.Version, want)
	})
}

// replicasAgree stops the cluster, brings every replica to the highest applied index, and compares them.
func replicasAgree(c *e2e.Cluster) {
	c.T.Helper()
	c.StopAll()
	var machines []*fsm.Machine
	var highest uint64
	for i, n := range c.Nodes {
		machines = append(machines, openState(c.T, n.Dir))
		if index, _ := machines[i].Applied(); index > highest {
			highest = index
			c.Nodes[0], c.Nodes[i], machines[0], machines[i] = c.Nodes[i], c.Nodes[0], machines[i], machines[0]
		}
	}
	logs := openLog(c.T, c.Nodes[0].Dir)
	defer logs.Close()
	end, want := machines[0].Checksum()
	for i, m := range machines {
		for index, _ := m.Applied(); index < end; index++ {
			var l raft.Log
			if err := logs.GetLog(index+1, &l); err != nil {
				c.T.Fatal(err)
			}
			if l.Type != raft.LogCommand {
				l.Data = nil
			}
			if _, err := m.Apply([]fsm.Entry{{Index: l.Index, Term: l.Term, Data: l.Data}}); err != nil {
				c.T.Fatal(err)
			}
		}
		if _, sum := m.Checksum(); sum != want {
			c.T.Errorf("at index %d, %s has checksum %016x and %s has %016x", end, c.Nodes[i].Name, sum, c.Nodes[0].Name, want)
		}
	}
}

// useAsBefore checks that old ids, limits, credentials and hashes still count, also after new writes.
func useAsBefore(c *e2e.Cluster, dir string) {
	t, recorded := c.T, readRecording(c.T, dir)
	admin := "http://" + c.Nodes[0].Admin
	resendEvents(c, dir)
	service := *c
	service.Token = recorded.Service
	checks := map[client.Code]client.CheckRequest{
		client.CodeBudgetExhausted: {Account: "north", Entities: []string{"ann"}, Usage: client.Usage{"gpu_time": 1}},
		client.CodeOK:              {Account: "north", Entities: []string{"ann"}, Usage: client.Usage{"usd": 1}},
	}
	if recorded.Key != "" {
		checks[client.CodeModelBlocked] = client.CheckRequest{Key: recorded.Key, Model: "x-1"}
		if err := c.Insist(http.MethodPost, admin+"/v1/session", recordedPerson, nil); err != nil {
			t.Errorf("the old password: %v", err)
		}
		c.MustBursar(0, "audit", "verify", "--checkpoint", filepath.Join(dir, "checkpoint"), "--key", filepath.Join(dir, "checkpoint.key"))
	}
	for want, check := range checks {
		var d client.CheckResponse
		if service.Decided(0, "/v1/check", check, &d); d.Code != want {
			t.Errorf("%+v: %s, want %s", check, d.Code, want)
		}
	}
	c.Decided(0, "/v1/ingest", client.IngestRequest{Events: []client.Event{{ID: "new", Account: "north", Entities: []string{"ann"}, Model: "m", Usage: client.Usage{"input_tokens": 1}}}}, nil)
	c.MustBursar(0, "entity", "set", "north", "new", "team")
	c.MustBursar(0, "ledger", "verify")
	c.MustBursar(0, "audit", "verify")
	export := writeFile(t, filepath.Join(t.TempDir(), "ledger"), c.MustBursar(0, "ledger", "list", "north", "--oldest-first", "-o", "ndjson"))
	c.Must("ledger", "verify", "--export", export)
	auditChainsHold(c)
}

// auditChainsHold recomputes both chains as a customer's program does. The account's has all its entries.
func auditChainsHold(c *e2e.Cluster) {
	var all client.List[client.AuditEntry]
	if err := c.Get(0, "/v1/audit?order=asc&limit=1000", &all); err != nil {
		c.T.Fatal(err)
	}
	var before, own string
	for _, e := range all.Items {
		if hash, err := e.ChainHash(before); err != nil || hash != e.Hash {
			c.T.Fatalf("entry %d has the hash %s, computed %s: %v", e.Seq, e.Hash, hash, err)
		}
		if before = e.Hash; e.Account == nil || *e.Account != "north" {
			continue
		}
		hash, err := e.AccountChainHash(own)
		if err != nil || hash != *e.AccountHash {
			c.T.Fatalf("entry %d in the account's chain: %v", e.Seq, err)
		}
		own = hash
	}
	c.MustBursar(0, "audit", "verify", "--account", "north")
}

// compareResponses checks that node i still answers every value that the release did, or what time has made of it.
func compareResponses(c *e2e.Cluster, i int, dir string) {
	recorded := readRecording(c.T, dir)
	for path := range recorded.Responses {
		grows := strings.Contains(path, "/audit?") || strings.HasSuffix(path, "/capabilities") || strings.HasSuffix(path, "/roles")
		e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
			var got json.RawMessage
			if err := c.Get(i, path, &got); err != nil {
				return err
			}
			want, changed := recorded.responseAt(c.T, path, time.Now())
			want = withPresentSentences(want, decode(c.T, got))
			lost := lostValue(withoutPartPermissions(want), withoutPartPermissions(withoutNewRetirements(decode(c.T, got), want)), grows)
			if lost == "" {
				return nil
			}
			err := fmt.Errorf("%s: %s%s", c.Nodes[i].Name, path, lost)
			if changed { // a new leader takes a moment to renew and remove what is due
				return err
			}
			c.T.Error(err)
			return nil
		})
	}
}

// volatile are the fields that a restart or the passing of time may change.
var volatile = []string{"as_of", "applied_index", "leased", "leases", "in_doubt", "available", "last_used_at", "next", "bytes", "disk_bytes"}

// removedFields are the fields of responses that have gone with an upgrade step.
var removedFields = []string{"align_budgets"}

// lostValue says where is lacks a value of was, or returns "". It may have more fields; with grows, more items.
func lostValue(was, is any, grows bool) string {
	switch was := was.(type) {
	case map[string]any:
		is, _ := is.(map[string]any)
		for name, v := range was {
			if _, isShown := is[name]; !isShown && slices.Contains(removedFields, name) {
				continue
			}
			if lost := lostValue(v, is[name], grows && name == "items"); lost != "" && !slices.Contains(volatile, name) {
				return "." + name + lost
			}
		}
	case []any:
		is, _ := is.([]any)
		if len(is) != len(was) && !grows {
			return fmt.Sprintf(": %d items, were %d", len(is), len(was))
		}
		for i, v := range was {
			if !grows {
				if lost := lostValue(v, is[i], false); lost != "" {
					return fmt.Sprintf("[%d]%s", i, lost)
				}
			} else if !slices.ContainsFunc(is, func(now any) bool { return lostValue(v, now, false) == "" }) {
				return fmt.Sprintf(": %v is gone", v)
			}
		}
	default:
		// Releases wrote null for some empty lists and objects, against their OpenAPI documents.
		if text, _ := json.Marshal(is); was == nil && (string(text) == "[]" || string(text) == "{}") {
			return ""
		}
		if was != is {
			return fmt.Sprintf(": %v, was %v", is, was)
		}
	}
	return ""
}

// withoutPartPermissions takes from the built-in roles of a list the newer permissions that are a part of one that the
// role has. They add no right.
func withoutPartPermissions(response any) any {
	partOf := map[any]any{"usage:read": "ledger:read", "credit:grant": "assignment:write", "ledger:book": "ledger:correct"}
	page, _ := response.(map[string]any)
	items, _ := page["items"].([]any)
	for _, item := range items {
		role, _ := item.(map[string]any)
		if all, ok := role["permissions"].([]any); ok && role["builtin"] == true {
			role["permissions"] = slices.DeleteFunc(slices.Clone(all), func(p any) bool { return slices.Contains(all, partOf[p]) })
		}
	}
	return response
}

func decode(t *testing.T, data []byte) (v any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatal(err)
	}
	return v
}

func readRecording(t *testing.T, dir string) (r recording) {
	t.Helper()
	if err := json.Unmarshal(readFile(t, filepath.Join(dir, "recording.json")), &r); err != nil {
		t.Fatal(err)
	}
	return r
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

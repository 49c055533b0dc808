package upgrade

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

// testdata/golden has small data directories, which the tests of damage change. (Those of
// releases are in testdata/released.) They must open with what is in them. They were made with
//
//	go test ./cmd/bursar/e2e/upgrade -run TestGoldenDataDirectories -golden v1.2
//
// Node 3 had no leader when it took its last event: that is in its outbox. A reservation
// that has expired since is in a journal.
var goldenVersion = flag.String("golden", "", "make the golden data directories of this version instead of opening all")

const goldenDir = "testdata/golden"

// golden is what is in the data directories.
type golden struct {
	Limit       int64
	Used        int64 // of Limit, the event in the outbox included
	Events      []string
	AuditLength uint64
	Entities    map[string]string // id to name
}

const (
	goldenTeam  = "team"
	goldenToken = "golden-root-token"
)

func TestGoldenDataDirectories(t *testing.T) {
	e2e.NotShort(t)
	if *goldenVersion != "" {
		makeGolden(t, filepath.Join(goldenDir, *goldenVersion))
	}
	releases, err := os.ReadDir(goldenDir)
	if err != nil || len(releases) == 0 {
		t.Fatalf("no golden data directories: %v", err)
	}
	for _, release := range releases {
		t.Run(release.Name(), func(t *testing.T) {
			want := readGolden(t, release.Name())
			c := goldenCluster(t)
			unpackGolden(t, release.Name(), c.Dir)
			for i := range c.Nodes {
				c.Start(i)
			}
			for i := range c.Nodes {
				c.WaitReady(i)
			}
			c.Settles(goldenTeam, want.Used, 30*time.Second)
			for i := range c.Nodes {
				if diff := gocmp.Diff(want, goldenContent(c, i)); diff != "" {
					t.Errorf("%s (-golden +opened):\n%s", c.Nodes[i].Name, diff)
				}
			}
			c.StopAll()
		})
	}
}

// goldenCluster makes the places of three nodes and starts none.
func goldenCluster(t *testing.T) *e2e.Cluster {
	c := &e2e.Cluster{T: t, Dir: t.TempDir(), Token: goldenToken, HTTP: &http.Client{Timeout: e2e.CallTimeout}}
	for range 3 {
		c.AddNode().ExtraArgs = []string{"--bootstrap-expect", "3"}
	}
	t.Cleanup(c.Report)
	return c
}

// goldenContent reads from node i what golden says.
func goldenContent(c *e2e.Cluster, i int) (g golden) {
	c.T.Helper()
	b, err := c.Balance(i, goldenTeam)
	if err != nil {
		c.T.Fatal(err)
	}
	g.Limit, g.Used, g.Entities = *b.Limit, b.Used, map[string]string{}
	for id, lines := range c.Ledger(i) {
		for range lines {
			g.Events = append(g.Events, id)
		}
	}
	slices.Sort(g.Events)
	var audit client.AuditVerification
	var entities client.List[client.Entity]
	if err := errors.Join(c.Get(i, "/v1/audit/verify", &audit), c.Get(i, "/v1/accounts/"+e2e.Account+"/entities?limit=100", &entities)); err != nil {
		c.T.Fatal(err)
	}
	if !audit.Valid {
		c.T.Errorf("the audit trail is broken at %v", audit.BrokenAt)
	}
	var trail client.List[client.AuditEntry]
	if err := c.Get(i, "/v1/audit?limit=1000", &trail); err != nil {
		c.T.Fatal(err)
	}
	for _, e := range trail.Items {
		if e.Action != "cluster.upgrade" && e.Action != "price_catalog.put" { // the upgrade itself adds these
			g.AuditLength++
		}
	}
	for _, e := range entities.Items {
		g.Entities[e.ID] = e.Name
	}
	return g
}

func makeGolden(t *testing.T, dir string) {
	c := goldenCluster(t)
	for i := range c.Nodes {
		c.Start(i)
	}
	for i := range c.Nodes {
		c.WaitReady(i)
	}
	c.MakeTeam(goldenTeam, 1_000)
	l := &e2e.Load{C: c, Team: goldenTeam, Limit: 1_000}
	l.Pick = l.AnyNode
	for i := range 20 {
		reservation, _ := l.Reserve(t.Context(), time.Minute, false)
		l.Ingest(t.Context(), fmt.Sprintf("evt-%d", i), reservation)
	}
	c.Settles(goldenTeam, 20, 20*time.Second)
	fillStores(c)
	want := goldenContent(c, 0)
	l.Pick = func() int { return 2 }
	held, _ := l.Reserve(t.Context(), time.Minute, false)
	l.Release(t.Context(), held) // so that the journal ends with an end
	if leader := c.Leader(); leader == 2 {
		t.Fatal("node 3 leads: run it again")
	}
	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	l.Ingest(t.Context(), "evt-outbox", "")
	c.Nodes[2].Kill()
	l.Faults()
	want.Used, want.Events = want.Used+1, append(want.Events, "evt-outbox")
	slices.Sort(want.Events)

	text, err := json.MarshalIndent(want, "", "  ")
	if err = errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "content.json"), append(text, '\n'), 0o644)); err != nil {
		t.Fatal(err)
	}
	packGolden(t, c.Dir, filepath.Join(dir, "nodes.tar.gz"))
}

// fillStores makes the nodes' stores write what they have. A store hands its log to the kernel in
// blocks of 32 KiB, and what has not filled one is gone with the process.
func fillStores(c *e2e.Cluster) {
	time.Sleep(2 * time.Second) // nodes commit to their store once a second
	large := client.Entities{}
	for i := range 20 {
		large.Entities = append(large.Entities, client.Entity{
			ID: fmt.Sprint("large-", i), Type: "user", Metadata: map[string]string{"note": strings.Repeat("x", 4000)},
		})
	}
	c.Put(0, "/v1/accounts/"+e2e.Account+"/entities", large)
	time.Sleep(2 * time.Second)
}

func readGolden(t *testing.T, release string) (g golden) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(goldenDir, release, "content.json"))
	if err = cmp.Or(err, json.Unmarshal(data, &g)); err != nil {
		t.Fatal(err)
	}
	return g
}

// packGolden writes the nodes' directories, without the logs of their processes.
func packGolden(t *testing.T, from, to string) {
	t.Helper()
	file, err := os.Create(to)
	if err != nil {
		t.Fatal(err)
	}
	z, _ := gzip.NewWriterLevel(file, gzip.BestCompression)
	w := tar.NewWriter(z)
	err = filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasSuffix(path, ".log") && filepath.Dir(path) == from {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		err = w.WriteHeader(&tar.Header{Name: filepath.ToSlash(name), Mode: node.ModePrivate, Size: int64(len(data))})
		if err == nil {
			_, err = w.Write(data)
		}
		return err
	})
	if err = errors.Join(err, w.Close(), z.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
}

// unpackGolden writes the data directories of a version below dir and returns the paths of their files.
func unpackGolden(t *testing.T, release, dir string) (files []string) {
	t.Helper()
	return unpack(t, filepath.Join(goldenDir, release, "nodes.tar.gz"), dir)
}

func unpack(t *testing.T, archive, dir string) (files []string) {
	t.Helper()
	file, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	z, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			return files
		}
		if err != nil || !filepath.IsLocal(h.Name) {
			t.Fatalf("%s: %v", h.Name, err)
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		data, err := io.ReadAll(r)
		if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), node.ModeDir), os.WriteFile(path, data, node.ModePrivate)); err != nil {
			t.Fatal(err)
		}
		files = append(files, path)
		if filepath.Base(path) == "raft.db" {
			checkRecordedPorts(t, archive, data)
		}
	}
}

var loopbackPort = regexp.MustCompile(`127\.0\.0\.1:(\d{5})`)

// checkRecordedPorts fails if a Raft log names a port that another test may be given.
func checkRecordedPorts(t *testing.T, archive string, log []byte) {
	t.Helper()
	const firstOfTheKernel = 32_768 // mocks have these, and no node
	for _, match := range loopbackPort.FindAllSubmatch(log, -1) {
		port, _ := strconv.Atoi(string(match[1]))
		if port < firstOfTheKernel && !e2e.IsPortOfRecordings(port) {
			t.Fatalf("%s names the port %d, so its nodes may call those of another test", archive, port)
		}
	}
}

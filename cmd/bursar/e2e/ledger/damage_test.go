package ledger

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var (
	damageSeeds     = flag.Int("damage-seeds", 0, "how many damages are drawn for each size of cluster; 0: a few")
	damageFirstSeed = flag.Int("damage-first-seed", 0, "the first of those")
	damageProgram   = flag.String("damage-program", "", "the binary whose directories are damaged; empty: this build")
)

const (
	damagedTeam = "team"
	diskPage    = 4096
	logFile     = "raft/raft.db"
	tailFile    = "raft/raft.tail"
)

// A damage changes a node's data directory, of which earlier is an older copy. It returns the path that it has changed, and how.
type damage func(t *testing.T, dice *rand.Rand, dir, earlier string) (path, how string)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func editFile(t *testing.T, dir, path string, edit func([]byte) []byte) {
	content, err := os.ReadFile(filepath.Join(dir, path))
	check(t, err)
	check(t, os.WriteFile(filepath.Join(dir, path), edit(content), e2e.ModePrivate))
}

func replaceDir(t *testing.T, to, from string) {
	check(t, os.RemoveAll(to))
	if _, err := os.Stat(from); err == nil {
		check(t, os.CopyFS(to, os.DirFS(from)))
	}
}

// drawOffset prefers bytes that are in use, and among those the headers of a file and of its pages.
func drawOffset(dice *rand.Rand, content []byte) int {
	used := max(1, len(bytes.TrimRight(content, "\x00")))
	page := dice.IntN(used) / diskPage
	switch dice.IntN(4) {
	case 0:
		return dice.IntN(used)
	case 1:
		page = dice.IntN(2)
	}
	return min(page*diskPage+dice.IntN(80), used-1)
}

// anyDamage flips a bit, cuts a file short, deletes a file, or puts a folder back. Half of the time it hits raft's log.
func anyDamage(t *testing.T, dice *rand.Rand, dir, earlier string) (path, how string) {
	var files, folders []string
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files = append(files, path)
		} else if path != "." {
			folders = append(folders, path)
		}
		return err
	}))
	if dice.IntN(2) == 0 {
		files, folders = []string{logFile, tailFile}, []string{"raft"}
	}
	path = files[dice.IntN(len(files))]
	content, err := os.ReadFile(filepath.Join(dir, path))
	check(t, err)
	at := drawOffset(dice, content)
	switch kind := dice.IntN(6); {
	case kind == 0:
		path = folders[dice.IntN(len(folders))]
		replaceDir(t, filepath.Join(dir, path), filepath.Join(earlier, path))
		return path, "is put back"
	case kind == 1 || len(content) == 0:
		check(t, os.Remove(filepath.Join(dir, path)))
		return path, "is missing"
	case kind == 2:
		check(t, os.Truncate(filepath.Join(dir, path), int64(at)))
		return path, fmt.Sprintf("is cut to %d of %d bytes", at, len(content))
	}
	bit := dice.IntN(8)
	editFile(t, dir, path, func(b []byte) []byte { b[at] ^= 1 << bit; return b })
	return path, fmt.Sprintf("has bit %d of byte %d flipped", bit, at)
}

func newerBoltHeader(t *testing.T, _ *rand.Rand, dir, _ string) (path, how string) {
	const transactionAt, sumAt = 64, 72
	editFile(t, dir, logFile, func(b []byte) []byte {
		page := 0
		if binary.LittleEndian.Uint64(b[diskPage+transactionAt:]) > binary.LittleEndian.Uint64(b[transactionAt:]) {
			page = diskPage
		}
		b[page+sumAt] ^= 1
		return b
	})
	return logFile, "has a bit of its newer header flipped"
}

func earlyTailRecord(t *testing.T, dice *rand.Rand, dir, _ string) (path, how string) {
	editFile(t, dir, tailFile, func(b []byte) []byte { b[(4+dice.IntN(8))*diskPage+40] ^= 1; return b })
	return tailFile, "has a bit of an early record flipped"
}

func earlierLog(t *testing.T, _ *rand.Rand, dir, earlier string) (path, how string) {
	replaceDir(t, filepath.Join(dir, "raft"), filepath.Join(earlier, "raft"))
	return "raft", "is put back"
}

// A crashedCluster is the directories of killed nodes, and what the nodes had acknowledged.
type crashedCluster struct {
	*e2e.Cluster
	earlier, latest string   // copies of Cluster.Dir
	holders         []int    // the nodes that have every write
	applied         []string // events that their states have on disk
	logged          []string // later events, which may be in raft's log alone
}

func (c *crashedCluster) killAll() {
	for _, n := range c.Nodes {
		n.Kill()
	}
}

// ingest returns once its events are in the ledger. A node of a busy machine may acknowledge an event that only its
// own disk has, and nothing is promised of such an event when that disk is damaged.
func (c *crashedCluster) ingest(node int, prefix string, count int) []string {
	l := &e2e.Load{C: c.Cluster, Team: damagedTeam, Pick: func() int { return node }}
	ctx, cancel := e2e.Within(c.T, e2e.ReadyWithin)
	defer cancel()
	for i := range count {
		l.Ingest(ctx, fmt.Sprint(prefix, "-", i), "")
	}
	l.Faults()
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		lines := c.Ledger(node)
		if i := slices.IndexFunc(l.Acked, func(id string) bool { return len(lines[id]) == 0 }); i >= 0 {
			return fmt.Errorf("the acknowledged event %s is not in the ledger", l.Acked[i])
		}
		return nil
	})
	return l.Acked
}

// writeStates makes the running nodes flush their states, as a clean stop does. Then it fills some pages of raft's log.
func (c *crashedCluster) writeStates() {
	const batches, batchSize = 4, 200
	var running []int
	for i, n := range c.Nodes {
		if n.Running() {
			running = append(running, i)
		}
	}
	for _, i := range running {
		c.Nodes[i].Stop(syscall.SIGTERM, e2e.StopWithin)
		c.Start(i)
		for _, other := range running {
			c.WaitReady(other)
		}
	}
	leader := c.Leader()
	for range batches {
		var filler client.Entities
		for range batchSize {
			filler.Entities = append(filler.Entities, client.Entity{ID: fmt.Sprint("filler-", rand.Uint64()), Type: "team"})
		}
		c.Put(leader, "/v1/accounts/"+e2e.Account+"/entities", filler)
	}
}

// crashCluster runs a cluster through a restart, and kills it. Of three nodes, one misses the latest writes.
func crashCluster(t *testing.T, size int) *crashedCluster {
	c := &crashedCluster{earlier: e2e.DataDir(t), latest: e2e.DataDir(t)}
	c.Cluster = e2e.StartCluster(t, size, func(n *e2e.Node) { n.Program = *damageProgram })
	c.MakeTeam(damagedTeam, 1000)
	c.applied = c.ingest(0, "first", 10)
	c.writeStates()
	c.killAll()
	replaceDir(t, c.earlier, c.Dir)
	for i := range size {
		c.Start(i)
	}
	for i := range size {
		c.WaitReady(i)
	}
	leader := c.Leader()
	c.holders = []int{leader}
	if size > 1 {
		c.holders = append(c.holders, (leader+1)%size)
		c.Nodes[(leader+2)%size].Stop(syscall.SIGTERM, e2e.StopWithin)
	}
	c.applied = append(c.applied, c.ingest(leader, "second", 30)...)
	c.writeStates()
	c.logged = c.ingest(leader, "third", 10)
	c.killAll()
	replaceDir(t, c.latest, c.Dir)
	return c
}

// run runs a command of the program under test.
func (c *crashedCluster) run(args ...string) (code int, output string) {
	program := *damageProgram
	if program == "" {
		program = e2e.Program(c.T)
	}
	p := e2e.LaunchProgram(c.T, program, filepath.Join(c.T.TempDir(), "log"), nil, args...)
	return p.Wait(e2e.CommandWithin), p.Stdout.String() + p.Logged()
}

// startAll starts every node, and returns those that have refused once the others are ready, or cannot become so.
func (c *crashedCluster) startAll() (refused []int, hasMajority bool) {
	for i := range c.Nodes {
		c.Start(i)
	}
	began := time.Now()
	e2e.Eventually(c.T, e2e.ReadyWithin, func() (err error) {
		refused = nil
		for i, n := range c.Nodes {
			if !n.Running() {
				refused = append(refused, i)
				continue
			}
			// A damaged table may show only when it is read.
			for _, url := range []string{n.HTTP + "/readyz", n.Admin + "/v1/accounts/" + e2e.Account + "/ledger?consistency=stale"} {
				err = errors.Join(err, c.Call("GET", "http://"+url, nil, nil))
			}
		}
		hasMajority = err == nil && 2*len(refused) < len(c.Nodes)
		if 2*len(refused) > len(c.Nodes) || len(refused) > 0 && time.Since(began) > e2e.ReadyWithin/2 {
			return nil
		}
		return err
	})
	for _, i := range refused {
		lines := strings.Split(strings.TrimSpace(c.Nodes[i].Logged()), "\n")
		if last := lines[len(lines)-1]; !strings.Contains(last, "keep this data directory") || !strings.Contains(last, "bursar salvage") {
			c.T.Fatalf("%s has ended without the remedy: %s", c.Nodes[i].Name, last)
		}
	}
	return refused, hasMajority
}

// replace puts a node with an empty directory in the place of one that has refused.
func (c *crashedCluster) replace(i int) {
	c.MustBursar((i+1)%len(c.Nodes), "cluster", "remove", c.Nodes[i].Name, "--yes")
	check(c.T, os.RemoveAll(c.Nodes[i].Dir))
	c.Start(i)
	c.WaitReady(i)
}

// salvage makes a new cluster as the commands say. isTold reports whether they have named the last good index.
func (c *crashedCluster) salvage() (restored *e2e.Cluster, isTold bool) {
	c.killAll()
	file := filepath.Join(c.T.TempDir(), "salvaged")
	args := []string{"salvage", file}
	for _, n := range c.Nodes {
		args = append(args, "--data-dir", n.Dir)
	}
	code, output := c.run(args...)
	isTold = strings.Contains(output, "last good index") || strings.Contains(output, "changes after Raft log index")
	if before := regexp.MustCompile(`again with --before (\d+)`).FindStringSubmatch(output); before != nil {
		code, output = c.run(append(args, "--before", before[1])...)
	}
	if code != e2e.ExitDone {
		c.T.Fatalf("salvage: exit code %d\n%s", code, output)
	}
	c.T.Log(output)
	return startRestored(c.T, 1, c.Token, file, "--in-doubt", "free"), isTold
}

// try damages the directories of some holders, does what the messages say, and compares the result with what was acknowledged.
func (c crashedCluster) try(t *testing.T, dice *rand.Rand, victims []int, hit damage) {
	c.Cluster = c.In(t)
	for _, n := range c.Nodes {
		replaceDir(t, n.Dir, filepath.Join(c.latest, n.Name))
		check(t, os.RemoveAll(filepath.Join(c.Dir, n.Name+".log")))
	}
	t.Cleanup(c.Report)
	soundLogs := len(c.holders)
	for _, i := range victims {
		n := c.Nodes[i]
		path, how := hit(t, dice, n.Dir, filepath.Join(c.earlier, n.Name))
		t.Logf("%s: %s %s", n.Name, path, how)
		if strings.HasPrefix(path, "raft") {
			soundLogs--
		}
	}
	isTold := false
	if refused, hasMajority := c.startAll(); !hasMajority {
		c.Cluster, isTold = c.salvage()
	} else if len(refused) > 0 {
		c.replace(refused[0])
	}

	want := slices.Concat(c.applied, c.logged)
	switch {
	case soundLogs == 0 && isTold:
		want = c.applied
	case soundLogs == 0: // the last append may go in silence
		want = want[:len(want)-1]
	}
	want = slices.Concat(want, c.ingest(0, "later", 1))
	c.MakeTeam(damagedTeam, 500)
	for i := range c.Nodes {
		if b, err := c.Balance(i, damagedTeam); err != nil || *b.Limit != 500 {
			t.Errorf("a new limit of 500 was confirmed, and node %d has %+v (%v)", i+1, b, err)
		}
		lines := c.Ledger(i)
		if wrong := slices.DeleteFunc(slices.Clone(want), func(id string) bool { return len(lines[id]) == 1 }); len(wrong) > 0 {
			t.Errorf("%d acknowledged events are not once in the ledger of node %d: %v", len(wrong), i+1, wrong)
		}
	}
}

// Every acknowledged write survives damage once, or the operator is told the last good index. No later write is
// confirmed and skipped.
func TestDoingWhatADamagedNodeSaysLosesNothingInSilence(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			c := crashCluster(t, size)
			for name, hit := range map[string]damage{"newer header": newerBoltHeader, "early record": earlyTailRecord, "earlier log": earlierLog} {
				if size == 1 || suite.Full() {
					t.Run(name, func(t *testing.T) { c.try(t, rand.New(rand.NewPCG(1, 1)), c.holders, hit) })
				}
			}
			for i := range max(*damageSeeds, suite.Size(1, 20)) {
				seed := uint64(*damageFirstSeed + i)
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					dice := rand.New(rand.NewPCG(seed, uint64(size)))
					victims := [][]int{c.holders, c.holders[:1], c.holders[len(c.holders)-1:]}[dice.IntN(3)]
					c.try(t, dice, victims, anyDamage)
				})
			}
		})
	}
}

package guarantees

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Sizes of the small file systems that hold a node's data directory, in bytes.
const (
	smallDiskBytes  = node.DiskFreeBack + 128<<20 // a new node's files and the room that brings a node back
	frozenDiskBytes = node.DiskFreeBack + 192<<20 // the same below ext4's own metadata; a sparse file
)

// A node whose disk is nearly full goes out of service with a reason and comes
// back by itself; one whose disk is full to the last byte ends, says what to do,
// is refused a start until that is done, and has lost and doubled nothing. The
// other two go on all the while.
func TestFullDiskTakesOneNodeOutAndLosesNothing(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const victim = 1
	var filler string
	c := e2e.StartCluster(t, 3, func(tn *e2e.Node) {
		if tn.Name == "node-2" {
			disk := mountTmpfs(t, smallDiskBytes)
			tn.Dir, filler = filepath.Join(disk, "data"), filepath.Join(disk, "filler")
		}
	})
	tn := c.Nodes[victim]
	l := callDuring(t, c)

	fill(t, filler, node.DiskFreeMin-node.DiskFreeMin/8)
	waitOutOfService(c, victim, tn.Dir)
	l.othersGoOn(victim)
	empty(t, filler)
	c.WaitReady(victim)

	keepFull(t, filler, tn)
	if code := tn.Wait(e2e.ReadyWithin); code != e2e.ExitFailed {
		t.Errorf("with a full disk the node ended with code %d, want %d\n%s", code, e2e.ExitFailed, tn.Tail())
	}
	saysWhatToDo(c, victim, syscall.ENOSPC.Error())
	l.othersGoOn(victim)
	refused := len(tn.Logged())
	c.Start(victim)
	if code := tn.Wait(e2e.ReadyWithin); code != e2e.ExitFailed {
		t.Errorf("started on a full disk the node ended with code %d, want %d\n%s", code, e2e.ExitFailed, tn.Tail())
	}
	if said := tn.Logged()[refused:]; !strings.Contains(said, tn.Dir) || !strings.Contains(said, "free some disk space") {
		t.Errorf("started on a full disk the node says nothing of %s and of making room:\n%s", tn.Dir, said)
	}
	empty(t, filler)
	c.Start(victim)
	c.WaitReady(victim)
	l.endsExact()
	c.StopAll()
}

// A node whose file system hangs, here an ext4 that is frozen, leaves service
// within the bound of its watchdogs, although it leads: it refuses connections, and
// the other two go on. Once the file system answers again the node starts, and has
// lost and doubled nothing.
func TestStalledDiskEndsOneNodeAndLosesNothing(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const victim = 1
	var disk string
	c := e2e.StartCluster(t, 3, func(tn *e2e.Node) {
		if tn.Name == "node-2" {
			disk = mountExt4(t, frozenDiskBytes)
			tn.Dir = filepath.Join(disk, "data")
		}
	})
	tn := c.Nodes[victim]
	l := callDuring(t, c)

	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		// A transfer times out on a busy machine.
		if err := c.Call(http.MethodPost, "http://"+tn.Admin+"/v1/cluster/transfer-leadership", client.TransferLeadership{To: tn.Name}, nil); err != nil && c.Leader() != victim {
			return err
		}
		if leader := c.Leader(); leader != victim {
			return fmt.Errorf("%s leads, not %s", c.Nodes[leader].Name, tn.Name)
		}
		return nil
	})
	thaw := freeze(t, disk)
	began := time.Now()
	e2e.Eventually(t, node.DiskStallLimit+node.DiskCheckInterval, func() error {
		conn, err := (&http.Client{Timeout: time.Second}).Get("http://" + tn.HTTP + node.PathReady)
		if err == nil {
			conn.Body.Close()
			return fmt.Errorf("/readyz of the stalled node says %s", conn.Status)
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return err
		}
		return nil
	})
	t.Logf("out of service after %v", time.Since(began).Round(time.Millisecond))
	saysWhatToDo(c, victim, "does not respond")
	l.othersGoOn(victim)
	thaw()
	if code := tn.Wait(e2e.ReadyWithin); code != e2e.ExitFailed {
		t.Errorf("with a stalled disk the node ended with code %d, want %d\n%s", code, e2e.ExitFailed, tn.Tail())
	}
	c.Start(victim)
	c.WaitReady(victim)
	l.endsExact()
	c.StopAll()
}

// diskLoad is callers that reserve and ingest on all nodes until told to stop.
type diskLoad struct {
	*e2e.Load
	stop func() // ends the callers
}

const (
	diskLoadTeam    = "team"
	diskLoadLimit   = 20_000
	diskLoadCallers = 8
	diskLoadTTL     = 8 * time.Second
)

// callDuring starts callers; while they run they spend at most half the limit.
func callDuring(t *testing.T, c *e2e.Cluster) *diskLoad {
	t.Helper()
	c.MakeTeam(diskLoadTeam, diskLoadLimit)
	l := &diskLoad{Load: &e2e.Load{C: c, Team: diskLoadTeam, Limit: diskLoadLimit}}
	l.Pick = l.AnyNode
	calling, stop := context.WithCancel(t.Context())
	longestPauseMS := suite.Size(500, 20)
	var all sync.WaitGroup
	for range diskLoadCallers {
		all.Go(func() {
			for calling.Err() == nil && l.Allowed.Load() < diskLoadLimit/2 {
				if reservation, ok := l.Reserve(calling, diskLoadTTL, false); ok {
					l.Ingest(t.Context(), "evt-"+ulid.Make().String(), reservation)
				}
				time.Sleep(time.Duration(rand.IntN(longestPauseMS)) * time.Millisecond)
			}
		})
	}
	l.stop = func() { stop(); all.Wait() }
	t.Cleanup(l.stop)
	return l
}

// othersGoOn waits until every node but the victim has granted a call and
// acknowledged its event since now.
func (l *diskLoad) othersGoOn(victim int) {
	l.C.T.Helper()
	for i := range l.C.Nodes {
		if i == victim {
			continue
		}
		var only e2e.Load
		only.C, only.Team, only.Limit, only.Pick = l.C, l.Team, l.Limit, func() int { return i }
		ctx, cancel := e2e.Within(l.C.T, e2e.ReadyWithin)
		reservation, ok := only.Reserve(ctx, diskLoadTTL, false)
		if !ok {
			l.C.T.Fatalf("%s grants nothing while %s is out of service", l.C.Nodes[i].Name, l.C.Nodes[victim].Name)
		}
		only.Ingest(ctx, "evt-"+ulid.Make().String(), reservation)
		cancel()
		if only.Settled.Load() != 1 {
			l.C.T.Fatalf("%s acknowledges nothing while %s is out of service", l.C.Nodes[i].Name, l.C.Nodes[victim].Name)
		}
		l.Allowed.Add(1)
		l.Settled.Add(1)
		l.Mu.Lock()
		l.Acked = append(l.Acked, only.Acked...)
		l.Wrong = append(l.Wrong, only.Wrong...)
		l.Mu.Unlock()
	}
}

// endsExact ends the callers, proves the books on every node, and spends the
// rest to exactly the limit.
func (l *diskLoad) endsExact() {
	c, t := l.C, l.C.T
	t.Helper()
	l.stop()
	t.Logf("%v", l)
	spent := l.Settled.Load()
	if spent == 0 {
		t.Fatal("nothing was spent: the test shows nothing")
	}
	c.CheckLedger(l.Load)
	c.Settles(l.Team, spent, diskLoadTTL+20*time.Second) // holds whose answer was never seen end by expiring
	l.Allowed.Store(spent)
	limit := spent + suite.Size[int64](100, 300) // a cut, so that the end is near
	c.MakeTeam(l.Team, limit)
	l.Limit = limit
	ctx, cancel := e2e.Within(t, time.Minute)
	defer cancel()
	l.Spend(ctx, diskLoadCallers, 0)
	l.Faults()
	if total := l.Settled.Load(); total != limit {
		t.Errorf("%d were spent in all, want %d", total, limit)
	}
	c.Settles(l.Team, limit, 20*time.Second)
	c.CheckLedger(l.Load)
}

// waitOutOfService waits until node i is red on /readyz for its disk and refuses calls, and has logged why.
func waitOutOfService(c *e2e.Cluster, i int, dir string) {
	c.T.Helper()
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		status, body, err := c.Do(c.T.Context(), http.MethodGet, "http://"+c.Nodes[i].HTTP+node.PathReady, nil)
		if err == nil && (status != http.StatusServiceUnavailable || !strings.Contains(string(body), dir)) {
			err = fmt.Errorf("/readyz says %d %s, want 503 that names %s", status, body, dir)
		}
		return err
	})
	if status, _ := c.CheckOn(i, diskLoadTeam); status != http.StatusServiceUnavailable {
		c.T.Errorf("a check on the node out of service answers %d, want 503", status)
	}
	saysWhatToDo(c, i, "nearly full")
}

// saysWhatToDo fails the test unless one line of node i's log is an error that
// contains what, names the data directory and says what to do.
func saysWhatToDo(c *e2e.Cluster, i int, what string) {
	c.T.Helper()
	tn := c.Nodes[i]
	// A failing node closes its ports before it logs its last line.
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		for line := range strings.Lines(tn.Logged()) {
			if strings.Contains(line, `"ERROR"`) && strings.Contains(line, what) && strings.Contains(line, tn.Dir) &&
				(strings.Contains(line, "free some disk space") || strings.Contains(line, "until disk space is freed") ||
					strings.Contains(line, "then start the node again")) {
				return nil
			}
		}
		return fmt.Errorf("no error of %s says %q, names %s and says what to do\n%s", tn.Name, what, tn.Dir, tn.Tail())
	})
}

// fill has a file take what the file system has, but for rest bytes.
func fill(t *testing.T, path string, rest uint64) {
	t.Helper()
	free, err := node.FreeBytes(filepath.Dir(path))
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, node.ModePrivate) // to begin anew would free the disk
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if free > rest {
		_, err = io.CopyN(f, zeros{}, int64(free-rest))
	}
	for block := make([]byte, os.Getpagesize()); rest == 0 && err == nil; {
		_, err = f.Write(block) // what was freed meanwhile
	}
	if err != nil && !(rest == 0 && errors.Is(err, syscall.ENOSPC)) {
		t.Fatal(err)
	}
}

// zeros reads as zeros without end.
type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

// keepFull fills again what comes free until the node has ended.
func keepFull(t *testing.T, path string, tn *e2e.Node) {
	t.Helper()
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		fill(t, path, 0)
		if tn.Running() {
			return fmt.Errorf("%s runs on a full disk\n%s", tn.Name, tn.Tail())
		}
		return nil
	})
	fill(t, path, 0) // what its end has freed
}

// empty makes room again.
func empty(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}

// mountTmpfs mounts a file system of size bytes for the time of the test and
// returns where. Where that is not allowed the test is skipped.
func mountTmpfs(t *testing.T, size int64) string {
	t.Helper()
	return mount(t, "-t", "tmpfs", "-o", fmt.Sprintf("mode=0700,size=%d", size), "tmpfs")
}

// mountExt4 does the same with an ext4 in a sparse file.
func mountExt4(t *testing.T, size int64) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "ext4")
	if err := errors.Join(os.WriteFile(image, nil, node.ModePrivate), os.Truncate(image, size)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mkfs.ext4", "-q", "-F", image).CombinedOutput(); err != nil {
		t.Skipf("this test needs mkfs.ext4: %v %s", err, out)
	}
	return mount(t, "-o", "loop", image)
}

func mount(t *testing.T, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("mount", append(args, dir)...).CombinedOutput(); err != nil {
		t.Skipf("this test mounts a file system of its own, which needs root: %v %s", err, out)
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", dir).CombinedOutput(); err != nil {
			t.Errorf("umount %s: %v %s", dir, err, out)
		}
	})
	return dir
}

// freeze lets every write to the file system hang until thaw is called, or the
// test ends, or the test binary dies: then the shell below reads the end of its input.
func freeze(t *testing.T, dir string) (thaw func()) {
	t.Helper()
	shell := exec.Command("sh", "-c", `fsfreeze -f "$1" && echo frozen && read _; fsfreeze -u "$1"`, "sh", dir)
	input, err := shell.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := shell.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	thaw = sync.OnceFunc(func() { input.Close(); shell.Wait() })
	t.Cleanup(thaw)
	if n, _ := io.ReadFull(output, make([]byte, len("frozen"))); n == 0 {
		t.Skip("this test needs fsfreeze and the right to use it")
	}
	return thaw
}

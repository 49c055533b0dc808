package bench

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// benchAgainst runs `bursar bench` to its end and returns what it printed.
func benchAgainst(c *e2e.Cluster, want int, args ...string) string {
	c.T.Helper()
	return runBench(c.T, []string{"BURSAR_TOKEN=" + c.Token}, want, args...)
}

func runBench(t *testing.T, env []string, want int, args ...string) string {
	t.Helper()
	const within = 2 * time.Minute
	p := e2e.Launch(t, filepath.Join(t.TempDir(), "bench.log"), env, append([]string{"bench"}, args...)...)
	if got := p.Wait(within); got != want {
		t.Errorf("bench %s: exit code %d, want %d\n%s%s", strings.Join(args, " "), got, want, p.Stdout, p.Logged())
	}
	return p.Stdout.String() + p.Logged()
}

// TestLoadIsJudgedByItsObjective runs the harness as a user would, on an account of its own and on one that exists.
func TestLoadIsJudgedByItsObjective(t *testing.T) {
	t.Parallel()
	c := e2e.StartCluster(t, 1, nil)
	dir := t.TempDir()
	load := func(args ...string) []string {
		return append([]string{"load", "--endpoint", c.Nodes[0].HTTP, "--admin", c.Nodes[0].Admin, "--account", "bench-own",
			"--entities", "25", "--depth", "4", "--duration", "1s", "--warm-up", "1s", "--rate", "100"}, args...)
	}
	saved := filepath.Join(dir, "mixed.json")
	benchAgainst(c, e2e.ExitDone, load("--workload", "mixed", "--batch", "10", "--skew", "hot", "--slo", "p50=30s,errors=0,refused=0,rate=10,local=1%", "--save", saved)...)
	benchAgainst(c, e2e.ExitFailed, load("--slo", "p50=1ns")...) // the account of before, used again
	benchAgainst(c, e2e.ExitFailed, load("--entities", "26")...)
	benchAgainst(c, e2e.ExitUsage, load("--find-rate")...)
	benchAgainst(c, e2e.ExitUsage, load("--nodes", "1")...)                                                           // beside --endpoint
	benchAgainst(c, e2e.ExitFailed, load("--find-rate", "--slo", "p50=1ns", "--events", "100", "--warm-up", "0s")...) // one trial: it is the least rate
	benchAgainst(c, e2e.ExitUsage, load("--slo", "p50")...)
	benchAgainst(c, e2e.ExitUsage, load("--entity", "caller-1", "--workload", "ingest")...)
	benchAgainst(c, e2e.ExitDone, load("--entity", "caller-1", "--workload", "check", "--rate", "0", "--in-flight", "2", "--slo", "errors=0")...)

	data, err := os.ReadFile(saved)
	if err != nil {
		t.Fatal(err)
	}
	r, err := bench.ReadLoadReport(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Kinds) != 3 || r.Errors != 0 || r.Events < 10 || len(r.Seconds) == 0 || r.Settings.Depth != 4 {
		t.Errorf("report %+v: want three kinds, events and seconds, no errors", r)
	}
	page := filepath.Join(dir, "diff.html")
	if out := benchAgainst(c, e2e.ExitDone, "diff", saved, saved, "--save", page); !strings.Contains(out, "after/before") {
		t.Errorf("diff printed %s", out)
	}
	if info, err := os.Stat(page); err != nil || info.Size() == 0 {
		t.Errorf("the page: %v, %v", info, err)
	}
}

// TestBenchmarksOfTheirOwnNodesEndByThemselves runs those that start nodes, and the one that waits for the turn of a minute if long variants are wanted.
func TestBenchmarksOfTheirOwnNodesEndByThemselves(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	out := runBench(t, nil, e2e.ExitDone, "overload", "--entities", "10", "--each", "1s", "--steps", suite.Size("0.2", "0.2,0.5"))
	if !strings.Contains(out, "check: capacity") {
		t.Error(out)
	}
	runBench(t, nil, e2e.ExitUsage, "overload", "--steps", "20")
	runBench(t, nil, e2e.ExitUsage, "overload", "--scene", "backup")
	runBench(t, nil, e2e.ExitUsage, "scale", "--entities", "5000000")
	runBench(t, nil, e2e.ExitUsage, "console", "--people", "0")
	if e2e.Long() {
		out = runBench(t, nil, e2e.ExitDone, "overload", "--nodes", "3", "--scene", "slow-follower,stopped-follower,backup", "--entities", "10", "--each", "1s", "--rounds", "1")
		if !strings.Contains(out, "stopped-follower / quiet: p50") {
			t.Error(out)
		}
		out = runBench(t, nil, e2e.ExitDone, "scale", "--entities", "200", "--small", "20", "--each", "1s", "--rounds", "1")
		for _, want := range []string{"ready after a restart", "100 rows of the tree", "check at 500/s"} {
			if !strings.Contains(out, want) {
				t.Errorf("no %q in\n%s", want, out)
			}
		}
	}
}

// The command fails if a request of its table is refused, or if the ledger lacks one of the company's events.
func TestConsoleBenchmarkMeasuresBothRoles(t *testing.T) {
	e2e.NotShort(t)
	if runtime.GOOS != "linux" {
		t.Skip("a request's CPU time can be measured on Linux only")
	}
	t.Parallel()
	out := runBench(t, nil, e2e.ExitDone, "console", "--people", "2", "--calls", "300", "--rounds", "1")
	for _, role := range []string{"owner", "team_lead"} {
		if !regexp.MustCompile(`Members +` + role + ` +\d`).MatchString(out) {
			t.Errorf("no figure for %s in\n%s", role, out)
		}
	}
}

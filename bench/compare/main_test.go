package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

// TestComparisonStartsWhatItNeedsAndNamesWhatIsMissing runs the program where neither Redis nor PostgreSQL can be found.
func TestComparisonStartsWhatItNeedsAndNamesWhatIsMissing(t *testing.T) {
	if testing.Short() {
		t.Skip("builds two programs")
	}
	programs, temporary := t.TempDir(), t.TempDir()
	for name, source := range map[string]string{"compare": ".", "bursar": "../../cmd/bursar"} {
		// `go run` keeps executables in the build cache, so the process tests share this link.
		build := exec.Command("go", "run", "-exec", "cp", source, filepath.Join(programs, name))
		build.Env = append(build.Environ(), suite.LessCollection)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	run := func(args ...string) (string, error) {
		cmd := exec.Command(filepath.Join(programs, "compare"), append(args, "--bursar", filepath.Join(programs, "bursar"))...)
		cmd.Env = []string{"PATH=" + t.TempDir(), "TMPDIR=" + temporary}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := run("--rounds", "2", "--each", suite.Size("100ms", "200ms"), "--connections", "4", "--entities", "10", "--batch", "5", "--old", filepath.Join(programs, "bursar"))
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	for _, want := range []string{"Bursar check + reserve", "the floor", "Bursar ingest", "old Bursar ingest", "old Bursar accepted", "NOT MEASURED: redis-server is not installed", "NOT MEASURED: initdb is not installed"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	if runtime.GOOS == "linux" {
		profiles := t.TempDir()
		out, err := run("events", "--workloads", suite.Size("plans", "events,calls,single,plans"), suite.Size("--no-sealing", "--no-sealing=false"),
			"--rounds", "1", "--each", "1s", "--warm-up", "0s", "--entities", "20", "--profiles", profiles)
		if err != nil || !strings.Contains(out, "plans: batches of 16") || !strings.Contains(out, "NOT MEASURED: redis-server") {
			t.Errorf("events: %v\n%s", err, out)
		}
		if _, err := os.Stat(filepath.Join(profiles, "plans-bursar-node3.pprof")); err != nil {
			t.Error(err)
		}
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) != 0 {
		t.Errorf("%d entries are left in the temporary directory, error %v", len(left), err)
	}
	if out, err := run("--rounds", "1"); err == nil || !strings.Contains(out, "--rounds 1: want 2 to 100") {
		t.Errorf("one round: %v\n%s", err, out)
	}
}

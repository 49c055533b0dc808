package main

import (
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const root = "../../.."

// The table must not rot: each bug still has its place, and its test exists.
func TestEveryBugCanBePlanted(t *testing.T) {
	names := map[string]bool{}
	tests := map[string]map[string]bool{} // by package
	for _, b := range bugs {
		t.Run(b.name, func(t *testing.T) {
			if names[b.name] || b.breaks == "" {
				t.Error("every bug has a name of its own and says what it breaks")
			}
			names[b.name] = true
			mutated, err := b.mutate(root)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := parser.ParseFile(token.NewFileSet(), b.file, mutated, parser.SkipObjectResolution); err != nil {
				t.Errorf("it is not Go: %v", err)
			}
			if tests[b.pkg()] == nil {
				tests[b.pkg()] = testsIn(t, filepath.Join(root, b.pkg()))
			}
			if !tests[b.pkg()][b.test] {
				t.Errorf("%s has no %s", b.pkg(), b.test)
			}
		})
	}
	if len(bugs) < 15 {
		t.Errorf("%d bugs; they are to be many", len(bugs))
	}
}

// testsIn returns the names of a folder's tests.
func testsIn(t *testing.T, dir string) map[string]bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, f := range files {
		data, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(data)) {
			if head, _, isTest := strings.Cut(line, "(t *testing.T)"); isTest {
				names[strings.TrimPrefix(head, "func ")] = true
			}
		}
	}
	return names
}

// TestPlantedBugsAreCaught plants the bugs whose name matches BURSAR_MUTANTS ("." for all).
func TestPlantedBugsAreCaught(t *testing.T) {
	only := os.Getenv("BURSAR_MUTANTS")
	if only == "" {
		t.Skip("set BURSAR_MUTANTS to a pattern of names; . for all of them")
	}
	pattern, err := regexp.Compile(only)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := moduleRoot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	chosen := matching(pattern)
	if caught, err := plantAll(t.Context(), dir, chosen); err != nil || caught < len(chosen) {
		t.Errorf("%d of %d were caught: %v", caught, len(chosen), err)
	}
}

// A bug that was on without being named would fail its neighbours' tests, and so make them seem to catch theirs.
func TestOnlyTheBugThatIsNamedIsOn(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles a module")
	}
	module := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module sum\n",
		"sum/sum.go": `package sum
const start = 0
type adder struct{ total int }
func (a *adder) add(all ...int) { for _, n := range all { a.total += n } }
func Sum(all []int) int { a := adder{start}; a.add(all...); return a.total }
func Unused() bool { return true }`,
		"sum/sum_test.go": `package sum
import "testing"
func TestSum(t *testing.T) { if Sum([]int{1, 2}) != 3 { t.Error("wrong") } }
func TestFails(t *testing.T) { t.Error("always") }`,
	} {
		name = filepath.Join(module, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	const file = "sum/sum.go"
	chosen := []bug{
		{name: "in a method", file: file, old: "+= n", new: "= n", test: "TestSum"},
		{name: "in a function", file: file, old: "return a.total", new: "return 0", test: "TestSum"},
		{name: "in a constant", file: file, old: "start = 0", new: "start = 1", test: "TestSum"},
		{name: "untested", file: file, old: "return true", new: "return false", test: "TestSum"},
		{name: "with a failing test", file: file, old: "+= n", new: "-= n", test: "TestFails"},
		{name: "not Go", file: file, old: "start = 0", new: "start = none", test: "TestSum"},
	}
	want := []string{"true <nil>", "true <nil>", "true <nil>", "false <nil>", "false its test fails without it", "false it does not compile"}
	p, err := newPlanter(module, t.TempDir(), chosen)
	if err != nil {
		t.Fatal(err)
	}
	for i, b := range chosen {
		if got := fmt.Sprintln(p.plant(t.Context(), &b)); !strings.HasPrefix(got, want[i]) {
			t.Errorf("%s: %s, want %s", b.name, got, want[i])
		}
	}
}

func TestWhatGoTestSaysIsUnderstood(t *testing.T) {
	failed := errors.New("exit status 1")
	for _, c := range []struct {
		name, out string
		err       error
		found, ok bool
	}{
		{"a test that fails", "--- FAIL: TestX (0.00s)\nFAIL\n", failed, true, true},
		{"an assertion in the code", "panic: fsm: a lease is negative\n", failed, true, true},
		{"a test that crashes", "--- FAIL: TestX (0.00s)\npanic: runtime error: index out of range\n", failed, false, false},
		{"a test that times out", "panic: test timed out after 3m0s\n\trunning tests:\n", failed, false, false},
		{"a test that hangs in virtual time", "--- FAIL: TestX (0.00s)\npanic: deadlock: all goroutines in bubble are blocked\n", failed, false, false},
		{"a test that passes", "ok  \tpkg\t0.1s\n", nil, false, true},
		{"no such test", "testing: warning: no tests to run\nPASS\n", nil, false, false},
		{"anything else", "signal: killed\n", failed, false, false},
	} {
		if found, err := judge(c.out, c.err); found != c.found || (err == nil) != c.ok {
			t.Errorf("%s: %v, %v", c.name, found, err)
		}
	}
}

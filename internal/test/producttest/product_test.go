package producttest

import (
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var (
	seeds     = flag.Int("seeds", 0, "how many seeds TestSeeds runs from -first-seed on; 0: the fixed ones")
	firstSeed = flag.Uint64("first-seed", 1, "the first of them")
	fresh     = flag.Int("fresh", 0, "how many seeds TestFreshSeeds runs that no run has had")
	shrinks   = flag.Int("shrink", 1, "how many of the seeds that fail are shrunk")
	scripts   = flag.String("script", "testdata/*.txt", "the files that TestScripts replays")
	showLog   = flag.Bool("log", false, "print each step of each run with its time and outcome")
)

const (
	fixedSeeds = 40
	shortSeeds = 5
	// gcPercent saves time: a run lives for a moment, and its garbage with it.
	gcPercent = 800
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(gcPercent)
	if flag.Parse(); !*showLog {
		slog.SetDefault(slog.New(slog.DiscardHandler)) // the Go client warns of each fault
	}
	cutNetwork()
	os.Exit(m.Run())
}

func play(t *testing.T, script Script) (result Result) {
	synctest.Test(t, func(*testing.T) { result = Run(script) })
	return result
}

func describe(r Result) string {
	var text strings.Builder
	for _, v := range r.Violations[:min(len(r.Violations), 5)] {
		fmt.Fprintln(&text, "#", v)
	}
	if *showLog {
		text.WriteString(r.Log)
	}
	return text.String()
}

// shrink returns the shortest script that it finds with the worst kind of violation of a run, and that script's result.
// The order of goroutines differs between runs, so a script gets a second try.
func shrink(t *testing.T, script Script, result Result) (Script, Result) {
	kind, tries := result.Violations[0].Kind, 1
	fails := func(candidate Script) bool {
		for range tries {
			if r := play(t, candidate); slices.ContainsFunc(r.Violations, func(v oracle.Violation) bool { return v.Kind == kind }) {
				result = r
				return true
			}
		}
		return false
	}
	if script = Shrink(script, fails); len(script) > 12 {
		tries = 2
		script = Shrink(script, fails)
	}
	return script, result
}

// TestSeeds runs the script of each seed, and prints a failure as a script for testdata.
//
//	go test ./internal/test/producttest                                                  the fixed seeds
//	go test ./internal/test/producttest -run TestFreshSeeds -fresh 300                   seeds that no run has had
//	go test ./internal/test/producttest -run TestSeeds -seeds 1 -first-seed 94 -log      one of them, again
func TestSeeds(t *testing.T) {
	count := *seeds
	if count == 0 {
		if count = suite.Size(shortSeeds, fixedSeeds); testing.Short() {
			count = shortSeeds
		}
	}
	var mu sync.Mutex
	var total Totals
	failed := 0
	t.Cleanup(func() { fmt.Printf("%d seeds, %d failed: %+v\n", count, failed, total) })
	for i := range uint64(count) {
		t.Run(fmt.Sprint(*firstSeed+i), func(t *testing.T) {
			t.Parallel()
			script := Generate(*firstSeed + i)
			result := play(t, script)
			mu.Lock()
			total = Totals{total.Calls + result.Totals.Calls, total.Refusals + result.Totals.Refusals, total.Lines + result.Totals.Lines, total.Faults + result.Totals.Faults}
			if len(result.Violations) > 0 {
				failed++
			}
			toShrink := failed <= *shrinks
			mu.Unlock()
			if len(result.Violations) == 0 {
				if *showLog {
					fmt.Print(result.Log)
				}
				return
			}
			var shrunk Script
			if toShrink {
				shrunk, result = shrink(t, script, result)
			}
			fmt.Printf("# seed %d: failed\n%s%v", *firstSeed+i, describe(result), shrunk) // at once, since a long run may be stopped
			t.Fail()
		})
	}
}

// TestScripts replays the scripts that have failed once.
//
//	go test ./internal/test/producttest -run TestScripts -script /tmp/failure.txt -log -v
func TestScripts(t *testing.T) {
	files, err := filepath.Glob(*scripts)
	if err != nil || len(files) == 0 {
		t.Fatalf("no script matches %s (%v)", *scripts, err)
	}
	isChosen := *scripts != flag.Lookup("script").DefValue
	for i, file := range files {
		if !isChosen && !suite.Full() && i%4 > 0 {
			continue
		}
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			script, err := Parse(string(must(os.ReadFile(file))))
			if err != nil {
				t.Fatal(err)
			}
			result := play(t, script)
			if len(result.Violations) > 0 {
				t.Fail()
			}
			t.Logf("\n%s", describe(result))
		})
	}
}

// TestFreshSeeds runs seeds that no run has had, in a process of their own, which may also panic or hang.
func TestFreshSeeds(t *testing.T) {
	if *fresh <= 0 {
		t.Skip("its result differs from run to run: ask for it with -fresh")
	}
	first := rand.Uint64N(1 << 50)
	again := fmt.Sprintf("go test ./internal/test/producttest -run TestSeeds -seeds %d -first-seed %d", *fresh, first)
	fmt.Println("fresh seeds, to run them again:", again)
	run := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSeeds$", fmt.Sprint("-seeds=", *fresh), fmt.Sprint("-first-seed=", first), fmt.Sprint("-shrink=", *shrinks))
	if deadline, ok := t.Deadline(); ok {
		run.Args = append(run.Args, fmt.Sprint("-test.timeout=", time.Until(deadline)*3/4))
	}
	out, err := run.CombinedOutput()
	if fmt.Printf("%s", out); err != nil {
		t.Fatal(err)
	}
}

func TestAScriptSurvivesItsText(t *testing.T) {
	for seed := range uint64(300) {
		text := Generate(seed).String()
		if script, err := Parse(text); err != nil || script.String() != text {
			t.Fatalf("seed %d: %v\n%s\nwas read as\n%s", seed, err, text, script)
		}
	}
}

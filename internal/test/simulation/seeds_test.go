package simulation

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

var (
	seeds     = flag.Int("seeds", 0, "how many seeds TestSeeds runs from -first-seed on; 0: the fixed ones")
	firstSeed = flag.Uint64("first-seed", 1, "the first of them")
	fresh     = flag.Int("fresh", 0, "how many seeds TestFreshSeeds runs that no run has had")
	verbose   = flag.Bool("debug", false, "keep the nodes' debug logs in the history of a failure")
	keep      = flag.Bool("keep", false, "write the history of every run")
)

// How many seeds of the ranges belong to the fixed ones. The race detector makes a run about ten times
// as long.
const (
	baseSmall = 20  // the least with a seed of every range
	baseFull  = 160 // with BURSAR_FULL
	baseLong  = 400 // with BURSAR_LONG
	baseShort = 30
	baseRace  = 100
)

const (
	// spare is what is left of a test's time when it begins no further seed. The totals say how many
	// it ran.
	spare = 90 * time.Second
	// atOnce bounds the seeds that wait for their turn.
	atOnce = 1_000
	// gcPercent saves a seventh of the time: a run lives for a moment, and its garbage with it.
	gcPercent = 800
)

// fixed returns the seeds that every run has: seven ranges, and at full length those that have failed once.
func fixed() (all []uint64) {
	base := suite.Size(baseSmall, baseFull)
	if os.Getenv("BURSAR_LONG") != "" {
		base = baseLong
	}
	switch {
	case testing.Short():
		base = baseShort
	case raceEnabled:
		base = baseRace
	case suite.Full():
		for _, k := range known {
			all = append(all, k.seeds...)
		}
	}
	return slices.Concat(all, from(1, base/4), from(raisesFrom, base/8), from(defaultsFrom, base/8), from(lapsesFrom, base/2), from(sealingFrom, base/20), from(farFrom, base/20), from(replaceFrom, base/10))
}

func from(first uint64, n int) (all []uint64) {
	for i := range n {
		all = append(all, first+uint64(i))
	}
	return all
}

// TestSeeds runs one scenario a seed. A failing one leaves its history in a file.
//
//	go test ./internal/test/simulation                                            the fixed seeds
//	go test ./internal/test/simulation -run TestFreshSeeds -fresh 300             seeds that no run has had
//	go test ./internal/test/simulation -run TestSeeds -seeds 1 -first-seed 94     one of them, again
//	go test ./internal/test/simulation -run TestSeeds -seeds 100000 -first-seed 3000000000000000 -timeout 0    for hours
//
// Only seeds from neighboursFrom on have every kind of scenario, except for silences, which begin at silenceFrom.
func TestSeeds(t *testing.T) {
	all := fixed()
	if *seeds > 0 {
		all = from(*firstSeed, *seeds)
	}
	for _, f := range runSeeds(t, all) {
		t.Error(f)
	}
}

// TestEveryKindOfNeighbourStopsNoNode runs the first seeds in which a neighbour comes alone.
func TestEveryKindOfNeighbourStopsNoNode(t *testing.T) {
	var all []uint64
	for kind, seeds := range map[neighbour]int{copiedDisks: 2, newAddresses: 1, olderDisk: 1, slowLink: 1, plannedStops: 1} {
		for seed, left := uint64(neighboursFrom), suite.Size(seeds, 5); left > 0; seed++ {
			if c := draw(seed); c.Nodes == 3 && slices.Equal(c.Neighbours, []neighbour{kind}) {
				all, left = append(all, seed), left-1
			}
		}
	}
	for _, f := range runSeeds(t, all) {
		t.Error(f)
	}
}

// TestASilentNodeReturnsAroundTheEndOfItsLeases runs the first seed of each kind of silence.
func TestASilentNodeReturnsAroundTheEndOfItsLeases(t *testing.T) {
	if !suite.Full() {
		t.Skip("needs BURSAR_FULL=1")
	}
	for _, f := range runSeeds(t, from(silenceFrom, len(silences))) {
		t.Error(f)
	}
}

// TestFreshSeeds runs seeds that no run has had, so that every run looks somewhere else. They run in
// a process of their own, which may also panic or hang.
// Once the fault of a seed is fixed, the seed joins the known ones.
func TestFreshSeeds(t *testing.T) {
	if *fresh <= 0 {
		t.Skip("its result differs from run to run: ask for it with -fresh")
	}
	first := neighboursFrom + rand.Uint64N(1<<50)
	again := fmt.Sprintf("go test ./internal/test/simulation -run TestSeeds -seeds %d -first-seed %d", *fresh, first)
	fmt.Println("fresh seeds, to run them again:", again)
	run := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSeeds$", fmt.Sprint("-seeds=", *fresh), fmt.Sprint("-first-seed=", first))
	if deadline, ok := t.Deadline(); ok {
		// A seed that hangs has to end the child while this test still has the time to tell of it.
		run.Args = append(run.Args, fmt.Sprint("-test.timeout=", time.Until(deadline)*3/4))
	}
	out, err := run.CombinedOutput()
	if fmt.Printf("%s", out); err != nil {
		t.Fatal(err)
	}
}

// runSeeds runs scenarios side by side, prints the totals, and returns what failed.
func runSeeds(t *testing.T, all []uint64) (failures []string) {
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	var mu sync.Mutex
	var total Stats
	began := time.Now()
	deadline, limited := t.Deadline()
	for part := range slices.Chunk(all, atOnce) {
		t.Run(fmt.Sprintf("from %d", part[0]), func(t *testing.T) {
			for _, seed := range part {
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					t.Parallel()
					if limited && time.Until(deadline) < spare {
						t.Skip("no time is left for this seed: give the test a longer -timeout")
					}
					var r *Result
					synctest.Test(t, func(t *testing.T) { r = Run(seed, *verbose) })
					mu.Lock()
					defer mu.Unlock()
					total.Add(r.Stats)
					if r.Failure != "" || *keep {
						history, err := writeHistory(r)
						if err != nil {
							t.Error(err)
						}
						if r.Failure != "" {
							failures = append(failures, fmt.Sprintf("seed %d: %s\nhistory: %s", seed, r.Failure, history))
						}
					}
				})
			}
		})
		if len(all) > atOnce {
			fmt.Printf("%d of %d seeds in %v, %d failed\n", total.Seeds, len(all), time.Since(began).Round(time.Second), len(failures))
		}
	}
	fmt.Printf("%v\n%d failed, in %v\n", total, len(failures), time.Since(began).Round(time.Second))
	return failures
}

// writeHistory writes what happened in a run to a file and returns its name.
func writeHistory(r *Result) (name string, err error) {
	dir := os.Getenv("BURSAR_SIMULATION_DIR")
	if dir == "" {
		dir = os.TempDir()
	}
	name = filepath.Join(dir, fmt.Sprintf("bursar-seed-%d.txt", r.Seed))
	f, err := os.Create(name)
	if err != nil {
		return name, err
	}
	return name, errors.Join(r.WriteHistory(f), f.Close())
}

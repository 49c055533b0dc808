package suite

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
)

// FullEnv is the environment variable that asks for searches at full length.
const FullEnv = "BURSAR_FULL"

// Full reports whether searches run at full length. Call it from a test, and not for a package's variable:
// the cache of `go test` notices only the environment that is read while tests run.
func Full() bool {
	return os.Getenv(FullEnv) != "" || os.Getenv("BURSAR_LONG") != ""
}

// Size returns full if searches run at full length, and otherwise small.
func Size[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}

// testsPerProcessor bounds how many tests of a package, and so how many clusters, run side by side.
const testsPerProcessor = 3

// Overlap is for the TestMain of a package whose parallel tests mostly wait, as for elections or slow providers.
// Go's default of one test for each processor would leave the processors idle. -parallel is parsed later, and wins.
func Overlap() {
	parallel := testsPerProcessor * runtime.GOMAXPROCS(0)
	if err := flag.Set("test.parallel", strconv.Itoa(parallel)); err != nil {
		panic(err) // the caller is no test program
	}
}

// gcPercent is what .ci/run full sets for the tests that start no processes.
const gcPercent = 400

// LessCollection is the same for the environment of a short-lived command.
const LessCollection = "GOGC=400"

// CollectLessOften is for the TestMain of a package whose tests each build a state and drop it. Their heap is small,
// so by default the garbage collector runs all the time. GOGC wins.
func CollectLessOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
}

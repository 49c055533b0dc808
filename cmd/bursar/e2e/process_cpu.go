package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

var commandsCPU atomic.Int64

// CPU returns the time for which the process's threads have run. It is 0 except on Linux.
func (p *Process) CPU() time.Duration { return cpuOf(p.Cmd.Process.Pid) }

// OwnCPU is CPU for the test itself, with the commands that Cluster.Bursar has run.
func OwnCPU() time.Duration { return cpuOf(os.Getpid()) + time.Duration(commandsCPU.Load()) }

// cpuOf adds up the scheduler's statistics, which count nanoseconds.
func cpuOf(pid int) (sum time.Duration) {
	paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	for _, path := range paths {
		text, _ := os.ReadFile(path) // a thread may have ended
		running, _, _ := strings.Cut(string(text), " ")
		nanoseconds, _ := strconv.ParseInt(running, 10, 64)
		sum += time.Duration(nanoseconds)
	}
	return sum
}

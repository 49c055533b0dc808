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

// The columns of a thread's statistics in /proc, which count nanoseconds.
const (
	runningColumn = 0
	queuedColumn  = 1
)

// CPU returns the time for which the process's threads have run. It is 0 except on Linux.
func (p *Process) CPU() time.Duration { return threadTime(p.Cmd.Process.Pid, runningColumn) }

// Queued returns the time for which the process's threads have waited for a processor. It is 0 except on Linux.
func (p *Process) Queued() time.Duration { return threadTime(p.Cmd.Process.Pid, queuedColumn) }

// OwnCPU is CPU for the test itself, with the commands that Cluster.Bursar has run.
func OwnCPU() time.Duration {
	return threadTime(os.Getpid(), runningColumn) + time.Duration(commandsCPU.Load())
}

// threadTime adds up one column of the scheduler's statistics over the threads of a process.
func threadTime(pid, column int) (sum time.Duration) {
	paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	for _, path := range paths {
		text, _ := os.ReadFile(path) // a thread may have ended
		if columns := strings.Fields(string(text)); column < len(columns) {
			nanoseconds, _ := strconv.ParseInt(columns[column], 10, 64)
			sum += time.Duration(nanoseconds)
		}
	}
	return sum
}

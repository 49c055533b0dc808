package bench

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// readMemory reads what a process has of memory from /proc.
func readMemory(pid int) (m Memory) {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return m
	}
	for line := range strings.Lines(string(data)) {
		f := strings.Fields(line)
		if len(f) != 3 || f[2] != "kB" {
			continue
		}
		n, _ := strconv.ParseInt(f[1], 10, 64)
		switch f[0] {
		case "VmRSS:":
			m.Resident = n << 10
		case "RssAnon:":
			m.Anonymous = n << 10
		}
	}
	return m
}

// clockTick is the unit of /proc/<pid>/stat: USER_HZ, which is 100 on every architecture that Go runs on.
const clockTick = 10 * time.Millisecond

// processCPU is the processor time that a process has used.
func processCPU(pid int) time.Duration {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(data), ") ") // the name before it may hold anything
	f := strings.Fields(rest)
	const user, system = 11, 12 // fields 14 and 15 of all
	if len(f) <= system {
		return 0
	}
	u, _ := strconv.ParseInt(f[user], 10, 64)
	s, _ := strconv.ParseInt(f[system], 10, 64)
	return time.Duration(u+s) * clockTick
}

// threadActivity returns what each thread of a process has used, by thread ID. The scheduler's statistics
// count nanoseconds, while processCPU is too coarse for an idle process.
func threadActivity(pid int) (map[string]activity, error) {
	dir := fmt.Sprintf("/proc/%d/task/", pid)
	threads, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	all := make(map[string]activity)
	for _, thread := range threads {
		times, err := os.ReadFile(dir + thread.Name() + "/schedstat")
		status, statusErr := os.ReadFile(dir + thread.Name() + "/status")
		if err != nil || statusErr != nil {
			continue // it has ended
		}
		var a activity
		_, switches, _ := strings.Cut(string(status), "\nvoluntary_ctxt_switches:")
		if _, err := fmt.Sscan(string(times), &a.cpu); err != nil {
			return nil, fmt.Errorf("reading %s%s/schedstat: %w", dir, thread.Name(), err)
		}
		if _, err := fmt.Sscan(switches, &a.wakeUps); err != nil {
			return nil, fmt.Errorf("reading %s%s/status: %w", dir, thread.Name(), err)
		}
		all[thread.Name()] = a
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no thread in %s has scheduler statistics", dir)
	}
	return all, nil
}

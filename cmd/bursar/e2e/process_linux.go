package e2e

import "syscall"

// DieWithParent lets the kernel kill a process when the test binary dies, however that ends.
func DieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// inOwnSession is DieWithParent for a process that must answer in time. Linux divides the processors among sessions
// first (autogroup, in sched(7)), so a node gets its turn however many compilers and other tests are running.
func inOwnSession() *syscall.SysProcAttr {
	attributes := DieWithParent()
	attributes.Setsid = true
	return attributes
}

// memoryDir returns a directory in memory with room for several clusters, or "".
func memoryDir() string {
	const dir, room = "/dev/shm", 4 << 30
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil || fs.Bavail*uint64(fs.Bsize) < room {
		return ""
	}
	return dir
}

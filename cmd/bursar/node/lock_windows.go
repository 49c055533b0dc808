package node

import (
	"os"

	"golang.org/x/sys/windows"
)

// errLocked is what tryLock returns if another open file has the lock.
const errLocked = windows.ERROR_LOCK_VIOLATION

// tryLock locks f until it is closed. It does not wait.
func tryLock(f *os.File) error {
	return windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, new(windows.Overlapped))
}

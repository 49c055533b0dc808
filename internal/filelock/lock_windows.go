package filelock

import (
	"os"

	"golang.org/x/sys/windows"
)

// ErrLocked is what Try returns if another open file has the lock.
const ErrLocked = windows.ERROR_LOCK_VIOLATION

// Try locks f until it is closed. It does not wait.
func Try(f *os.File) error {
	return windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, new(windows.Overlapped))
}

//go:build unix

package filelock

import (
	"os"
	"syscall"
)

// ErrLocked is what Try returns if another open file has the lock.
const ErrLocked = syscall.EWOULDBLOCK

// Try locks f until it is closed. It does not wait.
func Try(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

//go:build unix

package node

import (
	"os"
	"syscall"
)

// errLocked is what tryLock returns if another open file has the lock.
const errLocked = syscall.EWOULDBLOCK

// tryLock locks f until it is closed. It does not wait.
func tryLock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

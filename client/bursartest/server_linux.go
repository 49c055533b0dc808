package bursartest

import "syscall"

// dieWithParent has the kernel end the node when a test times out or panics, which runs no cleanup.
func dieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

package e2e

import "syscall"

// DieWithParent lets the kernel kill a process when the test binary dies, however that ends.
func DieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

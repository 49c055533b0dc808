//go:build !linux

package bursartest

import "syscall"

func dieWithParent() *syscall.SysProcAttr { return nil }

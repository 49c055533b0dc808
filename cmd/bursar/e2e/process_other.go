//go:build !linux

package e2e

import "syscall"

func DieWithParent() *syscall.SysProcAttr { return nil }

func inOwnSession() *syscall.SysProcAttr { return nil }

func memoryDir() string { return "" }

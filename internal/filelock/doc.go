// Package filelock locks a file against other processes: lock_unix.go and lock_windows.go.
package filelock

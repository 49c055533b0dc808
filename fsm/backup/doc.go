// Package backup keeps in the replicated state how scheduled backups have gone. It is a module of package
// fsm. Backups are taken from outside the cluster, by a program that may run for a moment only, so it
// reports here and every node can say when the last one succeeded.
//
//	backup.go   the status, and the command that reports an outcome
package backup

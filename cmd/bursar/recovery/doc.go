// Package recovery has the commands that take everything out of a cluster, and put it into a new one.
//
// It is not for: the formats of backups, which belong to the packages fsm and cluster/backup.
//
//	backup.go     one backup of a running cluster
//	backups.go    encrypted backups on a schedule
//	salvage*.go   a backup from the disks of stopped nodes
//	restore*.go   a new cluster from a backup, its segments, and the report
package recovery

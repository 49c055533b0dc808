// Package store keeps the replicated state in Pebble, and reads and writes snapshots and backups.
//
//	backup.go
//	directory.go
//	failure.go
//	read.go
//	snapshot.go
//	store.go
package store

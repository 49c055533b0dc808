// Package ctl has the commands that talk to a running cluster, one file a resource. Each is a client
// of the API and can do nothing that the API cannot.
//
//	ctl.go connect.go completion.go  the tree of commands, and how they reach a cluster
//	output.go amount.go              tables, JSON, and amounts as people write them
//	input.go whole_file.go           what is read from files, and files that are written whole or not at all
//	holder.go run.go run_clients.go  what is done with an API key alone, at a gateway
//	progress.go usage_error.go       what is shown of long work, and errors that the caller can correct
//
// It is not for: running nodes, which package node does.
package ctl

// Package cmdline has the flags, names and wording that several groups of commands share.
//
// It is not for: any command.
//
//	archive.go   the flags of the ledger's archive
//	nodes.go     the names and ports of nodes, and how they stop
//	parser.go    a parser that has only one command
//	words.go     the program's version; text for messages
package cmdline

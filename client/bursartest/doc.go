// Package bursartest gives a test a real Bursar node, on free loopback ports:
//
//	node := bursartest.Start(t)
//	node.Limit("ada", "tokens", 100)
//	c := node.Client(client.Options{})
//
// The node has the account "acme", or that of WithAccount, with the usual entity types and the built-in prices.
// Node.Admin sets up anything else, and Node.Used reads the ledger. The test's end stops the node and deletes its data.
//
// The node is the program that BURSAR_PROGRAM names. Without that variable it is built from the version of Bursar that
// your go.mod requires, and kept in the user's cache directory. The first build takes minutes, and may download modules.
// A module that vendors its dependencies lacks that source, and gets the bursar in PATH.
package bursartest

// The files of this package:
//
//	node.go      Start, and what a test does with a node
//	server*.go   the node's process and its setup
//	program.go   where the program comes from

// Package admintest is the rig for tests of the control plane: a whole API over a real state machine, without Raft.
// Only tests import it.
//
// Of the packages beside it, it may import api.
//
//	main.go         what a package's TestMain calls
//	plane.go        one node, and requests to it
//	cluster.go      the cluster behind it
//	browser.go      three nodes that people sign in to
//	reply.go        reading and comparing responses
//	document.go     every response must conform to the OpenAPI document
//	member.go       callers with roles
//	fixtures.go     a tree with budgets, and events
//	projects.go, operations.go   two projects, and a request of every operation that concerns one of them
//	scim.go         a directory
package admintest

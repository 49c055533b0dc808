// Package spec is an exhaustive model of the lease protocol. Its tests visit every state that two
// calls on two nodes can reach, and check in each that nothing is overspent, that no refusal is
// false, and that no room leaks. They also leave out each rule in turn, and expect a violation.
//
// The model shares no code with the product, and the package exports nothing. README.md says what
// is modelled and within which bounds.
//
//	state_test.go       the state, and the reductions that merge equivalent states
//	log_test.go         what an entry does to the replicated state
//	node_test.go        what a node does: grant, refuse, move, give back, apply, crash, boot
//	silence_test.go     a node that is cut off, loses its leases, and returns
//	caller_test.go      what callers and clocks do
//	invariants_test.go  what must hold
//	search_test.go      the breadth-first search, and its traces
//	rules_test.go       the rules, each with the configuration in which its omission is caught
//	spec_test.go        the configurations that are explored
package spec

// Package benchcmd is `bursar bench`: the flags of each benchmark, and the processes that it starts.
//
// It is not for: generating load or measuring it. Package bench does both.
//
//	bench.go                  the command tree, and the cluster to measure
//	nodes.go, floor.go        nodes as processes; a bare handler to compare them with
//	load.go, overload.go      checks and events at a rate, and beyond the cluster's
//	scenes.go                 checks while one follower is in trouble
//	scale.go, idle.go         many budgets; a cluster without calls
//	ledger.go, console.go     a growing ledger; a company's pages
//	customers.go              a vendor with many customers
//	gateway*.go               calls through a gateway
//	replay.go                 recorded traffic
package benchcmd

// Package clients runs testdata/scenarios.json against a real cluster with the Go, Python and
// TypeScript clients.
//
//	scenario_test.go   the file's format, and what a scenario must leave in the ledger
//	driver_test.go     one program for each language, which performs steps
//	go_test.go         the same for Go, in this process
//	front_test.go      faults between a client and the nodes
//	kill_test.go       a node that is killed under load, and a lost quorum
//	batch_test.go      large batches with bad events
//	cost_test.go       the benchmark: what an operation costs each client's caller
//	sharing_test.go    the benchmark of what Go's callers gain by sharing requests
//	outside_test.go    package bursartest, from another module
//	quickstart_test.go the first programs, against the demo
//	admin_test.go      the generated clients of the control plane
//	types_test.go      the clients' types against the API's
//	java_test.go       the JDK's HttpClient, which streams its bodies
package clients

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

const root = "../../../.."

func TestMain(m *testing.M) { e2e.Main(m) }

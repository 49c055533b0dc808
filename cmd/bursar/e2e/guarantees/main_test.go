// Package guarantees tests what a cluster promises its callers. These tests mostly wait for real timeouts,
// so they are one test program, in which their waits overlap.
//
//	access*_test.go         tokens, sign-outs and hostile clients
//	faults*_test.go         what a cluster keeps when processes, networks and disks fail
//	limits*_test.go         budgets, rate limits and alerts across a cluster
//	linearizable*_test.go   what clients see has one order, whatever fails
//	settings*_test.go       edits through several nodes, and commands that find a budget
//	signin*_test.go         trusted tokens, logins and the CLI's contexts, on three nodes with gateways
package guarantees

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// Package faults tests what a cluster keeps when processes, networks and disks fail.
package faults

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// Package fleet tests nodes from `bursar init` behind the shipped balancer, while they are lost, slowed, removed and replaced.
package fleet

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// Package linearizable tests that what clients see has one order, whatever fails.
package linearizable

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// Package lifecycle tests starting, joining and stopping nodes, `bursar dev`, and nodes behind proxies.
package lifecycle

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

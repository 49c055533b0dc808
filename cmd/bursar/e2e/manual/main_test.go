// Package manual follows the quick start and the guides, with the commands that their pages show.
package manual

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

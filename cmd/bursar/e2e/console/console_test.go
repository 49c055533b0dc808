package console

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Package roles runs the rest.
func TestConsoleInABrowser(t *testing.T) { e2e.Browse(t, "--grep-invert", `roles\.spec`) }

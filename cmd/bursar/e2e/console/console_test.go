package console

import (
	"flag"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

var specs = flag.String("specs", "", "run only the files of admin/console/web/test that match, as in 'keys.spec team.spec'")

// Package roles runs the rest.
func TestConsoleInABrowser(t *testing.T) {
	e2e.Browse(t, append(strings.Fields(*specs), "--grep-invert", `roles\.spec`)...)
}

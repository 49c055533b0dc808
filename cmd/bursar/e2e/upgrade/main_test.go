// Package upgrade tests the data of released versions, damaged data, and rolling upgrades.
package upgrade

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) {
	e2e.IsRecording = func() bool { return *recordName != "" || *goldenVersion != "" || *loopingProgram != "" }
	e2e.Main(m)
}

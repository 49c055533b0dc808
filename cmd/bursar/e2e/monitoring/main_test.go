// Package monitoring tests the alert rules and the dashboard with a real Prometheus, and `bursar doctor`.
package monitoring

import (
	"path/filepath"
	"strconv"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

const rootToken = "a-root-token-for-these-tests"

func launch(t *testing.T, env []string, args ...string) *e2e.Process {
	t.Helper()
	return e2e.Launch(t, filepath.Join(t.TempDir(), "log"), env, args...)
}

// must runs a command that has to succeed.
func must(t *testing.T, env []string, args ...string) {
	t.Helper()
	if p := launch(t, env, args...); p.Wait(e2e.CommandWithin) != e2e.ExitDone {
		t.Fatalf("bursar %v: %s%s", args, p.Stdout, p.Tail())
	}
}

// install is what `bursar init` has written.
type install struct {
	dir  string
	port int
}

func newInstall(t *testing.T, nodes int) install {
	t.Helper()
	in := install{e2e.DataDir(t), e2e.FreeDevPorts(t)}
	must(t, nil, "init", "--dir", in.dir, "--nodes", strconv.Itoa(nodes), "--base-port", strconv.Itoa(in.port))
	return in
}

func (in install) settings(i int) string {
	return filepath.Join(in.dir, "node-"+strconv.Itoa(i+1)+".yaml")
}
func (in install) admin(i int) string { return e2e.Loopback(in.port + e2e.DevAdminOffset + i) }

func (in install) start(t *testing.T, i int, flags ...string) *e2e.Process {
	t.Helper()
	return launch(t, []string{"BURSAR_ROOT_TOKEN=" + rootToken}, append([]string{"serve", "--config", in.settings(i)}, flags...)...)
}

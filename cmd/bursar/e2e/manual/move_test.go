package manual

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Sizing moves an account with export, apply and move_credits.py.
func TestAMovedAccountKeepsItsCredits(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	if !suite.Full() {
		t.Skip("waits for periods to end; set " + suite.FullEnv)
	}
	if os.Getenv("BURSAR_CLIENT_PYTHON") == "" {
		e2e.NotInstalled(t, "BURSAR_CLIENT_PYTHON does not name a Python with client/python/requirements-dev.txt")
	}
	r := newReader(t)
	for _, name := range []string{"move_credits.py", "move_credits_test.py"} {
		r.save(name, read(t, "../client/python/examples/"+name))
	}
	first := e2e.StartCluster(t, 1, nil)
	var controlPlanes []string
	for _, c := range []*e2e.Cluster{first, e2e.StartCluster(t, 1, nil), e2e.StartCluster(t, 1, nil)} {
		controlPlanes = append(controlPlanes, "http://"+c.Nodes[0].Admin)
	}
	variables := fmt.Sprintf("export BURSAR_TOKEN=%s BURSAR_ENDPOINT=http://%s CONTROL_PLANES=%s\n",
		first.Token, first.Nodes[0].HTTP, strings.Join(controlPlanes, ","))
	p := r.shell(variables + "exec python3 -m pytest -q --tb=short move_credits_test.py")
	if code := p.Wait(5 * e2e.CommandWithin); code != e2e.ExitDone {
		t.Fatalf("exited with %d:\n%s%s", code, p.Stdout, p.Logged())
	}
}

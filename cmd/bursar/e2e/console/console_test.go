package console

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// consoleWithin bounds one run of the browser's tests.
const consoleWithin = 8 * time.Minute

// TestConsoleInABrowser runs the specifications in admin/console/web/test in a real Chromium against a real cluster of three nodes.
func TestConsoleInABrowser(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes")
	}
	web := filepath.Join("..", "..", "..", "..", "admin", "console", "web")
	runner, err := filepath.Abs(filepath.Join(web, "node_modules", ".bin", "playwright"))
	if err == nil {
		_, err = os.Stat(runner)
	}
	if err != nil {
		e2e.NotInstalled(t, "no test runner here: run `npm ci` in admin/console/web")
	}
	chromium := os.Getenv("CHROMIUM")
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && chromium == "" {
			chromium = found
		}
	}
	if chromium == "" {
		e2e.NotInstalled(t, "no Chromium here: install it, or say where it is in CHROMIUM")
	}
	port := e2e.FreeDevPorts(t)
	dev := e2e.StartDev(t, e2e.DataDir(t), port, 3)
	_, token := e2e.PastedLines(dev.Stdout.String())
	defer dev.Stop(syscall.SIGINT, e2e.DevStopTimeout+5*time.Second)

	ctx, cancel := context.WithTimeout(t.Context(), consoleWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, runner, "test", "--config", "test", "--retries=0", "--output="+t.TempDir())
	cmd.Dir = web
	cmd.Env = append(os.Environ(), "CHROMIUM="+chromium, "BURSAR_TOKEN="+token,
		"BURSAR_ADMIN=http://"+e2e.Loopback(port+e2e.DevAdminOffset), "BURSAR_DATA=http://"+e2e.Loopback(port), "FORCE_COLOR=0")
	// setup.spec.ts starts nodes of its own, one in each of the runner's two workers.
	cmd.Env = append(cmd.Env, "BURSAR_PROGRAM="+e2e.Program(t), fmt.Sprintf("BURSAR_SPARE_PORTS=%d,%d", e2e.FreeDevPorts(t), e2e.FreeDevPorts(t)))
	cmd.WaitDelay = 5 * time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGINT) } // the runner then closes its browsers
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%v\nthe cluster said:\n%s", err, dev.Tail())
	}
	t.Log(string(out))
}

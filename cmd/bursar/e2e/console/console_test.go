package console

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
		t.Skip("no test runner here: run `npm ci` in admin/console/web")
	}
	chromium := os.Getenv("CHROMIUM")
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && chromium == "" {
			chromium = found
		}
	}
	if chromium == "" {
		t.Skip("no Chromium here: install it, or say where it is in CHROMIUM")
	}
	// An election in the middle of a click fails a test, and an overloaded machine causes elections.
	// The tests change the demo account, so those that failed run once more on a new cluster.
	results := "--output=" + t.TempDir()
	out, err := browse(t, web, chromium, runner, results)
	if err != nil && failedSpecs.MatchString(out) {
		t.Logf("FIRST RUN FAILED: %v\n%s", err, out)
		if file := os.Getenv("BURSAR_BROWSER_FAILURES"); file != "" { // .ci/run tells of it
			if err := os.WriteFile(file, []byte(out), 0o600); err != nil {
				t.Error(err)
			}
		}
		out, err = browse(t, web, chromium, runner, results, "--last-failed", "--workers=1")
	}
	if err != nil {
		t.Error(err)
	}
	t.Log(out)
}

// failedSpecs matches the summary of a complete run in which at most three tests failed.
var failedSpecs = regexp.MustCompile(`\n  [1-3] failed\n(    .*\n)+  \d+ passed`)

// browse starts a cluster, runs the browser's tests against it, and returns what they printed.
func browse(t *testing.T, web, chromium, runner string, args ...string) (string, error) {
	port := e2e.FreeDevPorts(t)
	dev := e2e.StartDev(t, t.TempDir(), port, 3)
	_, token := e2e.PastedLines(dev.Stdout.String())
	defer dev.Stop(syscall.SIGINT, e2e.DevStopTimeout+5*time.Second)

	ctx, cancel := context.WithTimeout(t.Context(), consoleWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, runner, append([]string{"test", "--config", "test"}, args...)...)
	cmd.Dir = web
	cmd.Env = append(os.Environ(), "CHROMIUM="+chromium, "BURSAR_TOKEN="+token,
		"BURSAR_ADMIN=http://"+e2e.Loopback(port+e2e.DevAdminOffset), "BURSAR_DATA=http://"+e2e.Loopback(port), "FORCE_COLOR=0")
	cmd.WaitDelay = 5 * time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGINT) } // the runner then closes its browsers
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w\nthe cluster said:\n%s", err, dev.Tail())
	}
	return string(out), err
}

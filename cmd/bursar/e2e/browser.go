package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// browseWithin bounds one run of the browser's tests.
const browseWithin = 8 * time.Minute

// HoldInterfaces keeps tests that change the machine's network interfaces and those that use a browser apart, in all
// packages, until t ends. Chromium fails its requests whenever an interface comes or goes.
func HoldInterfaces(t *testing.T) {
	t.Helper()
	path := filepath.Join(os.TempDir(), fmt.Sprint("bursar-interfaces-", os.Getuid()))
	for until := time.Now().Add(browseWithin); ; time.Sleep(100 * time.Millisecond) {
		lock, err := vfs.Default.Lock(path)
		if err == nil {
			t.Cleanup(func() { lock.Close() })
			return
		}
		if time.Now().After(until) {
			t.Fatalf("locking %s: %v", path, err)
		}
	}
}

// Browse runs specifications of admin/console/web/test in a real Chromium against a real cluster of three
// nodes. which are the runner's arguments that select them. The test is one of a package below this one.
func Browse(t *testing.T, which ...string) {
	if testing.Short() {
		t.Skip("takes minutes")
	}
	web := filepath.Join("..", "..", "..", "..", "admin", "console", "web")
	runner, err := filepath.Abs(filepath.Join(web, "node_modules", ".bin", "playwright"))
	if err == nil {
		_, err = os.Stat(runner)
	}
	if err != nil {
		NotInstalled(t, "no test runner here: run `npm ci` in admin/console/web")
	}
	chromium := os.Getenv("CHROMIUM")
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && chromium == "" {
			chromium = found
		}
	}
	if chromium == "" {
		NotInstalled(t, "no Chromium here: install it, or say where it is in CHROMIUM")
	}
	HoldInterfaces(t)
	port := FreeDevPorts(t)
	dev := StartDev(t, DataDir(t), port, 3)
	_, token := PastedLines(dev.Stdout.String())
	defer dev.Stop(syscall.SIGINT, DevStopTimeout+5*time.Second)

	ctx, cancel := context.WithTimeout(t.Context(), browseWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, runner, append([]string{"test", "--config", "test", "--retries=0", "--output=" + t.TempDir()}, which...)...)
	cmd.Dir = web
	cmd.Env = append(os.Environ(), "CHROMIUM="+chromium, "BURSAR_TOKEN="+token,
		"BURSAR_ADMIN=http://"+Loopback(port+DevAdminOffset), "BURSAR_DATA=http://"+Loopback(port), "FORCE_COLOR=0")
	// setup.spec.ts starts nodes of its own, one in each of the runner's two workers.
	cmd.Env = append(cmd.Env, "BURSAR_PROGRAM="+Program(t), fmt.Sprintf("BURSAR_SPARE_PORTS=%d,%d", FreeDevPorts(t), FreeDevPorts(t)))
	cmd.WaitDelay = 5 * time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGINT) } // the runner then closes its browsers
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%v\nthe cluster said:\n%s", err, dev.Tail())
	}
	t.Log(string(out))
}

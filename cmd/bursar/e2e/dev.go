package e2e

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// The ports of `bursar dev` relative to --base-port, as its help gives them, and the time it has to stop.
const (
	DevGatewayOffset = -10
	DevAdminOffset   = 10
	DevPorts         = 30
	DevStopTimeout   = 10 * time.Second
)

// StartDev runs `bursar dev` and returns it once its company is complete, after which it records nothing by itself.
// The company has no generated people, unless flags has --people.
func StartDev(t *testing.T, dir string, port, nodes int, flags ...string) *Process {
	t.Helper()
	p := LaunchDev(t, dir, port, nodes, flags...)
	const within = 5 * ReadyWithin // a busy node allows one sign-in a second, or fewer
	Eventually(t, within, func() error {
		if !p.Running() || strings.Contains(p.Logged(), "the demo company is incomplete") {
			t.Fatalf("the company will not be complete\n%s", p.Tail())
		}
		if !strings.Contains(p.Logged(), "The demo company is complete") {
			return fmt.Errorf("the company is not complete yet\n%s", p.Tail())
		}
		return nil
	})
	return p
}

// LaunchDev is StartDev that returns at the welcome, while the company is still being added.
func LaunchDev(t *testing.T, dir string, port, nodes int, flags ...string) *Process {
	t.Helper()
	NotShort(t) // with the race detector, making the demo account takes most of a minute
	args := []string{"dev", "--data-dir", dir, "--base-port", strconv.Itoa(port), "--nodes", strconv.Itoa(nodes), "--quiet"}
	p := Launch(t, filepath.Join(t.TempDir(), "log"), []string{"BURSAR_PEOPLE=0"}, append(args, flags...)...)
	Eventually(t, ReadyWithin, func() error {
		if !p.Running() {
			t.Fatalf("ended with code %d\n%s", p.Cmd.ProcessState.ExitCode(), p.Tail())
		}
		if !strings.Contains(p.Stdout.String(), "export BURSAR_TOKEN_FILE=") {
			return fmt.Errorf("no welcome yet: %s\n%s", p.Stdout, p.Tail())
		}
		return nil
	})
	return p
}

// FreeDevPorts returns a --base-port: the gateway's port lies below it.
func FreeDevPorts(t *testing.T) int {
	t.Helper()
	return FreePorts(t, DevPorts-DevGatewayOffset) - DevGatewayOffset
}

// OwnCodeVariables returns the variables that the welcome prints for a program, each as NAME=value.
func OwnCodeVariables(welcome string) []string {
	for line := range strings.Lines(welcome) {
		if strings.Contains(line, "export BURSAR_ENDPOINT=") {
			return strings.Fields(line)[1:]
		}
	}
	return nil
}

// PastedLines returns the lines of the welcome that a reader would paste into a shell, and the root token.
func PastedLines(welcome string) (curls []string, token string) {
	for line := range strings.Lines(welcome) {
		line = strings.TrimSpace(line)
		if _, after, ok := strings.Cut(line, "/console/#token="); ok {
			token = after
		}
		if strings.HasPrefix(line, "curl ") {
			curls = append(curls, line)
		}
	}
	return curls, token
}

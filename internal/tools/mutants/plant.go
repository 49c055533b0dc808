package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

// testTimeout bounds one test. TestEveryRouteAtItsExtremes takes over three minutes on two busy processors.
const testTimeout = 10 * time.Minute

// planter compiles and runs the tests of some bugs.
type planter struct {
	root, dir string // the module, and a folder for overlays and binaries

	switched *switches
	binaries map[string]string  // by package: its tests, with every switch
	passed   map[[2]string]bool // by package and test: it has passed without a bug
}

func newPlanter(root, dir string, chosen []bug) (*planter, error) {
	switched, err := switchesFor(root, chosen)
	return &planter{root: root, dir: dir, switched: switched, binaries: map[string]string{}, passed: map[[2]string]bool{}}, err
}

// plant runs a bug's test with the bug in place, and reports whether it failed.
func (p *planter) plant(ctx context.Context, b *bug) (found bool, err error) {
	binary := p.binaries[b.pkg()]
	if binary == "" {
		if binary, err = p.compile(ctx, b.pkg(), p.switched.files); err != nil {
			return false, err
		}
		p.binaries[b.pkg()] = binary
	}
	if test := [2]string{b.pkg(), b.test}; !p.passed[test] { // a test that fails anyway would seem to catch everything
		if failed, err := p.run(ctx, binary, b, ""); failed || err != nil {
			return false, cmp.Or(err, errors.New("its test fails without it"))
		}
		p.passed[test] = true
	}
	if !p.switched.bugs[b.name] {
		mutated, err := b.mutate(p.root)
		if err != nil {
			return false, err
		}
		if binary, err = p.compile(ctx, b.pkg(), map[string][]byte{b.file: mutated}); err != nil {
			return false, err
		}
	}
	return p.run(ctx, binary, b, b.name)
}

// compile builds the tests of a package with some files of the module replaced or added, and returns the binary.
func (p *planter) compile(ctx context.Context, pkg string, files map[string][]byte) (string, error) {
	dir, err := os.MkdirTemp(p.dir, "")
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, text := range files {
		written := filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(written, text, 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(p.root, filepath.FromSlash(name))] = written
	}
	overlay, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "test")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err := cmp.Or(err, os.WriteFile(overlay, text, 0o600)); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, pkg)
	cmd.Dir = p.root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("it does not compile: %w\n%s", err, out)
	}
	return binary, nil
}

// run runs a bug's test with one switch on, or with none.
func (p *planter) run(ctx context.Context, binary string, b *bug, on string) (failed bool, err error) {
	cmd := exec.CommandContext(ctx, binary, "-test.failfast", "-test.timeout", testTimeout.String(), "-test.run", "^"+b.test+"$")
	cmd.Dir, cmd.Env = filepath.Join(p.root, b.pkg()), append(os.Environ(), switchVariable+"="+on)
	cmd.Env = append(cmd.Env, "RAPID_NOFAILFILE=true") // a property test would write its failure into the tree
	cmd.Env = append(cmd.Env, suite.FullEnv+"=1")      // a small case may miss the bug
	out, err := cmd.CombinedOutput()
	return judge(string(out), err)
}

// A test that hangs or crashes names no broken rule, and one that hangs may only have met a busy machine.
// A call of panic in our own code is an assertion.
var (
	errHangs   = errors.New("its test hangs, and only a failed assertion counts")
	errCrashes = errors.New("its test crashes, and only a failed assertion counts")
)

// judge reads what a test binary has said.
func judge(out string, err error) (found bool, _ error) {
	switch {
	case strings.Contains(out, "no tests to run"):
		return false, errors.New("its test does not exist")
	case strings.Contains(out, "panic: test timed out"), strings.Contains(out, "all goroutines in bubble are blocked"): // the second is in virtual time
		return false, errHangs
	case strings.Contains(out, "panic: runtime error"):
		return false, errCrashes
	case strings.Contains(out, "--- FAIL"), strings.Contains(out, "panic: "):
		return true, nil
	case err != nil:
		return false, fmt.Errorf("%w\n%s", err, out)
	}
	return false, nil
}

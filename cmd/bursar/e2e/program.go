package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Package is the import path of the program.
const Package = "github.com/bursar-dev/bursar/cmd/bursar"

// Exit codes of the program.
const (
	ExitDone       = 0
	ExitFailed     = 1
	ExitUsage      = 2
	ExitIncomplete = 3 // of a backup that lacks segments
	ExitRemoved    = 3
)

// What the program shows to the outside. To import these would link the whole server into each test program.
// A test of cmd/bursar compares them with the program's own.
const (
	RootTokenEnv  = "BURSAR_ROOT_TOKEN"
	RootTokenFile = "root-token"
	NoLeader      = "this node has had no leader" // in the error of a check
	ModeDir       = 0o700
	ModePrivate   = 0o600
)

// programDir holds the program while the tests of one package run.
var programDir string

// Main is the TestMain of every package that uses this one.
func Main(m *testing.M) {
	var err error
	if programDir, err = os.MkdirTemp("", "bursar-e2e-"); err == nil {
		err = writeRoots()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(programDir)
	suite.CollectLessOften()
	suite.Overlap()
	m.Run()
}

// Long reports whether the long variants of the process tests are wanted: BURSAR_LONG=1.
func Long() bool { return os.Getenv("BURSAR_LONG") != "" }

// NotShort skips a test of many seconds under -short, which is how the slow build with
// the race detector is run after the normal one. Without the race detector, -short skips every test that runs the program.
func NotShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("takes many seconds; runs without -short")
	}
}

// Program returns the path of the program, built from this source as the test was: with its -race and its -tags.
func Program(t *testing.T) string {
	t.Helper()
	if testing.Short() && !slices.Contains(buildFlags(), "-race=true") {
		t.Skip("runs the program; runs without -short, or with -race")
	}
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// build uses `go run` because it keeps executables in the build cache, which `go build` does not:
// all packages share one link. In place of running the program, it copies it.
var build = sync.OnceValues(func() (string, error) {
	if programDir == "" {
		return "", errors.New("the package's TestMain must call e2e.Main")
	}
	if err := dependOnSources(); err != nil {
		return "", err
	}
	path := filepath.Join(programDir, "bursar")
	_, err := goCommand("run", "-exec", "cp", Package, path)
	return path, err
})

// dependOnSources looks at every file that the program is made of. `go test` notes which files a
// test looks at, and uses no cached result once one of them has changed.
func dependOnSources() error {
	const format = `{{if and .Module .Module.Main}}{{.Module.GoMod}}
{{.Dir}}
{{range .EmbedFiles}}{{$.Dir}}/{{.}}
{{end}}{{end}}`
	list, err := goCommand("list", "-deps", "-f", format, Package)
	if err != nil {
		return err
	}
	for line := range strings.Lines(list) {
		f, err := os.Open(strings.TrimSuffix(line, "\n")) // a directory stands for all files in it
		if err != nil {
			return err
		}
		f.Close()
	}
	return nil
}

// buildFlags returns those with which the test binary was built.
func buildFlags() (flags []string) {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-race" || s.Key == "-tags" || s.Key == "-trimpath" {
				flags = append(flags, s.Key+"="+s.Value)
			}
		}
	}
	return flags
}

// goCommand runs the go command with the build flags of the test binary.
func goCommand(verb string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", slices.Concat([]string{verb}, buildFlags(), args)...)
	cmd.Env = append(os.Environ(), suite.LessCollection)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}

// NotInstalled ends a test that lacks a tool which .ci/run full installs. It skips the test, except with
// BURSAR_REQUIRE_TOOLS, which .ci/run full sets in CI, where a skipped test would pass for a green one.
func NotInstalled(t testing.TB, why string) {
	t.Helper()
	if os.Getenv("BURSAR_REQUIRE_TOOLS") != "" {
		t.Fatalf("%s (BURSAR_REQUIRE_TOOLS is set; .ci/run full installs it)", why)
	}
	t.Skip(why)
}

package clients

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// driver performs steps with one client, one step at a time.
type driver struct {
	name string
	do   func(step) (result, error)

	// Of a driver that is a program:
	again func(*testing.T) driver // starts another
	exit  func() error            // ends its input, and waits for it
}

func startDrivers(t *testing.T) []driver {
	return append([]driver{{name: "go", do: new(goDriver).do}}, startScripts(t, "driver")...)
}

// startScripts starts a script of each other language. It leaves out one whose tools are missing, with a skipped subtest.
func startScripts(t *testing.T, script string) (drivers []driver) {
	t.Run("python", func(sub *testing.T) {
		python, env := pythonClient(sub)
		dir := sources(sub, "client/python", "tests")
		for _, kind := range []string{"sync", "async"} {
			drivers = append(drivers, launch(t, "python-"+kind, env, python, filepath.Join(dir, "tests", script+".py"), kind))
		}
	})
	t.Run("typescript", func(sub *testing.T) {
		dir, out := sources(sub, "client/typescript", "test"), t.TempDir()
		node := compileTypeScriptClient(sub, out)
		if err := os.WriteFile(filepath.Join(out, "package.json"), []byte(`{"type":"module"}`), 0o644); err != nil {
			sub.Fatal(err)
		}
		drivers = append(drivers, launch(t, "typescript", nil, node, filepath.Join(dir, "test", script+".js"), filepath.Join(out, "index.js")))
	})
	return drivers
}

// pythonClient returns a Python, and the variables with which it finds the client.
func pythonClient(t *testing.T) (python string, env []string) {
	python = os.Getenv("BURSAR_CLIENT_PYTHON")
	if python == "" {
		e2e.NotInstalled(t, "BURSAR_CLIENT_PYTHON does not name a Python with httpx")
	}
	dir := sources(t, "client/python", "src")
	return python, []string{"PYTHONPATH=" + filepath.Join(dir, "src"), "PYTHONDONTWRITEBYTECODE=1"}
}

// compileTypeScriptClient writes the client's JavaScript to a folder, and returns the path of Node.js.
func compileTypeScriptClient(t *testing.T, out string) (node string) {
	dir := sources(t, "client/typescript", "src")
	tsc := filepath.Join(dir, "node_modules/typescript/bin/tsc")
	node, err := exec.LookPath("node")
	if _, missing := os.Stat(tsc); err != nil || missing != nil {
		e2e.NotInstalled(t, "Node is missing, or `npm ci` has not run in client/typescript")
	}
	if text, err := exec.Command(node, tsc, "-p", dir, "--noCheck", "--outDir", out).CombinedOutput(); err != nil {
		t.Fatalf("tsc: %v\n%s", err, text)
	}
	return node
}

// sources returns a client's directory. It looks at the files in folders, so that `go test` uses no
// cached result after one of them has changed.
func sources(t *testing.T, client string, folders ...string) string {
	dir, err := filepath.Abs(filepath.Join(root, client))
	for _, folder := range folders {
		if err == nil {
			err = filepath.WalkDir(filepath.Join(dir, folder), func(_ string, _ fs.DirEntry, err error) error { return err })
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// launch starts a program that reads a step from each line, and writes a line with its result. It gets
// none of the test's environment, so no proxy setting leads it away from loopback.
func launch(t *testing.T, name string, env []string, program string, args ...string) driver {
	cmd := exec.CommandContext(t.Context(), program, args...)
	stderr := new(e2e.LockedBuffer)
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = append(env, "PATH="+os.Getenv("PATH")), stderr, e2e.DieWithParent()
	stdin, errIn := cmd.StdinPipe()
	stdout, errOut := cmd.StdoutPipe()
	err := errors.Join(errIn, errOut)
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	}
	steps, results := json.NewEncoder(stdin), json.NewDecoder(stdout)
	again := func(t *testing.T) driver { return launch(t, name, env, program, args...) }
	exit := func() error {
		if err := errors.Join(stdin.Close(), cmd.Wait()); err != nil || stderr.String() != "" {
			return errors.Join(err, fmt.Errorf("%s has logged: %s", name, stderr))
		}
		return nil
	}
	return driver{name: name, again: again, exit: exit, do: func(s step) (r result, _ error) {
		if err != nil {
			return r, err
		}
		if err := errors.Join(steps.Encode(s), results.Decode(&r)); err != nil {
			return r, fmt.Errorf("%s: %w\n%s", name, err, stderr)
		}
		return r, nil
	}}
}

package clients

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// quickstart is a first program. command prepares it, and returns its command line and further variables.
type quickstart struct {
	file     string
	customer string
	command  func(t *testing.T, file string) (args, env []string)
}

var quickstarts = map[string]quickstart{
	"go":         {"client/example/quickstart/main.go", "go-shop", goQuickstart},
	"python":     {"client/python/examples/quickstart.py", "py-shop", pythonQuickstart},
	"typescript": {"client/typescript/examples/quickstart.ts", "ts-shop", typeScriptQuickstart},
}

func TestTheQuickstartsAreRefusedByTheDemo(t *testing.T) {
	t.Parallel()
	demo := e2e.LaunchDev(t, e2e.DataDir(t), e2e.FreeDevPorts(t), 1)
	variables := e2e.OwnCodeVariables(demo.Stdout.String())
	for language, q := range quickstarts {
		t.Run(language, func(t *testing.T) {
			args, env := q.command(t, filepath.Join(sources(t, "."), q.file))
			refusal := "refused: Not enough credits for customer " + q.customer
			for _, allowed := range []int{3, 0} { // the second run signs up again, and gets no new credits
				cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
				stderr := new(e2e.LockedBuffer)
				cmd.Env = append(env, variables...) // and no proxy setting
				cmd.Stderr = stderr
				output, err := cmd.Output()
				want := strings.Repeat("allowed\n", allowed) + refusal
				if err != nil || !strings.HasPrefix(string(output), want) {
					t.Fatalf("%v: it prints\n%s%s\nwant\n%s", err, output, stderr, want)
				}
			}
		})
	}
}

func TestTheManualShowsTheQuickstarts(t *testing.T) {
	page := textOf(t, filepath.Join(root, "docs/vendor-service.md"))
	for _, q := range quickstarts {
		if !strings.Contains(page, "\n"+textOf(t, filepath.Join(root, q.file))+"```\n") {
			t.Errorf("docs/vendor-service.md does not show %s as it is", q.file)
		}
	}
}

func textOf(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func goQuickstart(t *testing.T, file string) (args, env []string) {
	program := filepath.Join(t.TempDir(), "quickstart")
	if text, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-w", "-o", program, file).CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, text)
	}
	return []string{program}, nil
}

func pythonQuickstart(t *testing.T, file string) (args, env []string) {
	python, env := pythonClient(t)
	return []string{python, file}, env
}

// typeScriptQuickstart runs the program in a folder of its own, where the client is installed.
func typeScriptQuickstart(t *testing.T, file string) (args, env []string) {
	dir := t.TempDir()
	installed := filepath.Join(dir, "node_modules/@bursar-dev/client")
	node := compileTypeScriptClient(t, installed)
	program := filepath.Join(dir, "quickstart.mts")
	manifest := os.WriteFile(filepath.Join(installed, "package.json"), []byte(`{"type":"module","exports":"./index.js"}`), 0o644)
	if err := errors.Join(manifest, os.WriteFile(program, []byte(textOf(t, file)), 0o644)); err != nil {
		t.Fatal(err)
	}
	return []string{node, program}, nil
}

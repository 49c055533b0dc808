package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

const outsideTest = `package service

import (
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/bursartest"
)

func TestLimit(t *testing.T) {
	node := bursartest.Start(t, bursartest.WithAccount("vendor"))
	node.Limit("ada", "tokens", 100)
	c := node.Client(client.Options{})
	d, err := c.Check(t.Context(), client.CheckRequest{Account: "vendor", Entities: []string{"ada"}, Usage: client.Usage{"tokens": 101}})
	if err != nil || d.Code != client.CodeExceedsLimit {
		t.Fatal(d, err)
	}
}
`

// The module's go.sum has only what the client imports, and no BURSAR_PROGRAM is set.
func TestBursartestWorksOutsideTheCheckout(t *testing.T) {
	e2e.NotShort(t)
	if !suite.Full() {
		t.Skip("links the program; runs with BURSAR_FULL=1")
	}
	dir, checkout := t.TempDir(), sources(t, ".", "client/bursartest")
	if err := os.WriteFile(filepath.Join(dir, "service_test.go"), []byte(outsideTest), 0o600); err != nil {
		t.Fatal(err)
	}
	env := append(os.Environ(), "BURSAR_PROGRAM=", "GOPROXY=off", "GOSUMDB=off")
	goCommand := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir, cmd.Env = dir, env
		output, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, output)
		}
		return strings.TrimSpace(string(output))
	}
	env = append(env, "GOCACHE="+goCommand("env", "GOCACHE"), "XDG_CACHE_HOME="+t.TempDir())
	const module = "github.com/bursar-dev/bursar"
	goCommand("mod", "init", "example.test/service")
	goCommand("mod", "edit", "-require", module+"@v0.0.0", "-replace", module+"="+checkout)
	for range 2 { // the second finds the program up to date
		t.Log(goCommand("test", "-mod=mod", "-count=1", "-vet=off"))
	}
}

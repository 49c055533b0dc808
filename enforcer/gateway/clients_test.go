package gateway

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// The companies' own clients are governed once they have the gateway's URL and a key, and the ledger has what they were told.
// BURSAR_PYTHON is a Python that has their packages, and BURSAR_NODE_DIR a folder with node_modules.
func TestRealClients(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("runs other programs")
	}
	script := func(name string) string {
		path, err := filepath.Abs(filepath.Join("testdata", "clients", name))
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	python := cmp.Or(os.Getenv("BURSAR_PYTHON"), "python3")
	node := os.Getenv("BURSAR_NODE_DIR")
	for _, c := range []struct {
		name    string
		present bool
		command *exec.Cmd
	}{
		{"python", exec.Command(python, "-c", "import openai, anthropic").Run() == nil, exec.Command(python, script("clients.py"))},
		{"node", node != "", exec.Command("node", script("clients.mjs"))},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !c.present {
				end := t.Skip
				if os.Getenv("BURSAR_REQUIRE_TOOLS") != "" { // .ci/run full installs them
					end = t.Fatal
				}
				end("no clients here: testdata/clients/requirements.txt, BURSAR_PYTHON and BURSAR_NODE_DIR")
			}
			r := newRig(t, 0, demo.Options{}, nil)
			c.command.Dir = node
			c.command.Env = append(os.Environ(), "OPENAI_BASE_URL="+r.url+"/v1", "OPENAI_API_KEY=acme", "ANTHROPIC_BASE_URL="+r.url, "ANTHROPIC_API_KEY=acme")
			out, err := c.command.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			lines := strings.Split(strings.TrimSpace(string(out)), "\n")
			r.equal(len(lines))
			booked := map[string]int{}
			for _, e := range r.node.lines(t, len(lines)) {
				booked[used(e)]++
			}
			for _, l := range lines {
				if name, u, _ := strings.Cut(l, " "); u != "- -" {
					if booked[u]--; booked[u] < 0 {
						t.Errorf("%s was told %s tokens, and no line has that", name, u)
					}
				}
			}
		})
	}
}

func TestRealClientRaisesWhenABudgetEndsAResponse(t *testing.T) {
	t.Parallel()
	python := cmp.Or(os.Getenv("BURSAR_PYTHON"), "python3")
	if os.Getenv("BURSAR_REQUIRE_TOOLS") == "" && exec.Command(python, "-c", "import openai, anthropic").Run() != nil {
		t.Skip("no client here: testdata/clients/requirements.txt and BURSAR_PYTHON")
	}
	for mode, want := range map[string]string{
		"raises":    "event\ninsufficient_quota\n",
		"responses": "insufficient_quota\n",
		"chat":      "insufficient_quota\n",
		"messages":  "rate_limit_error\n",
	} {
		r := newRig(t, 600, demo.Options{}, nil)
		command := exec.Command(python, filepath.Join("testdata", "clients", "stopped.py"), mode)
		command.Env = []string{"OPENAI_BASE_URL=" + r.url + "/v1", "OPENAI_API_KEY=acme", "ANTHROPIC_BASE_URL=" + r.url, "ANTHROPIC_API_KEY=acme"}
		if out, err := command.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), want) {
			t.Errorf("%s: %v: …%s", mode, err, out[max(0, len(out)-500):])
		}
	}
}

func used(e client.Event) string {
	return fmt.Sprint(e.Usage["input_tokens"], " ", e.Usage["output_tokens"])
}

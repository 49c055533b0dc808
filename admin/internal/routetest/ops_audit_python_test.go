package routetest

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
)

// The program that docs/audit.md gives to outsiders verifies a real trail, whatever its texts.
func TestTheDocumentedProgramVerifiesATrail(t *testing.T) {
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("there is no python3")
	}
	doc, err := os.ReadFile("../../../docs/audit.md")
	if err != nil {
		t.Fatal(err)
	}
	_, program, _ := strings.Cut(string(doc), "```python\n")
	program, _, ok := strings.Cut(program, "\n```")
	if !ok {
		t.Fatal("docs/audit.md has no program")
	}
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/accounts/acme", `{"name":"Acme <ö> & \u2028 \\ / \"\ud83d\ude00"}`)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"bob","capability":"usd","limit":999999999999999999,"cadence":"day"}]}`)
	trail := p.CallWith(p.Root, "GET", "/v1/accounts/acme/audit?order=asc", "", map[string]string{"Accept": api.TypeNDJSON})
	run := func(trail []byte) (string, error) {
		cmd := exec.Command(python, "-c", program)
		cmd.Stdin = bytes.NewReader(trail)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	all := entriesOf(t, trail.Body)
	if out, err := run(trail.Body); err != nil || !strings.HasSuffix(out, " "+*all[len(all)-1].AccountHash+"\n") {
		t.Errorf("%s%v", out, err)
	}
	if out, err := run(bytes.Replace(trail.Body, []byte("Alice"), []byte("Mallory"), 1)); err == nil || !strings.Contains(out, "was changed") {
		t.Errorf("a changed trail: %s%v", out, err)
	}
}

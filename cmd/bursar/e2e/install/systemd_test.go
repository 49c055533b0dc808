package install

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestSystemdAcceptsTheUnits(t *testing.T) {
	t.Parallel()
	analyze, dir := tool(t, "systemd-analyze"), t.TempDir()
	for _, name := range []string{"bursar.service", "bursar-gateway.service"} {
		unit := strings.Replace(string(must(os.ReadFile(deploy+name))), "ExecStart=bursar", "ExecStart="+e2e.Program(t), 1)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(unit), 0o644); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(analyze, "verify", filepath.Join(dir, name)).CombinedOutput(); err != nil || strings.Contains(string(out), name) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestTheUnitsGovernCalls(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	newSite(t).runUnits(e2e.Program(t), deploy)
}

// runUnits follows docs/install.md for a node and a gateway beside it.
func (s *site) runUnits(program, units string) {
	port, made, etc := e2e.FreeDevPorts(s.t), filepath.Join(s.dir, "bursar-cluster"), filepath.Join(s.dir, "etc")
	s.run(program, "init", "--dir", made, "--host", "127.0.0.1", "--base-port", fmt.Sprint(port))
	copies := regexp.MustCompile(`install -m 600 bursar-cluster/(\S+) +/etc/bursar/(\S+)`)
	for _, c := range copies.FindAllStringSubmatch(string(must(os.ReadFile(repository+"docs/install.md"))), -1) {
		s.write(filepath.Join(etc, c[2]), must(os.ReadFile(filepath.Join(made, c[1]))))
	}
	if err := os.RemoveAll(made); err != nil { // the settings name paths in it, which the service could not read
		s.t.Fatal(err)
	}
	node, state := s.startUnit(program, units+"bursar.service", etc)
	s.setupLink(node)
	root := strings.TrimSpace(string(must(os.ReadFile(filepath.Join(state, "root-token")))))
	admin := "http://" + e2e.Loopback(port+e2e.DevAdminOffset)
	key := s.govern(admin, root, "http://"+e2e.Loopback(port+e2e.DevGatewayOffset))

	token := s.run(program, "token", "create", "gateway", "--role", "service", "--admin", admin, "--token-file", filepath.Join(state, "root-token"))
	s.write(filepath.Join(etc, "gateway-token"), []byte(regexp.MustCompile(`bt_\S+`).FindString(token)))
	beside := e2e.Loopback(e2e.FreePorts(s.t, 1))
	s.write(filepath.Join(etc, "gateway.yaml"), fmt.Appendf(nil, "gateway-addr: %s\nendpoint: [http://%s]\nprovider-allow: [127.0.0.0/8]\n", beside, e2e.Loopback(port)))
	s.startUnit(program, units+"bursar-gateway.service", etc)
	s.expect(http.StatusOK, "POST", "http://"+beside+"/v1/chat/completions", key, prompt)
	s.recorded(admin, root, 2)
}

// startUnit does systemd's work: it copies the credentials from etc, and runs ExecStart. It also returns the
// state directory.
func (s *site) startUnit(program, path, etc string) (*e2e.Process, string) {
	dirs := map[string]string{"CREDENTIALS_DIRECTORY": must(os.MkdirTemp(s.dir, "credentials")), "STATE_DIRECTORY": must(os.MkdirTemp(s.dir, "state"))}
	var args []string
	for line := range strings.Lines(strings.ReplaceAll(string(must(os.ReadFile(path))), "\\\n", " ")) {
		switch setting, value, _ := strings.Cut(strings.TrimSpace(line), "="); setting {
		case "LoadCredential":
			name, source, _ := strings.Cut(value, ":/etc/bursar/")
			s.write(filepath.Join(dirs["CREDENTIALS_DIRECTORY"], name), must(os.ReadFile(filepath.Join(etc, source))))
		case "ExecStart":
			args = strings.Fields(os.Expand(value, func(name string) string { return dirs[name] }))[1:]
		}
	}
	roots := "SSL_CERT_FILE=" + s.write(filepath.Join(s.dir, "roots.pem"), s.cert) // as the system's
	return s.launch(filepath.Base(path), program, []string{roots}, args...), dirs["STATE_DIRECTORY"]
}

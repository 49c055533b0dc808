package e2e

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

const CommandWithin = 30 * time.Second // for a command to be done

// Command runs the program with the cluster's root token and returns its exit code and what it printed on either output.
func (c *Cluster) Command(args ...string) (code int, output string) {
	c.T.Helper()
	p := Launch(c.T, filepath.Join(c.T.TempDir(), "log"), []string{"BURSAR_TOKEN=" + c.Token, suite.LessCollection}, args...)
	code = p.Wait(CommandWithin)
	return code, p.Stdout.String() + p.Logged()
}

// Must is command for one that has to succeed.
func (c *Cluster) Must(args ...string) string {
	c.T.Helper()
	code, output := c.Command(args...)
	if code != ExitDone {
		c.T.Fatalf("bursar %s: exit code %d\n%s", strings.Join(args, " "), code, output)
	}
	return output
}

// Bursar runs a command against node i and returns what it wrote, and its exit code.
func (c *Cluster) Bursar(i int, args ...string) (stdout, stderr string, code int) {
	c.T.Helper()
	cmd := exec.Command(Program(c.T), args...)
	cmd.Env = append(environment(c.Dir), "BURSAR_ADMIN=http://"+c.Nodes[i].Admin, "BURSAR_TOKEN="+c.Token, suite.LessCollection)
	var out, bad bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &bad
	if err := cmd.Run(); cmd.ProcessState == nil {
		c.T.Fatal(err)
	}
	commandsCPU.Add(int64(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()))
	return out.String(), bad.String(), cmd.ProcessState.ExitCode()
}

// MustBursar is bursar of a command that has to work.
func (c *Cluster) MustBursar(i int, args ...string) string {
	c.T.Helper()
	out, bad, code := c.Bursar(i, args...)
	if code != ExitDone {
		c.T.Fatalf("bursar %s: exit code %d\n%s", strings.Join(args, " "), code, bad)
	}
	return out
}

// MakeCerts runs `bursar certs` for the nodes.
func MakeCerts(t *testing.T, dir string, force bool, nodes ...string) {
	t.Helper()
	args := append([]string{"certs", "--dir", dir}, nodes...)
	if force {
		args = append(args, "--force")
	}
	p := Launch(t, filepath.Join(t.TempDir(), "log"), nil, args...)
	if code := p.Wait(CommandWithin); code != ExitDone {
		t.Fatalf("bursar certs: exit code %d\n%s", code, p.Tail())
	}
}

// UseTLS gives the node the certificate in dir that is for its name.
func (n *Node) UseTLS(dir string) {
	n.insecure = false
	n.ExtraArgs = append(n.ExtraArgs, "--tls-ca", filepath.Join(dir, "ca.pem"),
		"--tls-cert", filepath.Join(dir, n.Name+".pem"), "--tls-key", filepath.Join(dir, n.Name+"-key.pem"),
		"--gossip-key", "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=")
}

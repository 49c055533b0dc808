package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// deployDir has the configurations that users are given, seen from a package below this one.
const deployDir = "../../../../deploy/"

// StartBalancer runs the real haproxy over the cluster's nodes and returns its
// base URL. Without haproxy on this machine the test is skipped.
func (c *Cluster) StartBalancer() string {
	c.T.Helper()
	var addrs []string
	for _, node := range c.Nodes {
		addrs = append(addrs, node.HTTP)
	}
	return c.StartBalancerOver("haproxy.cfg", addrs)
}

// StartBalancerOver is StartBalancer with a file of deploy/ and the servers behind it.
func (c *Cluster) StartBalancerOver(config string, servers []string) string {
	c.T.Helper()
	program, err := exec.LookPath("haproxy")
	if err != nil {
		NotInstalled(c.T, "haproxy is not installed")
	}
	addr := Loopback(FreePorts(c.T, 1))
	log, err := os.Create(filepath.Join(c.Dir, "haproxy.log"))
	if err != nil {
		c.T.Fatal(err)
	}
	cmd := exec.Command(program, "-W", "-f", deployDir+config)
	cmd.Env = []string{"BURSAR_LB=" + addr}
	for i, server := range servers {
		cmd.Env = append(cmd.Env, fmt.Sprintf("BURSAR_%d=%s", i+1, server))
	}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = DieWithParent()
	if err := cmd.Start(); err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
		log.Close()
		if said, err := os.ReadFile(log.Name()); err == nil && c.T.Failed() {
			c.T.Logf("haproxy: %s", said)
		}
	})
	base := "http://" + addr
	Eventually(c.T, ReadyWithin, func() error {
		status, body, err := c.Do(c.T.Context(), http.MethodGet, base+"/readyz", nil)
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("/readyz through the load balancer: %d %s", status, body)
		}
		return err
	})
	return base
}

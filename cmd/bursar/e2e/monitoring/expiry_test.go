package monitoring

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// expire signs a certificate again, with an end in the past.
func expire(t *testing.T, dir, name string) {
	ca, err := tls.LoadX509KeyPair(dir+"/ca.pem", dir+"/ca-key.pem")
	own, unread := tls.LoadX509KeyPair(dir+"/"+name+".pem", dir+"/"+name+"-key.pem")
	if err != nil || unread != nil {
		t.Fatal(err, unread)
	}
	own.Leaf.NotAfter = time.Now().Add(-time.Minute)
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	if err = errors.Join(err, os.WriteFile(dir+"/"+name+".pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyANodeWithoutPeersOutlivesItsCertificate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	e2e.MakeCerts(t, dir, false, "node-1", "node-2")
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.UseTLS(dir) })
	owner := map[string]string{"account": "ops", "account_name": "Ops", "email": "owner@example.test", "password": "seven quiet herons wade"}
	if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/setup", owner, nil); err != nil {
		t.Fatal(err)
	}
	c.StopAll()
	expire(t, dir, "node-1")
	c.Start(0)
	c.WaitReady(0)
	if !strings.Contains(c.Nodes[0].Logged(), "accepts no peer") {
		t.Errorf("no warning:\n%s", c.Nodes[0].Tail())
	}
	peer, _ := tls.LoadX509KeyPair(dir+"/node-2.pem", dir+"/node-2-key.pem")
	if _, err := tls.Dial("tcp", c.Nodes[0].Peer, &tls.Config{Certificates: []tls.Certificate{peer}, InsecureSkipVerify: true}); err == nil {
		t.Error("a peer that overlooks the date gets a handshake")
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if out := c.MustBursar(0, "alert", "list", "ops"); strings.Count(out, "certificate.expiring") != 1 || !strings.Contains(out, "node-1 peer: valid until") {
			return fmt.Errorf("the alerts are\n%s", out)
		}
		return nil
	})

	e2e.MakeCerts(t, dir, true, "node-1") // it takes effect without a restart
	c.AddNode().UseTLS(dir)
	c.Start(1)
	c.WaitReady(1)
	c.Nodes[0].Stop(syscall.SIGTERM, e2e.StopWithin)
	expire(t, dir, "ca")
	c.Start(0)
	if code := c.Nodes[0].Wait(e2e.StopWithin); code != e2e.ExitUsage || !strings.Contains(c.Nodes[0].Tail(), "ca.pem: the certificate has expired") {
		t.Errorf("with a peer, exit code %d\n%s", code, c.Nodes[0].Tail())
	}
	if code, out := c.Command("certs", "--dir", dir, "--force", "node-1"); code == e2e.ExitDone {
		t.Errorf("an expired authority signs:\n%s", out)
	}
}

package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// certificatePoll is how often a node compares its certificates with the date.
const certificatePoll = 10 * time.Second

// ExpiredError says that a node's peer certificate, or its authority's, has ended.
type ExpiredError struct {
	file string
	at   time.Time
}

func (e *ExpiredError) Error() string {
	return fmt.Sprintf("%s: the certificate has expired at %s. Renew it (see BursarCertificateExpiring in the runbook), or check this machine's clock",
		e.file, e.at.UTC().Format(time.RFC3339))
}

// ExitCode is that of a wrong setting, so that no supervisor starts the node again.
func (*ExpiredError) ExitCode() int { return 2 }

// expired returns an *ExpiredError, or nil.
func (c *Certificate) expired(ends expiries) error {
	switch now := time.Now(); {
	case c.use != "peer":
		return nil
	case now.After(ends["peer_ca"]):
		return &ExpiredError{"--tls-ca " + c.files[2], ends["peer_ca"]}
	case now.After(ends["peer"]):
		return &ExpiredError{"--tls-cert " + c.files[0], ends["peer"]}
	}
	return nil
}

// forPeers is Config for the peer port, which shakes no hand while the certificate is expired.
func (c *Certificate) forPeers() (*tls.Config, error) {
	config, err := c.Config()
	if err == nil {
		err = c.expired(c.Expiries())
	}
	return config, err
}

// checkPeerCertificate lets only a node without peers start with an expired certificate.
func (n *Node) checkPeerCertificate() error {
	if n.C.PeerTLS == nil {
		return nil
	}
	_, err := n.C.PeerTLS.forPeers()
	if err == nil || !n.isOnlyMember() {
		return err
	}
	n.log.Warn("the cluster's only node starts, and accepts no peer until its certificate is renewed", "reason", err)
	return nil
}

func (n *Node) isOnlyMember() bool {
	var members []string
	n.Machine.View(func(v *fsm.View) {
		for _, node := range v.Nodes() {
			if node.RemovedAt == 0 {
				members = append(members, node.Name)
			}
		}
	})
	if len(members) == 0 {
		return n.C.BootstrapExpect == 1
	}
	return len(members) == 1 && members[0] == n.C.Name
}

// announceCertificates raises the alert certificate.expiring, and logs it daily. Each node knows only its own certificates.
func (n *Node) announceCertificates(ctx context.Context) error {
	warned := map[string]time.Time{}
	for pause.ForTick(ctx, certificatePoll) {
		for use, end := range n.certificateEnds() {
			var alert fsm.Body
			n.Machine.View(func(v *fsm.View) {
				expiry := notice.Expiry{Name: use, Node: n.C.Name, ExpiresAt: end}
				alert = expiry.Announce(v, schema.Alert{Event: schema.EventCertificateExpiring, Target: n.C.Name + "/" + use}, time.Now())
			})
			if alert != nil {
				_ = n.propose(ctx, alert) // if that fails, it is due again at the next look
			}
			if time.Until(end) <= notice.ExpiryNotice && time.Since(warned[use]) >= 24*time.Hour {
				warned[use] = time.Now()
				n.log.Warn("renew the "+use+" certificate", "not_after", end.UTC())
			}
		}
	}
	return nil
}

func (n *Node) certificateEnds() expiries {
	ends := expiries{}
	for _, c := range []*Certificate{n.C.PeerTLS, n.C.Edge.TLS} {
		if c != nil {
			_, _ = c.Config() // notices renewed files; one is loaded, so it does not fail
			maps.Copy(ends, c.Expiries())
		}
	}
	return ends
}

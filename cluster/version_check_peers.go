package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/oklog/ulid/v2"
	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a program marks its data directory, and the older program refuses that directory from then on. A node that
// marked it first, and only then found its peers too old, could run neither program. So it asks them before it marks.
//
// A peer that does not answer may be lost for good, so its silence stops nothing. If it then turns out to be too old, the
// node fails with ErrPeerTooOld, and takes the mark back. That is safe, because the version cannot rise beside that peer.

// checkPeersTimeout bounds the wait for peers whose machines are off.
const checkPeersTimeout = 3 * time.Second

// CheckPeers returns an error if a member of m's cluster runs a release that is too old to run beside this one. It writes
// nothing, so call it before fsm.Machine.Claim. It asks nobody if the cluster's version rules such members out.
func CheckPeers(ctx context.Context, c Config, m *fsm.Machine) error {
	c = c.withDefaults()
	table := readNodes(m)
	oldest := min(schema.OldestServingVersion, c.Tuning.Version)
	if !table.configured || m.Version() >= oldest {
		return nil
	}
	port, err := peer.Listen(peer.Config{Addr: c.PeerAddr, Advertise: c.AdvertiseAddr, TLS: c.TLS, Network: c.Network, Logger: c.Logger})
	if err != nil {
		return err
	}
	defer port.Close()

	// The node calls itself fresh, so that it displaces no process. It gives its data's version, and not the program's,
	// which a leader would take for a promise.
	self := introduction{Name: c.Name, Run: ulid.Make().String(), Addr: port.Advertise, Cluster: table.settings.ClusterID, Fresh: true, Version: m.Version()}
	var firstRelease atomic.Pointer[string] // the name of a node that runs it
	port.Self = func() peer.Hello {
		return peer.Hello{Name: self.Name, Run: self.Run, Addr: self.Addr, Cluster: self.Cluster, Fresh: true, Reads: peerProtocol}
	}
	port.Admit = func(peer.Purpose, peer.Hello) error { return errors.New("this node is starting") }
	port.Compatible = func(name string, protocol uint8) error {
		if protocol != legacyPeerProtocol {
			return nil
		}
		firstRelease.Store(&name)
		return peer.ErrHello
	}
	port.Run()
	rpc := peer.NewClient(laneOf, port.Dial)
	defer rpc.Close()

	ctx, cancel := context.WithTimeout(ctx, checkPeersTimeout)
	defer cancel()
	var probes errgroup.Group
	for _, member := range table.nodes {
		if member.Name == c.Name || member.RemovedAt != 0 {
			continue
		}
		probes.Go(func() error {
			var answer introduction
			hasAnswered := rpc.Call(ctx, peer.Target{Name: member.Name, Addr: member.Addr}, methodProbe, &self, &answer) == nil
			if hasAnswered && answer.Version < oldest {
				return tooOldPeerError(member.Name)
			}
			return nil
		})
	}
	err = probes.Wait()
	if name := firstRelease.Load(); name != nil {
		return tooOldPeerError(*name)
	}
	return err
}

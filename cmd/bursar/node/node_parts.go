package node

import (
	"cmp"
	"fmt"
	"net/http"

	metricsprom "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/admin/trusted"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/store"
)

func (n *Node) clusterConfig() (cluster.Config, error) {
	sink, err := metricsprom.NewPrometheusSinkFrom(metricsprom.PrometheusOpts{Registerer: n.registry, Expiration: raftMetricsKept})
	if err != nil {
		return cluster.Config{}, err
	}
	deliverer := admin.Deliverer(n.Machine, n.Vault, n.C.Outside, n.log)
	n.registry.MustRegister(deliverer)
	c := cluster.Config{
		Name:            n.C.Name,
		DataDir:         n.C.DataDir,
		PeerAddr:        n.C.PeerAddr,
		AdvertiseAddr:   cmp.Or(n.C.AdvertiseAddr, n.C.PeerAddr),
		GossipAddr:      n.C.GossipAddr,
		Join:            n.C.Join,
		BootstrapExpect: n.C.BootstrapExpect,
		ReplaceAfter:    n.C.ReplaceAfter,
		GossipKey:       n.C.GossipKey,
		Logger:          n.C.Logger,
		MetricsSink:     sink,
		Sealing:         n.C.Sealing,
		ScrubSteps:      n.scrubSteps(),
		Duties: Duties{
			Machine:   n.Machine,
			Vault:     n.Vault,
			Cache:     n.cache,
			Outside:   n.C.Outside,
			Deliver:   deliverer.Run,
			PricesURL: n.C.PricesURL,
			Log:       n.log,
			catalog:   n.catalog,
		}.Except(),
	}
	if n.C.PeerTLS != nil {
		c.TLS = n.C.PeerTLS.forPeers
	}
	n.limitFounding(&c)
	if _, port, err := SplitAddr(c.AdvertiseAddr); err == nil && port == 0 {
		c.AdvertiseAddr = ""
	}
	return c, nil
}

func (n *Node) openEnforcer(num lease.NodeNum) error {
	e, err := enforcer.Open(enforcer.Config{
		Name:    n.C.Name,
		Node:    num,
		DataDir: n.C.DataDir,
		Logger:  n.C.Logger,
		Wall:    n.clock.wall,

		ConsoleURL: n.C.Outside.ConsoleURL(),

		OwnToken: admin.TokenDigest(n.own),
	}, n.Machine, &n.peers)
	if err != nil {
		return fmt.Errorf("opening reservations and outbox in --data-dir %s: %w", n.C.DataDir, store.Damaged(err))
	}
	n.observer.Attach(e, n.Machine)
	n.num = num
	n.enforcer.Store(e)
	return nil
}

// controlPlane returns the admin API over the opened node.
func (n *Node) controlPlane(e *enforcer.Enforcer, tokens *trusted.Verifier) http.Handler {
	n.registry.MustRegister(clockMetrics{n})
	n.registerSetupAndSpend()
	admin.Metrics(n.registry, n.Machine, n.cluster)
	return admin.New(admin.Config{
		Cluster:   n.cluster,
		Machine:   n.Machine,
		Reserved:  e.ClusterReserved,
		Rejected:  e.ClusterRejected,
		Refusals:  e.ClusterRefusals,
		Providers: e.ClusterProviders,
		Outside:   n.outside(),
		Ask:       e.Ask,
		Vault:     n.Vault,
		Tokens:    tokens,
		Ready:     n.Ready,
		Checks:    func() uint64 { return e.Stats().Local.Load() + e.Stats().Steps.Load() },
		Gatherer:  prometheus.GathererFunc(n.gather),
		Engine:    n.C.Engine,
		Cache:     n.cache,
		NodeName:  n.C.Name,
		Logger:    n.log,

		PurgeAfter:   n.C.Sealing.PurgeAfter,
		Local:        n.C.Gateway.localProviders,
		SpendMetrics: n.C.SpendMetrics,
	})
}

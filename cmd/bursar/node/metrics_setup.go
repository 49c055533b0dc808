package node

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin"
)

var (
	descInfo      = prometheus.NewDesc("bursar_node_info", "Always 1; the labels have this node's id and its --public-url.", []string{"node", "public_url"}, nil)
	descReplace   = prometheus.NewDesc("bursar_replace_after_seconds", "This node's --replace-after; 0 if it replaces no dead node.", nil, nil)
	descFounder   = prometheus.NewDesc("bursar_may_found_cluster", "1 if this node's settings would let it found a cluster alone, after losing its disk.", nil, nil)
	descDiskFree  = prometheus.NewDesc("bursar_disk_free_bytes", "Free space in the data directory. The node stops serving below 96 MiB.", nil, nil)
	descMasterKey = prometheus.NewDesc("bursar_master_key_loaded", "1 if this node has a master key.", nil, nil)
	descSecrets   = prometheus.NewDesc("bursar_secrets_readable", "0 if the cluster has secrets that this node cannot decrypt.", nil, nil)
)

// setupMetrics reports how a node is set up, for alert rules and `bursar doctor`.
type setupMetrics struct{ n *Node }

// Describe implements prometheus.Collector.
func (setupMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- descInfo
	to <- descReplace
	to <- descFounder
	to <- descDiskFree
	to <- descMasterKey
	to <- descSecrets
}

// Collect implements prometheus.Collector.
func (m setupMetrics) Collect(to chan<- prometheus.Metric) {
	n := m.n
	flag := func(d *prometheus.Desc, on bool, labels ...string) {
		v := 0.0
		if on {
			v = 1
		}
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	flag(descInfo, true, n.C.Name, strings.ToValidUTF8(n.C.Outside.PublicURL, "?"))
	to <- prometheus.MustNewConstMetric(descReplace, prometheus.GaugeValue, n.C.ReplaceAfter.Seconds())
	flag(descFounder, n.C.BootstrapExpect == 1 && n.bootstrapFile() == "")
	flag(descMasterKey, n.C.MasterKey != nil)
	flag(descSecrets, n.Vault.Check() == nil)
	if free, err := FreeBytes(n.C.DataDir); err == nil { // the disk's watchdog logs the error
		to <- prometheus.MustNewConstMetric(descDiskFree, prometheus.GaugeValue, float64(free))
	}
}

func (n *Node) registerSetupAndSpend() {
	n.registry.MustRegister(setupMetrics{n})
	if n.C.SpendMetrics != admin.SpendOff {
		n.registry.MustRegister(admin.SpendMetrics(n.Machine, n.log))
	}
}

// Registerer takes collectors that the node's /metrics is to serve.
func (n *Node) Registerer() prometheus.Registerer { return n.registry }

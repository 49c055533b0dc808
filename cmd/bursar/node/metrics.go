package node

import (
	"errors"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
)

// BuildInfo returns the metric that names the program.
func BuildInfo(version string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "bursar_build_info", Help: "Always 1; the labels name the program's version.",
		ConstLabels: prometheus.Labels{"version": version, "goversion": runtime.Version()},
	}, func() float64 { return 1 })
}

func (n *Node) registerProcessMetrics() {
	n.processMetrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	n.processMetrics.MustRegister(n.C.Metrics...)
	n.processMetrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "bursar_entry_applying_seconds", Help: "How long the node has been applying its present log entry. From 1 on, only the process's metrics are served with it.",
	}, func() float64 { return n.entryTime().Seconds() }))
}

var (
	descClockOffset = prometheus.NewDesc("bursar_clock_offset_seconds", "How far this node's clock is ahead of another node's.", []string{"peer"}, nil)
	descRoundTrip   = prometheus.NewDesc("bursar_peer_round_trip_seconds", "Round trip to another node: the least of the last four, which are a second apart.", []string{"peer"}, nil)
	descClockOK     = prometheus.NewDesc("bursar_clock_ok", "0 while this node's clock disagrees with the other nodes, or is behind the cluster's time.", nil, nil)
	descTimeAhead   = prometheus.NewDesc("bursar_cluster_time_ahead_seconds", "How far the time of the replicated log is ahead of this node's clock.", nil, nil)
)

// clockMetrics reports what a node knows about clocks.
type clockMetrics struct{ n *Node }

// Describe implements prometheus.Collector.
func (clockMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- descClockOffset
	to <- descRoundTrip
	to <- descClockOK
	to <- descTimeAhead
}

// Collect implements prometheus.Collector.
func (m clockMetrics) Collect(to chan<- prometheus.Metric) {
	c := m.n.cluster
	for _, peer := range c.Status().Nodes {
		if peer.RoundTrip > 0 {
			to <- prometheus.MustNewConstMetric(descRoundTrip, prometheus.GaugeValue, peer.RoundTrip.Seconds(), peer.Name)
		}
		if peer.ClockAhead != nil {
			to <- prometheus.MustNewConstMetric(descClockOffset, prometheus.GaugeValue, (-*peer.ClockAhead).Seconds(), peer.Name)
		}
	}
	ahead, ok := c.TimeAhead(), 1.0
	if ahead > fsm.ClockSlack || errors.Is(c.CheckClock(time.Now()), cluster.ErrClockWrong) {
		ok = 0
	}
	to <- prometheus.MustNewConstMetric(descClockOK, prometheus.GaugeValue, ok)
	to <- prometheus.MustNewConstMetric(descTimeAhead, prometheus.GaugeValue, ahead.Seconds())
}

package ops

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Metrics registers a collector for the state of raft and of the nodes. It reads them on each
// scrape, which takes microseconds.
func Metrics(reg prometheus.Registerer, m *fsm.Machine, c api.Cluster) {
	reg.MustRegister(&raftCollector{machine: m, cluster: c}, newDoubtCollector(m))
	BackupMetrics(reg, m)
	segmentMetrics(reg, c)
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_scrub_pending_seconds", Help: "Age of the oldest erasure or purge whose bytes this node has not scrubbed from its disk; 0: there is none."},
		func() float64 { return c.Status().ScrubPending.Seconds() }))
}

type raftCollector struct {
	machine *fsm.Machine
	cluster api.Cluster
}

var (
	descCluster   = prometheus.NewDesc("bursar_cluster_info", "Always 1; the label has the id of this node's cluster.", []string{"cluster"}, nil)
	descWrite     = prometheus.NewDesc("bursar_disk_write_seconds", "How long a durable write to the data directory takes: the median of the latest ones.", nil, nil)
	descLeader    = prometheus.NewDesc("bursar_raft_leader", "1 if this node is the leader.", nil, nil)
	descHasLeader = prometheus.NewDesc("bursar_raft_has_leader", "1 if this node knows a leader.", nil, nil)
	descTerm      = prometheus.NewDesc("bursar_raft_term", "Raft term.", nil, nil)
	descCommit    = prometheus.NewDesc("bursar_raft_commit_index", "Log index known to be committed.", nil, nil)
	descApplied   = prometheus.NewDesc("bursar_raft_applied_index", "Log index applied to the state machine.", nil, nil)
	descMembers   = prometheus.NewDesc("bursar_cluster_members", "Nodes by status, as this node sees them.", []string{"status"}, nil)
	descLost      = prometheus.NewDesc("bursar_node_lost_timestamp_seconds", "Unix time at which a node was last removed or replaced without having stopped in order; 0 if none was in three days.", nil, nil)
	descLedger    = prometheus.NewDesc("bursar_ledger_disk_bytes", "Approximate size of all ledgers on this node's disk, by part: lines, index, events (the ids that prevent duplicates) and sums.", []string{"part"}, nil)
	descVersion   = prometheus.NewDesc("bursar_cluster_version", "The cluster version in use, and the highest that this node's program has.", []string{"of"}, nil)
	descBoot      = prometheus.NewDesc("bursar_node_boot", "How often each node has started.", []string{"node"}, nil)
)

// Describe implements prometheus.Collector.
func (r *raftCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descCluster, descWrite, descLeader, descHasLeader, descTerm, descCommit, descApplied,
		descMembers, descLost, descLedger, descVersion, descBoot,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (r *raftCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	s := r.cluster.Status()
	applied, _ := r.machine.Applied()
	gauge(descCluster, 1, s.ClusterID)
	gauge(descWrite, s.Write.Seconds())
	gauge(descLeader, flag(s.Leader != "" && s.Leader == s.Name))
	gauge(descHasLeader, flag(s.Leader != ""))
	gauge(descTerm, float64(s.Term))
	gauge(descCommit, float64(s.Commit))
	gauge(descApplied, float64(applied))
	gauge(descVersion, float64(r.machine.Version()), "cluster")
	gauge(descVersion, float64(schema.LatestVersion), "program")
	counts := map[string]int{"live": 0, "dead": 0, "drained": 0, "removed": 0}
	boots := map[string]uint64{}
	var lostAt int64
	r.machine.View(func(v *fsm.View) {
		for _, loss := range v.Losses(time.Now()) {
			lostAt = max(lostAt, loss.RemovedAt.Unix())
		}
		for _, n := range v.Nodes() {
			counts[nodeStatus(n, &s)]++
			if n.RemovedAt == 0 {
				boots[n.Name] = n.Boot
			}
		}
	})
	gauge(descLost, float64(lostAt))
	if disk, err := r.machine.LedgerDisk(""); err == nil { // fails only if the store has failed, which other metrics say
		for part, n := range map[string]uint64{"lines": disk.Lines, "index": disk.Index, "events": disk.Events, "sums": disk.Sums} {
			gauge(descLedger, float64(n), part)
		}
	}
	for status, n := range counts {
		gauge(descMembers, float64(n), status)
	}
	for name, boot := range boots {
		gauge(descBoot, float64(boot), name)
	}
}

func flag(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// segmentMetrics registers gauges that are NaN while they are unknown, because 0 would say that all is well.
func segmentMetrics(reg prometheus.Registerer, c api.Cluster) {
	own := func(count func(*cluster.SegmentStatus) int) func() float64 {
		return func() float64 {
			if s := c.Status().Segments; s.Counted {
				return float64(count(&s))
			}
			return math.NaN()
		}
	}
	all := func(value func(*cluster.CopyStatus) float64) func() float64 {
		return func() float64 {
			if copies := c.Status().Segments.Copies; copies != nil {
				return value(copies)
			}
			return math.NaN()
		}
	}
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments", Help: "Files of sealed ledger lines, in the whole cluster. NaN until the node has counted them."},
		own(func(s *cluster.SegmentStatus) int { return s.Segments })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_missing", Help: "Segments of which this node has no verified copy, and that the archive is not known to have. NaN until the node has counted them."},
		own(func(s *cluster.SegmentStatus) int { return s.Missing })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_unarchived", Help: "Segments that the archive is not known to have; 0 without an archive. NaN until the node has counted them."},
		own(func(s *cluster.SegmentStatus) int { return s.Unarchived })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_short", Help: "Segments with a verified copy neither in the archive nor on a majority of the voters, as this node sees it. NaN while unknown."},
		all(func(s *cluster.CopyStatus) float64 { return float64(s.Short) })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_unavailable", Help: "Segments of which neither the archive nor a running node has a sound copy, as this node sees it. NaN while unknown."},
		all(func(s *cluster.CopyStatus) float64 { return float64(s.Unavailable) })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_checked_timestamp_seconds", Help: "Unix time since which every running node has hashed all its segments, and the archive was compared with the list. NaN while unknown."},
		all(func(s *cluster.CopyStatus) float64 {
			if s.Checked.IsZero() {
				return math.NaN()
			}
			return float64(s.Checked.Unix())
		})))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_sealing_failing", Help: "1 if this node leads and its latest attempt to seal ledger lines failed."},
		func() float64 { return flag(c.Status().Segments.SealingError != nil) }))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_archive_failing", Help: "1 if this node leads and cannot use the archive, or finds that it is not this cluster's."},
		func() float64 { return flag(c.Status().Segments.ArchiveError != nil) }))
}

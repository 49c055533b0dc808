package schema

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// Settings are what holds for the whole cluster. Init sets them.
type Settings struct {
	ClusterID      string  `msgpack:"c"`
	Shares         int64   `msgpack:"s"`
	MaxStalenessMS int64   `msgpack:"m"`
	Version        Version `msgpack:"v,omitempty"` // see ClusterVersion

	// Set in a cluster that was made from a backup. FirstNode is the number of its first node;
	// lower numbers belong to the cluster that was backed up. DoubtUntil (Unix milliseconds) is
	// when the leases of those nodes are freed; 0: they are free already.
	FirstNode  lease.NodeNum `msgpack:"f,omitempty"`
	DoubtUntil int64         `msgpack:"d,omitempty"`

	// See GuardRestore.
	Lineage          Lineage `msgpack:"l,omitempty"`
	Drill            bool    `msgpack:"dr,omitempty"` // the cluster is a copy that changes nothing outside itself
	SecretsDiscarded bool    `msgpack:"sd,omitempty"` // by this restore or an earlier one

	// SlicesCappedAfter is set when replay.SlicesAreUncapped ends. Periods that start until then are born with limit/2S.
	SlicesCappedAfter int64 `msgpack:"sc,omitempty"`

	ZoneRules period.Rules `msgpack:"zr,omitempty"`

	EstimatesSince int64 `msgpack:"es,omitempty"` // the end of replay.CreditsFollowWorstCases; an earlier line may be a worst case without saying so
	SeriesSince    int64 `msgpack:"ss,omitempty"` // the end of replay.PeriodsHaveNoSeries; a period that opened earlier keeps its kind of id, also in a replay

	// See plan_close.go and plan_list.go.
	PeriodsHeldUntil int64  `msgpack:"ph,omitempty"` // by a restore
	BackupAt         int64  `msgpack:"bk,omitempty"` // the time of that restore's backup
	RestoredAt       int64  `msgpack:"rat,omitempty"`
	ServedMS         int64  `msgpack:"sv,omitempty"` // how long the cluster has served while periods waited
	ServedUntil      int64  `msgpack:"su,omitempty"` // the time up to which that is counted
	UnlistedFrom     string `msgpack:"uf,omitempty"` // the key from which older closed periods are in no account's list yet

	TimeWas int64 `msgpack:"t,omitempty"` // the log's time before the latest ResetTime; 0: there was none
	// TimeResets has the number of each ResetTime's audit entry, in decimal and followed by a space: settings are
	// compared with ==. Only at those entries do times fall along the trail.
	TimeResets string `msgpack:"tr,omitempty"`
}

// Node is a node of the cluster, or a former one whose leases may still be in doubt.
type Node struct {
	Num        lease.NodeNum `msgpack:"num"`
	Name       string        `msgpack:"name"`
	Addr       string        `msgpack:"addr"`
	AdmittedAt int64         `msgpack:"admitted_at"` // a boot that ends a drain moves it to the time of that boot
	RemovedAt  int64         `msgpack:"removed_at,omitempty"`
	Boot       uint64        `msgpack:"boot"`
	Dead       bool          `msgpack:"dead,omitempty"`
	Drained    bool          `msgpack:"drained,omitempty"`

	DeadAt   int64         `msgpack:"dead_at,omitempty"`  // when it was declared dead; 0: it is not
	Leaving  bool          `msgpack:"leaving,omitempty"`  // it has given its leases back, and still serves its running calls
	Removing bool          `msgpack:"removing,omitempty"` // it is to be removed once it has stopped
	Replaces lease.NodeNum `msgpack:"replaces,omitempty"` // the dead node whose place it has taken
	Vacated  bool          `msgpack:"vacated,omitempty"`  // it was removed for a new node of its name
	Freed    bool          `msgpack:"freed,omitempty"`    // FreeLeases has been applied to it

	FreedAll bool  `msgpack:"freed_all,omitempty"` // FreeLeases has covered the budgets that reset, too
	HeardAt  int64 `msgpack:"heard_at,omitempty"`  // see DeadNode

	PermitsInRows bool `msgpack:"permits_in_rows,omitempty"` // of its latest DrainNode
}

// BornWith reports whether the node has a birth slice of a period that starts at start. It depends
// on logged times only, so the answer is the same on every replica at any time. A removed or dead node
// keeps its slices of periods that begin within the staleness bound, because it may be cut off and not know yet.
// A node that is back has its slices again, of the periods that no entry has touched meanwhile.
func (n *Node) BornWith(start, maxStalenessMS int64) bool {
	if n.Drained || n.Leaving || n.AdmittedAt >= start {
		return false
	}
	if n.DeadAt != 0 && start > n.DeadAt+maxStalenessMS+ClockSlack {
		return false
	}
	return n.RemovedAt == 0 || start <= n.RemovedAt+maxStalenessMS
}

// Counters are numbers that are never given out twice, so they outlive the things that they were
// given to.
type Counters struct {
	NextAssignment uint64 `msgpack:"a"`
	SettledFrom    uint32 `msgpack:"s"` // an hour; markers of reservations settled before it are deleted
}

// MaxLocalTTL is the longest life of a reservation on a lease. Longer ones are rows.
const MaxLocalTTL = time.Minute

// FreesAt returns from when FreeLeases is applied to a node, or Forever if there is nothing to do. A restore has its own rule.
func (s *Settings) FreesAt(n *Node) int64 {
	if n.RemovedAt == 0 || s.IsFreed(n) || n.Num < s.FirstNode {
		return Forever
	}
	return n.RemovedAt + s.MaxStalenessMS + MaxLocalTTL.Milliseconds() + ClockSlack
}

func (s *Settings) IsFreed(n *Node) bool {
	if s.ClusterVersion().Old(replay.FreeingSkipsBudgetsThatReset) {
		return n.Freed
	}
	return n.FreedAll
}

const (
	// MinRestoredGrace leaves an operator time to look, however short an account's grace period was.
	MinRestoredGrace = 24 * time.Hour
	// maxAncestors bounds a Lineage. The earliest are forgotten.
	maxAncestors = 32
)

// Lineage names the clusters from whose backups a cluster descends, each with the index of that backup, the earliest
// first: "clu_A@812 clu_B@4051". It is a string because settings are compared with ==, and files have it in this form.
type Lineage string

func (l Lineage) With(cluster string, index uint64) Lineage {
	all := append(strings.Fields(string(l)), fmt.Sprintf("%s@%d", cluster, index))
	return Lineage(strings.Join(all[max(0, len(all)-maxAncestors):], " "))
}

// Fork returns the index up to which an ancestor's log is also this cluster's. ok is false of any other cluster.
func (l Lineage) Fork(cluster string) (index uint64, ok bool) {
	for ancestor := range strings.FieldsSeq(string(l)) {
		if digits, is := strings.CutPrefix(ancestor, cluster+"@"); is {
			index, err := strconv.ParseUint(digits, 10, 64)
			return index, err == nil
		}
	}
	return 0, false
}

// Has reports whether a cluster is an ancestor.
func (l Lineage) Has(cluster string) bool {
	_, ok := l.Fork(cluster)
	return ok
}

// TimeResetIndexes returns the numbers in TimeResets.
func (s *Settings) TimeResetIndexes() (all []uint64) {
	for text := range strings.FieldsSeq(s.TimeResets) {
		seq, _ := strconv.ParseUint(text, 10, 64) // applyResetTime has written it
		all = append(all, seq)
	}
	return all
}

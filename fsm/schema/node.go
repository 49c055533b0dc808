package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// MaxLocalTTL is the longest time to live of a reservation that a node keeps only locally, on its own lease. A longer
// reservation is put into the replicated state.
const MaxLocalTTL = time.Minute

const (
	// MinRestoredGrace is the least time after a restore before a deleted account is purged. It gives the operator time
	// to undelete the account, however short the account's own grace period was.
	MinRestoredGrace = 24 * time.Hour
	// maxAncestors is the most clusters that a Lineage lists. The oldest clusters are dropped first.
	maxAncestors = 32
)

// Settings are the replicated values that apply to the whole cluster. The Init command creates them. Times are in Unix
// milliseconds. Settings are compared with ==, so lists are kept as strings.
type Settings struct {
	ClusterID string `msgpack:"c"`
	// Shares bounds the lease (the part of a budget that a node may spend on its own) with which each node starts a
	// period: the lease is at most limit / (2 × Shares). enforcer/LEASES.md calls this number S.
	Shares int64 `msgpack:"s"`
	// MaxStalenessMS is how many milliseconds a node may decide calls without hearing from a leader.
	MaxStalenessMS int64 `msgpack:"m"`
	// Version is the cluster version, or 0 for Version1. Read it through ClusterVersion.
	Version Version `msgpack:"v,omitempty"`

	// FirstNode is the number of the first node of a cluster that was restored from a backup. Lower numbers belong to
	// the cluster that was backed up.
	FirstNode lease.NodeNum `msgpack:"f,omitempty"`
	// DoubtUntil is the earliest time at which a restored cluster may free the budget that is leased to the nodes of
	// the backed-up cluster, whose calls may still be running. It is 0 if there is nothing to wait for.
	DoubtUntil int64 `msgpack:"d,omitempty"`

	// Lineage lists the clusters from whose backups this cluster was restored.
	Lineage Lineage `msgpack:"l,omitempty"`
	// Drill is true if the cluster is a copy for rehearsing a restore, which changes nothing outside itself.
	Drill bool `msgpack:"dr,omitempty"`
	// SecretsDiscarded is true if the latest restore, or an earlier one, has discarded the stored secrets.
	SecretsDiscarded bool `msgpack:"sd,omitempty"`

	// SlicesCappedAfter is the time after which a node's initial lease in a new budget period is capped. In a period
	// that starts no later, the initial lease is a fixed share of the limit, as before the upgrade that added the cap.
	SlicesCappedAfter int64 `msgpack:"sc,omitempty"`

	// ZoneRules says which releases of the time zone database the cluster has adopted, and when.
	ZoneRules period.Rules `msgpack:"zr,omitempty"`

	// EstimatesSince is when an upgrade began to derive credits from a call's estimated cost instead of its worst-case
	// cost (replay.CreditsFollowWorstCases). The credits of an earlier ledger line may come from the worst-case cost.
	EstimatesSince int64 `msgpack:"es,omitempty"`
	// SeriesSince is when an upgrade changed how the IDs of plan periods are formed (replay.PeriodsHaveNoSeries). A
	// period that opened earlier keeps the old form of ID, even if it is rebuilt after a restore from a backup.
	SeriesSince int64 `msgpack:"ss,omitempty"`
	// TagsSharedUntil is when an upgrade began to count tags within each customer (replay.CustomersShareTags). Some
	// older budgets stay shared; see fsm/budget_subject_upgrade.go.
	TagsSharedUntil int64 `msgpack:"tsu,omitempty"`

	// PeriodsHeldUntil is the time until which no plan period closes after a restore; see fsm/plan_close.go.
	PeriodsHeldUntil int64 `msgpack:"ph,omitempty"`
	// BackupAt is when the restored backup was taken, and RestoredAt is when the backup was restored.
	BackupAt   int64 `msgpack:"bk,omitempty"`
	RestoredAt int64 `msgpack:"rat,omitempty"`
	// ServedMS is a clock, in milliseconds, that stands still during outages. It times how long an ended plan period
	// has waited for late usage before it closes. ServedUntil is when ServedMS was last advanced.
	ServedMS    int64 `msgpack:"sv,omitempty"`
	ServedUntil int64 `msgpack:"su,omitempty"`
	// UnlistedFrom is the key at which the indexing of older closed plan periods continues, or empty if all closed
	// periods are indexed; see fsm/plan_list.go.
	UnlistedFrom string `msgpack:"uf,omitempty"`

	// TimeWas is the log's time just before the latest ResetTime command set it back, or 0 if none ever did.
	TimeWas int64 `msgpack:"t,omitempty"`
	// TimeResets lists the sequence numbers of the audit entries of all ResetTime commands, each in decimal and
	// followed by a space. Time runs backwards in the audit trail only at those entries.
	TimeResets string `msgpack:"tr,omitempty"`
}

// FreeingWaitMS returns for how many milliseconds a node must have been silent before its leases may be freed. The node
// grants nothing after the staleness bound, and its last reservation expires MaxLocalTTL later.
func (s *Settings) FreeingWaitMS() int64 {
	return s.MaxStalenessMS + MaxLocalTTL.Milliseconds() + ClockSlackMS
}

// FreesAt returns the earliest time at which a dead or removed node's leases may be freed. It returns Forever if the
// node is neither, is already freed, or belonged to the backed-up cluster.
func (s *Settings) FreesAt(n *Node) int64 {
	goneAt := n.RemovedAt
	if n.DeadAt != 0 && !s.ClusterVersion().Old(replay.OnlyRemovalsFreeLeases) {
		goneAt = n.DeadAt
	}
	if goneAt == 0 || s.IsFreed(n) || n.Num < s.FirstNode {
		return Forever
	}
	return goneAt + s.FreeingWaitMS()
}

// IsFreed reports whether a dead or removed node's leases have been freed. Under old cluster versions, which never free
// leases on budgets that reset, it reports only on the node's other leases.
func (s *Settings) IsFreed(n *Node) bool {
	if s.ClusterVersion().Old(replay.FreeingSkipsBudgetsThatReset) {
		return n.Freed
	}
	return n.FreedAll
}

// TimeResetAuditSeqs returns the sequence numbers of the audit entries at which the log's time was set back.
func (s *Settings) TimeResetAuditSeqs() (all []uint64) {
	for text := range strings.FieldsSeq(s.TimeResets) {
		// Parsing cannot fail, because only the state machine writes Settings.TimeResets.
		seq, _ := strconv.ParseUint(text, 10, 64)
		all = append(all, seq)
	}
	return all
}

// Node is a member of the cluster, or a former member that may still have leases. Times are in Unix milliseconds.
type Node struct {
	Num  lease.NodeNum `msgpack:"num"`
	Name string        `msgpack:"name"`
	Addr string        `msgpack:"addr"`
	// AdmittedAt is when the node joined the cluster, or when the node last started again after a graceful stop.
	AdmittedAt int64  `msgpack:"admitted_at"`
	RemovedAt  int64  `msgpack:"removed_at,omitempty"`
	Boot       uint64 `msgpack:"boot"`
	Dead       bool   `msgpack:"dead,omitempty"`
	Drained    bool   `msgpack:"drained,omitempty"`

	// DeadAt is when the leader declared the node dead, or 0 if the node is not dead.
	DeadAt int64 `msgpack:"dead_at,omitempty"`
	// Leaving is true if the node is stopping: it has returned its leases, but still serves its running calls.
	Leaving bool `msgpack:"leaving,omitempty"`
	// Removing is true if the node is to be removed from the cluster once it has stopped.
	Removing bool `msgpack:"removing,omitempty"`
	// Replaces is the number of the dead node whose place this node has taken, or 0.
	Replaces lease.NodeNum `msgpack:"replaces,omitempty"`
	// Vacated is true if the node was removed to make way for a new node of the same name.
	Vacated bool `msgpack:"vacated,omitempty"`
	// Freed is true once a FreeLeases command has freed leases of this dead or removed node, until the node returns.
	Freed bool `msgpack:"freed,omitempty"`

	// FreedAll is true if all the node's leases are freed. It differs from Freed because old releases did not
	// free the leases on budgets that reset.
	FreedAll bool `msgpack:"freed_all,omitempty"`
	// HeardAt is a time at which a dead node was still in contact with a leader, or 0 if no such time is known.
	HeardAt int64 `msgpack:"heard_at,omitempty"`

	// PermitsInRows is true if the node's latest graceful stop wrote to the replicated state which permits its running
	// calls held. A permit is one call's share of a concurrency limit.
	PermitsInRows bool `msgpack:"permits_in_rows,omitempty"`

	// Silences lists the latest times that the node's leases were freed, oldest first. Copies of a Node share the slice.
	Silences []Silence `msgpack:"silences,omitempty"`
}

// Silence is an absence of a node that lasted until its leases were freed. Times are in Unix milliseconds.
type Silence struct {
	// DeadAt is when the node was declared dead, or else removed.
	DeadAt int64 `msgpack:"d"`
	// FreedAt is when the node's leases were freed.
	FreedAt int64 `msgpack:"f"`
	// ReturnedAt is when the node was live again, or 0 if it has not returned.
	ReturnedAt int64 `msgpack:"r,omitempty"`
}

// WasSilentAbout reports whether the node's leases were freed while only the node knew of a call. The node has accepted
// the call's event, and the log has settled the event at settledAt.
func (n *Node) WasSilentAbout(event *Event, settledAt int64) bool {
	// An event on expiry is made only when its node runs again, but it has the time of its call.
	calledAt := min(event.At, event.ReceivedAt)
	return slices.ContainsFunc(n.Silences, func(silence Silence) bool {
		return calledAt < cmp.Or(silence.ReturnedAt, Forever) && silence.FreedAt <= settledAt
	})
}

// BornWith reports whether the node automatically has a lease in a budget period that begins at start. The answer
// depends only on times in the log, so every replica agrees on it.
//
// A removed or dead node still gets leases of periods that begin within maxStalenessMS, because the node may be cut off
// and go on deciding calls for that long. A node that has recovered gets its leases again, in the periods that no log
// entry has touched meanwhile.
func (n *Node) BornWith(start, maxStalenessMS int64) bool {
	if n.Drained || n.Leaving || n.AdmittedAt >= start {
		return false
	}
	if n.DeadAt != 0 && start > n.DeadAt+maxStalenessMS+ClockSlackMS {
		return false
	}
	return n.RemovedAt == 0 || start <= n.RemovedAt+maxStalenessMS
}

// Lineage lists the clusters from whose backups a cluster descends, oldest first. Each cluster is given with the log
// index of its backup: "clu_A@812 clu_B@4051". Lineage is a string because Settings are compared with ==, and because
// files store it in this form.
type Lineage string

// With returns the lineage extended by a cluster whose backup was taken at the given log index.
func (l Lineage) With(cluster string, index uint64) Lineage {
	all := append(strings.Fields(string(l)), fmt.Sprintf("%s@%d", cluster, index))
	return Lineage(strings.Join(all[max(0, len(all)-maxAncestors):], " "))
}

// Fork returns the log index up to which this cluster shares its history with an ancestor. ok is false if the given
// cluster is not an ancestor.
func (l Lineage) Fork(cluster string) (index uint64, ok bool) {
	for ancestor := range strings.FieldsSeq(string(l)) {
		if digits, is := strings.CutPrefix(ancestor, cluster+"@"); is {
			index, err := strconv.ParseUint(digits, 10, 64)
			return index, err == nil
		}
	}
	return 0, false
}

// Has reports whether the lineage lists the given cluster as an ancestor.
func (l Lineage) Has(cluster string) bool {
	_, ok := l.Fork(cluster)
	return ok
}

// Counters are numbers that must never be reused. They are stored separately, so that they outlive deleted resources.
type Counters struct {
	NextAssignment uint64 `msgpack:"a"`
	// SettledFrom is the hour, counted from 1970, before which the markers of ended reservations have been deleted.
	SettledFrom uint32 `msgpack:"s"`
}

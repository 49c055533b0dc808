package cluster

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/durable"
)

const (
	raftDir = "raft" // below the data directory
	// raftIOTimeout bounds one request of raft to another node, beside the time that its bytes take (peer/slow_link.go).
	raftIOTimeout = 5 * time.Second
	// raftMaxAppend bounds the entries of one batch, and of the queue before it.
	raftMaxAppend = 512
	// raftLogCache is how many of the latest entries stay in memory for followers. An entry that
	// loads a thousand items has a quarter of a megabyte.
	raftLogCache = 256
	// raftConnPool is how many idle connections are kept to each peer.
	raftConnPool = 3
	// raftNotifications is the buffer for changes of leadership. raft's loop waits if it is full.
	raftNotifications = 64
)

// raftNode is a running raft with its stores.
type raftNode struct {
	*raft.Raft
	transport *noticeTransport
	stores    RaftStores
	snapshots *snapshotStore
	notify    chan bool
	joined    *joinPoint
}

// startRaft opens raft's stores and starts it on the peer port.
func startRaft(c *Config, log hclog.Logger, t *peer.Port, dir *directory, m *fsm.Machine, sm *stateMachine, joined logPosition, timed func() func()) (*raftNode, error) {
	base := filepath.Join(c.DataDir, raftDir)
	if err := durable.MakeDir(c.FS, base); err != nil {
		return nil, err
	}
	stores, err := c.openStores(base)
	if err != nil {
		return nil, err
	}
	guarded := newWatchdog(stores, c.Tuning.DiskStall, sm.failed)
	guarded.timed = timed
	r, err := newRaft(c, log, t, dir, m, sm, guarded, joined)
	if err != nil {
		stores.Close()
		return nil, err
	}
	return r, nil
}

func newRaft(c *Config, log hclog.Logger, t *peer.Port, dir *directory, m *fsm.Machine, sm *stateMachine, stores RaftStores, at logPosition) (*raftNode, error) {
	cache, err := raft.NewLogCache(raftLogCache, stores)
	if err != nil {
		return nil, err
	}
	snapshots, err := openSnapshots(c.FS, filepath.Join(c.DataDir, raftDir, snapshotsDir), m, cache, c.Logger)
	if err != nil {
		return nil, err
	}
	sm.snapshots = snapshots
	floor := appliedFloor{failed: sm.failed}
	floor.at.Index, floor.at.Term = m.Applied()
	end, err := checkLog(stores, snapshots.local.Load(), floor.at.Index)
	if err != nil {
		return nil, store.Damaged(err)
	}
	if end.before(floor.at) {
		c.Logger.Warn("the state is ahead of raft's log, so this node cannot lead until a leader has sent it the entries", "state", floor.at.Index, "log", end.Index)
	}
	if err := convertLegacyLog(cache, snapshots, m); err != nil {
		return nil, fmt.Errorf("convert raft's log: %w", err)
	}
	nt := newNoticeTransport(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider:   addressProvider{dir},
		Logger:                  log,
		Stream:                  t.Raft(),
		MaxPool:                 raftConnPool,
		Timeout:                 raftIOTimeout,
		MsgpackUseNewTimeFormat: true,
	}))
	nt.parking.init(c.HeartbeatTimeout)
	nt.pacer.init(c.HeartbeatTimeout)
	sm.committed = nt.committed
	held := snapshots.held
	held.leads = func() bool { r := nt.raft.Load(); return r != nil && r.State() == raft.Leader }
	held.limitBytes = func() int64 { return max(holdSnapshots*c.Tuning.SnapshotBytes, m.DiskUsage()) }
	nt.held = held
	notify := make(chan bool, raftNotifications)
	joined := new(joinPoint)
	joined.set(at)
	transport := newHeartbeatTransport(nt, snapshots.local.Load, joined, floor)
	logs := joinedLog{flooredLog{releasingLog{held, &nt.parking}, floor, held.leads}, joined}
	r, err := raft.NewRaft(raftConfig(c, log, notify), sm, logs, stores, snapshots, transport)
	if err != nil {
		transport.Close()
		return nil, fmt.Errorf("start raft: %w", err)
	}
	r.RegisterObserver(nt.roleObserver())
	nt.raft.Store(r)
	return &raftNode{Raft: r, transport: nt, stores: stores, snapshots: snapshots, notify: notify, joined: joined}, nil
}

func raftConfig(c *Config, log hclog.Logger, notify chan<- bool) *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(c.Name)
	rc.Logger = log
	rc.NotifyCh = notify
	rc.HeartbeatTimeout = c.HeartbeatTimeout
	rc.ElectionTimeout = c.ElectionTimeout
	rc.LeaderLeaseTimeout = c.leaderLease()
	rc.CommitTimeout = c.Tuning.CommitTimeout
	rc.MaxAppendEntries = raftMaxAppend
	rc.BatchApplyCh = true
	rc.ShutdownOnRemove = false
	rc.SnapshotThreshold = c.Tuning.SnapshotThreshold
	rc.SnapshotInterval = c.Tuning.SnapshotInterval
	rc.TrailingLogs = c.Tuning.TrailingLogs
	// The state machine is durable. After a restart it is at raft's latest snapshot or ahead of it,
	// and must not be set back.
	rc.NoSnapshotRestoreOnStart = true
	rc.NoLegacyTelemetry = true
	return rc
}

// checkLog refuses a log at which raft would panic, or that does not belong to the term and the state beside it. It returns
// the position at which the log ends.
func checkLog(stores RaftStores, snapshot *raft.SnapshotMeta, applied uint64) (end logPosition, _ error) {
	if snapshot != nil {
		end = logPosition{snapshot.Term, snapshot.Index}
	}
	last, err := stores.LastIndex()
	if err != nil {
		return end, fmt.Errorf("read raft's log: %w", err)
	}
	for end.Index < last {
		var l raft.Log
		if err := stores.GetLog(end.Index+1, &l); err != nil {
			return end, fmt.Errorf("read raft's log after entry %d: %w", end.Index, err)
		}
		end = logPosition{l.Term, l.Index}
	}
	term, err := stores.GetUint64(keyCurrentTerm)
	switch {
	case errors.Is(err, ErrDamaged):
		return end, err
	case end.Index == 0 && applied > 0:
		return end, fmt.Errorf("the state holds entries up to %d, but raft's log is empty: raft/ is missing or of another node", applied)
	case term < end.Term:
		return end, fmt.Errorf("raft's log has an entry of term %d, but the term beside it is %d", end.Term, term)
	}
	return end, nil
}

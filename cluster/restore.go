package cluster

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/durable"
)

// Restored is what Restore has made.
type Restored struct {
	From, Cluster string    // ids of the cluster that was backed up, and of the new one
	Index         uint64    // of the backup
	DoubtUntil    time.Time // when the leases of the former nodes are freed; zero: they are free already

	Version          schema.Version // of the backup
	Lineage          schema.Lineage
	Deletions        []*schema.Deletion // of accounts that are not purged yet
	PausedRetentions []string           // accounts
	HoldsPeriods     bool
	DiscardedSecrets []fsm.SecretName
}

// RestoreOptions say what a restore makes of a backup. The zero value continues the cluster that was backed up.
type RestoreOptions struct {
	InDoubt        fsm.InDoubt
	Drill          bool // the new cluster changes nothing outside itself
	DiscardSecrets bool // all that the master key encrypts is given up
}

// Restore turns an empty data directory into that of the first node of a new cluster. r streams the
// backup, whose state goes into m, an empty state machine that the caller closes. Of Config,
// Restore needs Name, DataDir, FS and Logger.
//
// The directory then has what the only voter of a cluster has when it stops: the state, a few entries
// after the backup's, and raft's metadata of a snapshot at the last. raft's log is empty and
// begins behind it. A node that joins is streamed the state, like a node that has been away for too
// long.
//
// node.json says which node and cluster the directory belongs to. It is written last. If a restore
// is cut short, the next start refuses the directory, because its state has no log.
func Restore(c Config, m *fsm.Machine, r io.Reader, o RestoreOptions) (*Restored, error) {
	if index, _ := m.Applied(); index != 0 {
		return nil, fmt.Errorf("%s already holds a node's data. Restore into an empty directory", c.DataDir)
	}
	if err := m.InstallBackup(r); err != nil {
		return nil, err
	}
	return RestoreState(c, m, o)
}

// RestoreState is Restore for a state machine into which the caller has installed a backup's state. It needs no segment.
func RestoreState(c Config, m *fsm.Machine, o RestoreOptions) (*Restored, error) {
	c = c.withDefaults()
	cluster, err := newClusterID()
	if err != nil {
		return nil, err
	}
	out := &Restored{Cluster: cluster, From: readNodes(m).settings.ClusterID, Version: m.Version()}
	out.Index, _ = m.Applied()
	for _, body := range []fsm.Body{
		fsm.Restore{ClusterID: cluster, Node: c.Name, InDoubt: o.InDoubt},
		fsm.Upgrade{To: schema.LatestVersion}, // as the only node would at its start
		fsm.GuardRestore{From: out.From, Index: out.Index, Drill: o.Drill, DiscardSecrets: o.DiscardSecrets},
	} {
		if err := applyNext(m, c.Name, body); err != nil {
			return nil, err
		}
	}
	if err := m.Flush(); err != nil {
		return nil, err
	}
	m.View(out.read)
	if err := beginLog(&c, m); err != nil {
		return nil, err
	}
	id, err := openIdentity(c.FS, c.DataDir, c.Name)
	if err != nil {
		return nil, err
	}
	return out, id.update(func(v *identityFields) { v.Cluster = cluster })
}

func (r *Restored) read(v *fsm.View) {
	s, _ := v.Settings()
	if s.DoubtUntil != 0 {
		r.DoubtUntil = time.UnixMilli(s.DoubtUntil)
	}
	r.HoldsPeriods = v.PeriodsHeldUntil(time.Now().UnixMilli()) != 0
	r.Lineage, r.PausedRetentions, r.DiscardedSecrets = s.Lineage, v.PausedRetentions(), v.DiscardedSecrets()
	r.Deletions = v.Deletions(func(d *schema.Deletion) bool { return d.Stage != schema.DeletionPurged })
}

// beginLog makes raft's directory, for a log that begins behind what m has applied. raft continues
// in the term of the last entry, so that terms never fall.
func beginLog(c *Config, m *fsm.Machine) error {
	index, term := m.Applied()
	base := filepath.Join(c.DataDir, raftDir)
	if err := durable.MakeDir(c.FS, base); err != nil {
		return err
	}
	stores, err := c.openStores(base)
	if err != nil {
		return err
	}
	if err := errors.Join(stores.SetUint64(keyCurrentTerm, term), stores.Close()); err != nil {
		return fmt.Errorf("begin raft's log: %w", err)
	}
	dir := filepath.Join(base, snapshotsDir)
	if err := durable.MakeDir(c.FS, dir); err != nil {
		return err
	}
	self := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(c.Name), Address: unknownAddr}
	s := &snapshotStore{fs: c.FS, dir: dir}
	meta := &raft.SnapshotMeta{
		Version: 1, Index: index, Term: term, ConfigurationIndex: index,
		Configuration: raft.Configuration{Servers: []raft.Server{self}},
	}
	meta.ID = snapshotID("local", meta)
	return s.writeMeta(localMetaFile, meta)
}

var (
	// keyCurrentTerm is the key under which raft keeps its term.
	keyCurrentTerm = []byte("CurrentTerm")
	// unknownAddr stands for the node's own address, which its first start fills in.
	unknownAddr = raft.ServerAddress("restored.invalid:1")
)

// newClusterID makes an id that no other cluster has.
func newClusterID() (string, error) {
	id, err := ulid.New(ulid.Now(), rand.Reader)
	if err != nil {
		return "", err
	}
	return "clu_" + id.String(), nil
}

// watchDoubt frees the leases of the nodes from before the backup, once their time has come.
func (l *leadership) watchDoubt() {
	tick := time.NewTicker(doubtPoll)
	defer tick.Stop()
	for {
		s := l.n.nodes.Load().settings
		if s.DoubtUntil == 0 {
			return
		}
		if l.n.cfg.Wall(time.Now()) > s.DoubtUntil {
			_, err := l.commit(l.ctx, &fsm.Command{ID: newCommandID(), Actor: l.n.actor(), Body: fsm.EndDoubt{}})
			l.n.log.Info("the leases of the backed-up cluster's nodes are released", "error", err)
		}
		select {
		case <-tick.C:
		case <-l.ctx.Done():
			return
		}
	}
}

// doubtPoll is how often a leader checks whether the doubt is over.
const doubtPoll = time.Second

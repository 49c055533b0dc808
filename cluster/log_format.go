package cluster

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/logtail"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// CheckDir reads the log entries after applied in the data directory of a stopped node, without
// changing it. Its error wraps schema.ErrFormat. Other trouble is left to Open, which can say more.
func CheckDir(dataDir string, applied uint64) error {
	path := filepath.Join(dataDir, raftDir, boltFile)
	s, err := readBolt(path)
	if err != nil {
		return nil
	}
	defer s.Close()
	whole, err := logtail.OpenReadOnly(vfs.Default, filepath.Dir(path), s)
	if err == nil {
		err = eachEntry(sealed{whole}, applied+1, func(l *raft.Log) (bool, error) {
			return true, fsm.CheckEntry(entryOf(l))
		})
	}
	if errors.Is(err, schema.ErrFormat) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// entryOf returns an entry of raft's log as the state machine takes it.
func entryOf(l *raft.Log) fsm.Entry {
	e := fsm.Entry{Index: l.Index, Term: l.Term}
	if l.Type == raft.LogCommand {
		e.Data = l.Data
	}
	return e
}

// eachEntry calls f for the entries from an index on, until it returns false.
func eachEntry(logs raft.LogStore, from uint64, f func(*raft.Log) (bool, error)) error {
	first, err := logs.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := logs.LastIndex()
	for i, more := max(from, first), true; more && err == nil && i <= last; i++ {
		l := new(raft.Log)
		if err = logs.GetLog(i, l); err == nil {
			more, err = f(l)
		}
	}
	return err
}

// convertLegacyLog prepares a log that begins with entries of the first release. Those that m has
// applied are replaced by a snapshot, so no other node has to apply a long history of them. The rest
// are applied as that release did (fsm/replay_first_release.go). After a crash it can be done again.
func convertLegacyLog(logs raft.LogStore, snapshots *snapshotStore, m *fsm.Machine) error {
	start, legacy, err := legacyStart(logs)
	if err != nil || !legacy {
		return err
	}
	if len(start) > 0 {
		if err := logs.StoreLogs(start); err != nil {
			return err
		}
	}
	return dropApplied(logs, snapshots, m)
}

// legacyStart reports whether the first release began a log, and returns the entries at its start that
// need another label, with that label.
func legacyStart(logs raft.LogStore) (start []*raft.Log, legacy bool, err error) {
	err = eachEntry(logs, 0, func(l *raft.Log) (bool, error) {
		data := entryOf(l).Data
		if len(data) == 0 {
			return true, nil
		}
		if legacy = fsm.IsLegacy(data); legacy || !fsm.MayBeLegacy(data) {
			return false, nil
		}
		l.Data = fsm.RelabelLegacy(data)
		start = append(start, l)
		return true, nil
	})
	if !legacy {
		start = nil
	}
	return start, legacy, err
}

// dropApplied replaces the entries that m has applied by a snapshot. raft must not be running.
func dropApplied(logs raft.LogStore, snapshots *snapshotStore, m *fsm.Machine) error {
	meta := raft.SnapshotMeta{Version: 1}
	if local := snapshots.local.Load(); local != nil {
		meta = *local
	}
	from := meta.Index + 1
	meta.Index, meta.Term = m.Applied()
	first, err := logs.FirstIndex()
	if err != nil || meta.Index < first {
		return err
	}
	reached := from - 1
	err = eachEntry(logs, from, func(l *raft.Log) (bool, error) {
		if l.Index > meta.Index {
			return false, nil
		}
		if reached = l.Index; l.Type == raft.LogConfiguration {
			meta.Configuration, meta.ConfigurationIndex = raft.DecodeConfiguration(l.Data), l.Index
		}
		return true, nil
	})
	if err != nil || reached < meta.Index { // a received state may be ahead of the log, and its configuration is not known
		return err
	}
	meta.ID = snapshotID("local", &meta)
	if err := m.Flush(); err != nil {
		return err
	}
	if err := snapshots.writeMeta(localMetaFile, &meta); err != nil {
		return err
	}
	snapshots.local.Store(&meta)
	return logs.DeleteRange(first, meta.Index)
}

package cluster

import (
	"errors"

	"github.com/hashicorp/raft"
)

// The hazard: the raft library keeps the last entries of a log when it installs a snapshot. They
// may be a deposed leader's, which were never committed. Nothing overwrites them below the snapshot.
// If the node leads again, it sends them to a follower as committed.
//
// The invariant: an entry at or below an installed snapshot stays only if it is known to match.
//
// Entries above the snapshot always stay. A leader may have counted them, and overwrites those that
// are wrong.

// dropUnmatched removes the entries up to a received snapshot, unless the log has the snapshot's
// last entry. Then those before it match, too.
func dropUnmatched(logs raft.LogStore, s *raft.SnapshotMeta) error {
	var l raft.Log
	switch err := logs.GetLog(s.Index, &l); {
	case err == nil && l.Term == s.Term:
		return nil
	case err != nil && !errors.Is(err, raft.ErrLogNotFound):
		return err
	}
	first, err := logs.FirstIndex()
	if err != nil || first == 0 || first > s.Index {
		return err
	}
	last, err := logs.LastIndex()
	if err != nil {
		return err
	}
	return logs.DeleteRange(first, min(last, s.Index))
}

package fsm

import (
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Admit returns why a command must not be proposed to a cluster of version v, or nil. Below oldestServing a cluster
// only does what leads to its upgrade, so no other code need know such versions. With oldestServing 0, only what the
// command needs is checked.
func Admit(v schema.Version, b Body, oldestServing schema.Version) *schema.Error {
	switch b.(type) {
	case Init, Upgrade: // they set the version
		return nil
	case AdmitNode, RemoveNode, DeadNode, Backup, Restore:
	default:
		if v < oldestServing {
			return schema.Conflict("%s", schema.AwaitsUpgrade)
		}
	}
	return v.Require(schema.VersionFor(b))
}

// Old reports whether the cluster follows an old rule.
func (v *View) Old(rule replay.Rule) bool { return v.s.old(rule) }

func (s *state) old(rule replay.Rule) bool { return s.version().Old(rule) }

// old reports whether the entry is applied by an old rule. An entry of the first release follows them all.
func (t *txn) old(rule replay.Rule) bool { return t.legacy || t.s.old(rule) }

func (s *state) version() schema.Version {
	if s.settings == nil {
		return schema.Version1
	}
	return s.settings.ClusterVersion()
}

// Version returns the cluster version.
func (v *View) Version() schema.Version { return v.s.version() }

// Version returns the cluster version that this replica has applied.
func (m *Machine) Version() schema.Version {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.s.version()
}

// Needs implements Versioned.
func (c Init) Needs() schema.Version { return c.Version }

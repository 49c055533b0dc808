package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a backup has the intentions of its day. An account was undeleted since, or a retention lengthened, and the
// restored cluster would destroy what its operator has come for. So a restore resumes nothing irreversible unasked.

// GuardRestore follows Restore, before the new cluster's first node starts. It begins every grace period again, pauses
// every retention, and records where the cluster comes from. It is never in a log.
type GuardRestore struct {
	From  string `msgpack:"f"` // id of the cluster that was backed up
	Index uint64 `msgpack:"i"` // of the backup

	Drill          bool `msgpack:"d,omitempty"`
	DiscardSecrets bool `msgpack:"s,omitempty"`
}

func (GuardRestore) kind() kind { return kindGuardRestore }

func (t *txn) applyGuardRestore(c GuardRestore) *schema.Error {
	if t.s.settings == nil || t.s.settings.FirstNode == 0 {
		return schema.Conflict("This action is only for a cluster that was restored from a backup, and this cluster was not restored.")
	}
	s := *t.s.settings
	s.Lineage = s.Lineage.With(c.From, c.Index)
	s.Drill, s.SecretsDiscarded = c.Drill, s.SecretsDiscarded || c.DiscardSecrets
	t.putSettings(&s)
	if c.Drill {
		t.audit(schema.ActionClusterDrill, "", s.ClusterID, nil, nil)
	}
	if c.DiscardSecrets {
		t.discardSecrets()
	}
	t.restartGracePeriods()
	for _, id := range sorting.Keys(t.s.retained) {
		tn := t.s.accounts[id]
		paused := tn.mark.Retention
		paused.Paused = true
		t.setRetention(tn, paused)
	}
	return nil
}

func (t *txn) restartGracePeriods() {
	for _, old := range (&View{s: t.s}).Deletions(func(d *schema.Deletion) bool { return d.Stage == schema.DeletionScheduled }) {
		d := *old
		if d.GraceMS == 0 {
			d.GraceMS = max(d.PurgeAt-d.DeletedAt, schema.MinRestoredGrace.Milliseconds())
		}
		d.PurgeAt = t.s.now + d.GraceMS
		t.putDeletion(&d)
		t.audit(actionAccountDelete, d.Account, d.Account, old.Document(), d.Document())
	}
}

// PausedRetentions returns the accounts whose retention a restore has paused, in order.
func (v *View) PausedRetentions() []string {
	all := slices.DeleteFunc(v.RetentionDue(), func(id string) bool { return !v.s.accounts[id].mark.Retention.Paused })
	sorting.Strings(all)
	return all
}

// IsDrill reports whether the cluster was restored for a drill, and so must change nothing outside itself.
func (v *View) IsDrill() bool { return v.s.settings != nil && v.s.settings.Drill }

// IsDrill is View.IsDrill.
func (m *Machine) IsDrill() (drill bool) {
	m.View(func(v *View) { drill = v.IsDrill() })
	return drill
}

package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The hazard: a backup has the intentions of its day. An account was undeleted since, or a retention lengthened, and the
// restored cluster would destroy what its operator has come for. So a restore resumes nothing irreversible unasked.

const (
	// minRestoredGrace leaves an operator time to look, however short an account's grace period was.
	minRestoredGrace = 24 * time.Hour
	// maxAncestors bounds a Lineage. The earliest are forgotten.
	maxAncestors = 32
)

// GuardRestore follows Restore, before the new cluster's first node starts. It begins every grace period again, pauses
// every retention, and records where the cluster comes from. It is never in a log.
type GuardRestore struct {
	From  string `msgpack:"f"` // id of the cluster that was backed up
	Index uint64 `msgpack:"i"` // of the backup

	Drill          bool `msgpack:"d,omitempty"`
	DiscardSecrets bool `msgpack:"s,omitempty"`
}

func (GuardRestore) kind() kind { return kindGuardRestore }

func (t *txn) applyGuardRestore(c GuardRestore) *Error {
	if t.s.settings == nil || t.s.settings.FirstNode == 0 {
		return conflict("This action is only for a cluster that was restored from a backup, and this cluster was not restored.")
	}
	s := *t.s.settings
	s.Lineage = s.Lineage.with(c.From, c.Index)
	s.Drill, s.SecretsDiscarded = c.Drill, s.SecretsDiscarded || c.DiscardSecrets
	t.putSettings(&s)
	if c.Drill {
		t.audit(actionClusterDrill, "", s.ClusterID, nil, nil)
	}
	if c.DiscardSecrets {
		t.discardSecrets()
	}
	t.restartGracePeriods()
	for _, id := range slices.Sorted(maps.Keys(t.s.retained)) {
		tn := t.s.accounts[id]
		paused := tn.mark.Retention
		paused.Paused = true
		t.setRetention(tn, paused)
	}
	return nil
}

func (t *txn) restartGracePeriods() {
	for _, old := range (&View{s: t.s}).Deletions(func(d *Deletion) bool { return d.Stage == DeletionScheduled }) {
		d := *old
		if d.GraceMS == 0 {
			d.GraceMS = max(d.PurgeAt-d.DeletedAt, minRestoredGrace.Milliseconds())
		}
		d.PurgeAt = t.s.now + d.GraceMS
		t.putDeletion(&d)
		t.audit(actionAccountDelete, d.Account, d.Account, old.document(), d.document())
	}
}

// PausedRetentions returns the accounts whose retention a restore has paused, in order.
func (v *View) PausedRetentions() []string {
	all := slices.DeleteFunc(v.RetentionDue(), func(id string) bool { return !v.s.accounts[id].mark.Retention.Paused })
	slices.Sort(all)
	return all
}

// IsDrill reports whether the cluster was restored for a drill, and so must change nothing outside itself.
func (v *View) IsDrill() bool { return v.s.settings != nil && v.s.settings.Drill }

// IsDrill is View.IsDrill.
func (m *Machine) IsDrill() (drill bool) {
	m.View(func(v *View) { drill = v.IsDrill() })
	return drill
}

// Lineage names the clusters from whose backups a cluster descends, each with the index of that backup, the earliest
// first: "clu_A@812 clu_B@4051". It is a string because settings are compared with ==, and files have it in this form.
type Lineage string

func (l Lineage) with(cluster string, index uint64) Lineage {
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

package fsm

import (
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/jsonescape"
)

// The hazard: an edit reads a resource, changes a part, and writes the whole. That would undo a write in between.
//
// Every change of a setting is on the audit trail, with its log index. So the trail says whether something has changed
// since it was read, and no resource needs a counter of its own.
//
// Invariant: a command with a Revision takes effect only if no entry of the trail after the revision is about what it read.

// maxEntriesSinceRevision bounds the entries of the trail that one command reads. An older revision is stale.
const maxEntriesSinceRevision = 10_000

const numberStaleRevision = "stale_revision"

// IsStaleRevision reports whether the numbers of a rejection say that its command's Revision was stale.
func IsStaleRevision(numbers map[string]int64) bool { return numbers[numberStaleRevision] != 0 }

// checkRevision refuses a command if what its actor has read has changed since.
func (t *txn) checkRevision() *schema.Error {
	r := t.cmd.Actor.Revision
	if r == nil || t.isUnchangedSince(r) {
		return nil
	}
	return staleSince(r.Index)
}

// staleSince refuses a command that was made from what its actor had read at an index.
func staleSince(index uint64) *schema.Error {
	err := schema.Conflict("Another request changed the same data while yours was in progress, so your change was not saved. Retry.")
	err.Numbers = map[string]int64{numberStaleRevision: int64(index)}
	return err
}

// isUnchangedSince reads the trail backwards, up to the revision.
func (t *txn) isUnchangedSince(r *schema.Revision) bool {
	mentions := make([][]byte, len(r.Mentions))
	concealer := t.concealer(r.Account)
	for i, id := range r.Mentions {
		// The trail may have a pseudonym in place of such an id. It stays empty, which every entry mentions.
		if concealer == nil || !concealer.MayHaveName(id) {
			mentions[i] = jsonescape.AppendString(nil, id)
		}
	}
	for seq := t.s.auditSeq; seq > 0; seq-- {
		var e schema.AuditEntry
		found, _ := t.Get(schema.AuditKey(seq), &e) // a read that fails, fails the entry
		switch {
		case !found: // it is sealed
			return false
		case e.Index <= r.Index:
			return true
		case t.s.auditSeq-seq >= maxEntriesSinceRevision:
			return false
		case e.Account == r.Account && e.Changes(r.Targets, mentions):
			return false
		}
	}
	return true
}

package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The first release (d183be8) is older than cluster versions. Two things of it stay for good.
//
// Its hashes, which customers have kept: a line's has no basis, and an audit entry's is over binary
// fields. Verifiers accept either form.
//
// Its log entries that a node had not applied when it stopped. Other nodes have applied them, and
// replicas compare checksums of what they write. So such an entry writes byte for byte what that
// release wrote, and is refused where that release refused it, in the same words. Every difference is
// a rule that ends with version 1, and txn.old holds those only for such an entry.

// Log formats of the first release.
const (
	logLegacy = 3
	// logLegacyStart is for the entries of a cluster's first moments. The first release gave them
	// format 1, which now means something else; see RelabelLegacy.
	logLegacyStart = 5
)

// IsLegacy reports whether the first release wrote a log entry.
func IsLegacy(entry []byte) bool {
	return len(entry) >= commandHeader && (entry[1] == logLegacy || entry[1] == logLegacyStart)
}

// MayBeLegacy reports whether an entry is one that the first release wrote if an IsLegacy entry
// follows it in the log.
func MayBeLegacy(entry []byte) bool {
	if len(entry) < commandHeader || entry[1] != schema.Version1.LogFormat() {
		return false
	}
	_, err := Decode(entry)
	return kind(entry[2]) != kindReconcile || err != nil // it did not pack these
}

// RelabelLegacy returns a MayBeLegacy entry as an IsLegacy one.
func RelabelLegacy(entry []byte) []byte {
	entry = slices.Clone(entry)
	entry[1] = logLegacyStart
	binary.BigEndian.PutUint32(entry[3:], commandCRC(entry))
	return entry
}

// keyLegacyLog has the highest log format that the first release has applied.
var keyLegacyLog = []byte("\x01version")

// beginLegacy makes t apply an entry of the first release.
func (t *txn) beginLegacy(format byte) {
	t.legacy = true
	if format == logLegacy && !t.s.legacyLog {
		t.s.legacyLog = true
		t.put(keyLegacyLog, format)
	}
}

// legacyMark is a schema.LedgerMark as the first release stored it.
type legacyMark struct {
	ChainFrom         uint64 `msgpack:"c"`
	schema.LedgerMark `msgpack:",inline"`
}

func (t *txn) putLegacyMark(tn *accountState) {
	t.put(schema.LedgerMarkKey(tn.ID), &legacyMark{min(tn.ledgerSeq, 1), tn.mark})
}

// putLegacyIndexStart writes that an account's index begins with its first line. Nothing reads it.
func (t *txn) putLegacyIndexStart(tn *accountState) {
	t.put(append(schema.AccountPrefix(schema.TableCorrection, tn.ID), 0), uint64(0))
}

// legacyAuditEntry is an AuditEntry as the first release stored it.
type legacyAuditEntry struct {
	Seq     uint64       `msgpack:"seq"`
	At      int64        `msgpack:"at"`
	Actor   schema.Actor `msgpack:"actor"`
	Action  string       `msgpack:"action"`
	Account string       `msgpack:"account,omitempty"`
	Target  string       `msgpack:"target"`
	From    []byte       `msgpack:"from,omitempty"`
	To      []byte       `msgpack:"to,omitempty"`
	Index   uint64       `msgpack:"index"`
	Hash    [32]byte     `msgpack:"hash"`
}

// recordLegacy is record for an entry of the first release, which had no chains of accounts.
func (t *txn) recordLegacy(e *schema.AuditEntry) {
	e.Hash = e.LegacyHash(t.s.auditHash)
	t.s.auditSeq, t.s.auditHash = e.Seq, e.Hash
	t.put(schema.AuditKey(e.Seq), &legacyAuditEntry{
		e.Seq, e.At, e.Actor, e.Action, e.Account, e.Target, e.From, e.To, e.Index, e.Hash,
	})
}

// chainLegacyAudit adds the legacy entries, with which the trail begins, to the chains of their
// accounts. It leaves out an account whose chain has begun without them, because its hashes may be in
// a checkpoint.
func (t *txn) chainLegacyAudit() {
	begun := map[string]bool{}
	lower, upper := schema.TableRange(schema.TableAudit)
	_ = t.Scan(lower, upper, false, func(_, value []byte) (bool, error) { // an error fails the entry
		var e schema.AuditEntry
		if err := schema.DecodeValue(value, &e); err != nil || !e.Legacy() {
			return false, err
		}
		if e.Account == "" {
			return true, nil
		}
		if _, known := begun[e.Account]; !known {
			end, err := t.s.trailEnd(t.writeBuffer.reader(), e.Account)
			if err != nil {
				return false, err
			}
			begun[e.Account] = end.Seq > 0
		}
		if !begun[e.Account] {
			t.chainToAccount(&e, e.HashedText())
			t.put(schema.AuditKey(e.Seq), &e)
		}
		return t.err == nil, nil
	})
}

// capability returns a capability, or nil. The first release had fewer built-in ones.
func (t *txn) capability(id string) *schema.Capability {
	c := t.s.caps[id]
	if t.old(replay.FewerBuiltinCapabilities) && c != nil && c.Builtin &&
		!slices.Contains([]string{schema.CapRequests, schema.CapInputTokens, schema.CapOutputTokens, schema.CapCachedTokens, schema.CapTokens, schema.CapUSD}, id) {
		return nil
	}
	return c
}

// isKey reports whether an entity type is that of API keys. The first release had none, so its users
// could give a type that name.
func (t *txn) isKey(entityType string) bool {
	return entityType == schema.TypeKey && !t.old(replay.NoKeys)
}

// otherBoot refuses a command of a node's earlier boot.
func (t *txn) otherBoot(n *schema.Node, boot uint64) *schema.Error {
	word := "boot"
	if t.old(replay.BootsAreSessions) {
		word = "session"
	}
	return schema.Conflict("The node %[3]q restarted after it sent this command, so the command was not applied.", word,
		boot, n.Name, n.Boot)
}

// checkLegacyPlacement refuses types that entities in a tree would break, as only the first release did.
func (t *txn) checkLegacyPlacement(put map[string]*schema.EntityType) *schema.Error {
	if !t.old(replay.TypesCheckPlacement) {
		return nil
	}
	var misplaced int64
	var first *schema.Entity
	var under string
	for _, tn := range t.s.accounts {
		for _, e := range tn.entities {
			old, next := t.s.types[e.Type], put[e.Type]
			if old == nil || next == nil || slices.Equal(old.Parents, next.Parents) ||
				next.AllowsParent(tn.entities[e.Parent].Type) {
				continue
			}
			misplaced++
			if first == nil || e.Account < first.Account || e.Account == first.Account && e.ID < first.ID {
				first, under = &e.Entity, tn.entities[e.Parent].Type
			}
		}
	}
	if misplaced == 0 {
		return nil
	}
	err := schema.Conflict("%d entities hang where the new parents of their type do not allow it, such as %q of account %q, a %s under a %s; move them first, or keep %q among the parents of %q",
		misplaced, first.ID, first.Account, first.Type, under, under, first.Type)
	err.Numbers = map[string]int64{"misplaced": misplaced}
	return err
}

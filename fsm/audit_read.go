package fsm

import (
	"encoding/binary"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// AuditFilter narrows the lists of audit entries; zero fields match all. From is inclusive, To exclusive.
type AuditFilter struct {
	Account     string
	Action      string // an exact action, or a prefix that ends with "."
	Actor       string // id
	Target      string
	Outcome     string // OutcomeOK or OutcomeRefused
	From, To    int64
	OldestFirst bool

	WithShared bool // beside the entries of Account, the changes of what all accounts share

	// ActorAlias is a second id of Actor. A member's sign-ins are recorded under the id of their person.
	ActorAlias string
}

func (f *AuditFilter) match(e *schema.AuditEntry) bool {
	switch n := len(f.Action); {
	case n == 0:
	case f.Action[n-1] == '.':
		if len(e.Action) < n || e.Action[:n] != f.Action {
			return false
		}
	case e.Action != f.Action:
		return false
	}
	isShared := f.WithShared && e.ChangesShared()
	isInScope := f.Account == "" || f.Account == e.Account || isShared
	isByAlias := f.ActorAlias != "" && f.ActorAlias == e.Actor.ID
	return isInScope &&
		(f.Actor == "" || f.Actor == e.Actor.ID || isByAlias) &&
		(f.Target == "" || f.Target == e.Target) &&
		(f.Outcome == "" || f.Outcome == e.Outcome()) &&
		(f.From == 0 || e.At >= f.From) && (f.To == 0 || e.At < f.To)
}

// judge says what a list does with an entry. If the entries are in the order of their times, then
// once one is beyond the filter's times, so are all that follow.
func (f *AuditFilter) judge(e schema.AuditEntry, inOrder bool) (schema.AuditEntry, verdict, error) {
	switch {
	case inOrder && (!f.OldestFirst && f.From != 0 && e.At < f.From || f.OldestFirst && f.To != 0 && e.At >= f.To):
		return e, stop, nil
	case !f.match(&e):
		return e, leave, nil
	}
	return e, keep, nil
}

// ListAudit lists audit entries, newest first unless OldestFirst. It continues behind the entry
// numbered after; 0 is the start. It reads at most MaxScan entries, so a page may be short, or empty,
// and still have a next.
func (m *Machine) ListAudit(
	f AuditFilter, after uint64, limit int,
) (items []schema.AuditEntry, next uint64, err error) {
	lower, upper := auditRange([]byte{schema.TableAudit}, after, f.OldestFirst)
	inOrder := m.timeNeverReset()
	return sequence(m, lower, upper, !f.OldestFirst, limit, func(value []byte) (schema.AuditEntry, verdict, error) {
		var e schema.AuditEntry
		if err := schema.DecodeValue(value, &e); err != nil {
			return e, leave, err
		}
		return f.judge(e, inOrder)
	})
}

// ListAccountAudit is ListAudit for the trail of f.Account alone. after and next are numbers of that
// trail. Its time depends on that account's entries only.
func (m *Machine) ListAccountAudit(
	f AuditFilter, after uint64, limit int,
) (items []schema.AuditEntry, next uint64, err error) {
	lower, upper := auditRange(schema.AccountPrefix(schema.TableAccountAudit, f.Account), after, f.OldestFirst)
	inOrder := m.timeNeverReset()
	return sequence(m, lower, upper, !f.OldestFirst, limit, func(value []byte) (schema.AuditEntry, verdict, error) {
		e, err := m.auditEntry(value)
		if err != nil {
			return e, leave, err
		}
		return f.judge(e, inOrder)
	})
}

// auditEntry reads the entry whose number is stored in an account's trail.
func (m *Machine) auditEntry(value []byte) (e schema.AuditEntry, err error) {
	var seq uint64
	if err = schema.DecodeValue(value, &seq); err == nil {
		err = m.readRows(func(r *ledger.Rows) (err error) {
			_, err = r.Get(schema.AuditKey(seq), &e)
			return err
		})
	}
	return e, err
}

// auditRange returns the bounds of the keys with a prefix and a sequence number behind after, in the
// direction of reading. 0 is the start.
func auditRange(prefix []byte, after uint64, oldestFirst bool) (lower, upper []byte) {
	lower, upper = schema.PrefixRange(prefix)
	switch {
	case after == 0:
	case oldestFirst:
		lower = binary.BigEndian.AppendUint64(append([]byte(nil), prefix...), after+1)
	default:
		upper = binary.BigEndian.AppendUint64(append([]byte(nil), prefix...), after)
	}
	return lower, upper
}

// VerifyAudit recomputes both chains of the audit trail: the cluster's and, entry by entry, those of the
// accounts. It returns the trail's length, or the first number at which a chain breaks. A trail that was
// cut off counts as broken, because the replica remembers how long it was.
func (m *Machine) VerifyAudit() (entries, brokenAt uint64, err error) {
	m.mu.RLock()
	last := schema.TrailEnd{Seq: m.s.auditSeq, Hash: m.s.auditHash}
	m.mu.RUnlock()

	var before [32]byte
	accounts := map[string]schema.TrailEnd{}
	lower, upper := schema.TableRange(schema.TableAudit)
	err = m.scanRows(lower, upper, false, func(key, value []byte) (bool, error) {
		var e schema.AuditEntry
		seq := entries + 1
		sound := schema.DecodeValue(value, &e) == nil && e.Seq == seq && binary.BigEndian.Uint64(key[1:]) == seq
		if text := e.HashedText(); sound {
			want := schema.ChainAuditEntry(before, seq, text)
			if e.Legacy() {
				want = e.LegacyHash(before)
			}
			sound = e.Hash == want && (seq != last.Seq || e.Hash == last.Hash) && e.Follows(accounts[e.Account], text)
		}
		if !sound {
			brokenAt = seq
			return false, nil
		}
		entries, before = seq, e.Hash
		if e.Account != "" {
			accounts[e.Account] = schema.TrailEnd{Seq: e.AccountSeq, Hash: e.AccountHash}
		}
		return true, nil
	})
	if err == nil && brokenAt == 0 && entries < last.Seq {
		brokenAt = entries + 1
	}
	return entries, brokenAt, err
}

// VerifyAccountAudit is VerifyAudit for the chain of one account. Its time depends on that account's
// entries only. The numbers are the account's own.
func (m *Machine) VerifyAccountAudit(account string) (entries, brokenAt uint64, err error) {
	m.mu.RLock()
	last, err := m.s.trailEnd(m.store.DB, account)
	m.mu.RUnlock()
	if err != nil {
		return 0, 0, err
	}
	var end schema.TrailEnd
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableAccountAudit, account))
	err = m.scanRows(lower, upper, false, func(key, value []byte) (bool, error) {
		seq := end.Seq + 1
		e, err := m.auditEntry(value)
		if ledger.IsReadFailure(err) {
			return false, err
		}
		sound := err == nil && e.Account == account && e.AccountSeq == seq && binary.BigEndian.Uint64(key[len(lower):]) == seq &&
			e.Follows(end, e.HashedText()) && (seq != last.Seq || e.AccountHash == last.Hash)
		if !sound {
			brokenAt = seq
			return false, nil
		}
		end = schema.TrailEnd{Seq: e.AccountSeq, Hash: e.AccountHash}
		return true, nil
	})
	if err == nil && brokenAt == 0 && end.Seq < last.Seq {
		brokenAt = end.Seq + 1
	}
	return end.Seq, brokenAt, err
}

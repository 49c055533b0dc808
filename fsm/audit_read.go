package fsm

import (
	"encoding/binary"
	"slices"
	"strings"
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

// sharedActions begin the actions that change the cluster. Its other entries, such as sign-ins, may be about any account's people.
var sharedActions = []string{
	"provider.", "price", "mcp_server.", "guardrail.", "sink.", "cost_report.", "capability.", "entity_type.",
	"node.", "cluster.", "backup.", "token.", "signer.",
}

// changesShared reports whether an entry is a change of what all accounts share.
func (e *AuditEntry) changesShared() bool {
	begins := func(prefix string) bool { return strings.HasPrefix(e.Action, prefix) }
	return e.Account == "" && e.Reason == "" && slices.ContainsFunc(sharedActions, begins)
}

func (f *AuditFilter) match(e *AuditEntry) bool {
	switch n := len(f.Action); {
	case n == 0:
	case f.Action[n-1] == '.':
		if len(e.Action) < n || e.Action[:n] != f.Action {
			return false
		}
	case e.Action != f.Action:
		return false
	}
	isShared := f.WithShared && e.changesShared()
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
func (f *AuditFilter) judge(e AuditEntry, inOrder bool) (AuditEntry, verdict, error) {
	switch {
	case inOrder && (!f.OldestFirst && f.From != 0 && e.At < f.From || f.OldestFirst && f.To != 0 && e.At >= f.To):
		return e, stop, nil
	case !f.match(&e):
		return e, leave, nil
	}
	return e, keep, nil
}

// ListAudit lists audit entries, newest first unless OldestFirst. It continues behind the entry
// numbered after; 0 is the start. It reads at most maxScan entries, so a page may be short, or empty,
// and still have a next.
func (m *Machine) ListAudit(f AuditFilter, after uint64, limit int) (items []AuditEntry, next uint64, err error) {
	lower, upper := auditRange([]byte{tableAudit}, after, f.OldestFirst)
	inOrder := m.timeNeverReset()
	return sequence(m, lower, upper, !f.OldestFirst, limit, func(value []byte) (AuditEntry, verdict, error) {
		var e AuditEntry
		if err := DecodeValue(value, &e); err != nil {
			return e, leave, err
		}
		return f.judge(e, inOrder)
	})
}

// ListAccountAudit is ListAudit for the trail of f.Account alone. after and next are numbers of that
// trail. Its time depends on that account's entries only.
func (m *Machine) ListAccountAudit(f AuditFilter, after uint64, limit int) (items []AuditEntry, next uint64, err error) {
	lower, upper := auditRange(accountPrefix(tableAccountAudit, f.Account), after, f.OldestFirst)
	inOrder := m.timeNeverReset()
	return sequence(m, lower, upper, !f.OldestFirst, limit, func(value []byte) (AuditEntry, verdict, error) {
		e, err := m.auditEntry(value)
		if err != nil {
			return e, leave, err
		}
		return f.judge(e, inOrder)
	})
}

// auditEntry reads the entry whose number is stored in an account's trail.
func (m *Machine) auditEntry(value []byte) (e AuditEntry, err error) {
	var seq uint64
	if err = DecodeValue(value, &seq); err == nil {
		err = m.readRows(func(r *rowReader) (err error) {
			_, err = r.get(auditKey(seq), &e)
			return err
		})
	}
	return e, err
}

// auditRange returns the bounds of the keys with a prefix and a sequence number behind after, in the
// direction of reading. 0 is the start.
func auditRange(prefix []byte, after uint64, oldestFirst bool) (lower, upper []byte) {
	lower, upper = prefixRange(prefix)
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
	last := trailEnd{m.s.auditSeq, m.s.auditHash}
	m.mu.RUnlock()

	var before [32]byte
	accounts := map[string]trailEnd{}
	lower, upper := tableRange(tableAudit)
	err = m.scanRows(lower, upper, false, func(key, value []byte) (bool, error) {
		var e AuditEntry
		seq := entries + 1
		sound := DecodeValue(value, &e) == nil && e.Seq == seq && binary.BigEndian.Uint64(key[1:]) == seq
		if text := e.text(); sound {
			want := chain(before, seq, text)
			if e.legacy() {
				want = e.legacyHash(before)
			}
			sound = e.Hash == want && (seq != last.seq || e.Hash == last.hash) && e.follows(accounts[e.Account], text)
		}
		if !sound {
			brokenAt = seq
			return false, nil
		}
		entries, before = seq, e.Hash
		if e.Account != "" {
			accounts[e.Account] = trailEnd{e.AccountSeq, e.AccountHash}
		}
		return true, nil
	})
	if err == nil && brokenAt == 0 && entries < last.seq {
		brokenAt = entries + 1
	}
	return entries, brokenAt, err
}

// follows reports whether the entry is the next one of its account's chain.
func (e *AuditEntry) follows(end trailEnd, text []byte) bool {
	if e.Account == "" {
		return e.AccountSeq == 0
	}
	if e.legacy() && e.AccountSeq == 0 { // see chainLegacyAudit
		return end.seq == 0
	}
	return e.AccountSeq == end.seq+1 && e.AccountHash == chain(end.hash, e.AccountSeq, text)
}

// VerifyAccountAudit is VerifyAudit for the chain of one account. Its time depends on that account's
// entries only. The numbers are the account's own.
func (m *Machine) VerifyAccountAudit(account string) (entries, brokenAt uint64, err error) {
	m.mu.RLock()
	last, err := m.s.trailEnd(m.store.db, account)
	m.mu.RUnlock()
	if err != nil {
		return 0, 0, err
	}
	var end trailEnd
	lower, upper := prefixRange(accountPrefix(tableAccountAudit, account))
	err = m.scanRows(lower, upper, false, func(key, value []byte) (bool, error) {
		seq := end.seq + 1
		e, err := m.auditEntry(value)
		if isStore(err) {
			return false, err
		}
		sound := err == nil && e.Account == account && e.AccountSeq == seq && binary.BigEndian.Uint64(key[len(lower):]) == seq &&
			e.follows(end, e.text()) && (seq != last.seq || e.AccountHash == last.hash)
		if !sound {
			brokenAt = seq
			return false, nil
		}
		end = trailEnd{e.AccountSeq, e.AccountHash}
		return true, nil
	})
	if err == nil && brokenAt == 0 && end.seq < last.seq {
		brokenAt = end.seq + 1
	}
	return end.seq, brokenAt, err
}

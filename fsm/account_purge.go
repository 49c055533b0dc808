package fsm

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A purge deletes all that the state has of an account. It follows a list of rules (account_purge_rules.go, then each
// module's), a bounded part in each entry. The account's Deletion says where the next entry goes on, so any leader can.
//
// Invariants:
//   - After every entry, memory is what loading the store would give. So a row is deleted before the rows that it
//     refers to, and a rule that deletes a row also takes it out of memory.
//   - From the first entry on, nothing that looks for the account finds it, so nothing adds to it. The last entry
//     checks that, and has the rules begin again if a row of the account is left.

const (
	// purgeWork bounds one entry. Deleting a row costs purgeRowWork, and passing over another account's costs 1.
	purgeWork    = 2048
	purgeRowWork = 8
)

// PurgeAccount takes the next step of a purge that is due.
type PurgeAccount struct {
	ID string `msgpack:"id"`
}

func (PurgeAccount) kind() kind { return kindPurgeAccount }

// AccountPurger says how a module's rows are purged. Every module of the product is one.
type AccountPurger interface {
	// PurgeRules returns a rule for each kind of row, in the order in which they are followed.
	PurgeRules() []PurgeRule
}

// PurgeRule says what a purge does with one kind of row.
type PurgeRule struct {
	// Rows is what the keys of that kind begin with: a table's letter, or a kind of a module's rows.
	Rows string

	byAccount bool // the keys go on with the account, and then end or have a NUL
	atOnce    bool // they are deleted as a range, in the first entry and again in the last
	// run does some of the work, and reports whether it is finished. nil: there is none.
	run func(p *Purge, rows []byte) (finished bool)
}

// Purge is one entry of a purge, as a rule sees it.
type Purge struct {
	*Txn
	View    ModuleView
	Account string

	deletion *schema.Deletion
	rules    []placedRule
	work     int // that is left
}

// Next reports whether the entry may delete one more row, and counts it.
func (p *Purge) Next() bool {
	if p.work <= 0 {
		return false
	}
	p.work -= purgeRowWork
	return true
}

// RowsStay is the rule for rows that belong to no account, or must outlive it. A comment beside it says which.
func RowsStay(rows string) PurgeRule { return PurgeRule{Rows: rows} }

// RowsGoWithOthers is the rule for rows that another rule deletes along with its own.
func RowsGoWithOthers(rows string) PurgeRule { return PurgeRule{Rows: rows} }

// DropRows is the rule for rows that are keyed by account and of which nothing is in memory.
func DropRows(rows string) PurgeRule { return PurgeRule{Rows: rows, byAccount: true, atOnce: true} }

// PurgeRows is the rule for rows that are keyed by account. forget takes a row out of memory, and the rule deletes it.
// key is what follows the kind.
func PurgeRows[T any](rows string, forget func(p *Purge, key string, row *T)) PurgeRule {
	return PurgeRule{Rows: rows, byAccount: true, run: func(p *Purge, prefix []byte) bool {
		lower, upper := accountRange(prefix, p.Account)
		return sift(p, len(prefix), lower, upper, func(p *Purge, key string, row *T) bool {
			forget(p, key, row)
			return true
		})
	}}
}

// SiftRows is the rule for rows that are not keyed by account. It looks at those of all accounts. If a row must go, forget
// takes it out of memory and returns true, and the rule deletes it.
func SiftRows[T any](rows string, forget func(p *Purge, key string, row *T) bool) PurgeRule {
	return PurgeRule{Rows: rows, run: func(p *Purge, prefix []byte) bool {
		lower, upper := schema.PrefixRange(prefix)
		return sift(p, len(prefix), lower, upper, forget)
	}}
}

// PurgeInOrder is the rule for rows that are keyed by account and must go in another order than that of their keys. step
// deletes rows as long as Purge.Next lets it, and reports whether none is left.
func PurgeInOrder(rows string, step func(p *Purge) (finished bool)) PurgeRule {
	return PurgeRule{Rows: rows, byAccount: true, run: func(p *Purge, _ []byte) bool { return step(p) }}
}

// Then returns a rule that also takes a small step once its rows are deleted. The step may be taken more than once.
func (r PurgeRule) Then(step func(p *Purge)) PurgeRule {
	deleteRows := r.run
	r.run = func(p *Purge, rows []byte) bool {
		finished := deleteRows(p, rows)
		if finished {
			step(p)
		}
		return finished
	}
	return r
}

// accountRange returns the bounds of the keys that are a prefix and an account, alone or followed by a NUL.
func accountRange(prefix []byte, account string) (lower, upper []byte) {
	lower = slices.Concat(prefix, []byte(account))
	return lower, append(slices.Clone(lower), 1)
}

// sift shows forget the rows of a range that follow the cursor, and deletes those for which it returns true. Their keys
// are cut at skip. A row without a value is T's zero.
//
//go:noinline
func sift[T any](p *Purge, skip int, lower, upper []byte, forget func(p *Purge, key string, row *T) bool) (finished bool) {
	newRow := func() any { return new(T) }
	return p.siftAny(skip, lower, upper, newRow, func(key string, row any) bool { return forget(p, key, row.(*T)) })
}

// siftAny is the part of sift that is compiled only once.
func (p *Purge) siftAny(
	skip int, lower, upper []byte, newRow func() any, forget func(key string, row any) bool,
) (finished bool) {
	if p.deletion.After != nil {
		lower = schema.KeyAfter(p.deletion.After)
	}
	// The rows are read first, because forget writes.
	type pair struct{ key, value []byte }
	var rows []pair
	more := false
	_ = p.t.Scan(lower, upper, false, func(key, value []byte) (bool, error) { // an error fails the whole Apply call
		if more = len(rows) >= p.work; !more {
			rows = append(rows, pair{slices.Clone(key), slices.Clone(value)})
		}
		return !more, nil
	})
	for _, r := range rows {
		if p.work <= 0 {
			return false
		}
		row := newRow()
		if len(r.value) > 0 {
			if err := schema.DecodeValue(r.value, row); err != nil {
				p.t.fail(fmt.Errorf("key %q: %w", r.key, err))
				return false
			}
		}
		p.deletion.After = r.key
		if forget(string(r.key[skip:]), row) {
			p.t.del(r.key)
			p.work -= purgeRowWork
		} else {
			p.work--
		}
	}
	return !more
}

// placedRule is a rule with the module that it belongs to.
type placedRule struct {
	PurgeRule
	module uint8
	prefix []byte // of its rows in the store; no other rule has the same
}

// purgeRules returns the rules of the core, and then those of the modules in the order of their numbers.
func (s *state) purgeRules() (all []placedRule) {
	for _, r := range coreRules() {
		all = append(all, placedRule{PurgeRule: r, prefix: []byte(r.Rows)})
	}
	for id := range maxModules {
		if m, ok := s.modules[id].(AccountPurger); ok {
			for _, r := range m.PurgeRules() {
				all = append(all, placedRule{r, id, append([]byte{schema.TableModule, id}, r.Rows...)})
			}
		}
	}
	return all
}

func (t *txn) applyPurgeAccount(c PurgeAccount) *schema.Error {
	old := t.s.deletions[c.ID]
	switch {
	case old == nil:
		return schema.Conflict("The account %s is not deleted, so its data cannot be purged.", message.Account(c.ID))
	case old.Stage == schema.DeletionPurged:
		return nil
	case old.Stage == schema.DeletionScheduled && t.s.now < old.PurgeAt:
		return schema.Conflict("The account %s can be restored until %s, so its data cannot be purged yet.",
			message.Account(c.ID), message.Time(old.PurgeAt))
	}
	d := *old
	p := &Purge{Txn: &Txn{t: t}, View: &View{s: t.s}, Account: c.ID, deletion: &d, rules: t.s.purgeRules(), work: purgeWork}
	switch {
	case d.Stage == schema.DeletionScheduled:
		p.begin()
	case p.follow() && !p.leftRows():
		p.end()
	}
	t.putDeletion(&d)
	return nil
}

// begin makes the account unreachable, and deletes its ledger with all else that is not in memory.
func (p *Purge) begin() {
	t, tn := p.t, p.t.s.accounts[p.Account]
	p.deletion.Stage = schema.DeletionPurging
	_ = ledger.EachSegment(t, p.Account, 0, func(s *schema.Segment) (bool, error) { // the oldest is archived first
		p.deletion.Archived = s.Archive != ""
		return false, nil
	})
	t.dropBuffers(p.Account)
	delete(t.s.rollups.latest, p.Account)
	p.dropRanges()

	tn.purging, tn.Account, tn.defaults = true, schema.Account{ID: p.Account}, defaults{}
	tn.ledgerSeq, tn.alertSeq, tn.mark, tn.chain, tn.index = 0, 0, schema.LedgerMark{}, nil, nil
	t.s.retain(tn)
	t.changes.account(p.Account)
	t.changes.c.Tokens = true
}

func (p *Purge) dropRanges() {
	for _, r := range p.rules {
		if r.atOnce {
			p.t.delFew(accountRange(r.prefix, p.Account))
		}
	}
}

// follow goes on with the rules, and reports whether it has come to their end.
func (p *Purge) follow() (finished bool) {
	d := p.deletion
	next := max(0, slices.IndexFunc(p.rules, func(r placedRule) bool { return string(r.prefix) == d.Rule }))
	for _, r := range p.rules[next:] {
		d.Rule, p.module = string(r.prefix), r.module
		if r.run != nil && !r.run(p, r.prefix) {
			return false
		}
		d.After = nil
	}
	d.Rule = ""
	return true
}

// leftRows reports whether a command that was under way has added a row behind its rule.
func (p *Purge) leftRows() (left bool) {
	for _, r := range p.rules {
		if r.byAccount && !r.atOnce {
			lower, upper := accountRange(r.prefix, p.Account)
			_ = p.t.Scan(lower, upper, false, func(_, _ []byte) (bool, error) { left = true; return false, nil })
		}
	}
	return left
}

// end leaves the tombstone.
func (p *Purge) end() {
	t, d := p.t, p.deletion
	p.dropRanges()
	delete(t.s.accounts, p.Account)
	// A file of the account's sums may be on its way into the list. To skip its number makes every node delete it.
	t.s.sealedRows++
	d.Stage, d.PurgedAt, d.Scrub, d.SealedRows = schema.DeletionPurged, t.s.now, t.index, t.s.sealedRows
	t.changes.c.Purged, t.changes.c.Tokens = true, true
	t.audit(actionAccountPurge, p.Account, p.Account, d.Document(), nil)
	t.requestScrub()
}

// DeletePurgedSegments deletes this node's files of purged accounts. They stay for now if a long reader, such as a
// backup, holds the directory.
func (m *Machine) DeletePurgedSegments() error {
	var accounts []string
	m.View(func(v *View) {
		for id, d := range v.s.deletions {
			if d.Stage == schema.DeletionPurged {
				accounts = append(accounts, id)
			}
		}
	})
	return m.segments.RemoveAccounts(accounts)
}

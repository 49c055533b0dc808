package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// An account is closed in stages. Only the first can be undone.
//
//	scheduled   DeleteAccount: it stays frozen and whole, and its events are still recorded
//	purging     the first PurgeAccount: no command, event or view finds it any more; its rows go (account_purge.go)
//	purged      the last PurgeAccount: a tombstone is left, which keeps the id from being used again

// The bounds and the default of the time in which a deletion can be undone.
const (
	MinPurgeAfter     = 2 * time.Second
	DefaultPurgeAfter = 30 * 24 * time.Hour
	MaxPurgeAfter     = 3650 * 24 * time.Hour
)

// DeleteAccount schedules the purge of a frozen account. A second one changes nothing.
type DeleteAccount struct {
	ID           string `msgpack:"id"`
	PurgeAfterMS int64  `msgpack:"p"`
}

// UndeleteAccount cancels a deletion whose purge has not begun. The account stays frozen.
type UndeleteAccount struct {
	ID string `msgpack:"id"`
}

// MarkArchiveCleared records that the archive has no files of a purged account any more.
type MarkArchiveCleared struct {
	ID string `msgpack:"id"`
}

func (DeleteAccount) kind() kind      { return kindDeleteAccount }
func (UndeleteAccount) kind() kind    { return kindUndeleteAccount }
func (MarkArchiveCleared) kind() kind { return kindMarkArchiveCleared }

// DeletionJudge is a module that may forbid the deletion of an account.
type DeletionJudge interface {
	// RefusesDeletion returns why an account must stay, or nil.
	RefusesDeletion(account string) *schema.Error
}

const (
	actionAccountDelete   = "account.delete"
	actionAccountUndelete = "account.undelete"
	actionAccountPurge    = "account.purge"
)

func (t *txn) applyDeleteAccount(c DeleteAccount) *schema.Error {
	tn, err := t.account(c.ID)
	if err != nil || t.s.deletions[c.ID] != nil {
		return err
	}
	if c.PurgeAfterMS < MinPurgeAfter.Milliseconds() || c.PurgeAfterMS > MaxPurgeAfter.Milliseconds() {
		return schema.Invalid("purge_after", "The grace period must be between %d seconds and %d days.",
			int(MinPurgeAfter.Seconds()), int(MaxPurgeAfter.Hours()/24))
	}
	for id := range maxModules {
		if judge, ok := t.s.modules[id].(DeletionJudge); ok {
			if err := judge.RefusesDeletion(c.ID); err != nil {
				return err
			}
		}
	}
	if !tn.Frozen {
		return schema.Conflict("Freeze the account %s before you delete it. Freezing stops the account's calls, so you can see whether anything still depends on it.", message.Account(c.ID))
	}
	d := &schema.Deletion{
		Account: c.ID, Stage: schema.DeletionScheduled, DeletedAt: t.s.now, PurgeAt: t.s.now + c.PurgeAfterMS,
	}
	t.putDeletion(d)
	t.audit(actionAccountDelete, c.ID, c.ID, nil, d.Document())
	return nil
}

func (t *txn) applyUndeleteAccount(c UndeleteAccount) *schema.Error {
	if _, err := t.account(c.ID); err != nil {
		return err
	}
	d := t.s.deletions[c.ID]
	if d == nil {
		return nil
	}
	delete(t.s.deletions, c.ID)
	t.del(schema.StringKey(schema.TableDeletion, c.ID))
	t.audit(actionAccountUndelete, c.ID, c.ID, d.Document(), nil)
	return nil
}

func (t *txn) applyMarkArchiveCleared(c MarkArchiveCleared) *schema.Error {
	d := t.s.deletions[c.ID]
	if d == nil || d.Stage != schema.DeletionPurged {
		return schema.Conflict("The data of the account %q has not been purged yet.", c.ID)
	}
	next := *d
	next.ArchiveCleared = true
	t.putDeletion(&next)
	return nil
}

func (t *txn) putDeletion(d *schema.Deletion) {
	t.s.deletions[d.Account] = d
	t.put(schema.StringKey(schema.TableDeletion, d.Account), d)
}

// liveAccount returns an account unless it is missing or being purged.
func (s *state) liveAccount(id string) *accountState {
	if tn := s.accounts[id]; tn != nil && !tn.purging {
		return tn
	}
	return nil
}

// tombstone returns the deletion of an account whose purge has begun, or nil.
func (s *state) tombstone(id string) *schema.Deletion {
	if d := s.deletions[id]; d != nil && d.Stage != schema.DeletionScheduled {
		return d
	}
	return nil
}

// noteLateEvent requests another scrub if an event of a purged account has reached the log, as from the outbox of
// a node that was down.
func (t *txn) noteLateEvent(account string) {
	if d := t.s.deletions[account]; d != nil && d.Stage == schema.DeletionPurged && d.Scrub != t.index {
		next := *d
		next.Scrub = t.index
		t.putDeletion(&next)
		t.requestScrub()
	}
}

// Deletion returns the deletion of an account at any stage, or nil.
func (v *View) Deletion(account string) *schema.Deletion { return v.s.deletions[account] }

// Tombstone returns the deletion of an account whose purge has begun, or nil.
func (v *View) Tombstone(account string) *schema.Deletion { return v.s.tombstone(account) }

// Deletions returns the deletions that match, by account.
func (v *View) Deletions(match func(*schema.Deletion) bool) (all []*schema.Deletion) {
	for d := range maps.Values(v.s.deletions) {
		if match(d) {
			all = append(all, d)
		}
	}
	slices.SortFunc(all, func(a, b *schema.Deletion) int { return cmp.Compare(a.Account, b.Account) })
	return all
}

// ListDeletions lists the deletions by account.
func (m *Machine) ListDeletions(after string, limit int) (items []schema.Deletion, next string, err error) {
	return page(m, []byte{schema.TableDeletion}, after, limit, schema.DecodeItem[schema.Deletion])
}

// deletions reads the deletions. An account that is being purged has lost its own row, and still has others.
func (l *loader) deletions() {
	whole(l, schema.TableDeletion, func(d *schema.Deletion) error {
		l.s.deletions[d.Account] = d
		l.s.sealedRows = max(l.s.sealedRows, d.SealedRows)
		if d.Stage == schema.DeletionPurging {
			tn := newAccountState(schema.Account{ID: d.Account})
			tn.purging = true
			l.s.accounts[d.Account] = tn
		}
		return nil
	})
}

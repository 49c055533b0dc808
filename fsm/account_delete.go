package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"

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

// DeletionStage is how far the closing of an account has come.
type DeletionStage string

// The stages, in order.
const (
	DeletionScheduled DeletionStage = "scheduled"
	DeletionPurging   DeletionStage = "purging"
	DeletionPurged    DeletionStage = "purged"
)

// Deletion records the closing of an account, and is its tombstone in the end. It is replaced, never changed.
type Deletion struct {
	Account   string        `msgpack:"a"`
	Stage     DeletionStage `msgpack:"s"`
	DeletedAt int64         `msgpack:"d"`
	PurgeAt   int64         `msgpack:"p"`
	PurgedAt  int64         `msgpack:"e,omitempty"`

	// While purging: the name of the rule that is next, and the last key that it has seen.
	Rule  string `msgpack:"r,omitempty"`
	After []byte `msgpack:"k,omitempty"`

	Scrub uint64 `msgpack:"x,omitempty"` // the entry that requested the scrub of its bytes; see Scrubs
	// Archived says that an archive is known to have had files of the account, and ArchiveCleared that the
	// leader has deleted all that it found there.
	Archived       bool `msgpack:"h,omitempty"`
	ArchiveCleared bool `msgpack:"c,omitempty"`
	// SealedRows keeps state.sealedRows from falling when the newest file of rows was the account's.
	SealedRows uint64 `msgpack:"n,omitempty"`

	GraceMS int64 `msgpack:"g,omitempty"` // the length of the grace period, once a restore has begun it again
}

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
	RefusesDeletion(account string) *Error
}

const (
	actionAccountDelete   = "account.delete"
	actionAccountUndelete = "account.undelete"
	actionAccountPurge    = "account.purge"
)

type deletionDocument struct {
	PurgeAt string `json:"purge_at"`
}

func (d *Deletion) document() any { return deletionDocument{timestamp(d.PurgeAt)} }

func (t *txn) applyDeleteAccount(c DeleteAccount) *Error {
	tn, err := t.account(c.ID)
	if err != nil || t.s.deletions[c.ID] != nil {
		return err
	}
	if c.PurgeAfterMS < MinPurgeAfter.Milliseconds() || c.PurgeAfterMS > MaxPurgeAfter.Milliseconds() {
		return Invalid("purge_after", "The grace period must be between %d seconds and %d days.",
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
		return conflict("Freeze the account %s before you delete it. Freezing stops the account's calls, so you can see whether anything still depends on it.", message.Account(c.ID))
	}
	d := &Deletion{Account: c.ID, Stage: DeletionScheduled, DeletedAt: t.s.now, PurgeAt: t.s.now + c.PurgeAfterMS}
	t.putDeletion(d)
	t.audit(actionAccountDelete, c.ID, c.ID, nil, d.document())
	return nil
}

func (t *txn) applyUndeleteAccount(c UndeleteAccount) *Error {
	if _, err := t.account(c.ID); err != nil {
		return err
	}
	d := t.s.deletions[c.ID]
	if d == nil {
		return nil
	}
	delete(t.s.deletions, c.ID)
	t.del(stringKey(tableDeletion, c.ID))
	t.audit(actionAccountUndelete, c.ID, c.ID, d.document(), nil)
	return nil
}

func (t *txn) applyMarkArchiveCleared(c MarkArchiveCleared) *Error {
	d := t.s.deletions[c.ID]
	if d == nil || d.Stage != DeletionPurged {
		return conflict("The data of the account %q has not been purged yet.", c.ID)
	}
	next := *d
	next.ArchiveCleared = true
	t.putDeletion(&next)
	return nil
}

func (t *txn) putDeletion(d *Deletion) {
	t.s.deletions[d.Account] = d
	t.put(stringKey(tableDeletion, d.Account), d)
}

// liveAccount returns an account unless it is missing or being purged.
func (s *state) liveAccount(id string) *accountState {
	if tn := s.accounts[id]; tn != nil && !tn.purging {
		return tn
	}
	return nil
}

// tombstone returns the deletion of an account whose purge has begun, or nil.
func (s *state) tombstone(id string) *Deletion {
	if d := s.deletions[id]; d != nil && d.Stage != DeletionScheduled {
		return d
	}
	return nil
}

// Gone says what has become of an account whose purge has begun.
func (d *Deletion) Gone() *message.Text {
	day := time.UnixMilli(d.DeletedAt).UTC().Format(time.DateOnly) // for the former words
	return message.New("The account %[1]q was deleted on %[3]s, and its data cannot be restored.", d.Account, day, message.Time(d.DeletedAt))
}

// noteLateEvent requests another scrub if an event of a purged account has reached the log, as from the outbox of
// a node that was down.
func (t *txn) noteLateEvent(account string) {
	if d := t.s.deletions[account]; d != nil && d.Stage == DeletionPurged && d.Scrub != t.index {
		next := *d
		next.Scrub = t.index
		t.putDeletion(&next)
		t.requestScrub()
	}
}

// Deletion returns the deletion of an account at any stage, or nil.
func (v *View) Deletion(account string) *Deletion { return v.s.deletions[account] }

// Tombstone returns the deletion of an account whose purge has begun, or nil.
func (v *View) Tombstone(account string) *Deletion { return v.s.tombstone(account) }

// Deletions returns the deletions that match, by account.
func (v *View) Deletions(match func(*Deletion) bool) (all []*Deletion) {
	for d := range maps.Values(v.s.deletions) {
		if match(d) {
			all = append(all, d)
		}
	}
	slices.SortFunc(all, func(a, b *Deletion) int { return cmp.Compare(a.Account, b.Account) })
	return all
}

// ListDeletions lists the deletions by account.
func (m *Machine) ListDeletions(after string, limit int) (items []Deletion, next string, err error) {
	return page(m, []byte{tableDeletion}, after, limit, all[Deletion])
}

// deletions reads the deletions. An account that is being purged has lost its own row, and still has others.
func (l *loader) deletions() {
	whole(l, tableDeletion, func(d *Deletion) error {
		l.s.deletions[d.Account] = d
		l.s.sealedRows = max(l.s.sealedRows, d.SealedRows)
		if d.Stage == DeletionPurging {
			tn := newAccountState(Account{ID: d.Account})
			tn.purging = true
			l.s.accounts[d.Account] = tn
		}
		return nil
	})
}

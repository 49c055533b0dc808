package fsm

import (
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// Names returns an account's Names. They have every pseudonym that was applied before the call, or that is in anything
// read from the store afterwards.
func (m *Machine) Names(account string) *ledger.Names {
	var setting *schema.Pseudonyms
	m.View(func(v *View) {
		if a := v.Account(account); a != nil {
			setting = a.Pseudonyms
		}
	})
	n := ledger.NewNames(account, setting, m.getCommitted, m.spellingsOf)
	if setting != nil {
		n.Fail(m.read(func(*store.Store) error { return nil }))
	}
	return n
}

// getCommitted is get without the write buffer. A report reads thousands of names, and each must not end a write buffer.
func (m *Machine) getCommitted(key []byte, into any) (bool, error) {
	m.mu.RLock()
	st, err := m.pinLocked(nil)
	m.mu.RUnlock()
	if err != nil {
		return false, err
	}
	return st.GetAndUnpin(key, into)
}

// names returns an account's Names as of an entry that is not one of events.
func (t *txn) names(tn *accountState) *ledger.Names {
	return ledger.NewNames(tn.ID, tn.Pseudonyms, t.Get, nil)
}

package fsm

import (
	"encoding/json"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// Erased tells a node of an erasure, so that it can take the name out of what it keeps beside the state.
type Erased struct {
	Index   uint64 // of the entry
	Account string
	Subject string // the subject's name
	// Name answers IsValue and Mentions, and nothing else. It is nil if the node has not applied the entry itself, because
	// nothing keeps an erased name.
	Name *Erasure
}

func (x *Erasure) erased(index uint64) Erased {
	name := &Erasure{Subject: x.Subject, Value: x.Value, values: x.values, anyCase: x.anyCase}
	return Erased{Index: index, Account: x.Account, Subject: x.Subject, Name: name}
}

// IsValue reports whether a value of the erasure's subject is the name.
func (x *Erasure) IsValue(value string) bool { return x.isValue(x.Subject, value) }

// ErasuresAfter returns the erasures of all later entries than index, as the audit trail has them.
func (m *Machine) ErasuresAfter(index uint64) (all []Erased, err error) {
	const page = 256
	var latest uint64
	m.View(func(v *View) { latest = v.Scrubs().Requested })
	if latest <= index {
		return nil, nil
	}
	for after := uint64(0); ; {
		entries, next, err := m.ListAudit(AuditFilter{}, after, page)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.Index <= index {
				return all, nil
			}
			if e.Action != schema.ActionErase || e.Outcome() != schema.OutcomeOK {
				continue
			}
			var document erasureDocument
			if err := json.Unmarshal(e.To, &document); err != nil {
				return nil, err
			}
			all = append(all, Erased{Index: e.Index, Account: e.Account, Subject: document.Kind})
		}
		if next == 0 {
			return all, nil
		}
		after = next
	}
}

// StoreApplied lets StoredPseudonym see every entry that was applied before the call.
func (m *Machine) StoreApplied() {
	_ = m.read(func(*store.Store) error { return nil }) // after a failure it sees fewer
}

// StoredPseudonym is Names.Pseudonym without a wait for the latest entries. It returns "" if the store fails.
func (m *Machine) StoredPseudonym(account, subject, value string) string {
	var setting *schema.Pseudonyms
	m.View(func(v *View) {
		if a := v.Account(account); a != nil && a.Pseudonyms.Covers(subject) {
			setting = a.Pseudonyms
		}
	})
	return ledger.NewNames(account, setting, m.getCommitted, nil).Pseudonym(subject, value)
}

package fsm

import "slices"

// NoteRefusal says that a budget has refused a call. Usage usually stops just short of a hard limit, so this is
// how people hear that it is exhausted. It does nothing if they have heard so at this limit.
type NoteRefusal struct {
	Budget BudgetKey `msgpack:"b"`
	Limit  int64     `msgpack:"l"` // that refused the call
}

func (NoteRefusal) kind() kind { return kindNoteRefusal }

// Needs implements Versioned.
func (NoteRefusal) Needs() Version { return Version5 }

func (t *txn) applyNoteRefusal(c NoteRefusal) *Error {
	if c.Budget.Start > satAdd(t.s.now, MaxFuture.Milliseconds()) {
		return nil
	}
	b := t.leasedBudget(c.Budget)
	if b == nil || b.Open || b.Limit != c.Limit || b.reportedExhausted() {
		return nil
	}
	r := t.s.records.get(c.Budget.Assignment)
	if r.terms.RestOf != 0 {
		return nil
	}
	var heard Heard
	if b.Heard != nil {
		heard = *b.Heard
	}
	heard.addLimit(b.Limit)
	b.Heard = &heard
	t.budgetAlert(r, b, EventExhausted, nil)
	t.touch(&b.Budget)
	return nil
}

func (b *Budget) reportedExhausted() bool {
	return b.Heard != nil && slices.Contains(b.Heard.Limits, b.Limit)
}

// RefusalIsNews reports whether c would raise an alert.
func (v *View) RefusalIsNews(c NoteRefusal) bool {
	a := v.AssignmentByNum(c.Budget.Assignment)
	if a == nil || a.RestOf != 0 || v.Version() < Version5 {
		return false
	}
	if tn := v.s.accounts[a.Account]; tn.entities[a.Entity] != nil && tn.isChildKey(tn.entities[a.Entity]) {
		return false
	}
	b := v.Budget(a, c.Budget.Start)
	return !b.reportedExhausted()
}

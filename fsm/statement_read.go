package fsm

import (
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// StatementQuery asks for a draft of a statement. Give Month, or From and To, or nothing: then it
// is the month to be finalized next.
type StatementQuery struct {
	Month    string // 2026-10, in the account's time zone
	From, To int64  // Unix milliseconds, [From, To)
	Layout   *schema.StatementLayout
	// Entity: only lines that are charged to this entity, as an organization's part of the account. It has
	// no opening. Empty: all lines.
	Entity string
	// FinalizeAt is when the draft is to be finalized, in Unix milliseconds. If that would be
	// refused, the error comes before the ledger is read. Zero: it is not to be finalized.
	FinalizeAt int64
	// OpeningBalance lets an account's first statement be finalized although earlier months have usage, which is never invoiced.
	OpeningBalance bool
	// AcceptUnpriced lets the month be finalized although it has calls without a price.
	AcceptUnpriced bool
	// ForExport: it becomes a CSV file and is not stored, so it may have MaxExportRows.
	ForExport bool
}

// CheckLayout refuses a layout that names an unknown type.
func (m *Machine) CheckLayout(y schema.StatementLayout) error {
	var f schema.Faults
	m.mu.RLock()
	defer m.mu.RUnlock()
	(&txn{s: m.s}).checkLayout(&f, "layout", y)
	if err := f.Err(); err != nil {
		return err
	}
	return nil
}

// ListStatements lists an account's finalized statements, latest first. It continues below the id
// after, which is empty at the start.
func (m *Machine) ListStatements(
	account, after string, limit int,
) (items []schema.StatementHead, next string, err error) {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableStatement, account))
	if after != "" {
		from, err := m.monthOf(account, after)
		if err != nil {
			return nil, "", schema.Invalid("after",
				"The cursor is not from this list. Pass the \"next\" value of the previous page.")
		}
		upper = schema.StatementKey(account, from)
	}
	limit = ledger.PageSize(limit)
	err = m.scan(lower, upper, true, func(_, value []byte) (bool, error) {
		if len(items) == limit {
			next = items[limit-1].ID
			return false, nil
		}
		var h schema.StatementHead
		err := schema.DecodeValue(value, &h)
		items = append(items, h)
		return true, err
	})
	if err != nil {
		return nil, "", err
	}
	return items, next, nil
}

// Statement returns a finalized statement by its id, or ErrNotFound.
func (m *Machine) Statement(account, id string) (*schema.Statement, error) {
	s := new(schema.Statement)
	from, err := m.monthOf(account, id)
	if err != nil {
		return nil, schema.NotFound("There is no statement %q. A statement's ID is its month, such as 2026-10.", id)
	}
	ok, err := m.get(schema.StatementKey(account, from), &s.StatementHead)
	if ok && err == nil {
		ok, err = m.get(schema.StatementRowsKey(account, from), &s.StatementRows)
	}
	if err == nil && !ok {
		return nil, schema.NotFound("There is no finalized statement for %s.", message.Month(id))
	}
	return s, err
}

// monthOf returns the beginning of a month in an account's time zone.
func (m *Machine) monthOf(account, month string) (from int64, err error) {
	m.View(func(v *View) { from, _, err = schema.MonthOf(v.Zone(account), month) })
	return from, err
}

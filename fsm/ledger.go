package fsm

import (
	"context"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// ReadLedger calls f with an account's ledger as it is now. Entries are applied meanwhile.
func (m *Machine) ReadLedger(ctx context.Context, account string, f func(*ledger.Reader) error) error {
	defer m.segments.Hold()()
	return m.readHistory(ctx, account, f)
}

// readHistory is ReadLedger without its hold on the segment files.
func (m *Machine) readHistory(ctx context.Context, account string, f func(*ledger.Reader) error) error {
	return m.readSums([]string{account}, func(snap *ledger.Snapshot) error {
		reader, err := ledger.NewReader(ctx, snap, account, &m.lastFound)
		if err != nil {
			return err
		}
		return f(reader)
	})
}

// readSums calls f with a snapshot that has the sums of some accounts; nil: of all.
func (m *Machine) readSums(accounts []string, f func(*ledger.Snapshot) error) (err error) {
	var snap *ledger.Snapshot
	st, err := m.pin(func(s *state) error {
		snap = s.rollups.buffers.Snapshot(m.store.DB, m.segments, accounts)
		return nil
	})
	if err != nil {
		return err
	}
	defer st.Pins.Done()
	defer store.RecoverFatal(&err)
	defer snap.Close()
	return f(snap)
}

// readRows calls f with a reader that has the sums of some accounts, and all other rows.
func (m *Machine) readRows(f func(r *ledger.Rows) error, accounts ...string) error {
	return m.readSums(append([]string{}, accounts...), func(snap *ledger.Snapshot) error {
		return f(snap.Rows(context.Background()))
	})
}

// scanRows is Machine.scan with sealed rows.
func (m *Machine) scanRows(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error {
	return m.readRows(func(r *ledger.Rows) error { return r.Scan(lower, upper, reverse, f) },
		ledger.AccountOfRollup(lower))
}

// ListLedger lists an account's lines by sequence number, newest first unless OldestFirst is set.
// after is exclusive, and 0 at the start. It reads only blocks that the index has under every part
// of the filter. A call reads at most MaxScan lines and takes at most as many steps in the index.
// Sealed lines have bounds of their own. So a page may be short, or empty, and still have a next.
// The filter has names, and the lines are as they are stored; see Names.
func (m *Machine) ListLedger(
	ctx context.Context, account string, f ledger.Filter, after uint64, limit int,
) (items []schema.Line, next uint64, err error) {
	if err := ctx.Err(); err != nil {
		return nil, 0, err
	}
	filters, err := m.StoredFilters(account, f)
	if err != nil {
		return nil, 0, err
	}
	err = m.readHistory(ctx, account, func(h *ledger.Reader) (err error) {
		items, next, err = h.List(filters, after, limit)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return items, next, nil
}

// ListLedgerByTime is ListLedger in the order of the events' times; see ledger.Reader.ListByTime.
func (m *Machine) ListLedgerByTime(
	ctx context.Context, account string, f ledger.Filter, after *ledger.TimeKey, limit int,
) (items []schema.Line, next *ledger.TimeKey, err error) {
	filters, err := m.StoredFilters(account, f)
	if err != nil {
		return nil, nil, err
	}
	err = m.ReadLedger(ctx, account, func(r *ledger.Reader) (err error) {
		items, next, err = r.ListByTime(filters, after, limit)
		return err
	})
	return items, next, err
}

// StoredFilters expands a filter that has people's names into a filter for each form in which lines store the names.
func (m *Machine) StoredFilters(account string, f ledger.Filter) ([]ledger.Filter, error) {
	if f.Member == "" && f.Subject == "" {
		return []ledger.Filter{f}, nil
	}
	names := m.Names(account)
	filters := names.Filters(f)
	return filters, names.Err()
}

// spellingsOf returns the spellings with capitals that history has of a value, given in lower case. hasAny says whether
// any value of the subject has such a spelling.
func (m *Machine) spellingsOf(account, subject, value string) (all []string, hasAny bool) {
	var s *ledger.Spellings
	m.View(func(v *View) { s = &v.s.rollups.spellings })
	read := func(f func(*ledger.Reader) error) error { return m.ReadLedger(context.Background(), account, f) }
	return s.Of(account, subject, value, read)
}

// Unattributed adds up an account's unattributed events of [from, to), oldest first, after a line.
// from and to are Unix milliseconds; 0 means no bound. An event that named several entities counts
// under each of them. Errors: *Error with CodeConflict for a sum beyond int64.
func (m *Machine) Unattributed(
	ctx context.Context, account string, from, to int64, after uint64, omits func(entity string) bool,
) (page *ledger.UnattributedPage, err error) {
	err = m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		page, err = l.Unattributed(from, to, after, omits)
		return err
	})
	return page, err
}

// UnknownNames adds up the events by each name that they had and that is no entity now, most events first. It reads the stored
// sums of the whole days that [from, to) touches, the latest first, within its bounds. from may be 0.
func (m *Machine) UnknownNames(
	ctx context.Context, account string, from, to int64,
) (all []ledger.UnattributedSum, err error) {
	exists := func(entity string) (ok bool) {
		m.View(func(v *View) { ok = v.Entity(account, entity) != nil })
		return ok
	}
	err = m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		all, err = l.UnknownNames(from, to, exists)
		return err
	})
	return all, err
}

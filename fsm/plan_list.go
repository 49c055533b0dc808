package fsm

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// An account's closed periods have an index in the order of closing, from which a vendor catches up on lost webhooks.
// A new row comes after all others, so a reader who pages misses none. The time comes before the log's index, because a
// restore sets that back.

// maxListedPerEntry bounds the older rows that one entry adds to the index.
const maxListedPerEntry = 2_000

// listOlderPeriods adds the rows of replay.PeriodsCloseAtOnce to the index, from a key on, and notes where to go on.
func (t *txn) listOlderPeriods(from []byte) {
	read, next := 0, ""
	for _, account := range sorting.Keys(t.s.accounts) {
		prefix, upper := schema.PrefixRange(schema.AllClosedPeriodsPrefix(account))
		lower := slices.MaxFunc([][]byte{prefix, from}, bytes.Compare)
		if next != "" || bytes.Compare(lower, upper) >= 0 || t.s.accounts[account].purging {
			continue
		}
		var older []CustomerPeriod
		_ = t.Scan(lower, upper, false, func(key, value []byte) (bool, error) { // t has the error
			if read == maxListedPerEntry {
				next = string(key)
				return false, nil
			}
			read++
			row, _, err := schema.DecodeItem[credit.ClosedPeriod](value)
			if row.ClosedAt == 0 {
				entity, _, _ := bytes.Cut(key[len(prefix):], []byte{0})
				older = append(older, CustomerPeriod{string(entity), row})
			}
			return true, err
		})
		for _, p := range older {
			t.put(schema.ClosingOrderKey(account, p.End, 0, p.Position()), p.Entity)
		}
	}
	t.noteProgress(func(s *schema.Settings) { s.UnlistedFrom = next })
}

// CustomerPeriod is a closed period with its customer.
type CustomerPeriod struct {
	Entity string
	credit.ClosedPeriod
}

// checkListsPeriods refuses a list that would lack rows.
func (m *Machine) checkListsPeriods() (refusal *schema.Error) {
	m.View(func(v *View) {
		if v.s.settings.UnlistedFrom != "" {
			refusal = schema.Conflict("Billing periods from before the upgrade are still being indexed. Retry in a minute.")
		}
	})
	return refusal
}

// ListAccountPeriods lists the periods that have closed from a time on, in the order of closing. next is empty at the end.
func (m *Machine) ListAccountPeriods(
	account string, since int64, cursor string, limit int,
) (items []CustomerPeriod, next string, err error) {
	if refusal := m.checkListsPeriods(); refusal != nil {
		return nil, "", refusal
	}
	prefix, upper := schema.PrefixRange(schema.ClosingOrderPrefix(account))
	lower := schema.ClosingOrderKey(account, max(0, since), 0, 0)
	if cursor != "" {
		place, err := hex.DecodeString(cursor)
		if err != nil || len(place) != schema.ClosingOrderBytes {
			return nil, "", schema.Invalid("after",
				"The cursor is not from this list. Pass the \"next\" value of the previous page.")
		}
		lower = slices.Concat(prefix, place)
	}
	err = m.readConsistent(func(r kv.Reader) error {
		return store.Scan(r, lower, upper, false, func(key, value []byte) (bool, error) {
			place := key[len(prefix):]
			if len(items) == ledger.PageSize(limit) {
				next = hex.EncodeToString(place)
				return false, nil
			}
			var p CustomerPeriod
			if err := schema.DecodeValue(value, &p.Entity); err != nil {
				return false, err
			}
			position := binary.BigEndian.Uint64(place[schema.ClosingOrderBytes-8:])
			_, err := store.Get(r, schema.ClosedPeriodKey(account, p.Entity, position), &p.ClosedPeriod)
			p.ClosedAt = int64(binary.BigEndian.Uint64(place))
			items = append(items, p)
			return true, err
		})
	})
	return items, next, err
}

package fsm

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
)

// An account's closed periods have an index in the order of closing, from which a vendor catches up on lost webhooks.
// A new row comes after all others, so a reader who pages misses none. The time comes before the log's index, because a
// restore sets that back.

// maxListedPerEntry bounds the older rows that one entry adds to the index.
const maxListedPerEntry = 2_000

// closingOrderBytes is the length of a key of the index after its prefix.
const closingOrderBytes = 3 * 8

// closingOrderPrefix is among the books of credits. No assignment's id is empty.
func closingOrderPrefix(account string) []byte {
	return append(accountPrefix(tableCreditHistory, account), 0)
}

func closingOrderKey(account string, at int64, index, position uint64) []byte {
	key := binary.BigEndian.AppendUint64(closingOrderPrefix(account), uint64(at))
	key = binary.BigEndian.AppendUint64(key, index)
	return binary.BigEndian.AppendUint64(key, position)
}

// listOlderPeriods adds the rows of replay.PeriodsCloseAtOnce to the index, from a key on, and notes where to go on.
func (t *txn) listOlderPeriods(from []byte) {
	read, next := 0, ""
	for _, account := range slices.Sorted(maps.Keys(t.s.accounts)) {
		prefix, upper := prefixRange(allClosedPeriodsPrefix(account))
		lower := slices.MaxFunc([][]byte{prefix, from}, bytes.Compare)
		if next != "" || bytes.Compare(lower, upper) >= 0 || t.s.accounts[account].purging {
			continue
		}
		var older []CustomerPeriod
		_ = t.scan(lower, upper, false, func(key, value []byte) (bool, error) { // t has the error
			if read == maxListedPerEntry {
				next = string(key)
				return false, nil
			}
			read++
			row, _, err := all[ClosedPeriod](value)
			if row.ClosedAt == 0 {
				entity, _, _ := bytes.Cut(key[len(prefix):], []byte{0})
				older = append(older, CustomerPeriod{string(entity), row})
			}
			return true, err
		})
		for _, p := range older {
			t.put(closingOrderKey(account, p.End, 0, p.Position()), p.Entity)
		}
	}
	t.noteProgress(func(s *Settings) { s.UnlistedFrom = next })
}

// CustomerPeriod is a closed period with its customer.
type CustomerPeriod struct {
	Entity string
	ClosedPeriod
}

// checkListsPeriods refuses a list that would lack rows.
func (m *Machine) checkListsPeriods() (refusal *Error) {
	m.View(func(v *View) {
		if v.s.settings.UnlistedFrom != "" {
			refusal = conflict("Billing periods from before the upgrade are still being indexed. Retry in a minute.")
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
	prefix, upper := prefixRange(closingOrderPrefix(account))
	lower := closingOrderKey(account, max(0, since), 0, 0)
	if cursor != "" {
		place, err := hex.DecodeString(cursor)
		if err != nil || len(place) != closingOrderBytes {
			return nil, "", Invalid("after",
				"The cursor is not from this list. Pass the \"next\" value of the previous page.")
		}
		lower = slices.Concat(prefix, place)
	}
	err = m.readConsistent(func(r kv.Reader) error {
		return scan(r, lower, upper, false, func(key, value []byte) (bool, error) {
			place := key[len(prefix):]
			if len(items) == pageSize(limit) {
				next = hex.EncodeToString(place)
				return false, nil
			}
			var p CustomerPeriod
			if err := DecodeValue(value, &p.Entity); err != nil {
				return false, err
			}
			position := binary.BigEndian.Uint64(place[closingOrderBytes-8:])
			_, err := getFrom(r, closedPeriodKey(account, p.Entity, position), &p.ClosedPeriod)
			p.ClosedAt = int64(binary.BigEndian.Uint64(place))
			items = append(items, p)
			return true, err
		})
	})
	return items, next, err
}

package verify

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// settledBefore reports whether a ledger line was written before an entity or an assignment was created. at and index
// are the time and the log index of the creation; an index of 0 means unknown. Log indexes decide if the two times are
// equal, or if the log's clock was ever set back and the index is known.
func (v *verifier) settledBefore(l *schema.Line, at int64, index uint64) bool {
	if l.Settled == at || len(v.resets) > 0 && index != 0 {
		return l.Index <= index
	}
	return l.Settled < at
}

// auditIndex returns the log index of the command that created target, or 0 if the audit trail has no such entry.
func (v *verifier) auditIndex(action, target string, at int64) (index uint64, err error) {
	e, err := v.auditEntry(action, target, at)
	return e.Index, err
}

// auditEntry returns the account's first audit entry that created target at the given time with the given action. An
// empty action matches every action. The result is the zero entry if no entry matches.
func (v *verifier) auditEntry(action, target string, at int64) (found schema.AuditEntry, err error) {
	end := uint64(1)
	err = v.Scan(schema.AuditKey(0), []byte{schema.TableAudit + 1}, true, func(_, value []byte) (bool, error) {
		var e schema.AuditEntry
		err := schema.DecodeValue(value, &e)
		end = e.Seq + 1
		return false, err
	})
	bounds := slices.Concat([]uint64{1}, v.resets, []uint64{end})
	for i := 1; i < len(bounds) && found.Seq == 0 && err == nil; i++ {
		var low uint64
		if low, err = v.auditAt(at, bounds[i-1], bounds[i]); err != nil || low >= bounds[i] {
			continue
		}
		err = v.Scan(schema.AuditKey(low), schema.AuditKey(bounds[i]), false, func(_, value []byte) (bool, error) {
			var e schema.AuditEntry
			if schema.DecodeValue(value, &e) != nil || e.At > at {
				return false, nil
			}
			if e.At == at && (action == "" || e.Action == action) && e.Target == target && e.Account == v.account && e.From == nil {
				found = e
				return false, nil
			}
			return true, v.step()
		})
	}
	return found, err
}

// auditAt returns the number of the first audit entry in [low, high) whose time is not before the given time, or high
// if there is no such entry. The search is binary, so the log's clock must not have been set back within the range.
func (v *verifier) auditAt(at int64, low, high uint64) (seq uint64, err error) {
	for err == nil && low < high {
		middle := low + (high-low)/2
		var e schema.AuditEntry
		if _, err = v.Get(schema.AuditKey(middle), &e); e.At < at {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, err
}

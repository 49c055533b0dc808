package costreport

import (
	"errors"
	"fmt"
	"math"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Entry books a manual entry, or its reversal: one line, or two that move spend. The module keeps only the ids, in order.
type Entry struct {
	Name     Name             `msgpack:"n"`
	Reverses bool             `msgpack:"r,omitempty"`
	Lines    []schema.Booking `msgpack:"l"`
	Audit    EntryDocument    `msgpack:"d"`
}

// EntryDocument is what the audit trail keeps of an entry. Members are ids.
type EntryDocument struct {
	Entity     string `msgpack:"e" json:"entity"`
	Member     string `msgpack:"m" json:"member_id,omitempty"`
	FromEntity string `msgpack:"f" json:"from_entity,omitempty"`
	FromMember string `msgpack:"g" json:"from_member_id,omitempty"`
	Provider   string `msgpack:"p" json:"provider"`
	Date       string `msgpack:"d" json:"date"`
	Total      string `msgpack:"t" json:"total"`
	Reason     string `msgpack:"r" json:"reason"`
}

// lineKey is the schema.Booking.Key of a line of an entry, or of its reversal.
func lineKey(id string, reverses bool, line int) string {
	if reverses {
		return fmt.Sprintf("reversal~%s~%d", id, line+1)
	}
	return fmt.Sprintf("entry~%s~%d", id, line+1)
}

func (x *Entry) plan(v fsm.ModuleView) fsm.Plan {
	account, id := x.Name.Account, x.Name.ID
	for i := range x.Lines {
		x.Lines[i].Key = lineKey(id, x.Reverses, i)
	}
	return fsm.Plan{Account: account, Bookings: x.Lines, Do: func(t *fsm.Txn) {
		if x.Reverses {
			t.Audit("manual_entry.reverse", account, id, nil, x.Audit)
			return
		}
		newestFirst := fmt.Sprintf("%020d", math.MaxUint64-v.Index())
		t.Put(Name{account, newestFirst}.key(rowEntry), id)
		t.Audit("manual_entry.create", account, id, nil, x.Audit)
	}}
}

// EntryIDs lists an account's entries, newest first. Retention may have dropped their lines.
func EntryIDs(m *fsm.Machine, account, after string, limit int) (ids []string, next string, err error) {
	return fsm.ListModule[string](m, ID, Name{Account: account}.key(rowEntry), after, limit, nil)
}

// EntryLines returns the lines of an entry, or of its reversal. There are none if it was not made.
func EntryLines(m *fsm.Machine, n Name, reversal bool) (lines []*schema.Line, _ error) {
	for {
		l, err := m.Correction(n.Account, lineKey(n.ID, reversal, len(lines)))
		if errors.Is(err, schema.ErrNotFound) {
			return lines, nil
		}
		if err != nil || l.Kind != schema.KindManual {
			return lines, err
		}
		lines = append(lines, &l)
	}
}

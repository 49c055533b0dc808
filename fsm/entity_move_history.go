package fsm

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// Move is a change of an entity's parent.
type Move struct {
	Seq      uint64 // of its audit entry
	At       int64  // Unix milliseconds
	Entity   string
	From, To string // the parents
}

// entriesPerTimeCheck is how many audit entries a MoveIndex passes over before it decodes one for its time.
const entriesPerTimeCheck = 256

// MoveIndex finds the moves of entities in the audit trail, which has those of every release. It reads each entry once,
// and goes back only as far as it was asked. It is safe for concurrent use.
//
// Invariant: byAccount has every move in the entries [oldest, newest], and no entry before those is later than since.
type MoveIndex struct {
	m    *Machine
	turn chan struct{} // holds one while the fields below are in use

	oldest, newest uint64 // 0: no entry has been read
	since          int64
	byAccount      map[string][]Move // in no order
}

// NewMoveIndex returns an index of a machine's audit trail. It reads nothing yet.
func NewMoveIndex(m *Machine) *MoveIndex {
	return &MoveIndex{m: m, turn: make(chan struct{}, 1), since: math.MaxInt64, byAccount: map[string][]Move{}}
}

// Since returns an account's moves at or after a time, the oldest first. Errors: the context's, the store's, and a
// *segment.UnavailableError.
func (x *MoveIndex) Since(ctx context.Context, account string, since int64) (moves []Move, err error) {
	select {
	case x.turn <- struct{}{}:
		defer func() { <-x.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := cmp.Or(x.readOlder(ctx, since), x.readNewer(ctx)); err != nil {
		return nil, err
	}
	names := x.m.Names(account)
	for _, move := range x.byAccount[account] {
		if move.At >= since {
			move.From, move.To = names.Name(schema.SubjectText, move.From), names.Name(schema.SubjectText, move.To) // an id may be an address
			moves = append(moves, move)
		}
	}
	slices.SortFunc(moves, func(a, b Move) int { return cmp.Compare(a.Seq, b.Seq) })
	return moves, names.Err()
}

func (x *MoveIndex) readNewer(ctx context.Context) error {
	lower, upper := auditRange([]byte{schema.TableAudit}, x.newest, true)
	return x.m.scanRows(lower, upper, false, func(key, value []byte) (bool, error) {
		err := cmp.Or(ctx.Err(), x.add(key, value))
		return err == nil, err
	})
}

func (x *MoveIndex) readOlder(ctx context.Context, since int64) error {
	if since >= x.since {
		return nil
	}
	inOrder, reached := x.m.timeNeverReset(), int64(math.MinInt64)
	lower, upper := auditRange([]byte{schema.TableAudit}, x.oldest, false)
	err := x.m.scanRows(lower, upper, true, func(key, value []byte) (bool, error) {
		if err := cmp.Or(ctx.Err(), x.add(key, value)); err != nil {
			return false, err
		}
		if !inOrder || x.oldest%entriesPerTimeCheck != 0 {
			return true, nil
		}
		var e schema.AuditEntry
		if err := schema.DecodeValue(value, &e); err != nil || e.At >= since {
			return err == nil, err
		}
		reached = since
		return false, nil
	})
	if err == nil {
		x.since = reached
	}
	return err
}

// add takes in the entry before oldest, or the one after newest.
func (x *MoveIndex) add(key, value []byte) error {
	seq := binary.BigEndian.Uint64(key[1:])
	if bytes.Contains(value, []byte(schema.ActionEntityMove)) { // most entries need not be decoded
		var stored schema.AuditEntry
		if err := schema.DecodeValue(value, &stored); err != nil {
			return err
		}
		if e := stored.InCurrentFormat(); e.Action == schema.ActionEntityMove && e.Outcome() == schema.OutcomeOK {
			var from, to schema.EntityDocument
			if err := cmp.Or(json.Unmarshal(e.From, &from), json.Unmarshal(e.To, &to)); err != nil {
				return err
			}
			x.byAccount[e.Account] = append(x.byAccount[e.Account], Move{seq, e.At, e.Target, from.Parent, to.Parent})
		}
	}
	x.oldest, x.newest = min(cmp.Or(x.oldest, seq), seq), max(x.newest, seq)
	return nil
}

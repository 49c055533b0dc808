package fsm

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Applying an entry reads no segment: a replica may lack the file, and must not wait for it. So the node that
// proposes a command looks up what the command needs of sealed lines, and sends that along. If more lines
// have left the store by the time it is applied, the command is rejected, and the node looks again.

const numberSealed = "sealed_through"

func staleHistory(tn *accountState) *schema.Error {
	err := schema.Conflict("Old ledger lines were being archived during the request, so nothing was changed. Retry it.")
	err.Numbers = map[string]int64{numberSealed: int64(tn.mark.Sealed)}
	return err
}

// IsStaleHistory reports whether a command was rejected only because it lacks sealed lines. It can succeed after
// another call of WithHistory.
func IsStaleHistory(err error) bool {
	e, ok := errors.AsType[*schema.Error](err)
	return ok && e.Numbers[numberSealed] != 0
}

// WithHistory returns a command with what it needs of sealed lines. Most commands need nothing.
func (m *Machine) WithHistory(ctx context.Context, body Body) (_ Body, err error) {
	switch c := body.(type) {
	case Correct:
		c.History, err = m.historyToCorrect(ctx, c.Account, c.Items)
		return c, err
	case ReplaceStandIns:
		c.History, err = m.historyToCorrect(ctx, c.Account, c.Items, c.Lines...)
		return c, err
	case MarkExported:
		c.History, err = m.collect(ctx, c.Account, func(r *lineRecorder) error {
			_, err := r.Line(c.Through, new(schema.Line))
			return err
		})
		return c, err
	case ApplyDefaults:
		if c.History == nil { // otherwise it comes from Backfill
			sums := m.backfillsDue(c.Account, c.Spenders[:min(len(c.Spenders), MaxSpenders)], schema.BackfillDue)
			c.History, err = m.historyFor(ctx, c.Account, sums, c.Called)
		}
		return c, err
	case PutAssignments:
		c.History, err = m.historyFor(ctx, c.Account, m.backfillsOf(&c), false)
		return c, err
	}
	return body, nil
}

// historyToCorrect gathers the events of some corrections, and some further lines.
func (m *Machine) historyToCorrect(
	ctx context.Context, account string, items []Correction, lines ...uint64,
) (*schema.SealedLines, error) {
	return m.collect(ctx, account, func(r *lineRecorder) error {
		for _, x := range items[:min(len(items), schema.MaxBulk)] {
			if _, err := correctedEventOf(r, account, x.Event, x.Seq); err != nil {
				return err
			}
		}
		_, err := linesLeft(r, r.Mark(), lines[:min(len(lines), schema.MaxBulk)])
		return err
	})
}

// collect returns the History that read gathers, or nil if no line of the account is sealed.
func (m *Machine) collect(
	ctx context.Context, account string, read func(*lineRecorder) error,
) (out *schema.SealedLines, err error) {
	err = m.readHistory(ctx, account, func(h *ledger.Reader) error {
		if h.Mark().Sealed == 0 {
			return nil
		}
		out = &schema.SealedLines{Through: h.Mark().Sealed}
		return read(&lineRecorder{Reader: h, into: out})
	})
	return out, err
}

// lineSource finds the lines of one account.
type lineSource interface {
	schema.RowReader
	Line(seq uint64, into *schema.Line) (bool, error)
	EventLine(id string) (uint64, error)
}

// lineRecorder is a lineSource that copies the sealed lines which are read into a History.
type lineRecorder struct {
	*ledger.Reader
	into   *schema.SealedLines
	packer schema.EventPacker
}

func (r *lineRecorder) Line(seq uint64, into *schema.Line) (bool, error) {
	ok, err := r.Reader.Line(seq, into)
	if ok && seq <= r.Mark().Sealed {
		r.into.Lines = append(r.into.Lines, schema.AppendLedgerLine(nil, &r.packer, into))
	}
	return ok, err
}

// entryLines is the lineSource of an entry: the store, and what its command carries. Its errors are a *Error,
// which rejects the command, or the failure of the store.
type entryLines struct {
	schema.RowReader
	tn       *accountState
	carried  map[uint64]*schema.Line
	events   map[string]uint64 // the carried lines of events, by ID
	searched uint64            // History.Through
}

func (t *txn) linesOf(tn *accountState, h *schema.SealedLines) *entryLines {
	e := &entryLines{RowReader: t, tn: tn, carried: map[uint64]*schema.Line{}, events: map[string]uint64{}}
	if h == nil {
		return e
	}
	e.searched = h.Through
	for _, value := range h.Lines {
		if l := new(schema.Line); schema.DecodeValue(value, l) == nil && l.Event.Account == tn.ID {
			if e.carried[l.Seq] = l; l.Kind == schema.KindUsage {
				e.events[l.Event.ID] = l.Seq
			}
		}
	}
	return e
}

func (e *entryLines) Line(seq uint64, into *schema.Line) (bool, error) {
	if seq <= e.tn.mark.Dropped || seq > e.tn.mark.Evicted {
		return e.Get(schema.LedgerKey(e.tn.ID, seq), into)
	}
	l := e.carried[seq]
	if l == nil {
		return false, staleHistory(e.tn)
	}
	*into = *l
	return true, nil
}

func (e *entryLines) EventLine(id string) (uint64, error) {
	var known schema.EventRow
	switch _, err := e.Get(schema.EventKey(e.tn.ID, id), &known); {
	case err != nil || known.Seq != 0 || e.tn.mark.Forgotten <= e.tn.mark.Dropped:
		return known.Seq, err
	case e.events[id] == 0 && e.searched < e.tn.mark.Forgotten:
		return 0, staleHistory(e.tn)
	}
	return e.events[id], nil
}

// rejection returns the rejection that an error of entryLines is, or nil if the whole Apply call fails.
func rejection(err error) *schema.Error {
	e, _ := errors.AsType[*schema.Error](err)
	return e
}

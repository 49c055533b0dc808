package fsm

import (
	"errors"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a call without a price counts as $0, and a finalized statement never changes. So a draft counts such
// calls, and finalizing them takes a choice. A call that a policy's allow_unpriced has admitted takes none.

// UnpricedCall is a call of which a statement lacks the cost.
type UnpricedCall struct {
	// Chain lists the entities that the call is charged to.
	Chain []string
	// Models lists the call's models that had no price.
	Models []string
	// IsAllowed is true if the call is under a policy with allow_unpriced.
	IsAllowed bool
}

// EachUnpricedCall visits the calls of a statement that were charged nothing for lack of a price, and had not been
// given a cost by the statement's last line.
func (m *Machine) EachUnpricedCall(r *ledger.Reader, head *schema.StatementHead, visit func(UnpricedCall)) error {
	search := unpricedSearch{
		m: m, reader: r, last: head.Through, repricer: m.Repricer(), lacksCost: map[ledger.StandInGroup]bool{},
	}
	each := func(f ledger.Filter, after uint64) error {
		f.Entity = head.Entity
		f.Unpriced = true
		f.OldestFirst = true
		f.SkipWrittenOff = true
		return search.each(&f, after, visit)
	}
	if err := each(ledger.Filter{From: head.From, To: head.To}, 0); err != nil || head.Previous == "" {
		return err
	}
	return each(ledger.Filter{To: head.From}, head.After) // calls that arrived after their month was finalized
}

// unpricedSearch finds the unpriced calls of one statement.
type unpricedSearch struct {
	m        *Machine
	reader   *ledger.Reader
	last     uint64 // the statement's last line
	repricer *Repricer
	// lacksCost has the groups of which an uncorrected line lacks its cost. Their other lines need not be priced again.
	lacksCost map[ledger.StandInGroup]bool
}

// each visits the unpriced calls among the lines that pass a filter and come after a line.
func (s *unpricedSearch) each(f *ledger.Filter, after uint64, visit func(UnpricedCall)) error {
	for {
		lines, next, err := s.reader.Page(f, after, ledger.MaxPage)
		for i := 0; i < len(lines) && err == nil; i++ {
			err = s.visitIfUnpriced(&lines[i], visit)
		}
		if err != nil || next == 0 {
			return err
		}
		after = next
	}
}

func (s *unpricedSearch) visitIfUnpriced(l *schema.Line, visit func(UnpricedCall)) error {
	group, hadNoPrice := unpricedGroup(l)
	if !hadNoPrice || l.Seq > s.last {
		return nil
	}
	if lacksCost, err := s.stillLacksCost(l, group); err != nil || !lacksCost {
		return err
	}
	// A line that waits for its price was under no allow_unpriced when it was written, whatever the policies say now.
	waits, err := s.reader.Get(group.Key(l.Seq), new(string))
	if err != nil {
		return err
	}
	call := UnpricedCall{Chain: l.Event.Chain}
	if !waits {
		s.m.View(func(v *View) { call.IsAllowed = v.s.allowsUnpriced(&l.Event) })
	}
	for _, part := range partsWithoutCost(&l.Event) {
		call.Models = append(call.Models, part.Model)
	}
	visit(call)
	return nil
}

// stillLacksCost reports whether a line that had no price still has none, or has not been repriced since it got one.
// A model whose price is zero leaves nothing to reprice.
func (s *unpricedSearch) stillLacksCost(l *schema.Line, group ledger.StandInGroup) (bool, error) {
	was := newCorrectedEvent()
	was.line = *l
	lines := linesThrough{lineSource: s.reader, last: s.last}
	if err := was.countLines(&lines, group.Account); err != nil {
		return false, err
	}
	isCostUncorrected := was.costSetBy == ""
	switch {
	case was.void, was.hasManualCost():
		return false, nil
	case isCostUncorrected && s.lacksCost[group]:
		return true, nil
	case !isCostUncorrected && len(was.parts) == 0: // it was repriced
		return false, nil
	case lines.hasLater: // it got its cost after the statement was finalized
		return true, nil
	}
	r, err := s.repricer.Line(group.Account, l.Event.ID, l.Seq, 0)
	switch {
	case errors.Is(err, schema.ErrConflict): // the price makes it too costly for a line
		return true, nil
	case err != nil:
		return false, err
	case !isCostUncorrected: // one part may have been repriced, and another not
		return r.lacksCost(was), nil
	}
	s.lacksCost[group] = r.lacksCost(was) || r.Changes
	return s.lacksCost[group], nil
}

// linesThrough is a lineSource that ends at a line.
type linesThrough struct {
	lineSource
	last uint64
	// hasLater is true once a line after the last one has been asked for.
	hasLater bool
}

func (l *linesThrough) Line(seq uint64, into *schema.Line) (bool, error) {
	if seq > l.last {
		l.hasLater = true
		return false, nil
	}
	return l.lineSource.Line(seq, into)
}

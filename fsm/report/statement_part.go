package report

import (
	"cmp"
	"context"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// StatementPart returns an entity's part of a final statement. If the statement does not keep it, reading is called
// first, and the part is added up from the statement's lines. Errors: those of reading and of DraftStatement, and
// CodeConflict if some of those lines are gone.
func StatementPart(
	ctx context.Context, m *fsm.Machine, whole *schema.Statement, entity string, reading func() error,
) (*schema.Statement, error) {
	if i := slices.IndexFunc(whole.Parts, func(p schema.StatementPart) bool { return p.Entity == entity }); i >= 0 {
		return partOf(whole, &whole.Parts[i])
	}
	if err := reading(); err != nil {
		return nil, err
	}
	sum := recomputeRows(whole)
	sum.keepParts([]string{entity})
	if err := m.ReadLedger(ctx, whole.Account, sum.read); err != nil {
		return nil, err
	}
	if sum.lines.Count != whole.Lines.Count {
		return nil, conflict("The statement for %s cannot be shown for %s alone, because the ledger no longer has all of that month's calls. They passed the retention period or were lost. Open the whole statement instead.", message.Month(whole.ID), message.Entity(entity))
	}
	part, err := sum.part(entity)
	if err != nil {
		return nil, err
	}
	if part.Unpriced, err = unpricedOfPart(ctx, m, whole, entity); err != nil {
		return nil, err
	}
	nameAsIn(whole, &part)
	return partOf(whole, &part)
}

// keepParts has the sum also add up the parts of some entities, in the same pass.
func (s *StatementSum) keepParts(entities []string) {
	s.parts = make(map[string]*StatementSum, len(entities))
	terms := s.head
	terms.Payable = nil // the parts share the markups
	for _, id := range entities {
		s.parts[id] = newStatementSum(terms, s.under, s.centers)
		s.parts[id].markups = s.markups
	}
}

// addToParts adds a line, or a subtotal of so many lines, to the part of each entity that it is charged to.
func (s *StatementSum) addToParts(l *schema.Line, lines int64, late bool) {
	if len(s.parts) == 0 || s.opens(&l.Event) {
		return
	}
	for _, id := range l.Event.Chain {
		p := s.parts[id]
		if p == nil || p.tooLarge != nil {
			continue
		}
		if p.lines.Count += uint64(lines); late {
			p.lines.Late += uint64(lines)
		}
		p.addAmounts(l, lines)
	}
}

// part returns what has been added up for one of the entities of keepParts.
func (s *StatementSum) part(entity string) (schema.StatementPart, error) {
	p := s.parts[entity]
	out, err := p.finish(nil)
	if err != nil {
		return schema.StatementPart{}, err
	}
	return schema.StatementPart{
		Entity: entity, Lines: p.lines.Count, Late: p.lines.Late, Usage: out.Usage, Adjustments: out.Adjustments,
	}, nil
}

// draftParts returns the parts that a new statement keeps. It leaves out those that cannot be stated.
func draftParts(
	m *fsm.Machine, sum *StatementSum, whole *schema.Statement, entities []string,
	unpriced map[string]*schema.UnpricedCalls,
) ([]schema.StatementPart, error) {
	var parts []schema.StatementPart
	for _, id := range entities {
		if part, err := sum.part(id); err == nil {
			part.Unpriced = unpriced[id]
			parts = append(parts, part)
		}
	}
	m.View(func(v *fsm.View) {
		for i := range parts {
			if e := v.Entity(whole.Account, parts[i].Entity); e != nil {
				parts[i].Name = e.Name
			}
			nameRows(v, whole.Account, parts[i].Usage, parts[i].Adjustments)
		}
	})
	return fsm.FitParts(parts)
}

// nameAsIn gives a part the names that its statement has, because entities may have been renamed since.
func nameAsIn(whole *schema.Statement, part *schema.StatementPart) {
	names := map[string]string{}
	for _, r := range slices.Concat(whole.Usage, whole.Adjustments) {
		names[r.Entity] = r.Name
	}
	part.Name = names[part.Entity]
	for _, rows := range [][]schema.StatementRow{part.Usage, part.Adjustments} {
		for i := range rows {
			rows[i].Name = names[rows[i].Entity]
		}
	}
}

// partOf makes a statement of a part. It has no opening. Its first and last line and its hash are those of the whole
// statement, because segments' subtotals do not tell a part's.
func partOf(whole *schema.Statement, part *schema.StatementPart) (*schema.Statement, error) {
	out := &schema.Statement{StatementHead: whole.StatementHead}
	out.Usage, out.Adjustments, out.Centers = part.Usage, part.Adjustments, whole.Centers
	out.Lines.Count, out.Lines.Late = part.Lines, part.Late
	out.Unpriced = part.Unpriced
	address(&out.StatementHead, part.Entity, part.Name, whole.Buyers)
	if out.Invoice.Number != "" { // no two invoices have the same number
		out.Invoice.Number += "-" + part.Entity
	}
	var err error
	if out.Totals, err = totalsOf(&ledger.Sum{}, sumOfRows(part.Usage), sumOfRows(part.Adjustments)); err != nil {
		return nil, err
	}
	for i := range out.Totals {
		t := &out.Totals[i]
		if j := slices.IndexFunc(whole.Totals,
			func(w schema.StatementTotal) bool { return w.Capability == t.Capability }); j >= 0 {
			t.Unit, t.Decimals = whole.Totals[j].Unit, whole.Totals[j].Decimals
		}
	}
	return out, out.ComputePayable()
}

// address makes a head that of an entity's part.
func address(h *schema.StatementHead, entity, name string, buyers schema.Buyers) {
	h.Entity, h.EntityName = entity, cmp.Or(name, entity)
	if buyer, ok := buyers.Of(entity); ok {
		h.Invoice.Buyer = buyer
	}
}

func sumOfRows(rows []schema.StatementRow) *ledger.Sum {
	sum := new(ledger.Sum)
	for i := range rows {
		sum.Add(&schema.Event{Usage: rows[i].Usage}, 0)
	}
	return sum
}

// checkParts compares the parts that a statement keeps with what its lines give.
func (s *StatementSum) checkParts(differs func(string, ...any), stored []schema.StatementPart) {
	for i := range stored {
		want := &stored[i]
		got, err := s.part(want.Entity)
		if err != nil {
			differs("the part of %q: %v", want.Entity, err)
			continue
		}
		if got.Lines != want.Lines || got.Late != want.Late {
			differs("the part of %q has %d lines, %d late, and the ledger gives %d, %d late", want.Entity, want.Lines, want.Late, got.Lines, got.Late)
		}
		compareLists(differs, "usage of "+want.Entity, got.Usage, want.Usage)
		compareLists(differs, "adjustments of "+want.Entity, got.Adjustments, want.Adjustments)
	}
}

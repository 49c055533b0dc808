package report

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/verify"
)

// Books is a running node's fsm.Machine, or the fsm.OfflineState of one that is stopped.
type Books interface {
	VerifyLedger(ctx context.Context, account string, o verify.Options) (*verify.Report, error)
}

// Verify recomputes from an account's lines everything that is derived from them. Package fsm compares its own rows,
// and each finalized statement is added up again here. step is that of verify.Options, and may be nil.
func Verify(ctx context.Context, b Books, account string, step func(done, total uint64) error) (*verify.Report, error) {
	recompute := func(s *schema.Statement) verify.StatementCheck { return RecomputeStatement(s) }
	return b.VerifyLedger(ctx, account, verify.Options{Progress: step, Recompute: recompute})
}

// Check compares the sum with the statement that RecomputeStatement was called with, and with the
// one before that, which is nil for the first. It returns the differences as short texts.
func (s *StatementSum) Check(stored *schema.Statement, previous *schema.StatementHead) []string {
	var opening []schema.StatementTotal
	var wrong []string
	differs := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	if previous != nil {
		opening = previous.Totals
		if previous.ID != stored.Previous || previous.To != stored.From || previous.Through != stored.After {
			differs("it does not follow statement %s", previous.ID)
		}
	} else if stored.Previous != "" {
		differs("statement %s, which it follows, is missing", stored.Previous)
	}
	got, err := s.finish(opening)
	if err != nil {
		return append(wrong, err.Error())
	}
	if a, b := got.Lines, stored.Lines; a.Count != b.Count || a.First != b.First || a.Last != b.Last || a.Late != b.Late {
		differs("it has lines %d to %d, %d of them, %d late, and the ledger gives %d to %d, %d of them, %d late",
			b.First, b.Last, b.Count, b.Late, a.First, a.Last, a.Count, a.Late)
	}
	if got.Lines.Hash != stored.Lines.Hash {
		differs("the hash of its lines is %x, and the ledger gives %x", stored.Lines.Hash, got.Lines.Hash)
	}
	compareLists(differs, "usage", got.Usage, stored.Usage)
	compareLists(differs, "adjustments", got.Adjustments, stored.Adjustments)
	compareTotals(differs, got.Totals, stored.Totals)
	s.checkParts(differs, stored.Parts)
	if a, b := payableText(got.Payable), payableText(stored.Payable); a != b {
		differs("it bills %s, and the ledger gives %s", b, a)
	}
	return wrong
}

func compareLists(differs func(string, ...any), list string, got, stored []schema.StatementRow) {
	if len(got) != len(stored) {
		differs("it has %d rows of %s, and the ledger gives %d", len(stored), list, len(got))
		return
	}
	for i := range got {
		a, b := &got[i], &stored[i]
		if compareRows(*a, *b) != 0 || a.Lines != b.Lines || a.Events != b.Events || !slices.Equal(a.Usage, b.Usage) {
			differs("%s[%d] says %+v, and the ledger gives %+v", list, i, *b, *a)
			return
		}
	}
}

func compareTotals(differs func(string, ...any), got, stored []schema.StatementTotal) {
	if len(got) != len(stored) {
		differs("it has totals of %d metrics, and the ledger gives %d", len(stored), len(got))
		return
	}
	for i := range got {
		a, b := got[i], stored[i]
		a.Unit, a.Decimals = b.Unit, b.Decimals // the lines do not have them
		if a != b {
			differs("its totals of %s are %+v, and the ledger gives %+v", b.Capability, b, a)
		}
	}
}

// payableText returns the sums as text, to be compared.
func payableText(p *schema.Payable) string {
	if p == nil {
		return "nothing"
	}
	return fmt.Sprintf("markup %d, lines %d, rounding %d, net %d, tax %d, due %d", p.Markup, p.Lines, p.Rounding, p.Net, p.Tax, p.Due)
}

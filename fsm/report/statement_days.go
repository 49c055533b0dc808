package report

import (
	"context"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxDayRows bounds the rows of StatementDays.
const maxDayRows = 200_000

// StatementDays adds up the lines of a statement's own range again, for each day, group, entity and
// model. A row's Period is the start of its day, and corrections count for the day of their event.
// Errors are those of DraftStatement, and CodeConflict if retention has dropped some of the lines.
func StatementDays(ctx context.Context, m *fsm.Machine, s *schema.Statement) (rows []schema.StatementRow, err error) {
	sum := recomputeRows(s)
	sum.daily, sum.markups, sum.maxRows = true, nil, maxDayRows
	if err := m.ReadLedger(ctx, s.Account, sum.read); err != nil {
		return nil, err
	}
	if sum.lines.Count != s.Lines.Count {
		return nil, conflict("This statement cannot be exported in FOCUS format, because only %d of its %d usage records remain. The rest were lost, or deleted when their retention period ended. Choose another format.", sum.lines.Count, s.Lines.Count)
	}
	for k, each := range sum.rows {
		row, err := each.row(k)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	sorting.By(rows, compareRows)
	return rows, nil
}

// addDay is Add for StatementDays.
func (s *StatementSum) addDay(l *schema.Line, lines int64) {
	at := l.Event.At
	if at < s.head.From {
		return
	}
	if at < s.period.start || at >= s.period.end {
		s.period.start, s.period.end = schema.BucketDay.Period(s.head.Zone(), at)
	}
	l.Event.EachShare(lines*l.EventDelta(), func(e *schema.Event, events int64) {
		s.addRow(rowKey{period: s.period.start, group: s.groupOf(e), entity: s.under(e), model: e.Model}, e, events, lines)
	})
}

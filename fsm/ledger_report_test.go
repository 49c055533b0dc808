package fsm_test

import (
	"context"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
)

func init() {
	fsm.DraftStatement, fsm.StatementDays = report.DraftStatement, report.StatementDays
	fsm.RecomputeStatement = func(s *fsm.Statement) fsm.StatementCheck { return report.RecomputeStatement(s) }
	fsm.NewUsageSource = func(m *fsm.Machine, q fsm.UsageQuery, stored bool) func(fsm.UsageQuery) ([]fsm.UsageRow, string, error) {
		if stored {
			return report.Stored(context.Background(), m, "acme")
		}
		return report.NewReader(m, nil).Source(context.Background(), "acme", q)
	}
}

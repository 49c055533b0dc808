package fsm_test

import (
	"context"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/verify"
)

func init() {
	fsm.DraftStatement, fsm.StatementDays = report.DraftStatement, report.StatementDays
	fsm.RecomputeStatement = func(s *schema.Statement) verify.StatementCheck { return report.RecomputeStatement(s) }
	fsm.NewUsageSource = func(m *fsm.Machine, q ledger.UsageQuery, stored bool) func(ledger.UsageQuery) ([]ledger.UsageRow, string, error) {
		if stored {
			return report.Stored(context.Background(), m, "acme")
		}
		return report.NewReader(m, nil).Source(context.Background(), "acme", q)
	}
}

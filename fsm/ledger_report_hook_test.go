package fsm

import (
	"context"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/verify"
)

// NewUsageSource is set by ledger_report_test.go to package report, which the tests of this package cannot import.
// With stored, the source has only the stored sums.
var NewUsageSource func(m *Machine, q ledger.UsageQuery, stored bool) func(ledger.UsageQuery) ([]ledger.UsageRow, string, error)

// storedUsage returns a page of acme's stored sums.
func (m *Machine) storedUsage(q ledger.UsageQuery) ([]ledger.UsageRow, string, error) {
	return NewUsageSource(m, q, true)(q)
}

// usage returns a page of acme's sums, whichever way they are found.
func (m *Machine) usage(q ledger.UsageQuery) ([]ledger.UsageRow, string, error) {
	return NewUsageSource(m, q, false)(q)
}

// These are set in the same way.
var (
	DraftStatement     func(context.Context, *Machine, string, StatementQuery) (*schema.Statement, error)
	StatementDays      func(context.Context, *Machine, *schema.Statement) ([]schema.StatementRow, error)
	RecomputeStatement func(*schema.Statement) verify.StatementCheck
)

package fsm

import "context"

// NewUsageSource is set by ledger_report_test.go to package report, which the tests of this package cannot import.
// With stored, the source has only the stored sums.
var NewUsageSource func(m *Machine, q UsageQuery, stored bool) func(UsageQuery) ([]UsageRow, string, error)

// storedUsage returns a page of acme's stored sums.
func (m *Machine) storedUsage(q UsageQuery) ([]UsageRow, string, error) {
	return NewUsageSource(m, q, true)(q)
}

// usage returns a page of acme's sums, whichever way they are found.
func (m *Machine) usage(q UsageQuery) ([]UsageRow, string, error) {
	return NewUsageSource(m, q, false)(q)
}

// These are set in the same way.
var (
	DraftStatement     func(context.Context, *Machine, string, StatementQuery) (*Statement, error)
	StatementDays      func(context.Context, *Machine, *Statement) ([]StatementRow, error)
	RecomputeStatement func(*Statement) StatementCheck
)

package costreport

import "github.com/bursar-dev/bursar/fsm"

// PurgeRules implements fsm.AccountPurger.
func (s *State) PurgeRules() []fsm.PurgeRule {
	return []fsm.PurgeRule{
		fsm.PurgeRows(rowReport, func(_ *fsm.Purge, _ string, r *Report) { delete(s.reports, r.Name()) }),
		fsm.DropRows(rowRun),
		fsm.PurgeRows(rowBill, func(_ *fsm.Purge, _ string, b *Bill) { delete(s.bills, b.Name) }),
		fsm.PurgeRows(rowLogin, func(_ *fsm.Purge, _ string, l *login) { s.dropLogin(l) }),
		fsm.DropRows(rowEntry),
	}
}

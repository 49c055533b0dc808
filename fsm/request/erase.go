package request

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

var _ fsm.Eraser = (*State)(nil)

// PlanErasure implements fsm.Eraser. A member's own requests lose their reasons and answers, and others the name.
func (s *State) PlanErasure(_ fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	for _, id := range sorting.Keys(s.accounts[x.Account]) {
		old := s.accounts[x.Account][id]
		next := *old
		next.Reason, next.Answer = x.Redact(old.Reason), x.Redact(old.Answer)
		if x.Member != "" && old.AskedBy(x.Member) { // package people has planned before this one
			next.Reason, next.Answer = "", ""
		}
		if next != *old {
			x.Remove("requests", func(t *fsm.Txn) { s.store(t, &next) })
		}
	}
	return nil
}

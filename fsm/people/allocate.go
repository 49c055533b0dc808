package people

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// MayAllocate implements fsm.AllocationJudge for members and backend tokens, and for the views that they have embedded.
func (s *State) MayAllocate(v fsm.ModuleView, by schema.Actor, pool *schema.Assignment, approval bool) bool {
	if t := v.Token(by.ID); t != nil && t.Role == schema.RoleBackend {
		return IsInCustomer(v, pool.Account, pool.Entity)
	}
	m := s.Member(pool.Account, by.ID)
	if m == nil {
		return true
	}
	needs := Write("assignment")
	if approval {
		needs = RequestApprove
	}
	rights := m.Rights()
	return rights != nil && s.MayDivide(v, rights, needs, pool)
}

// MayDivide reports whether rights have a permission for what is allocated from a pool: they have it directly below
// the pool's entity. The admin of a project divides that project's budgets, and none above.
func (s *State) MayDivide(v fsm.ModuleView, r *Rights, p Permission, pool *schema.Assignment) bool {
	j := s.JudgeBelow(v, r, p, pool.Entity)
	return j.Allowed()
}

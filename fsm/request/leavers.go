package request

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

var (
	_ fsm.MemberListener  = (*State)(nil)
	_ fsm.UpgradeListener = (*State)(nil)
)

// answerRemoved is the answer of a request that has ended with its member.
const answerRemoved = "The member was removed."

// MemberStatusChanged implements fsm.MemberListener: a removal ends the member's requests. A suspension does not,
// because it may be lifted.
func (s *State) MemberStatusChanged(t *fsm.Txn, v fsm.ModuleView, account, member string) {
	if !v.Old(replay.LeaversKeepRequests) && people.Of(v).Member(account, member).Removed {
		s.withdrawForRemoved(t, v, account)
	}
}

// Upgraded implements fsm.UpgradeListener, for the members who were removed earlier.
func (s *State) Upgraded(t *fsm.Txn, v fsm.ModuleView, from schema.Version) {
	if !from.Old(replay.LeaversKeepRequests) || v.Old(replay.LeaversKeepRequests) {
		return
	}
	for _, account := range sorting.Keys(s.accounts) {
		s.withdrawForRemoved(t, v, account)
	}
}

// withdrawForRemoved withdraws the pending requests that removed members have made, or that are for their budgets.
// Unlike a denial, a withdrawal lets other callers of a shared budget ask again at once.
func (s *State) withdrawForRemoved(t *fsm.Txn, v fsm.ModuleView, account string) {
	var ended []*Request
	for _, r := range s.accounts[account] {
		if r.StatusAt(v.Now()) == Pending && concernsRemoved(v, r) {
			ended = append(ended, r)
		}
	}
	slices.SortFunc(ended, func(a, b *Request) int { return cmp.Compare(a.ID, b.ID) })
	for _, old := range ended {
		next := *old
		next.Status, next.DecidedAt, next.Answer = Withdrawn, v.Now(), answerRemoved
		s.store(t, &next)
		t.Audit("request.withdraw", account, old.ID, old.document(), next.document())
	}
}

func concernsRemoved(v fsm.ModuleView, r *Request) bool {
	members := []*people.Member{people.Of(v).Member(r.Account, cmp.Or(r.KeyOwner, r.By))}
	if a := v.AssignmentByNum(r.Number); a != nil {
		members = append(members, MemberOfSubject(v, r.Account, a.Subject))
	}
	return slices.ContainsFunc(members, func(m *people.Member) bool { return m != nil && m.Removed })
}

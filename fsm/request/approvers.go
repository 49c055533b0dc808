package request

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/trust"
)

// MaxApprovers bounds the members who are named as those who may decide a request.
const MaxApprovers = 20

// Authority is what somebody may do with a request.
type Authority struct {
	Full bool  // deny it, or approve any amount
	UpTo int64 // otherwise, as the member's lead: deny it, or approve so much; 0: nothing
}

// Decides reports whether there is any authority.
func (a Authority) Decides() bool { return a.Full || a.UpTo > 0 }

// AuthorityOf says what somebody may do with another's request. Full authority needs request:approve above the
// budget, and for an allocation also directly below its pool. A member's lead has that permission at one of their Workplaces, and may add to the member's budget
// what the default's approval limit has left in the period.
func AuthorityOf(v fsm.ModuleView, rights *people.Rights, r *Request) Authority {
	s, entity := people.Of(v), r.Entity
	if v.Entity(r.Account, entity) == nil {
		entity = r.Account
	}
	j := s.Judge(v, rights, people.RequestApprove, entity)
	if a := v.AssignmentByNum(r.Number); a != nil && rights.Within != "" {
		j = s.JudgeBudget(v, rights, people.RequestApprove, a)
	}
	if j.Allowed() && mayGiveOfPool(v, rights, r) {
		return Authority{Full: true}
	}
	m, left := Delegated(v, r)
	if !Leads(v, rights, m) {
		return Authority{}
	}
	return Authority{UpTo: left}
}

// Leads reports whether rights are those of one of a member's leads. Nobody leads themselves. m may be nil.
func Leads(v fsm.ModuleView, rights *people.Rights, m *people.Member) bool {
	if m == nil || m.ID == rights.ID || rights.Within != "" {
		return false
	}
	s := people.Of(v)
	return slices.ContainsFunc(Workplaces(v, m), func(place string) bool {
		above, at := s.Judge(v, rights, people.RequestApprove, place), s.JudgeBelow(v, rights, people.RequestApprove, place)
		return above.Allowed() || at.Allowed()
	})
}

// MayGive reports whether a member may raise a budget unasked, which they may if they could approve another's request
// for it. With capped they do so as the lead of the budget's member, within fsm.ApprovalLeft.
func MayGive(v fsm.ModuleView, rights *people.Rights, a *fsm.Assignment) (may, capped bool) {
	if people.Of(v).Member(rights.Account, rights.ID) == nil || isOwnBudget(v, rights, a) {
		return false, false
	}
	if AuthorityOf(v, rights, &Request{Account: rights.Account, Entity: a.Entity, Number: a.Num}).Full {
		return true, false
	}
	isLead := Leads(v, rights, MemberOfSubject(v, rights.Account, a.Subject))
	return isLead, isLead
}

// isOwnBudget reports whether a budget is the member's: by its subject, or at or below their key or their entity.
func isOwnBudget(v fsm.ModuleView, rights *people.Rights, a *fsm.Assignment) bool {
	if m := MemberOfSubject(v, rights.Account, a.Subject); m != nil {
		return m.ID == rights.ID
	}
	return slices.ContainsFunc(fsm.MemberEntities(v, rights.Account, rights.ID), func(own *fsm.Entity) bool {
		return v.Within(rights.Account, a.Entity, own.ID) || slices.Contains(a.Scope, own.ID)
	})
}

// mayGiveOfPool reports whether the state machine will let rights approve a request, as far as a pool is concerned.
func mayGiveOfPool(v fsm.ModuleView, rights *people.Rights, r *Request) bool {
	a := v.AssignmentByNum(r.Number)
	if a == nil || v.Version() < fsm.Version6 { // alerts name the approvers, and old entries must write the same
		return true
	}
	pool := v.PoolOf(a)
	return pool == nil || people.Of(v).MayDivide(v, rights, people.RequestApprove, pool)
}

// Workplaces returns the entities at which a member has both a role and a key that they have chosen to have there.
// A role is not enough, because any project's admin can give one to anybody.
func Workplaces(v fsm.ModuleView, m *people.Member) (places []string) {
	for _, g := range m.Grants {
		for k := range access.Of(v).Owned(m.Account, m.ID) {
			if v.Within(m.Account, k.Entity, g.Entity) && chosen(v, k) {
				places = append(places, g.Entity)
				break
			}
		}
	}
	return places
}

// chosen reports whether a member has chosen where an own key is. A trust makes a sign-in key without asking them,
// so such a key counts only while it has a login, which they have approved for its entity.
func chosen(v fsm.ModuleView, k *access.Key) bool {
	if !k.SignIn || v.Version() < fsm.Version6 { // alerts go to leads, and old entries must write the same
		return true
	}
	// A key from before Version6 does not say who has placed it.
	placed := k.ByTrust || slices.ContainsFunc(trust.Of(v).Trusts(k.Account), func(x *trust.Trust) bool { return x.Entity == k.Entity })
	return !placed || slices.ContainsFunc(access.Of(v).Children(k, v.Now()), func(child *access.Key) bool { return child.Login != "" })
}

// Delegated returns the member whose budget a request is about, and how much their leads may still add to it.
// It returns nil if they may add nothing.
func Delegated(v fsm.ModuleView, r *Request) (_ *people.Member, left int64) {
	a := v.AssignmentByNum(r.Number)
	if a == nil {
		return nil, 0
	}
	m := MemberOfSubject(v, r.Account, a.Subject)
	left = fsm.ApprovalLeft(v, a)
	if m == nil || left <= 0 {
		return nil, 0
	}
	return m, left
}

// MemberOfSubject returns the member that a budget's subject names, or nil.
func MemberOfSubject(v fsm.ModuleView, account, subject string) *people.Member {
	if email, ok := strings.CutPrefix(subject, fsm.SubjectMember+":"); ok {
		return people.Of(v).MemberByEmail(account, email)
	}
	return nil
}

// Approvers returns those of the candidates who may decide a request, the member's leads first.
func Approvers(v fsm.ModuleView, candidates []*people.Member, r *Request) []*people.Member {
	var leads, others []*people.Member
	for _, m := range candidates {
		if r.AskedBy(m.ID) {
			continue
		}
		if a := AuthorityOf(v, m.Rights(), r); a.Full {
			others = append(others, m)
		} else if a.Decides() {
			leads = append(leads, m)
		}
	}
	all := append(leads, others...)
	return all[:min(len(all), MaxApprovers)]
}

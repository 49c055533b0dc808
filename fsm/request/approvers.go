package request

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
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
// what the default's approval limit has left in the period. That limit also holds for a budget that IsSetAbove an approver.
func AuthorityOf(v fsm.ModuleView, rights *people.Rights, r *Request) Authority {
	if approvesAt(v, rights, r) {
		if a := v.AssignmentByNum(r.Number); IsSetAbove(v, rights, a) {
			return Authority{UpTo: fsm.ApprovalLeft(v, a)}
		}
		return Authority{Full: true}
	}
	m, left := Delegated(v, r)
	if !Leads(v, rights, m) {
		return Authority{}
	}
	return Authority{UpTo: left}
}

// approvesAt reports whether rights have request:approve above a request's budget.
func approvesAt(v fsm.ModuleView, rights *people.Rights, r *Request) bool {
	s, entity := people.Of(v), r.Entity
	if v.Entity(r.Account, entity) == nil {
		entity = r.Account
	}
	j := s.Judge(v, rights, people.RequestApprove, entity)
	if a := v.AssignmentByNum(r.Number); a != nil && rights.Within != "" {
		j = s.JudgeBudget(v, rights, people.RequestApprove, a)
	}
	return j.Allowed() && mayGiveOfPool(v, rights, r)
}

// IsSetAbove reports whether a budget comes from a default or a plan that was set above an approver who may not set
// the budget. a may be nil.
func IsSetAbove(v fsm.ModuleView, rights *people.Rights, a *schema.Assignment) bool {
	// Alerts name the approvers, and old entries must write the same. Embedded views have their own ceilings.
	if a == nil || v.Old(replay.ApproversRaiseAnyBudget) || rights.Within != "" {
		return false
	}
	s, roles := people.Of(v), *rights
	roles.Only = nil // an admin's token that only approves is still an admin's
	if j := s.Judge(v, &roles, people.Write("assignment"), a.Entity); j.Allowed() {
		return false
	}
	d := v.Default(a.Account, a.Default)
	if !v.Old(replay.NearestDefaultDecidesApprovers) { // an owner who lowers a budget, by an exception or a nearer default, frees no approver
		d = cmp.Or(v.FarthestDefault(a), d)
	}
	if d != nil {
		j := s.Judge(v, rights, people.RequestApprove, d.Under)
		return !j.Allowed()
	}
	if b, isOfPlan := access.Of(v).Binding(a.Account, a.Policy, a.Entity); isOfPlan {
		j := s.JudgeBelow(v, rights, people.RequestApprove, cmp.Or(b.SetAt, a.Account))
		return !j.Allowed()
	}
	return false
}

// Leads reports whether rights are those of one of a member's leads. Nobody leads themselves. m may be nil.
func Leads(v fsm.ModuleView, rights *people.Rights, m *people.Member) bool {
	if m == nil || m.ID == rights.ID || rights.Within != "" {
		return false
	}
	return slices.ContainsFunc(Workplaces(v, m), func(place string) bool { return leadsPlace(v, rights, place) })
}

func leadsPlace(v fsm.ModuleView, rights *people.Rights, place string) bool {
	s := people.Of(v)
	above, at := s.Judge(v, rights, people.RequestApprove, place), s.JudgeBelow(v, rights, people.RequestApprove, place)
	return above.Allowed() || at.Allowed()
}

// LeadsTeamOf reports whether rights lead a member's own team, and could suspend the member. m may be nil.
func LeadsTeamOf(v fsm.ModuleView, rights *people.Rights, m *people.Member) bool {
	return m != nil && m.ID != rights.ID && leadsPlace(v, rights, m.Team()) && people.Of(v).MayRule(v, rights, m)
}

// MayGive reports whether a member may raise another's budget unasked, within fsm.ApprovalLeft.
func MayGive(v fsm.ModuleView, rights *people.Rights, a *schema.Assignment) bool {
	if people.Of(v).Member(rights.Account, rights.ID) == nil || isOwnBudget(v, rights, a) {
		return false
	}
	if approvesAt(v, rights, &Request{Account: rights.Account, Entity: a.Entity, Number: a.Num}) {
		return true
	}
	return Leads(v, rights, MemberOfSubject(v, rights.Account, a.Subject))
}

// MayLower reports whether a lead may cut a budget: it is a member's, and counts their calls in the lead's team.
func MayLower(v fsm.ModuleView, rights *people.Rights, a *schema.Assignment) bool {
	m := MemberOfSubject(v, rights.Account, a.Subject)
	return LeadsTeamOf(v, rights, m) && v.Within(m.Account, m.Team(), a.Entity)
}

// MayUndo reports whether a lead may end a raise: one that they have approved, or one that a lead has made unasked and
// that they could make.
func MayUndo(v fsm.ModuleView, rights *people.Rights, a *schema.Assignment, g *schema.Raise) bool {
	if g.Amount < 0 {
		return g.Unasked && MayLower(v, rights, a)
	}
	r := Of(v).Request(a.Account, g.Request)
	hasApproved := r != nil && r.DecidedBy == rights.ID
	isOfLead := g.Unasked || hasApproved
	return isOfLead && MayChange(v, rights, a)
}

// MayChange reports whether a lead may give to a budget, or lower it.
func MayChange(v fsm.ModuleView, rights *people.Rights, a *schema.Assignment) bool {
	return MayGive(v, rights, a) || MayLower(v, rights, a)
}

// isOwnBudget reports whether a budget is the member's: by its subject, or at or below their key or their entity.
func isOwnBudget(v fsm.ModuleView, rights *people.Rights, a *schema.Assignment) bool {
	if m := MemberOfSubject(v, rights.Account, a.Subject); m != nil {
		return m.ID == rights.ID
	}
	return slices.ContainsFunc(fsm.MemberEntities(v, rights.Account, rights.ID), func(own *schema.Entity) bool {
		return v.Within(rights.Account, a.Entity, own.ID) || slices.Contains(a.Scope, own.ID)
	})
}

// SpendsFrom reports whether a member's own calls can draw on a budget: it is their own, or they share it with a team.
func SpendsFrom(v fsm.ModuleView, m *people.Member, a *schema.Assignment) bool {
	if isOwnBudget(v, m.Rights(), a) {
		return true
	}
	places := people.Of(v).Places(v, m.Rights(), people.KeyOwn) // where they can make a key tomorrow
	for _, own := range fsm.MemberEntities(v, m.Account, m.ID) {
		places = append(places, own.ID)
	}
	isCovered := func(place string) bool { return v.Within(m.Account, place, a.Entity) }
	return a.Subject == "" && slices.ContainsFunc(places, isCovered)
}

// mayGiveOfPool reports whether the state machine will let rights approve a request, as far as a pool is concerned.
func mayGiveOfPool(v fsm.ModuleView, rights *people.Rights, r *Request) bool {
	a := v.AssignmentByNum(r.Number)
	if a == nil || v.Old(replay.AnybodyDividesPools) { // alerts name the approvers, and old entries must write the same
		return true
	}
	pool := v.PoolOf(a)
	return pool == nil || people.Of(v).MayDivide(v, rights, people.RequestApprove, pool)
}

// Workplaces returns the entities at which a member has both a role and a key that they have chosen to have there.
// A role is not enough, because any project's admin can give one to anybody. A member without such a key, like a new hire,
// works in their own team, which only a move changes.
func Workplaces(v fsm.ModuleView, m *people.Member) (places []string) {
	for _, g := range m.Grants {
		for k := range access.Of(v).Owned(m.Account, m.ID) {
			if v.Within(m.Account, k.Entity, g.Entity) && chosen(v, k) {
				places = append(places, g.Entity)
				break
			}
		}
	}
	if len(places) > 0 || v.Old(replay.LeadsNeedAKey) { // alerts go to leads, and old entries must write the same
		return places
	}
	team := m.Team()
	hasRoleInTeam := slices.ContainsFunc(m.Grants, func(g people.Grant) bool { return g.Entity == team })
	if team == m.Account || !hasRoleInTeam {
		return nil
	}
	return []string{team}
}

// chosen reports whether a member has chosen where an own key is. A trust makes a sign-in key without asking them,
// so such a key counts only while it has a login, which they have approved for its entity.
func chosen(v fsm.ModuleView, k *access.Key) bool {
	if !k.SignIn || v.Old(replay.TrustsChooseTeams) { // alerts go to leads, and old entries must write the same
		return true
	}
	// An older key does not say who has placed it.
	placed := k.ByTrust || trust.Of(v).Places(k.Account, k.Entity)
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
	if email, ok := strings.CutPrefix(subject, schema.SubjectMember+":"); ok {
		return people.Of(v).MemberByAnyAddress(account, email)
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

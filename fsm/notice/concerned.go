package notice

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// recipients returns the addresses that get an alert by an email channel.
func (c *Channel) recipients(v fsm.ModuleView, a *schema.Alert) []string {
	to := c.Listed(v)
	if !c.Concerned {
		return to
	}
	for _, m := range concerned(v, a) {
		if m == nil || m.Status != people.Active || m.Removed {
			continue
		}
		email := people.Of(v).Address(m)
		if !slices.ContainsFunc(to, func(other string) bool { return strings.EqualFold(other, email) }) {
			to = append(to, email)
		}
	}
	return to
}

// concerned returns the members whom an alert is for: the one whose budget or spike it is about, those in charge of a
// place whose budget or shared key it is, those who may decide a new request, or the one whose request was decided. An item may be nil.
func concerned(v fsm.ModuleView, a *schema.Alert) []*people.Member {
	s := people.Of(v)
	if a.Budget != nil {
		if k := access.Of(v).Key(a.Account, a.Entity); k != nil && a.Budget.Subject == "" {
			if k.Member == "" && !v.Old(replay.AlertsSkipThoseInCharge) {
				return inCharge(v, a.Account, k.Entity)
			}
			return []*people.Member{s.Member(a.Account, k.Member)}
		}
		if a.Budget.Subject == "" && !v.Old(replay.AlertsSkipThoseInCharge) { // old entries must write the same deliveries
			return inCharge(v, a.Account, a.Entity)
		}
		return []*people.Member{request.MemberOfSubject(v, a.Account, a.Budget.Subject)}
	}
	switch r := requestOf(v, a); {
	case a.Event == schema.EventSpike && !v.Old(replay.AlertsSkipThoseInCharge), a.Event == schema.EventCacheFailing:
		return concernedBySpike(v, a)
	case a.Event == schema.EventSpike:
		return []*people.Member{s.Member(a.Account, a.Target)}
	case a.Event == schema.EventCertificateExpiring, a.Event == schema.EventTokenExpiring,
		a.Event == schema.EventNodeLost, strings.HasPrefix(a.Event, "capacity."), isForOperators(v, a):
		return allowedAt(v, a.Account, people.Write("token"), a.Account)
	case a.Event == schema.EventKeyExpiring:
		return keyHolders(v, access.Of(v).Key(a.Account, a.Target))
	case a.Event == schema.EventModelRetiring:
		return allowedAt(v, a.Account, people.Write("key"), a.Account)
	case r == nil:
		return nil
	case a.Event == schema.EventRequestMade:
		return request.Approvers(v, s.Holding(a.Account, people.RequestApprove), r)
	default:
		return []*people.Member{s.Member(a.Account, r.By), s.Member(a.Account, r.KeyOwner)}
	}
}

// concernedBySpike returns a member and their leads, or those in charge of a shared key's place or of the account.
// A spike says what was spent, so it goes only to those who may read that.
func concernedBySpike(v fsm.ModuleView, a *schema.Alert) []*people.Member {
	s := people.Of(v)
	reads := func(m *people.Member, entity string) bool {
		j := s.Judge(v, m.Rights(), people.Read("ledger"), entity)
		return j.Allowed()
	}
	spender := s.Member(a.Account, a.Target)
	if spender == nil {
		place := placeOf(v, a.Account, a.Entity)
		if a.IsCustomersSpike() && place == a.Entity {
			place = a.Account
		}
		return slices.DeleteFunc(inCharge(v, a.Account, place), func(m *people.Member) bool { return !reads(m, place) })
	}
	told := []*people.Member{spender}
	for _, place := range request.Workplaces(v, spender) {
		for _, lead := range leadsOf(v, a.Account, place) {
			roles := spender.ProtectingRoles(v.Version())
			readsAll := !slices.ContainsFunc(roles, func(g people.Grant) bool { return !reads(lead, g.Entity) })
			if readsAll && len(told) <= maxInCharge {
				told = append(told, lead)
			}
		}
	}
	return told
}

// keyHolders returns the owner of a key. For a shared key, it returns the leads of its place and those who may change it.
func keyHolders(v fsm.ModuleView, k *access.Key) []*people.Member {
	switch {
	case k == nil:
		return nil
	case k.Member != "":
		return []*people.Member{people.Of(v).Member(k.Account, k.Member)}
	}
	return append(leadsOf(v, k.Account, placeOf(v, k.Account, k.Entity)), allowedAt(v, k.Account, people.Write("key"), k.ID)...)
}

// placeOf returns the nearest team, project or org at or above an entity, or else the entity.
func placeOf(v fsm.ModuleView, account, entity string) string {
	for _, id := range access.Chain(v, account, entity) {
		if id != account && slices.Contains(placeTypes, v.Entity(account, id).Type) {
			return id
		}
	}
	return entity
}

// placeTypes are the entities that somebody is in charge of. A vendor's thousands of customers are not among them.
var placeTypes = []string{people.TierAccount, people.TierOrg, people.TierProject, people.TypeTeam}

// maxInCharge bounds the leads who are told of a budget, and also those who can raise it.
const maxInCharge = 20

// inCharge returns the leads of a place who may read its budget, and then those who can raise it. Some may be both.
func inCharge(v fsm.ModuleView, account, place string) []*people.Member {
	if e := v.Entity(account, place); e == nil || !slices.Contains(placeTypes, e.Type) {
		return nil
	}
	return append(leadsOf(v, account, place), allowedAt(v, account, people.Write("assignment"), place)...)
}

// allowedAt returns up to maxInCharge members who have a permission at a place.
func allowedAt(v fsm.ModuleView, account string, p people.Permission, place string) (members []*people.Member) {
	s := people.Of(v)
	for _, m := range s.Holding(account, p) {
		if j := s.Judge(v, m.Rights(), p, place); len(members) < maxInCharge && j.Allowed() {
			members = append(members, m)
		}
	}
	return members
}

// leadsOf returns those who approve requests at a place, and may read its budgets.
func leadsOf(v fsm.ModuleView, account, place string) (leads []*people.Member) {
	s := people.Of(v)
	leadsPlace := func(g people.Grant) bool {
		role := s.Role(account, g.Role)
		return g.Entity == place && role != nil && slices.Contains(role.Permissions, people.RequestApprove)
	}
	for _, m := range s.Holding(account, people.RequestApprove) {
		if len(leads) == maxInCharge || !slices.ContainsFunc(m.Grants, leadsPlace) {
			continue
		}
		if j := s.Judge(v, m.Rights(), people.Read("assignment"), place); j.Allowed() {
			leads = append(leads, m)
		}
	}
	return leads
}

// requestOf returns the request that an alert is about, or nil.
func requestOf(v fsm.ModuleView, a *schema.Alert) *request.Request {
	if !strings.HasPrefix(a.Event, "request.") {
		return nil
	}
	return request.Of(v).Request(a.Account, a.Target)
}

// isForLeads reports whether an alert is of a new request that the leads at or below an entity may decide.
func isForLeads(v fsm.ModuleView, a *schema.Alert, entity string) bool {
	r := requestOf(v, a)
	if r == nil || a.Event != schema.EventRequestMade {
		return false
	}
	m, _ := request.Delegated(v, r)
	return m != nil && slices.ContainsFunc(request.Workplaces(v, m), func(place string) bool { return v.Within(a.Account, place, entity) })
}

package fsm

import (
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a caller chooses its end user. A member could name a customer, and work on the credits that the customer
// has paid for. So a member's own key does not match an end user's prepaid budget, unless a policy lets it name any entity.
// Nodes decide that for checks and events. The state decides it for a correction that adds a capability to a line.

// IsPrepaid reports whether a budget with these terms is paid for by credit grants: it has had one, or it allows
// nothing until it gets one. limit is without raises.
func (t *Terms) IsPrepaid(limit int64, hasHadGrant bool) bool {
	awaitsGrant := limit == 0 && !t.Unlimited
	return t.Cadence.Every == schema.EveryNever && (hasHadGrant || awaitsGrant)
}

// OwnKeyKeeper is a module that knows members' own keys and their policies.
type OwnKeyKeeper interface {
	// SparesEndUsers reports whether an entity is a member's own key that no policy lets name any entity.
	SparesEndUsers(v ModuleView, account, entity string) bool
}

// sparesCredits reports whether an event leaves out a budget because that is an end user's prepaid one.
func (s *state) sparesCredits(e *schema.Event, a *schema.Assignment) bool {
	if s.old(replay.EveryKeyChargesEndUsersCredits) || a.Spender().SubjectName() != schema.SubjectEndUser ||
		len(e.Chain) == 0 {
		return false
	}
	if r := s.records.get(a.Num); !r.terms.IsPrepaid(a.Limit, r.credits() != nil) {
		return false
	}
	for id := range maxModules {
		if keeper, ok := s.modules[id].(OwnKeyKeeper); ok {
			return keeper.SparesEndUsers(&View{s: s}, e.Account, e.Chain[0])
		}
	}
	return false
}

package ops

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a guess about an actor reads like a break-in. So an actor whose name is unknown is given by id.

// firstTokenNames are the names that a node gives to the cluster's first root token.
var firstTokenNames = []string{"first start", "BURSAR_ROOT_TOKEN"}

// actor begins a sentence with who has acted.
func (s *auditSubject) actor(v *fsm.View) string {
	who := s.entry.Actor
	stored := s.revealed(who.Name)
	if s.isSignInOfTarget() {
		return cmp.Or(s.member(v), "The member "+s.entry.Target)
	}
	switch who.Type {
	case fsm.ActorNode:
		if s.isRefused() && !s.hasFailed() { // the node has only counted the attempts
			return "Somebody"
		}
		return "Bursar"
	case fsm.ActorToken:
		token := cmp.Or(v.Token(who.ID), new(schema.Token))
		name := cmp.Or(stored, token.Name, who.ID)
		if token.Role == schema.RoleRoot && slices.Contains(firstTokenNames, name) {
			return "The root token"
		}
		return "The access token " + name
	case fsm.ActorKey:
		return "The key " + cmp.Or(s.name(v, who.ID), stored, who.ID)
	case fsm.ActorEmbed:
		if name := s.entry.Names[who.Name]; name != "" {
			return name + " (in an embedded view)" // so nobody passes for a member
		}
		return "A user of an embedded view"
	case fsm.ActorMember:
		return cmp.Or(s.memberActor(v), stored, "The member "+who.ID)
	case fsm.ActorProvider:
		if who.ID == "scim" {
			return "The directory (SCIM)"
		}
		return "The identity provider " + who.ID
	}
	return cmp.Or(stored, who.ID, "Bursar")
}

// isSignInOfTarget reports whether an identity provider or the setup has signed in the entry's target.
func (s *auditSubject) isSignInOfTarget() bool {
	isOnBehalf := s.entry.Actor.Type == fsm.ActorProvider || s.entry.Actor.Type == fsm.ActorNode
	return isOnBehalf && s.entry.Action == "session.create" && !s.isRefused()
}

// memberActor returns the present name of the member who has acted, or "".
func (s *auditSubject) memberActor(v *fsm.View) string {
	operator := operatorBehind(v, s.entry)
	if operator == nil {
		return s.name(v, s.entry.Actor.ID)
	}
	if m := people.Of(v).MemberOfPerson(s.account, operator.Person); m != nil {
		return s.name(v, m.ID)
	}
	if s.account == "" || s.readsAll { // only the operators read the cluster's own entries
		return api.MemberOrKeyName(v, operator.Account, operator.ID)
	}
	return "An operator"
}

// operatorBehind returns the member of the operators' account who has made an entry outside that account, or nil.
func operatorBehind(v *fsm.View, e *client.AuditEntry) *people.Member {
	s := people.Of(v)
	account := api.OrEmpty(e.Account)
	if e.Actor.Type != fsm.ActorMember || account == s.Operators() {
		return nil
	}
	if account == "" {
		return cmp.Or(s.Member(s.Operators(), e.Actor.ID), s.MemberOfPerson(s.Operators(), e.Actor.ID))
	}
	return s.Member(s.Operators(), e.Actor.ID)
}

// isOutsideOperator reports whether an operator has made an entry in an account of which they are no member.
func isOutsideOperator(v *fsm.View, e *client.AuditEntry) bool {
	operator := operatorBehind(v, e)
	return operator != nil && e.Account != nil && people.Of(v).MemberOfPerson(*e.Account, operator.Person) == nil
}

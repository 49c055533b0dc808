package deliver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Names say what people call the things in an alert, and what these are to its reader.
type Names struct {
	Account string
	Entity  string // whose budget it is, or else where it happened
	Type    string // of the alert's entity

	Unit     string
	Decimals int
	Zone     *time.Location // the budget's, or else the account's

	Person bool   // Entity names a person
	Member string // id of the member whose budget, key or spike it is; may be empty
	Reader bool   // that member reads it; of a request: its requester does

	Request *request.Request // nil: the alert is of none, or it is gone
	Decider string
	Raise   *schema.Raise // that has approved it; nil: none, or it has ended
}

// names looks up the names of an alert for the reader with an address, which is empty for a chat.
func (r *run) names(a *schema.Alert, reader string) Names {
	if a.Pseudonyms {
		a = r.Machine.Names(a.Account).Alert(a)
	}
	n := Names{Account: a.Account, Entity: a.Entity}
	r.Machine.View(func(v *fsm.View) {
		account := v.Account(a.Account)
		if account == nil {
			return
		}
		n.Account = cmp.Or(account.Name, account.ID)
		var subject, zone string
		if n.Request = request.Of(v).Request(a.Account, a.Target); n.Request != nil {
			subject, zone = n.nameRequest(v)
		} else if a.Budget != nil {
			n.Unit, subject, zone = a.Budget.Capability, a.Budget.Subject, a.Budget.Cadence.Timezone
		}
		if zone == "" || zone == "UTC" {
			zone = account.Timezone
		}
		n.Zone, _ = period.Location(zone) // it was checked when it was stored
		if c := v.Capability(n.Unit); c != nil {
			n.Decimals = int(c.Decimals)
		}
		n.nameHolder(v, a, subject)
		if customer := v.CustomerOf(a.Account, a.Entity); customer != nil && customer.ID != a.Entity {
			n.Entity += " (" + cmp.Or(customer.Name, customer.ID) + ")"
		}
		if m := people.Of(v).MemberByAnyAddress(a.Account, reader); m != nil && n.Request != nil {
			n.Reader = n.Request.AskedBy(m.ID)
		} else if m != nil {
			n.Reader = m.ID == n.Member
		}
	})
	return n
}

// nameRequest notes how the request was decided, and returns the subject and the zone of its budget.
func (n *Names) nameRequest(v *fsm.View) (subject, zone string) {
	x := n.Request
	n.Unit, n.Decider = x.Capability, memberName(v, people.Of(v).Member(x.Account, x.DecidedBy))
	budget := v.AssignmentByNum(x.Number)
	if budget == nil {
		return "", ""
	}
	if i := slices.IndexFunc(budget.Raises, func(g schema.Raise) bool { return g.ID == x.Raise }); i >= 0 {
		n.Raise = new(budget.Raises[i])
	}
	return budget.Subject, budget.Cadence.Timezone
}

// nameHolder notes whom an alert is about: a subject's value, a key or another entity.
func (n *Names) nameHolder(v *fsm.View, a *schema.Alert, subject string) {
	if e := v.Entity(a.Account, a.Entity); e != nil {
		n.Entity, n.Type = cmp.Or(e.Name, e.ID), e.Type
	}
	switch name, value, _ := strings.Cut(subject, ":"); {
	case name == schema.SubjectMember:
		n.Entity, n.Person = value, true
		if m := people.Of(v).MemberByAnyAddress(a.Account, value); m != nil {
			n.Entity, n.Member = memberName(v, m), m.ID
		}
	case name == schema.SubjectProvider:
		n.Entity = fmt.Sprintf("Provider %s in %s", value, n.Entity)
	case name == schema.SubjectTool:
		n.Entity = fmt.Sprintf("Coding tool %s in %s", value, n.Entity)
	case name != "":
		noun := strings.ToUpper(name[:1]) + strings.ReplaceAll(name[1:], "_", " ")
		n.Entity, n.Person = fmt.Sprintf("%s %s in %s", noun, value, n.Entity), name == schema.SubjectEndUser
	case n.Type == schema.TypeKey:
		n.Entity = "API key “" + n.Entity + "”"
		if k := access.Of(v).Key(a.Account, a.Entity); k != nil {
			n.Member = k.Member
		}
	case people.Of(v).Member(a.Account, a.Target) != nil:
		n.Member = a.Target
	}
}

// memberName returns a member's name or else their email, or "" for nil.
func memberName(v *fsm.View, m *people.Member) string {
	if m == nil {
		return ""
	}
	return cmp.Or(people.Of(v).NameOf(m), people.Of(v).Address(m))
}

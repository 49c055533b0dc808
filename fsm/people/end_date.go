package people

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// An end date is a suspension that is decided ahead. It needs the right to suspend, and keeps how high up its author
// stood: only somebody who stands as high changes the date, or resumes the member afterwards.
//
// The leader proposes EndMembership when the date has come. That entry always clears the date, so it is proposed once.

// SetEndDate says when a member is suspended.
type SetEndDate struct {
	By      By     `msgpack:"b"`
	Account string `msgpack:"a"`
	Member  string `msgpack:"m"`
	EndsAt  int64  `msgpack:"e"` // Unix milliseconds; 0: never
}

func (SetEndDate) kind() kind { return kindSetEndDate }

func (c SetEndDate) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.present(c.Account, c.Member)
	if err != nil {
		return p, err
	}
	next := *old
	if err := s.setEnd(v, s.rights(v, c.Account, c.By), &next, c.EndsAt); err != nil {
		return p, err
	}
	if next.EndsAt == old.EndsAt && next.EndSetFrom == old.EndSetFrom {
		return p, nil
	}
	next.UpdatedAt = v.Now()
	p.Do = func(t *fsm.Txn) { s.storeMember(t, &next, "member.end_date") }
	return p, nil
}

// setEnd gives the next form of a member an end date, or none for 0, if by may do so.
func (s *State) setEnd(v fsm.ModuleView, by *Rights, next *Member, at int64) *schema.Error {
	mayRule := s.mayRuleWhole
	if at == 0 { // a role that was given meanwhile keeps nobody from taking back their own date
		mayRule = s.mayRule
	}
	if err := cmp.Or(mayRule(v, by, next), s.mayChangeEnd(v, by, next)); err != nil {
		return err
	}
	switch {
	case next.ID == by.ID:
		return forbidden("You cannot change your own end date (the date on which your access ends). Ask another admin.")
	case at == 0:
		next.EndsAt, next.EndSetFrom = 0, ""
		return nil
	case at <= v.Now():
		var f schema.Faults
		f.Add("ends_at", "The end date is in the past. Choose a later date, or suspend the member now.")
		return f.Err()
	}
	next.EndsAt, next.EndSetFrom = at, s.standsOver(v, by, next)
	return s.checkOwner(next, nil)
}

// mayChangeEnd refuses somebody who stands lower than whoever has set a member's end date.
func (s *State) mayChangeEnd(v fsm.ModuleView, by *Rights, m *Member) *schema.Error {
	if m.EndsAt != 0 && s.highestPlace(v, by, pathOrRoot(v, m.Account, m.EndSetFrom)) == "" {
		return forbidden("You cannot change when access ends for %s, because a higher-level admin set that date. Ask an admin at that level to change it.", message.Member(m.ID))
	}
	return nil
}

// EndMembership carries out the end date of a member's roles, or else their own. It does nothing unless that has come.
type EndMembership struct {
	Account string `msgpack:"a"`
	Member  string `msgpack:"m"`
}

func (EndMembership) kind() kind { return kindEndMembership }

func (c EndMembership) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old := s.Member(c.Account, c.Member)
	if old != nil && old.hasEndedRoles(v, v.Now()) {
		return s.endRoles(v, old), nil
	}
	if old == nil || !old.endsBy(v, v.Now()) {
		return p, nil
	}
	next, action := *old, "member.end_date"
	next.EndsAt, next.EndSetFrom, next.UpdatedAt = 0, "", v.Now()
	from := pathOrRoot(v, old.Account, old.EndSetFrom)[0].ID
	switch {
	case s.checkOwner(old, nil) != nil: // they have become the last owner, who stays
	case old.Removed:
		next.RemovedFrom = from
	case old.Status == Invited && !old.Confirmed && from != old.Account:
		// Any lead can invite any address, which must not stop its calls elsewhere. So the invitation is only canceled.
		next.Removed, next.Status, next.Grants, next.Invitation = true, Suspended, nil, nil
		next.RemovedFrom, action = from, "member.remove"
	case old.Status == Suspended:
		next.Barred = true
		if v.Within(old.Account, suspendedFrom(v, old)[0].ID, from) {
			next.SuspendedAt = from
		}
	default:
		next.Status, next.Barred, next.SuspendedAt = Suspended, true, from
		next.Invitation, next.SignedOutAt, action = nil, v.Now(), "member.suspend"
	}
	p.Do = func(t *fsm.Txn) { s.storeMember(t, &next, action) }
	return p, nil
}

// endsBy reports whether a member's end date has come. Nothing ends in an account that is deleted.
func (m *Member) endsBy(v fsm.ModuleView, now int64) bool {
	return m.EndsAt != 0 && m.EndsAt <= now && m.hasAccount(v)
}

func (m *Member) hasAccount(v fsm.ModuleView) bool {
	return v.Account(m.Account) != nil && v.Entity(m.Account, m.Account) != nil
}

// EndsDue returns the commands for at most limit end dates that have come, in no order.
func (s *State) EndsDue(v fsm.ModuleView, now int64, limit int) (due []EndMembership) {
	for _, m := range s.temporary {
		isDue := m.endsBy(v, now) || m.hasEndedRoles(v, now)
		if isDue && len(due) < limit {
			due = append(due, EndMembership{Account: m.Account, Member: m.ID})
		}
	}
	return due
}

package people

import (
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Reset takes from a person all that he signs in with, and lets him choose another password by a link. It
// is for somebody who has lost his password or his second factor. His accounts and roles stay.
//
// A person may belong to several accounts, whose admins do not answer for one another. So only those who
// run the cluster may ask for it.
type Reset struct {
	Email      string     `msgpack:"e"`
	Invitation Invitation `msgpack:"v"`
}

func (Reset) kind() kind { return kindReset }

func (c Reset) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	old := s.PersonByEmail(strings.ToLower(c.Email))
	if old == nil {
		return plan, notFound("Nobody signs in with the email address %q. Check its spelling.", c.Email)
	}
	if c.Invitation.ExpiresAt <= v.Now() || c.Invitation.Digest == [32]byte{} || s.resets[c.Invitation.Digest] != "" {
		return plan, conflict("Bursar could not create a valid reset link. Request the reset again.")
	}
	p := *old
	p.Password, p.Short, p.TOTP, p.Recovery, p.Passkeys, p.Devices = "", false, nil, nil, nil, nil
	p.Reset, p.UpdatedAt = &c.Invitation, v.Now()
	plan.Do = func(t *fsm.Txn) {
		s.renew(t, &p, [32]byte{})
		s.storePerson(t, &p)
		s.audit(t, &p, "person.reset", nil)
	}
	return plan, nil
}

// Resetting returns the person who may choose another password by the link with the digest, or nil.
func (s *State) Resetting(digest [32]byte, now int64) *Person {
	if s == nil {
		return nil
	}
	if p := s.persons[s.resets[digest]]; p != nil && now < p.Reset.ExpiresAt {
		return p
	}
	return nil
}

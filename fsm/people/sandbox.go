package people

import "github.com/bursar-dev/bursar/fsm"

// maxSandboxLeaders bounds the members of a sandbox that no write names. Commands ask whether an owner remains.
const maxSandboxLeaders = 200

// SandboxRows implements fsm.SandboxedModule: the account's roles and sign-in settings, the named members, and some of
// those who lead.
func (s *State) SandboxRows(c *fsm.SandboxCopy) {
	for _, rows := range []string{rowRole, rowProvider} {
		c.Rows(rows + c.Account + "\x00")
	}
	if c.Roles {
		c.Rows(rowGroup + c.Account + "\x00")
	}
	for _, row := range []string{rowSetup, rowRule + c.Account, rowDirectory + c.Account} {
		c.Row(row)
	}
	for name := range c.Names {
		copyWithPlaces(c, s.Member(c.Account, name))
	}
	for _, email := range c.Members {
		s.SandboxMember(c, email)
	}
	n := 0
	for _, m := range s.in(c.Account).leaders {
		if n++; n <= maxSandboxLeaders || m.owns() {
			copyMember(c, m)
		}
	}
}

// SandboxMember implements fsm.MemberDirectory.
func (s *State) SandboxMember(c *fsm.SandboxCopy, email string) {
	copyWithPlaces(c, s.MemberByAnyAddress(c.Account, email))
}

func copyMember(c *fsm.SandboxCopy, m *Member) {
	c.Row(memberRow(m.Account, m.ID))
	c.Row(rowPerson + m.Person)
	if c.Roles {
		c.Row(rowListed + m.Account + "\x00" + m.ID)
	}
}

// copyWithPlaces adds a member, who may be nil, with their team and the entities of their roles.
func copyWithPlaces(c *fsm.SandboxCopy, m *Member) {
	if m == nil {
		return
	}
	copyMember(c, m)
	c.Entity(m.Team())
	for _, g := range m.keyGrants() {
		c.Entity(g.Entity)
	}
	for _, x := range m.SuspendedIn {
		c.Entity(x.Entity)
	}
}

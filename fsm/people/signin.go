package people

import (
	"bytes"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Proof is how a person showed who he is. The control plane has checked it. Applying a command that has
// one checks that the person is still as he was then, and spends what works only once.
type Proof struct {
	Person   string    `msgpack:"p"`
	Epoch    uint64    `msgpack:"e"` // the person's at the check
	Factors  []string  `msgpack:"f"` // as in Session
	Step     int64     `msgpack:"s"` // of a one-time code; 0: none
	Recovery [32]byte  `msgpack:"r"` // digest of a recovery code; zero: none
	Ceremony *Ceremony `msgpack:"c"` // nil: none
	Passkey  *Passkey  `msgpack:"k"` // as it is after its use; nil: none
}

// check returns the person as he is after the proof.
func (c *Proof) check(s *State, v fsm.ModuleView) (*Person, *schema.Error) {
	old := s.persons[c.Person]
	if old == nil || old.Epoch != c.Epoch {
		return nil, forbidden("Your sign-in settings have just changed. Start signing in again.")
	}
	p := *old
	p.UpdatedAt = v.Now()
	if c.Step != 0 {
		if !p.HasApp() || c.Step <= p.TOTP.LastStep {
			return nil, forbidden("This code was already used. Wait for the next one from your authenticator app.")
		}
		p.TOTP = &TOTP{Sealed: p.TOTP.Sealed, Confirmed: true, LastStep: c.Step, Next: p.TOTP.Next}
	}
	if c.Recovery != [32]byte{} {
		at := slices.Index(p.Recovery, c.Recovery)
		if at < 0 {
			return nil, forbidden("This recovery code was already used. Enter another one.")
		}
		p.Recovery = slices.Delete(slices.Clone(p.Recovery), at, at+1)
	}
	if p.HasApp() && slices.Equal(c.Factors, []string{FactorPassword}) {
		return nil, forbidden("2FA has just been enabled for you. Start signing in again.")
	}
	if c.Passkey != nil {
		at := slices.IndexFunc(p.Passkeys, func(k Passkey) bool { return bytes.Equal(k.ID, c.Passkey.ID) })
		if at < 0 {
			return nil, forbidden("This passkey was removed. Sign in another way.")
		}
		p.Passkeys = slices.Clone(p.Passkeys)
		p.Passkeys[at].Credential = c.Passkey.Credential
	}
	if c.Ceremony != nil {
		if err := s.checkCeremony(v, c.Ceremony); err != nil {
			return nil, err
		}
	}
	return &p, nil
}

// spend writes the person, and that the proof was used.
func (c *Proof) spend(s *State, t *fsm.Txn, p *Person) {
	if c.Ceremony != nil {
		s.spend(t, c.Ceremony)
	}
	s.storePerson(t, p)
}

// SignIn begins a session of a person, or of an access token in a browser.
type SignIn struct {
	Proof   Proof    `msgpack:"f"` // zero for an access token
	Session Session  `msgpack:"s"` // without what follows from the proof
	Device  [32]byte `msgpack:"d"` // digest of the browser's device cookie; zero: it has none
}

func (SignIn) kind() kind { return kindSignIn }

func (c SignIn) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	x := c.Session
	x.CreatedAt = v.Now()
	if err := s.checkSession(&x, v.Now()); err != nil {
		return plan, err
	}
	if x.Token != "" {
		token := v.Token(x.Token)
		if token == nil {
			return plan, forbidden("This access token was revoked. Sign in with another one.")
		}
		plan.Do = func(t *fsm.Txn) {
			s.begin(t, &x, v.Now())
			t.Audit("session.create", token.Account, token.ID, nil, sessionDocument{ID: x.ID, Agent: x.Agent})
		}
		return plan, nil
	}
	p, err := c.Proof.check(s, v)
	if err != nil {
		return plan, err
	}
	if len(s.Memberships(p.ID, x.CreatedAt)) == 0 {
		return plan, forbidden("You have no account that you can sign in to. Ask an owner for an invitation.")
	}
	plan.Do = func(t *fsm.Txn) { c.signIn(s, t, p, &x) }
	return plan, nil
}

// signIn writes the person and his session. x has been checked.
func (c *SignIn) signIn(s *State, t *fsm.Txn, p *Person, x *Session) {
	x.Person, x.Epoch, x.Factors = p.ID, p.Epoch, c.Proof.Factors
	if c.Device != [32]byte{} {
		p.Devices = slices.DeleteFunc(slices.Clone(p.Devices), func(d Device) bool { return d.Digest == c.Device })
		if len(p.Devices) >= MaxDevices {
			p.Devices = p.Devices[1:]
		}
		p.Devices = append(p.Devices, Device{c.Device, x.CreatedAt})
	}
	c.Proof.spend(s, t, p)
	s.begin(t, x, x.CreatedAt)
	s.audit(t, p, "session.create", sessionDocument{x.ID, x.Factors, x.Agent})
}

func (s *State) checkSession(x *Session, now int64) *schema.Error {
	if x.Digest == [32]byte{} || s.sessions[x.Digest] != nil || x.ID == "" || x.ExpiresAt <= now {
		return conflict("Bursar could not start a session for you. Sign in again.")
	}
	return nil
}

// AcceptInvitation makes an invited person a member, and signs him in unless he is. Or it lets a person who
// was reset choose another password.
type AcceptInvitation struct {
	Invitation [32]byte `msgpack:"i"` // digest of the secret
	SignIn     SignIn   `msgpack:"s"` // Session is zero if the person is signed in
	Name       string   `msgpack:"n"` // of somebody who has never signed in, as the password
	Password   string   `msgpack:"p"`
}

func (AcceptInvitation) kind() kind { return kindAcceptInvitation }

func (c AcceptInvitation) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	m := s.Invited(c.Invitation)
	person := ""
	if m != nil && v.Now() < m.Invitation.ExpiresAt {
		person = m.Person
	} else if p := s.Resetting(c.Invitation, v.Now()); p != nil && c.Password != "" {
		m, person = nil, p.ID
	} else {
		return plan, errInvitation
	}
	if person != c.SignIn.Proof.Person {
		return plan, forbidden("This invitation is for somebody else. Sign out, and then open its link again.")
	}
	p, err := c.SignIn.Proof.check(s, v)
	if err != nil {
		return plan, err
	}
	if c.Password != "" {
		if p.SignsIn() || m != nil && p.Reset != nil { // after a reset, only its own link sets the next password
			return plan, conflict("You already have a password or a passkey. Sign in to accept the invitation.")
		}
		p.Password, p.Reset = c.Password, nil
		if c.Name != "" {
			p.Name = c.Name
		}
		var f schema.Faults
		if f.Name("name", "name", p.Name); f.Err() != nil {
			return plan, f.Err()
		}
	}
	next := m
	if m != nil {
		if next, err = s.acceptLink(v, m); err != nil {
			return plan, err
		}
	}
	x := c.SignIn.Session
	x.CreatedAt = v.Now()
	if x.ID != "" {
		if err := s.checkSession(&x, v.Now()); err != nil {
			return plan, err
		}
	}
	plan.Do = func(t *fsm.Txn) {
		if next != nil {
			s.storeMember(t, next, "invitation.accept")
		}
		if x.ID == "" {
			c.SignIn.Proof.spend(s, t, p)
			return
		}
		c.SignIn.signIn(s, t, p, &x)
	}
	return plan, nil
}

// errInvitation is the rejection of an invitation that opens nothing.
var errInvitation = notFound("This invitation is not valid, was already used, or has expired. Ask for a new one.")

// CountFailures writes failed sign-ins to the audit trail. A node gathers them, so an attacker does not
// write the log.
type CountFailures struct {
	Failures []Failure `msgpack:"f"`
	Unknown  int64     `msgpack:"u"` // at emails that nobody has
}

// Failure counts the failed sign-ins of a person from an address.
type Failure struct {
	Person string `msgpack:"p"`
	IP     string `msgpack:"i"`
	Count  int64  `msgpack:"c"`
}

func (CountFailures) kind() kind { return kindCountFailures }

func (c CountFailures) plan(s *State, _ fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	plan.Do = func(t *fsm.Txn) {
		for _, f := range c.Failures {
			own := s.ownMembers(f.Person)
			for _, m := range own {
				t.Refuse("session.fail", m.Account, m.ID, "bad_credentials", uint64(f.Count), failureDocument{f.Count, f.IP})
			}
			if len(own) == 0 {
				c.Unknown += f.Count
			}
		}
		if c.Unknown > 0 {
			t.Refuse("session.fail", "", "", "bad_credentials", uint64(c.Unknown), failureDocument{Failures: c.Unknown})
		}
	}
	return plan, nil
}

type failureDocument struct {
	Failures int64  `json:"failures"`
	IP       string `json:"ip,omitempty"`
}

package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// Person is somebody who signs in. A person who was invited and has never signed in has no password, no
// passkey and no identity.
type Person struct {
	ID        string `msgpack:"i"` // "per_" and a ULID
	Email     string `msgpack:"m"` // in lower case; no other person has it
	Name      string `msgpack:"n"`
	Epoch     uint64 `msgpack:"e"` // see Session.Epoch
	CreatedAt int64  `msgpack:"c"` // Unix milliseconds
	UpdatedAt int64  `msgpack:"u"`

	Password   string            `msgpack:"p"` // argon2id in PHC form; empty: none
	Short      bool              `msgpack:"s"` // the password is good only with a second factor
	TOTP       *TOTP             `msgpack:"t"` // nil: none
	Recovery   [][32]byte        `msgpack:"r"` // digests of the recovery codes that are left
	Passkeys   []Passkey         `msgpack:"k"`
	Identities []AccountIdentity `msgpack:"o"` // for each account, at most as many as it can have providers
	Devices    []Device          `msgpack:"d"` // browsers in which the person has signed in, the latest last

	Reset *Invitation `msgpack:"w"` // by which the person chooses another password; nil: none
}

// Limits of a person.
const (
	MaxSessions = 20 // the oldest ends
	MaxTokens   = 50 // in each account
	MaxPasskeys = 20
	MaxDevices  = 20 // the one forgotten first has signed in least recently
)

// TOTP is a person's generator of one-time codes.
type TOTP struct {
	Sealed    []byte `msgpack:"s"` // the seed; see package internal/vault
	Confirmed bool   `msgpack:"c"` // it is asked for at sign-in only once a first code has worked
	LastStep  int64  `msgpack:"l"` // the time step of the last code that worked; only later ones do

	// Next is the sealed seed of an app that replaces this one once its first code has worked.
	Next []byte `msgpack:"n,omitempty"`
}

// Passkey is a public key that a person signs in with.
type Passkey struct {
	ID         []byte `msgpack:"i"`
	Name       string `msgpack:"n"`
	Credential []byte `msgpack:"c"` // JSON of the whole credential, as the library checks it against the next
	CreatedAt  int64  `msgpack:"t"`
}

// Identity is a person as another company knows him. An email is no identity: it can change hands.
type Identity struct {
	Issuer  string `msgpack:"i"`
	Subject string `msgpack:"s"`
}

// AccountIdentity is an Identity as one account knows it. Two accounts may have the same issuer, and neither
// decides for the other whom a subject means.
type AccountIdentity struct {
	Account string `msgpack:"a"`
	Issuer  string `msgpack:"i"`
	Subject string `msgpack:"s"`
}

// Device is a browser that has its own guesses at the password. So strangers who guess cannot lock out
// the person. Of its cookie, only a digest exists.
type Device struct {
	Digest [32]byte `msgpack:"d"`
	At     int64    `msgpack:"a"`
}

// PersonByEmail returns a person, or nil. email is in lower case.
func (s *State) PersonByEmail(email string) *Person {
	if s == nil {
		return nil
	}
	return s.persons[s.emails[email]]
}

// HasApp reports whether the person has turned one-time codes on, so that the password alone does not sign them in.
func (p *Person) HasApp() bool { return p.TOTP != nil && p.TOTP.Confirmed }

// OfferedSeed returns the sealed seed of the app whose first code is awaited, if there is such an app.
func (p *Person) OfferedSeed() (sealed []byte, ok bool) {
	switch {
	case p.TOTP == nil:
		return nil, false
	case p.TOTP.Confirmed:
		return p.TOTP.Next, len(p.TOTP.Next) > 0
	}
	return p.TOTP.Sealed, true
}

// HasSecondFactor reports whether the person has an app or a passkey.
func (p *Person) HasSecondFactor() bool { return p.HasApp() || len(p.Passkeys) > 0 }

// SignsIn reports whether the person has a way of his own to sign in.
func (p *Person) SignsIn() bool { return p.Password != "" || len(p.Passkeys) > 0 }

// Knows reports whether the person has signed in with a browser before.
func (p *Person) Knows(device [32]byte) bool {
	return slices.ContainsFunc(p.Devices, func(d Device) bool { return d.Digest == device })
}

// storePerson writes a changed person.
func (s *State) storePerson(t *fsm.Txn, p *Person) {
	s.keepPerson(p)
	t.Put(rowPerson+p.ID, p)
}

// ownMembers returns the members that a person has become by himself. Any account can invite any email, or
// have its provider vouch for it. Such an account must not learn when and from where the person signs in.
func (s *State) ownMembers(person string) (own []*Member) {
	for _, at := range s.memberships[person] {
		if m := s.Member(at.account, at.id); m.Joined && !m.Vouched {
			own = append(own, m)
		}
	}
	return own
}

// audit writes what a person did about himself to the trail of each account that he has joined by himself.
// Without such an account, it is on the cluster's trail alone.
func (s *State) audit(t *fsm.Txn, p *Person, action string, to any) {
	own := s.ownMembers(p.ID)
	for _, m := range own {
		t.Audit(action, m.Account, m.ID, nil, to)
	}
	if len(own) == 0 {
		t.Audit(action, "", p.ID, nil, to)
	}
}

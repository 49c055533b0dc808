package people

import (
	"bytes"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The factors by which a person signs in. That of an identity provider is FactorOIDC, the account, a
// slash and the provider's id.
const (
	FactorPassword = "password"
	FactorTOTP     = "totp"
	FactorRecovery = "recovery"
	FactorPasskey  = "passkey"
	FactorOIDC     = "oidc:"
)

// MinPassword and MinSecondPassword are the fewest characters of a password alone, and of one beside a
// second factor.
const (
	MinPassword       = 15
	MinSecondPassword = 8
)

var errShort = conflict("Without 2FA, your password must have at least %d characters. Choose a longer password.", MinPassword)

// owner returns a person as he may be changed. His epoch is that of the session that asks.
func (s *State) owner(v fsm.ModuleView, id string, epoch uint64) (*Person, *schema.Error) {
	old := s.persons[id]
	if old == nil || old.Epoch != epoch {
		return nil, forbidden("You have been signed out. Sign in again.")
	}
	p := *old
	p.UpdatedAt = v.Now()
	return &p, nil
}

// SetPassword gives a person another password. All sessions but one end, and all personal tokens.
type SetPassword struct {
	Person   string   `msgpack:"p"`
	Epoch    uint64   `msgpack:"e"`
	Password string   `msgpack:"w"` // argon2id in PHC form
	Short    bool     `msgpack:"s"`
	Keep     [32]byte `msgpack:"k"` // digest of the session that stays

	// DropPasskeys is for a reset by mail. Any account can invite any address and accept in its name, so a passkey
	// may be a stranger's, and would open every account that the address's owner joins later.
	DropPasskeys bool `msgpack:"d,omitempty"`
}

func (SetPassword) kind() kind { return kindSetPassword }

func (c SetPassword) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := s.owner(v, c.Person, c.Epoch)
	if err != nil {
		return plan, err
	}
	if c.Short && !p.HasApp() {
		return plan, errShort
	}
	p.Password, p.Short = c.Password, c.Short
	var dropped []Passkey
	if c.DropPasskeys {
		dropped, p.Passkeys = p.Passkeys, nil
	}
	plan.Do = func(t *fsm.Txn) {
		s.renew(t, p, c.Keep)
		s.storePerson(t, p)
		s.audit(t, p, "password.put", nil)
		for _, k := range dropped {
			s.audit(t, p, "passkey.delete", passkeyDocument{k.Name})
		}
	}
	return plan, nil
}

// OfferTOTP stores the seed of one-time codes. They are asked for once the first has been confirmed. Until then,
// an app that the person already has stays in force.
type OfferTOTP struct {
	Person string `msgpack:"p"`
	Epoch  uint64 `msgpack:"e"`
	Sealed []byte `msgpack:"s"`
}

func (OfferTOTP) kind() kind { return kindOfferTOTP }

func (c OfferTOTP) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := s.owner(v, c.Person, c.Epoch)
	if err != nil {
		return plan, err
	}
	if p.HasApp() && v.Old(replay.RequiredFactorsCanBeRemoved) {
		return plan, conflict("2FA is already enabled. Disable it before you set up another authenticator app.")
	}
	offered := TOTP{Sealed: c.Sealed}
	if p.HasApp() {
		offered = *p.TOTP
		offered.Next = c.Sealed
	}
	p.TOTP = &offered
	plan.Do = func(t *fsm.Txn) { s.storePerson(t, p) }
	return plan, nil
}

// ConfirmTOTP turns one-time codes on, or replaces the app and the recovery codes. The code that confirms them counts as used.
type ConfirmTOTP struct {
	Person   string     `msgpack:"p"`
	Epoch    uint64     `msgpack:"e"`
	Sealed   []byte     `msgpack:"s"` // the seed that the code is of
	Step     int64      `msgpack:"t"`
	Recovery [][32]byte `msgpack:"r"`
	Session  [32]byte   `msgpack:"x"` // digest of the session that has shown the factor
}

func (ConfirmTOTP) kind() kind { return kindConfirmTOTP }

func (c ConfirmTOTP) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := s.owner(v, c.Person, c.Epoch)
	if err != nil {
		return plan, err
	}
	if seed, isOffered := p.OfferedSeed(); !isOffered || !bytes.Equal(seed, c.Sealed) {
		return plan, conflict("This 2FA setup is no longer in progress. If 2FA is not enabled yet, start the setup again.")
	}
	p.TOTP = &TOTP{Sealed: c.Sealed, Confirmed: true, LastStep: c.Step}
	p.Recovery = c.Recovery
	plan.Do = func(t *fsm.Txn) {
		s.storePerson(t, p)
		s.showed(t, c.Session, FactorTOTP)
		s.audit(t, p, "totp.create", nil)
	}
	return plan, nil
}

// showed adds a factor to a session.
func (s *State) showed(t *fsm.Txn, digest [32]byte, factor string) {
	if x := s.sessions[digest]; x != nil && !slices.Contains(x.Factors, factor) {
		next := *x
		next.Factors = append(slices.Clone(x.Factors), factor)
		s.sessions[digest] = &next
		t.Put(rowSession+string(digest[:]), next)
	}
}

// DropTOTP turns one-time codes off. It takes one, or a recovery code.
type DropTOTP struct {
	Proof Proof `msgpack:"f"`
}

func (DropTOTP) kind() kind { return kindDropTOTP }

func (c DropTOTP) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := c.Proof.check(s, v)
	if err != nil {
		return plan, err
	}
	if p.Short {
		return plan, errShort
	}
	hadApp := p.HasApp()
	p.TOTP, p.Recovery = nil, nil
	if err := s.checkFactorRemains(v, p); hadApp && err != nil {
		return plan, err
	}
	plan.Do = func(t *fsm.Txn) {
		c.Proof.spend(s, t, p)
		s.audit(t, p, "totp.delete", nil)
	}
	return plan, nil
}

// checkFactorRemains refuses a removal that leaves a person without the second factor that an account requires. The
// password alone could then enrol a factor of its own. p is the person after the removal.
func (s *State) checkFactorRemains(v fsm.ModuleView, p *Person) *schema.Error {
	if p.HasSecondFactor() || v.Old(replay.RequiredFactorsCanBeRemoved) {
		return nil
	}
	if account := s.accountRequiringFactor(p); account != "" {
		return conflict("%s requires 2FA, and this is your only second factor. Add a passkey or set up a new authenticator app first. A new app replaces the old one.", message.Account(account))
	}
	return nil
}

// AddPasskey gives a person another passkey.
type AddPasskey struct {
	Person   string   `msgpack:"p"`
	Epoch    uint64   `msgpack:"e"`
	Passkey  Passkey  `msgpack:"k"`
	Ceremony Ceremony `msgpack:"c"`
}

func (AddPasskey) kind() kind { return kindAddPasskey }

func (c AddPasskey) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := s.owner(v, c.Person, c.Epoch)
	if err == nil {
		err = s.checkCeremony(v, &c.Ceremony)
	}
	if err != nil {
		return plan, err
	}
	var f schema.Faults
	if f.Name("name", "passkey's name", c.Passkey.Name); f.Err() != nil {
		return plan, f.Err()
	}
	if len(p.Passkeys) >= MaxPasskeys {
		return plan, conflict("You have %d passkeys, which is the limit. Remove one first.", MaxPasskeys)
	}
	if slices.ContainsFunc(p.Passkeys, func(k Passkey) bool { return bytes.Equal(k.ID, c.Passkey.ID) }) {
		return plan, conflict("You have already added this passkey.")
	}
	c.Passkey.CreatedAt = v.Now()
	p.Passkeys = append(slices.Clone(p.Passkeys), c.Passkey)
	plan.Do = func(t *fsm.Txn) {
		s.spend(t, &c.Ceremony)
		s.storePerson(t, p)
		s.audit(t, p, "passkey.create", passkeyDocument{c.Passkey.Name})
	}
	return plan, nil
}

// DropPasskey takes a passkey from a person.
type DropPasskey struct {
	Person string `msgpack:"p"`
	Epoch  uint64 `msgpack:"e"`
	ID     []byte `msgpack:"i"`
}

func (DropPasskey) kind() kind { return kindDropPasskey }

func (c DropPasskey) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := s.owner(v, c.Person, c.Epoch)
	if err != nil {
		return plan, err
	}
	at := slices.IndexFunc(p.Passkeys, func(k Passkey) bool { return bytes.Equal(k.ID, c.ID) })
	if at < 0 {
		return plan, notFound("You have no such passkey. It may have been removed already.")
	}
	name := p.Passkeys[at].Name
	if p.Passkeys = slices.Delete(slices.Clone(p.Passkeys), at, at+1); !p.SignsIn() {
		return plan, conflict("This passkey is your only way to sign in. Set a password or add another passkey first.")
	}
	if err := s.checkFactorRemains(v, p); err != nil {
		return plan, err
	}
	plan.Do = func(t *fsm.Txn) {
		s.storePerson(t, p)
		s.audit(t, p, "passkey.delete", passkeyDocument{name})
	}
	return plan, nil
}

type passkeyDocument struct {
	Name string `json:"name"`
}

package access

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A login keeps a program signed in as a member. It makes calls with a child of the member's sign-in key, whose
// secrets are its access tokens. So a check judges a login as it does any key, and the keys that a login
// makes end with it.
//
// Invariant: the entry that signs a member out also ends their logins. A suspension only stops them, as it
// does the member's keys.

// Limits of logins.
const (
	LoginTTL      = MaxChildTTL
	LoginTokenTTL = time.Hour
	MaxLogins     = 20 // of one member; a new one ends the oldest

	maxOldLoginTokens = 24 // expired ones that are still recognised, for usage that is reported late
	maxQuickRefreshes = 20 // in a row, each within quickRefresh of the one before
	quickRefresh      = time.Minute
)

// Login is a login as stored. Times are Unix milliseconds.
type Login struct {
	ID      string   `msgpack:"i"`
	Account string   `msgpack:"a"`
	Member  string   `msgpack:"m"`
	Key     string   `msgpack:"k,omitempty"` // empty: it makes no calls
	Client  Client   `msgpack:"c"`
	Factors []string `msgpack:"f"` // of the session that approved it

	// Refresh has the digests of the latest refresh token and of the one that was exchanged for it. That one
	// stays valid until the latest is used, because the response may have been lost.
	Refresh [2][32]byte `msgpack:"r"`
	Control []Secret    `msgpack:"s,omitempty"` // tokens for the control plane, the latest first

	// Family is the digest of the secret part that all its refresh tokens share. An earlier token than the last two shows
	// that two programs have the login. nil: it has had no tokens since cluster version 12.
	Family *[32]byte `msgpack:"y,omitempty"`

	CreatedAt   int64 `msgpack:"t"`
	RefreshedAt int64 `msgpack:"u"`
	ExpiresAt   int64 `msgpack:"x"`
	Quick       int   `msgpack:"q,omitempty"` // see maxQuickRefreshes
}

// LoginTokens are the digests of the tokens that a login is given together.
type LoginTokens struct {
	Access  [32]byte `msgpack:"a"`
	Hint    string   `msgpack:"h"` // of the access token
	Control [32]byte `msgpack:"c"`
	Refresh [32]byte `msgpack:"r"`

	Family *[32]byte `msgpack:"y,omitempty"` // as in Login
}

func (l *Login) digests() [][32]byte {
	all := slices.Clone(l.Refresh[:])
	for _, x := range l.Control {
		all = append(all, x.Digest)
	}
	if l.Family != nil {
		all = append(all, *l.Family)
	}
	return all
}

// Shown returns what the session that approved a login had proved. A sign-out deletes the login, so it is never out of date.
func (l *Login) Shown(p *people.Person) people.Shown {
	return people.Shown{Factors: l.Factors, At: schema.Forever, Epoch: p.Epoch}
}

// TooQuick reports whether a login is being refreshed in a loop.
func (l *Login) TooQuick(now int64) bool {
	return l.Quick >= maxQuickRefreshes && now-l.RefreshedAt < quickRefresh.Milliseconds()
}

// ended reports whether a login has expired, or its key was revoked.
func (s *State) ended(l *Login, now int64) bool {
	k := s.Key(l.Account, l.Key)
	return now >= l.ExpiresAt || l.Key != "" && (k == nil || k.Ended(now))
}

// Logins returns a member's logins that have not ended, oldest first.
func (s *State) Logins(account, member string, now int64) []*Login {
	return slices.DeleteFunc(slices.Clone(s.logins[schema.EntityID{Account: account, ID: member}]),
		func(l *Login) bool { return s.ended(l, now) })
}

// LoginByRefresh returns the login of a refresh token, or nil if there is none or it has ended.
func (s *State) LoginByRefresh(digest [32]byte, now int64) *Login {
	if l := s.loginTokens[digest]; l != nil && slices.Contains(l.Refresh[:], digest) && !s.ended(l, now) {
		return l
	}
	return nil
}

// LoginByFamily returns the login whose refresh tokens share a secret part, or nil if there is none or it has ended.
func (s *State) LoginByFamily(digest [32]byte, now int64) *Login {
	l := s.loginTokens[digest]
	if l == nil || l.Family == nil || *l.Family != digest || s.ended(l, now) {
		return nil
	}
	return l
}

// LoginByControl is LoginByRefresh for a token of the control plane. The caller judges the member.
func (s *State) LoginByControl(digest [32]byte, now int64) *Login {
	if s == nil {
		return nil
	}
	l := s.loginTokens[digest]
	if l == nil || s.ended(l, now) || !slices.ContainsFunc(l.Control, func(x Secret) bool { return x.Digest == digest && now < x.Until }) {
		return nil
	}
	return l
}

// MayRefresh returns why a login gets no new tokens now, or nil.
func (s *State) MayRefresh(v fsm.ModuleView, l *Login, now int64) *schema.Error {
	m, k := people.Of(v).Member(l.Account, l.Member), s.Key(l.Account, l.Key)
	switch {
	case m.Status != people.Active || m.Removed:
		return forbidden("Your membership of %s is suspended. Ask an admin to resume it.", message.Account(l.Account))
	case k != nil && !MaySpendAt(v, m.KeyRights(), k.Entity):
		return forbidden("Your roles no longer let you make AI calls in %s. Ask an admin for a role there.", message.Entity(k.Entity))
	case k != nil && s.Standing(k, now) != Active:
		return forbidden("The API key that this login uses is %s. Log in again, or ask an admin.", s.Standing(k, now))
	}
	return nil
}

func loginRow(l *Login) string { return rowLogin + l.Account + "\x00" + l.ID }

// keepLogin files a login that is not there.
func (s *State) keepLogin(l *Login) {
	of := schema.EntityID{Account: l.Account, ID: l.Member}
	at, _ := slices.BinarySearchFunc(s.logins[of], l, func(a, b *Login) int { return cmp.Compare(a.ID, b.ID) })
	s.logins[of] = slices.Insert(s.logins[of], at, l)
	for _, digest := range l.digests() {
		s.loginTokens[digest] = l
	}
}

func (s *State) forgetLogin(l *Login) {
	of := schema.EntityID{Account: l.Account, ID: l.Member}
	if s.logins[of] = slices.DeleteFunc(s.logins[of], func(o *Login) bool { return o == l }); len(s.logins[of]) == 0 {
		delete(s.logins, of)
	}
	for _, digest := range l.digests() {
		delete(s.loginTokens, digest)
	}
}

// endLogin deletes a login, and revokes its key with all below it.
func (s *State) endLogin(t *fsm.Txn, l *Login, now int64) {
	if !s.ended(l, now) {
		t.Audit("login.delete", l.Account, l.ID, l.document(), nil)
	}
	if old := s.Key(l.Account, l.Key); old != nil && !old.Ended(now) {
		k := *old
		k.RevokedAt, k.UpdatedAt = now, now
		s.write(t, &k)
		s.revokeChildren(t, &k, now)
	}
	s.forgetLogin(l)
	t.Delete(loginRow(l))
}

// issue stores a login and its key, which are copies, with new tokens. k is nil if the login has no key.
func (s *State) issue(t *fsm.Txn, l *Login, k *Key, tokens *LoginTokens, now int64) {
	until := min(now+LoginTokenTTL.Milliseconds(), l.ExpiresAt)
	l.Refresh[0], l.RefreshedAt = tokens.Refresh, now
	l.Family = cmp.Or(tokens.Family, l.Family)
	if l.Client.Control {
		l.Control, _ = withSecret(l.Control, Secret{tokens.Control, until}, now)
	}
	s.keepLogin(l)
	t.Put(loginRow(l), l)
	if k == nil {
		return
	}
	var over [][32]byte
	k.Secrets, over = withSecret(k.Secrets, Secret{tokens.Access, until}, now)
	k.Old = slices.Concat(k.Old, over)
	for ; len(k.Old) > maxOldLoginTokens; k.Old = k.Old[1:] {
		s.forgetSecret(t, k.Old[0])
	}
	k.Hint, k.UpdatedAt = tokens.Hint, now
	s.write(t, k)
	s.storeSecret(t, k, tokens.Access)
}

// withSecret returns a new secret and the earlier ones that stay valid, and the digests of the others.
func withSecret(old []Secret, latest Secret, now int64) (valid []Secret, over [][32]byte) {
	valid = []Secret{latest}
	for _, x := range old {
		if now < x.Until && len(valid) < MaxSecrets {
			valid = append(valid, x)
		} else {
			over = append(over, x.Digest)
		}
	}
	return valid, over
}

func (s *State) checkTokens(tokens *LoginTokens) *schema.Error {
	if _, taken := s.ByDigest(tokens.Access); taken || s.loginTokens[tokens.Control] != nil || s.loginTokens[tokens.Refresh] != nil {
		return conflict("Bursar generated a token for this login that is already in use. Retry to generate a new one.")
	}
	return nil
}

// BeginLogin exchanges an approved request for a login.
type BeginLogin struct {
	Device [32]byte    `msgpack:"d"` // digest of the device code
	ID     string      `msgpack:"i"`
	Key    string      `msgpack:"k"` // id of the login's key, if it gets one
	Tokens LoginTokens `msgpack:"t"`
}

func (BeginLogin) kind() kind { return kindBeginLogin }

func (c BeginLogin) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	now, r := v.Now(), s.LoginRequest(c.Device)
	if r == nil || r.Approval == nil || !r.live(now) {
		return p, notFound("The device code has expired, or was already used. Log in again.")
	}
	a := r.Approval
	if err := cmp.Or(s.CheckApproval(v, r), s.checkTokens(&c.Tokens)); err != nil {
		return p, err
	}
	l := &Login{ID: c.ID, Account: a.Account, Member: a.Member, Client: r.Client, Factors: a.Factors, CreatedAt: now, ExpiresAt: now + LoginTTL.Milliseconds()}
	l.Refresh[1] = c.Tokens.Refresh
	var k *Key
	if parent := s.Key(a.Account, a.Key); parent != nil {
		if v.Entity(a.Account, c.Key) != nil || len(s.family(a.Account, parent.ID).ids) >= MaxChildren {
			return p, conflict("You have reached the limit of %d active logins and child keys combined. End some logins, and retry in a minute.", MaxChildren)
		}
		if err := s.roomForKey(a.Account); err != nil {
			return p, err
		}
		l.Key, l.ExpiresAt = c.Key, min(l.ExpiresAt, cmp.Or(parent.ExpiresAt, l.ExpiresAt))
		k = &Key{
			ID: c.Key, Account: a.Account, Entity: parent.Entity, Member: a.Member, By: a.Member, Name: "Login: " + r.Client.Name,
			ExpiresAt: l.ExpiresAt, CreatedAt: now, Parent: parent.ID, Top: parent.ID, Depth: 1, Login: l.ID,
		}
		p = fsm.Plan{
			Account: k.Account, Entities: []schema.Entity{{
				ID: k.ID, Type: schema.TypeKey, Parent: parent.ID, Name: k.Name,
			}},
		}
	}
	p.Do = func(t *fsm.Txn) {
		live := s.Logins(a.Account, a.Member, now)
		kept := live[max(0, len(live)-MaxLogins+1):]
		for _, old := range slices.Clone(s.logins[schema.EntityID{Account: a.Account, ID: a.Member}]) {
			if !slices.Contains(kept, old) {
				s.endLogin(t, old, now)
			}
		}
		s.dropRequest(t, r)
		s.issue(t, l, k, &c.Tokens, now)
		t.Audit("login.create", l.Account, l.ID, nil, l.document())
	}
	return p, nil
}

// RefreshLogin gives a login new tokens. Earlier access tokens stay valid until they expire.
type RefreshLogin struct {
	Refresh [32]byte    `msgpack:"r"` // digest of the refresh token
	Tokens  LoginTokens `msgpack:"t"`
}

func (RefreshLogin) kind() kind { return kindRefreshLogin }

func (c RefreshLogin) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	now := v.Now()
	old := s.LoginByRefresh(c.Refresh, now)
	if old == nil {
		return p, notFound("This login has ended. Log in again.")
	}
	if err := cmp.Or(s.MayRefresh(v, old, now), s.checkTokens(&c.Tokens)); err != nil {
		return p, err
	}
	l := *old
	if l.Refresh[1], l.Quick = c.Refresh, 0; now-old.RefreshedAt < quickRefresh.Milliseconds() {
		l.Quick = old.Quick + 1
	}
	var k *Key
	if stored := s.Key(l.Account, l.Key); stored != nil {
		k = new(*stored)
	}
	p.Do = func(t *fsm.Txn) {
		s.forgetLogin(old)
		s.issue(t, &l, k, &c.Tokens, now)
	}
	return p, nil
}

// EndLogin ends a login of a member.
type EndLogin struct {
	Account string `msgpack:"a"`
	Member  string `msgpack:"m"`
	ID      string `msgpack:"i"`
}

func (EndLogin) kind() kind { return kindEndLogin }

func (c EndLogin) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	for _, l := range s.Logins(c.Account, c.Member, v.Now()) {
		if l.ID == c.ID {
			return fsm.Plan{Do: func(t *fsm.Txn) { s.endLogin(t, l, v.Now()) }}, nil
		}
	}
	return p, notFound("You have no active CLI login with the ID %q. It may have expired or been signed out.", c.ID)
}

var _ fsm.SignOutListener = (*State)(nil)

// SignedOut implements fsm.SignOutListener: it ends logins.
func (s *State) SignedOut(t *fsm.Txn, v fsm.ModuleView, account, member string, ends func(factors []string) bool) {
	owners := []schema.EntityID{{Account: account, ID: member}}
	if member == "" {
		owners = slices.DeleteFunc(slices.Collect(maps.Keys(s.logins)),
			func(of schema.EntityID) bool { return of.Account != account })
		slices.SortFunc(owners, func(a, b schema.EntityID) int { return cmp.Compare(a.ID, b.ID) })
	}
	for _, of := range owners {
		for _, l := range slices.Clone(s.logins[of]) {
			if ends(l.Factors) {
				s.endLogin(t, l, v.Now())
			}
		}
	}
}

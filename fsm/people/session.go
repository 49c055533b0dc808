package people

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Session keeps a browser signed in. Of its cookie, only a digest exists.
type Session struct {
	Digest    [32]byte `msgpack:"d"` // SHA-256 of the cookie's value
	ID        string   `msgpack:"i"` // "ses_" and a ULID: how its person names it
	Person    string   `msgpack:"p"` // empty: Token is signed in
	Token     string   `msgpack:"k"` // an access token of the cluster; the session ends with it
	Epoch     uint64   `msgpack:"e"` // the person's when it began; the session is over when the person has another
	Factors   []string `msgpack:"f"` // what the person proved: "password", "totp", "recovery", "passkey", "oidc:<account>/<provider>"
	IP        string   `msgpack:"a"`
	Agent     string   `msgpack:"g"`
	CreatedAt int64    `msgpack:"c"`
	ExpiresAt int64    `msgpack:"x"`
}

// Token is a person's own token for programs. It may do what it names, and never more than the person
// may at the moment.
type Token struct {
	Digest      [32]byte     `msgpack:"d"` // SHA-256 of the secret
	ID          string       `msgpack:"i"` // "tok_" and a ULID
	Person      string       `msgpack:"p"`
	Epoch       uint64       `msgpack:"e"` // as a session's
	Factors     []string     `msgpack:"f"` // those of the session that made it
	Account     string       `msgpack:"a"`
	Name        string       `msgpack:"n"`
	Permissions []Permission `msgpack:"r"`
	CreatedAt   int64        `msgpack:"c"`
	ExpiresAt   int64        `msgpack:"x"` // 0: never
}

// Shown returns what the session's sign-in has proved.
func (x *Session) Shown() Shown { return Shown{Factors: x.Factors, At: x.CreatedAt, Epoch: x.Epoch} }

// Shown returns what the session that made the token had proved.
func (x *Token) Shown() Shown { return Shown{Factors: x.Factors, At: x.CreatedAt, Epoch: x.Epoch} }

// owner returns whose session it is: a person or an access token.
func (x *Session) owner() string { return cmp.Or(x.Person, x.Token) }

// SignedIn returns the session with the digest and its person, or nil if it is over. A session of an
// access token has no person, and its caller looks the token up.
func (s *State) SignedIn(digest [32]byte, now int64) (*Session, *Person) {
	if s == nil || s.sessions[digest] == nil {
		return nil, nil
	}
	x := s.sessions[digest]
	if now >= x.ExpiresAt {
		return nil, nil
	}
	if x.Token != "" {
		return x, nil
	}
	if p := s.persons[x.Person]; p != nil && p.Epoch == x.Epoch {
		return x, p
	}
	return nil, nil
}

// TokenOf returns the personal token with the digest and its person, or nil if it is good for nothing.
func (s *State) TokenOf(digest [32]byte, now int64) (*Token, *Person) {
	if s == nil || s.tokens[digest] == nil {
		return nil, nil
	}
	x := s.tokens[digest]
	if p := s.persons[x.Person]; p != nil && p.Epoch == x.Epoch && (x.ExpiresAt == 0 || now < x.ExpiresAt) {
		return x, p
	}
	return nil, nil
}

// Sessions returns a person's sessions, the latest first.
func (s *State) Sessions(person string, now int64) (out []*Session) {
	for digest := range s.digests[person] {
		if x, _ := s.SignedIn(digest, now); x != nil {
			out = append(out, x)
		}
	}
	slices.SortFunc(out, func(a, b *Session) int { return cmp.Or(cmp.Compare(b.CreatedAt, a.CreatedAt), cmp.Compare(b.ID, a.ID)) })
	return out
}

// Tokens returns a person's own tokens, the latest first.
func (s *State) Tokens(person string, now int64) (out []*Token) {
	for digest := range s.digests[person] {
		if x, _ := s.TokenOf(digest, now); x != nil {
			out = append(out, x)
		}
	}
	slices.SortFunc(out, func(a, b *Token) int { return cmp.Or(cmp.Compare(b.CreatedAt, a.CreatedAt), cmp.Compare(b.ID, a.ID)) })
	return out
}

// begin writes a session. It ends the oldest of the same person if there are too many. Those for which an
// identity provider vouches are counted by themselves, or an account's provider could sign people out of
// other accounts.
func (s *State) begin(t *fsm.Txn, x *Session, now int64) {
	s.sweep(t, now)
	all := slices.DeleteFunc(s.Sessions(x.owner(), now), func(o *Session) bool {
		return !(Himself(o.Factors) && Himself(x.Factors)) && !slices.Equal(o.Factors, x.Factors)
	})
	if len(all) >= MaxSessions {
		for _, old := range all[MaxSessions-1:] {
			s.end(t, x.owner(), old.Digest)
		}
	}
	s.keepSession(x)
	t.Put(rowSession+string(x.Digest[:]), x)
	if !t.Old(replay.SignInsAreNotNoted) {
		s.noteSignIn(t, x, now)
	}
}

// noteSignIn dates a sign-in in the accounts that it opens. UpdatedAt stays, because no right changes.
func (s *State) noteSignIn(t *fsm.Txn, x *Session, now int64) {
	for _, m := range s.Memberships(x.Person, now) {
		if s.Lacks(x.Shown(), s.ToEnter(m)) == LacksNothing {
			next := *m
			next.SignedInAt = now
			s.storeQuietly(t, &next)
		}
	}
}

// end deletes a session or a personal token.
func (s *State) end(t *fsm.Txn, owner string, digest [32]byte) {
	if s.sessions[digest] != nil {
		delete(s.sessions, digest)
		t.Delete(rowSession + string(digest[:]))
	}
	if s.tokens[digest] != nil {
		delete(s.tokens, digest)
		t.Delete(rowToken + string(digest[:]))
	}
	if delete(s.digests[owner], digest); len(s.digests[owner]) == 0 {
		delete(s.digests, owner)
	}
}

// renew ends all sessions and personal tokens of a person but one session, by giving him another epoch.
func (s *State) renew(t *fsm.Txn, p *Person, keep [32]byte) {
	p.Epoch++
	for _, at := range s.memberships[p.ID] {
		t.SignedOut(at.account, at.id, anyFactors)
	}
	digests := make([][32]byte, 0, len(s.digests[p.ID]))
	for digest := range s.digests[p.ID] {
		digests = append(digests, digest)
	}
	slices.SortFunc(digests, func(a, b [32]byte) int { return slices.Compare(a[:], b[:]) })
	for _, digest := range digests {
		if x := s.sessions[digest]; x != nil && digest == keep {
			kept := *x
			kept.Epoch = p.Epoch
			s.sessions[digest] = &kept
			t.Put(rowSession+string(digest[:]), kept)
			continue
		}
		s.end(t, p.ID, digest)
	}
}

// Reaches reports whether a person may see and end a session or a token of his that has these factors. in is
// the account whose identity provider has signed him in, or empty. A provider reaches only what that
// account's providers have begun.
func Reaches(in string, factors []string) bool { return in == "" || in == VouchedIn(factors) }

// EndSessions ends one session of a person or of an access token, or all of them.
type EndSessions struct {
	Owner string `msgpack:"o"`           // a person or an access token
	ID    string `msgpack:"i"`           // empty: all
	In    string `msgpack:"n,omitempty"` // as in Reaches
}

func (EndSessions) kind() kind { return kindEndSessions }

func (c EndSessions) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	var over []*Session
	for _, x := range s.Sessions(c.Owner, v.Now()) {
		if (c.ID == "" || x.ID == c.ID) && Reaches(c.In, x.Factors) {
			over = append(over, x)
		}
	}
	if len(over) == 0 && c.ID != "" {
		return p, notFound("You have no session %q. It may have ended already.", c.ID)
	}
	p.Do = func(t *fsm.Txn) {
		for _, x := range over {
			s.end(t, c.Owner, x.Digest)
			if m := s.memberOf(VouchedIn(x.Factors), x.Person); m != nil {
				t.Audit("session.delete", m.Account, m.ID, nil, sessionDocument{ID: x.ID})
			} else if person := s.persons[x.Person]; person != nil {
				s.audit(t, person, "session.delete", sessionDocument{ID: x.ID})
			}
		}
	}
	return p, nil
}

// sessionDocument is a session in the audit trail.
type sessionDocument struct {
	ID      string   `json:"id"`
	Factors []string `json:"factors,omitempty"`
	Agent   string   `json:"agent,omitempty"`
}

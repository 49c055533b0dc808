package api

import (
	"cmp"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// credentials recognise the secrets that callers send as bearer tokens. A new kind of caller is a line
// here, and gets its rights as people.Rights: those of whoever made the secret, narrowed.
var credentials = []func(v *fsm.View, secret string) (who Identity, ok bool){
	clusterToken,
	personalToken,
	loginToken,
	embedToken,
	KeyCaller,
}

var errUnknownToken = NewProblem(http.StatusUnauthorized, CodeUnauthorized, "The token is unknown, expired or revoked. Sign in again, or use another token.")

// Identify finds the caller by the token in a request, or else by its cookie. A caller without either
// learns no more than 401.
//
// A node that is behind, as after a restart, may not know a good token or session yet, and a 401 makes clients discard
// theirs. So such a node catches up before it refuses one. If it cannot, the error is a 503.
func (a *API) Identify(r *http.Request) (Identity, error) {
	who, err := a.identifyByReplica(r)
	if !hasStatus(err, http.StatusUnauthorized) || !a.hasCredentials(r) {
		return who, err
	}
	if err := a.CatchUp(r.Context()); err != nil {
		return Identity{}, err
	}
	return a.identifyByReplica(r)
}

// hasCredentials reports whether a request presents a token or a session, whether good or not.
func (a *API) hasCredentials(r *http.Request) bool {
	return r.Header.Get("Authorization") != "" || a.browser(nil, r).Cookie(CookieSession) != ""
}

// identifyByReplica is Identify by what this node has applied so far.
func (a *API) identifyByReplica(r *http.Request) (who Identity, err error) {
	header, found := r.Header.Get("Authorization"), false
	if id, ok := r.Context().Value(trustedKey{}).(*VerifiedToken); ok {
		a.machine.View(func(v *fsm.View) { who, found = trustedToken(v, id) })
	} else if header == "" {
		who, found, err = a.signedIn(r)
	} else {
		scheme, secret, ok := strings.Cut(header, " ")
		if !ok || !strings.EqualFold(scheme, "Bearer") || len(header) > MaxAuthorizationBytes {
			return who, NewProblem(http.StatusUnauthorized, CodeUnauthorized, "The Authorization header must have the form \"Bearer <token>\".")
		}
		a.machine.View(func(v *fsm.View) {
			for _, recognise := range credentials {
				if who, found = recognise(v, strings.TrimSpace(secret)); found {
					return
				}
			}
		})
	}
	switch {
	case err != nil:
		return Identity{}, err
	case !found && header == "":
		return Identity{}, NewProblem(http.StatusUnauthorized, CodeUnauthorized, "You are not signed in. Sign in, or send a token in the header \"Authorization: Bearer <token>\".")
	case !found:
		return Identity{}, errUnknownToken
	case who.session == nil && len(who.closed) > 0:
		return Identity{}, closedToken(who.closed[0])
	}
	who.actor.IP, who.actor.Agent = SenderOf(r)
	who.account, who.target = r.PathValue("account"), r.PathValue("id")
	who.judged = new(atomic.Bool)
	return who, nil
}

// clusterToken recognises an access token of the cluster.
func clusterToken(v *fsm.View, secret string) (who Identity, ok bool) {
	return byDigest(v, TokenDigest(secret))
}

func byDigest(v *fsm.View, digest [32]byte) (who Identity, ok bool) {
	// The token is found by its digest, which a caller cannot steer, so timing gives nothing away. The
	// constant-time comparison keeps that true without this argument.
	t := v.TokenByDigest(digest)
	if t == nil || subtle.ConstantTimeCompare(t.Digest[:], digest[:]) != 1 {
		return who, false
	}
	return byToken(v, t)
}

// byToken returns an access token as a caller, unless it is nil, has expired, or its maker has lost the right to it.
func byToken(v *fsm.View, t *schema.Token) (who Identity, ok bool) {
	if people.Of(v).Backed(v, t) == nil || t.ExpiresAt != 0 && t.ExpiresAt <= Now() {
		return who, false
	}
	found := *t
	who.actor = schema.Actor{Type: "token", ID: t.ID, Name: t.Name, Basis: t.CreatedAt}
	if !t.IsNarrowed() {
		who.token = &found
		return who, true
	}
	who.narrowed = &found
	if t.Account != "" {
		who.rights = []*people.Rights{narrowedRights(t, t.Account)}
	}
	return who, true
}

// personalToken recognises a person's own token. It opens one account, for what it names.
func personalToken(v *fsm.View, secret string) (who Identity, ok bool) {
	t, person := people.Of(v).TokenOf(TokenDigest(secret), Now())
	if t == nil {
		return who, false
	}
	who = personAs(v, person, t.Shown(), t.Account)
	who.own = t
	for _, r := range who.rights {
		r.Only = append([]people.Permission{}, t.Permissions...)
	}
	return who, who.isMember()
}

// personAs returns a person as a caller who has shown something. only is the one account that it is for; empty: all.
func personAs(v *fsm.View, p *people.Person, shown people.Shown, only string) Identity {
	s := people.Of(v)
	who := Identity{person: p, factors: shown.Factors, actor: schema.Actor{Type: "member", ID: p.ID, Name: PersonName(p)}}
	only = cmp.Or(only, people.VouchedIn(shown.Factors)) // an identity provider does not learn of the person's other accounts
	for _, m := range s.Memberships(p.ID, shown.At) {
		isBeingPurged := v.Account(m.Account) == nil
		if isBeingPurged || m.Account != cmp.Or(only, m.Account) {
			continue
		}
		switch lack := s.Lacks(shown, s.ToEnter(m)); lack {
		case people.LacksNothing:
			who.rights = append(who.rights, m.Rights())
		case people.LacksSignIn:
		default:
			who.closed = append(who.closed, closedAccount{m, lack})
		}
	}
	return who
}

// isMember reports whether a person has any account, be it closed to this sign-in.
func (i Identity) isMember() bool { return len(i.rights)+len(i.closed) > 0 }

// loginToken recognises a login's token for the control plane. It opens one account, with the member's roles.
func loginToken(v *fsm.View, secret string) (who Identity, ok bool) {
	l := access.Of(v).LoginByControl(TokenDigest(secret), Now())
	if l == nil {
		return who, false
	}
	s := people.Of(v)
	person := s.Person(s.Member(l.Account, l.Member).Person)
	who = personAs(v, person, l.Shown(person), l.Account)
	who.login = l
	return who, who.isMember()
}

// embedToken recognises the token of an embedded view.
func embedToken(v *fsm.View, secret string) (who Identity, ok bool) {
	token := embed.Of(v).Token(TokenDigest(secret))
	if token == nil {
		return who, false
	}
	rights := token.Rights(v, Now())
	if rights == nil {
		return who, false
	}
	return Identity{
		rights: []*people.Rights{rights}, screen: screenOf(v, token), actor: schema.Actor{Type: fsm.ActorEmbed, ID: rights.ID, Name: token.ID},
	}, true
}

// KeyCaller recognises an API key. It opens only the routes that say so: those to ask for more, and
// those that gateways hand on.
func KeyCaller(v *fsm.View, secret string) (who Identity, ok bool) {
	digest, ok := access.KeyDigest([]byte(secret))
	if !ok {
		return who, false
	}
	key := access.Of(v).Presented(&digest, Now())
	if key == nil {
		return who, false
	}
	who = keyAs(v, key)
	who.digest = digest
	return who, true
}

// keyAs returns a key as a caller.
func keyAs(v *fsm.View, key *access.Key) Identity {
	return Identity{
		key: key, screen: screenOfKey(v, key), rights: []*people.Rights{{Account: key.Account, ID: key.ID}},
		actor: schema.Actor{Type: "key", ID: key.ID, Name: key.Name},
	}
}

// signedIn finds the caller by the cookie of a session, which may be that of an access token. Another site
// can make a browser send the cookie, so a request that changes something must come from our own.
func (a *API) signedIn(r *http.Request) (who Identity, ok bool, err error) {
	session, person := a.SessionOf(a.browser(nil, r))
	if session == nil {
		return who, false, nil
	}
	if err := a.sameSite(r); err != nil {
		return who, false, err
	}
	a.machine.View(func(v *fsm.View) {
		if session.Token != "" {
			who, ok = byToken(v, v.Token(session.Token))
			ok = ok && people.Of(v).OpensConsole(who.token)
			return
		}
		who = personAs(v, person, session.Shown(), "")
		who.session = session
		ok = who.isMember()
	})
	return who, ok, nil
}

// SessionOf returns the session of a browser's cookie, and its person, or nil.
func (a *API) SessionOf(b *Browser) (x *people.Session, p *people.Person) {
	if secret := b.Cookie(CookieSession); secret != "" {
		a.machine.View(func(v *fsm.View) { x, p = people.Of(v).SignedIn(TokenDigest(secret), Now()) })
	}
	return x, p
}

// MaxAuthorizationBytes bounds the Authorization header. A longer one is ignored.
const MaxAuthorizationBytes = 1 << 10

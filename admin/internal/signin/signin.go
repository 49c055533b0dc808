package signin

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/password"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) signInRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/session", ID: "sign-in", Tag: "signing in",
		Summary: "Sign in with email and password; the session is a cookie, which works wherever a token does", Reach: api.OfNobody}, h.signIn)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/session", ID: "get-session", Tag: "signing in",
		Summary: "Get the current session", Reach: api.OfAny, Needs: api.AnyMember}, h.getSession)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: "/v1/session", ID: "sign-out", Tag: "signing in",
		Summary: "Sign out, on every node when the call returns", Reach: api.OfNobody}, h.signOut)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/invitations/accept", ID: "accept-invitation", Tag: "signing in",
		Summary: "Accept an invitation and sign in; an invitation works once", Reach: api.OfNobody}, h.acceptInvitation)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/invitations/inspect", ID: "inspect-invitation", Tag: "signing in", Reads: true,
		Summary: "Who is invited to which account, by whom and with which roles; the invitation stays usable", Reach: api.OfNobody}, h.inspectInvitation)
}

// The same for an unknown email, a wrong password, a wrong code and a person who is suspended.
var errBadCredentials = api.NewProblem(http.StatusUnauthorized, api.CodeBadCredentials, "The email, password or code is wrong.")

var errBusy = api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "Too many people are signing in right now. Retry in a moment.")

var errSecondFactor = api.NewProblem(http.StatusUnauthorized, api.CodeSecondFactor, "Enter the code from your authenticator app, or a recovery code.")

type signInInput struct{ Body client.SignIn }

func (h *Handlers) signIn(ctx context.Context, in *signInInput) (*api.Response[client.SignedIn], error) {
	var out *api.Response[client.SignedIn]
	shown := attempt{email: in.Body.Email, password: in.Body.Password, code: in.Body.Code}
	err := h.prove(ctx, shown, func(p *people.Person, proof people.Proof) (err error) {
		out, err = h.begin(api.AsPerson(ctx, p), proof)
		return err
	})
	return out, err
}

// attempt is what somebody shows to be signed in.
type attempt struct {
	email, password, code string
	invited               bool // no account needs to be open yet
}

// prove checks a password, and a code if the person has turned codes on. Only with both right it calls then.
// The guess counts as right if then succeeds: a code that was used before is found out only there.
//
// A browser in which the person has signed in before has guesses of its own. So strangers who guess at the
// email cannot lock the person out of it.
func (h *Handlers) prove(ctx context.Context, shown attempt, then func(*people.Person, people.Proof) error) error {
	email := strings.ToLower(strings.TrimSpace(shown.email))
	b := api.BrowserOf(ctx)
	p := h.personByEmail(email)
	queue, key := h.unknown, guess.KeyOf("email", email)
	if device := b.Device(); p != nil && p.Knows(device) {
		queue, key = h.known, guess.KeyOf("device", p.ID+hex.EncodeToString(device[:])) // people may share a browser
	}
	matches := false
	err := h.guess(ctx, queue, key, func() {
		hash := password.Nobody
		if p != nil {
			hash = password.Hash(p.Password)
		}
		matches = hash.Matches(shown.password)
	})
	if err != nil {
		if p != nil && h.locks.news(key) {
			go h.tellLocked(p) // the answer must take as long as for an email that nobody has
		}
		return err
	}
	step := guess.Wrong
	defer func() { h.report(ctx, key, step) }()
	err = errBadCredentials
	if matches && (shown.invited || h.enters(p)) {
		proof := people.Proof{Person: p.ID, Epoch: p.Epoch, Factors: []string{people.FactorPassword}}
		if err = h.proveCode(p, shown.code, &proof); err == nil {
			err = refusedProof(then(p, proof))
		}
	}
	switch {
	case err == nil:
		step = guess.Right
	case errors.Is(err, errBadCredentials):
		id := ""
		if p != nil {
			id = p.ID
		}
		h.failed(id, b.IP())
	default: // it says nothing about the password: a code is missing, or the cluster did not answer
		step = guess.Void
	}
	return err
}

// refusedProof turns the state machine's refusal of a proof into bad credentials: it was used before.
func refusedProof(err error) error {
	if e, ok := errors.AsType[*schema.Error](err); ok && e.Code == schema.CodeForbidden {
		return errBadCredentials
	}
	return err
}

func (h *Handlers) personByEmail(email string) (p *people.Person) {
	h.Machine().View(func(v *fsm.View) { p = people.Of(v).PersonByEmail(email) })
	return p
}

// enters reports whether any account is open to a person.
func (h *Handlers) enters(p *people.Person) (ok bool) {
	h.Machine().View(func(v *fsm.View) { ok = len(people.Of(v).Memberships(p.ID, api.Now())) > 0 })
	return ok
}

// begin signs a person in: it makes a session, and gives the browser its cookies.
func (h *Handlers) begin(ctx context.Context, proof people.Proof) (*api.Response[client.SignedIn], error) {
	c, cookies := h.newSignIn(ctx, proof)
	if err := h.Propose(ctx, people.Body(c)); err != nil {
		return nil, err
	}
	cookies()
	return h.signedInAs(api.Caller(ctx).Person(), c.Session.ExpiresAt), nil
}

// newSignIn returns the command that begins a session in a browser, and what gives the browser its cookies.
func (h *Handlers) newSignIn(ctx context.Context, proof people.Proof) (c people.SignIn, cookies func()) {
	b := api.BrowserOf(ctx)
	secret, digest := api.NewSecret("")
	c = people.SignIn{Proof: proof, Device: b.Device(), Session: people.Session{
		Digest: digest, ID: "ses_" + ulid.Make().String(), IP: b.IP(), Agent: b.Agent(), ExpiresAt: time.Now().Add(api.SessionTTL).UnixMilli(),
	}}
	device := b.Cookie(api.CookieDevice)
	if device == "" {
		device, c.Device = api.NewSecret("")
	}
	return c, func() {
		h.replaceSession(ctx, secret)
		b.SetCookie(api.CookieDevice, device, api.DeviceTTL)
	}
}

// replaceSession gives the browser the cookie of its new session, and ends its former session, which no page could end later.
func (h *Handlers) replaceSession(ctx context.Context, secret string) {
	if err := h.endBrowsersSession(ctx); err != nil { // the sign-in has happened, and may have spent a code
		h.Log().WarnContext(ctx, "a browser's former session could not be ended", "err", err)
	}
	api.BrowserOf(ctx).SetCookie(api.CookieSession, secret, api.SessionTTL)
}

func (h *Handlers) signedInAs(p *people.Person, ends int64) *api.Response[client.SignedIn] {
	h.Machine().View(func(v *fsm.View) { p = people.Of(v).Person(p.ID) }) // his name may be new
	return &api.Response[client.SignedIn]{Index: h.Applied(), Body: client.SignedIn{Person: client.Person{ID: p.ID, Email: p.Email, Name: p.Name}, ExpiresAt: api.Moment(ends)}}
}

func (h *Handlers) getSession(ctx context.Context, _ *api.Nothing) (*api.Response[client.SignedIn], error) {
	who := api.Caller(ctx)
	if who.Session() == nil || who.Person() == nil {
		return nil, api.NotFound("There is no sign-in session to show, because you sent this request with a token. To see who the token belongs to, call GET /v1/me.")
	}
	return h.signedInAs(who.Person(), who.Session().ExpiresAt), nil
}

func (h *Handlers) signOut(ctx context.Context, _ *api.Nothing) (*api.Done, error) {
	if err := h.endBrowsersSession(ctx); err != nil {
		return nil, err
	}
	api.BrowserOf(ctx).SetCookie(api.CookieSession, "", 0)
	return &api.Done{Index: h.Applied()}, nil
}

// endBrowsersSession ends the session of the request's cookie. Without one there is nothing to end.
func (h *Handlers) endBrowsersSession(ctx context.Context) error {
	b := api.BrowserOf(ctx)
	if b.Cookie(api.CookieSession) == "" {
		return nil
	}
	if err := h.CatchUp(ctx); err != nil { // or a session that this node does not know yet would live on
		return err
	}
	x, p := h.SessionOf(b)
	if x == nil {
		return nil
	}
	end, actor := people.EndSessions{Owner: x.Token, ID: x.ID}, schema.Actor{Type: "token", ID: x.Token, IP: b.IP()}
	if p != nil {
		end.Owner = p.ID
		actor = schema.Actor{Type: "member", ID: p.ID, Name: api.PersonName(p), IP: b.IP()}
	}
	err := h.Propose(api.AsActor(ctx, actor), people.Body(end))
	if e, ok := errors.AsType[*schema.Error](err); ok && e.Code == schema.CodeNotFound {
		return nil
	}
	return err
}

type acceptInvitationInput struct{ Body client.Acceptance }

// acceptInvitation makes somebody a member. There are three ways: his session, the password that he has, or
// a new name and password if he has never signed in.
func (h *Handlers) acceptInvitation(ctx context.Context, in *acceptInvitationInput) (*api.Response[client.SignedIn], error) {
	x := &in.Body
	accept := people.AcceptInvitation{Invitation: api.TokenDigest(x.Token), Name: x.Name}
	p, account := h.invited(accept.Invitation)
	if p == nil {
		return nil, api.NotFound("This invitation is not valid, was already used, or has expired. Ask for a new one.")
	}
	b := api.BrowserOf(ctx)
	if session, owner := h.SessionOf(b); owner != nil && owner.ID == p.ID && people.Himself(session.Factors) {
		accept.Name, accept.SignIn.Proof = "", people.Proof{Person: p.ID, Epoch: p.Epoch}
		if err := h.Propose(api.AsPerson(ctx, p), people.Body(accept)); err != nil {
			return nil, err
		}
		return h.signedInAs(p, session.ExpiresAt), nil
	}
	finish := func(p *people.Person, proof people.Proof) error {
		var cookies func()
		accept.SignIn, cookies = h.newSignIn(ctx, proof)
		err := h.Propose(api.AsPerson(ctx, p), people.Body(accept))
		if err == nil {
			cookies()
		}
		return err
	}
	var err error
	if p.SignsIn() {
		accept.Name = ""
		err = h.proveInvited(ctx, p, x, finish)
	} else {
		if wrong := h.passwordRule(p, account).Check(x.Password); wrong != "" {
			return nil, api.InvalidField("password", "%s", wrong)
		}
		if err = h.hash(ctx, h.unknown, func() { accept.Password = string(password.New(x.Password)) }); err == nil {
			err = finish(p, people.Proof{Person: p.ID, Epoch: p.Epoch, Factors: []string{people.FactorPassword}})
		}
	}
	if err != nil {
		return nil, err
	}
	return h.signedInAs(p, accept.SignIn.Session.ExpiresAt), nil
}

// proveInvited has somebody who has signed in before show his password.
func (h *Handlers) proveInvited(ctx context.Context, p *people.Person, x *client.Acceptance, then func(*people.Person, people.Proof) error) error {
	if x.Password == "" {
		return api.NewProblem(http.StatusUnauthorized, api.CodeBadCredentials, "You already use Bursar with this email address. Enter your existing password, or sign in as %s and then accept the invitation.", p.Email)
	}
	return h.prove(ctx, attempt{p.Email, x.Password, x.Code, true}, then)
}

// invited returns the person whom an invitation is for, and the name of the account. It may be the link by
// which somebody chooses another password, for no account in particular.
func (h *Handlers) invited(digest [32]byte) (p *people.Person, account string) {
	h.Machine().View(func(v *fsm.View) {
		if m := people.Of(v).Invited(digest); m != nil && m.Invitation.ExpiresAt > api.Now() && v.Account(m.Account) != nil {
			p, account = people.Of(v).Person(m.Person), v.Account(m.Account).Name
			return
		}
		p = people.Of(v).Resetting(digest, api.Now())
	})
	return p, account
}

// hash waits for a place to hash a password that is not compared with any.
func (h *Handlers) hash(ctx context.Context, q *password.Queue, f func()) error {
	err := q.Do(ctx, func() bool { f(); return true })
	if errors.Is(err, password.ErrBusy) {
		return errBusy
	}
	return err
}

type inspectInvitationInput struct{ Body client.InvitationQuery }

func (h *Handlers) inspectInvitation(_ context.Context, in *inspectInvitationInput) (*api.Response[client.InvitationDetails], error) {
	var out api.Response[client.InvitationDetails]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		s, digest := people.Of(v), api.TokenDigest(in.Body.Token)
		if p := s.Resetting(digest, api.Now()); p != nil {
			out.Body = client.InvitationDetails{Email: p.Email, Name: p.Name, Roles: []client.InvitedRole{}, ExpiresAt: api.Moment(p.Reset.ExpiresAt)}
			return nil
		}
		m := s.Invited(digest)
		if m == nil || m.Invitation.ExpiresAt <= api.Now() {
			return api.NotFound("This invitation is not valid, was already used, or has expired. Ask for a new one.")
		}
		p := s.Person(m.Person)
		out.Body = client.InvitationDetails{
			Email: p.Email, Name: s.NameOf(m), Account: api.EntityName(v, m.Account, m.Account), Roles: []client.InvitedRole{}, SignsIn: p.SignsIn(), ExpiresAt: api.Moment(m.Invitation.ExpiresAt),
		}
		out.Body.AccountID = m.Account
		out.Body.Require = string(s.Requires(m.Account))
		out.Body.Providers = s.ProvidersFor(m)
		if by := s.Member(m.Account, m.Invitation.By); by != nil {
			out.Body.InvitedBy = cmp.Or(s.Person(by.Person).Name, s.Person(by.Person).Email)
		}
		for _, g := range m.Grants {
			if role := s.Role(m.Account, g.Role); role != nil {
				name := api.RoleName(role, v.Entity(m.Account, g.Entity))
				out.Body.Roles = append(out.Body.Roles, client.InvitedRole{Role: name, Entity: api.EntityName(v, m.Account, g.Entity)})
			}
		}
		return nil
	})
	return &out, err
}

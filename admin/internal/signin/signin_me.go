package signin

import (
	"context"
	"encoding/hex"
	"net/http"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/password"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (h *Handlers) myRoutes() {
	const sessions, tokens = "/v1/me/sessions", "/v1/me/tokens"
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: "/v1/me/password", ID: "put-my-password", Tag: "signing in",
		Summary: "Change your password; all other sessions, all logins and all personal tokens end", Reach: api.OfAny, Needs: api.AnyMember}, h.putPassword)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: sessions, ID: "list-my-sessions", Tag: "signing in",
		Summary: "List your sessions", Reach: api.OfAny, Needs: api.AnyMember}, h.listSessions)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: sessions, ID: "end-my-sessions", Tag: "signing in",
		Summary: "Sign out of all sessions, including this one, and end your logins", Reach: api.OfAny, Needs: api.AnyMember}, h.endSessions)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: sessions + "/{id}", ID: "end-my-session", Tag: "signing in",
		Summary: "Sign out of one session", Reach: api.OfAny, Needs: api.AnyMember}, h.endSession)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: tokens, ID: "create-my-token", Tag: "signing in",
		Summary: "Create a personal token; its secret is returned only once", Reach: api.OfAny, Needs: api.AnyMember}, h.createMyToken)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: tokens, ID: "list-my-tokens", Tag: "signing in",
		Summary: "List your personal tokens, without their secrets", Reach: api.OfAny, Needs: api.AnyMember}, h.listMyTokens)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: tokens + "/{id}", ID: "delete-my-token", Tag: "signing in",
		Summary: "Revoke a personal token, on every node when the call returns", Reach: api.OfAny, Needs: api.AnyMember}, h.deleteMyToken)
}

// mySession returns the session that asks, and its person.
func mySession(ctx context.Context) (*people.Session, *people.Person, error) {
	who := api.Caller(ctx)
	if who.Person() == nil || who.Session() == nil {
		return nil, nil, api.Forbidden("A token cannot do this. Sign in to the console as a member.")
	}
	return who.Session(), who.Person(), nil
}

type putPasswordInput struct{ Body client.NewPassword }

func (h *Handlers) putPassword(ctx context.Context, in *putPasswordInput) (*api.Done, error) {
	session, p, err := h.changingPassword(ctx, in.Body.Old)
	if err != nil {
		return nil, err
	}
	if wrong := h.passwordRule(p, "").Check(in.Body.New); wrong != "" {
		return nil, api.InvalidField("new", "%s", wrong)
	}
	api.Exists(ctx, p.Password != "")
	set := people.SetPassword{Person: p.ID, Epoch: p.Epoch, Keep: session.Digest, Short: password.Characters(in.Body.New) < people.MinPassword}
	if err := h.hash(ctx, h.known, func() { set.Password = string(password.New(in.Body.New)) }); err != nil {
		return nil, err
	}
	if err := h.Propose(api.AsPerson(ctx, p), people.Body(set)); err != nil {
		return nil, err
	}
	h.mailChange(ctx, p, "Your Bursar password was changed")
	return &api.Done{Index: h.Applied()}, nil
}

// changingPassword is changingSignIn, and also checks the current password. A fresh sign-in by passkey needs none, so that
// a passkey's owner can replace a forgotten password.
func (h *Handlers) changingPassword(ctx context.Context, old string) (*people.Session, *people.Person, error) {
	session, p, err := ownSession(ctx)
	if err != nil {
		return nil, nil, err
	}
	isByPasskey := old == "" && slices.Contains(session.Factors, people.FactorPasskey)
	if isByPasskey || p.Password == "" {
		return h.changingSignIn(ctx)
	}
	if _, _, err := h.changingSignIn(ctx, people.FactorPassword); err != nil {
		return nil, nil, err
	}
	return session, p, h.checkOld(ctx, p, old)
}

// checkOld has a person show the password that he has. Guesses at it are counted for this session alone.
func (h *Handlers) checkOld(ctx context.Context, p *people.Person, old string) error {
	session := api.Caller(ctx).Session()
	key, matches := guess.KeyOf("session", hex.EncodeToString(session.Digest[:])), false
	if err := h.guess(ctx, h.known, key, func() { matches = password.Hash(p.Password).Matches(old) }); err != nil {
		return err
	}
	if !matches {
		h.report(ctx, key, guess.Wrong)
		h.failed(p.ID, api.BrowserOf(ctx).IP())
		return api.NewProblem(http.StatusUnauthorized, api.CodeBadCredentials, "The current password is wrong.")
	}
	h.report(ctx, key, guess.Right)
	return nil
}

// passwordRule returns which passwords are good for a person who is to belong to an account, too.
func (h *Handlers) passwordRule(p *people.Person, account string) password.Rule {
	r := password.Rule{Min: people.MinPassword, Taken: []string{p.Email, p.Name, account}, Advice: " With an authenticator app, 8 characters are enough."}
	if p.HasApp() {
		r.Min, r.Advice = people.MinSecondPassword, ""
	}
	h.Machine().View(func(v *fsm.View) {
		for _, m := range people.Of(v).Memberships(p.ID, api.Now()) {
			if x := v.Account(m.Account); x != nil { // it may be being purged
				r.Taken = append(r.Taken, x.ID, x.Name)
			}
		}
	})
	return r
}

func (h *Handlers) listSessions(ctx context.Context, _ *api.Nothing) (*api.Response[client.List[client.Session]], error) {
	own, p, err := mySession(ctx)
	if err != nil {
		return nil, err
	}
	var all []*people.Session
	index, _ := h.View(func(v *fsm.View) error { all = people.Of(v).Sessions(p.ID, api.Now()); return nil })
	out := client.List[client.Session]{Items: []client.Session{}}
	for _, x := range all {
		if !people.Reaches(people.VouchedIn(own.Factors), x.Factors) {
			continue
		}
		out.Items = append(out.Items, client.Session{
			ID: x.ID, Factors: api.OrNone(x.Factors), IP: x.IP, Agent: x.Agent, Current: x.ID == own.ID, CreatedAt: api.Moment(x.CreatedAt), ExpiresAt: api.Moment(x.ExpiresAt),
		})
	}
	return &api.Response[client.List[client.Session]]{Index: index, Body: out}, nil
}

type mineInput struct {
	ID string `path:"id"`
}

func (h *Handlers) endSession(ctx context.Context, in *mineInput) (*api.Done, error) {
	return h.endMine(ctx, in.ID)
}

// endSessions ends the logins first, so that the caller can still repeat the request if it fails between the two.
func (h *Handlers) endSessions(ctx context.Context, _ *api.Nothing) (*api.Done, error) {
	if _, _, err := mySession(ctx); err != nil {
		return nil, err
	}
	if _, err := h.endMyLogins(ctx, func(*access.Login) bool { return true }); err != nil {
		return nil, err
	}
	return h.endMine(ctx, "")
}

func (h *Handlers) endMine(ctx context.Context, id string) (*api.Done, error) {
	own, p, err := mySession(ctx)
	if err == nil {
		err = h.Propose(api.AsPerson(ctx, p), people.Body(people.EndSessions{Owner: p.ID, ID: id, In: people.VouchedIn(own.Factors)}))
	}
	if err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

type createMyTokenInput struct{ Body client.PersonalToken }

// createMyToken makes a token. Somebody whom an identity provider has signed in may have one, too: it opens
// what his session opens.
func (h *Handlers) createMyToken(ctx context.Context, in *createMyTokenInput) (*api.Response[client.PersonalToken], error) {
	who, x := api.Caller(ctx), &in.Body
	if who.Person() == nil || who.Session() == nil {
		return nil, api.Forbidden("A token cannot create a personal token. Sign in to the console as a member.")
	}
	if who.In(x.Account) == nil {
		return nil, who.NoAccess(x.Account)
	}
	secret, digest := api.NewToken()
	make := people.MakeToken{By: who.By(x.Account), Epoch: who.Person().Epoch, Token: people.Token{
		Digest: digest, ID: "tok_" + ulid.Make().String(), Person: who.Person().ID, Factors: who.Session().Factors, Account: x.Account, Name: x.Name,
	}}
	for _, p := range x.Permissions {
		make.Token.Permissions = append(make.Token.Permissions, people.Permission(p))
	}
	if x.ExpiresAt != nil {
		make.Token.ExpiresAt = api.ExpiryOf(*x.ExpiresAt)
	}
	if err := h.Propose(ctx, people.Body(make)); err != nil {
		return nil, err
	}
	make.Token.CreatedAt = api.Now()
	out := api.Response[client.PersonalToken]{Index: h.Applied(), Body: wireMyToken(&make.Token)}
	out.Body.Token = secret
	return &out, nil
}

func (h *Handlers) listMyTokens(ctx context.Context, _ *api.Nothing) (*api.Response[client.List[client.PersonalToken]], error) {
	own, p, err := mySession(ctx)
	if err != nil {
		return nil, err
	}
	var all []*people.Token
	index, _ := h.View(func(v *fsm.View) error { all = people.Of(v).Tokens(p.ID, api.Now()); return nil })
	out := client.List[client.PersonalToken]{Items: []client.PersonalToken{}}
	for _, x := range all {
		if !people.Reaches(people.VouchedIn(own.Factors), x.Factors) {
			continue
		}
		out.Items = append(out.Items, wireMyToken(x))
	}
	return &api.Response[client.List[client.PersonalToken]]{Index: index, Body: out}, nil
}

func wireMyToken(x *people.Token) client.PersonalToken {
	out := client.PersonalToken{ID: x.ID, Name: x.Name, Account: x.Account, Permissions: []string{}, ExpiresAt: api.MomentOrNull(x.ExpiresAt), CreatedAt: api.MomentOrNull(x.CreatedAt)}
	for _, p := range x.Permissions {
		out.Permissions = append(out.Permissions, string(p))
	}
	return out
}

func (h *Handlers) deleteMyToken(ctx context.Context, in *mineInput) (*api.Done, error) {
	own, p, err := mySession(ctx)
	if err == nil {
		err = h.Propose(api.AsPerson(ctx, p), people.Body(people.DropToken{Person: p.ID, ID: in.ID, In: people.VouchedIn(own.Factors)}))
	}
	if err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

package signin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) loginRoutes() {
	const request, logins = "/v1/me/login-requests/{code}", "/v1/me/logins"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: request, ID: "get-my-login-request", Tag: "signing in",
		Summary: "Get the login that waits for a code; five wrong codes lock you out temporarily", Reach: api.OfAny, Needs: api.AnyMember}, h.getLoginRequest)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: request + "/approve", ID: "approve-my-login", Tag: "signing in",
		Summary: "Let the program that shows this code act as you", Reach: api.OfAny, Needs: api.AnyMember}, h.approveLogin)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: request + "/deny", ID: "deny-my-login", Tag: "signing in",
		Summary: "Refuse the program that shows this code", Reach: api.OfAny, Needs: api.AnyMember}, h.denyLogin)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: logins, ID: "list-my-logins", Tag: "signing in",
		Summary: "List the programs that are logged in as you, newest first", Reach: api.OfAny, Needs: api.AnyMember}, h.listLogins)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: logins + "/{id}", ID: "delete-my-login", Tag: "signing in",
		Summary: "End a login and the keys that it has made, on every node when the call returns", Reach: api.OfAny, Needs: api.AnyMember}, h.deleteLogin)
}

type loginRequestInput struct {
	Code string `path:"code"`
}

// undecided returns the login request with a user code. It counts a wrong code against the person.
func (h *Handlers) undecided(ctx context.Context, code string) (r *access.LoginRequest, err error) {
	_, p, err := mySession(ctx)
	if err != nil {
		return nil, err
	}
	key := guess.KeyOf("login code", p.ID)
	if wait := h.locks.wait(key); wait > 0 {
		return nil, errLocked(wait)
	}
	if err := h.takeGuess(ctx, key); err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) { r = access.Of(v).Undecided(normalUserCode(code), api.Now()) })
	if r == nil {
		h.report(ctx, key, guess.Wrong)
		return nil, api.NotFound("No login is waiting for this code. Check the code, or start the login again.")
	}
	h.report(ctx, key, guess.Void) // a right code forgives nothing, because anybody can make one
	return r, nil
}

func (h *Handlers) getLoginRequest(ctx context.Context, in *loginRequestInput) (*api.Response[client.LoginRequest], error) {
	r, err := h.undecided(ctx, in.Code)
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.LoginRequest]{Body: client.LoginRequest{
		Code: shownUserCode(r.UserCode), Client: r.Client.Name, IP: r.Client.IP, Agent: r.Client.Agent, Control: r.Client.Control,
		Accounts: []client.LoginAccount{}, CreatedAt: api.Moment(r.CreatedAt), ExpiresAt: api.Moment(r.ExpiresAt()),
	}}
	out.Index, err = h.View(func(v *fsm.View) error {
		for _, rights := range api.Caller(ctx).Rights() {
			if r.Within != "" && r.Within != rights.Account {
				continue
			}
			account := client.LoginAccount{ID: rights.Account, Name: v.Account(rights.Account).Name, Places: []client.KeyPlace{}}
			for _, id := range access.Of(v).SpendingPlaces(v, rights) {
				account.Places = append(account.Places, api.WirePlace(v.Entity(rights.Account, id)))
			}
			out.Body.Accounts = append(out.Body.Accounts, account)
		}
		out.Body.ClosedAccounts = slices.DeleteFunc(api.Caller(ctx).ClosedAccounts(v), func(closed client.ClosedAccount) bool {
			return r.Within != "" && r.Within != closed.Account
		})
		return nil
	})
	return out, err
}

type approveLoginInput struct {
	Code string `path:"code"`
	Body *client.LoginApproval
}

func (h *Handlers) approveLogin(ctx context.Context, in *approveLoginInput) (*api.Done, error) {
	r, err := h.undecided(ctx, in.Code)
	if err != nil {
		return nil, err
	}
	who, choice := api.Caller(ctx), cmp.Or(in.Body, &client.LoginApproval{})
	account := cmp.Or(choice.Account, who.Bound())
	rights := who.In(account)
	switch {
	case account == "" && len(who.Rights()) == 0:
		return nil, who.NoAccess("")
	case account == "":
		return nil, api.InvalidField("account", "You belong to several accounts. Choose the one that this login is for.")
	case rights == nil:
		return nil, who.NoAccess(account)
	}
	who.MarkJudged() // the command judges the member
	ctx = api.ActingIn(ctx, account)
	approval := &access.Approval{Account: account, Member: rights.ID, Epoch: who.Person().Epoch, Factors: who.Session().Factors, Since: who.Session().CreatedAt}
	if approval.Key, err = h.signInKey(ctx, rights, choice.Entity); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, access.Body(access.DecideLogin{UserCode: r.UserCode, Approval: approval})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

// signInKey returns a member's sign-in key at an entity, or at their first place, and makes it if there is none.
// It returns "" if they may spend nowhere.
func (h *Handlers) signInKey(ctx context.Context, rights *people.Rights, entity string) (id string, err error) {
	read := func(v *fsm.View) {
		if places := access.Of(v).SpendingPlaces(v, rights); entity == "" && len(places) > 0 {
			entity = places[0]
		}
		if entity != "" && !access.MaySpendAt(v, rights, entity) {
			err = api.MayNot(people.KeyOwn, entity)
		} else if k := access.Of(v).SignInKey(rights.Account, rights.ID, entity); k != nil {
			id = k.ID
		}
	}
	if h.Machine().View(read); err != nil || id != "" || entity == "" {
		return id, err
	}
	_, digest := api.NewKeySecret()
	if err := h.Propose(ctx, access.Body(access.NewSignInKey(rights.Account, rights.ID, entity, access.IDPrefix+ulid.Make().String(), digest, api.NewKeySeed()))); err != nil {
		return "", err
	}
	h.Machine().View(read)
	return id, err
}

func (h *Handlers) denyLogin(ctx context.Context, in *loginRequestInput) (*api.Done, error) {
	r, err := h.undecided(ctx, in.Code)
	if err == nil {
		err = h.Propose(api.AsPerson(ctx, api.Caller(ctx).Person()), access.Body(access.DecideLogin{UserCode: r.UserCode}))
	}
	if err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

// myLogins returns the caller's logins in the accounts that the caller reaches, newest first.
func myLogins(v *fsm.View, who *api.Identity) (all []*access.Login, err error) {
	if who.Person() == nil || who.Session() == nil && who.Login() == nil {
		return nil, api.Forbidden("You cannot view or end logins with an access token. Sign in to the console as a member, or run `bursar login`.")
	}
	for _, r := range who.Rights() {
		all = append(all, access.Of(v).Logins(r.Account, r.ID, api.Now())...)
	}
	sorting.By(all, func(a, b *access.Login) int { return cmp.Compare(b.ID, a.ID) })
	return all, nil
}

func (h *Handlers) listLogins(ctx context.Context, _ *api.Nothing) (out *api.Response[client.List[client.Login]], err error) {
	who := api.Caller(ctx)
	out = &api.Response[client.List[client.Login]]{Body: client.List[client.Login]{Items: []client.Login{}}}
	out.Index, err = h.View(func(v *fsm.View) error {
		all, err := myLogins(v, &who)
		for _, l := range all {
			x := client.Login{
				ID: l.ID, Account: l.Account, Client: l.Client.Name, IP: l.Client.IP, Agent: l.Client.Agent, Key: l.Key, Control: l.Client.Control,
				Current: who.Login() != nil && who.Login().ID == l.ID, CreatedAt: api.Moment(l.CreatedAt), RefreshedAt: api.Moment(l.RefreshedAt), ExpiresAt: api.Moment(l.ExpiresAt),
			}
			if k := access.Of(v).Key(l.Account, l.Key); k != nil {
				x.Entity = k.Entity
			}
			if account := v.Account(l.Account); account != nil {
				x.AccountName = account.Name
			}
			if entity := v.Entity(l.Account, x.Entity); entity != nil {
				x.EntityName = entity.Name
			}
			out.Body.Items = append(out.Body.Items, x)
		}
		return err
	})
	return out, err
}

func (h *Handlers) deleteLogin(ctx context.Context, in *mineInput) (*api.Done, error) {
	found, err := h.endMyLogins(ctx, func(l *access.Login) bool { return l.ID == in.ID })
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, api.NotFound("None of your active logins has this ID. The login may have already ended.")
	}
	return &api.Done{Index: h.Applied()}, nil
}

// endMyLogins ends those of the caller's logins that are chosen, and reports whether there were any.
func (h *Handlers) endMyLogins(ctx context.Context, chosen func(*access.Login) bool) (found bool, err error) {
	who := api.Caller(ctx)
	var all []*access.Login
	if h.Machine().View(func(v *fsm.View) { all, err = myLogins(v, &who) }); err != nil {
		return false, err
	}
	who.MarkJudged()
	for _, l := range all {
		if !chosen(l) {
			continue
		}
		found = true
		err := h.Propose(api.ActingIn(ctx, l.Account), access.Body(access.EndLogin{Account: l.Account, Member: l.Member, ID: l.ID}))
		if rejected, ok := errors.AsType[*schema.Error](err); err != nil && (!ok || rejected.Code != schema.CodeNotFound) { // it may have just ended
			return true, err
		}
	}
	return found, nil
}

package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (a *api) loginRoutes() {
	const request, logins = "/v1/me/login-requests/{code}", "/v1/me/logins"
	handle(a, route{method: http.MethodGet, path: request, id: "get-my-login-request", tag: "signing in",
		summary: "Get the login that waits for a code; five wrong codes lock you out temporarily", reach: ofAny, needs: anyMember}, a.getLoginRequest)
	handle(a, route{method: http.MethodPost, path: request + "/approve", id: "approve-my-login", tag: "signing in",
		summary: "Let the program that shows this code act as you", reach: ofAny, needs: anyMember}, a.approveLogin)
	handle(a, route{method: http.MethodPost, path: request + "/deny", id: "deny-my-login", tag: "signing in",
		summary: "Refuse the program that shows this code", reach: ofAny, needs: anyMember}, a.denyLogin)
	handle(a, route{method: http.MethodGet, path: logins, id: "list-my-logins", tag: "signing in",
		summary: "List the programs that are logged in as you, newest first", reach: ofAny, needs: anyMember}, a.listLogins)
	handle(a, route{method: http.MethodDelete, path: logins + "/{id}", id: "delete-my-login", tag: "signing in",
		summary: "End a login and the keys that it has made, on every node when the call returns", reach: ofAny, needs: anyMember}, a.deleteLogin)
}

type loginRequestInput struct {
	Code string `path:"code"`
}

// undecided returns the login request with a user code. It counts a wrong code against the person.
func (a *api) undecided(ctx context.Context, code string) (r *access.LoginRequest, err error) {
	_, p, err := mySession(ctx)
	if err != nil {
		return nil, err
	}
	key := guess.KeyOf("login code", p.ID)
	if wait := a.locks.wait(key); wait > 0 {
		return nil, errLocked(wait)
	}
	if err := a.takeGuess(ctx, key); err != nil {
		return nil, err
	}
	a.machine.View(func(v *fsm.View) { r = access.Of(v).Undecided(normalUserCode(code), now()) })
	if r == nil {
		a.report(ctx, key, guess.Wrong)
		return nil, notFound("no login is waiting for this code; check it, or start the login again")
	}
	a.report(ctx, key, guess.Void) // a right code forgives nothing, because anybody can make one
	return r, nil
}

func (a *api) getLoginRequest(ctx context.Context, in *loginRequestInput) (*answer[client.LoginRequest], error) {
	r, err := a.undecided(ctx, in.Code)
	if err != nil {
		return nil, err
	}
	out := &answer[client.LoginRequest]{Body: client.LoginRequest{
		Code: shownUserCode(r.UserCode), Client: r.Client.Name, IP: r.Client.IP, Agent: r.Client.Agent, Control: r.Client.Control,
		Accounts: []client.LoginAccount{}, CreatedAt: moment(r.CreatedAt), ExpiresAt: moment(r.ExpiresAt()),
	}}
	out.Index, err = a.view(func(v *fsm.View) error {
		for _, rights := range whoAsks(ctx).rights {
			if r.Within != "" && r.Within != rights.Account {
				continue
			}
			account := client.LoginAccount{ID: rights.Account, Name: v.Account(rights.Account).Name, Places: []client.KeyPlace{}}
			for _, id := range access.Of(v).SpendingPlaces(v, rights) {
				account.Places = append(account.Places, wirePlace(v.Entity(rights.Account, id)))
			}
			out.Body.Accounts = append(out.Body.Accounts, account)
		}
		return nil
	})
	return out, err
}

type approveLoginInput struct {
	Code string `path:"code"`
	Body *client.LoginApproval
}

func (a *api) approveLogin(ctx context.Context, in *approveLoginInput) (*done, error) {
	r, err := a.undecided(ctx, in.Code)
	if err != nil {
		return nil, err
	}
	who, choice := whoAsks(ctx), cmp.Or(in.Body, &client.LoginApproval{})
	account := cmp.Or(choice.Account, who.bound())
	rights := who.in(account)
	switch {
	case account == "":
		return nil, invalidField("account", "is required, because you belong to several accounts")
	case rights == nil:
		return nil, noAccount(account)
	}
	who.MarkJudged() // the command judges the member
	ctx = actingIn(ctx, account)
	approval := &access.Approval{Account: account, Member: rights.ID, Epoch: who.person.Epoch, Factors: who.session.Factors, Since: who.session.CreatedAt}
	if approval.Key, err = a.signInKey(ctx, rights, choice.Entity); err != nil {
		return nil, err
	}
	if err := a.propose(ctx, access.Body(access.DecideLogin{UserCode: r.UserCode, Approval: approval})); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

// signInKey returns a member's sign-in key at an entity, or at their first place, and makes it if there is none.
// It returns "" if they may spend nowhere.
func (a *api) signInKey(ctx context.Context, rights *people.Rights, entity string) (id string, err error) {
	read := func(v *fsm.View) {
		if places := access.Of(v).SpendingPlaces(v, rights); entity == "" && len(places) > 0 {
			entity = places[0]
		}
		if entity != "" && !access.MaySpendAt(v, rights, entity) {
			err = mayNot(people.KeyOwn, entity)
		} else if k := access.Of(v).SignInKey(rights.Account, rights.ID, entity); k != nil {
			id = k.ID
		}
	}
	if a.machine.View(read); err != nil || id != "" || entity == "" {
		return id, err
	}
	_, digest := newSecret()
	if err := a.propose(ctx, access.Body(access.NewSignInKey(rights.Account, rights.ID, entity, access.IDPrefix+ulid.Make().String(), digest, newSeed()))); err != nil {
		return "", err
	}
	a.machine.View(read)
	return id, err
}

func (a *api) denyLogin(ctx context.Context, in *loginRequestInput) (*done, error) {
	r, err := a.undecided(ctx, in.Code)
	if err == nil {
		err = a.propose(as(ctx, whoAsks(ctx).person), access.Body(access.DecideLogin{UserCode: r.UserCode}))
	}
	if err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

// myLogins returns the caller's logins in the accounts that the caller reaches, newest first.
func myLogins(v *fsm.View, who *identity) (all []*access.Login, err error) {
	if who.person == nil || who.session == nil && who.login == nil {
		return nil, forbidden("this needs a session or a login, not a token: run bursar login")
	}
	for _, r := range who.rights {
		all = append(all, access.Of(v).Logins(r.Account, r.ID, now())...)
	}
	slices.SortFunc(all, func(a, b *access.Login) int { return cmp.Compare(b.ID, a.ID) })
	return all, nil
}

func (a *api) listLogins(ctx context.Context, _ *nothing) (out *answer[client.List[client.Login]], err error) {
	who := whoAsks(ctx)
	out = &answer[client.List[client.Login]]{Body: client.List[client.Login]{Items: []client.Login{}}}
	out.Index, err = a.view(func(v *fsm.View) error {
		all, err := myLogins(v, &who)
		for _, l := range all {
			x := client.Login{
				ID: l.ID, Account: l.Account, Client: l.Client.Name, IP: l.Client.IP, Agent: l.Client.Agent, Key: l.Key, Control: l.Client.Control,
				Current: who.login != nil && who.login.ID == l.ID, CreatedAt: moment(l.CreatedAt), RefreshedAt: moment(l.RefreshedAt), ExpiresAt: moment(l.ExpiresAt),
			}
			if k := access.Of(v).Key(l.Account, l.Key); k != nil {
				x.Entity = k.Entity
			}
			out.Body.Items = append(out.Body.Items, x)
		}
		return err
	})
	return out, err
}

func (a *api) deleteLogin(ctx context.Context, in *mineInput) (*done, error) {
	found, err := a.endMyLogins(ctx, func(l *access.Login) bool { return l.ID == in.ID })
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, notFound("you have no such login; it may have ended")
	}
	return &done{Index: a.applied()}, nil
}

// endMyLogins ends those of the caller's logins that are chosen, and reports whether there were any.
func (a *api) endMyLogins(ctx context.Context, chosen func(*access.Login) bool) (found bool, err error) {
	who := whoAsks(ctx)
	var all []*access.Login
	if a.machine.View(func(v *fsm.View) { all, err = myLogins(v, &who) }); err != nil {
		return false, err
	}
	who.MarkJudged()
	for _, l := range all {
		if !chosen(l) {
			continue
		}
		found = true
		err := a.propose(actingIn(ctx, l.Account), access.Body(access.EndLogin{Account: l.Account, Member: l.Member, ID: l.ID}))
		if rejected, ok := errors.AsType[*fsm.Error](err); err != nil && (!ok || rejected.Code != fsm.CodeNotFound) { // it may have just ended
			return true, err
		}
	}
	return found, nil
}

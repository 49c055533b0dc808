package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"sync"
)

// SignIn signs a person in and returns an Admin that acts as him, at every endpoint. SignOut ends that.
// Errors: a *Problem whose code is "bad_credentials", or "second_factor_required" if s has no code and
// the person has turned codes on.
func (s SignIn) SignIn(ctx context.Context, endpoints []string, options ...AdminOption) (*Admin, SignedIn, error) {
	return enter(ctx, endpoints, "/v1/session", s, options)
}

// Accept accepts an invitation and signs the person in, as SignIn does.
func (x Acceptance) Accept(ctx context.Context, endpoints []string, options ...AdminOption) (*Admin, SignedIn, error) {
	return enter(ctx, endpoints, "/v1/invitations/accept", x, options)
}

func enter(ctx context.Context, endpoints []string, path string, body any, options []AdminOption) (*Admin, SignedIn, error) {
	a, err := NewAdmin(endpoints, "none", options...)
	if err != nil {
		return nil, SignedIn{}, err
	}
	h := *a.caller.http // the cookies are this person's alone
	h.Jar = &cookies{byName: map[string]*http.Cookie{}}
	a.caller.http, a.caller.token = &h, ""
	in, err := write[SignedIn](ctx, a, http.MethodPost, path, once, body)
	if err != nil {
		a.Close()
		return nil, SignedIn{}, err
	}
	return a, in, nil
}

// cookies are those of one cluster, whose nodes have several hosts.
type cookies struct {
	mu     sync.Mutex
	byName map[string]*http.Cookie
}

// SetCookies implements http.CookieJar.
func (c *cookies) SetCookies(_ *url.URL, set []*http.Cookie) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range set {
		if x.MaxAge < 0 {
			delete(c.byName, x.Name)
			continue
		}
		c.byName[x.Name] = &http.Cookie{Name: x.Name, Value: x.Value}
	}
}

// Cookies implements http.CookieJar.
func (c *cookies) Cookies(*url.URL) (all []*http.Cookie) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.byName {
		all = append(all, x)
	}
	return all
}

// SignOut ends the session of an Admin that came from a sign-in.
func (a *Admin) SignOut(ctx context.Context) error { return a.remove(ctx, "/v1/session") }

// SetPassword gives the person who is signed in another password. All his other sessions end, and all his
// personal tokens.
func (a *Admin) SetPassword(ctx context.Context, p NewPassword) error {
	return a.send(ctx, http.MethodPut, "/v1/me/password", once, p, nil)
}

// Sessions lists the browsers in which the person is signed in, the latest first.
func (a *Admin) Sessions(ctx context.Context) iter.Seq2[Session, error] {
	return pages[Session](ctx, a, "/v1/me/sessions", nil)
}

// EndSession signs the person out in one browser; id "": in all.
func (a *Admin) EndSession(ctx context.Context, id string) error {
	path := "/v1/me/sessions"
	if id != "" {
		path += "/" + url.PathEscape(id)
	}
	return a.remove(ctx, path)
}

// CreatePersonalToken makes a token of the person's own. Only this answer has its secret.
func (a *Admin) CreatePersonalToken(ctx context.Context, t PersonalToken) (PersonalToken, error) {
	return write[PersonalToken](ctx, a, http.MethodPost, "/v1/me/tokens", once, t)
}

// PersonalTokens lists the person's own tokens, the latest first.
func (a *Admin) PersonalTokens(ctx context.Context) iter.Seq2[PersonalToken, error] {
	return pages[PersonalToken](ctx, a, "/v1/me/tokens", nil)
}

// DeletePersonalToken ends a token of the person's own.
func (a *Admin) DeletePersonalToken(ctx context.Context, id string) error {
	return a.remove(ctx, "/v1/me/tokens/"+url.PathEscape(id))
}

// OfferTOTP returns what an authenticator app needs. ConfirmTOTP turns its codes on.
func (a *Admin) OfferTOTP(ctx context.Context) (TOTP, error) {
	return write[TOTP](ctx, a, http.MethodPost, "/v1/me/totp", once, nil)
}

// ConfirmTOTP turns one-time codes on, with the first of them.
func (a *Admin) ConfirmTOTP(ctx context.Context, code string) (RecoveryCodes, error) {
	return write[RecoveryCodes](ctx, a, http.MethodPost, "/v1/me/totp/confirm", once, OneTimeCode{Code: code})
}

// DropTOTP turns one-time codes off, with one of them or a recovery code.
func (a *Admin) DropTOTP(ctx context.Context, code string) error {
	return a.send(ctx, http.MethodDelete, "/v1/me/totp", once, OneTimeCode{Code: code}, nil)
}

// Passkeys lists the person's passkeys. Only a browser can add one.
func (a *Admin) Passkeys(ctx context.Context) iter.Seq2[Passkey, error] {
	return pages[Passkey](ctx, a, "/v1/me/passkeys", nil)
}

// DeletePasskey removes a passkey of the person.
func (a *Admin) DeletePasskey(ctx context.Context, id string) error {
	return a.remove(ctx, "/v1/me/passkeys/"+url.PathEscape(id))
}

func identityProviders(account string) string { return accountPath(account) + "/identity-providers" }

// PutIdentityProvider makes or changes the identity provider p.ID of an account.
func (a *Admin) PutIdentityProvider(ctx context.Context, account string, p IdentityProvider) (IdentityProvider, error) {
	return write[IdentityProvider](ctx, a, http.MethodPut, identityProviders(account)+"/"+url.PathEscape(p.ID), repeatable, p)
}

// IdentityProviders lists the identity providers of an account by id.
func (a *Admin) IdentityProviders(ctx context.Context, account string) iter.Seq2[IdentityProvider, error] {
	return pages[IdentityProvider](ctx, a, identityProviders(account), nil)
}

// DeleteIdentityProvider deletes an identity provider. The roles that its groups gave go with it.
func (a *Admin) DeleteIdentityProvider(ctx context.Context, account, id string) error {
	return a.remove(ctx, identityProviders(account)+"/"+url.PathEscape(id))
}

// RequireSignIn sets how people have to sign in to enter an account: "oidc", "second_factor", or "" for as
// they like.
func (a *Admin) RequireSignIn(ctx context.Context, account, require string) (Account, error) {
	return write[Account](ctx, a, http.MethodPut, accountPath(account), repeatable, struct {
		SignIn SignInRule `json:"sign_in"`
	}{SignInRule{Require: require}})
}

// ResetPerson takes from a person all that he signs in with, and gives him a link by which he chooses another
// password. The answer has the link only if no mail can be sent. It takes a token of the whole cluster.
func (a *Admin) ResetPerson(ctx context.Context, email string) (Invitation, error) {
	return write[Invitation](ctx, a, http.MethodPost, "/v1/persons/reset", once, Reset{Email: email})
}

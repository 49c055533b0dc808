package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"sync"
	"time"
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

// SignIn is the body of POST /v1/session.
type SignIn struct {
	Email    string `json:"email" minLength:"1"`
	Password string `json:"password" minLength:"1"`
	Code     string `json:"code,omitempty" doc:"2FA code from the authenticator app, or a recovery code; only if 2FA is enabled"`
}

// SignedIn is the answer to a sign-in. The session itself is in a cookie.
type SignedIn struct {
	Person    Person    `json:"person"`
	ExpiresAt time.Time `json:"expires_at"`
}

// Acceptance is the body of POST /v1/invitations/accept. Name and password are for somebody who has never
// signed in. Everybody else accepts while he is signed in, or with his password.
type Acceptance struct {
	Token    string `json:"token" minLength:"1" doc:"the secret of the invitation: inv_…"`
	Name     string `json:"name,omitempty"`
	Password string `json:"password,omitempty" doc:"at least 15 characters; a person who has signed in before sends their existing password"`
	Code     string `json:"code,omitempty" doc:"as at a sign-in"`
}

// Session is a browser in which a person is signed in.
type Session struct {
	ID        string    `json:"id"`
	Factors   []string  `json:"factors" nullable:"false" doc:"how the person authenticated: password, totp, recovery, passkey, oidc:<account>/<provider>"`
	IP        string    `json:"ip"`
	Agent     string    `json:"agent" doc:"the browser's User-Agent"`
	Current   bool      `json:"current" doc:"it is the current session"`
	CreatedAt time.Time `json:"created_at"`
	ExpiresAt time.Time `json:"expires_at"`
}

// PersonalToken is a person's own token for programs. It does what it names, in one account, and never more
// than the person may at the moment. Its secret is present once, in the answer that made it.
type PersonalToken struct {
	ID          string     `json:"id,omitempty" readOnly:"true"`
	Name        string     `json:"name" minLength:"1"`
	Account     string     `json:"account" minLength:"1"`
	Permissions []string   `json:"permissions" minItems:"1" maxItems:"100" nullable:"false" doc:"such as ledger:read"`
	ExpiresAt   *time.Time `json:"expires_at" required:"false" doc:"null: never"`
	CreatedAt   *time.Time `json:"created_at,omitempty" readOnly:"true"`
	Token       string     `json:"token,omitempty" readOnly:"true" doc:"returned only once"`
}

// NewPassword is the body of PUT /v1/me/password.
type NewPassword struct {
	Old string `json:"old,omitempty" doc:"the current password; not needed within five minutes of a sign-in with a passkey"`
	New string `json:"new" minLength:"1" doc:"at least 15 characters, or 8 with 2FA; at most 256 bytes; no common password or repetition"`
}

// TOTP is what an authenticator app needs to make one-time codes.
type TOTP struct {
	Secret string `json:"secret" doc:"in base32, to type in"`
	URI    string `json:"uri" doc:"the same for a QR code: otpauth://…"`
}

// OneTimeCode is a one-time code of an authenticator app, or a recovery code.
type OneTimeCode struct {
	Code string `json:"code" required:"false" doc:"not needed to disable 2FA within five minutes of a sign-in with a second factor"`
}

// RecoveryCodes sign in once each, in place of a one-time code. They are in this answer and nowhere else.
type RecoveryCodes struct {
	RecoveryCodes []string `json:"recovery_codes" nullable:"false"`
}

// Passkey is a key in a person's device that signs him in.
type Passkey struct {
	ID        string    `json:"id" doc:"as WebAuthn has it, in base64url"`
	Name      string    `json:"name"`
	CreatedAt time.Time `json:"created_at"`
}

// IdentityProvider is a company's own system by which its people sign in to its account, with OpenID Connect.
// It opens no other account.
type IdentityProvider struct {
	ID           string      `json:"id,omitempty" readOnly:"true"`
	Issuer       string      `json:"issuer" minLength:"1" doc:"issuer URL, which serves /.well-known/openid-configuration"`
	ClientID     string      `json:"client_id" minLength:"1"`
	ClientSecret string      `json:"client_secret,omitempty" writeOnly:"true" doc:"omit it to keep the stored one, if issuer and client are unchanged"`
	SecretSet    bool        `json:"client_secret_set" required:"false" readOnly:"true"`
	Domains      []string    `json:"domains" nullable:"false" required:"false" doc:"email domains that it may sign in, such as acme.test"`
	GroupsClaim  string      `json:"groups_claim,omitempty" unset:"groups" doc:"the claim that lists a person's groups; default groups"`
	Roles        []GroupRole `json:"roles" nullable:"false" required:"false" doc:"roles granted to groups. They are updated at each sign-in; manually granted roles are kept"`
	RedirectURI  string      `json:"redirect_uri,omitempty" readOnly:"true" doc:"the redirect URI to register with the provider"`
	CreatedAt    *time.Time  `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt    *time.Time  `json:"updated_at,omitempty" readOnly:"true"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// GroupRole gives a role at an entity to whoever is in a group.
type GroupRole struct {
	Group  string `json:"group" minLength:"1"`
	Role   string `json:"role" minLength:"1"`
	Entity string `json:"entity" entity:"entity" minLength:"1"`

	MoveKeys bool `json:"move_keys,omitempty" doc:"when a member's groups change, own keys and logins that their roles no longer allow move to this team or project"`
}

// SignInRule is how people have to sign in to enter an account.
type SignInRule struct {
	Require string `json:"require" label:"%s requirement" required:"false" enum:",oidc,second_factor" doc:"oidc: SSO only; second_factor: 2FA, a passkey or SSO; empty: a password is enough"`
}

// Reset is the body of POST /v1/persons/reset.
type Reset struct {
	Email string `json:"email" minLength:"1"`
}

// NewEmail is the body of POST /v1/me/email.
type NewEmail struct {
	Email string `json:"email" minLength:"1" maxLength:"254"`
}

// ChangeMyEmail mails a link to the caller's new address. It needs a session without SSO that is at most five minutes old.
func (a *Admin) ChangeMyEmail(ctx context.Context, email string) error {
	return a.send(ctx, http.MethodPost, "/v1/me/email", once, NewEmail{email}, nil)
}

// EmailProof is the body of POST /v1/me/email/confirm.
type EmailProof struct {
	Token string `json:"token" minLength:"1" maxLength:"2048" doc:"the end of the mailed link, eml_…"`
}

// ConfirmMyEmail changes the caller's address to the one that the token was mailed to. It needs a session without SSO.
func (a *Admin) ConfirmMyEmail(ctx context.Context, token string) error {
	return a.send(ctx, http.MethodPost, "/v1/me/email/confirm", once, EmailProof{token}, nil)
}

// NewName is the body of POST /v1/me/name.
type NewName struct {
	Name string `json:"name" minLength:"1"`
}

// ChangeMyName changes the caller's name in all their accounts. It needs a session without SSO.
func (a *Admin) ChangeMyName(ctx context.Context, name string) error {
	return a.send(ctx, http.MethodPost, "/v1/me/name", once, NewName{name}, nil)
}

// ForgotPassword is the body of POST /v1/password/forgot.
type ForgotPassword struct {
	Email string `json:"email" minLength:"1" maxLength:"254"`
}

// Send asks for a reset mail. It needs no token, and succeeds whether or not the address has a password.
func (x ForgotPassword) Send(ctx context.Context, endpoints []string, options ...AdminOption) error {
	return postWithoutToken(ctx, endpoints, "/v1/password/forgot", x, options)
}

// PasswordReset is the body of POST /v1/password/reset.
type PasswordReset struct {
	Token    string `json:"token" minLength:"1" maxLength:"1024" doc:"the end of the mailed link, rst_…"`
	Password string `json:"password" minLength:"1" writeOnly:"true"`
}

// Send sets the password. It signs nobody in, and ends the person's sessions, personal tokens and passkeys.
func (x PasswordReset) Send(ctx context.Context, endpoints []string, options ...AdminOption) error {
	return postWithoutToken(ctx, endpoints, "/v1/password/reset", x, options)
}

func postWithoutToken(ctx context.Context, endpoints []string, path string, body any, options []AdminOption) error {
	a, err := NewAdmin(endpoints, "none", options...)
	if err != nil {
		return err
	}
	defer a.Close()
	a.caller.token = ""
	return a.send(ctx, http.MethodPost, path, once, body, nil)
}

package client

import "time"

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
	Old string `json:"old,omitempty" doc:"the current password, if there is one"`
	New string `json:"new" minLength:"1" doc:"at least 15 characters, or 8 with 2FA; at most 128 bytes"`
}

// TOTP is what an authenticator app needs to make one-time codes.
type TOTP struct {
	Secret string `json:"secret" doc:"in base32, to type in"`
	URI    string `json:"uri" doc:"the same for a QR code: otpauth://…"`
}

// OneTimeCode is a one-time code of an authenticator app, or a recovery code.
type OneTimeCode struct {
	Code string `json:"code" minLength:"1"`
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
	GroupsClaim  string      `json:"groups_claim,omitempty" doc:"the claim that lists a person's groups; default groups"`
	Roles        []GroupRole `json:"roles" nullable:"false" required:"false" doc:"roles granted to groups. They are updated at each sign-in; manually granted roles are kept"`
	RedirectURI  string      `json:"redirect_uri,omitempty" readOnly:"true" doc:"the redirect URI to register with the provider"`
	CreatedAt    *time.Time  `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt    *time.Time  `json:"updated_at,omitempty" readOnly:"true"`
}

// GroupRole gives a role at an entity to whoever is in a group.
type GroupRole struct {
	Group  string `json:"group" minLength:"1"`
	Role   string `json:"role" minLength:"1"`
	Entity string `json:"entity" minLength:"1"`
}

// SignInRule is how people have to sign in to enter an account.
type SignInRule struct {
	Require string `json:"require" required:"false" enum:",oidc,second_factor" doc:"oidc: SSO only; second_factor: 2FA, a passkey or SSO; empty: a password is enough"`
}

// Reset is the body of POST /v1/persons/reset.
type Reset struct {
	Email string `json:"email" minLength:"1"`
}

// Package signin serves authentication: how a person or a program gets a session or a token.
//
// The kernel recognises those afterwards.
//
// Of the packages beside it, it may import api and members.
//
//	routes.go            the handlers and their routes
//	setup.go             the first owner of a cluster
//	signin.go            a password; accepting an invitation
//	signin_change.go     what a change of a password, a factor or an address takes, and the mail about it
//	signin_totp.go, signin_passkey.go   a code; a passkey
//	signin_me.go         a person's password, sessions and personal tokens
//	signin_address.go    a new address or name
//	signin_guesses.go, signin_failures.go   how many guesses there are, and what the audit trail says of them
//	signin_ceremony.go   what a browser carries between two requests, so that any node finishes
//	password_*.go        a forgotten password, and a reset by an administrator
//	sso_*.go             identity providers, and signing in by OpenID Connect
//	oauth*.go            programs that log in or exchange a token; how a person approves and ends logins
//	console.go           the console's files, and an access token's session in it
//
// # Rare cases of signing in
//
//   - A change of the leader resets the counts of wrong guesses. Requests for a reset are limited like guesses, and do
//     not reveal whether an address is known.
//   - Two changes need no fresh sign-in: a code turns the authenticator app off, and without a second factor the current
//     password sets a new one. Other refusals have the reason fresh_sign_in_required or password_required. Signing in
//     again ends that browser's former session.
//   - Whoever has lost their only passkey, as by a new host name in the public URL, needs an operator's reset before they
//     can change how they sign in.
//   - An account that has invited a person sees their sign-ins only after they join.
//   - When a mapping of SSO is deleted, the last owner keeps the role until the provider is saved again with another
//     owner in place.
//
// # A change of address
//
//   - The link works only while its person is signed in, and the former address is notified.
//   - The address does not change in accounts that the person has left, joined by SSO, or not yet joined. After a
//     directory has changed it, password resets are not mailed to the old address, with which the person still signs in.
//   - An erasure frees all of a member's addresses for other people.
//
// # The device flow
//
//   - POST /v1/oauth/device begins it, /v1/oauth/token takes the device and refresh grants, and /v1/oauth/revoke takes
//     the refresh token. A login that cannot be refreshed gets 401 invalid_grant. The link for approval is built from the
//     public URL.
//   - A device code lasts ten minutes and works once, and only a click in a signed-in browser approves it. After five
//     wrong codes, a person cannot approve logins for a minute, doubling up to 15 minutes. Up to 100 logins from one IP
//     address await approval, and 10,000 in a cluster.
//   - A replaced refresh token works until the new one is used, in case a response is lost. An even older one ends the
//     login, because it shows that the login was copied.
package signin

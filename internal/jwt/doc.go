// Package jwt reads and verifies the JSON Web Tokens that other issuers sign, and fetches their keys. go-jose
// does the cryptography. Only signatures with a public key are accepted, and nothing in a token chooses where
// its key comes from.
//
//	token.go      a token and its claims
//	keys.go       key sets, and verification
//	fetch.go      OpenID Connect discovery
//	document.go   the bounds of an issuer's responses
package jwt

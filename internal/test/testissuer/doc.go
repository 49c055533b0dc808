// Package testissuer is an OpenID Connect issuer on loopback, for tests of trusted tokens: issuer.go.
package testissuer

// Package login keeps the CLI signed in: it runs the device flow, stores contexts with their tokens in a
// file that only its owner can read, and refreshes the tokens.
//
// Invariant: the file is replaced whole, and only under a lock. So of several commands that find a token
// expired, one refreshes it and the others read the result.
//
//	contexts.go                   contexts and their file
//	oauth.go                      the device flow, refreshing and revoking
//	browser.go                    opening a page
package login

package mcp

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strings"
)

// Sessions binds the sessions of one server to one API key. All callers share the server's credential, so the
// server cannot tell them apart. A client gets the server's id with a MAC, which any gateway can verify.
type Sessions struct {
	Secret       []byte // the server's, which all gateways have
	Account, Key string

	kind string // keeps the MAC of a task from opening a session; empty for a session
}

// Bind returns the id that the client gets for the server's.
func (s Sessions) Bind(id string) string {
	const macBytes = 16
	mac := hmac.New(sha256.New, s.Secret)
	mac.Write([]byte(s.Account + "\x00" + s.Key + "\x00" + s.kind + id))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:macBytes]) + "." + id
}

// Open returns the server's id of a session. ok is false unless Bind has made bound for this key.
func (s Sessions) Open(bound string) (id string, ok bool) {
	_, id, _ = strings.Cut(bound, ".")
	return id, hmac.Equal([]byte(bound), []byte(s.Bind(id)))
}

package api

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"regexp"

	"github.com/bursar-dev/bursar/fsm/access"
)

// TokenPrefix marks an access token, so that scanners find one that leaked.
const TokenPrefix = "bt_"

// secretBytes is the entropy of a secret.
const secretBytes = 32

// NewToken makes the secret of an access token, and its digest. The secret is only in the answer
// that hands it out. Everything else uses the digest.
func NewToken() (secret string, digest [32]byte) { return NewSecret(TokenPrefix) }

// NewSecret makes a random secret, and its digest. The prefix says what it is for, and may be empty.
func NewSecret(prefix string) (secret string, digest [32]byte) {
	var b [secretBytes]byte
	rand.Read(b[:]) // never fails: crypto/rand aborts the process instead
	secret = prefix + base64.RawURLEncoding.EncodeToString(b[:])
	return secret, TokenDigest(secret)
}

// TokenDigest returns the digest under which a secret is stored. Secrets are long and random, so no
// dictionary helps to guess one, and a plain hash is enough.
func TokenDigest(secret string) [32]byte { return sha256.Sum256([]byte(secret)) }

// issued matches the secrets that people may send by mistake where an id belongs.
var issued = regexp.MustCompile(`\b(bk|bt|be|bs|inv)_[0-9A-Za-z_-]{43,}`)

// WithoutSecrets returns a text with only the prefix of each secret in it.
func WithoutSecrets(text string) string { return issued.ReplaceAllString(text, "${1}_"+SecretMask) }

// SecretMask stands for a secret in a text or a URL.
const SecretMask = "…"

// NewKeySecret makes the secret of an API key.
func NewKeySecret() (secret string, digest [32]byte) {
	var b [32]byte
	rand.Read(b[:]) // never fails: crypto/rand aborts the process instead
	secret = access.NewSecret(b)
	digest, _ = access.Digest([]byte(secret))
	return secret, digest
}

// NewKeySeed makes the random seed from which a command derives the ids of a key's budgets.
func NewKeySeed() (s access.Seed) {
	rand.Read(s[:])
	return s
}

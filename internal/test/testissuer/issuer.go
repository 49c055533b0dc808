package testissuer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// Claims are the claims of a token.
type Claims = map[string]any

// Issuer publishes keys and signs tokens with the latest.
type Issuer struct {
	URL     string
	Fetches atomic.Int64 // of its key set
	Down    atomic.Bool  // it responds with 503
	Now     func() time.Time

	t    testing.TB
	mu   sync.Mutex
	keys []jose.JSONWebKey
}

// New starts an issuer with one key.
func New(t testing.TB) *Issuer {
	i := &Issuer{t: t, Now: time.Now}
	s := httptest.NewServer(i)
	t.Cleanup(s.Close)
	i.URL = s.URL
	i.Rotate()
	return i
}

// NewKey returns a private key with a random id.
func NewKey() jose.JSONWebKey {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
	return jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"}
}

// Rotate adds a key.
func (i *Issuer) Rotate() { i.Add(NewKey()) }

// Add adds a private key.
func (i *Issuer) Add(key jose.JSONWebKey) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys = append(i.keys, key)
}

// Withdraw removes all keys but the latest.
func (i *Issuer) Withdraw() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys = i.keys[len(i.keys)-1:]
}

// JWKS returns the public keys.
func (i *Issuer) JWKS() []byte {
	i.mu.Lock()
	defer i.mu.Unlock()
	var set jose.JSONWebKeySet
	for _, k := range i.keys {
		set.Keys = append(set.Keys, k.Public())
	}
	text, _ := json.Marshal(set) // the keys are valid
	return text
}

// ServeHTTP implements http.Handler.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case i.Down.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Path == "/.well-known/openid-configuration":
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": i.URL, "jwks_uri": i.URL + "/keys"})
	case r.URL.Path == "/keys":
		i.Fetches.Add(1)
		_, _ = w.Write(i.JWKS())
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// Token returns a new token for the audience bursar that lasts an hour. claims replace those, and nil removes one.
func (i *Issuer) Token(claims Claims) string {
	i.mu.Lock()
	key := i.keys[len(i.keys)-1]
	i.mu.Unlock()
	return i.SignedBy(key, claims)
}

// SignedBy is Token with a key of the caller's.
func (i *Issuer) SignedBy(key jose.JSONWebKey, claims Claims) string {
	i.t.Helper()
	all := Claims{"iss": i.URL, "aud": "bursar", "sub": "repo:acme/app", "jti": rand.Text(), "iat": i.Now().Unix(), "exp": i.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	payload, _ := json.Marshal(all) // a test gives plain values
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	if err != nil {
		i.t.Fatal(err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		i.t.Fatal(err)
	}
	text, _ := signed.CompactSerialize() // it has one signature
	return text
}

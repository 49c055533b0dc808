package jwt

import (
	"bytes"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"

	"github.com/go-jose/go-jose/v4"

	"github.com/bursar-dev/bursar/internal/message"
)

var encoding = base64.RawURLEncoding

// Limits of a key set.
const (
	MaxKeys    = 64
	minRSABits = 2048
	maxRSABits = 8192
)

// KeySet has the public keys of an issuer.
type KeySet []jose.JSONWebKey

// ParseKeys reads a JSON Web Key Set. It leaves out keys that verify no signatures or that it cannot read, as
// RFC 7517 asks, and refuses a set that has a secret or nothing left. Errors continue the name of a field.
func ParseKeys(text []byte) (keys KeySet, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	const maxValues = 20_000 // a key has about ten
	if bytes.Count(text, []byte(",")) > maxValues || json.Unmarshal(text, &set) != nil {
		return nil, message.New("The key set is not valid. It must have the form {\"keys\":[…]}.")
	}
	for _, raw := range set.Keys {
		var k jose.JSONWebKey
		var secret struct{ D, K string }
		if json.Unmarshal(raw, &secret) == nil && secret.D+secret.K != "" {
			return nil, message.New("The key set has a private or symmetric key. Give public keys only.")
		}
		if k.UnmarshalJSON(raw) != nil || !k.Valid() || !k.IsPublic() || k.Use != "" && k.Use != "sig" {
			continue
		}
		if r, ok := k.Key.(*rsa.PublicKey); ok && (r.N.BitLen() < minRSABits || r.N.BitLen() > maxRSABits) {
			continue
		}
		keys = append(keys, jose.JSONWebKey{Key: k.Key, KeyID: k.KeyID, Algorithm: k.Algorithm})
	}
	switch {
	case len(keys) == 0:
		return nil, message.New("The key set has no public key for signatures. Give an RSA key of %d to %d bits, an EC key or an Ed25519 key.", minRSABits, maxRSABits)
	case len(keys) > MaxKeys:
		return nil, message.New("The key set has %d keys, and the limit is %d. Remove those that are not in use.", len(keys), MaxKeys)
	}
	return keys, nil
}

// JSON returns the set in one form, whatever the order and the other fields of its source were.
func (s KeySet) JSON() []byte {
	texts := make([][]byte, len(s))
	for i := range s {
		texts[i], _ = s[i].MarshalJSON() // it was read from JSON
	}
	slices.SortFunc(texts, bytes.Compare)
	return slices.Concat([]byte(`{"keys":[`), bytes.Join(texts, []byte(",")), []byte("]}"))
}

// IDs returns the ids of the keys.
func (s KeySet) IDs() []string {
	ids := make([]string, len(s))
	for i := range s {
		ids[i] = s[i].KeyID
	}
	return ids
}

// The errors of Verify.
var (
	ErrUnknownKey = errors.New("none of the issuer's keys has its key id (kid)")
	ErrSignature  = errors.New("its signature is wrong")
)

// Verify checks the signature of a token that Parse has returned without an error.
func (s KeySet) Verify(t *Token) error {
	header, err := t.signed.Signatures[0].Header, ErrUnknownKey
	for i := range s {
		k := &s[i]
		if header.KeyID != "" && k.KeyID != "" && k.KeyID != header.KeyID {
			continue
		}
		if err = ErrSignature; k.Algorithm != "" && k.Algorithm != header.Algorithm {
			continue
		}
		if _, wrong := t.signed.Verify(k.Key); wrong == nil {
			return nil
		}
	}
	return err
}

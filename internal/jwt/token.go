package jwt

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// algorithms leaves out "none", and HMAC, with which a public key would do as the secret.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// The errors of Parse.
var (
	ErrMalformed = errors.New("it is not a signed JWT")
	ErrAlgorithm = errors.New("it is not signed with RSA, ECDSA or Ed25519")
)

// Token is a parsed token. Its claims mean nothing until KeySet.Verify has accepted it.
type Token struct {
	Claims Claims
	signed *jose.JSONWebSignature
}

// Parse reads a token in compact form. With ErrAlgorithm it still returns the claims, which say whom the
// refusal concerns.
func Parse(text string) (*Token, error) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return nil, ErrMalformed
	}
	payload, err := encoding.DecodeString(parts[1])
	if err != nil || !json.Valid(payload) {
		return nil, ErrMalformed
	}
	t := new(Token)
	d := json.NewDecoder(bytes.NewReader(payload))
	d.UseNumber()
	if d.Decode(&t.Claims) != nil || t.Claims == nil {
		return nil, ErrMalformed
	}
	t.signed, err = jose.ParseSignedCompact(text, algorithms)
	if _, other := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); other {
		return t, ErrAlgorithm
	}
	if err != nil || !bytes.Equal(t.signed.UnsafePayloadWithoutVerification(), payload) {
		return nil, ErrMalformed
	}
	return t, nil
}

// Claims are the claims of a token. Numbers are json.Number.
type Claims map[string]any

// find returns a claim, or nil. A dot leads into an object, and may also be part of a name, as in
// kubernetes.io.namespace.
func find(object map[string]any, name string) any {
	if value, ok := object[name]; ok {
		return value
	}
	for i := range len(name) {
		if inner, ok := object[name[:i]].(map[string]any); ok && name[i] == '.' {
			if value := find(inner, name[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

func scalar(value any) (text string, ok bool) {
	switch v := value.(type) {
	case string:
		return v, true
	case json.Number:
		return v.String(), true
	case bool:
		return strconv.FormatBool(v), true
	}
	return "", false
}

// Text returns a claim that is a string, a number or a boolean, or else "".
func (c Claims) Text(name string) string {
	text, _ := scalar(find(c, name))
	return text
}

// Texts returns the items of a claim that is a list, or else its one value.
func (c Claims) Texts(name string) (texts []string) {
	value := find(c, name)
	items, ok := value.([]any)
	if !ok {
		items = []any{value}
	}
	for _, item := range items {
		if text, ok := scalar(item); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

// Time returns a claim that counts seconds since 1970. ok is false if it is missing or no number.
func (c Claims) Time(name string) (t time.Time, ok bool) {
	const latest = 253402300799 // the end of the year 9999
	number, _ := c[name].(json.Number)
	seconds, err := number.Float64()
	if err != nil {
		return t, false
	}
	return time.UnixMilli(int64(math.Max(0, math.Min(seconds, latest)) * 1000)).UTC(), true
}

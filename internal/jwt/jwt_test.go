package jwt

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

func verify(keys KeySet, text string) error {
	token, err := Parse(text)
	if err != nil {
		return err
	}
	return keys.Verify(token)
}

func TestOnlyTheIssuersOwnSignaturesPass(t *testing.T) {
	issuer := testissuer.New(t)
	byCurve := issuer.Token(nil)
	_, edKey, _ := ed25519.GenerateKey(rand.Reader)
	issuer.Add(jose.JSONWebKey{Key: edKey, KeyID: "ed", Algorithm: "EdDSA"})
	byEdwards := issuer.Token(nil)
	rsaKey, _ := rsa.GenerateKey(rand.Reader, minRSABits)
	issuer.Add(jose.JSONWebKey{Key: rsaKey, KeyID: "rsa", Algorithm: "RS256"})
	keys, err := ParseKeys(issuer.JWKS())
	if err != nil {
		t.Fatal(err)
	}
	der, _ := x509.MarshalPKIXPublicKey(&rsaKey.PublicKey)
	good := strings.Split(issuer.Token(nil), ".")
	part := func(text string) string { return encoding.EncodeToString([]byte(text)) }
	stranger := testissuer.NewKey()
	embedding, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: stranger.Key}, &jose.SignerOptions{EmbedJWK: true})
	signed, _ := embedding.Sign([]byte(`{"sub":"x"}`))
	withOwnKey, _ := signed.CompactSerialize()
	for name, c := range map[string]struct {
		token string
		want  error
	}{
		"ECDSA":                            {byCurve, nil},
		"Ed25519":                          {byEdwards, nil},
		"RSA":                              {strings.Join(good, "."), nil},
		"RSA without a kid":                {issuer.SignedBy(jose.JSONWebKey{Key: rsaKey, Algorithm: "RS256"}, nil), nil},
		"alg none":                         {part(`{"alg":"none"}`) + "." + good[1] + ".", ErrAlgorithm},
		"alg None":                         {part(`{"alg":"None","kid":"rsa"}`) + "." + good[1] + "." + good[2], ErrAlgorithm},
		"HMAC with the public key":         {issuer.SignedBy(jose.JSONWebKey{Key: pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), KeyID: "rsa", Algorithm: "HS256"}, nil), ErrAlgorithm},
		"another algorithm than the key's": {issuer.SignedBy(jose.JSONWebKey{Key: rsaKey, KeyID: "rsa", Algorithm: "PS256"}, nil), ErrSignature},
		"a stranger's key with our kid":    {issuer.SignedBy(jose.JSONWebKey{Key: stranger.Key, KeyID: "rsa", Algorithm: "ES256"}, nil), ErrSignature},
		"a key in the header":              {withOwnKey, ErrSignature},
		"an unknown kid":                   {issuer.SignedBy(stranger, nil), ErrUnknownKey},
		"other claims":                     {good[0] + "." + part(`{"sub":"root"}`) + "." + good[2], ErrSignature},
		"no signature":                     {good[0] + "." + good[1] + ".", ErrSignature},
		"claims that are no object":        {good[0] + "." + part(`null`) + "." + good[2], ErrMalformed},
		"two parts":                        {good[0] + "." + good[1], ErrMalformed},
	} {
		if err := verify(keys, c.token); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestKeySetsKeepOnlyPublicKeysForSignatures(t *testing.T) {
	private := testissuer.NewKey()
	forEncryption := private.Public()
	forEncryption.Use = "enc"
	weak, _ := rsa.GenerateKey(rand.Reader, 1024)
	set := func(keys ...any) []byte {
		text, _ := json.Marshal(map[string]any{"keys": keys})
		return text
	}
	keys, err := ParseKeys(set(forEncryption, map[string]string{"kty": "future"}, private.Public(), jose.JSONWebKey{Key: &weak.PublicKey}))
	if err != nil || !slices.Equal(keys.IDs(), []string{private.KeyID}) {
		t.Errorf("keys %v, %v; want only %s", keys.IDs(), err, private.KeyID)
	}
	for name, text := range map[string][]byte{
		"a private key": set(private), "a secret": set(private.Public(), jose.JSONWebKey{Key: []byte("0123456789abcdef0123456789abcdef")}), "no key": set(), "no JSON": []byte("<html>"),
		"too many values": set(private.Public(), make([]int, 20_000)),
	} {
		if _, err := ParseKeys(text); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestClaimsAreFoundInObjectsWhoseNamesHaveDots(t *testing.T) {
	token, err := Parse(testissuer.New(t).Token(testissuer.Claims{
		"kubernetes.io": map[string]any{"namespace": "search", "pod": map[string]any{"name": "a"}}, "run_id": int64(9007199254740993), "ok": true, "groups": []any{"eng", 7, nil},
	}))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"kubernetes.io.namespace": "search", "kubernetes.io.pod.name": "a", "run_id": "9007199254740993", "ok": "true", "groups": "eng 7", "kubernetes.io": "", "kubernetes": "", "": "",
	} {
		if got := strings.Join(token.Claims.Texts(name), " "); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestDiscoveryMustNameTheIssuerThatWasAsked(t *testing.T) {
	issuer, f := testissuer.New(t), Fetcher{HTTP: http.DefaultClient}
	if address, err := f.Discover(t.Context(), issuer.URL); err != nil || address != issuer.URL+"/keys" {
		t.Errorf("%q, %v", address, err)
	}
	if _, err := f.Discover(t.Context(), issuer.URL+"/"); err == nil || !strings.Contains(err.Error(), "names the issuer") {
		t.Errorf("another issuer's document: %v", err)
	}
}

func FuzzNoChangedTokenPasses(f *testing.F) {
	issuer := testissuer.New(f)
	keys, _ := ParseKeys(issuer.JWKS())
	f.Add(issuer.Token(testissuer.Claims{"a.b": map[string]any{"c": 1}}), "a.b.c")
	f.Add(string(issuer.JWKS()), "exp")
	f.Fuzz(func(t *testing.T, text, claim string) {
		_, _ = ParseKeys([]byte(text))
		token, err := Parse(text)
		if err != nil {
			return
		}
		token.Claims.Texts(claim)
		token.Claims.Time(claim)
		if keys.Verify(token) == nil && (token.Claims.Text("iss") != issuer.URL || token.Claims.Text("sub") != "repo:acme/app") {
			t.Errorf("claims that were never signed pass: %v", token.Claims)
		}
	})
}

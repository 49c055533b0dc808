package credential

import (
	"cmp"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google/externalaccount"
	"golang.org/x/oauth2/jwt"
)

const (
	googleScope  = "https://www.googleapis.com/auth/cloud-platform"
	metadataHost = "metadata.google.internal"
	maxKeyBits   = 4096 // a longer key takes seconds to sign with
)

var googleTokenURLs = []string{"https://oauth2.googleapis.com/token", "https://accounts.google.com/o/oauth2/token"}

// serviceAccount is the key file that Google Cloud's console gives.
type serviceAccount struct {
	Email    string `json:"client_email"`
	Key      string `json:"private_key"`
	KeyID    string `json:"private_key_id"`
	TokenURL string `json:"token_uri"`
}

func (a serviceAccount) token(x *exchange) (*oauth2.Token, error) {
	c := jwt.Config{Email: a.Email, PrivateKey: []byte(a.Key), PrivateKeyID: a.KeyID, Scopes: []string{googleScope}, TokenURL: cmp.Or(a.TokenURL, googleTokenURLs[0])}
	return c.TokenSource(x.context()).Token()
}

func newServiceAccount(text []byte, o Options) (Source, error) {
	var a serviceAccount
	if json.Unmarshal(text, &a) != nil || a.Email == "" || !isRSAKey(a.Key) {
		return nil, errors.New("it must be the service account's key file, unchanged, with client_email and an RSA private_key")
	}
	if err := checkService("token_uri", cmp.Or(a.TokenURL, googleTokenURLs[0]), o, googleTokenURLs...); err != nil {
		return nil, err
	}
	return newBearer(o.Outbound, a.token), nil
}

func isRSAKey(text string) bool {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return false
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		parsed, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	}
	key, ok := parsed.(*rsa.PrivateKey)
	return err == nil && ok && key.N.BitLen() <= maxKeyBits
}

// newGoogleWorkload uses the file that GOOGLE_APPLICATION_CREDENTIALS names, else the metadata server of
// GKE, Compute Engine or Cloud Run.
func newGoogleWorkload(text []byte, o Options) (Source, error) {
	const variable = "GOOGLE_APPLICATION_CREDENTIALS"
	if strictly(text, &typed{}) != nil {
		return nil, errors.New(`workload identity is configured in the server's environment. Give {"type":"workload_identity"} alone`)
	}
	return newBearer(o.Machine, func(x *exchange) (*oauth2.Token, error) {
		if o.Getenv(variable) == "" {
			return fromMetadata(x, cmp.Or(o.Getenv("GCE_METADATA_HOST"), metadataHost))
		}
		text, err := readFile(o, variable)
		if err != nil {
			return nil, err
		}
		var file struct {
			typed
			serviceAccount
			externalAccount
		}
		switch _ = json.Unmarshal([]byte(text), &file); file.Type { // what is malformed has no type
		case "service_account":
			return file.serviceAccount.token(x)
		case "external_account":
			return file.externalAccount.token(x)
		}
		return nil, unconfigured("%s must name a file of type service_account or external_account", variable)
	}), nil
}

func fromMetadata(x *exchange, host string) (*oauth2.Token, error) {
	body, err := x.do(http.MethodGet, "http://"+host+"/computeMetadata/v1/instance/service-accounts/default/token", "", "Metadata-Flavor", "Google")
	if err != nil {
		return nil, err
	}
	var t oauth2.Token
	if json.Unmarshal(body, &t) != nil {
		return nil, errNoToken
	}
	t.Expiry = time.Now().Add(time.Duration(t.ExpiresIn) * time.Second)
	return &t, nil
}

// externalAccount is the file of workload identity federation.
type externalAccount struct {
	Audience    string                           `json:"audience"`
	SubjectType string                           `json:"subject_token_type"`
	ExchangeURL string                           `json:"token_url"`
	Impersonate string                           `json:"service_account_impersonation_url"`
	Source      externalaccount.CredentialSource `json:"credential_source"`
}

func (a externalAccount) token(x *exchange) (*oauth2.Token, error) {
	if a.Source.Executable != nil {
		return nil, unconfigured("a credential_source that runs a program is not supported. Use a file or a URL")
	}
	source, err := externalaccount.NewTokenSource(x.context(), externalaccount.Config{
		Audience: a.Audience, SubjectTokenType: a.SubjectType, TokenURL: a.ExchangeURL, ServiceAccountImpersonationURL: a.Impersonate,
		CredentialSource: &a.Source, Scopes: []string{googleScope},
	})
	if err != nil {
		return nil, unconfigured("%w", err)
	}
	return source.Token()
}

package jwt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Fetcher fetches the keys that issuers publish. A tenant has chosen each address, so its clients must judge
// where they connect, and follow no redirects.
type Fetcher struct {
	HTTPS, HTTP *http.Client // by the scheme of an address
}

// CheckURL returns why keys cannot be fetched from an address.
func CheckURL(address string) error {
	if u, err := url.Parse(address); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil {
		return message.New("The issuer is not an https URL.")
	}
	return nil
}

// Discover returns where an issuer publishes its keys.
func (f Fetcher) Discover(ctx context.Context, issuer string) (keysURL string, err error) {
	text, err := f.get(ctx, strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration")
	if err != nil {
		return "", fmt.Errorf("its discovery document: %w", err)
	}
	var document struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	switch {
	case json.Unmarshal(text, &document) != nil || CheckURL(document.Keys) != nil:
		return "", errors.New("its discovery document has no jwks_uri")
	case document.Issuer != issuer:
		return "", fmt.Errorf("its discovery document names the issuer %.200q", document.Issuer)
	}
	return document.Keys, nil
}

// Keys fetches a key set.
func (f Fetcher) Keys(ctx context.Context, keysURL string) (KeySet, error) {
	text, err := f.get(ctx, keysURL)
	if err != nil {
		return nil, fmt.Errorf("its key set: %w", err)
	}
	keys, err := ParseKeys(text)
	if err != nil {
		return nil, fmt.Errorf("its key set: %w", err)
	}
	return keys, nil
}

func (f Fetcher) get(ctx context.Context, address string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", "application/json, application/jwk-set+json")
	over := f.HTTPS
	if r.URL.Scheme != "https" {
		over = f.HTTP
	}
	resp, err := over.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the response has status %d", resp.StatusCode)
	}
	return ReadDocument(resp.Body)
}

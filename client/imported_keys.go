package client

import (
	"context"
	"net/http"
	"time"
)

// KeyImport is an API key whose secret another gateway has issued.
type KeyImport struct {
	Account   string     `json:"account" minLength:"1"`
	SHA256    string     `json:"sha256" pattern:"^[0-9a-f]{64}$" doc:"of the whole secret, which is sk- and 13 to 253 printable ASCII characters"`
	EndsWith  string     `json:"ends_with,omitempty" pattern:"^[!-~]{0,4}$" doc:"the secret's last 4 characters, for its hint"`
	Name      string     `json:"name" minLength:"1"`
	Entity    string     `json:"entity" minLength:"1"`
	Policies  []string   `json:"policies,omitempty"`
	Budgets   []Budget   `json:"budgets,omitempty"`
	ExpiresAt *time.Time `json:"expires_at,omitempty"`
	Disabled  bool       `json:"disabled,omitempty" doc:"the key is refused until it is enabled"`
}

// KeyLookup asks which keys have, or had, some secrets.
type KeyLookup struct {
	SHA256 []string `json:"sha256" minItems:"1" maxItems:"1000" nullable:"false" doc:"of each whole secret, in hex"`
}

// KeyMatch names the key of a secret.
type KeyMatch struct {
	SHA256  string `json:"sha256"`
	Account string `json:"account"`
	Key     string `json:"key"`
}

// ImportKey creates an API key from the digest of its secret. It needs a token for all accounts. If
// the response is lost, LookUpKeys tells whether the key was created.
func (a *Admin) ImportKey(ctx context.Context, k KeyImport) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, "/v1/keys/import", once, k)
}

// LookUpKeys returns the keys of 1 to 1,000 secrets, given by their SHA-256 in hex. It leaves out
// unknown ones, and needs a token for all accounts.
func (a *Admin) LookUpKeys(ctx context.Context, digests []string) ([]KeyMatch, error) {
	found, err := write[List[KeyMatch]](ctx, a, http.MethodPost, "/v1/keys/lookup", repeatable, KeyLookup{SHA256: digests})
	return found.Items, err
}

package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Trust lets gateways accept the JWTs of an issuer in place of API keys. It has either Key or MemberClaim.
type Trust struct {
	ID          string            `json:"id,omitempty" readOnly:"true"`
	Issuer      string            `json:"issuer" doc:"the claim iss, exactly"`
	Audience    string            `json:"audience" doc:"a value of the claim aud, or the client_id of a token without aud. Only one account can have an issuer with an audience"`
	Claims      map[string]string `json:"claims,omitempty" label:"claim" doc:"patterns that must all match, by claim; * stands for any text, and a dot leads into an object"`
	Key         string            `json:"key,omitempty" doc:"id of the key that a token acts as"`
	MemberClaim string            `json:"member_claim,omitempty" doc:"the claim with the email of the member that a token acts as"`
	Entity      string            `json:"entity,omitempty" entity:"entity" doc:"with member_claim: where all members spend. Default: where each holds a role with key:own"`
	Subjects    map[string]string `json:"subjects,omitempty" label:"subject" doc:"the claim that sets each subject; headers cannot override it"`
	JWKS        *KeySet           `json:"jwks,omitempty" merge:"whole" label:"public keys" doc:"the issuer's public keys. Default: those that its discovery document names"`
	SigningKeys []string          `json:"signing_keys" required:"false" nullable:"false" readOnly:"true" doc:"ids of the keys that verify tokens now; empty: none could be fetched yet"`
	Unsafe      string            `json:"unsafe,omitempty" readOnly:"true" doc:"only on an old trust that accepts tokens which strangers can get: why, and the fix"`
	CreatedAt   *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt   *time.Time        `json:"updated_at,omitempty" readOnly:"true"`
}

// KeySet is a JSON Web Key Set (RFC 7517).
type KeySet struct {
	Keys []map[string]any `json:"keys" label:"%s" nullable:"false"`
}

func trustsPath(account string) string { return accountPath(account) + "/trusts" }

// PutTrust makes or replaces the trust t.ID of an account.
func (a *Admin) PutTrust(ctx context.Context, account string, t Trust) (Trust, error) {
	return write[Trust](ctx, a, http.MethodPut, trustsPath(account)+"/"+url.PathEscape(t.ID), repeatable, t)
}

// Trust returns a trust.
func (a *Admin) Trust(ctx context.Context, account, id string) (Trust, error) {
	return get[Trust](ctx, a, trustsPath(account)+"/"+url.PathEscape(id))
}

// Trusts lists the trusts of an account by id.
func (a *Admin) Trusts(ctx context.Context, account string) iter.Seq2[Trust, error] {
	return pages[Trust](ctx, a, trustsPath(account), url.Values{})
}

// DeleteTrust deletes a trust. Every node refuses its tokens when the call returns.
func (a *Admin) DeleteTrust(ctx context.Context, account, id string) error {
	return a.remove(ctx, trustsPath(account)+"/"+url.PathEscape(id))
}

// MaxTrustedTokenBytes bounds a trusted token. One of Entra ID with its 200 groups has about half of that.
const MaxTrustedTokenBytes = 24_000

// MaxTokenBytes is the size of a trusted token that every release accepts.
//
// Deprecated: use MaxTrustedTokenBytes.
const MaxTokenBytes = 10_000

// TokenIdentity says as whom a trusted token acts, or why it is refused. It is for the gateway alone.
type TokenIdentity struct {
	Code   Code   `json:"code"`             // CodeOK, or the refusal
	Detail string `json:"detail,omitempty"` // of a refusal, for the token's bearer

	Account   string    `json:"account,omitempty"`
	Key       string    `json:"key,omitempty"`   // its id
	Owner     string    `json:"owner,omitempty"` // email of the member whose own key it is
	Subjects  Subjects  `json:"subjects,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
}

// identifyTryTimeout leaves a node the time to fetch an issuer's new keys.
const identifyTryTimeout = 5 * time.Second

// IdentifyToken has a node verify a trusted token. A check then presents the token, "~"
// and the identity's Key as its key, together with the identity's Subjects. It is refused if the token no
// longer acts that way, so an event never names another key than its check did. It is for the gateway alone.
func (c *Client) IdentifyToken(ctx context.Context, token string) (out TokenIdentity, err error) {
	body, _ := json.Marshal(map[string]string{"token": token}) // strings do not fail
	err = c.caller.do(ctx, &request{
		method: http.MethodPost, path: "/v1/gateway/token", body: body, contentType: typeJSON, accept: JSON.accept(),
		safety: repeatable, tryTimeout: identifyTryTimeout, timeout: identifyTryTimeout + c.opts.Timeout,
		read: func(a *answer) error { return json.Unmarshal(a.body, &out) },
	})
	return out, err
}

// underWay returns the check of a further reservation for a call that was admitted. It names the key by its
// id, because a call may outlive the token that it began with.
func (c CheckRequest) underWay() CheckRequest {
	const maxEntities = 16 // of a check
	if c.KeyID != "" && c.Account != "" && len(c.Entities) < maxEntities {
		c.Key, c.Entities = "", append([]string{c.KeyID}, c.chargedEntities()...)
	}
	return c
}

package client

import (
	"context"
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
	Claims      map[string]string `json:"claims,omitempty" label:"claim" doc:"patterns that must all match, by claim; * stands for any text, and a dot leads into an object. A trust with a key needs one other than iss and aud"`
	Key         string            `json:"key,omitempty" doc:"id of the key that a token acts as"`
	MemberClaim string            `json:"member_claim,omitempty" doc:"the claim with the email of the member that a token acts as"`
	Entity      string            `json:"entity,omitempty" entity:"entity" doc:"with member_claim: where all members spend. Default: where each holds a role with key:own"`
	Subjects    map[string]string `json:"subjects,omitempty" label:"subject" doc:"the claim that sets each subject; headers cannot override it"`
	JWKS        *KeySet           `json:"jwks,omitempty" merge:"whole" label:"public keys" doc:"the issuer's public keys. Default: those that its discovery document names"`
	SigningKeys []string          `json:"signing_keys" required:"false" nullable:"false" readOnly:"true" doc:"ids of the keys that verify tokens now; empty: none could be fetched yet"`
	Unsafe      string            `json:"unsafe,omitempty" readOnly:"true" doc:"only on an old trust that accepts tokens which strangers can get: why, and the fix"`
	CreatedAt   *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt   *time.Time        `json:"updated_at,omitempty" readOnly:"true"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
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

// underWay returns the check of a further reservation for a call that was admitted. It names the key by its
// id, because a call may outlive the token that it began with.
func (c CheckRequest) underWay() CheckRequest {
	const maxEntities = 16 // of a check
	if c.KeyID != "" && c.Account != "" && len(c.Entities) < maxEntities {
		c.Key, c.Entities = "", append([]string{c.KeyID}, c.chargedEntities()...)
	}
	return c
}

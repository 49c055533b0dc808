package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Token is an access token. The field Token has the secret, only in the answer that made it.
type Token struct {
	ID        string     `json:"id,omitempty" readOnly:"true"`
	Name      string     `json:"name" minLength:"1"`
	Role      string     `json:"role" enum:"root,admin,auditor,service,backend,backup" doc:"backend: checks and ingests, and manages the customers of one account"`
	Account   *string    `json:"account" required:"false" doc:"null: all accounts"`
	ExpiresAt *time.Time `json:"expires_at" required:"false"`
	Token     string     `json:"token,omitempty" readOnly:"true"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`

	Permissions []string `json:"permissions,omitempty" nullable:"false" minItems:"1" maxItems:"100" doc:"narrows the role to these permissions of the control plane, such as ledger:read. Absent: all that the role allows"`

	CreatedBy *Owner `json:"created_by,omitempty" readOnly:"true" doc:"the member who created it, also by another token; absent: an operator's token did. Unless it is a service or backend token, it ends when that member is removed or their keys are revoked"`
}

// CreateToken makes an access token. Only this answer has the secret, in Token.
func (a *Admin) CreateToken(ctx context.Context, t Token) (Token, error) {
	return write[Token](ctx, a, http.MethodPost, "/v1/tokens", once, t)
}

// Tokens lists access tokens by id, without their secrets.
func (a *Admin) Tokens(ctx context.Context) iter.Seq2[Token, error] {
	return pages[Token](ctx, a, "/v1/tokens", nil)
}

// DeleteToken revokes a token. When it returns, every node refuses the token.
func (a *Admin) DeleteToken(ctx context.Context, id string) error {
	return a.remove(ctx, "/v1/tokens/"+url.PathEscape(id))
}

package nodeapi

import (
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// TokenIdentity says as whom a trusted token acts, or why it is refused.
type TokenIdentity struct {
	Code   client.Code `json:"code"`             // CodeOK, or the refusal
	Detail string      `json:"detail,omitempty"` // of a refusal, for the token's bearer

	Account   string          `json:"account,omitempty"`
	Key       string          `json:"key,omitempty"`   // its id
	Owner     string          `json:"owner,omitempty"` // email of the member whose own key it is
	Subjects  client.Subjects `json:"subjects,omitempty"`
	ExpiresAt time.Time       `json:"expires_at,omitzero"`

	Trust string `json:"-"` // that has accepted the token; only the node knows it
}

// identifyTryTimeout leaves a node the time to fetch an issuer's new keys.
const identifyTryTimeout = 5 * time.Second

// IdentifyToken has a node verify a trusted token. A check then presents the token, "~"
// and the identity's Key as its key, together with the identity's Subjects. It is refused if the token no
// longer acts that way, so an event never names another key than its check did.
func (c Client) IdentifyToken(ctx context.Context, token string) (out TokenIdentity, err error) {
	r := client.GatewayRequest{Path: routePrefix + "token", TryTimeout: identifyTryTimeout}
	err = c.cluster.AskForGateway(ctx, r, map[string]string{"token": token}, &out)
	return out, err
}

// VerifyToken returns nil if another token than the client's own may check and record calls of an account. Errors: a
// *Problem with the status 401 or 403, ErrUnavailable.
func (c Client) VerifyToken(ctx context.Context, token, account string) error {
	check := client.CheckRequest{Account: account, Entities: []string{account}, Usage: client.Usage{"requests": 0}, Explain: true}
	return c.cluster.AskForGateway(ctx, client.GatewayRequest{Path: "/v1/check", Token: token}, check, nil)
}

// HolderRequest is a request below HolderPrefix, as a gateway hands it to a node.
type HolderRequest struct {
	Key    string `json:"key"`
	IP     string `json:"ip,omitempty"` // as in a check
	Agent  string `json:"agent,omitempty"`
	Method string `json:"method"`
	Target string `json:"target"` // path and query
	Body   []byte `json:"body,omitempty"`
}

// HolderResponse is what the gateway responds.
type HolderResponse struct {
	Status int         `json:"status"`
	Header http.Header `json:"header,omitempty"`
	Body   []byte      `json:"body,omitempty"`
}

// The control plane serves a holder's request, so it has that plane's time.
const (
	holderReadTryTimeout  = 10 * time.Second
	holderWriteTryTimeout = 30 * time.Second
	holderTimeout         = 60 * time.Second // with all tries
)

// ForHolder has a node serve a request of a key's holder.
func (c Client) ForHolder(ctx context.Context, in HolderRequest) (out HolderResponse, err error) {
	r := client.GatewayRequest{Path: routePrefix + "holder", TryTimeout: holderWriteTryTimeout, Timeout: holderTimeout}
	switch in.Method {
	case http.MethodGet:
		r.TryTimeout = holderReadTryTimeout
	case http.MethodPost:
		r.Once = true
	}
	err = c.cluster.AskForGateway(ctx, r, in, &out)
	return out, err
}

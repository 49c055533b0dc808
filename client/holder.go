package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

// HolderPrefix begins the paths that a gateway serves to the holder of an API key.
const HolderPrefix = "/bursar/v1/"

// Holder calls a gateway with an API key: it reads the key's balance and manages its child keys. It is
// safe for concurrent use.
type Holder struct{ a *Admin }

// NewHolder returns a client for a gateway. endpoints are base URLs without /v1, such as
// "http://10.0.0.1:7060". key is the secret of an API key ("bk_…").
func NewHolder(endpoints []string, key string, options ...AdminOption) (*Holder, error) {
	a, err := NewAdmin(endpoints, key, options...)
	if err != nil {
		return nil, err
	}
	return &Holder{a}, nil
}

// Close closes idle connections.
func (h *Holder) Close() { h.a.Close() }

// Balance returns the budgets of the key, of the keys above it and of its member, and shared budgets that
// have less left than those.
func (h *Holder) Balance(ctx context.Context) ([]Allowance, error) {
	out, err := get[List[Allowance]](ctx, h.a, HolderPrefix+"balance")
	return out.Items, err
}

// CreateChild makes a child key, which works on every node when the call returns. If the response is
// lost, errors.Is(err, ErrOutcomeUnknown) is true.
func (h *Holder) CreateChild(ctx context.Context, k ChildKey) (ChildKey, error) {
	return write[ChildKey](ctx, h.a, http.MethodPost, HolderPrefix+"keys", once, ChildKey{Name: k.Name, Budgets: k.Budgets, TTL: k.TTL})
}

// Children returns the live keys below the key, all generations, oldest first.
func (h *Holder) Children(ctx context.Context) ([]ChildKey, error) {
	out, err := get[List[ChildKey]](ctx, h.a, HolderPrefix+"keys")
	return out.Items, err
}

// Child returns a key below the key with its Balance, also for a minute after it has ended.
func (h *Holder) Child(ctx context.Context, id string) (ChildKey, error) {
	return get[ChildKey](ctx, h.a, HolderPrefix+"keys/"+url.PathEscape(id))
}

// RevokeChild revokes a key below the key, with everything below that one.
func (h *Holder) RevokeChild(ctx context.Context, id string) error {
	return h.a.remove(ctx, HolderPrefix+"keys/"+url.PathEscape(id))
}

// Home returns the caller's own budgets, keys and spend in an account. The Admin's token must be a
// member's personal one.
func (a *Admin) Home(ctx context.Context, account string) (Home, error) {
	return get[Home](ctx, a, accountPath(account)+"/me")
}

// HolderRequest is a request below HolderPrefix, as a gateway hands it to a node. It is for the gateway alone.
type HolderRequest struct {
	Key    string `json:"key"`
	IP     string `json:"ip,omitempty"`
	Agent  string `json:"agent,omitempty"`
	Method string `json:"method"`
	Target string `json:"target"` // path and query
	Body   []byte `json:"body,omitempty"`
}

// HolderResponse is what the gateway responds. It is for the gateway alone.
type HolderResponse struct {
	Status int         `json:"status"`
	Header http.Header `json:"header,omitempty"`
	Body   []byte      `json:"body,omitempty"`
}

// ForHolder has a node serve a request of a key's holder. It is for the gateway alone.
func (c *Client) ForHolder(ctx context.Context, in HolderRequest) (out HolderResponse, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	r := &request{
		method: http.MethodPost, path: "/v1/gateway/holder", body: body, contentType: typeJSON, accept: JSON.accept(),
		safety: repeatable, tryTimeout: adminTryTimeout, timeout: adminTimeout,
		read: func(a *answer) error { return json.Unmarshal(a.body, &out) },
	}
	switch in.Method {
	case http.MethodGet:
		r.tryTimeout = readTryTimeout
	case http.MethodPost:
		r.safety = once
	}
	err = c.caller.do(ctx, r)
	return out, err
}

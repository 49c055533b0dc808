package api

import (
	"bytes"
	"context"
	"encoding/hex"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/message"
)

// HolderHandler returns what serves the registered routes to requests that gateways hand on.
func (a *API) HolderHandler() func(ctx context.Context, within string, in nodeapi.HolderRequest) nodeapi.HolderResponse {
	routes := a.Handler()
	return func(ctx context.Context, within string, in nodeapi.HolderRequest) nodeapi.HolderResponse {
		w := &recorded{header: http.Header{}, status: http.StatusOK}
		r, err := http.NewRequestWithContext(ctx, in.Method, in.Target, bytes.NewReader(in.Body))
		if err != nil {
			path, _, _ := strings.Cut(in.Target, "?")
			noPath(path).Write(w)
		} else if r, err = a.admitHolder(r, within, &in); err != nil {
			ProblemOf(err).Write(w)
		} else {
			peer, _, _ := strings.Cut(in.IP, ",")
			r.RemoteAddr = net.JoinHostPort(peer, "0")
			r.Header.Set("Authorization", "Bearer "+in.Key)
			r.Header.Set("User-Agent", in.Agent)
			routes.ServeHTTP(w, r)
		}
		return nodeapi.HolderResponse{Status: w.status, Header: w.header, Body: w.body.Bytes()}
	}
}

// admitHolder refuses everything but an active API key or a trusted token of an account that the gateway serves,
// from an address that the key's policies allow. It returns the request with what the routes must know.
func (a *API) admitHolder(r *http.Request, within string, in *nodeapi.HolderRequest) (_ *http.Request, err error) {
	if isOAuth(r.URL.Path) {
		return r.WithContext(context.WithValue(r.Context(), withinKey{}, within)), nil
	}
	if err := a.CatchUp(r.Context()); err != nil { // the key may be new
		return nil, err
	}
	recognise := func(v *fsm.View) (Identity, bool) { return KeyCaller(v, in.Key) }
	if _, isKey := access.KeyDigest([]byte(in.Key)); !isKey && strings.Count(in.Key, ".") == 2 {
		id, err := a.IdentifyToken(r.Context(), in.Key, within)
		if err != nil {
			return nil, err
		}
		if id.Code != client.CodeOK {
			return nil, NewProblem(http.StatusUnauthorized, CodeUnauthorized, "This token is refused: %s.", strings.TrimSuffix(id.Detail, "."))
		}
		token := newVerifiedToken(in.Key, id)
		r, recognise = r.WithContext(context.WithValue(r.Context(), trustedKey{}, token)), func(v *fsm.View) (Identity, bool) { return trustedToken(v, token) }
	}
	var policies []*access.Policy
	a.machine.View(func(v *fsm.View) {
		who, ok := recognise(v)
		if !ok || within != "" && within != who.key.Account {
			err = NewProblem(http.StatusUnauthorized, CodeUnauthorized, "The API key is missing, unknown, expired, disabled or revoked. Send an active key in the header \"Authorization: Bearer bk_…\".")
			return
		}
		for p := range access.Of(v).Enforced(v, who.key.Account, who.key.ID) {
			policies = append(policies, p)
		}
	})
	peer, forwarded, _ := strings.Cut(in.IP, ",")
	ip, _ := netip.ParseAddr(peer) // the zero address passes no list of allowed ones
	facts := policy.Facts{IP: ip.Unmap().WithZone(""), Forwarded: forwarded}
	for _, p := range policies {
		if verdict := policy.Compile(&access.Policy{IPs: p.IPs}).Judge(&facts); verdict != policy.Passes {
			return nil, Forbidden("This request was blocked by the policy %s, because %s. Send the request from an allowed IP address, or ask an admin to allow yours.", message.Policy(p.ID), verdict.Detail(&facts))
		}
	}
	return r, err
}

// recorded keeps a response in memory.
type recorded struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (w *recorded) Header() http.Header { return w.header }

func (w *recorded) WriteHeader(status int) { w.status = status }

func (w *recorded) Write(b []byte) (int, error) { return w.body.Write(b) }

// withinKey is the context key of what ViaGateway returns.
type withinKey struct{}

// ViaGateway reports whether a gateway has handed on an OAuth request. within is the only account that the gateway
// serves; empty: all.
func ViaGateway(ctx context.Context) (within string, ok bool) {
	within, ok = ctx.Value(withinKey{}).(string)
	return within, ok
}

// IdentifyToken verifies a trusted token, as long as this node may decide by its replica.
func (a *API) IdentifyToken(ctx context.Context, token, within string) (*nodeapi.TokenIdentity, error) {
	if a.tokens == nil {
		return &nodeapi.TokenIdentity{Code: client.CodeKeyUnknown, Detail: "this node accepts no trusted tokens"}, nil
	}
	if err := a.ready(); err != nil {
		return nil, err
	}
	return a.tokens.Identify(ctx, []byte(token), within)
}

// trustedKey is the context key of the trusted token that a gateway's request presents, once it is verified.
type trustedKey struct{}

// VerifiedToken is a trusted token that a node has accepted.
type VerifiedToken struct {
	*nodeapi.TokenIdentity
	fingerprint string // tells it from other tokens that act as the same key
}

func newVerifiedToken(token string, id *nodeapi.TokenIdentity) *VerifiedToken {
	digest := TokenDigest(token)
	return &VerifiedToken{id, hex.EncodeToString(digest[:16])}
}

// Fingerprint tells the token from others that act as the same key.
func (t *VerifiedToken) Fingerprint() string { return t.fingerprint }

// trustedToken returns the key that a verified token acts as, as a caller.
func trustedToken(v *fsm.View, id *VerifiedToken) (who Identity, ok bool) {
	key := access.Of(v).Key(id.Account, id.Key)
	if key == nil || key.Status(Now()) != access.Active {
		return who, false
	}
	who = keyAs(v, key)
	who.trusted = id
	return who, true
}

// Manages reports whether a holder may see and revoke a key: one below their own. Many tokens act as one key, so a
// token has only the children that it has made, and theirs.
func (i Identity) Manages(v *fsm.View, k *access.Key) bool {
	if i.trusted == nil {
		return access.Of(v).Descends(k, i.key.ID)
	}
	for at := range access.Of(v).Lineage(k) {
		if at.Parent == i.key.ID {
			return at.ByToken == i.trusted.fingerprint
		}
	}
	return false
}

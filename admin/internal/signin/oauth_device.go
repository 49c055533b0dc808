package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"math/big"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The device flow (RFC 8628), as the program sees it. oauth_login.go has the person's side.
const (
	// scopeControl asks for the control plane too. Its token is another than the access token, which coding
	// agents get, so that an agent cannot raise its own budget with it.
	scopeControl = "control"

	userCodeLetters = "BCDFGHJKLMNPQRSTVWXZ" // no vowels, so no words
	userCodeLength  = 8                      // 34 bits
	pollInterval    = 2 * time.Second
	loginPage       = api.ConsolePath + "#/login"
)

func newUserCode() string {
	code := make([]byte, userCodeLength)
	for i := range code {
		n, _ := rand.Int(rand.Reader, big.NewInt(int64(len(userCodeLetters)))) // never fails
		code[i] = userCodeLetters[n.Int64()]
	}
	return string(code)
}

func shownUserCode(code string) string {
	return code[:userCodeLength/2] + "-" + code[userCodeLength/2:]
}

func normalUserCode(typed string) string {
	return strings.ToUpper(strings.NewReplacer("-", "", " ", "").Replace(typed))
}

// hostOf returns what counts as one host: an IPv4 address, or an IPv6 network.
func hostOf(ip string) string {
	addr, err := netip.ParseAddr(ip)
	if addr = addr.Unmap(); err != nil || addr.Is4() {
		return ip
	}
	network, _ := addr.WithZone("").Prefix(64)
	return network.String()
}

// controlURL returns where the caller reaches the control plane and its console.
func (h *Handlers) controlURL(r *oauthRequest) string {
	switch {
	case h.Outside().PublicURL != "":
		return h.Outside().PublicURL
	case r.fromGateway():
		return api.ReachedAt(h.Outside().AdminURL, r.Request)
	}
	return h.origin(r)
}

func (h *Handlers) requestLogin(ctx context.Context, r *oauthRequest) (any, error) {
	code, digest := api.NewSecret(api.TokenPrefix)
	ip, agent := api.SenderOf(r.Request)
	basicUser, _, _ := r.BasicAuth()
	product, _, _ := strings.Cut(agent, " ")
	request := access.LoginRequest{Digest: digest, UserCode: newUserCode(), Host: hostOf(ip), Within: r.within, Client: access.Client{
		Name: api.ActorName(api.WithoutSecrets(cmp.Or(r.params.Get("client_id"), basicUser, product, "unnamed"))), IP: ip, Agent: agent,
		Control: slices.Contains(strings.Fields(r.params.Get("scope")), scopeControl),
	}}
	room := false
	if h.Machine().View(func(v *fsm.View) { room = access.Of(v).RoomForLoginRequest(request.Host, api.Now()) }); !room {
		return nil, &oauthError{http.StatusTooManyRequests, "slow_down", "Too many logins are waiting for approval. Retry in a few minutes."}
	}
	if err := h.proposeFor(ctx, r, schema.Actor{Type: fsm.ActorNode, ID: "logins"}, access.Body(access.RequestLogin{Request: request})); err != nil {
		return nil, err
	}
	page, shown := h.controlURL(r)+loginPage, shownUserCode(request.UserCode)
	return map[string]any{
		"device_code": code, "user_code": shown, "verification_uri": page, "verification_uri_complete": page + "?code=" + shown,
		"expires_in": int(access.LoginRequestTTL / time.Second), "interval": int(pollInterval / time.Second),
	}, nil
}

// beginLogin answers a poll. Only the one that finds its request approved writes to the log.
func (h *Handlers) beginLogin(ctx context.Context, r *oauthRequest) (any, error) {
	if err := h.Barrier(ctx); err != nil {
		return nil, err
	}
	digest := api.TokenDigest(r.params.Get("device_code"))
	var request *access.LoginRequest
	var actor schema.Actor
	var wrong *schema.Error
	h.Machine().View(func(v *fsm.View) {
		if request = access.Of(v).LoginRequest(digest); request != nil && request.Approval != nil {
			actor, wrong = memberActor(v, request.Approval.Account, request.Approval.Member), access.Of(v).CheckApproval(v, request)
		}
	})
	switch {
	case request == nil || r.within != "" && r.within != request.Within:
		return nil, badGrant(http.StatusBadRequest, "The device code is unknown, or was already used. Start the login again.")
	case api.Now() >= request.ExpiresAt():
		return nil, &oauthError{http.StatusBadRequest, "expired_token", "The code has expired. Start the login again."}
	case request.Denied:
		return nil, &oauthError{http.StatusBadRequest, "access_denied", "The login was denied."}
	case request.Approval == nil:
		return nil, &oauthError{http.StatusBadRequest, "authorization_pending", "The login is not approved yet."}
	case wrong != nil:
		return nil, &oauthError{http.StatusBadRequest, "access_denied", wrong.Message}
	}
	return h.issueTokens(ctx, r, actor, "", http.StatusBadRequest, func(t access.LoginTokens) access.Command {
		return access.BeginLogin{Device: digest, ID: "login_" + ulid.Make().String(), Key: access.IDPrefix + ulid.Make().String(), Tokens: t}
	})
}

// familyLength is how many characters all refresh tokens of a login begin with: the prefix, and about half of the secret.
const familyLength = len(api.TokenPrefix) + 21

func familyOf(refreshToken string) string { return refreshToken[:min(len(refreshToken), familyLength)] }

// loginOf returns the login that has issued a refresh token, or nil, and its member as an actor. isReplaced reports that the
// token is older than the last two.
func (h *Handlers) loginOf(ctx context.Context, r *oauthRequest, token string) (l *access.Login, actor schema.Actor, isReplaced bool, err error) {
	if err := h.Barrier(ctx); err != nil {
		return nil, actor, false, err
	}
	h.Machine().View(func(v *fsm.View) {
		l = access.Of(v).LoginByRefresh(api.TokenDigest(token), api.Now())
		if l == nil {
			l = access.Of(v).LoginByFamily(api.TokenDigest(familyOf(token)), api.Now())
			isReplaced = true
		}
		if l != nil && r.within != "" && r.within != l.Account {
			l = nil
		}
		if l != nil {
			actor = memberActor(v, l.Account, l.Member)
		}
	})
	return l, actor, isReplaced, nil
}

func memberActor(v *fsm.View, account, member string) schema.Actor {
	s := people.Of(v)
	return schema.Actor{Type: "member", ID: member, Name: api.PersonName(s.Person(s.Member(account, member).Person))}
}

// refreshLogin refuses with 401, at which Claude Code asks for a new login.
func (h *Handlers) refreshLogin(ctx context.Context, r *oauthRequest) (any, error) {
	token := r.params.Get("refresh_token")
	l, actor, isReplaced, err := h.loginOf(ctx, r, token)
	if err != nil {
		return nil, err
	}
	if l == nil {
		return nil, badGrant(http.StatusUnauthorized, "This login has ended. Log in again.")
	}
	if isReplaced { // two programs have the login, and either may be a thief's (RFC 9700, 4.14.2)
		ended := badGrant(http.StatusUnauthorized, "This login has ended, because a copy of it was used elsewhere. Log in again.")
		return nil, cmp.Or(h.endLogin(ctx, r, actor, l), ended)
	}
	var wrong *schema.Error
	switch h.Machine().View(func(v *fsm.View) { wrong = access.Of(v).MayRefresh(v, l, api.Now()) }); {
	case wrong != nil:
		return nil, badGrant(http.StatusUnauthorized, wrong.Message)
	case l.TooQuick(api.Now()):
		return nil, &oauthError{http.StatusTooManyRequests, "slow_down", "This login's token is being refreshed too often. Use each token until it expires."}
	}
	return h.issueTokens(ctx, r, actor, familyOf(token), http.StatusUnauthorized, func(t access.LoginTokens) access.Command {
		return access.RefreshLogin{Refresh: api.TokenDigest(token), Tokens: t}
	})
}

// issueTokens makes a login's tokens and commits the command that stores their digests. refused is the status
// if the command is rejected. family begins the refresh token; it is empty for a new login.
func (h *Handlers) issueTokens(
	ctx context.Context, r *oauthRequest, actor schema.Actor, family string, refused int, command func(access.LoginTokens) access.Command,
) (any, error) {
	var t access.LoginTokens
	out := tokenResponse{TokenType: "Bearer"}
	out.AccessToken, t.Access = api.NewKeySecret()
	out.ControlToken, t.Control = api.NewToken()
	random, _ := api.NewToken()
	out.RefreshToken = family + random[len(family):]
	t.Refresh = api.TokenDigest(out.RefreshToken)
	t.Family = new(api.TokenDigest(familyOf(out.RefreshToken)))
	t.Hint = access.Hint(out.AccessToken)
	err := h.proposeFor(ctx, r, actor, access.Body(command(t)))
	if rejected, ok := errors.AsType[*schema.Error](err); ok && (rejected.Code == schema.CodeNotFound || rejected.Code == schema.CodeForbidden) {
		return nil, badGrant(refused, rejected.Message)
	}
	if err != nil {
		return nil, err
	}
	_, err = h.View(func(v *fsm.View) error {
		l := access.Of(v).LoginByRefresh(t.Refresh, api.Now())
		if l == nil {
			return api.Conflict("Your login is no longer valid. It was ended, or another request renewed it at the same time. Log in again.")
		}
		out.Account, out.Email = l.Account, cmp.Or(api.WireOwner(v, l.Account, l.Member), new(client.Owner)).Email
		out.ExpiresIn = min(access.LoginTokenTTL.Milliseconds(), l.ExpiresAt-l.RefreshedAt) / 1000
		if k := access.Of(v).Key(l.Account, l.Key); k != nil {
			out.Entity = k.Entity
		}
		if out.ControlURL = h.controlURL(r); !l.Client.Control {
			out.ControlToken = ""
		}
		return nil
	})
	if out.GatewayURL = api.ReachedAt(h.Outside().GatewayURL, r.Request); r.fromGateway() {
		out.GatewayURL = h.origin(r)
	}
	return out, err
}

// revokeLogin ends the login of a refresh token, also of a replaced one. Any other token is no error (RFC 7009).
func (h *Handlers) revokeLogin(ctx context.Context, r *oauthRequest) (any, error) {
	l, actor, _, err := h.loginOf(ctx, r, r.params.Get("token"))
	if l != nil {
		err = h.endLogin(ctx, r, actor, l)
	}
	return struct{}{}, err
}

// endLogin ends a login, which may have just ended.
func (h *Handlers) endLogin(ctx context.Context, r *oauthRequest, actor schema.Actor, l *access.Login) error {
	err := h.proposeFor(ctx, r, actor, access.Body(access.EndLogin{Account: l.Account, Member: l.Member, ID: l.ID}))
	if rejected, ok := errors.AsType[*schema.Error](err); ok && rejected.Code == schema.CodeNotFound {
		return nil
	}
	return err
}

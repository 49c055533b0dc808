package signin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/origin"
)

// Programs get tokens by OAuth 2.0, at the control plane and at every gateway, which hands these requests to a
// node. They are public clients, so a client_id only names one. Errors have the form of RFC 6749.
const (
	grantDevice  = "urn:ietf:params:oauth:grant-type:device_code"
	grantRefresh = "refresh_token"
	grantJWT     = "urn:ietf:params:oauth:grant-type:jwt-bearer"

	maxOAuthBody = 26 << 10 // bytes; it may have a trusted token
)

// oauthRequest is a request to one of those paths.
type oauthRequest struct {
	*http.Request
	params url.Values
	within string // the only account that its gateway serves; empty: all
}

// oauthError is an error response (RFC 6749, 5.2).
type oauthError struct {
	status      int
	Code        string `json:"error"`
	Description string `json:"error_description"`
}

func (e *oauthError) Error() string { return e.Code + ": " + e.Description }

// inDescription maps a character to one that an error_description may hold.
func inDescription(r rune) rune {
	switch {
	case r == '"':
		return '\''
	case r < ' ', r > '~', r == '\\':
		return '?'
	}
	return r
}

func badGrant(status int, why string) error { return &oauthError{status, "invalid_grant", why} }

// RegisterOAuth adds the routes of OAuth alone, as gateways reach them. Register adds them, too.
func (h *Handlers) RegisterOAuth() {
	mux := h.Mux()
	mux.HandleFunc("GET "+api.OAuthMetadataPath, h.oauth(h.oauthMetadata))
	mux.HandleFunc("POST "+api.OAuthDevicePath, h.oauth(h.requestLogin))
	mux.HandleFunc("POST "+api.OAuthTokenPath, h.oauth(h.grant))
	mux.HandleFunc("POST "+api.OAuthRevokePath, h.oauth(h.revokeLogin))
}

// oauth serves a handler that returns a JSON document.
func (h *Handlers) oauth(f func(context.Context, *oauthRequest) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var body any
		params, err := readOAuthParams(w, r)
		if err == nil {
			within, _ := api.ViaGateway(r.Context())
			body, err = f(r.Context(), &oauthRequest{r, params, within})
		}
		status := http.StatusOK
		if err != nil {
			e, ok := errors.AsType[*oauthError](err)
			if !ok {
				p := api.ProblemOf(err)
				h.LogProblem(r.Context(), p, w.Header().Get(api.HeaderRequestID))
				e = &oauthError{http.StatusServiceUnavailable, "temporarily_unavailable", p.Detail}
			}
			body, status = &oauthError{e.status, e.Code, strings.Map(inDescription, e.Description)}, e.status
			if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
				w.Header().Set("Retry-After", "5")
			}
		}
		w.Header().Set("Content-Type", api.TypeJSON)
		w.WriteHeader(status)
		_ = api.WriteBody(w, body, nil) // fails only if the caller has gone
	}
}

// readOAuthParams reads a form, or the JSON object that Anthropic's SDKs send.
func readOAuthParams(w http.ResponseWriter, r *http.Request) (params url.Values, err error) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(api.BodyTimeout)) // a gateway's request has none
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxOAuthBody))
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	text := strings.TrimSpace(string(body))
	var object map[string]any
	switch {
	case err != nil:
	case strings.HasPrefix(text, "{"):
		params, err = url.Values{}, json.Unmarshal(body, &object)
	default:
		params, err = url.ParseQuery(text)
	}
	if err != nil {
		return nil, &oauthError{http.StatusBadRequest, "invalid_request", "The body must be a form or a JSON object of at most 26 KiB."}
	}
	for name, value := range object {
		if text, ok := value.(string); ok {
			params.Set(name, text)
		}
	}
	return params, nil
}

// origin returns how links begin to the port that the caller has reached. It is shown to that caller alone.
func (h *Handlers) origin(r *oauthRequest) string {
	configured := h.Outside().PublicURL
	if r.fromGateway() {
		configured = h.Outside().ConfiguredGatewayURL()
	}
	base, _ := origin.Of(configured, r.Request)
	return base
}

func (r *oauthRequest) fromGateway() bool {
	_, ok := api.ViaGateway(r.Context())
	return ok
}

// oauthMetadata describes the server (RFC 8414).
func (h *Handlers) oauthMetadata(_ context.Context, r *oauthRequest) (any, error) {
	origin := h.origin(r)
	return map[string]any{
		"issuer": origin, "device_authorization_endpoint": origin + api.OAuthDevicePath, "token_endpoint": origin + api.OAuthTokenPath, "revocation_endpoint": origin + api.OAuthRevokePath,
		"grant_types_supported": []string{grantDevice, grantRefresh, grantJWT}, "scopes_supported": []string{scopeControl}, "response_types_supported": []string{},
		"token_endpoint_auth_methods_supported": []string{"none"}, "revocation_endpoint_auth_methods_supported": []string{"none"},
	}, nil
}

// tokenResponse is the response of every grant (RFC 6749, 5.1). A login's has the fields after RefreshToken.
type tokenResponse struct {
	AccessToken  string `json:"access_token"`
	TokenType    string `json:"token_type"`
	ExpiresIn    int64  `json:"expires_in"` // seconds
	RefreshToken string `json:"refresh_token,omitempty"`

	ControlToken string `json:"control_token,omitempty"`
	ControlURL   string `json:"control_url,omitempty"`
	GatewayURL   string `json:"gateway_url,omitempty"`
	Account      string `json:"account,omitempty"`
	Entity       string `json:"entity,omitempty"`
	Email        string `json:"email,omitempty"`
}

func (h *Handlers) grant(ctx context.Context, r *oauthRequest) (any, error) {
	switch r.params.Get("grant_type") {
	case grantDevice:
		return h.beginLogin(ctx, r)
	case grantRefresh:
		return h.refreshLogin(ctx, r)
	case grantJWT:
		return h.exchangeToken(ctx, r)
	}
	return nil, &oauthError{http.StatusBadRequest, "unsupported_grant_type", "The grant_type must be " + grantDevice + ", " + grantRefresh + " or " + grantJWT + "."}
}

// exchangeToken answers the JWT bearer grant (RFC 7523) with the trusted token itself. Gateways accept that, so
// nothing is stored and no key signs anything.
func (h *Handlers) exchangeToken(ctx context.Context, r *oauthRequest) (any, error) {
	token := strings.TrimSpace(r.params.Get("assertion"))
	id, err := h.IdentifyToken(ctx, token, r.within)
	if err != nil {
		return nil, err
	}
	if id.Code != client.CodeOK {
		return nil, badGrant(http.StatusUnauthorized, "This token is refused: "+id.Detail+".")
	}
	return tokenResponse{AccessToken: token, TokenType: "Bearer", ExpiresIn: max(1, int64(time.Until(id.ExpiresAt)/time.Second))}, nil
}

// proposeFor commits a command for a program that has no identity but what the command shows.
func (h *Handlers) proposeFor(ctx context.Context, r *oauthRequest, actor schema.Actor, body fsm.Body) error {
	actor.IP, actor.Agent = api.SenderOf(r.Request)
	return h.Propose(api.AsActor(ctx, actor), body)
}

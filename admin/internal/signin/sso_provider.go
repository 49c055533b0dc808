package signin

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (h *Handlers) identityProviderRoutes() {
	const path, one = "/v1/accounts/{account}/identity-providers", "/v1/accounts/{account}/identity-providers/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-identity-providers", Tag: "signing in",
		Summary: "List an account's identity providers, without their secrets", Reach: api.OfAccount, Needs: "account:read"}, h.listIdentityProviders)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one, ID: "get-identity-provider", Tag: "signing in",
		Summary: "Get an identity provider, without its secret", Reach: api.OfAccount, Needs: "account:read"}, h.getIdentityProvider)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: one, ID: "put-identity-provider", Tag: "signing in",
		Summary: "Set up SSO for an account with OpenID Connect, with roles mapped from groups", Reach: api.OfAccount, Needs: "account:write"}, h.putIdentityProvider)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: one, ID: "delete-identity-provider", Tag: "signing in",
		Summary: "Delete an identity provider, and the roles granted through its groups", Reach: api.OfAccount, Needs: "account:write"}, h.deleteIdentityProvider)
}

// defaultGroupsClaim is where most providers list a person's groups.
const defaultGroupsClaim = "groups"

// Bounds of an identity provider's fields.
const (
	maxIssuerBytes = 500
	maxDomainBytes = 253
)

// discoveryWait bounds the check of an issuer that is being saved.
const discoveryWait = 8 * time.Second

// clientSecretField is where a provider's secret is sealed for.
func clientSecretField(id string) string { return "identity-provider/" + id + "/client-secret" }

func (h *Handlers) listIdentityProviders(_ context.Context, in *api.AccountInput) (*api.Response[client.List[client.IdentityProvider]], error) {
	out := client.List[client.IdentityProvider]{Items: []client.IdentityProvider{}}
	index, err := h.View(func(v *fsm.View) error {
		for _, p := range people.Of(v).Providers(in.Account) {
			out.Items = append(out.Items, h.wireIdentityProvider(p))
		}
		return api.MustHaveAccount(v, in.Account)
	})
	return &api.Response[client.List[client.IdentityProvider]]{Index: index, Body: out}, err
}

func (h *Handlers) getIdentityProvider(_ context.Context, in *api.ObjectInput) (*api.Response[client.IdentityProvider], error) {
	return h.readIdentityProvider(in.Account, in.ID)
}

type putIdentityProviderInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.IdentityProvider
}

func (h *Handlers) putIdentityProvider(ctx context.Context, in *putIdentityProviderInput) (*api.Response[client.IdentityProvider], error) {
	x, who := &in.Body, api.Caller(ctx)
	p := people.Provider{
		Account: in.Account, ID: in.ID, Issuer: x.Issuer, ClientID: x.ClientID, GroupsClaim: cmp.Or(x.GroupsClaim, defaultGroupsClaim), Domains: []string{},
	}
	if wrong := wrongIssuer(x.Issuer); wrong != "" {
		return nil, api.InvalidField("issuer", "%s", wrong)
	}
	for i, d := range x.Domains {
		d = strings.ToLower(d)
		if d == "" || len(d) > maxDomainBytes || strings.ContainsAny(d, "@*/: ") {
			return nil, api.InvalidField("domains", "%q is not a valid domain (item %d in the list). Enter the part of an email address after the @, such as acme.test.", d, i+1)
		}
		p.Domains = append(p.Domains, d)
	}
	for _, r := range x.Roles {
		p.Roles = append(p.Roles, people.GroupRole(r))
	}
	old := h.identityProvider(in.Account, in.ID)
	switch {
	case h.isStoredSecret(old, x.ClientSecret): // sealed anew, it would count as a change
		p.Sealed = old.Sealed
	case x.ClientSecret != "":
		var err error
		if p.Sealed, err = h.Seal(ctx, x.ClientSecret, in.Account, clientSecretField(in.ID)); err != nil {
			return nil, err
		}
	case old != nil && old.Issuer == p.Issuer && old.ClientID == p.ClientID: // else the secret would be told to another
		p.Sealed = old.Sealed
	default:
		return nil, api.InvalidField("client_secret", "Enter the client secret. It is required whenever the issuer or client ID is new or has changed.")
	}
	if old == nil || old.Issuer != p.Issuer || x.ClientSecret != "" { // roles can be changed while the provider is down
		if err := h.checkIssuer(ctx, in.Account, p.Issuer); err != nil {
			return nil, err
		}
	}
	if err := h.Propose(ctx, people.Body(people.PutProvider{By: who.By(in.Account), Provider: p})); err != nil {
		return nil, err
	}
	return h.readIdentityProvider(in.Account, in.ID)
}

// wrongIssuer says why an address is no issuer, or "". An attacker on the way to one over plain HTTP could
// sign in as anybody.
func wrongIssuer(issuer string) string {
	u, err := url.Parse(issuer)
	switch {
	case err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" || len(issuer) > maxIssuerBytes:
		return "The issuer is not a valid URL. Copy it from your identity provider, such as https://login.acme.test."
	case u.Scheme == "https":
		return ""
	}
	if ip := net.ParseIP(u.Hostname()); u.Scheme == "http" && (u.Hostname() == "localhost" || ip != nil && ip.IsLoopback()) {
		return ""
	}
	return "The issuer must begin with https://, unless it is on localhost."
}

// checkIssuer reads an issuer's discovery document, so that a mistake shows now and not at every sign-in. Of
// a response, the error repeats only the issuer that it names.
func (h *Handlers) checkIssuer(ctx context.Context, account, issuer string) error {
	if err := h.AllowOwner(ctx, account); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, discoveryWait)
	defer cancel()
	found, err := oidc.NewProvider(h.outsideContext(ctx), issuer)
	if e, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok && e.Discovered != "" {
		return api.InvalidField("issuer", "The issuer that you entered does not match the identity provider's. Enter exactly %.*q, including any trailing slash.", maxIssuerBytes, e.Discovered)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return api.InvalidField("issuer", "The issuer cannot be reached (%v). Check the URL. If it is a private address, ask an operator to allow outbound calls to it (--outbound-allow).", e.Err)
	}
	if err != nil || found.Endpoint().AuthURL == "" || found.Endpoint().TokenURL == "" {
		return api.InvalidField("issuer", "There is no OpenID Connect discovery document at %s/.well-known/openid-configuration. Copy the issuer from your identity provider's settings.", strings.TrimSuffix(issuer, "/"))
	}
	return nil
}

func (h *Handlers) deleteIdentityProvider(ctx context.Context, in *api.ObjectInput) (*api.Done, error) {
	if err := h.AllowOwner(ctx, in.Account); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, people.Body(people.DeleteProvider{Account: in.Account, ID: in.ID})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) identityProvider(account, id string) (p *people.Provider) {
	h.Machine().View(func(v *fsm.View) { p = people.Of(v).Provider(account, id) })
	return p
}

func (h *Handlers) readIdentityProvider(account, id string) (*api.Response[client.IdentityProvider], error) {
	var out api.Response[client.IdentityProvider]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		p := people.Of(v).Provider(account, id)
		if p == nil {
			return api.NotFound("There is no identity provider %q.", id)
		}
		out.Body = h.wireIdentityProvider(p)
		return nil
	})
	return &out, err
}

func (h *Handlers) wireIdentityProvider(p *people.Provider) client.IdentityProvider {
	x := client.IdentityProvider{
		ID: p.ID, Issuer: p.Issuer, ClientID: p.ClientID, SecretSet: len(p.Sealed) > 0, Domains: slices.Clone(api.OrNone(p.Domains)), GroupsClaim: p.GroupsClaim,
		Roles: []client.GroupRole{}, CreatedAt: api.MomentOrNull(p.CreatedAt), UpdatedAt: api.MomentOrNull(p.UpdatedAt),
	}
	if h.Outside().PublicURL != "" {
		x.RedirectURI = h.redirectURI(p.Account, p.ID)
	}
	for _, r := range p.Roles {
		x.Roles = append(x.Roles, client.GroupRole(r))
	}
	return x
}

// isStoredSecret reports whether a provider, which may be nil, has a client secret already.
func (h *Handlers) isStoredSecret(p *people.Provider, secret string) bool {
	if p == nil || secret == "" || !h.Vault().HasMasterKey() {
		return false
	}
	stored, err := h.Vault().Open(p.Sealed, p.Account, clientSecretField(p.ID))
	return err == nil && subtle.ConstantTimeCompare([]byte(stored), []byte(secret)) == 1
}

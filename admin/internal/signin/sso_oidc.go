package signin

import (
	"bytes"
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/oklog/ulid/v2"
	"golang.org/x/oauth2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/jwt"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// Signing in by an identity provider takes two addresses that a browser is sent to. So they answer with
// redirects, and with a page if something is wrong.
const (
	oidcPath     = "/v1/session/oidc/{account}/{id}"
	oidcCallback = oidcPath + "/callback"
)

// Bounds of calls to identity providers.
const (
	maxIssuers = 100 // remembered
	issuerTTL  = 10 * time.Minute
	maxGroups  = 5_000 // of a person
)

func (h *Handlers) oidcRoutes(mux *http.ServeMux) {
	h.DescribePlain(oidcPath, "begin-oidc", "Start SSO: redirect to the identity provider, and afterwards to ?return=", "text/html")
	h.DescribePlain(oidcCallback, "finish-oidc", "SSO callback: the identity provider redirects here", "text/html")
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/session/oidc/{account}", ID: "list-sign-in-providers", Tag: "signing in",
		Summary: "List the ids of an account's identity providers, with which SSO starts; empty also for an unknown account", Reach: api.OfNobody}, h.listSignInProviders)
	mux.HandleFunc("GET "+oidcPath, h.page(h.beginOIDC))
	mux.HandleFunc("GET "+oidcCallback, h.page(h.finishOIDC))
}

func (h *Handlers) listSignInProviders(_ context.Context, in *api.AccountInput) (out *api.Response[client.List[string]], err error) {
	out = &api.Response[client.List[string]]{Body: client.List[string]{Items: []string{}}}
	out.Index, err = h.View(func(v *fsm.View) error {
		for _, p := range people.Of(v).Providers(in.Account) {
			out.Body.Items = append(out.Body.Items, p.ID)
		}
		return nil
	})
	return out, err
}

// messagePage is for people whose browser was sent here. Nothing of it comes from a stranger unescaped.
const messagePage = `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>%[1]s</title>
<h1>%[1]s</h1><p>%[2]s</p><p><a href="%[3]s">Go to Bursar</a></p></html>
`

func showMessage(w http.ResponseWriter, status int, title, text, link string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	fmt.Fprintf(w, messagePage, title, html.EscapeString(text), html.EscapeString(link))
}

// errOverage is returned by a sign-in that has succeeded without the person's groups.
var errOverage = errors.New("the identity provider has not listed the groups")

// page serves a handler that returns where to send the browser.
func (h *Handlers) page(f func(ctx context.Context, b *api.Browser) (to string, err error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx := h.InBrowser(w, r)
		err := h.Barrier(ctx)
		to := ""
		if err == nil {
			to, err = f(ctx, api.BrowserOf(ctx))
		}
		if err == nil {
			w.Header().Set("Location", to)
			w.WriteHeader(http.StatusSeeOther)
			return
		}
		if errors.Is(err, errOverage) {
			showMessage(w, http.StatusOK, "You are signed in, but without the roles that your groups give you", overageAdvice, to)
			return
		}
		p := api.ProblemOf(err)
		h.LogProblem(r.Context(), p, w.Header().Get(api.HeaderRequestID))
		showMessage(w, p.Status, "You are not signed in", p.Detail, h.Outside().PublicURL+api.ConsolePath)
	}
}

// oidcVisit is what a browser carries to an identity provider and back.
type oidcVisit struct {
	Account  string `json:"account"`
	Provider string `json:"provider"`
	State    string `json:"state"`
	Nonce    string `json:"nonce"`
	Verifier string `json:"verifier"`
	Return   string `json:"return"`
}

func (h *Handlers) beginOIDC(ctx context.Context, b *api.Browser) (string, error) {
	p, config, _, err := h.relyingParty(ctx, b.Request().PathValue("account"), b.Request().PathValue("id"))
	if err != nil {
		return "", err
	}
	v := oidcVisit{Account: p.Account, Provider: p.ID, Verifier: oauth2.GenerateVerifier()}
	v.State, _ = api.NewSecret("")
	v.Nonce, _ = api.NewSecret("")
	if v.Return, err = h.returnTo(b.Request().URL.Query().Get("return")); err != nil {
		return "", err
	}
	if err := h.beginCeremony(ctx, ceremonyOIDC, v); err != nil {
		return "", err
	}
	return config.AuthCodeURL(v.State, oauth2.S256ChallengeOption(v.Verifier), oidc.Nonce(v.Nonce)), nil
}

// maxReturnBytes bounds ?return=, which has to fit into a cookie.
const maxReturnBytes = 1 << 10

// returnTo returns where a browser goes once it is signed in. It leads nowhere but to ourselves.
func (h *Handlers) returnTo(given string) (string, error) {
	base, err := url.Parse(h.Outside().PublicURL + api.ConsolePath)
	if err != nil {
		return "", err
	}
	to, err := base.Parse(given)
	if err != nil || len(given) > maxReturnBytes || to.Scheme != base.Scheme || to.Host != base.Host || to.User != nil || strings.ContainsAny(given, "\\\r\n\t") {
		return "", api.InvalidField("return", "This sign-in link has an invalid return address. Set the parameter return to a path on this site, such as /console/.")
	}
	return to.String(), nil
}

func (h *Handlers) redirectURI(account, id string) string {
	return h.Outside().PublicURL + strings.NewReplacer("{account}", url.PathEscape(account), "{id}", url.PathEscape(id)).Replace(oidcCallback)
}

// issuers remembers what identity providers say of themselves.
type issuers struct {
	mu    sync.Mutex
	known map[string]issuer
}

type issuer struct {
	*oidc.Provider
	until time.Time
}

// issuer asks an identity provider for its addresses and keys. A tenant has chosen where it is.
func (h *Handlers) issuer(ctx context.Context, address string) (*oidc.Provider, error) {
	h.issuers.mu.Lock()
	known := h.issuers.known[address]
	h.issuers.mu.Unlock()
	if time.Now().Before(known.until) {
		return known.Provider, nil
	}
	p, err := oidc.NewProvider(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("identity provider %s: %w", address, err)
	}
	h.issuers.mu.Lock()
	defer h.issuers.mu.Unlock()
	if len(h.issuers.known) >= maxIssuers || h.issuers.known == nil {
		h.issuers.known = map[string]issuer{}
	}
	h.issuers.known[address] = issuer{p, time.Now().Add(issuerTTL)}
	return p, nil
}

// relyingParty returns an identity provider, and what speaks to it in our name.
func (h *Handlers) relyingParty(ctx context.Context, account, id string) (p *people.Provider, c *oauth2.Config, i *oidc.Provider, err error) {
	if p = h.identityProvider(account, id); p == nil {
		return nil, nil, nil, api.NotFound("There is no such identity provider. Check the sign-in link, or ask your admin.")
	}
	if h.Outside().PublicURL == "" {
		return nil, nil, nil, api.StartedWithout("public-url", "SSO needs the console's public URL. Ask an operator to configure it (--public-url).")
	}
	if i, err = h.issuer(h.outsideContext(ctx), p.Issuer); err != nil {
		return nil, nil, nil, noIssuer(err)
	}
	secret, err := h.Vault().Open(p.Sealed, account, clientSecretField(id))
	if err != nil {
		return nil, nil, nil, err
	}
	return p, &oauth2.Config{
		ClientID: p.ClientID, ClientSecret: secret, Endpoint: i.Endpoint(), RedirectURL: h.redirectURI(account, id), Scopes: scopes(i, p.GroupsClaim),
	}, i, nil
}

// noIssuer is the problem of an identity provider that does not answer as it should.
func noIssuer(err error) error {
	p := api.NewProblem(http.StatusServiceUnavailable, api.CodeUnavailable, "The identity provider did not respond, or its response was invalid. Retry, or contact your admin.")
	return p.WithCause(err)
}

// scopes returns what we ask to know. Some providers refuse a scope that they do not have.
func scopes(i *oidc.Provider, groups string) []string {
	var said struct {
		Scopes []string `json:"scopes_supported"`
	}
	all := []string{oidc.ScopeOpenID, "email", "profile"}
	if i.Claims(&said) == nil {
		for _, s := range said.Scopes {
			if s == groups {
				all = append(all, s)
			}
		}
	}
	return all
}

// outsideContext has calls to identity providers go out by the safe client.
func (h *Handlers) outsideContext(ctx context.Context) context.Context {
	c := outbound.Client(h.Outside().Allow)
	c.Transport = boundedAnswers{c.Transport}
	return oidc.ClientContext(ctx, c)
}

// boundedAnswers refuses a response beyond the bounds of jwt.ReadDocument, because the libraries decode it whole.
type boundedAnswers struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t boundedAnswers) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := jwt.ReadDocument(resp.Body)
	if err != nil {
		return nil, err
	}
	bounded := *resp
	bounded.Body = io.NopCloser(bytes.NewReader(text))
	return &bounded, nil
}

func (h *Handlers) finishOIDC(ctx context.Context, b *api.Browser) (string, error) {
	var v oidcVisit
	spent, err := h.finishCeremony(b, ceremonyOIDC, &v)
	if err != nil {
		return "", err
	}
	q := b.Request().URL.Query()
	if v.Account != b.Request().PathValue("account") || v.Provider != b.Request().PathValue("id") || subtle.ConstantTimeCompare([]byte(v.State), []byte(q.Get("state"))) != 1 {
		return "", errCeremony
	}
	if q.Get("error") != "" || q.Get("code") == "" {
		return "", api.Forbidden("The identity provider did not sign you in, and responded with %q. Retry, or contact your admin.", strings.TrimSpace(q.Get("error")+" "+q.Get("error_description")))
	}
	p, config, issuer, err := h.relyingParty(ctx, v.Account, v.Provider)
	if err != nil {
		return "", err
	}
	who, err := vouched(h.outsideContext(ctx), config, issuer, q.Get("code"), &v)
	if err != nil {
		return "", noIssuer(err)
	}
	if err := who.checkHostedDomain(p); err != nil {
		return "", err
	}
	in, cookies := h.newSignIn(ctx, people.Proof{})
	c := people.SignInOIDC{
		Account: v.Account, Provider: v.Provider, Identity: people.Identity{Issuer: p.Issuer, Subject: who.Subject}, Email: who.email(), Name: bidi.Strip(who.Name),
		Ceremony: *spent, Session: in.Session, Person: "per_" + ulid.Make().String(), Member: "mem_" + ulid.Make().String(),
		Groups: who.groups(p.GroupsClaim), Told: true, // a role that the provider does not confirm is taken away
	}
	actor := schema.Actor{Type: fsm.ActorProvider, ID: p.ID, Name: api.ActorName(cmp.Or(who.Name, who.Email, who.Subject)) + " via " + p.ID, IP: b.IP()}
	overage := len(p.Roles) > 0 && who.overage(p.GroupsClaim)
	c.TooManyGroups = overage
	err = h.Propose(api.AsActor(ctx, actor), people.Body(c))
	switch {
	case overage && err != nil && api.ProblemOf(err).Status == http.StatusForbidden:
		return "", api.Forbidden("%s %s", api.ProblemOf(err).Text(), overageAdvice)
	case err != nil:
		return "", err
	case overage:
		err = errOverage
	}
	cookies()
	return v.Return, err
}

// vouched exchanges a code for what the provider says of the person. With a token at hand, many providers say
// the email only when they are asked for it.
func vouched(ctx context.Context, config *oauth2.Config, issuer *oidc.Provider, code string, v *oidcVisit) (*claims, error) {
	token, err := config.Exchange(ctx, code, oauth2.VerifierOption(v.Verifier))
	if err != nil {
		return nil, err
	}
	raw, _ := token.Extra("id_token").(string)
	id, err := issuer.VerifierContext(ctx, &oidc.Config{ClientID: config.ClientID}).Verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(v.Nonce)) != 1 || id.Subject == "" {
		return nil, errors.New("the token is for another sign-in")
	}
	c := &claims{Subject: id.Subject}
	if err := errors.Join(id.Claims(c), id.Claims(&c.all)); err != nil {
		return nil, err
	}
	if issuer.UserInfoEndpoint() == "" {
		return c, nil
	}
	info, err := issuer.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err != nil {
		return nil, err
	}
	if info.Subject != id.Subject {
		return nil, errors.New("the ID token and the user info name different people")
	}
	return c, errors.Join(info.Claims(c), info.Claims(&c.all))
}

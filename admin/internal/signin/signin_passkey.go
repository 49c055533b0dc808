package signin

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/webauthn"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func (h *Handlers) passkeyRoutes() {
	const mine, session = "/v1/me/passkeys", "/v1/session/passkey"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: mine + "/begin", ID: "begin-my-passkey", Tag: "signing in",
		Summary: "Begin to add a passkey: the response is for navigator.credentials.create", Reach: api.OfAny, Needs: api.AnyMember}, h.beginNewPasskey)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: mine + "/finish", ID: "finish-my-passkey", Tag: "signing in",
		Summary: "Add a passkey: the body is the browser's credential, with an optional name", Reach: api.OfAny, Needs: api.AnyMember}, h.finishNewPasskey)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: mine, ID: "list-my-passkeys", Tag: "signing in",
		Summary: "List your passkeys", Reach: api.OfAny, Needs: api.AnyMember}, h.listPasskeys)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: mine + "/{id}", ID: "delete-my-passkey", Tag: "signing in",
		Summary: "Remove one of your passkeys", Reach: api.OfAny, Needs: api.AnyMember}, h.deletePasskey)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: session + "/begin", ID: "begin-passkey", Tag: "signing in",
		Summary: "Begin to sign in with a passkey: the response is for navigator.credentials.get", Reach: api.OfNobody}, h.beginPasskey)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: session + "/finish", ID: "finish-passkey", Tag: "signing in",
		Summary: "Sign in with a passkey: the body is the browser's credential", Reach: api.OfNobody}, h.finishPasskey)
}

// webAuthn is a document whose form the WebAuthn standard and the browser agree on.
type webAuthn map[string]any

// passkeys returns what checks passkeys, which belong to the host that people have in their browsers.
func (h *Handlers) passkeys() (*webauthn.WebAuthn, error) {
	u, err := url.Parse(h.Outside().PublicURL)
	if err != nil || u.Host == "" {
		return nil, api.StartedWithout("public-url", "Passkeys need the console's public URL. Ask an operator to configure it (--public-url).")
	}
	if _, err := netip.ParseAddr(u.Hostname()); err == nil {
		return nil, api.Conflict("Passkeys need a host name, but the console's public URL has the IP address %s. Ask an operator to set --public-url to a URL with a host name, such as localhost.", u.Hostname())
	}
	return webauthn.New(&webauthn.Config{RPID: u.Hostname(), RPDisplayName: "Bursar", RPOrigins: []string{u.Scheme + "://" + u.Host}})
}

// keyHolder is a person as the library sees him.
type keyHolder struct{ *people.Person }

// WebAuthnID implements webauthn.User, as the methods below do.
func (k keyHolder) WebAuthnID() []byte          { return []byte(k.ID) }
func (k keyHolder) WebAuthnName() string        { return k.Email }
func (k keyHolder) WebAuthnDisplayName() string { return k.Name }

func (k keyHolder) WebAuthnCredentials() (all []webauthn.Credential) {
	for _, p := range k.Passkeys {
		var c webauthn.Credential
		if json.Unmarshal(p.Credential, &c) == nil {
			all = append(all, c)
		}
	}
	return all
}

func (h *Handlers) beginNewPasskey(ctx context.Context, _ *api.Nothing) (*api.Response[webAuthn], error) {
	_, p, err := h.changingSignIn(ctx)
	if err != nil {
		return nil, err
	}
	w, err := h.passkeys()
	if err != nil {
		return nil, err
	}
	holder := keyHolder{p}
	options, data, err := w.BeginRegistration(holder,
		webauthn.WithAuthenticatorSelection(protocol.AuthenticatorSelection{ResidentKey: protocol.ResidentKeyRequirementRequired, UserVerification: protocol.VerificationRequired}),
		webauthn.WithExclusions(webauthn.Credentials(holder.WebAuthnCredentials()).CredentialDescriptors()))
	return h.offer(ctx, ceremonyNewKey, options, data, err)
}

// offer gives the browser a ceremony, and answers with what its passkey has to sign.
func (h *Handlers) offer(ctx context.Context, kind string, options any, data *webauthn.SessionData, err error) (*api.Response[webAuthn], error) {
	if err == nil {
		err = h.beginCeremony(ctx, kind, data)
	}
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(options)
	if err != nil {
		return nil, err
	}
	out := api.Response[webAuthn]{Index: h.Applied()}
	return &out, json.Unmarshal(text, &out.Body)
}

// offered takes back from the browser what offer has given it, with what checks the passkey's answer.
func (h *Handlers) offered(ctx context.Context, kind string) (w *webauthn.WebAuthn, data webauthn.SessionData, spent *people.Ceremony, err error) {
	if w, err = h.passkeys(); err == nil {
		spent, err = h.finishCeremony(api.BrowserOf(ctx), kind, &data)
	}
	return w, data, spent, err
}

type webAuthnInput struct {
	RawBody []byte
	Body    webAuthn
}

func (h *Handlers) finishNewPasskey(ctx context.Context, in *webAuthnInput) (*api.Response[client.Passkey], error) {
	_, p, err := h.changingSignIn(ctx)
	if err != nil {
		return nil, err
	}
	w, data, spent, err := h.offered(ctx, ceremonyNewKey)
	if err != nil {
		return nil, err
	}
	response, err := protocol.ParseCredentialCreationResponseBytes(in.RawBody)
	if err != nil {
		return nil, wrongPasskey(err)
	}
	credential, err := w.CreateCredential(keyHolder{p}, data, response)
	if err != nil {
		return nil, wrongPasskey(err)
	}
	name, _ := in.Body["name"].(string)
	if name == "" {
		name = "Passkey of " + time.Now().UTC().Format(time.DateOnly)
	}
	add := people.AddPasskey{Person: p.ID, Epoch: p.Epoch, Ceremony: *spent, Passkey: people.Passkey{ID: credential.ID, Name: name}}
	if add.Passkey.Credential, err = json.Marshal(credential); err != nil {
		return nil, err
	}
	if err := h.Propose(api.AsPerson(ctx, p), people.Body(add)); err != nil {
		return nil, err
	}
	h.mailChange(ctx, p, "A passkey was added to your Bursar sign-in")
	add.Passkey.CreatedAt = api.Now()
	return &api.Response[client.Passkey]{Index: h.Applied(), Body: wirePasskey(&add.Passkey)}, nil
}

// wrongPasskey says why a browser's answer does not fit. The library's details are for developers.
func wrongPasskey(err error) error {
	detail := err.Error()
	if e, ok := errors.AsType[*protocol.Error](err); ok && e.DevInfo != "" {
		detail += ": " + e.DevInfo
	}
	return api.NewProblem(http.StatusBadRequest, api.CodeInvalid, "The passkey could not be verified (%s). Retry, or use another passkey.", detail)
}

func wirePasskey(p *people.Passkey) client.Passkey {
	return client.Passkey{ID: base64.RawURLEncoding.EncodeToString(p.ID), Name: p.Name, CreatedAt: api.Moment(p.CreatedAt)}
}

func (h *Handlers) listPasskeys(ctx context.Context, _ *api.Nothing) (*api.Response[client.List[client.Passkey]], error) {
	_, p, err := ownSession(ctx)
	if err != nil {
		return nil, err
	}
	out := client.List[client.Passkey]{Items: []client.Passkey{}}
	for i := range p.Passkeys {
		out.Items = append(out.Items, wirePasskey(&p.Passkeys[i]))
	}
	return &api.Response[client.List[client.Passkey]]{Index: h.Applied(), Body: out}, nil
}

func (h *Handlers) deletePasskey(ctx context.Context, in *mineInput) (*api.Done, error) {
	_, p, err := h.changingSignIn(ctx)
	if err != nil {
		return nil, err
	}
	id, err := base64.RawURLEncoding.DecodeString(in.ID)
	if err != nil {
		return nil, api.NotFound("You have no passkey %q.", in.ID)
	}
	if err := h.Propose(api.AsPerson(ctx, p), people.Body(people.DropPasskey{Person: p.ID, Epoch: p.Epoch, ID: id})); err != nil {
		return nil, err
	}
	h.mailChange(ctx, p, "A passkey was removed from your Bursar sign-in")
	return &api.Done{Index: h.Applied()}, nil
}

// beginPasskey asks for any passkey of this host. Nobody says who he is, so nobody learns who exists.
func (h *Handlers) beginPasskey(ctx context.Context, _ *api.Nothing) (*api.Response[webAuthn], error) {
	w, err := h.passkeys()
	if err != nil {
		return nil, err
	}
	options, data, err := w.BeginDiscoverableLogin(webauthn.WithUserVerification(protocol.VerificationRequired))
	return h.offer(ctx, ceremonyPasskey, options, data, err)
}

func (h *Handlers) finishPasskey(ctx context.Context, in *webAuthnInput) (*api.Response[client.SignedIn], error) {
	w, data, spent, err := h.offered(ctx, ceremonyPasskey)
	if err != nil {
		return nil, err
	}
	response, err := protocol.ParseCredentialRequestResponseBytes(in.RawBody)
	if err != nil {
		return nil, wrongPasskey(err)
	}
	var p *people.Person
	_, credential, err := w.ValidatePasskeyLogin(func(_, person []byte) (webauthn.User, error) {
		h.Machine().View(func(v *fsm.View) { p = people.Of(v).Person(string(person)) })
		if p == nil {
			return nil, errBadCredentials
		}
		return keyHolder{p}, nil
	}, data, response)
	if err != nil || credential.Authenticator.CloneWarning {
		if p != nil {
			h.failed(p.ID, api.BrowserOf(ctx).IP())
		}
		return nil, api.NewProblem(http.StatusUnauthorized, api.CodeBadCredentials, "This passkey is unknown, or was removed. Sign in another way.")
	}
	proof := people.Proof{Person: p.ID, Epoch: p.Epoch, Factors: []string{people.FactorPasskey}, Ceremony: spent, Passkey: &people.Passkey{ID: credential.ID}}
	if proof.Passkey.Credential, err = json.Marshal(credential); err != nil {
		return nil, err
	}
	out, err := h.begin(api.AsPerson(ctx, p), proof)
	return out, refusedProof(err)
}

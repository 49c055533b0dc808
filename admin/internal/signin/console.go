package signin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/console"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
)

// sessionPath signs an access token in to the console. Its session is as a person's: the same cookie, good
// at every node. So the page does not store the token. It ends when the token is revoked.
const sessionPath = api.ConsolePath + "session"

// consoleRoutes serve the console's files and its sessions.
func (h *Handlers) consoleRoutes(mux *http.ServeMux) {
	mux.Handle("GET "+api.ConsolePath, http.StripPrefix(api.ConsolePath, console.Handler(h.frames)))
	mux.HandleFunc("GET /console", func(w http.ResponseWriter, r *http.Request) { api.LeadTo(w, "console/") })
	mux.HandleFunc("GET "+sessionPath, func(w http.ResponseWriter, r *http.Request) {
		_, err := h.Identify(r) // an answer either way: a browser reports every 401 as an error of the page
		if err != nil && api.ProblemOf(err).Status == http.StatusServiceUnavailable {
			h.Refuse(w, r, err)
			return
		}
		w.Header().Set("Content-Type", api.TypeJSON)
		fmt.Fprintf(w, `{"signed_in":%t}`+"\n", err == nil)
	})
	mux.HandleFunc("GET "+api.ConsolePath+"sign-in", h.serveSignInOptions)
	mux.HandleFunc("POST "+sessionPath, func(w http.ResponseWriter, r *http.Request) {
		if err := h.signInToken(w, r); err != nil {
			h.Refuse(w, r, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("DELETE "+sessionPath, func(w http.ResponseWriter, r *http.Request) {
		if _, err := h.signOut(h.InBrowser(w, r), nil); err != nil {
			h.Refuse(w, r, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}

// signInOptions is what the sign-in page offers to somebody who has not signed in.
type signInOptions struct {
	OneAccount bool     `json:"one_account"`
	Account    string   `json:"account,omitempty"` // only with Providers, whose links have it
	Providers  []string `json:"providers,omitempty"`
	SSOOnly    bool     `json:"sso_only,omitempty"`
}

// serveSignInOptions says nothing of any account if there are several, because tenants must not learn of each other.
func (h *Handlers) serveSignInOptions(w http.ResponseWriter, _ *http.Request) {
	var options signInOptions
	h.Machine().View(func(v *fsm.View) {
		account := v.OnlyAccount()
		options.OneAccount = account != ""
		options.SSOOnly = people.Of(v).Requires(account) == people.RequireOIDC
		for _, p := range people.Of(v).Providers(account) {
			options.Account = account
			options.Providers = append(options.Providers, p.ID)
		}
	})
	w.Header().Set("Content-Type", api.TypeJSON)
	json.NewEncoder(w).Encode(options) // fails only if the caller has gone
}

func (h *Handlers) signInToken(w http.ResponseWriter, r *http.Request) error {
	who, err := h.Identify(r)
	switch {
	case err != nil:
		return err
	case who.Confined() != nil:
		return who.Confined()
	case who.Token() == nil && who.AccessToken() != nil:
		return api.Forbidden("A backend token, or a token with only some permissions, cannot open the console. Sign in with your email address, or use an admin or auditor token.")
	case who.Token() == nil || r.Header.Get("Authorization") == "":
		return api.Forbidden("This sign-in needs an access token. To sign in as a member, use your email and password.")
	}
	opens := false
	h.Machine().View(func(v *fsm.View) { opens = people.Of(v).OpensConsole(who.Token()) })
	if !opens {
		return api.Forbidden("Sign in with your email address instead of this access token. Because %s requires 2FA or SSO, tokens that members created cannot open the console.", message.Account(who.Token().Account))
	}
	ctx := h.InBrowser(w, r)
	b := api.BrowserOf(ctx)
	secret, digest := api.NewSecret("")
	ends := time.Now().Add(api.SessionTTL).UnixMilli()
	if who.Token().ExpiresAt != 0 {
		ends = min(ends, who.Token().ExpiresAt)
	}
	err = h.Propose(api.AsActor(ctx, who.Actor()), people.Body(people.SignIn{Session: people.Session{
		Digest: digest, ID: "ses_" + ulid.Make().String(), Token: who.Token().ID, IP: b.IP(), Agent: b.Agent(), ExpiresAt: ends,
	}}))
	if err == nil {
		h.replaceSession(ctx, secret)
	}
	return err
}

// frames returns the sites whose pages may show an account's governance view, which the browser is told
// with the page. What the view may show is decided by its token.
func (h *Handlers) frames(account string) (origins []string) {
	h.Machine().View(func(v *fsm.View) { origins = embed.Of(v).Origins(account) })
	return origins
}

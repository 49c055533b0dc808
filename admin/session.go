package admin

import (
	"fmt"
	"net/http"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/console"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/people"
)

// sessionPath signs an access token in to the console. Its session is as a person's: the same cookie, good
// at every node. So the page does not store the token. It ends when the token is revoked.
const sessionPath = consolePath + "session"

// consoleRoutes serve the console's files and its sessions.
func (a *api) consoleRoutes(mux *http.ServeMux) {
	mux.Handle("GET "+consolePath, http.StripPrefix(consolePath, console.Handler(a.frames)))
	mux.HandleFunc("GET /console", func(w http.ResponseWriter, r *http.Request) { leadTo(w, "console/") })
	mux.HandleFunc("GET "+sessionPath, func(w http.ResponseWriter, r *http.Request) {
		_, err := a.identify(r) // an answer either way: a browser reports every 401 as an error of the page
		w.Header().Set("Content-Type", typeJSON)
		fmt.Fprintf(w, `{"signed_in":%t}`+"\n", err == nil)
	})
	mux.HandleFunc("POST "+sessionPath, func(w http.ResponseWriter, r *http.Request) {
		if err := a.signInToken(w, r); err != nil {
			a.refuse(w, r, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("DELETE "+sessionPath, func(w http.ResponseWriter, r *http.Request) {
		if _, err := a.signOut(a.inBrowser(w, r), nil); err != nil {
			a.refuse(w, r, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}

func (a *api) signInToken(w http.ResponseWriter, r *http.Request) error {
	who, err := a.identify(r)
	switch {
	case err != nil:
		return err
	case who.confined() != nil:
		return who.confined()
	case who.token == nil || r.Header.Get("Authorization") == "":
		return forbidden("this is for access tokens of the cluster; a person signs in with POST /v1/session")
	}
	ctx := a.inBrowser(w, r)
	b := browserOf(ctx)
	secret, digest := newOpaque("")
	ends := time.Now().Add(sessionTTL).UnixMilli()
	if who.token.ExpiresAt != 0 {
		ends = min(ends, who.token.ExpiresAt)
	}
	err = a.propose(asActor(ctx, who.actor), people.Body(people.SignIn{Session: people.Session{
		Digest: digest, ID: "ses_" + ulid.Make().String(), Token: who.token.ID, IP: b.ip(), Agent: b.agent(), ExpiresAt: ends,
	}}))
	if err == nil {
		b.set(cookieSession, secret, sessionTTL)
	}
	return err
}

// frames returns the sites whose pages may show an account's governance view, which the browser is told
// with the page. What the view may show is decided by its token.
func (a *api) frames(account string) (origins []string) {
	a.machine.View(func(v *fsm.View) { origins = embed.Of(v).Origins(account) })
	return origins
}

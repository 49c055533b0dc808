package members

import (
	"bytes"
	"context"
	"crypto/subtle"
	"io"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/scim"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// SCIM 2.0 (RFC 7643, RFC 7644) at /scim/v2, for the directory of people that a company has: Okta, Entra ID
// and others. Its token opens one account, and nothing else. fsm/people/scim.go has what follows from what a
// directory says. Package scim has the protocol.
//
//	scim.go             who calls, and errors
//	scim_schema.go      the attributes that are kept
//	scim_users.go       members
//	scim_groups.go      groups
//	scim_patch.go       what a PATCH changes
//	scim_directory.go   how an account connects its directory

// SCIMPath is where directories find us.
const SCIMPath = "/scim/v2"

func (h *Handlers) scimRoutes(mux *http.ServeMux) {
	server := scimServer(h.Outside().PublicURL, scimUsers{h}, scimGroups{h})
	handler := func(w http.ResponseWriter, r *http.Request) {
		c, err := h.directoryOf(r)
		var body []byte
		if err == nil && r.ContentLength != 0 {
			body, err = readSCIMBody(w, r, c.account)
		}
		if err != nil {
			scim.WriteError(w, scimError(err))
			return
		}
		who := schema.Actor{Type: fsm.ActorProvider, ID: "scim", Name: "SCIM"}
		who.IP, who.Agent = api.SenderOf(r)
		ctx := context.WithValue(api.AsActor(r.Context(), who), directoryKey{}, c)
		r = r.WithContext(ctx)
		r.Body = io.NopCloser(bytes.NewReader(body))
		server.ServeHTTP(w, r)
	}
	mux.HandleFunc(SCIMPath, handler)
	mux.HandleFunc(SCIMPath+"/", handler)
}

// Bounds of a group's body. They are enough for all of an account's members, each with a name, a type and a URL.
const (
	maxGroupBodyBytes  = 32 << 20
	maxGroupBodyValues = 1_000_000
)

func readSCIMBody(w http.ResponseWriter, r *http.Request, account string) ([]byte, error) {
	if !strings.HasPrefix(r.URL.Path, SCIMPath+"/Groups") {
		return api.ReadBody(w, r, account, scim.MaxBodyBytes)
	}
	body, err := api.ReadBody(w, r, account, maxGroupBodyBytes)
	if values := jsonbound.Values(body); values > maxGroupBodyValues {
		const format = "The request body has %d values, and the limit is %d. Send the group's members in several requests."
		return nil, api.NewProblem(http.StatusRequestEntityTooLarge, "too_large", format, values, maxGroupBodyValues)
	}
	return body, err
}

// directoryOf finds the directory that calls, by its token. As in the guard, one that was revoked is refused
// by a node that was cut off, too.
func (h *Handlers) directoryOf(r *http.Request) (*scimCaller, error) {
	scheme, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	c := &scimCaller{digest: api.TokenDigest(strings.TrimSpace(secret))}
	if !strings.EqualFold(scheme, "Bearer") || len(secret) > api.MaxAuthorizationBytes {
		return nil, errDirectoryToken
	}
	if err := h.Barrier(r.Context()); err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) {
		if d := people.Of(v).DirectoryOf(c.digest); d != nil && subtle.ConstantTimeCompare(d.Digest[:], c.digest[:]) == 1 {
			c.account = d.Account
		}
	})
	if c.account == "" {
		return nil, errDirectoryToken
	}
	return c, nil
}

// directoryKey is the context key of the directory that calls.
type directoryKey struct{}

// scimCaller is a directory that calls.
type scimCaller struct {
	account string
	digest  [32]byte // of its token
}

func directory(r *http.Request) *scimCaller { return r.Context().Value(directoryKey{}).(*scimCaller) }

// proposeSCIM commits what a directory says.
func (h *Handlers) proposeSCIM(r *http.Request, c people.Command) error {
	err := h.Propose(r.Context(), people.Body(c))
	if err == nil {
		return nil
	}
	p := api.ProblemOf(err)
	h.LogProblem(r.Context(), p, "")
	refusal := *p
	refusal.Detail = h.scimWords(directory(r).account, p.Text())
	return scimError(&refusal)
}

// scimWords writes a message for a directory, which knows the addresses of the members that it lists.
func (h *Handlers) scimWords(account string, text *message.Text) string {
	return text.Render(func(part message.Part) string {
		words := part.Words
		if part.Kind != message.KindMember {
			return words
		}
		h.Machine().View(func(v *fsm.View) {
			s := people.Of(v)
			if m := s.Member(account, part.ID); m != nil && s.InDirectory(m) {
				words = s.Address(m)
			}
		})
		return words
	})
}

// scimError converts an error.
func scimError(err error) error {
	p := api.ProblemOf(err)
	e := &scim.Error{Status: p.Status, Detail: p.Detail}
	switch p.Status {
	case http.StatusConflict:
		e.Type = scim.Uniqueness
	case http.StatusBadRequest:
		e.Type = scim.InvalidValue
	}
	return e
}

var errDirectoryToken = api.NewProblem(http.StatusUnauthorized, api.CodeUnauthorized, "The SCIM token is missing or not valid. Use the one that Bursar showed when SCIM was set up, or rotate it to get a new one.")

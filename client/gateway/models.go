package gateway

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/provider"
)

// responseID returns the id in GET /v1/responses/{id}, or nothing.
func responseID(r *http.Request) string {
	id, ok := strings.CutPrefix(r.URL.Path, "/v1/responses/")
	if !ok || strings.Contains(id, "/") {
		return ""
	}
	return id
}

// response serves a response that the account has made earlier.
func (g *Gateway) response(w http.ResponseWriter, r *http.Request, id string) {
	who, err := g.identify(r)
	if err == nil {
		_, err = g.ask(r.Context(), who.Key) // the key must still be good
	}
	var made *client.StoredResponse
	if err == nil {
		made, err = g.responses.of(r.Context(), who.Account, id)
	}
	if made != nil {
		err = g.mayRead(r.Context(), who, made.Model)
	}
	if err != nil {
		g.answer(w, client.Refused(r, provider.OpenAI, err))
		return
	}
	if made != nil {
		for _, p := range g.opts.Providers.Providers(who.Account) {
			if p.is(made.Provider, made.Scope) {
				g.fetch(w, r, route{Provider: &p}, made)
				return
			}
		}
	}
	g.refuse(w, r, provider.OpenAI, provider.NotFound, "", "Response with id '"+id+"' not found.")
}

// mayRead asks whether the policies let the caller have an answer of a model. Budgets and rates do not
// count: it is paid.
func (g *Gateway) mayRead(ctx context.Context, who client.CheckRequest, model string) error {
	who.Model, who.Usage = model, client.Usage{"requests": 0}
	d, err := g.opts.Client.Check(ctx, who)
	if err != nil {
		return err
	}
	switch d.Code {
	case client.CodeModelBlocked, client.CodeIPBlocked, client.CodeMemberBlocked:
		return &client.DeniedError{Decision: d}
	}
	return nil
}

// fetch passes on a provider's copy of a stored response. That costs nothing, and may show what the response cost.
func (g *Gateway) fetch(w http.ResponseWriter, r *http.Request, from route, made *client.StoredResponse) {
	out, err := outgoing(r.Context(), r, from)
	if err == nil {
		var resp *http.Response
		if resp, err = g.base(from).RoundTrip(out); err == nil {
			resp.Body = g.transport.Watch(made.Account, made.ID, resp.Body)
			relay(w, resp, false, nil)
			return
		}
	}
	g.log.Warn("a provider cannot be reached", "provider", from.ID, "error", err)
	g.refuse(w, r, dialectOf(r), provider.BadProvider, "", "The provider "+from.ID+" cannot be reached.")
}

// listed is a model as either company lists it.
type listed struct {
	ID          string `json:"id"`
	Object      string `json:"object,omitempty"` // OpenAI's
	Created     int64  `json:"created,omitempty"`
	OwnedBy     string `json:"owned_by,omitempty"`
	Type        string `json:"type,omitempty"` // Anthropic's
	DisplayName string `json:"display_name,omitempty"`
	CreatedAt   string `json:"created_at,omitempty"`
}

// models serves the models that a key may use.
func (g *Gateway) models(w http.ResponseWriter, r *http.Request) {
	d := dialectOf(r)
	who, err := g.identify(r)
	if err != nil {
		g.answer(w, client.Refused(r, d, err))
		return
	}
	names, err := g.allowed(r, who, g.names(r, d, who.Account))
	if err != nil {
		g.answer(w, client.Refused(r, d, err))
		return
	}
	items := []listed{}
	for _, name := range names {
		if d == provider.Anthropic {
			items = append(items, listed{ID: name, Type: "model", DisplayName: name, CreatedAt: "1970-01-01T00:00:00Z"})
		} else {
			items = append(items, listed{ID: name, Object: "model", OwnedBy: "bursar"})
		}
	}
	w.Header().Set("Content-Type", "application/json")
	if d == provider.OpenAI {
		_ = json.NewEncoder(w).Encode(struct { // a client that has left misses it
			Object string   `json:"object"`
			Data   []listed `json:"data"`
		}{"list", items})
		return
	}
	page := struct {
		Data    []listed `json:"data"`
		HasMore bool     `json:"has_more"`
		FirstID *string  `json:"first_id"`
		LastID  *string  `json:"last_id"`
	}{Data: items}
	if n := len(items); n > 0 {
		page.FirstID, page.LastID = &items[0].ID, &items[n-1].ID
	}
	_ = json.NewEncoder(w).Encode(page)
}

// allowed returns the models that the policies let the caller use.
func (g *Gateway) allowed(r *http.Request, who client.CheckRequest, names []name) (allowed []string, err error) {
	const most = 100 // checks at once
	who.Usage = client.Usage{"requests": 0}
	for len(names) > 0 {
		some := names[:min(len(names), most)]
		names = names[len(some):]
		checks := make([]client.CheckRequest, len(some))
		for i := range some {
			checks[i] = who
			checks[i].Model = some[i].real
		}
		decisions, err := g.opts.Client.Checks(r.Context(), checks)
		if err != nil {
			return nil, err
		}
		for i := range decisions {
			if decisions[i].Allowed {
				allowed = append(allowed, some[i].said)
			}
		}
	}
	return allowed, nil
}

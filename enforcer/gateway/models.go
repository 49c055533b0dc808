package gateway

import (
	"encoding/json"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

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

func listedAs(d provider.Dialect, name string) listed {
	if d == provider.Anthropic {
		return listed{ID: name, Type: "model", DisplayName: name, CreatedAt: "1970-01-01T00:00:00Z"}
	}
	return listed{ID: name, Object: "model", OwnedBy: "bursar"}
}

// model serves one model that a key may use: as its provider describes it, or else as it is listed.
func (g *Gateway) model(w http.ResponseWriter, r *http.Request, id string) {
	d := dialectOf(r)
	who, err := g.identify(r)
	if err == nil {
		_, err = g.ask(r.Context(), who.Key) // the key must still be good
	}
	var allowed []string
	providers := g.providers(who.Account)
	_, translated := allRoutes(providers, conversing(r), id, nil)
	to := append(routes(providers, conversing(r), id), translated...)
	if err == nil && len(to) > 0 {
		names := make([]name, len(to))
		for i := range to {
			names[i] = name{id, to[i].billing()}
		}
		allowed, err = g.allowed(r, who, names)
	}
	if err != nil {
		g.deny(w, r, d, err)
		return
	}
	if len(allowed) > 0 && to[0].model == id && to[0].api == "" && !to[0].isCloud() && isPathID(id) {
		if resp, err := g.exchange(r.Context(), r, to[0], objectRequest{method: http.MethodGet, path: "/v1/models/" + id}); err == nil {
			if resp.StatusCode == http.StatusOK {
				relay(w, resp)
				return
			}
			resp.Body.Close()
		}
	}
	list := r.Clone(r.Context())
	list.URL.Path, list.URL.RawPath = "/v1/models", ""
	isListed := func(n name) bool { return n.said == id }
	if len(allowed) == 0 || !to[0].isCloud() && !slices.ContainsFunc(g.names(list, d, who.Account), isListed) { // a cloud's are not listed
		g.refuse(w, r, d, provider.NotFound, "model", "The model '"+id+"' does not exist, or this API key may not use it.")
		return
	}
	sendJSON(w, listedAs(d, id))
}

// models serves the models that a key may use.
func (g *Gateway) models(w http.ResponseWriter, r *http.Request) {
	d := dialectOf(r)
	who, err := g.identify(r)
	if err != nil {
		g.deny(w, r, d, err)
		return
	}
	if r.URL.Query().Get("bursar") == "apis" {
		g.serveModelAPIs(w, r, who)
		return
	}
	names, err := g.allowed(r, who, g.names(r, d, who.Account))
	if err != nil {
		g.deny(w, r, d, err)
		return
	}
	items := []listed{}
	for _, name := range names {
		items = append(items, listedAs(d, name))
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
	who.Explain = true // it only asks, so no refusal is listed
	for len(names) > 0 {
		some := names[:min(len(names), most)]
		names = names[len(some):]
		checks := make([]client.CheckRequest, len(some))
		for i := range some {
			checks[i] = who
			to := &some[i].to
			checks[i].Model, checks[i].Alias, checks[i].Provider, checks[i].PriceAs = to.Model, to.Alias, to.ProviderID, to.PriceNames(some[i].said)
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
	return slices.Compact(allowed), nil
}

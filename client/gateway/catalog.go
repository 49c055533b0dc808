package gateway

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

const (
	catalogFresh   = 5 * time.Minute  // how long a provider's list of models counts
	catalogTimeout = 10 * time.Second // to get one
	maxCatalog     = 4 << 20          // bytes
	maxCatalogs    = 100_000          // lists that are kept
)

// catalog keeps what providers say that they have.
type catalog struct {
	mu    sync.Mutex
	lists map[string]*catalogList // by provider and credential
}

type catalogList struct {
	models []string
	until  time.Time
}

// name is a model as clients may call it, and as it is judged.
type name struct{ said, real string }

// names returns the models that an account's providers have, in one dialect.
func (g *Gateway) names(r *http.Request, d provider.Dialect, account string) (all []name) {
	for _, p := range g.opts.Providers.Providers(account) {
		if !p.speaks(d) {
			continue
		}
		for alias, real := range p.Aliases {
			all = append(all, name{alias, real})
		}
		isPattern := func(m string) bool { return strings.ContainsAny(m, "*?[") }
		listed := slices.DeleteFunc(slices.Clone(p.Models), isPattern)
		if !p.isCloud() && (len(p.Models) == 0 || slices.ContainsFunc(p.Models, isPattern)) { // a cloud lists more than is deployed
			listed = append(listed, slices.DeleteFunc(g.listed(r, &p), func(m string) bool { return !p.has(m) })...)
		}
		for _, m := range listed {
			all = append(all, name{m, m})
		}
	}
	slices.SortFunc(all, func(a, b name) int { return strings.Compare(a.said, b.said) })
	return slices.CompactFunc(all, func(a, b name) bool { return a.said == b.said })
}

// listed returns the models that a provider lists; what it said last, if it cannot be asked.
func (g *Gateway) listed(r *http.Request, p *Provider) []string {
	key := p.ID + "\x00" + p.BaseURL + "\x00" + p.Credential
	g.catalog.mu.Lock()
	known := g.catalog.lists[key]
	g.catalog.mu.Unlock()
	if known != nil && time.Now().Before(known.until) {
		return slices.Clone(known.models)
	}
	models, err := g.fetchModels(r, p)
	if err != nil {
		g.log.Warn("a provider does not list its models", "provider", p.ID, "error", err)
		if known == nil {
			return nil
		}
		models = known.models
	}
	g.catalog.mu.Lock()
	defer g.catalog.mu.Unlock()
	if g.catalog.lists == nil || len(g.catalog.lists) > maxCatalogs {
		g.catalog.lists = map[string]*catalogList{}
	}
	g.catalog.lists[key] = &catalogList{models, time.Now().Add(catalogFresh)}
	return slices.Clone(models)
}

func (g *Gateway) fetchModels(r *http.Request, p *Provider) ([]string, error) {
	ctx, cancel := context.WithTimeout(r.Context(), catalogTimeout)
	defer cancel()
	out, err := outgoing(ctx, r, route{Provider: p})
	if err != nil {
		return nil, err
	}
	resp, err := g.base(route{Provider: p}).RoundTrip(out)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var page struct {
		Data []struct{ ID string }
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxCatalog)).Decode(&page); err != nil {
		return nil, err
	}
	models := make([]string, len(page.Data))
	for i, m := range page.Data {
		models[i] = m.ID
	}
	return models, nil
}

package gateway

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	catalogFresh   = 5 * time.Minute  // how long a provider's list of models counts
	catalogRetry   = 15 * time.Second // after a failure
	catalogTimeout = 10 * time.Second // to get one
	firstListWait  = 2 * time.Second  // Claude Code waits three seconds for the gateway's list
	maxCatalogs    = 100_000          // lists that are kept

	maxListValues   = 200_000  // in the JSON of a provider's list of models, files or batches
	maxListedModels = 10_000   // of one provider
	maxCatalogBytes = 32 << 20 // of the names in all lists
)

// catalog keeps what providers say that they have.
type catalog struct {
	mu    sync.Mutex
	lists map[string]*catalogList // by provider and credential
	bytes int                     // of the names that have been put into lists
}

// catalogList is one provider's list. catalog.mu guards it.
type catalogList struct {
	// models is the last list that the provider has sent.
	models []string
	// until is when the provider is asked again.
	until time.Time
	// isAsked says that a request to the provider is under way.
	isAsked bool
	// first is closed when the first request has ended, or has taken firstListWait.
	first chan struct{}
}

// name is a model as clients may call it, at one of its providers.
type name struct {
	said string
	to   client.Route
}

// names returns the models that an account's providers have, in one dialect.
func (g *Gateway) names(r *http.Request, d provider.Dialect, account string) (all []name) {
	providers := g.providers(account)
	var said []string
	for i := range providers {
		if p := &providers[i]; p.Translate || p.speaks(d) {
			said = append(said, g.namesAt(r, p, account)...)
		}
	}
	sorting.Strings(said)
	for _, s := range slices.Compact(said) {
		for _, to := range candidates(providers, conversing(r), s) {
			if to.Translate || to.speaks(d) {
				all = append(all, name{s, to.billing()})
			}
		}
	}
	return all
}

// namesAt returns what clients may call the models of one provider.
func (g *Gateway) namesAt(r *http.Request, p *Provider, account string) (said []string) {
	listed := sync.OnceValue(func() []string {
		if p.isCloud() { // a cloud lists more than is deployed
			return nil
		}
		return g.listed(r, p, account)
	})
	for alias, target := range p.Aliases {
		prefix, endsInStar := strings.CutSuffix(alias, "*")
		if !endsInStar || !p.AliasesOnly {
			said = append(said, alias)
		} else if before, after, fills := strings.Cut(target, "*"); fills {
			for _, m := range listed() {
				if rest, ok := strings.CutPrefix(m, before); ok && strings.HasSuffix(rest, after) {
					said = append(said, prefix+strings.TrimSuffix(rest, after))
				}
			}
		}
	}
	if p.AliasesOnly {
		return said
	}
	said = append(said, slices.DeleteFunc(slices.Clone(p.Models), isPattern)...)
	if len(p.Models) == 0 || slices.ContainsFunc(p.Models, isPattern) {
		said = append(said, slices.DeleteFunc(listed(), func(m string) bool { return !p.has(m) })...)
	}
	return said
}

// listed returns the models that a provider has last listed. It waits only for a first list.
func (g *Gateway) listed(r *http.Request, p *Provider, account string) []string {
	list := g.refreshList(p, account)
	select {
	case <-list.first:
	default:
		for _, other := range g.providers(account) { // so that the waits for all of them overlap
			if other.needsList() {
				g.refreshList(&other, account)
			}
		}
		select {
		case <-list.first:
		case <-r.Context().Done():
		}
	}
	g.catalog.mu.Lock()
	defer g.catalog.mu.Unlock()
	return slices.Clone(list.models)
}

// needsList reports whether only the provider can say which models it serves.
func (p *Provider) needsList() bool {
	switch {
	case p.isCloud():
		return p.Kind == KindGemini
	case p.AliasesOnly:
		return slices.ContainsFunc(slices.Collect(maps.Values(p.Aliases)), isPattern)
	}
	return len(p.Models) == 0 || slices.ContainsFunc(p.Models, isPattern)
}

func isPattern(model string) bool { return strings.ContainsAny(model, "*?[") }

// refreshList returns a provider's list, and has it asked for in the background if it is due.
func (g *Gateway) refreshList(p *Provider, account string) *catalogList {
	key := fmt.Sprintf("%q", []any{p.scope(), p.ID, p.Kind, p.BaseURL, p.Credential, p.Headers})
	c := &g.catalog
	c.mu.Lock()
	defer c.mu.Unlock()
	list := c.lists[key]
	answered := func() {}
	if list == nil {
		if c.lists == nil || len(c.lists) > maxCatalogs || c.bytes > maxCatalogBytes {
			c.lists = map[string]*catalogList{}
			c.bytes = 0
		}
		list = &catalogList{first: make(chan struct{})}
		c.lists[key] = list
		answered = sync.OnceFunc(func() { close(list.first) })
	}
	if list.isAsked || time.Now().Before(list.until) {
		return list
	}
	list.isAsked = true
	go func(p Provider) {
		defer g.survive()
		defer answered()
		defer time.AfterFunc(firstListWait, answered).Stop()
		models, err := g.fetchModels(&p, account)
		if err != nil {
			g.log.Warn("a provider does not list its models", "provider", p.ID, "error", err)
		}
		c.keep(list, models, err)
	}(*p)
	return list
}

// keep takes in the result of a request for a list. After a failure, the last list stays.
func (c *catalog) keep(list *catalogList, models []string, failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	list.isAsked = false
	if failure != nil {
		list.until = time.Now().Add(catalogRetry)
		return
	}
	c.bytes += bytesOfNames(models) - bytesOfNames(list.models)
	list.models = models
	list.until = time.Now().Add(catalogFresh)
}

func bytesOfNames(models []string) (bytes int) {
	const stringBytes = 16
	for _, m := range models {
		bytes += stringBytes + len(m)
	}
	return bytes
}

var errNoList = errors.New("its response is no list of models")

func (g *Gateway) fetchModels(p *Provider, account string) ([]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), catalogTimeout)
	defer cancel()
	memory := g.bodies.Lease(account, responsePatience)
	defer memory.Release()
	status, body, err := listModels(ctx, g.base(route{Provider: p}), p, memory)
	if err != nil {
		return nil, err
	}
	if status != http.StatusOK {
		return nil, statusError(status)
	}
	models, ok := modelIDs(body, memory)
	if !ok {
		return nil, errNoList
	}
	return models, nil
}

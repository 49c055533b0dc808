package client

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/pricename"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: a deployment or a router answers under another model's name, and the event is charged to that
// model's budgets at that model's price. A check that names only the deployment is refused by none of them.
//
// So each check also names the models that have served the account under the same name, as alternatives. These
// have price names and no model: budgets count them, and policies go on judging what the caller has chosen.
const (
	maxServedRoutes  = 20_000         // of all accounts together
	maxServedModels  = 16             // of one route
	maxServedBytes   = 6 << 10        // of their price names in one check; a reservation keeps 10 KiB
	servedForgetTime = 24 * time.Hour // in which a route has served only other models
)

// tierFlex is the one tier that costs less than the standard one, which a provider may serve in its place.
const tierFlex = "flex"

// servedModels has the models that have served each account's calls. It is safe for concurrent use.
type servedModels struct {
	mu     sync.Mutex
	routes fair.Map[servedKey, []servedModel] // the latest first; a list is replaced, never changed
}

// servedKey has the operator's price_as, so that setting it for a changed deployment forgets the old model.
type servedKey struct {
	provider, model, priceAs string
	fallbacks                uint64 // a hash of those of the request, for a model that may be one of them; 0: any request
}

type servedModel struct {
	name string
	tier string // as the provider named it, if that was not the request's
	flex bool   // the request had asked for flex, and otherwise for no tier
	seen time.Time
}

func (s *servedModels) of(account string, key servedKey) []servedModel {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, _ := fair.Get(&s.routes, account, key)
	return known
}

// add notes a model. The latest model never expires: while its budget refuses every call, nothing is learned.
func (s *servedModels) add(account string, key servedKey, m servedModel) {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, _ := fair.Get(&s.routes, account, key)
	latest := []servedModel{m}
	for _, old := range known {
		if (old.name != m.name || old.tier != m.tier || old.flex != m.flex) && m.seen.Sub(old.seen) < servedForgetTime && len(latest) < maxServedModels {
			latest = append(latest, old)
		}
	}
	fair.Put(&s.routes, account, key, latest, maxServedRoutes)
}

func (g *Governed) servedKey() servedKey {
	return servedKey{provider: g.route.Provider, model: g.route.Model, priceAs: g.route.PriceAs[g.route.Model] + " " + g.route.PriceAs[g.said]}
}

var fallbackSeed = maphash.MakeSeed()

// fallbackKey is servedKey for the requests that name the same fallbacks as this one.
func (g *Governed) fallbackKey() servedKey {
	key := g.servedKey()
	for _, o := range g.request.Others {
		if !o.Extra {
			key.fallbacks += maphash.String(fallbackSeed, o.Model+"\n")
		}
	}
	return key
}

// knownServed returns the models that have served such calls.
func (g *Governed) knownServed() []servedModel {
	known := g.t.served.of(g.tenant(), g.servedKey())
	if len(g.request.Others) == 0 {
		return known
	}
	if key := g.fallbackKey(); key.fallbacks != 0 {
		known = slices.Concat(g.t.served.of(g.tenant(), key), known)
	}
	return known[:min(len(known), maxServedModels)]
}

// learnServed notes the model of a response. One that may be a fallback says nothing about requests without that.
func (g *Governed) learnServed(a *provider.Answer) {
	if a.Model == "" || !isName(a.Model, maxModelBytes) {
		return
	}
	key := g.servedKey()
	if slices.ContainsFunc(g.request.Others, func(o provider.OtherModel) bool { return !o.Extra && mayStandFor(a.Model, o.Model) }) {
		key = g.fallbackKey()
	}
	m := servedModel{name: a.Model, seen: time.Now()}
	if asked := knownTier(g.request.Tier); (asked == "" || asked == tierFlex) && a.Tier != "" && knownTier(a.Tier) != asked && isName(a.Tier, MaxConditionBytes) {
		m.tier, m.flex = a.Tier, asked == tierFlex
	}
	g.t.served.add(g.tenant(), key, m)
}

// mayStandFor reports whether a response's model may be the one that a request has named, such as large-2506 for
// maker/large-latest. Any may stand for an empty name.
func mayStandFor(served, named string) bool {
	bare := func(name string) string { return strings.ToLower(name[strings.LastIndexByte(name, '/')+1:]) }
	named, _, _ = strings.Cut(bare(named), ":") // a router's variant, such as :free
	return strings.HasPrefix(bare(served), strings.TrimSuffix(named, "-latest"))
}

// servedTier returns the tier that has served in place of this request's, or "".
func (g *Governed) servedTier(m servedModel) string {
	if asked := knownTier(g.request.Tier); m.flex != (asked == tierFlex) || !m.flex && asked != "" {
		return ""
	}
	return m.tier
}

// servedAlternatives returns how the call is priced if one of the route's known models serves it.
func (g *Governed) servedAlternatives() (alternatives []Part) {
	size := 0
	for _, m := range g.knownServed() {
		if m.tier = g.servedTier(m); m.name == g.route.Model && m.tier == "" {
			continue
		}
		p := g.checkedPart(&provider.Answer{Model: m.name, Tier: m.tier})
		if !slices.Contains(p.PriceAs, m.name) { // a budget may list only this name
			p.PriceAs = append(p.PriceAs[:min(len(p.PriceAs), MaxPriceNames-1)], m.name)
		}
		for _, name := range p.PriceAs {
			size += len(name)
		}
		if size > maxServedBytes {
			break
		}
		p.Model, p.ServiceTier = "", knownTier(p.ServiceTier)
		alternatives = append(alternatives, p)
	}
	return alternatives
}

// isServedAlternative reports whether an alternative was learned, and not named by the request.
func isServedAlternative(p Part) bool { return p.Model == "" }

// servedByOthers reports whether the route is known to answer with a model that its name does not show.
func (g *Governed) servedByOthers() bool {
	return slices.ContainsFunc(g.knownServed(), func(m servedModel) bool {
		return !pricename.IsSnapshot(m.name, g.route.Model) || m.tier != ""
	})
}

// mayBeServedBy reports whether any name of any model that may serve the call matches.
func (g *Governed) mayBeServedBy(matches func(model string) bool) bool {
	part := func(p Part) bool { return matches(p.Model) || slices.ContainsFunc(p.PriceAs, matches) }
	return matches(g.route.Model) || part(g.main) || slices.ContainsFunc(g.served, part) ||
		slices.ContainsFunc(g.knownServed(), func(m servedModel) bool { return matches(m.name) }) ||
		slices.ContainsFunc(g.request.Others, func(o provider.OtherModel) bool { return !o.Extra && matches(o.Model) })
}

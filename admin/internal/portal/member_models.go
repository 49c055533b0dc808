package portal

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/seller"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxUsableModels bounds the models that a member is shown.
const maxUsableModels = 300

// modelOffer is what decides which models a member may use.
type modelOffer struct {
	providers []gateway.Provider
	places    [][]*policy.Policy // the model lists of each key, and of each place where the member may make one
}

func modelOfferOf(v *fsm.View, account string, h *home, sellers *seller.Directory) *modelOffer {
	o := &modelOffer{providers: api.Routable(v, account, sellers)}
	from, compiled := slices.Clone(h.places), map[string]*policy.Policy{}
	for _, k := range h.keys {
		if access.Of(v).Standing(k, api.Now()) == access.Active {
			from = append(from, k.ID)
		}
	}
	for _, id := range from {
		var lists []*policy.Policy
		for _, p := range access.Of(v).EnforcedOnMember(v, account, h.team, id) {
			if compiled[p.ID] == nil {
				part := &access.Policy{Providers: p.Providers}
				if !p.ExemptsFromModels(v, h.team) {
					part.Models = p.Models
				}
				compiled[p.ID] = policy.Compile(part)
			}
			lists = append(lists, compiled[p.ID])
		}
		o.places = append(o.places, lists)
	}
	return o
}

// list returns the models that a provider serves and that the policies of some place allow. used are those that the
// member has called, which come first.
func (o *modelOffer) list(book *price.Book, used []string) []client.UsableModel {
	out, seen := []client.UsableModel{}, map[string]bool{}
	named, known := o.candidates(book)
	for i, name := range slices.Concat(used, named, known) {
		if seen[name] || len(out) == maxUsableModels {
			continue
		}
		seen[name] = true
		to, path := o.resolve(book, name)
		if path == "" {
			continue
		}
		m := client.UsableModel{Model: name, Path: path, Input: perMillion(book, &to, name, price.InputTokens), Output: perMillion(book, &to, name, price.OutputTokens)}
		converses := m.Output != nil && *m.Output > 0 // the book also has embeddings, images and speech
		if converses || i < len(used)+len(named) {
			out = append(out, m)
		}
	}
	return out
}

// resolve is gateway.Resolve for the first provider of a model that the policies allow.
func (o *modelOffer) resolve(book *price.Book, name string) (to client.Route, path string) {
	for providers := o.providers; ; {
		if to, path = gateway.Resolve(providers, name); path == "" || o.allows(book, &to, name) {
			return to, path
		}
		if !slices.ContainsFunc(slices.Concat(o.places...), func(p *policy.Policy) bool { return p.Parts&policy.Providers != 0 }) {
			return to, ""
		}
		providers = slices.DeleteFunc(slices.Clone(providers), func(p gateway.Provider) bool { return p.ID == to.ProviderID })
	}
}

// candidates returns the models that the providers name, and those of the price book that they probably have.
// Only a provider knows what it has, and a member's page asks none.
func (o *modelOffer) candidates(book *price.Book) (named, known []string) {
	makers, patterns := map[string]bool{}, []string{}
	for i := range o.providers {
		p := &o.providers[i]
		for _, name := range slices.Concat(p.Models, slices.Collect(maps.Keys(p.Aliases))) {
			if !strings.ContainsAny(name, "*?[") {
				named = append(named, name)
			} else if name != "*" {
				patterns = append(patterns, name)
			}
		}
		if sells := preset.Find(p.Preset).Sells; sells == 0 || sells == preset.Deployments {
			makers[makerOf(p)] = true
			continue
		}
		for name := range p.Sellers.Names(p.Preset) {
			if isCurrentName(name) {
				known = append(known, name)
			}
		}
	}
	delete(makers, "")
	for m := range book.Models {
		e := m.Entry()
		name := strings.TrimPrefix(m.Name, e.Provider+"/")
		if e.Glob() || e.AliasOf != "" || !isCurrentName(name) {
			continue
		}
		matches := func(pattern string) bool { return modelname.MatchCase(pattern, m.Name) }
		if makers[e.Provider] {
			known = append(known, name)
		} else if slices.ContainsFunc(patterns, matches) {
			known = append(known, m.Name)
		}
	}
	sorting.Strings(named)
	sortNewestFirst(book, known)
	return named, known
}

// sortNewestFirst sorts by the longest answer: the price book has no dates, and newer models give longer ones.
func sortNewestFirst(book *price.Book, names []string) {
	if builtin, err := catalog.Facts(); err == nil { // without them, the order is by name
		book = price.Stack(book, builtin)
	}
	longest := map[string]int64{}
	for _, name := range names {
		longest[name] = price.FactsOf(book, []string{name}).MaxOutput()
	}
	sorting.By(names, func(a, b string) int { return cmp.Or(cmp.Compare(longest[b], longest[a]), cmp.Compare(a, b)) })
}

// isCurrentName reports whether a name is neither a snapshot's nor that of a base for fine-tuning.
func isCurrentName(name string) bool {
	return modelname.Undated(name) == name && !strings.HasPrefix(name, "ft:")
}

// makerOf returns the name under which the price book lists all that a provider has, or "". A server that only speaks
// OpenAI's API has none of OpenAI's models, and a cloud has those that were deployed.
func makerOf(p *gateway.Provider) string {
	host := ""
	if u, err := url.Parse(p.BaseURL); err == nil {
		host = u.Hostname()
	}
	switch {
	case p.AliasesOnly, p.Kind == gateway.KindAzure, p.Kind == gateway.KindVertex:
		return ""
	case p.Kind == gateway.KindBedrock, p.Kind == gateway.KindBedrockMantle:
		return ""
	case p.Kind == gateway.KindGemini, strings.HasSuffix(host, "."+p.Kind+".com"):
		return p.Kind
	}
	return cmp.Or(p.PricePrefix, p.ID)
}

func (o *modelOffer) allows(book *price.Book, to *client.Route, said string) bool {
	facts := policy.Facts{Alias: to.Alias, Provider: to.ProviderID}
	policy.NameModel(new(policy.Namer), &facts, book, to.Model, to.PriceNames(said))
	refuses := func(p *policy.Policy) bool { return p.Judge(&facts) != policy.Passes }
	return slices.ContainsFunc(o.places, func(lists []*policy.Policy) bool { return !slices.ContainsFunc(lists, refuses) })
}

// perMillion returns the nano-dollars that a million tokens cost in short calls, or nil if they have no price.
func perMillion(book *price.Book, to *client.Route, said string, usage price.Usage) *int64 {
	const sample = 1_000 // tokens; a million in one call would have the price of a long context
	call := price.Call[string]{Model: to.Model, PriceAs: to.PriceNames(said), Region: to.Region}
	call.Factor, _ = price.ParseFactor(cmp.Or(to.PriceFactor, "1")) // it was checked when the provider was stored
	var q price.Quantities
	q.Set(usage, sample, 0)
	cost, err := price.Of(book, &call, q, nil)
	if err != nil || cost.Model == "" || !cost.Complete {
		return nil
	}
	return new(cost.Nano * (1_000_000 / sample))
}

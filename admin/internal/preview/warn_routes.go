package preview

import (
	"context"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxRouteComparisons bounds the work of one preview, in names times providers.
const maxRouteComparisons = 50_000

// providers returns the sandbox's providers if the write sets or deletes one, and otherwise nothing.
func (p *run) providers() (all []gateway.Provider) {
	if !p.writes(kindProvider) {
		return nil
	}
	sellers, err := p.real.Sellers()
	if err != nil { // open has read the price book
		return nil
	}
	p.box.Machine.View(func(v *fsm.View) { all = api.Routable(v, p.account, sellers) })
	return all
}

// warnOfTakenModels names the models whose calls went to another provider first, and now go to the written one.
// A demo is meant to give way, so its models are not named.
func (p *run) warnOfTakenModels(ctx context.Context, before, after []gateway.Provider) {
	isWritten := func(id string, own bool) bool { return id == p.id && own == (p.account != "") }
	at := slices.IndexFunc(after, func(x gateway.Provider) bool { return isWritten(x.ID, x.Own) })
	if at < 0 || len(after) == 1 {
		return
	}
	operates := p.operates(ctx)

	taken, work := map[string][]string{}, 0
	for _, name := range knownNames(after, operates) {
		if len(gateway.Candidates(after[at:at+1], name)) == 0 {
			continue
		}
		work += len(after)
		if work > maxRouteComparisons {
			p.out.Sample = true
			break
		}
		from, formerPath := gateway.Resolve(before, name)
		to, path := gateway.Resolve(after, name)
		moves := isWritten(to.ProviderID, to.Own) && !isWritten(from.ProviderID, from.Own)
		if !moves || path != formerPath || isDemo(before, from) || wasOnlyAGuess(before, from, name) {
			continue
		}
		loser := "the cluster's providers"
		if from.Own || operates {
			loser = from.ProviderID
		}
		taken[loser] = append(taken[loser], name)
	}
	// To change a priority or a list is to ask for this.
	warning := client.WriteWarning{Code: "takes_models", Expected: len(before) == len(after)}
	for _, loser := range sortedKeys(taken) {
		p.warn(warning, "%s will receive the calls to %s that now go to %s. To prevent that, limit %s to a list of models, or give it a higher priority number. Providers with lower numbers are tried first.",
			p.id, change.Some(taken[loser]), loser, p.id)
	}
}

// warnOfUnservedModels names the models that have lost their last provider.
func (p *run) warnOfUnservedModels(ctx context.Context, before, after []gateway.Provider) {
	if len(before) == 0 {
		return
	}
	operates := p.operates(ctx)
	isUntouched := func(x gateway.Provider) bool {
		return !slices.ContainsFunc(p.all, func(t *target) bool { return t.kind == kindProvider && t.id == x.ID })
	}
	written := slices.DeleteFunc(slices.Clone(before), isUntouched)
	isEdit := len(before) == len(after)
	after = slices.Concat(after, p.real.LocalProviders(after, before[0].Sellers.Directory))
	var lost []string
	work := 0
	for _, name := range knownNames(before, operates) {
		if !surelyServes(written, name) {
			continue
		}
		work += len(after)
		if work > maxRouteComparisons {
			p.out.Sample = true
			break
		}
		wasServed := len(gateway.Candidates(before, name)) > 0 // a demo beside a real provider may have served nothing
		if wasServed && len(gateway.Candidates(after, name)) == 0 {
			lost = append(lost, name)
		}
	}
	if len(lost) > 0 {
		w := client.WriteWarning{Code: "stops_callers", OfCallers: true, Expected: isEdit} // a shorter list has its own warning
		p.warn(w, "After this change, no provider serves %s, so those calls will be refused.", change.Some(lost))
	}
}

func surelyServes(providers []gateway.Provider, model string) bool {
	isCertain := func(r client.Route) bool { return !wasOnlyAGuess(providers, r, model) }
	return slices.ContainsFunc(gateway.Candidates(providers, model), isCertain)
}

// warnOfAliasesWithoutSpare names the aliases that the write leaves behind their models: a new alias, or an old one
// beside a new provider.
func (p *run) warnOfAliasesWithoutSpare(ctx context.Context, before, after []gateway.Provider) {
	if len(after) < 2 {
		return
	}
	operates := p.operates(ctx)
	former := api.SpareSearch{Providers: before, Account: p.account, Operates: operates}
	present := api.SpareSearch{Providers: after, Account: p.account, Operates: operates}
	warning := client.WriteWarning{Code: "no_spare", Expected: true} // one of two providers has to get the alias first
	for _, x := range after {
		if x.Own != (p.account != "") {
			continue
		}
		known := former.Of(x.ID)
		for _, alias := range present.Of(x.ID) {
			switch {
			case slices.Contains(known, alias):
			case alias.Command == "":
				p.warn(warning, "%s Give a second provider the same alias.", alias.Detail)
			default:
				p.warn(warning, "%s Give %s the same alias, if that provider is allowed to receive these prompts.", alias.Detail, alias.Spare)
			}
		}
	}
}

func isDemo(providers []gateway.Provider, to client.Route) bool {
	return slices.ContainsFunc(providers, func(x gateway.Provider) bool {
		return x.ID == to.ProviderID && x.Own == to.Own && x.Kind == gateway.KindDemo
	})
}

// wasOnlyAGuess reports whether a hosted preset got a name that its seller does not list, for want of one that does.
func wasOnlyAGuess(providers []gateway.Provider, from client.Route, name string) bool {
	return slices.ContainsFunc(providers, func(x gateway.Provider) bool {
		if x.ID != from.ProviderID || x.Own != from.Own || x.Preset == "" {
			return false
		}
		isOperators := len(x.Models) > 0 || x.Aliases[name] != "" || preset.Find(x.Preset).Sells == preset.Deployments
		return !isOperators && !x.Sellers.Lists(x.Preset, name)
	})
}

// knownNames returns the models that sellers list, and those that the providers name as far as the caller may see them.
func knownNames(providers []gateway.Provider, operates bool) (names []string) {
	for _, m := range providers[0].Sellers.Models {
		names = append(names, m.Name)
	}
	for _, x := range providers {
		if x.Own || operates {
			names = slices.AppendSeq(append(names, x.Models...), maps.Keys(x.Aliases))
		}
	}
	sorting.Strings(names)
	return slices.Compact(names)
}

package api

import (
	"slices"

	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/enforcer/wire/togateway"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/seller"
)

// Sellers returns who sells which model, by the present price book. It must not be called within View.
func (a *API) Sellers() (*seller.Directory, error) {
	if a.origin != nil {
		return a.origin.Sellers()
	}
	book, err := a.BookAt(0)
	if err != nil {
		return nil, err
	}
	return a.listing.Of(book)
}

// ProvidersOf returns an account's own providers and then the cluster's; account "": only the cluster's.
func ProvidersOf(v *fsm.View, account string) []*stored.Provider {
	if account == "" {
		return stored.Of(v).Providers("")
	}
	return slices.Concat(stored.Of(v).Providers(account), stored.Of(v).Providers(""))
}

// Routable returns ProvidersOf with all that a gateway routes and prices by, and without secrets.
func Routable(v *fsm.View, account string, sellers *seller.Directory) (all []gateway.Provider) {
	for _, p := range ProvidersOf(v, account) {
		x := togateway.Provider(p.Account, wire.Provider(p))
		x.Discarded = fsm.IsDiscarded(p.Sealed) || fsm.IsDiscarded(p.SealedHeaders)
		x.Sellers = seller.View{Directory: sellers}
		all = append(all, x)
	}
	return all
}

// IsInEnvironment reports whether this node's environment has a provider with an id, replaced or not.
func (a *API) IsInEnvironment(id string) bool {
	return slices.ContainsFunc(a.LocalProviders(nil, nil), func(p gateway.Provider) bool { return p.FromEnvironment && p.ID == id })
}

// LocalProviders returns Config.Local, less those that one of some stored providers replaces. sellers may be nil.
func (a *API) LocalProviders(beside []gateway.Provider, sellers *seller.Directory) (all []gateway.Provider) {
	if a.local == nil {
		return nil
	}
	for _, p := range a.local() {
		if !p.IsReplacedAmong(beside) {
			p.Sellers.Directory = sellers
			all = append(all, p)
		}
	}
	return all
}

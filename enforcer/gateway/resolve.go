package gateway

import (
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Resolve says where a conversation with a model would go first, for those who list models and their prices. path is
// an endpoint of the gateway that takes it, and is empty if no provider serves the model. Providers need no credentials.
func Resolve(all []Provider, model string) (to client.Route, path string) {
	for _, path := range []string{"/v1/chat/completions", "/v1/messages", "/v1/responses"} {
		native, translated := allRoutes(all, provider.Find(path), model, nil)
		if found := append(native, translated...); len(found) > 0 {
			return found[0].billing(), path
		}
	}
	return to, ""
}

// Candidates returns the providers that a model's name may reach by any API, in the order in which they are tried.
func Candidates(all []Provider, model string) (to []client.Route) {
	found := candidates(all, nil, model)
	slices.SortStableFunc(found, compareRoutes)
	for _, r := range found {
		to = append(to, r.billing())
	}
	return to
}

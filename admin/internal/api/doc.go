// Package api is the kernel of the control plane: it takes a request to its handler. It finds the route and the
// caller, checks permissions and input, and writes the response or the error. It serves no resource itself.
//
// A handler gets an API, whose methods read and write the replicated state, and the caller's Identity from its context.
// Only what others fill in has exported fields: Config, Outside, Route, and the types of inputs and outputs.
// Put a name here only if the guard needs it, or packages that may not import one another.
//
// Of the packages beside it, it may import none.
//
// # A request, in the order in which it is handled
//
//	route_server.go       limits, request ids, panics
//	route_mux.go, route_paths.go   which route it is, and the paths that need no token
//	route.go, route_register.go    what a route declares, and how its input and output are bound
//	route_guard.go        the steps before every handler
//	caller*.go            who the caller is: tokens, cookies, keys that come by way of a gateway, and a key's budgets
//	permission.go         at which entities the caller needs the route's permission
//	permission_binding.go who may end a binding that was set from above
//	permission_reach.go   which accounts the caller reaches
//	permission_token.go   backend tokens, and access tokens with only some permissions
//	permission_sight.go   which amounts and names an answer may have
//	permission_names.go   the names of ids, as far as the caller may see them
//	permission_screen.go  the costs and providers that are hidden from an embedded view
//	permission_fence.go   the usage at other customers that is hidden from it
//	permission_books.go   the cost centers that ledger:book may set
//	permission_usage.go   the sums for which usage:read is enough
//	input*.go             the form: what the OpenAPI document says is what is accepted; the memory for bodies
//	idempotency.go        a write that is repeated under its Idempotency-Key takes effect once
//	put*.go               every PUT: only creating, the fields that stay, and warnings of what it clears or all accounts share
//	response_*.go         pages, rankings and streams of lists; no null but where the document allows one
//	problem*.go           every error, and its words for the caller
//	audit*.go             what the audit trail calls a route; refused writes and exports
//
// # What handlers share
//
//	api.go, outside.go    what the API is made of, and how it reaches people
//	state.go, nodes.go    reading the replica, and proposing commands
//	route_precheck.go     judging a write before a preview or an edit works on it
//	edit.go               keeping a write from undoing a concurrent one
//	sandbox.go            the same routes over a copy of the state, and requests that a handler makes as its caller
//	providers.go          an account's providers, as a gateway routes by them
//	providers_price.go    the request for a self-hosted provider's price
//	providers_spare.go    their aliases that cannot fail over
//	receivers.go          the channels and sinks that a member has pointed somewhere
//	secret.go, vault.go   new secrets; secrets that are read back later
//	secret_url.go         URLs that may hold a token: masks in responses and in writes
//	wire*.go              times, cadences and names on the wire
//	openapi*.go           the OpenAPI document
package api

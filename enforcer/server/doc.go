// Package server is the data plane over HTTP. It reads a request, finds out who sends it, hands it to
// the enforcer and writes the answer, in JSON or msgpack. A usual check allocates nothing.
//
// It is not for deciding. It cannot reach a slot, the journal or the outbox.
//
//	server.go                 limits of a request, and its route
//	framing.go                where its body ends
//	auth.go                   its token
//	parse*.go, value.go       bodies to calls and events; parse_plain.go reads the usual check
//	endpoints.go              checks, events, reservations, quotes
//	shared_checks.go          a list of checks from unrelated callers
//	lost_check.go             the id of a check, and the release by that id
//	authorize*.go             checks as proxies ask for them
//	for_gateways.go           providers and stored responses, as gateways ask for them
//	services.go               MCP servers and guardrails, likewise
//	holder.go                 a key's balance and child keys, on their way to the control plane
//	trusted.go                trusted tokens, and the checks that present one
//	gateway_calls.go          an account's settings for gateways, and the refusals that they report
//	sellers.go                who sells which model, for gateways with presets
//	facts.go                  what the price book says about a model, for gateways that translate
//	approval.go               calls that wait for a request for more
//	cancellation.go           waiting tool calls that are cancelled at another gateway
//	gateway_reports.go        other stored objects, exposed keys, and how providers fare
//	encode*.go, problem.go    answers and errors
//	openapi.go                the OpenAPI document, from openapi.yaml
//	metrics.go                what was answered, and the enforcer's figures
//	deadline.go, linger.go    connections
//	quote.go                  what usage costs
//	local.go                  requests from the same process, without a connection
//	typed.go                  their checks and quotes, without JSON
//
// The tests that need a running enforcer are the http_*_test.go files of package enforcer.
package server

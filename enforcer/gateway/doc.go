// Package gateway stands between AI clients and the companies that they call. A client that uses
// its base URL and one of its keys is governed. The gateway is a client of Bursar's data plane like
// any other. So it can run beside applications, by itself or in a node, and its crash never harms
// the ledger.
//
// It reaches nodes only through package client. A client.Transport reserves and charges its calls, and
// client/gateway.go describes that seam. Package nodeapi has the questions that only a gateway asks.
//
// # One call
//
// admit in call.go is the whole path, on every transport:
//
//  1. Identify. The key, or a trusted token, tells who calls (identity.go, token.go).
//  2. Read. The request is read whole, into its account's share of memory, and must be one that can be priced
//     (incoming.go). Bursar's own secrets in it are masked (mask.go, imported.go). It has subjects (subjects.go).
//  3. Route. Its model tells which providers can answer (provider.go, aliases.go, sellers*.go). Weights and pauses order them,
//     and stored objects that the request names choose among them (locate.go, grant.go). A conversation stays with
//     its provider, and can go on at another (conversation.go, conversation_search.go).
//  4. Reserve. client.Transport plans and reserves what the call will probably take at that provider's prices
//     (billing.go). A refusal may name another model to try (fallback.go), or wait for a raise and start
//     again at step 1 (approval.go).
//     Then the policies' guardrails scan the request; a masked one is routed and reserved again (guardrails.go).
//     What needs a secret that a restore has discarded is refused (discarded.go).
//  5. Attempt. The journal has the call, and then the provider gets it, with its credential and only the client's
//     headers that are on a list (attempt.go, outgoing.go, headers.go). A silent provider is given up (watchdog.go).
//     If all fail, the client gets an error that a retry can cure (call_failure.go).
//     Each attempt ends in one attempt.Outcome, which says whether the next provider is tried.
//  6. Settle. Events pass as they come (passing.go, answer.go), and the cost is recorded under the id that the
//     journal has. outcome.go alone tells metrics, providers' health, log exports and the journal.
//
// The journal, log exports, guardrails, the order and health of providers, and memory are packages below internal that do
// not know Gateway. refusal.go and causes.go word errors, and agents.go adapts them to coding agents.
// agents_budget.go shows Codex its budget, from balances.go, and agents_thread.go tells an agent's subagents apart.
// agents_tool.go tags a call with its coding tool.
// refusal_report.go lets a refusal be found by its request id.
//
// objects*.go serve files, conversations and stored responses, and models.go, models_apis.go and resolve.go the models. cors.go answers browsers.
// probe.go tests the connection to a provider without a call, and probe_services.go to an MCP server or a guardrail.
// service_health.go reports the health of those two.
//
// A batch is uploaded (batch_upload.go), judged and reserved (batch_submit.go, batch_size.go),
// stored (batch_store.go), followed to its end (batch_follow.go, batch_find.go)
// and charged (batch_charge.go) by one gateway. Any gateway shows it to its account (batch_owner.go).
//
// A key's balance and its child keys are served by a node, to which the gateway hands the request (holder.go).
// So are logins (oauth.go).
//
// # Kinds of providers
//
// kind.go has what differs between them: which paths one serves, its address, where its key goes, and its names in
// the price book. Each cloud has a file (kind_azure.go, kind_bedrock.go, kind_mantle.go, kind_google.go, with interactions.go and models_google.go).
// A credential that is more than
// a key becomes a token or a signature just before a request leaves (signin.go, package credential).
// discreet.go keeps credentials out of the errors that callers get. credits.go hides costs and providers from those who pay in credits.
//
// # Translation
//
// A provider with Translate also takes calls of APIs that it does not speak (translate_routes.go). Step 3 then makes the
// provider's own request (translate_request.go), which steps 4 to 6 treat like any other. Only the metered response is
// put into the client's API (translate_response.go). A batch of embeddings may become several calls
// (translate_batch.go). The codecs are in package enforcer/gateway/internal/translate.
//
// Package enforcer/gateway/internal/batchplan adds up what a batch reserves, and turns its results into events.
//
// # MCP servers
//
// A message to an MCP server is identified, read, and judged or reserved in mcp.go. mcp_relay.go sends it and passes the
// response on. Package enforcer/gateway/internal/mcp reads the messages, and client.Transport.AdmitTool reserves a tool call.
// mcp_cancel.go ends the calls that are cancelled before they are sent.
//
// # WebSockets and Envoy
//
// A carrier (carrier.go) replaces only how a call reaches its provider, and declares the controls that it cannot honor. socket.go opens a client's WebSocket. On one for the
// Responses API, each turn is a call (socket_turns.go), whose events and refusals become messages (socket_errors.go). A Realtime session
// (realtime.go) keeps its next response reserved (realtime_reserve.go, realtime_wait.go), and meters each as a call (realtime_call.go).
// ext_proc.go governs the calls that Envoy carries, and ext_proc_objects.go their stored objects. The protocols are in the packages socket, realtime and extproc below internal.
//
// # When the cluster is away
//
// /readyz is red and calls are refused while no node can decide, or while this machine's clock is wrong
// (ready.go, metrics_state.go). An operator may let it fail open within bounds (fail_open.go,
// fail_open_cost.go).
//
// # What it keeps
//
// It keeps no prompt and no answer: they are in memory while a call runs. The journal has ids,
// amounts and times. Only a sink that asks for content gets any (sink.go). The cluster keeps which
// account made which stored object (responses.go).
//
// # Other files
//
//	gateway.go             Gateway, its options and its routes
//	file.go, catalog.go    the providers file, and the models that providers list
//	provider_budget.go     the next provider takes over at a provider's budget
//	replace.go             files that outlive a crash of the machine
//	keep_alive.go          pings in a silent stream
//	early_stream.go        pings before a stream's first event, and a failure after them
//	early_retry.go         the retries that a pinged client no longer makes
//	count.go               token counts of streams that broke off
//	journal_check.go       whether this version can read a directory
//	metrics.go             counters of calls
package gateway

// Package gateway stands between AI clients and the companies that they call. A client that uses
// its base URL and one of its keys is governed. The gateway is a client of Bursar's data plane like
// any other. So it can run beside applications, by itself or in a node, and its crash never harms
// the ledger.
//
// # One call
//
//  1. The request is read whole. It must be one that can be priced (incoming.go). Bursar's own secrets in it
//     are masked (mask.go, imported.go).
//  2. Its key tells who calls (identity.go). Its model tells which providers can answer (provider.go),
//     and each has its own names and factor in the price book (billing.go). Weights and pauses order
//     them (spread.go), and stored objects that the request names choose among them (locate.go, grant.go).
//  3. client.Transport asks Bursar once, and holds what the call will probably take. The check names
//     the call's subjects (subjects.go). A refusal may name another model to try (fallback.go).
//  4. The journal has the call before it goes out (journal.go).
//  5. The first provider that can be reached gets it, with the provider's credential and only
//     the client's headers that are on a list (outgoing.go, headers.go). Another provider is tried only if
//     it is certain that the first has done nothing (forward.go); the hold then follows.
//  6. Events pass as they come (answer.go, passing.go). If the client leaves, the answer is read to its end
//     or stopped, as the provider is configured.
//  7. The cost is recorded under the id that the journal has.
//
// objects*.go serve files, conversations and stored responses, and models.go the models. cors.go answers browsers,
// and agents.go words refusals for coding agents. health.go and fared.go tell the cluster how providers do.
// probe.go tests the connection to a provider without a call.
//
// A batch is judged and reserved (batch_submit.go, batch_size.go), stored (batch_store.go), followed to its end (batch_follow.go, batch_find.go)
// and charged (batch_charge.go) by one gateway. Any gateway shows it to its account (batch_owner.go).
//
// A key's balance and its child keys are served by a node, to which the gateway hands the request (holder.go).
//
// # Kinds of providers
//
// kind.go has what differs between them: which paths one serves, its address, where its key goes, and its names in
// the price book. Each cloud has a file (kind_azure.go, kind_bedrock.go, kind_google.go). A credential that is more than
// a key becomes a token or a signature just before a request leaves (signin.go, package credential).
// discreet.go keeps credentials out of the errors that callers get.
//
// # When the cluster is away
//
// /readyz is red and calls are refused while no node can decide, or while this machine's clock is wrong
// (ready.go, metrics_state.go). An operator may let it fail open within bounds (fail_open.go,
// fail_open_cost.go). No event is dropped for its time (journal_keep.go).
//
// # What it keeps
//
// It keeps no prompt and no answer: they are in memory while a call runs. The journal has ids,
// amounts and times. Only a sink that asks for content gets any (sink.go; spans: otlp.go, trace.go). The cluster keeps which
// account made which stored object (responses.go).
//
// # Other files
//
//	gateway.go             Gateway, its options and its routes
//	file.go, catalog.go    the providers file, and the models that providers list
//	replace.go             files that outlive a crash of the machine
//	room.go                a bound on the memory that bodies take
//	count.go               token counts of streams that broke off
//	journal_file.go, journal_check.go    the journal's format, and whether this version can read it
//	witness.go             who made which response, and how calls went
//	tell.go, watcher.go    delivery to sinks, also for a client.Transport
//	metrics.go             counters of calls
package gateway

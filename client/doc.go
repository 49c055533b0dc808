// Package client asks a Bursar cluster whether an AI call may be spent, records what the call cost,
// and configures budgets.
//
// # A check and an event
//
// Make one Client for the process and keep it. A check asks whether a call fits its budgets, and an
// event records what the call has used:
//
//	c, err := client.New(client.Options{
//		Endpoints: []string{"http://10.0.0.1:7070", "http://10.0.0.2:7070", "http://10.0.0.3:7070"},
//		Token:     os.Getenv("BURSAR_TOKEN"),
//	})
//	…
//	decision, err := c.Check(ctx, client.CheckRequest{Account: "acme", Entities: []string{"alice"}})
//	if err != nil {
//		return err // no decision: the call must not be made
//	}
//	if !decision.Allowed {
//		return refuse(decision)
//	}
//	reply, err := model.Call(…)
//	…
//	_, err = c.Ingest(ctx, []client.Event{{
//		ID: reply.ID, Account: "acme", Entities: []string{"alice"}, // an id counts once
//		Model: "gpt-4o", Usage: client.Usage{"input_tokens": 800, "output_tokens": 400},
//	}})
//
// # A hard limit
//
// A check reserves nothing, so concurrent calls can pass a limit together. To prevent that, reserve
// the most that a call can use, and commit what it has used:
//
//	r, err := c.Reserve(ctx, client.CheckRequest{
//		Account: "acme", Entities: []string{"alice"}, Usage: client.Usage{"tokens": 1200},
//	}, time.Minute)
//	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
//		return refuse(denied.Decision) // which budget refused, what it has left, when it resets
//	}
//	if err != nil {
//		return err // no decision: the call must not be made
//	}
//	defer r.Release(ctx) // does nothing after a Commit
//	reply, err := model.Call(…)
//	…
//	err = r.Commit(ctx, client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 400})
//
// CommitUsage takes reply.Usage as the OpenAI, Anthropic or Google SDK returns it. Close the client before the
// process exits: that releases open reservations, and repeats commits that have failed.
//
// Amounts are integers in the capability's smallest unit. usd has 9 decimals, so $1.50 is
// 1500000000. A decision is no error, whether it is yes or no. Only Reserve returns a refusal as an
// error, a *DeniedError.
//
// # Any provider's SDK
//
// Transport does all of this for you. Give an SDK an http.Client with it, and each call is checked
// before it goes out, reserved while it runs, and recorded when its response ends.
//
// # Recording in the background
//
// A Recorder sends events in batches in the background. Record costs the caller one encoding:
//
//	rec := c.NewRecorder(client.RecorderOptions{})
//	defer rec.Close(ctx) // sends the rest, and returns what it could not send
//	…
//	err = rec.Record(ctx, r.Event(used))
//
// Its memory is bounded. When it is full, Record waits (Block) or returns ErrRecorderFull (Refuse).
// So you learn of every event that was not taken.
//
// # What is retried, and why nothing is charged twice
//
//   - An event has one id and one body, and Bursar counts an id once. So an ingest, a Commit and a
//     Recorder's batch are repeated after any failure.
//   - A check that reserves nothing changes nothing, and is repeated. A rate limit may count it twice.
//   - If the response to a Reserve is lost, or its context ends, the client releases the check by its id,
//     on whichever node decided it. One lost response is retried, and a second is returned as
//     ErrOutcomeUnknown. A release that no node confirms is retried in the background, and then logged.
//   - Release, Extend and Grow are repeated.
//   - On the control plane, reads, puts and deletes are repeated. CreateToken and the operations on
//     the cluster are repeated only if the request surely never arrived.
//
// After a 503, the call is retried on another node at once, because only this node cannot decide.
// After a 429, the node gets no more calls for as long as it has asked for. A 429 to an ingest stops
// only ingests. After other failures, a node is tried again with a growing delay.
//
// All retries of a Client stay below a fifth of its calls, after a burst of 20. So clients do not
// overload a cluster that is already down.
//
// # Several endpoints
//
// Each try draws two endpoints at random and takes the one with the shorter expected wait. An
// endpoint that fails is avoided until its /readyz says that it is ready. If all of them fail, they
// are tried anyway.
//
// # When Bursar is unavailable
//
// FailClosed, the default, returns an error that matches ErrUnavailable: the call must not be made.
// FailOpen grants the call, with Degraded set. Limits do not hold then. A refused token or a
// malformed request is an error under both.
//
// # Errors
//
// Every error response is a *Problem with a stable Code, and matches sentinels such as ErrNotFound by
// errors.Is. If no response came, the error is an *UnavailableError. It matches ErrUnavailable, and
// ErrOutcomeUnknown if something may have happened. When the context ends, its error is returned. No
// error contains a token.
//
// # Names for the gateway
//
// Package gateway is built on this package, and some names are exported only for it: the steps of a
// Transport's call, batches, tool calls, and what a gateway asks of a node. Their comments end with
// "It is for the gateway alone." They stay compatible like all others, but an application needs none of them.
//
// # Related packages
//
// Package gateway has Transport as a server, package provider reads the providers' APIs, and package
// parquet writes ledger lines.
package client

// The files of this package. This comment follows the package clause, so that it is not in the users' documentation.
//
//	wire*.go                 the API's JSON, shared with the servers
//	client.go, quote.go      Client: Check, Checks, Ingest, Quote
//	subjects.go              end users, sessions and tags of a call
//	gateway_calls.go         an account's settings for gateways, and the refusals that they report
//	for_gateways.go          what gateways ask the data plane
//	carried.go               calls on WebSockets and through a proxy
//	activity.go              what one member has spent
//	approval.go              whether a refused call waits for a request for more
//	gateway_reports.go       exposed keys, and providers' errors and latency
//	cost_reports.go          daily reconciliation with providers' cost reports
//	summaries.go             lists of customers with their spend and balance
//	plans.go                 an entity's policies, replaced in one step
//	cadence.go               periods as commands write them
//	holder.go                Holder: a key's balance and child keys, at a gateway
//	imported_keys.go         keys whose secrets another gateway issued
//	reservation.go           Reserve, Commit, Release, Extend, and more room for a hold
//	sdk_usage.go             a commit from the usage object of a provider's SDK
//	lost_check.go, open_reservations.go    releases for which no caller waits; what Close ends
//	unpriced_log.go          the log of models without a price
//	recorder.go, recorder_send.go    Recorder
//	amount.go                                 amounts as people read them
//	transport.go, governed*.go, refused*.go   Transport, and one call of it from check to event
//	admission.go             asking for the first reservation of such a call
//	served*.go, prefixes.go                 what an account's earlier calls teach: served models, cached prompts
//	model_facts.go                          what a model can do, for translation between APIs
//	overrun.go                              by how much it has exceeded its reservation
//	strict.go                               the output limit that a strict policy lets it have
//	hold.go, grow.go, tools.go              waiting for a reservation, and growing it as package internal/meter says
//	ample.go                                            reserving ahead and settling later, while no limit is near
//	renewal.go                                          renewing its reservations, and replacing one whose node stays down
//	undecided.go                                        why a node could not decide
//	spare.go, interrupt.go, standby.go, readiness.go    such a call when a node restarts, its process stops, or no node answers
//	batch.go, batch_hold.go, batch_total.go  a provider's batch at a gateway: its holds, and the events of its results
//	route.go, price_names.go               its provider, and the names that price it
//	priced.go, quote_queue.go              calls without a price, and its cost header
//	deliver.go, later.go, watch.go, void.go, older.go    stale connections, stored responses, lost checks, older nodes
//	stream_failover.go, backlog.go                       a stream that fails before any output, or ends after a wait for the cluster
//	payload.go                                           letting go of a prompt while its response streams
//	admin*.go, prices.go, statement.go, rejected.go, unattributed.go, uncertain.go        Admin: the control plane
//	erasure.go               erasing a person
//	setup.go                 the first owner of a cluster; tests of providers and of the gateway
//	signin.go, password_reset.go    Admin as a person who signs in
//	service_health.go        connection tests and health of MCP servers and guardrails
//	services.go, toolcall.go MCP servers and guardrails; the reservation of a tool call
//	trusts.go, logins.go     tokens of other issuers; programs that are logged in as a person
//	defaults.go, backup.go   default budgets; reports of scheduled backups
//	ledger_chain.go, audit_chain.go, legacy_chain.go, checkpoint.go    the hashes of the ledger and the audit trail, and signed checkpoints
//	call.go, stream.go       one call: tries, retries, and what an answer means
//	endpoint.go, local.go    the choice of an endpoint; a node in the same process
//	json_write.go, json_read.go    the JSON of every call, without reflection
//	problem.go, codec.go, options.go, id.go, memo.go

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
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//
//	decision, err := c.Check(ctx, client.CheckRequest{
//		Account: "acme", Entities: []string{"alice"},
//		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 500}, // an estimate
//	})
//	if err != nil {
//		return err // no decision: the call must not be made
//	}
//	if !decision.Allowed {
//		return &client.DeniedError{Decision: decision}
//	}
//	// call the model
//	result, err := c.Ingest(context.WithoutCancel(ctx), []client.Event{{
//		ID: reply.ID, Account: "acme", Entities: []string{"alice"}, // an id counts once
//		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 400},
//	}})
//	if err != nil {
//		return err // send the same event again
//	}
//	if len(result.Rejected) > 0 {
//		return &client.RejectedError{Rejection: result.Rejected[0]}
//	}
//	return nil
//
// Name the model, and give input and output tokens separately: Bursar computes the cost from them.
//
// # A hard limit
//
// A check reserves nothing, so concurrent calls can pass a limit together. It may also miss an event
// that another node has just recorded. For a hard limit, reserve the most that a call can use, and
// commit what it has used:
//
//	r, err := c.Reserve(ctx, client.CheckRequest{
//		Account: "acme", Entities: []string{"alice"},
//		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 500},
//	}, time.Minute)
//	if err != nil {
//		return err // a *DeniedError, or no decision: the call must not be made
//	}
//	defer r.Release(ctx) // does nothing after a Commit
//	// call the model
//	used := client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 400}
//	return r.Commit(context.WithoutCancel(ctx), used) // also if the user has left
//
// The reservation is renewed while the call runs: until Commit or Release, until ctx ends, and for an hour at most.
// Options.Timeout bounds each operation on it. After that time a commit is queued, and sent in the background.
//
// CommitUsage takes reply.Usage as a provider's SDK returns it. If a commit is rejected, as for a misspelt metric, the
// reserved amount is charged in its place. Close the client before the process exits:
// that releases open reservations, and sends commits that are still unconfirmed.
// The folder example has a whole application.
//
// Amounts are integers in the capability's smallest unit. usd has 9 decimals, so $1.50 is
// 1500000000. A decision is no error, whether it is yes or no. Only Reserve returns a refusal as an
// error, a *DeniedError.
//
// # Testing and watching a service
//
// Package bursartest starts a real node for a test. Options.OnDecision reports each decision and its duration,
// and Client.Stats counts the queued commits.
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
// Under a concurrency limit use Commit, because a call keeps its place until its event is sent.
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
// After a 202 that it did not ask for, the client offers the events once to another node, in the background.
//
// # Concurrent callers
//
// With four requests under way to a node, further checks, reservations and commits share one. A caller waits 2 ms at
// most for that, and never for another caller's budget. With Options.HTTPClient, each caller sends its own request.
//
// # Several endpoints
//
// Each try draws two endpoints at random and takes the one with the shorter expected wait. An
// endpoint that fails is avoided until its /readyz says that it is ready. If all of them fail, they
// are tried anyway.
//
// A reservation's commit, release, extension and growth go to the endpoint that made it, unless that
// one is avoided. Any other node would have to forward them.
//
// # When Bursar is unavailable
//
// FailClosed, the default, returns an error that matches ErrUnavailable: the call must not be made.
// FailOpen grants the call, with Degraded set, also if the context's deadline passes first. Limits do not hold then. A refused token or a
// malformed request is an error under both. So is a call that a working cluster has left undecided:
// a Problem with the Reason timeout or lease_unreachable. The client logs when it begins to fail open, with the cause, and
// when it ends.
//
// # Errors
//
// Every error response is a *Problem with a stable Code, and matches sentinels such as ErrNotFound by
// errors.Is. If no response came, the error is an *UnavailableError. It matches ErrUnavailable, and
// ErrOutcomeUnknown if something may have happened. When the context ends, its error is returned. No
// error contains a token. With Options.TokenSource, a token can be replaced without losing queued usage.
//
// # Names for the gateway
//
// Bursar's gateway is built on this package, and a few names are exported only for it: the steps of a Transport's call.
// The file gateway.go describes them. An application needs none of them, and they may change with any release.
//
// # Related packages
//
// Package export sends a Transport's calls to log exports, and package parquet writes ledger lines.
package client

// The files of this package. This comment follows the package clause, so that it is not in the users' documentation.
// A file has the API's JSON for its subject, which the servers share, and the methods that send it.
//
//	client*.go       Client, its Options, failing open, and what it reports
//	check*.go        checks, decisions and quotes, and the sentence of a refusal
//	event*.go        events, their parts, Ingest, second copies, and the log of those that are lost
//	reservation*.go  Reserve, Commit, Release, Extend; rejected reports; renewals, commits and releases for which no caller waits
//	recorder*.go     Recorder
//	holder.go        Holder: a key's balance and child keys, at a gateway
//	errors.go        Problem and the other errors
//	amount.go        amounts as people read them
//	admin*.go        Admin: the control plane, by resource
//	hash_*.go        the hash chains of the ledger and the audit trail, and signed checkpoints
//	call*.go         one call to the cluster: its token, the choice of an endpoint, the backlog, shared lists, tries, and what a response means
//	codec*.go        JSON without reflection, and msgpack
//	gateway*.go      the seam to the gateway: its requests to nodes, and the steps of batches, tool calls and WebSockets
//	transport*.go    Transport, and Governed: one call to a provider, from its check to its event
//
// A governed call passes through these, in this order:
//
//	transport_route.go, transport_price*.go   its provider, the names that price it, and its quote
//	transport_admission.go                    its check and first reservation, or else transport_refusal.go
//	transport_model_facts.go                  what the price book knows of its model
//	transport_provider_budget.go              the subject by which a provider has a budget
//	transport_send*.go, transport_stream*.go  its request and response
//	transport_large_response.go               a response that is passed on in pieces
//	transport_reserve*.go                     its reservation, which grows and is renewed while it runs
//	transport_settle.go                       its event
//	transport_estimate.go                     what it has probably used, if it is charged a worst case

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

// search is a feature with a fixed price. It checks before the work, and records afterwards. Concurrent searches can
// pass the check together; ask shows how a reservation prevents that.
func (a *app) search(w http.ResponseWriter, r *http.Request) {
	customer, user := signedIn(r)
	entities, price := []string{customer, user}, client.Usage{"credits": credit / 4}
	decision, err := a.bursar.Check(r.Context(), client.CheckRequest{Account: account, Entities: entities, Usage: price})
	if err != nil {
		slog.Error("cannot check", "error", err)
		http.Error(w, "Please retry.", http.StatusServiceUnavailable)
		return
	}
	if !decision.Allowed {
		http.Error(w, "Not enough credits.", http.StatusTooManyRequests)
		return
	}
	fmt.Fprintln(w, "No results.") // a stub

	event := client.Event{Account: account, ID: rand.Text(), Entities: entities, Usage: price} // an id counts once
	result, err := a.bursar.Ingest(context.WithoutCancel(r.Context()), []client.Event{event})
	if err != nil || len(result.Rejected) > 0 {
		slog.Error("cannot record usage", "event", event, "result", result, "error", err)
	}
}

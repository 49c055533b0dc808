package main

import (
	"expvar"
	"fmt"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

// These stand in for the counters of your metrics library.
var decisions, decisionSeconds expvar.Map

// countDecision is the client's OnDecision.
func countDecision(r client.DecisionReport) {
	outcome := "error"
	if r.Err == nil {
		outcome = string(r.Decision.Code) // "unavailable" if the call has failed open
	}
	if r.Err == nil && r.Decision.WouldRefuse != nil { // in shadow mode
		outcome = "would_refuse"
	}
	decisions.Add(outcome, 1)
	decisionSeconds.AddFloat(r.Operation, r.Duration.Seconds())
}

func (a *app) metrics(w http.ResponseWriter, _ *http.Request) {
	queued := a.bursar.Stats().QueuedCommits
	fmt.Fprintf(w, "decisions %v\nseconds %v\nqueued commits %d\n", &decisions, &decisionSeconds, queued)
}

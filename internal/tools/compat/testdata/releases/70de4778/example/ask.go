package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const maxOutputTokens = 500

// ask responds to a prompt, if the user and their customer both have credits for it.
func (a *app) ask(w http.ResponseWriter, r *http.Request) {
	ctx := context.WithoutCancel(r.Context()) // the provider bills the call even if the user leaves
	customer, user := signedIn(r)
	prompt := r.FormValue("prompt")
	reservation, err := a.bursar.Reserve(ctx, client.CheckRequest{
		Account: account, Entities: []string{customer, user}, Model: "gpt-4o",
		Usage: client.Usage{"requests": 1, "input_tokens": maxInputTokens(prompt), "output_tokens": maxOutputTokens},
	}, time.Minute)
	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
		message := denied.Decision.Message
		if by := denied.Decision.DeniedBy; by != nil && by.Entity == account { // your own budget is not for customers to see
			message = "This feature is paused."
		}
		http.Error(w, message, http.StatusTooManyRequests)
		return
	}
	if err != nil { // no decision: the call must not be made
		slog.Error("cannot reserve", "error", err)
		http.Error(w, "Please retry.", http.StatusServiceUnavailable)
		return
	}
	defer reservation.Release(ctx) // does nothing after a Commit

	text, used, err := callModel(ctx, prompt, maxOutputTokens)
	if err != nil {
		http.Error(w, "The model has failed.", http.StatusBadGateway)
		return
	}
	err = reservation.Commit(ctx, used)
	if err != nil && !errors.Is(err, client.ErrQueued) { // a queued commit is sent in the background
		slog.Error("cannot record usage", "user", user, "usage", used, "error", err)
	}
	fmt.Fprintln(w, text)
}

// signedIn is a stub that returns one of the demo's users, and their customer. Calls name both, so the customer pays
// even for a user whom Bursar does not know yet. Never pass on a name from a request unchecked.
func signedIn(r *http.Request) (customer, user string) {
	switch user := r.FormValue("user"); user {
	case "globex-ben", "globex-new":
		return "globex", user
	}
	return "globex", "globex-ada"
}

// maxInputTokens is an upper bound: a token has at least one byte.
func maxInputTokens(prompt string) int64 {
	const framing = 20 // for what the provider adds around a message
	return int64(len(prompt)) + framing
}

// callModel is a stub. Give a real call a timeout, and pass its response's usage
// to Reservation.CommitUsage.
func callModel(_ context.Context, prompt string, maxTokens int64) (string, client.Usage, error) {
	used := client.Usage{"requests": 1, "input_tokens": int64(len(prompt)/4 + 1), "output_tokens": min(400, maxTokens)}
	return "Hello from the model.", used, nil
}

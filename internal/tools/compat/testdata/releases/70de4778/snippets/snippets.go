// Package snippets has the Go of 0.12.0's manual that is not in its example.
package snippets

import (
	"context"
	"os"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// What the snippets take for granted.
var (
	ctx   context.Context
	c     *client.Client
	r     *client.Reservation
	used  client.Usage
	reply struct{ ID string }
)

func checkAndEvent() error {
	c, err := client.New(client.Options{
		Endpoints: []string{"http://10.0.0.1:7070", "http://10.0.0.2:7070", "http://10.0.0.3:7070"},
		Token:     os.Getenv("BURSAR_TOKEN"),
	})
	if err != nil {
		return err
	}
	defer c.Close()

	decision, err := c.Check(ctx, client.CheckRequest{
		Account: "acme", Entities: []string{"alice"},
		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 500}, // an estimate
	})
	if err != nil {
		return err // no decision: the call must not be made
	}
	if !decision.Allowed {
		return &client.DeniedError{Decision: decision}
	}
	// call the model
	result, err := c.Ingest(context.WithoutCancel(ctx), []client.Event{{
		ID: reply.ID, Account: "acme", Entities: []string{"alice"}, // an id counts once
		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 400},
	}})
	if err != nil {
		return err // send the same event again
	}
	if len(result.Rejected) > 0 {
		return &client.RejectedError{Rejection: result.Rejected[0]}
	}
	return nil
}

func hardLimit() error {
	r, err := c.Reserve(ctx, client.CheckRequest{
		Account: "acme", Entities: []string{"alice"},
		Model: "gpt-4o", Usage: client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 500},
	}, time.Minute)
	if err != nil {
		return err // a *DeniedError, or no decision: the call must not be made
	}
	defer r.Release(ctx) // does nothing after a Commit
	// call the model
	used := client.Usage{"requests": 1, "input_tokens": 800, "output_tokens": 400}
	return r.Commit(context.WithoutCancel(ctx), used) // also if the user has left
}

func recorder() (err error) {
	rec := c.NewRecorder(client.RecorderOptions{})
	defer rec.Close(ctx) // sends the rest, and returns what it could not send
	// …
	err = rec.Record(ctx, r.Event(used))
	return err
}

package company

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The company's providers and models.
const (
	anthropic = "anthropic"
	openAI    = "openai"

	opus    = "claude-opus-4-6"
	sonnet  = "claude-sonnet-4-6"
	gpt     = "gpt-5.4"
	gptMini = "gpt-5.4-mini"
)

// listPrices are in nano-dollars a token. They only size the budgets and end a day at its limit: the cluster prices the events.
var listPrices = map[string]struct{ input, cached, written, output int64 }{
	opus:    {5_000, 500, 6_250, 25_000},
	sonnet:  {3_000, 300, 3_750, 15_000},
	gpt:     {2_500, 250, 0, 15_000},
	gptMini: {750, 75, 0, 4_500},
}

func providerOf(model string) string {
	if strings.HasPrefix(model, "claude-") {
		return anthropic
	}
	return openAI
}

// call is a call of a model, before it becomes an event.
type call struct {
	caller           string // a person's email, or a service's name
	number           int64  // among the caller's calls of the day, from 1
	at               time.Time
	team, model      string
	session, project string // empty for a service
	input, output    int64
	cached, written  int64 // the parts of input that are read from the cache, and written to it
	uncertain        bool
}

func (x *call) cost() int64 {
	p := listPrices[x.model]
	plain := x.input - x.cached - x.written
	return plain*p.input + x.cached*p.cached + x.written*p.written + x.output*p.output
}

// event returns what a gateway would record, without whom to charge.
func (x *call) event(account string) client.Event {
	name, _, _ := strings.Cut(x.caller, "@")
	e := client.Event{
		ID:       fmt.Sprintf("demo-%s-%s-%d", x.at.Format(time.DateOnly), name, x.number),
		Account:  account,
		At:       x.at,
		Model:    x.model,
		Usage:    client.Usage{"requests": 1, "input_tokens": x.input, "output_tokens": x.output},
		Metadata: map[string]string{"provider": providerOf(x.model)},
	}
	if x.cached > 0 {
		e.Usage["cached_tokens"] = x.cached
	}
	if x.written > 0 {
		e.Usage["cache_creation_tokens"] = x.written
	}
	if x.session != "" {
		e.Subjects = client.Subjects{"session": x.session, "project": x.project}
		e.Metadata["bursar.thread"] = "main" // as a gateway marks an agent's calls, whose cache misses are then analyzed
	}
	if x.uncertain {
		e.Basis, e.Uncertain = client.BasisCounted, []string{"usage.estimated"}
	}
	return e
}

// Begin returns the day of the company's first calls.
func (c *Company) Begin() time.Time { return c.Since.AddDate(0, 0, -HistoryDays) }

func (c *Company) historyCalls() (n int) {
	for day := c.Begin(); day.Before(c.Since); day = day.AddDate(0, 0, 1) {
		n += len(c.day(day))
	}
	return n
}

// day returns everybody's calls of one day.
func (c *Company) day(day time.Time) []call {
	var all []call
	var owed float64 // events that are due to the calls so far, and have not been made
	add := func(calls []call) {
		var number int64
		for _, x := range calls {
			// Every caller keeps a first call, so that all sizes have the same spenders and sessions.
			for owed += c.eventsPerCall; owed >= 1 || number == 0; owed-- {
				number++
				x.number = number
				all = append(all, x)
			}
		}
	}
	for i, t := range c.Teams {
		job := t.job
		if i == 0 && day.Equal(c.Since.AddDate(0, 0, -SpikeDay)) {
			job = job.looping(day, len(c.People))
		}
		calls := job.day(day)
		for j := range calls {
			calls[j].team = t.ID
		}
		add(calls)
	}
	for i := range c.People { // after the jobs, so that long sessions make up for their first calls
		add(c.People[i].day(day))
	}
	for _, application := range c.Applications {
		all = append(all, application.day(day)...)
	}
	return all
}

// Events returns the calls of [from, to) in the order of time. Ask for a day at a time if the company is large.
func (c *Company) Events(keys Keys, from, to time.Time) []client.Event {
	var events []client.Event
	for day := from.UTC().Truncate(24 * time.Hour); day.Before(to); day = day.AddDate(0, 0, 1) {
		for _, x := range c.day(day) {
			if x.at.Before(from) || !x.at.Before(to) {
				continue
			}
			e := x.event(c.Account)
			if isApplication := x.team == ""; isApplication {
				e.Entities = []string{x.caller}
			} else {
				e.Key = keys[x.caller]
			}
			events = append(events, e)
		}
	}
	sorting.By(events, func(a, b client.Event) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.ID, b.ID)) })
	return events
}

// Bounds of a request of Record.
const (
	batchEvents  = 500
	batchTimeout = time.Minute // a busy machine takes many seconds
)

// Record sends events to one node, so that the ledger has them in their order. They may have been sent before.
// It ignores rejections, because a demo's user may have changed the account.
func Record(ctx context.Context, endpoint, token string, events []client.Event) error {
	if len(events) == 0 {
		return nil
	}
	node, err := client.New(client.Options{
		Endpoints: []string{endpoint}, Token: token,
		IngestTimeout: batchTimeout, IngestTryTimeout: batchTimeout,
	})
	if err != nil {
		return err
	}
	defer node.Close()
	for batch := range slices.Chunk(events, batchEvents) {
		if _, err := node.Ingest(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

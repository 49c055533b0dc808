package export

import (
	"context"
	"encoding/json"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
)

const (
	maxContent = 64 << 10 // bytes, of a prompt and of a response
	maxOpen    = 26_000   // calls under way that have a record, shared fairly among accounts

	pathSpeech = "/v1/audio/speech" // its response is sound
)

// Exporter sends records to sinks. It is safe for concurrent use.
type Exporter struct {
	// Set these before the first call. Each may be nil.
	Costs     func(context.Context, []client.Event) ([]*int64, error) // as the function Costs
	Sinks     func(account string) []Sink                             // as they are now
	Delivered func(Delivery)

	Pseudonymized func(ctx context.Context, account string) ([]string, error) // as the function Pseudonymized

	http http.RoundTripper
	log  *slog.Logger
	lost func(why string, calls int)

	places      fair.Quota // in calls
	mu          sync.Mutex
	calls       map[string]*Call // by event
	queues      map[destination]*queue
	queuedBytes int

	sendingBytes atomic.Int64 // of the batches that are being sent

	open    context.Context // ends when Close begins
	close   context.CancelFunc
	ctx     context.Context // of all requests; ends when Close runs out of time
	abandon context.CancelFunc
	ended   sync.WaitGroup
}

// New returns an Exporter. lost hears of records that are dropped, because a queue is "full" or a delivery has "failed".
func New(over http.RoundTripper, log *slog.Logger, lost func(why string, calls int)) *Exporter {
	x := &Exporter{http: over, log: log, lost: lost, calls: map[string]*Call{}, queues: map[destination]*queue{}}
	x.open, x.close = context.WithCancel(context.Background())
	x.ctx, x.abandon = context.WithCancel(context.Background())
	return x
}

// Call is the record of a call under way. It is sent once End and the call's settlement have both come, in either
// order. A nil Call is one that no sink wants, and its methods do nothing.
type Call struct {
	exporter *Exporter
	record   Record
	sinks    []Sink
	content  bool // some sink wants the prompt and the response
	answer   answerText
	unpriced *client.Event // what the call's cost follows from; nil: it has cost nothing

	ended, settled bool // under the exporter's lock
}

// Begin opens the record of an admitted call, which counts for the entities in chain. prompt returns its body.
func (x *Exporter) Begin(sinks []Sink, e client.Event, chain []string, endpoint string, stream bool, prompt func() []byte) *Call {
	draw := rand.Float64()
	sinks = slices.DeleteFunc(slices.Clone(sinks), func(s Sink) bool { return !s.wants(e.Account, chain, draw) })
	if len(sinks) == 0 {
		return nil
	}
	if !x.places.Take(e.Account, 1, maxOpen) {
		x.lost(lostFull, 1)
		return nil
	}
	c := &Call{exporter: x, sinks: sinks, content: slices.ContainsFunc(sinks, func(s Sink) bool { return s.Content }), record: Record{
		Event: e.ID, At: e.At, Account: e.Account, Key: e.Key, Entities: e.Entities, Member: e.Member, Subjects: e.Subjects,
		Model: e.Model, Endpoint: endpoint, Stream: stream,
	}}
	if at := slices.IndexFunc(chain, func(id string) bool { return id != e.Key && !isKeyID(id) }); len(e.Entities) == 0 && at >= 0 {
		c.record.Entities = chain[at : at+1]
	}
	if c.content {
		body := prompt()
		c.record.Prompt, c.record.Truncated = string(body[:min(len(body), maxContent)]), len(body) > maxContent
		question := questionOf(body)
		c.record.Question = question.String()
		c.record.TextTruncated = question.isCut
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.calls[e.ID] = c
	return c
}

// isKeyID reports whether an id has the form of a key's. The keys above a child key stand between it and its entity.
func isKeyID(id string) bool {
	const ulidBytes = 26
	rest, ok := strings.CutPrefix(id, "key_")
	return ok && len(rest) == ulidBytes
}

// Keep adds a piece of the response.
func (c *Call) Keep(piece []byte) {
	if c == nil || !c.content {
		return
	}
	r := &c.record
	left := maxContent - len(r.Answer)
	r.Truncated = r.Truncated || len(piece) > left
	r.Answer += string(piece[:min(len(piece), left)])
	if r.Endpoint != pathSpeech {
		c.answer.write(piece)
	}
}

// End adds the outcome of the call's last attempt. A call without success has cost nothing, unless it was settled before.
func (c *Call) End(o *attempt.Outcome) {
	if c == nil {
		return
	}
	c.answer.end()
	c.exporter.complete(c.record.Event, func(c *Call) {
		r := &c.record
		r.AnswerText = c.answer.text.String()
		r.TextTruncated = r.TextTruncated || c.answer.text.isCut
		r.Provider, r.Kind, r.Status, r.Error, r.TookMS = o.Provider, o.Kind, o.Status, o.Failure, o.Took.Milliseconds()
		if c.ended = true; o.Succeeded() {
			r.FirstMS = o.FirstByte.Milliseconds()
		} else {
			c.settled = true
		}
	})
}

// Settled adds what a call has cost.
func (x *Exporter) Settled(e client.Event) {
	x.complete(e.ID, func(c *Call) {
		if c.settled {
			return
		}
		r := &c.record
		r.Usage, r.Metadata, r.Model, r.ServedModel, r.Basis = e.Usage, e.Metadata, e.Model, e.ServedModel, e.Basis
		r.ServiceTier, r.Speed, r.Region, r.Size, r.Quality = e.ServiceTier, e.Speed, e.Region, e.Size, e.Quality
		r.Parts, r.CostStated, r.Uncertain = e.Parts, e.CostStated, e.Uncertain
		c.unpriced = new(e)
		c.settled = true
		if len(e.Uncertain) > 0 {
			r.ProviderUsage = e.ProviderUsage
		}
	})
}

// Unbilled notes that a call has cost nothing.
func (x *Exporter) Unbilled(event string) { x.complete(event, func(c *Call) { c.settled = true }) }

// complete changes the record of an event, if there is one, and queues it once nothing is missing.
func (x *Exporter) complete(event string, change func(*Call)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	c := x.calls[event]
	if c == nil {
		return
	}
	if change(c); !c.ended || !c.settled {
		return
	}
	delete(x.calls, event)
	x.places.Give(c.record.Account, 1)
	for _, s := range c.sinks {
		r := &queued{Record: c.record, unpriced: c.unpriced, finish: c.answer.finish}
		if c.unpriced == nil {
			r.CostUSD = json.Number(client.Dollars(0))
		}
		if !s.Content {
			r.removeContent()
		}
		x.enqueue(s, r)
	}
}

// Close sends what waits, as far as sinks take it before ctx ends.
func (x *Exporter) Close(ctx context.Context) {
	defer x.abandon()
	defer context.AfterFunc(ctx, x.abandon)()
	x.close()
	x.ended.Wait()
}

package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// A sink that is slow or away costs calls nothing: what it cannot take is dropped and counted. Content
// is in memory and in no other place, so these bounds are also what it may take there.
const (
	maxContent   = 64 << 10 // bytes, of a prompt and of an answer
	tellQueue    = 256      // calls that wait for a sink
	tellBatch    = 64       // calls in one request
	tellEvery    = time.Second
	tellTimeout  = 10 * time.Second
	maxTellers   = 1_000 // sinks that are told anything at a time
	tellerIdle   = time.Minute
	maxUntold    = 20_000 // calls under way that sinks want to hear of
	tellerFailed = "failed"
	tellerFull   = "full"
)

// teller tells sinks of calls.
type teller struct {
	http    http.RoundTripper
	log     *slog.Logger
	metrics *metrics

	mu      sync.Mutex
	calls   map[string]*told // by event
	mouths  map[string]*mouth
	closing chan struct{}
	ctx     context.Context // of all requests; ends when close runs out of time
	abandon context.CancelFunc
	ended   sync.WaitGroup
}

// told is a call that sinks want to hear of. It is told when both its answer has been passed on and
// its event is settled.
type told struct {
	Told
	to      []Sink
	content bool
	waits   int  // for one or both of them
	billed  bool // what it has cost is known
}

// mouth is one sink's queue.
type mouth struct {
	sink  Sink
	queue chan *Told
}

func newTeller(h http.RoundTripper, m *metrics, log *slog.Logger) *teller {
	t := &teller{http: h, log: log, metrics: m, calls: map[string]*told{}, mouths: map[string]*mouth{}, closing: make(chan struct{})}
	t.ctx, t.abandon = context.WithCancel(context.Background())
	return t
}

// begin notes a call if any sink wants to hear of it. It returns nil if none does.
func (t *teller) begin(sinks []Sink, e client.Event, chain []string, first Told, prompt []byte) *told {
	draw := rand.Float64()
	var to []Sink
	for i := range sinks {
		if sinks[i].wants(&e, chain, draw) {
			to = append(to, sinks[i])
		}
	}
	if len(to) == 0 {
		return nil
	}
	first.Event, first.At, first.Account, first.Key, first.Entities, first.Member, first.Model = e.ID, e.At, e.Account, e.Key, e.Entities, e.Member, e.Model
	first.Subjects = e.Subjects
	if at := slices.IndexFunc(chain, func(id string) bool { return id != e.Key && !isKeyID(id) }); len(e.Entities) == 0 && at >= 0 {
		first.Entities = chain[at : at+1]
	}
	c := &told{Told: first, to: to, content: slices.ContainsFunc(to, func(s Sink) bool { return s.Content }), waits: 2}
	if c.content {
		c.Truncated = len(prompt) > maxContent
		c.Prompt = string(prompt[:min(len(prompt), maxContent)])
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.calls) >= maxUntold {
		t.metrics.untold.WithLabelValues(tellerFull).Inc()
		return nil
	}
	t.calls[e.ID] = c
	return c
}

// isKeyID reports whether an id has the form of a key's. The keys above a child key stand between it and its entity.
func isKeyID(id string) bool {
	const ulidBytes = 26
	rest, ok := strings.CutPrefix(id, "key_")
	return ok && len(rest) == ulidBytes
}

// keep adds a piece of an answer.
func (c *told) keep(piece []byte) {
	if c == nil || !c.content {
		return
	}
	room := maxContent - len(c.Answer)
	c.Truncated = c.Truncated || len(piece) > room
	c.Answer += string(piece[:min(len(piece), room)])
}

// goesTo notes the kind of the provider that is tried.
func (c *told) goesTo(kind string) {
	if c != nil {
		c.Kind = kind
	}
}

// answered adds who answers, and how soon.
func (c *told) answered(provider string, status int, after time.Duration) {
	if c != nil {
		c.Provider, c.Status, c.FirstMS = provider, status, after.Milliseconds()
	}
}

// passed notes that an answer has been passed on.
func (t *teller) passed(c *told, after time.Duration) {
	if c != nil {
		c.TookMS = after.Milliseconds()
		t.part(c)
	}
}

// failed tells of a call that no provider has answered well. Unless it was settled before, it has cost nothing.
func (t *teller) failed(c *told, provider string, resp *http.Response, after time.Duration) {
	if c == nil {
		return
	}
	if resp != nil {
		c.Status, c.Error = resp.StatusCode, strconv.Itoa(resp.StatusCode)
	}
	c.Error = cmp.Or(c.Error, client.FailureConnection)
	c.Provider = provider
	t.dropped(c.Event)
	t.passed(c, after)
}

// settled adds what a call has cost.
func (t *teller) settled(e client.Event) {
	t.bill(e.ID, func(c *Told) {
		c.Usage, c.Metadata, c.Model, c.ServedModel, c.Basis = e.Usage, e.Metadata, e.Model, e.ServedModel, e.Basis
		c.ServiceTier, c.Speed, c.Region, c.Size, c.Quality = e.ServiceTier, e.Speed, e.Region, e.Size, e.Quality
		c.Parts, c.CostStated, c.Uncertain = e.Parts, e.CostStated, e.Uncertain
		if len(e.Uncertain) > 0 {
			c.ProviderUsage = e.ProviderUsage
		}
	})
}

// dropped notes that a call has cost nothing.
func (t *teller) dropped(id string) { t.bill(id, func(*Told) {}) }

// bill has add say what a call has cost, unless that is known.
func (t *teller) bill(id string, add func(*Told)) {
	t.mu.Lock()
	c := t.calls[id]
	first := c != nil && !c.billed
	if first {
		c.billed = true
		add(&c.Told)
	}
	t.mu.Unlock()
	if first {
		t.part(c)
	}
}

// part notes that one of the things that a call waits for has come.
func (t *teller) part(c *told) {
	if c == nil {
		return
	}
	t.mu.Lock()
	c.waits--
	over := c.waits == 0
	if over {
		delete(t.calls, c.Event)
	}
	t.mu.Unlock()
	if !over {
		return
	}
	for _, s := range c.to {
		one := c.Told
		if !s.Content {
			one.Prompt, one.Answer, one.Truncated = "", "", false
		}
		t.tell(s, &one)
	}
}

// tell puts a call into a sink's queue.
func (t *teller) tell(s Sink, one *Told) {
	key := fmt.Sprint(s) // a sink that is changed has another queue
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.mouths[key]
	if m == nil && len(t.mouths) < maxTellers {
		m = &mouth{s, make(chan *Told, tellQueue)}
		t.mouths[key] = m
		t.ended.Go(func() { t.run(key, m) })
	}
	if m != nil {
		select {
		case m.queue <- one:
			return
		default:
		}
	}
	t.metrics.untold.WithLabelValues(tellerFull).Inc()
}

// run sends what a sink's queue has, until it has been empty for long.
func (t *teller) run(key string, m *mouth) {
	for {
		batch := t.collect(m)
		if len(batch) > 0 {
			if err := t.send(&m.sink, batch); err != nil {
				t.metrics.untold.WithLabelValues(tellerFailed).Add(float64(len(batch)))
				t.log.Warn("a log export (sink) is not accepting calls", "sink", m.sink.ID, "calls", len(batch), "error", err)
			}
			continue
		}
		t.mu.Lock()
		if len(m.queue) == 0 {
			delete(t.mouths, key)
			t.mu.Unlock()
			return
		}
		t.mu.Unlock()
	}
}

// collect waits for calls and returns some of them; none: there were none for long, or the teller closes.
func (t *teller) collect(m *mouth) (batch []*Told) {
	wait := time.NewTimer(tellerIdle)
	defer wait.Stop()
	for len(batch) < tellBatch {
		select {
		case one := <-m.queue:
			if batch = append(batch, one); len(batch) == 1 {
				wait.Reset(tellEvery)
			}
			continue
		default:
		}
		select {
		case one := <-m.queue:
			if batch = append(batch, one); len(batch) == 1 {
				wait.Reset(tellEvery)
			}
		case <-wait.C:
			return batch
		case <-t.closing:
			return batch
		}
	}
	return batch
}

func (t *teller) send(s *Sink, batch []*Told) error {
	var v any = batch
	if s.Type == SinkOTLP {
		v = spans(batch)
	}
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(t.ctx, tellTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	for name, value := range s.Headers {
		req.Header.Set(name, value)
	}
	resp, err := t.http.RoundTrip(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("it responds with %s", resp.Status)
	}
	return nil
}

// close sends what waits, as far as sinks take it before ctx ends.
func (t *teller) close(ctx context.Context) {
	defer t.abandon()
	defer context.AfterFunc(ctx, t.abandon)()
	close(t.closing)
	t.ended.Wait()
}

package client

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"sync"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A client that reads a stored response may see its usage before the transport does, or after the
// transport has given up asking.

// show hands over the response with its usage.
func (w *awaited) show(a *provider.Answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.booked == nil {
		select {
		case w.shown <- a:
		default: // another reader was first
		}
		return
	}
	g := w.g
	if rest, err := g.t.rest(g.bill(a), w.booked); err == nil { // otherwise the next reader tries again
		fair.Forget(&g.t.late.awaited, g.event.Account, a.ID)
		w.booked = nil
		if j := g.t.journal(); len(rest.Usage) > 0 && j.Begin(rest) == nil {
			j.Settle(rest)
		}
	}
}

// rest returns the event that charges what e has more than an estimate of the same call. Prices depend on
// the length of the whole call, so it has the difference in dollars, too.
func (t *Transport) rest(e Event, estimate *Event) (Event, error) {
	due, err := t.Client.Quote(context.Background(), quoteOf(&e))
	if err != nil {
		return e, err
	}
	paid, err := t.Client.Quote(context.Background(), quoteOf(estimate))
	for _, p := range e.Parts {
		for name, amount := range p.Usage {
			e.Usage[name] += amount
		}
	}
	usd := cmp.Or(e.Usage["usd"], due.USD)
	e.ID, e.Reservation, e.Usage, e.Parts = estimate.ID+"-rest", "", meter.Beyond(e.Usage, estimate.Usage), nil
	if len(e.Usage) > 0 && (usd > 0 || due.Priced) {
		e.Usage["usd"] = max(0, usd-paid.USD)
	}
	e.CostStated = false
	delete(e.Metadata, "answer")
	e.Metadata["corrects"] = estimate.ID
	return e, err
}

// Watch returns the body of a provider's answer to GET /v1/responses/{id}, for the account that made the
// response. If the response's usage is not in the ledger yet and passes through the returned body, the call
// is settled with it; if the call was recorded by an estimate, what that lacks is recorded.
// It is for the gateway alone.
func (t *Transport) Watch(account, id string, from io.ReadCloser) io.ReadCloser {
	w, ok := fair.Recall(&t.late.awaited, account, id)
	if !ok {
		return from
	}
	seen := &boundedBuffer{memory: w.g.memory.Another()}
	return &body{io.TeeReader(from, seen), from, sync.OnceFunc(func() {
		defer seen.memory.Release()
		if a := provider.ReadAnswer(w.g.request, seen.take()); a.Told && a.ID == id {
			w.show(a)
		}
	})}
}

// boundedBuffer keeps the first bytes that are written to it, as far as its memory allows. It is safe for concurrent use.
type boundedBuffer struct {
	mu     sync.Mutex
	kept   bytes.Buffer
	memory *bodies.Lease
	full   bool
}

func (b *boundedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	size := int64(b.kept.Len() + len(p))
	b.full = b.full || size > b.memory.ResponseLimit()
	if !b.full {
		b.full = b.memory.Resize(2*size) != nil // the buffer grows by doubling
	}
	if !b.full {
		b.kept.Write(p)
	}
	return len(p), nil
}

func (b *boundedBuffer) take() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.full = true
	return b.kept.Bytes()
}

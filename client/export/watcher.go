package export

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// Watcher tells sinks of the calls of a client.Transport, as a gateway does of its own.
type Watcher struct {
	sinks    []Sink
	exporter *Exporter
	cluster  atomic.Pointer[client.Client] // of the latest call; it prices the records
}

// NewWatcher returns a value for client.Transport.Watcher. The error says what is wrong with a sink.
// A sink without Content gets the member and the subjects only of calls that name their Account.
func NewWatcher(log *slog.Logger, sinks ...Sink) (*Watcher, error) {
	for i := range sinks {
		if err := sinks[i].Validate(); err != nil {
			return nil, err
		}
	}
	w := &Watcher{sinks: slices.Clone(sinks), exporter: New(http.DefaultTransport, log, func(string, int) {})}
	w.exporter.Costs = func(ctx context.Context, events []client.Event) ([]*int64, error) {
		return Costs(ctx, w.cluster.Load(), events)
	}
	w.exporter.Pseudonymized = func(ctx context.Context, account string) ([]string, error) {
		return Pseudonymized(ctx, w.cluster.Load(), account)
	}
	return w, nil
}

// Began implements client.Watcher.
func (w *Watcher) Began(r *provider.Request, call *client.Governed) func(*http.Response) {
	w.cluster.Store(call.Client())
	e, by := call.Event(), r.Endpoint.Dialect.String()
	if secretscan.Contains([]byte(e.Key)) || secretscan.MayBeImported(e.Key) { // a program names its key by the secret
		e.Key = ""
	}
	record := w.exporter.Begin(w.sinks, e, append([]string{e.Key}, e.Entities...), r.Endpoint.Path, r.Stream, func() []byte { return r.Body(r.Model) })
	return func(resp *http.Response) {
		record.ContinueTrace(call.Trace())
		o := attempt.Outcome{Provider: by, Kind: by, FirstByte: call.Age(), Took: call.Age()}
		o.Failure = cmp.Or(call.Failure(), client.FailureConnection)
		if resp != nil {
			o.Status, o.Failure = resp.StatusCode, strconv.Itoa(resp.StatusCode)
		}
		if o.Succeeded() {
			resp.Body = &watchedBody{ReadCloser: resp.Body, call: call, outcome: o, record: record}
		} else {
			record.End(&o)
		}
	}
}

// Settled implements client.Watcher.
func (w *Watcher) Settled(e client.Event) { w.exporter.Settled(e) }

// Close sends what waits, until ctx ends. Call it once, after the last call.
func (w *Watcher) Close(ctx context.Context) { w.exporter.Close(ctx) }

// watchedBody is an answer that a program reads. The program may close it while it reads.
type watchedBody struct {
	io.ReadCloser
	call    *client.Governed
	outcome attempt.Outcome

	mu     sync.Mutex
	record *Call // nil: no sink wants it, or it has been passed on
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.pass(p[:n], err != nil)
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.pass(nil, true)
	return b.ReadCloser.Close()
}

func (b *watchedBody) pass(piece []byte, last bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.record.Keep(piece); last {
		b.outcome.Failure, b.outcome.Took = b.call.Failure(), b.call.Age()
		b.record.End(&b.outcome)
		b.record = nil
	}
}

package gateway

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"sync"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/provider"
)

// Watcher tells sinks of the calls of a client.Transport, as a gateway does of its own.
type Watcher struct {
	sinks  []Sink
	teller *teller
}

// NewWatcher returns a value for client.Transport.Watcher. The error says what is wrong with a sink.
func NewWatcher(log *slog.Logger, sinks ...Sink) (*Watcher, error) {
	for i := range sinks {
		if err := sinks[i].Validate(); err != nil {
			return nil, err
		}
	}
	return &Watcher{sinks, newTeller(http.DefaultTransport, newMetrics(), log)}, nil
}

// Began implements client.Watcher.
func (w *Watcher) Began(r *provider.Request, call *client.Governed) func(*http.Response) {
	e, by := call.Event(), r.Endpoint.Dialect.String()
	if hasSecret([]byte(e.Key)) || mayBeImported(e.Key) { // a program names its key by the secret
		e.Key = ""
	}
	heard := w.teller.begin(w.sinks, e, append([]string{e.Key}, e.Entities...), Told{Kind: by, Endpoint: r.Endpoint.Path, Stream: r.Stream}, r.Body(r.Model))
	return func(resp *http.Response) {
		heard.continues(call.Trace())
		heard.fails(call.Failure())
		if resp == nil || resp.StatusCode/100 != 2 {
			w.teller.failed(heard, by, resp, call.Age())
			return
		}
		heard.answered(by, resp.StatusCode, call.Age())
		resp.Body = &watchedBody{ReadCloser: resp.Body, heard: heard, call: call, teller: w.teller}
	}
}

// Settled implements client.Watcher.
func (w *Watcher) Settled(e client.Event) { w.teller.settled(e) }

// Close sends what waits, until ctx ends. Call it once, after the last call.
func (w *Watcher) Close(ctx context.Context) { w.teller.close(ctx) }

// watchedBody is an answer that a program reads. The program may close it while it reads.
type watchedBody struct {
	io.ReadCloser
	call   *client.Governed
	teller *teller

	mu    sync.Mutex
	heard *told // nil: no sink wants it, or it has been passed on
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
	if b.heard.keep(piece); last {
		b.heard.fails(b.call.Failure())
		b.teller.passed(b.heard, b.call.Age())
		b.heard = nil
	}
}

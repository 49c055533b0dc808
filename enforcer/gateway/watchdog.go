package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
)

// How long a provider may be silent. Hidden reasoning is reserved by the clock, so a provider that hangs takes from
// a budget for as long as it is waited for.
const (
	maxCall            = 2 * time.Hour
	defaultFirstByte   = 15 * time.Minute // a response in one piece sends nothing while the model works
	headersWithin      = 2 * time.Minute  // of a stream
	abandonedSilence   = 30 * time.Second // once the client has left
	drainedSilence     = 2 * time.Minute  // the same, at a provider that bills what nobody reads
	silenceInError     = 3 * time.Second  // within the body of an error, for which a failover may be waiting
	maxFirstByteTimeMS = int64(maxCall / time.Millisecond)
)

func (p *Provider) firstByteTimeout() time.Duration {
	if p.FirstByteTimeoutMS == 0 {
		return defaultFirstByte
	}
	return time.Duration(p.FirstByteTimeoutMS) * time.Millisecond
}

// silenceAfterLeaving returns how long a call without a client waits for the provider's next byte, which may bring
// its usage; 0: the call ends with its client.
func (r route) silenceAfterLeaving(stream bool) time.Duration {
	switch {
	case r.external: // the proxy has disconnected from the provider
		return 0
	case r.Hangup() != OnHangupCancel:
		return drainedSilence
	case stream:
		return 0
	}
	return abandonedSilence
}

// expiry says why a watchdog has ended its request.
type expiry int

const (
	notExpired expiry = iota
	noFirstByte
	canceledByClient
	silentAfterLeaving
)

// errUnanswered ends a request like any cancellation, and tells its meter why.
var errUnanswered = fmt.Errorf("%w: %w", context.Canceled, meter.ErrUnanswered)

func (e expiry) cause() error {
	if e == noFirstByte || e == silentAfterLeaving {
		return errUnanswered
	}
	return context.Canceled
}

// watchdog is the transport of one attempt. It ends the request when the provider is silent for too long. It is
// safe for concurrent use.
//
// Invariant: the timer runs while pending is set, and pending is what its end means.
type watchdog struct {
	base         http.RoundTripper
	cancel       context.CancelCauseFunc
	afterLeaving time.Duration
	idle         atomic.Bool   // the response has begun and the client is there, so bytes need no attention
	reads        atomic.Int64  // that have had bytes of the response
	patience     time.Duration // for the first of them
	silence      *failover.Silence
	givenUp      func(waited time.Duration) // is told at once of a provider that seems to hang
	wasSilent    atomic.Bool                // the client has left after a long silence
	amongOthers  bool                       // the call has other providers, so an error that stalls is not waited for

	sending        func() // is called when the request first goes out; may be nil
	expectsHeaders bool   // a provider that sends none within headersWithin seems to hang
	mayLeave       bool   // the request then ends, because another provider can take the call

	mu        sync.Mutex
	timer     *time.Timer
	firstByte time.Time // its deadline
	pending   expiry
	expired   expiry
	left      bool
	stopped   bool
}

// newWatchdog returns the context of a request that outlives its client's, and the watchdog that ends it.
func newWatchdog(client context.Context, base http.RoundTripper, firstByte, afterLeaving time.Duration) (context.Context, *watchdog) {
	ctx, stop := context.WithTimeout(context.WithoutCancel(client), maxCall)
	ctx, end := context.WithCancelCause(ctx)
	cancel := func(cause error) { end(cause); stop() }
	w := &watchdog{base: base, cancel: cancel, afterLeaving: afterLeaving, patience: firstByte, firstByte: time.Now().Add(firstByte), pending: noFirstByte}
	ctx, w.silence = failover.MeasureSilence(ctx, time.Now())
	w.timer = time.AfterFunc(firstByte, w.expire)
	return ctx, w
}

// RoundTrip implements http.RoundTripper.
func (w *watchdog) RoundTrip(r *http.Request) (*http.Response, error) {
	if sending := w.sending; sending != nil {
		w.sending = nil
		sending()
	}
	if w.expectsHeaders {
		defer time.AfterFunc(headersWithin, w.missHeaders).Stop()
	}
	resp, err := w.base.RoundTrip(r)
	if err == nil {
		resp.Body = &watchedResponse{resp.Body, w, w.amongOthers && resp.StatusCode >= http.StatusBadRequest}
	}
	return resp, err
}

func (w *watchdog) missHeaders() {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.stopped, w.left:
	case w.mayLeave:
		w.end(noFirstByte)
	default:
		w.givenUp(headersWithin)
	}
}

// hasLeftForSpare reports whether it has ended a silent request in place of a pinged client's timeout.
func (w *watchdog) hasLeftForSpare() bool { return w.mayLeave && w.expiry() == noFirstByte }

// deadAfter returns the provider's silence after which its client gets no more pings.
func (w *watchdog) deadAfter() time.Duration { return max(defaultFirstByte, w.patience) }

type watchedResponse struct {
	io.ReadCloser
	watchdog     *watchdog
	mustNotStall bool
}

func (b *watchedResponse) Read(p []byte) (int, error) {
	if b.mustNotStall {
		defer time.AfterFunc(silenceInError, b.watchdog.stop).Stop()
	}
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		b.watchdog.reads.Add(1)
	}
	if n > 0 && !b.watchdog.idle.Load() {
		b.watchdog.received()
	}
	return n, err
}

func (w *watchdog) received() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left && !w.stopped {
		w.pending = silentAfterLeaving
		w.timer.Reset(w.afterLeaving)
		return
	}
	w.pending = notExpired
	w.timer.Stop()
	w.idle.Store(true)
}

// clientLeft may be called more than once.
func (w *watchdog) clientLeft() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left || w.stopped {
		return
	}
	w.left = true
	w.idle.Store(false)
	if waited := w.silence.Length(time.Now()); waited >= meter.HangsAfter { // the retry may come before this attempt ends
		w.wasSilent.Store(true)
		w.givenUp(waited)
	}
	switch {
	case w.afterLeaving == 0:
		w.end(canceledByClient)
	case w.pending != noFirstByte || time.Until(w.firstByte) > w.afterLeaving:
		w.pending = silentAfterLeaving
		w.timer.Reset(w.afterLeaving)
	}
}

func (w *watchdog) expire() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending != notExpired {
		w.end(w.pending)
	}
}

// stop ends the request.
func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.end(notExpired)
}

// end keeps the first reason. The caller holds mu.
func (w *watchdog) end(why expiry) {
	if !w.stopped {
		w.stopped, w.expired, w.pending = true, why, notExpired
		w.timer.Stop()
		w.cancel(why.cause())
	}
}

func (w *watchdog) expiry() expiry {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.expired
}

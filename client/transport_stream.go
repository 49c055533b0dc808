package client

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/sequence"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

const streamRead = 16 << 10 // bytes read at once

// streamBuffer is what a stream borrows while it has bytes to pass on.
type streamBuffer struct {
	in  [streamRead]byte
	out [streamRead + 4<<10]byte // also for an event that had begun
}

var streamBuffers = sync.Pool{New: func() any { return new(streamBuffer) }}

// governedStream is the body of a streamed answer. It passes events on as they come. It records the
// call when the stream ends or the reader closes it.
type governedStream struct {
	g      *Governed
	from   io.ReadCloser
	stream *provider.Stream
	ready  []byte        // bytes that the reader can have
	lent   *streamBuffer // the memory of ready; nil while the stream waits
	last   []byte        // the error that ends the stream; Google's JavaScript SDK sees it only in a piece of its own
	err    error
	closed atomic.Bool
	ending func() meter.Ending // of a stream that has broken off

	silence *failover.Silence
	numbers sequence.Counter

	withholding bool              // see transport_stream_failover.go
	pending     <-chan readResult // a read that withhold has left under way
}

func newGovernedStream(ctx context.Context, g *Governed, stream *provider.Stream, from io.ReadCloser) *governedStream {
	s := &governedStream{g: g, from: from, stream: stream, silence: failover.SilenceOf(ctx)}
	s.ending = func() meter.Ending { return brokenOff(ctx, meter.ProviderFailed) }
	g.lock()
	defer g.unlock()
	g.answer = &s.stream.Answer
	return s
}

// Read implements io.Reader. It returns as many whole events as fit into p. With an empty p it waits for the
// next event, and holds no buffer meanwhile.
func (s *governedStream) Read(p []byte) (int, error) {
	for len(s.ready) == 0 {
		if s.last != nil {
			s.ready, s.last = s.numbers.Number(s.last), nil
			break
		}
		if s.returnBuffer(); s.err != nil {
			return 0, s.err
		}
		s.fill(s.receive(p))
	}
	n := copy(p, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

// receive reads the provider's next bytes, into p unless that is small.
func (s *governedStream) receive(p []byte) (more []byte, err error) {
	const least = 2 << 10
	s.g.awaited.Store(true)
	defer s.g.awaited.Store(false)
	if s.pending != nil {
		r := <-s.pending
		s.pending = nil
		return r.bytes, r.err
	}
	if len(p) == 0 {
		if _, err := s.from.Read(nil); err != nil {
			return nil, err
		}
	}
	if len(p) < least {
		p = s.buffer().in[:]
	}
	n, err := s.from.Read(p[:min(len(p), streamRead)])
	return p[:n], err
}

func (s *governedStream) buffer() *streamBuffer {
	if s.lent == nil {
		s.lent = streamBuffers.Get().(*streamBuffer)
	}
	return s.lent
}

func (s *governedStream) returnBuffer() {
	if s.lent != nil {
		streamBuffers.Put(s.lent)
	}
	s.lent, s.ready = nil, nil
}

// fill splits more of the answer into events. err is that of reading it.
func (s *governedStream) fill(more []byte, err error) {
	g := s.g
	g.lock()
	defer g.unlock()
	if g.answer == nil || s.closed.Load() {
		s.err = io.ErrClosedPipe // it was closed meanwhile
		return
	}
	if len(more) > 0 {
		g.meter.Received()
	}
	var malformed error
	s.ready, malformed = s.stream.Feed(s.buffer().out[:0], more)
	if !g.meter.Begun() && len(s.ready) > 0 {
		g.meter.Begin(time.Now())
		g.learnServed(g.answer) // the calls that start while this one runs are checked against its model
	}
	if len(more) > 0 && s.hasOutput() {
		s.silence.End(time.Now())
	}
	if s.brokeAfterOpening(err) {
		err = io.EOF
	}
	if err == nil && malformed == nil {
		err = s.coverEvent()
	}
	switch {
	case malformed != nil:
	case err == nil:
		malformed = s.observe()
	case err == io.EOF && (g.stopped == nil || g.backlog.reading):
		s.ready, malformed = s.stream.Finish(s.ready)
	}
	if g.request.HideCost {
		s.ready = provider.EventsWithoutCost(s.ready)
	}
	s.numbers.Observe(s.ready)
	awaitsUsage := g.stopped != nil && g.request.Endpoint.ReportsAfterCancel()
	if awaitsUsage {
		g.fail(stopCause(g.stopped))
	}
	switch {
	case (g.backlog.reading || awaitsUsage) && err == nil && malformed == nil:
	case g.stopped != nil && s.stream.Ended && !s.stream.Failed && err != nil: // the stop came too late to cut anything off
		err = io.EOF
	case g.stopped != nil && !s.stream.Ended:
		g.fail(stopCause(g.stopped))
		s.last, err = s.refusal(), io.EOF
	case malformed != nil:
		g.fail(FailureProvider)
		s.last, err = provider.ErrorEvent(g.request, provider.BadProvider, "The response ends here: "+malformed.Error()+"."), io.EOF
		err = s.failEarly(vendorerror.Reading{Cause: vendorerror.ServerError}, err)
	case s.stream.Failed:
		if g.Failure() == "" {
			err = s.failEarly(g.failInResponse(s.ready), err)
		}
	case errors.Is(err, bodies.ErrFull):
		g.fail(string(CodeUnavailable))
		s.last, err = provider.ErrorEvent(g.request, provider.NoDecision, "The response ends here: "+err.Error()+"."), io.EOF
	case err != nil && err != io.EOF && !s.stream.Ended:
		g.fail(breakCause(err))
		s.last = s.breakEvent(err)
	}
	if s.err = err; err != nil {
		ending := s.ending() // before Close ends the context
		s.from.Close()
		g.finish(ending)
	}
}

// observe has the call observed, and takes in what has come while that waited for the cluster.
func (s *governedStream) observe() (malformed error) {
	b := &s.g.backlog
	b.from, b.memory = s.from, s.g.memory
	s.g.observe()
	if b.from = nil; b.spool != nil {
		s.ready, malformed = s.stream.Feed(s.ready, b.spool.take())
		s.pending, b.spool = b.spool.last, nil
	}
	return malformed
}

// coverEvent counts the memory of the event that is incomplete, and of those that the reader has yet to take.
func (s *governedStream) coverEvent() error {
	if s.stream.Held() > bodies.MaxEvent {
		return bodies.ErrLongEvent
	}
	return s.g.memory.Resize(int64(2*s.stream.Held() + len(s.ready))) // its buffer grows by doubling
}

// breakEvent returns the error that a client gets before its stream breaks off as the provider's has, or nil. A translation
// or a WebSocket words its own, and a stream without events has failed as a whole.
func (s *governedStream) breakEvent(why error) []byte {
	r := s.g.request
	if !r.Endpoint.HasPlainEvents() || r.Translated || !s.g.meter.Begun() || s.ending() != meter.ProviderFailed {
		return nil
	}
	if why == bodies.ErrLongEvent {
		return provider.ErrorEvent(r, provider.BadProvider, "The response ends here: "+why.Error()+".")
	}
	return provider.ErrorEvent(r, provider.BadProvider, "The provider's response broke off. Retry the request.")
}

// refusal returns the provider's own form of an error, which says why the stream was stopped.
func (s *governedStream) refusal() []byte {
	kind, message := provider.NoDecision, "Bursar could not decide in time whether this response may continue. Retry the request."
	if denied, ok := errors.AsType[*DeniedError](s.g.stopped); ok {
		kind, message = kindOf(denied.Decision.Code), "The response ends here. "+RefusalMessage(denied.Decision)
	}
	if errors.Is(s.g.stopped, errInterrupted) {
		message = interruptedMessage
	}
	return provider.ErrorEvent(s.g.request, kind, message)
}

// Close implements io.Closer. It ends the call at the provider, and charges what the provider has
// made until now.
func (s *governedStream) Close() error {
	s.closed.Store(true)
	ending := s.ending()
	if ending != meter.Unanswered {
		ending = meter.ClientLeft
	}
	err := s.from.Close()
	s.g.lock()
	defer s.g.unlock()
	if s.g.answer != nil && !s.stream.Ended {
		s.g.fail(FailureCanceled)
	}
	s.g.finish(ending)
	return err
}

package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// A provider may respond with 200 and then fail before any output. That costs nothing, so another provider can
// take the call, if the client has seen nothing yet. So the start of a stream is withheld until its first output.
const (
	maxWithheld      = 256 << 10 // bytes; the Responses API repeats the request's tools
	withheldReadSize = 4 << 10
)

// RequestWasRejected reports whether the error of a call whose Failure is FailureProvider blames the request, and
// not the provider. It is safe for concurrent use. It is for the gateway alone.
func (g *Governed) RequestWasRejected() bool { return g.rejected.Load() }

// failInResponse notes and reads an error within a response with success.
func (g *Governed) failInResponse(response []byte) vendorerror.Reading {
	reading := vendorerror.ReadLate(response)
	g.rejected.Store(!reading.BlamesProvider())
	g.fail(FailureProvider)
	return reading
}

// withholds reports whether the sender of a request has a use for a failover.EarlyError.
func (g *Governed) withholds(ctx context.Context) bool { return g.spare || failover.Withheld(ctx) > 0 }

func earlyError(r vendorerror.Reading) error {
	return &nothingDoneError{&failover.EarlyError{Reading: r}}
}

// failEarly returns the error with which a failed stream ends: an early one if another attempt can follow.
func (s *governedStream) failEarly(r vendorerror.Reading, otherwise error) error {
	if !s.withholding || s.g.stopped != nil || !s.stream.Unbilled() {
		return otherwise
	}
	s.g.stopUnbilled() // so nothing is settled or released
	return earlyError(r)
}

// hasOutput reports whether the stream has had more than an opening, so that a failure would now be charged.
func (s *governedStream) hasOutput() bool {
	if s.stream.Made() > 0 {
		return true
	}
	failed := s.stream.Answer
	failed.Failed = true
	return !failed.Unbilled()
}

// brokeAfterOpening reports whether the provider has broken its connection after an opening. That counts as if it had closed
// the stream, unless it bills a response that nobody reads.
func (s *governedStream) brokeAfterOpening(err error) bool {
	isBroken := err != nil && s.g.stopped == nil && s.ending() == meter.ProviderFailed
	return isBroken && s.g.meter.Begun() && !s.g.meter.Unstoppable() && !s.hasOutput()
}

// readResult is what one read of a provider's stream has returned.
type readResult struct {
	bytes []byte
	err   error
}

// withhold reads the stream until its first output, and leaves all that it has read for the reader. It returns
// an early error if the provider has failed by then.
func (s *governedStream) withhold(ctx context.Context, resp *http.Response) error {
	var events []byte
	var timeout <-chan time.Time
	buffer := make([]byte, withheldReadSize)
	for s.withholding = true; s.withholding; {
		if s.pending == nil {
			s.pending = readInBackground(s.from, buffer)
		}
		select {
		case r := <-s.pending:
			s.pending = nil
			s.fill(r.bytes, r.err)
			if events = append(events, s.ready...); timeout == nil && len(events) > 0 {
				timeout = time.After(max(failover.Usually, failover.Withheld(ctx)))
			}
			s.withholding = s.err == nil && len(events) < maxWithheld && !s.hasOutput() && !s.stream.Failed
		case <-timeout:
			s.withholding = false
		}
	}
	s.returnBuffer()
	if !errors.Is(s.err, ErrNothingDone) {
		s.ready = events
		return nil
	}
	if s.last != nil {
		events = append(events, s.numbers.Number(s.last)...)
	}
	resp.Body = io.NopCloser(bytes.NewReader(events)) // to close s would end the call's next attempt
	return s.err
}

func readInBackground(from io.Reader, into []byte) <-chan readResult {
	done := make(chan readResult, 1)
	go func() {
		n, err := from.Read(into)
		done <- readResult{into[:n], err}
	}()
	return done
}

package client

import (
	"context"
	"errors"
	"net"
)

// Why a call has failed, besides the Code of a refusal.
const (
	FailureCanceled    = "canceled"             // the caller disconnected before the end
	FailureInterrupted = "interrupted"          // the gateway or program stopped
	FailureTimeout     = "timeout"              // the provider took too long
	FailureConnection  = "provider_unavailable" // there was no connection, or it broke
	FailureProvider    = "provider_error"       // a response that began well ended in an error
)

// Failure returns why a call that was sent got no whole response: the Code of a refusal, or one of the
// Failure constants. It is empty while the call runs, and for a whole response of any status. It is safe for concurrent use.
func (g *Governed) Failure() string {
	if why := g.failure.Load(); why != nil {
		return *why
	}
	return ""
}

// Trace returns the headers traceparent and tracestate of the request. Call it after Send.
func (g *Governed) Trace() (parent, state string) { return g.traceParent, g.traceState }

// fail keeps the first cause: later ones follow from it.
func (g *Governed) fail(why string) { g.failure.CompareAndSwap(nil, &why) }

// stopCause names why Bursar has stopped a call.
func stopCause(stopped error) string {
	if denied, ok := errors.AsType[*DeniedError](stopped); ok {
		return string(denied.Decision.Code)
	}
	if errors.Is(stopped, errInterrupted) {
		return FailureInterrupted
	}
	return string(CodeUnavailable)
}

// breakCause names an error of sending a request or reading its response.
func breakCause(err error) string {
	slow, ok := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, ErrStopped):
		return stopCause(err)
	case errors.Is(err, context.Canceled):
		return FailureCanceled
	case ok && slow.Timeout():
		return FailureTimeout
	}
	return FailureConnection
}

package extproc

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
)

// The hazard: when the upstream's connection breaks or stays silent, Envoy makes an error response of its own. That looks
// like a provider's error, which costs nothing, but the provider may have read the request and be billing it.

// headerUpstreamTime is what Envoy's router adds to each response of an upstream. A provider may run an Envoy of its own, whose
// errors have the same words.
const headerUpstreamTime = "X-Envoy-Upstream-Service-Time"

// unsentReasons are the reasons of a reset at which the upstream has not read the request.
var unsentReasons = []string{"connection failure", "connection timeout", "overflow", "refused stream reset"}

// Lost returns an error if the response to Forward is Envoy's own, for a request that the upstream may have read.
func (s *Stream) Lost() error {
	if s.failure == nil || s.failure.Header.Get(headerUpstreamTime) != "" {
		return nil
	}
	switch body := s.failureBody; {
	case bytes.HasPrefix(body, []byte("upstream connect error or disconnect/reset before headers")):
		_, reason, _ := bytes.Cut(body, []byte("reset reason: "))
		reason, _, _ = bytes.Cut(reason, []byte(",")) // the transport's own reason follows
		if slices.ContainsFunc(unsentReasons, func(unsent string) bool { return bytes.Contains(reason, []byte(unsent)) }) {
			return nil
		}
		return fmt.Errorf("the connection from Envoy has broken: %w", io.ErrUnexpectedEOF)
	case string(body) == "upstream request timeout", string(body) == "stream timeout":
		return fmt.Errorf("the provider has not responded to Envoy: %w", context.DeadlineExceeded)
	}
	return nil
}

package extproc

import (
	"errors"
	"net/http"
)

// writer is the response that the client gets. A success is the upstream's response, changed. Anything else replaces it.
type writer struct {
	header  http.Header
	status  int
	passes  bool   // it is the upstream's
	refusal []byte // the body of one that is not
	err     error
}

// Header implements http.ResponseWriter.
func (s *Stream) Header() http.Header { return s.header }

// WriteHeader implements http.ResponseWriter.
func (s *Stream) WriteHeader(status int) {
	if s.status != 0 {
		return
	}
	s.header.Del("Content-Length") // Envoy frames the body
	s.header.Del("Connection")
	if s.status, s.passes = status, status/100 == 2 && s.response.header != nil; s.passes {
		s.err = s.send(headersAnswer(responseHeaders, s.response.header, s.header))
	}
}

// Write implements http.ResponseWriter. A success reaches the client at once.
func (s *Stream) Write(p []byte) (int, error) {
	switch s.WriteHeader(http.StatusOK); {
	case s.err != nil:
	case !s.passes:
		s.refusal = append(s.refusal, p[:min(len(p), maxRefusal-len(s.refusal))]...)
	case s.response.hasBody:
		s.err = s.send(pieces(responseBody, p, false)...)
	}
	return len(p), s.err
}

// Flush implements http.Flusher.
func (s *Stream) Flush() {}

// finish sends the end of the response.
func (s *Stream) finish() error {
	_, hasTrailers := s.response.end()
	switch {
	case s.status == 0:
		return errors.New("the request has not been answered")
	case s.err != nil:
		return s.err
	case !s.passes:
		return s.send(immediateAnswer(s.status, s.header, s.refusal))
	case hasTrailers:
		return s.send(trailersAnswer(responseTrailers))
	case s.response.hasBody:
		return s.send(bodyAnswer(responseBody, nil, true))
	}
	return nil
}

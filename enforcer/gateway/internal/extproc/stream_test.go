package extproc

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

var duplex = nested(slices.Concat(varint(1, fullDuplexStreamed), varint(2, fullDuplexStreamed)), fieldConfig)

func ending(last bool, number protowire.Number) []byte {
	if last {
		return varint(number, 1)
	}
	return nil
}

func headers(p part, last bool, pairs ...string) []byte {
	var all []byte
	for pair := range slices.Chunk(pairs, 2) {
		all = append(all, nested(slices.Concat(nested([]byte(pair[0]), 1), nested([]byte(pair[1]), 3)), 1)...)
	}
	return nested(slices.Concat(nested(all, 1), ending(last, 3)), protowire.Number(p))
}

func piece(p part, text string, last bool) []byte {
	return nested(slices.Concat(nested([]byte(text), 1), ending(last, 2)), protowire.Number(p))
}

var post = slices.Concat(headers(requestHeaders, false, ":method", "POST", ":path", "/v1/x?a=1", "x-key", "secret"), duplex)

// exchange gives a handler a stream with these messages, which stays open. It returns gRPC's status and the answers.
func exchange(t *testing.T, handle func(*Stream) error, messages ...[]byte) (status string, answers [][]byte) {
	from, to := io.Pipe()
	defer from.Close()
	go func() {
		for _, m := range messages {
			to.Write(framed(m))
		}
	}()
	w := httptest.NewRecorder()
	s := Open(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path, from))
	s.End(handle(s))
	for rest := w.Body.Bytes(); len(rest) > 0; {
		size := frameHeader + int(rest[2])<<16 + int(rest[3])<<8 + int(rest[4])
		answers, rest = append(answers, rest[frameHeader:size]), rest[size:]
	}
	return w.Result().Trailer.Get("Grpc-Status"), answers
}

// echo passes a request and its response on.
func echo(s *Stream) error {
	r, err := s.Request()
	if err != nil {
		return err
	}
	resp := s.Response
	if r != nil {
		content, err := io.ReadAll(r.Body)
		if err != nil {
			return err
		}
		forwarded, err := s.Forward(r.Context(), http.Header{}, "/v1/x", content)
		if err != nil {
			return err
		}
		resp = func(context.Context) *http.Response { return forwarded }
	}
	upstream := resp(context.Background())
	s.WriteHeader(upstream.StatusCode)
	_, err = io.Copy(s, upstream.Body)
	return err
}

func TestOnlyAnAnsweredStreamEndsWithOK(t *testing.T) {
	whole := [][]byte{post, piece(requestBody, "{}", true), headers(responseHeaders, false, ":status", "200"), piece(responseBody, "yes", true)}
	for name, c := range map[string]struct {
		handle   func(*Stream) error
		messages [][]byte
		ok       bool
	}{
		"passed":        {echo, whole, true},
		"refused":       {func(s *Stream) error { s.Request(); s.WriteHeader(429); return nil }, whole, true},
		"Envoy's own":   {echo, [][]byte{slices.Concat(headers(responseHeaders, true, ":status", "400"), duplex)}, true},
		"unanswered":    {func(s *Stream) error { _, err := s.Request(); return err }, whole, false},
		"unread":        {func(*Stream) error { return nil }, whole, false},
		"broken off":    {func(s *Stream) error { return errors.Join(echo(s), io.ErrUnexpectedEOF) }, whole, false},
		"another mode":  {echo, [][]byte{headers(requestHeaders, false, ":method", "POST")}, false},
		"only observed": {echo, [][]byte{slices.Concat(post, varint(fieldObservability, 1))}, false},
		"no headers":    {echo, [][]byte{slices.Concat(piece(requestBody, "{}", true), duplex)}, false},
		"malformed":     {echo, [][]byte{post, {0xff}}, false},
		"skipped":       {echo, [][]byte{post, piece(requestBody, "{}", true), piece(responseBody, "yes", true)}, false},
	} {
		if status, _ := exchange(t, c.handle, c.messages...); status == "" || (status == "0") != c.ok {
			t.Errorf("%s: the status is %q", name, status)
		}
	}
}

func TestBodiesEndOnceAndGoInPieces(t *testing.T) {
	large := strings.Repeat("x", 2*maxPiece+1)
	status, got := exchange(t, echo, post, piece(requestBody, large, true), piece(requestBody, "", true),
		headers(responseHeaders, false, ":status", "200"), piece(responseBody, "yes", false), nested(nil, protowire.Number(responseTrailers)))
	want := [][]byte{
		nested(mutation(http.Header{"X-Key": {"secret"}}, http.Header{":path": {"/v1/x"}}), 1, 1, 2),
		bodyAnswer(requestBody, []byte(large[:maxPiece]), false), bodyAnswer(requestBody, []byte(large[:maxPiece]), false), bodyAnswer(requestBody, []byte("x"), true),
		nested(nil, 2, 1, 2), bodyAnswer(responseBody, []byte("yes"), false), nested(nil, 6),
	}
	if status != "0" || !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("status %s, answers %.60q", status, got)
	}
}

func FuzzReadMessage(f *testing.F) {
	f.Add(framed(post))
	f.Add(framed(piece(responseBody, "data: {}\n\n", true)))
	f.Add([]byte{0, 0, 0xff, 0, 0, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := readMessage(bytes.NewReader(b)); err == nil && (m.part < requestHeaders || m.part > responseTrailers || len(m.body) > len(b)) {
			t.Errorf("%+v", m)
		}
	})
}

func TestOnlyEnvoysOwnErrorAfterSendingIsALostRequest(t *testing.T) {
	const reset = "upstream connect error or disconnect/reset before headers. "
	for body, lost := range map[string]bool{
		reset + "reset reason: connection termination":                                                     true,
		reset + "retried and the latest reset reason: remote reset":                                        true,
		reset + "reset reason: protocol error":                                                             true,
		reset + "reset reason: overflow":                                                                   false,
		reset + "reset reason: connection timeout":                                                         false,
		reset + "reset reason: remote refused stream reset":                                                false,
		reset + "reset reason: remote connection failure, transport failure reason: delayed connect error": false,
		"upstream request timeout":                                                                         true,
		"no healthy upstream":                                                                              false,
	} {
		own := &Stream{failure: &http.Response{}, failureBody: []byte(body)}
		providers := &Stream{failure: &http.Response{Header: http.Header{headerUpstreamTime: {"3"}}}, failureBody: []byte(body)}
		if (own.Lost() != nil) != lost || providers.Lost() != nil {
			t.Errorf("%s: %v from Envoy, and %v from the provider", body, own.Lost(), providers.Lost())
		}
	}
}

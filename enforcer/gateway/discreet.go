package gateway

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
)

// The hazard: a provider's error goes to the caller, and some quote the request's credential. AWS does when
// it refuses a signature, and Google when a key is suspended.

const (
	minSecret    = 8        // bytes; anything shorter is a placeholder, and would match ordinary text
	maxErrorHead = 64 << 10 // bytes of an error that are searched
)

var secretHeaders = []string{"Authorization", "Api-Key", "X-Api-Key", "X-Goog-Api-Key", credential.SessionHeader}

func secretsIn(sent http.Header) (secrets []string) {
	for _, name := range secretHeaders {
		if secret := strings.TrimPrefix(sent.Get(name), "Bearer "); len(secret) >= minSecret {
			secrets = append(secrets, secret)
		}
	}
	return secrets
}

// discreet takes a request's credentials out of an error response.
type discreet struct{ over http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (d discreet) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := d.over.RoundTrip(r)
	if err == nil && resp.StatusCode >= http.StatusBadRequest {
		resp.Body = &discreetBody{ReadCloser: resp.Body, sent: r.Header}
		resp.Header.Del("Content-Length")
		dropEchoes(resp.Header, secretsIn(r.Header))
	}
	return resp, err
}

// dropEchoes removes the headers that repeat a secret.
func dropEchoes(h http.Header, secrets []string) {
	for _, secret := range secrets {
		maps.DeleteFunc(h, func(_ string, values []string) bool { return strings.Contains(strings.Join(values, ""), secret) })
	}
}

// discreetBody reads nothing before it is asked to, so that a failover does not wait for it.
type discreetBody struct {
	io.ReadCloser
	sent http.Header
	from io.Reader
}

func (b *discreetBody) Read(p []byte) (int, error) {
	if b.from == nil {
		var rest io.Reader = b.ReadCloser
		head, err := io.ReadAll(io.LimitReader(rest, maxErrorHead))
		if err != nil {
			rest = failingReader{err}
		}
		for _, secret := range secretsIn(b.sent) {
			head = bytes.ReplaceAll(head, []byte(secret), []byte("…"))
		}
		b.from = io.MultiReader(bytes.NewReader(head), rest)
	}
	return b.from.Read(p)
}

// hideInFailure takes a request's credentials out of an error that comes with the status of success, whole or in the
// middle of a stream. Other output is left alone: a local server's key may be an ordinary word.
func hideInFailure(resp *http.Response, call *client.Governed) {
	if resp.StatusCode/100 != 2 || resp.Request == nil {
		return
	}
	if whole, ok := resp.Body.(interface{ Bytes() []byte }); ok {
		if hasFailed(call, whole.Bytes()) {
			overwrite(whole.Bytes(), secretsIn(resp.Request.Header))
		}
	} else if secrets := secretsIn(resp.Request.Header); secrets != nil {
		resp.Body = &discreetStream{ReadCloser: resp.Body, call: call, secrets: secrets}
	}
}

// hasFailed reports whether a part of a response may have an error. Metering notes those that it understands before it
// returns their events. Others, such as Google's outside any event, show by their name.
func hasFailed(call *client.Governed, part []byte) bool {
	if call.Failure() != "" {
		return true
	}
	for {
		before, after, found := bytes.Cut(part, []byte("error"))
		if !found {
			return false
		}
		value, isName := bytes.CutPrefix(after, []byte(`":`))
		if isName && !bytes.HasPrefix(bytes.TrimSpace(value), []byte("null")) || bytes.HasSuffix(before, []byte("event: ")) {
			return true
		}
		part = after
	}
}

// discreetStream reads a metered stream, which returns whole events as far as they fit.
type discreetStream struct {
	io.ReadCloser
	call    *client.Governed
	secrets []string
	ready   []byte
	err     error
}

func (s *discreetStream) Read(p []byte) (n int, err error) {
	if len(s.ready) == 0 {
		if s.err != nil {
			return 0, s.err
		}
		if n, err = s.ReadCloser.Read(p); n == 0 || !hasFailed(s.call, p[:n]) {
			return n, err
		}
		s.ready = slices.Clone(p[:n])
		for n == len(p) && err == nil && len(s.ready) < maxErrorHead { // the rest of the event
			n, err = s.ReadCloser.Read(p)
			s.ready = append(s.ready, p[:n]...)
		}
		s.err = err
		overwrite(s.ready, s.secrets)
	}
	n = copy(p, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

// overwrite puts stars in the place of secrets. If events are AWS's frames, it renews their checksums.
func overwrite(events []byte, secrets []string) {
	for _, secret := range secrets {
		copy(events, bytes.ReplaceAll(events, []byte(secret), bytes.Repeat([]byte("*"), len(secret))))
	}
	const minFrame = 16
	for len(events) >= minFrame && crc32.ChecksumIEEE(events[:8]) == binary.BigEndian.Uint32(events[8:]) {
		size := int(binary.BigEndian.Uint32(events))
		if size < minFrame || size > len(events) {
			return
		}
		binary.BigEndian.PutUint32(events[size-4:], crc32.ChecksumIEEE(events[:size-4]))
		events = events[size:]
	}
}

// withoutSecrets returns the reason of a WebSocket's close without secrets. A reason has at most 123 bytes, so it may have
// only the start of one.
func withoutSecrets(reason string, secrets []string) string {
	for _, secret := range secrets {
		for n := min(len(secret), len(reason)); n >= minSecret; n-- {
			reason = strings.ReplaceAll(reason, secret[:n], "***")
		}
	}
	return reason
}

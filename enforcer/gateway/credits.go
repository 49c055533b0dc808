package gateway

import (
	"bufio"
	"bytes"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: a key that pays in credits is in the hands of a vendor's customer. Providers' responses and the gateway's
// own errors would tell them what the vendor pays, and to whom.

// paysInCredits reports whether a decision is about such a caller. Without a decision, the caller may be one.
func paysInCredits(d *client.CheckResponse) bool { return d == nil || len(d.Derived) > 0 }

// worded returns a message about the route's provider as the caller of a decision may read it.
func (r route) worded(message string, d *client.CheckResponse) string {
	if !paysInCredits(d) {
		return message
	}
	return strings.ReplaceAll(message, "provider "+r.ID, "provider")
}

// dropCostHeaders removes the headers in which a proxy states costs, such as LiteLLM's X-Litellm-Response-Cost and
// X-Litellm-Key-Spend.
func dropCostHeaders(h http.Header) {
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		return strings.Contains(name, "-Cost") || strings.Contains(name, "-Spend")
	})
}

// hideStoredCost takes the cost out of a provider's copy of a response. One that is no stream has been read whole.
func hideStoredCost(resp *http.Response) {
	dropCostHeaders(resp.Header)
	if isEventStream(resp) {
		resp.Body = &eventsWithoutCost{ReadCloser: resp.Body, lines: bufio.NewReader(resp.Body)}
		resp.ContentLength = -1
		return
	}
	body := provider.WithoutCost(peek(resp))
	resp.Body.Close()
	resp.Body = wholeBody{bytes.NewBuffer(body)}
	resp.ContentLength = int64(len(body))
}

// maxStoredLine bounds a line of a stored response's stream, in bytes.
const maxStoredLine = maxPeek

// eventsWithoutCost reads server-sent events line by line.
type eventsWithoutCost struct {
	io.ReadCloser
	lines *bufio.Reader
	ready []byte
	err   error
}

func (s *eventsWithoutCost) Read(p []byte) (int, error) {
	if len(s.ready) == 0 && s.err == nil {
		var line []byte
		line, s.err = s.readLine()
		s.ready = provider.EventsWithoutCost(line)
	}
	if len(s.ready) == 0 {
		return 0, s.err
	}
	n := copy(p, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

func (s *eventsWithoutCost) readLine() (line []byte, err error) {
	for len(line) <= maxStoredLine {
		part, err := s.lines.ReadSlice('\n')
		line = append(line, part...)
		if err != bufio.ErrBufferFull {
			return line, err
		}
	}
	return nil, errLargeResponse
}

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
func paysInCredits(d *client.CheckResponse) bool { return d == nil || d.PaysInCredits() }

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
		hideInLines(resp, provider.EventsWithoutCost)
		return
	}
	body := provider.WithoutCost(peek(resp))
	resp.Body.Close()
	resp.Body = wholeBody{bytes.NewBuffer(body)}
	resp.ContentLength = int64(len(body))
}

// readsBatchFile reports whether a call asks for the content of a file that a batch has made.
func (c *objectCall) readsBatchFile() bool {
	return c.object != nil && strings.HasPrefix(c.object.Model, tagFileOf) && strings.HasSuffix(c.path, "/content")
}

// hideBatchCosts takes the costs out of a batch's output file.
func (c *objectCall) hideBatchCosts(resp *http.Response) {
	if c.readsBatchFile() && paysInCredits(c.decision) {
		hideInLines(resp, provider.ResultWithoutCost)
	}
}

func hideInLines(resp *http.Response, hide func(line []byte) []byte) {
	resp.Body = &linesWithoutCost{ReadCloser: resp.Body, lines: bufio.NewReader(resp.Body), hide: hide}
	resp.ContentLength = -1
}

// maxStoredLine bounds a line of a stored stream or of a batch's output, in bytes.
const maxStoredLine = maxPeek

// linesWithoutCost reads a body line by line.
type linesWithoutCost struct {
	io.ReadCloser
	lines *bufio.Reader
	hide  func(line []byte) []byte
	ready []byte
	err   error
}

func (s *linesWithoutCost) Read(p []byte) (int, error) {
	if len(s.ready) == 0 && s.err == nil {
		var line []byte
		line, s.err = s.readLine()
		s.ready = s.hide(line)
	}
	if len(s.ready) == 0 {
		return 0, s.err
	}
	n := copy(p, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

func (s *linesWithoutCost) readLine() (line []byte, err error) {
	for len(line) <= maxStoredLine {
		part, err := s.lines.ReadSlice('\n')
		line = append(line, part...)
		if err != bufio.ErrBufferFull {
			return line, err
		}
	}
	return nil, errLargeResponse
}

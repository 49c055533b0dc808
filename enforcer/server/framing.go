package server

import (
	"bytes"

	"github.com/valyala/fasthttp"
)

// The hazard: if a proxy in front finds the end of a body elsewhere than this server does, the rest passes for a request
// that the proxy has never seen. So a body has a Content-Length, or one plain "Transfer-Encoding: chunked" (RFC 9112, 6).

// chunkedLength is fasthttp's ContentLength of a chunked body.
const chunkedLength = -1

// framing is how a request says where its body ends.
type framing int

const (
	framedByLength framing = iota // also without a body
	framedByChunks
	framedAmbiguously
)

var errAmbiguousLength = invalidFraming("Transfer-Encoding", "The header Transfer-Encoding must be chunked, and needs HTTP/1.1. Send either it or Content-Length, but not both.")

// framingOf reads the raw headers, because fasthttp drops "identity", and a Content-Length beside "chunked".
func framingOf(h *fasthttp.RequestHeader) framing {
	raw := h.RawHeaders()
	if !hasTransferEncoding(raw) {
		return framedByLength
	}
	if !h.IsHTTP11() {
		return framedAmbiguously
	}
	found := framedAmbiguously // by another coding, or a name that only begins like the header's
	for line := range bytes.Lines(raw) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		switch {
		case line[0] == ' ', line[0] == '\t', !bytes.HasSuffix(line, []byte("\r\n")): // proxies differ on where such a line ends
			return framedAmbiguously
		case bytes.EqualFold(name, []byte(fasthttp.HeaderContentLength)):
			return framedAmbiguously
		case bytes.EqualFold(name, transferEncoding) && bytes.EqualFold(bytes.Trim(value, " \t\r\n"), []byte("chunked")):
			found = framedByChunks // fasthttp has refused a second such header
		}
	}
	return found
}

var transferEncoding = []byte("transfer-encoding")

func hasTransferEncoding(raw []byte) bool {
	for len(raw) > 0 {
		line := raw
		if i := bytes.IndexByte(raw, '\n'); i >= 0 {
			line, raw = raw[:i], raw[i+1:]
		} else {
			raw = nil
		}
		if len(line) > len(transferEncoding) && line[0]|0x20 == 't' && bytes.EqualFold(line[:len(transferEncoding)], transferEncoding) {
			return true
		}
	}
	return false
}

// endChunked decides what becomes of a connection after the response to a chunked request.
func endChunked(ctx *fasthttp.RequestCtx) {
	if ctx.Response.StatusCode() == fasthttp.StatusBadRequest {
		ctx.SetConnectionClose() // the body may be invalid because its sender meant it to end elsewhere
	}
	if ctx.Request.Header.ConnectionClose() || ctx.Response.ConnectionClose() {
		leaveUnread(ctx)
	}
}

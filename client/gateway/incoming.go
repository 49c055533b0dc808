package gateway

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/provider"
)

// Headers in which a caller tells more about a call. They are not forwarded.
const (
	headerEntities = "Bursar-Entities" // agent-7,task-12: entities that are charged, too
	headerMember   = "Bursar-Member"
	headerMetadata = "Bursar-Metadata" // trace=…,run=…: metadata of the ledger line
)

// dialectOf returns the API that a request speaks.
func dialectOf(r *http.Request) provider.Dialect { return provider.DialectOf(r.URL.Path, r.Header.Get) }

// readRequest reads the request of a call. Its body takes room, which done gives back once the response has
// begun, and after an error. The error is a *provider.BodyError or errNoRoom.
func (g *Gateway) readRequest(w http.ResponseWriter, r *http.Request, e *provider.Endpoint) (request *provider.Request, done func(), err error) {
	body, taken, err := readBody(w, r, client.MaxBodyOf(e), &g.bodies)
	done = func() { g.bodies.give(taken) }
	if err == nil {
		g.mask(body)
		g.maskOwnKey(r, body)
		request, err = provider.ReadAs(e, r.Header.Get("Content-Type"), body)
	}
	if err == nil {
		err = request.ReadHeader(r.Header.Get, r.URL.RawQuery)
	}
	return request, done, err
}

func badBody(format string, a ...any) error {
	return &provider.BodyError{Message: fmt.Sprintf(format, a...)}
}

// readBody returns the body, decompressed, and how much room it has taken. Of one that is too large it returns what
// fits, with the error.
func readBody(w http.ResponseWriter, r *http.Request, limit int, room *room) (body []byte, taken int, err error) {
	var from io.Reader = http.MaxBytesReader(w, r.Body, int64(limit))
	var declared int64 // the length, unless the body is compressed
	switch encoding := strings.ToLower(r.Header.Get("Content-Encoding")); encoding {
	case "", "identity":
		declared = r.ContentLength
	case "gzip":
		from, err = gzip.NewReader(from)
	case "zstd":
		var z *zstd.Decoder
		if z, err = zstd.NewReader(from, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(uint64(limit)), zstd.WithDecoderMaxWindow(maxZstdWindow)); err == nil {
			defer z.Close()
			from = z
		}
	default:
		return nil, 0, badBody("Content-Encoding %q is not supported. Use gzip, zstd or no encoding.", encoding)
	}
	if err == nil {
		c := &counted{from: io.LimitReader(from, int64(limit)+1), room: room}
		body, err = c.readAll(declared)
		taken = c.taken
	}
	if errors.Is(err, errNoRoom) {
		return nil, taken, err
	}
	_, over := errors.AsType[*http.MaxBytesError](err)
	if over || len(body) > limit || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return body[:min(len(body), limit)], taken, &provider.BodyError{TooLarge: true, Message: fmt.Sprintf("The request is over %d MiB.", limit>>20)}
	}
	if err != nil {
		return nil, taken, badBody("The body cannot be read: %v.", err)
	}
	return body, taken, nil
}

const maxZstdWindow = 8 << 20 // bytes of memory that a body may ask for

// The ledger's bounds of metadata. They are checked before the call: a line that was refused
// afterwards would be money that nobody sees.
const (
	maxMetadataPairs = 28 // and four that the gateway adds
	maxMetadataBytes = 3 << 10
)

// metadata returns what the caller wants to have on the call's ledger line.
func metadata(r *http.Request) (map[string]string, error) {
	pairs := list(r.Header.Get(headerMetadata))
	if len(pairs) > maxMetadataPairs || len(r.Header.Get(headerMetadata)) > maxMetadataBytes {
		return nil, badBody("%s has more than %d pairs or %d bytes.", headerMetadata, maxMetadataPairs, maxMetadataBytes)
	}
	m := make(map[string]string, len(pairs))
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, badBody("%s: %q is not name=value.", headerMetadata, pair)
		}
		if name == "answer" || name == metadataThread { // it says who may read a stored response
			return nil, badBody("%s: the name %s is reserved. Choose another.", headerMetadata, name)
		}
		m[name] = value
	}
	return m, nil
}

// addressOf returns the caller's address.
func addressOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	return host
}

// list splits a header with commas; empty parts are left out.
func list(s string) (parts []string) {
	for part := range strings.SplitSeq(s, ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

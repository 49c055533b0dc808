package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/decompress"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/estimate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Headers in which a caller tells more about a call. They are not forwarded.
const (
	headerEntities = "Bursar-Entities" // agent-7,task-12: entities that are charged, too
	headerMember   = "Bursar-Member"
	headerMetadata = "Bursar-Metadata" // trace=…,run=…: metadata of the ledger line
)

// dialectOf returns the API that a request speaks.
func dialectOf(r *http.Request) provider.Dialect { return provider.DialectOf(r.URL.Path, r.Header.Get) }

const (
	// maxBodies bounds the memory that the bodies of all requests and responses take together, so that many large ones
	// cannot end the process. A memory limit lowers the bound, as far as minBodies.
	maxBodies = 512 << 20
	minBodies = 16 << 20
	// baseMemory is about what a gateway takes without bodies.
	baseMemory = 64 << 20
)

// bodyMemory returns the bytes for all bodies under Options.MemoryLimit. It leaves as much again for their garbage.
func bodyMemory(limit int64) int64 {
	if limit <= 0 {
		return maxBodies
	}
	return min(max((limit-baseMemory)/2, minBodies), maxBodies)
}

// receive reads the body of a call into its account's memory, unless it has been read before a wait. The error is a
// *provider.BodyError or bodies.ErrFull.
func (g *Gateway) receive(c *call, limit int) (err error) {
	if c.memory == nil {
		c.memory = g.bodies.Lease(c.who.Account, 0)
		c.memory.ReadInto(c.buffer)
		if c.sent, err = readBody(c.r, c.r.ContentLength, limit, c.memory); err != nil {
			return err
		}
		g.mask(c.sent)
		g.maskOwnKey(c.r, c.sent)
	}
	c.bodyBytes = int64(len(c.sent))
	return nil
}

// readRequest reads the request of a call. Errors: as receive.
func (g *Gateway) readRequest(c *call, e *provider.Endpoint) (*provider.Request, error) {
	if err := g.receive(c, client.MaxBodyOf(e)); err != nil {
		return nil, err
	}
	request, err := g.conversations.ReadAs(c.who.Account, e, c.r.Header.Get("Content-Type"), c.sent)
	if err != nil {
		return nil, err
	}
	return request, request.ReadHeader(c.r.Header.Get, c.r.URL.RawQuery)
}

func badBody(format string, a ...any) error {
	return &provider.BodyError{Message: fmt.Sprintf(format, a...)}
}

// readBody returns the body, decompressed. A body that declares more than the limit is refused unread. Of another
// that is too large it returns what fits, with the error.
func readBody(r *http.Request, declared int64, limit int, memory *bodies.Lease) ([]byte, error) {
	encoding := strings.ToLower(r.Header.Get("Content-Encoding"))
	decoder := decompress.Decoders[encoding]
	if decoder == nil && encoding != "" && encoding != "identity" {
		return nil, badBody("Content-Encoding %q is not supported. Use gzip, zstd or no encoding.", encoding)
	}
	body, err := memory.ReadAll(r.Body, declared, int64(limit))
	if err == nil && decoder != nil {
		body, err = decompress.Body(memory, decoder, body, int64(limit))
	}
	switch {
	case errors.Is(err, bodies.ErrTooLarge):
		return body, &provider.BodyError{TooLarge: true, Message: fmt.Sprintf("The request is over %d MiB. Send a smaller one.", limit>>20)}
	case err != nil && !errors.Is(err, bodies.ErrFull):
		return nil, badBody("The body cannot be read: %v.", err)
	}
	return body, err
}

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
		return nil, badBody("The header %s has more than %d pairs or %d bytes. Send fewer or shorter pairs.", headerMetadata, maxMetadataPairs, maxMetadataBytes)
	}
	m := make(map[string]string, len(pairs))
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, badBody("In the header %s, %q is not name=value. Send pairs such as feature=search.", headerMetadata, pair)
		}
		if name == "answer" || name == metadataThread { // who may read a stored response
			return nil, badBody("In the header %s, the name %s is reserved. Choose another.", headerMetadata, name)
		}
		m[name] = value
	}
	delete(m, metadataTransport)
	delete(m, estimate.Metadata)
	delete(m, client.MetadataOverrun) // only the gateway measures that
	return m, nil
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

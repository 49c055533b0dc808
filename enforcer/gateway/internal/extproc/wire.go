package extproc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	frameHeader = 5 // bytes: whether the message is compressed, and its length
	// maxMessage is above Envoy's largest header block, and the pieces of a body at its default buffer limit of 1 MiB.
	maxMessage = 16 << 20
	maxPiece   = 64 << 10 // of a body that is sent
)

// part is what a message is about: its field number in ProcessingRequest. ProcessingResponse has one less.
type part protowire.Number

const (
	requestHeaders part = iota + 2
	responseHeaders
	requestBody
	responseBody
	requestTrailers
	responseTrailers
)

// The other fields of ProcessingRequest and ProcessingResponse, and the values of their enums.
const (
	fieldAttributes    = 9
	fieldObservability = 10
	fieldConfig        = 11
	fieldImmediate     = 7

	fullDuplexStreamed = 4 // of BodySendMode
	overwriteOrAdd     = 2 // of HeaderAppendAction
)

var errMalformed = errors.New("a message is not a ProcessingRequest")

// message is a ProcessingRequest.
type message struct {
	part       part
	header     http.Header // with pseudo-headers such as :path
	body       []byte
	last       bool   // end_of_stream
	fullDuplex bool   // protocol_config has that mode in both directions
	observes   bool   // Envoy ignores all answers
	source     string // the attribute source.address
}

// readMessage reads the next message of a gRPC stream.
func readMessage(r io.Reader) (*message, error) {
	var head [frameHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if head[0] != 0 || size > maxMessage {
		return nil, fmt.Errorf("a message is compressed, or over %d MiB", maxMessage>>20)
	}
	b := make([]byte, 0, min(size, maxPiece)) // a declared size alone takes no memory
	for len(b) < int(size) {
		b = slices.Grow(b, min(len(b), int(size)-len(b)))
		n, err := io.ReadFull(r, b[len(b):min(cap(b), int(size))])
		if b = b[:len(b)+n]; err != nil {
			return nil, io.ErrUnexpectedEOF
		}
	}
	return parseMessage(b)
}

func parseMessage(b []byte) (*message, error) {
	var d decoder
	m := new(message)
	for number, value := range d.fields(b) {
		switch p := part(number); p {
		case requestHeaders, responseHeaders:
			m.part, m.header, m.last = p, d.header(d.field(value.bytes, 1).bytes), d.field(value.bytes, 3).number != 0
		case requestBody, responseBody:
			m.part, m.body, m.last = p, d.field(value.bytes, 1).bytes, d.field(value.bytes, 2).number != 0
		case requestTrailers, responseTrailers:
			m.part, m.last = p, true
		case fieldConfig:
			m.fullDuplex = d.field(value.bytes, 1).number == fullDuplexStreamed && d.field(value.bytes, 2).number == fullDuplexStreamed
		case fieldObservability:
			m.observes = value.number != 0
		case fieldAttributes: // an entry of a map, whose value is a Struct
			for _, entry := range d.fields(d.field(value.bytes, 2).bytes) {
				if string(d.field(entry.bytes, 1).bytes) == "source.address" {
					m.source = string(d.field(d.field(entry.bytes, 2).bytes, 3).bytes)
				}
			}
		}
	}
	if d.failed || m.part == 0 {
		return nil, errMalformed
	}
	return m, nil
}

// value is that of a field: a varint, or bytes.
type value struct {
	number uint64
	bytes  []byte
}

// decoder remembers whether anything was malformed.
type decoder struct{ failed bool }

func (d *decoder) fields(b []byte) func(yield func(protowire.Number, value) bool) {
	return func(yield func(protowire.Number, value) bool) {
		for len(b) > 0 {
			number, kind, n := protowire.ConsumeField(b)
			if n < 0 {
				d.failed = true
				return
			}
			_, _, tag := protowire.ConsumeTag(b)
			var v value
			switch kind {
			case protowire.VarintType:
				v.number, _ = protowire.ConsumeVarint(b[tag:])
			case protowire.BytesType:
				v.bytes, _ = protowire.ConsumeBytes(b[tag:])
			}
			if b = b[n:]; !yield(number, v) {
				return
			}
		}
	}
}

func (d *decoder) field(b []byte, want protowire.Number) (last value) {
	for number, v := range d.fields(b) {
		if number == want {
			last = v
		}
	}
	return last
}

// header reads a HeaderMap. A value is in raw_value, or in value before Envoy 1.27.
func (d *decoder) header(b []byte) http.Header {
	h := http.Header{}
	for _, entry := range d.fields(b) {
		h.Add(string(d.field(entry.bytes, 1).bytes), string(d.field(entry.bytes, 2).bytes)+string(d.field(entry.bytes, 3).bytes))
	}
	return h
}

// nested returns a field with bytes, inside the messages that the other numbers name, the outermost first.
func nested(content []byte, numbers ...protowire.Number) []byte {
	for _, number := range slices.Backward(numbers) {
		content = protowire.AppendBytes(protowire.AppendTag(make([]byte, 0, len(content)+8), number, protowire.BytesType), content)
	}
	return content
}

func varint(number protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), v)
}

// mutation returns the HeaderMutation that makes one header of another.
func mutation(from, to http.Header) (b []byte) {
	for _, name := range sorting.Keys(to) {
		if slices.Equal(from[name], to[name]) {
			continue
		}
		header := slices.Concat(nested([]byte(strings.ToLower(name)), 1), nested([]byte(strings.Join(to[name], ", ")), 3))
		b = append(b, nested(slices.Concat(nested(header, 1), varint(3, overwriteOrAdd)), 1)...)
	}
	for _, name := range sorting.Keys(from) {
		if _, kept := to[name]; !kept && !strings.HasPrefix(name, ":") {
			b = append(b, nested([]byte(strings.ToLower(name)), 2)...)
		}
	}
	return b
}

// answer returns the field of ProcessingResponse that answers a part.
func (p part) answer() protowire.Number { return protowire.Number(p - 1) }

func headersAnswer(p part, from, to http.Header) []byte {
	return nested(mutation(from, to), p.answer(), 1, 2)
}

// bodyAnswer returns a piece of a body, as response.body_mutation.streamed_response.
func bodyAnswer(p part, piece []byte, last bool) []byte {
	streamed := nested(piece, 1)
	if last {
		streamed = append(streamed, varint(2, 1)...)
	}
	return nested(streamed, p.answer(), 1, 3, 3)
}

func trailersAnswer(p part) []byte { return nested(nil, p.answer()) }

func immediateAnswer(status int, header http.Header, body []byte) []byte {
	return nested(slices.Concat(nested(varint(1, uint64(status)), 1), nested(mutation(nil, header), 2), nested(body, 3)), fieldImmediate)
}

func framed(message []byte) []byte {
	return append(binary.BigEndian.AppendUint32(make([]byte, 1, frameHeader+len(message)), uint32(len(message))), message...)
}

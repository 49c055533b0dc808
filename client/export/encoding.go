package export

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

const (
	typeJSON     = "application/json"
	typeProtobuf = "application/x-protobuf"
)

func (s *Sink) contentType() string {
	if s.Type == SinkOTLP && s.Encoding != EncodingJSON {
		return typeProtobuf
	}
	return typeJSON
}

// encode returns the body of a request.
func (s *Sink) encode(batch []*queued) ([]byte, error) {
	if s.Type != SinkOTLP {
		return json.Marshal(batch)
	}
	traces := spans(batch)
	if s.contentType() == typeProtobuf {
		return proto.Marshal(traces)
	}
	for _, span := range traces.ResourceSpans[0].ScopeSpans[0].Spans {
		span.TraceId = writtenAsHex(span.TraceId)
		span.SpanId = writtenAsHex(span.SpanId)
		span.ParentSpanId = writtenAsHex(span.ParentSpanId)
	}
	body, err := protojson.MarshalOptions{UseEnumNumbers: true}.Marshal(traces)
	if err != nil {
		return nil, err
	}
	return json.Marshal(json.RawMessage(body)) // without the spaces that protojson adds at random
}

// writtenAsHex returns the bytes whose base64 is an id's hex. OTLP's JSON has ids in hex, and protojson writes bytes as base64.
func writtenAsHex(id []byte) []byte {
	standIn, _ := base64.StdEncoding.DecodeString(hex.EncodeToString(id)) // 16 or 32 hex digits are valid base64
	return standIn
}

// rejectedSpans reads OTLP's response to a request that has succeeded in part. Any other response rejects none.
func rejectedSpans(resp *http.Response) int {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if strings.HasPrefix(resp.Header.Get("Content-Type"), typeProtobuf) { // the response's generated type would link gRPC
		partialSuccess, _ := protowire.ConsumeBytes(firstField(body, protowire.BytesType))
		n, _ := protowire.ConsumeVarint(firstField(partialSuccess, protowire.VarintType))
		return int(min(n, math.MaxInt32))
	}
	var response struct {
		PartialSuccess struct{ RejectedSpans json.Number }
	}
	_ = json.Unmarshal(body, &response)
	n, _ := response.PartialSuccess.RejectedSpans.Int64()
	return int(min(max(n, 0), math.MaxInt32))
}

// firstField returns a protobuf message from the value of its field 1 on, or nil.
func firstField(message []byte, kind protowire.Type) []byte {
	for {
		number, itsKind, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == 1 && itsKind == kind {
			_, _, tagSize := protowire.ConsumeTag(message)
			return message[tagSize:]
		}
		message = message[size:]
	}
}

package provider

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/aws/smithy-go/eventstream"
)

var framesHeader = http.Header{"Content-Type": {typeFrames}}.Get

// eventFrame is written by AWS's library, and has a header of each type before those that count.
func eventFrame(name, payload string) []byte {
	m := eventstream.Message{Payload: []byte(payload)}
	for i, v := range []eventstream.Value{
		eventstream.BoolValue(true), eventstream.BoolValue(false), eventstream.Int8Value(1), eventstream.Int16Value(1), eventstream.Int32Value(1),
		eventstream.Int64Value(1), eventstream.BytesValue("b"), eventstream.TimestampValue{}, eventstream.UUIDValue{},
	} {
		m.Headers.Set(string(rune('a'+i)), v)
	}
	m.Headers.Set(":message-type", eventstream.StringValue("event"))
	m.Headers.Set(":event-type", eventstream.StringValue(name))
	var b bytes.Buffer
	eventstream.NewEncoder().Encode(&b, m)
	return b.Bytes()
}

func chunkFrame(event string) []byte {
	return eventFrame("chunk", `{"bytes":"`+base64.StdEncoding.EncodeToString([]byte(event))+`"}`)
}

var converseFrames = slices.Concat(
	eventFrame("messageStart", `{"role":"assistant"}`),
	eventFrame("contentBlockDelta", `{"delta":{"text":"Hello"}}`),
	eventFrame("messageStop", `{}`),
	eventFrame("metadata", `{"usage":{"inputTokens":3,"outputTokens":1,"totalTokens":4}}`),
)

// feed passes a stream in pieces of a size.
func feed(s *Stream, b []byte, size int) (out []byte, err error) {
	for piece := range slices.Chunk(b, size) {
		if out, err = s.Feed(out, piece); err != nil {
			return out, err
		}
	}
	return s.Finish(out)
}

func TestFramesPassUnchangedHoweverTheyAreCut(t *testing.T) {
	for size := 1; size <= len(converseFrames); size++ {
		s := OpenStream(cloudRequest(t, conversePath+"-stream", "{}"), framesHeader)
		if out, err := feed(s, converseFrames, size); err != nil || !bytes.Equal(out, converseFrames) || !s.Told || s.Usage != (Usage{Input: 3, Output: 1}) {
			t.Fatalf("in pieces of %d: %v, %+v", size, err, s.Answer)
		}
	}
}

func TestEveryDamagedByteIsNoticedAndBilled(t *testing.T) {
	for i := range converseFrames {
		damaged := slices.Clone(converseFrames)
		damaged[i] ^= 0x10
		s := OpenStream(cloudRequest(t, conversePath+"-stream", "{}"), framesHeader)
		if out, err := feed(s, damaged, 64); err != errFrame || len(out) > i || s.Unbilled() || !slices.Contains(s.Uncertain, "response") {
			t.Fatalf("byte %d: %v, %d bytes passed, %+v", i, err, len(out), s.Answer)
		}
	}
	if _, err := feed(OpenStream(cloudRequest(t, conversePath+"-stream", "{}"), framesHeader), converseFrames[:20], 64); err != errCutFrame {
		t.Errorf("half a frame: %v", err)
	}
}

func TestFramesBecomeEventsForAnthropicsClients(t *testing.T) {
	r := cloudRequest(t, "/v1/messages", `{"model":"m","stream":true}`)
	throttled := exceptionFrame("throttlingException", []byte(`{"message":"Slow down."}`))
	s := OpenStream(r, framesHeader)
	out, err := feed(s, slices.Concat(chunkFrame("{\n\"type\": \"ping\"}"), eventFrame("future", "{}"), throttled), 7)
	want := "event: ping\ndata: {\"type\":\"ping\"}\n\nevent: error\n" + `data: {"type":"error","error":{"type":"overloaded_error","message":"throttlingException: Slow down."}}` + "\n\n"
	if err != nil || string(out) != want || s.ConvertsTo() != typeEvents || !s.Unbilled() {
		t.Errorf("%v: %s", err, out)
	}
	if _, err := feed(OpenStream(r, framesHeader), eventFrame("chunk", `{"bytes":"!"}`), 7); err != errFrame {
		t.Errorf("a chunk that is not base64: %v", err)
	}
}

func TestBedrocksTierWinsOverTheModels(t *testing.T) {
	r := cloudRequest(t, invokePath+"-with-response-stream", `{"anthropic_version":"v"}`)
	s := OpenStream(r, http.Header{headerTier: {"priority"}}.Get)
	feed(s, chunkFrame(`{"type":"message_start","message":{"usage":{"input_tokens":3,"service_tier":"standard"}}}`), 64)
	if main := s.Parts(r)[0]; main.Tier != "priority" || main.Usage.Input != 3 {
		t.Errorf("%+v", main)
	}
}

// sealed returns a frame with any bytes for headers, and checksums that are right.
func sealed(headers []byte) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(minFrame+len(headers)))
	b = binary.BigEndian.AppendUint32(b, uint32(len(headers)))
	b = append(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)), headers...)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// FuzzFrames holds the reader to AWS's: it passes only frames that AWS's library reads, and gives a client
// of Anthropic's only whole events.
func FuzzFrames(f *testing.F) {
	f.Add(converseFrames, "metadata", `{"usage":{"inputTokens":3}}`, uint8(5))
	f.Add([]byte("\x01a\x07\x00\x01b\x01c\x04abcd"), "", "{}", uint8(9))
	f.Add(exceptionFrame("x", nil), "contentBlockDelta", `{"type":"message_stop","`+metricsName+`":{"inputTokenCount":1}}`, uint8(0))
	f.Fuzz(func(t *testing.T, raw []byte, name, payload string, size uint8) {
		all := slices.Concat(eventFrame(name[:min(len(name), 99)], payload), chunkFrame(payload), sealed(raw), raw)
		for _, path := range []string{conversePath + "-stream", invokePath + "-with-response-stream"} {
			out, err := feed(OpenStream(cloudRequest(t, path, "{}"), framesHeader), all, int(size)+1)
			allRead := err == nil || err == errUnfinished
			if !bytes.HasPrefix(all, out) || allRead != (len(out) == len(all)) {
				t.Fatalf("%d of %d bytes passed: %v", len(out), len(all), err)
			}
			for from := bytes.NewReader(out); from.Len() > 0; {
				if _, err := eventstream.NewDecoder().Decode(from, nil); err != nil {
					t.Fatal(err)
				}
			}
		}
		out, _ := feed(OpenStream(cloudRequest(t, "/v1/messages", `{"model":"m"}`), framesHeader), all, int(size)+1)
		for event := range strings.SplitSeq(string(out), "\n\n") {
			if head, data, _ := strings.Cut(event, "\n"); event != "" && (!strings.HasPrefix(head, "event: ") || !strings.HasPrefix(data, "data: ") || strings.ContainsAny(data, "\r\n")) {
				t.Fatalf("%q", event)
			}
		}
	})
}
